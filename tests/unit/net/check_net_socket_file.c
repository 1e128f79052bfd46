/* net/listener: the Unix socket of another user. Changing users needs root. */
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "net/listener.h"
#include "tests/lib/run.h"

#define NOBODY 65534

static enum rd_err listen_as_nobody(const char *path) {
    const struct listener_conf conf = {.path = path, .backlog = 1};
    struct event_base *base = event_base_new();
    struct listener *listener = NULL;
    char reason[256];
    const bool has_switched = seteuid(NOBODY) == 0;
    const enum rd_err err = listener_new(base, &conf, &listener, reason);
    listener_free(&listener);
    ck_assert(seteuid(0) == 0 && has_switched);
    event_base_free(base);
    return err;
}

START_TEST(it_is_replaced_once_it_is_dead) {
    char dir[] = "/tmp/redynamo-socket-XXXXXX";
    struct sockaddr_un file = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert(fd >= 0 && mkdtemp(dir) != NULL && chmod(dir, 0777) == 0);
    (void)snprintf(file.sun_path, sizeof file.sun_path, "%s/of-root.sock", dir);
    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&file, sizeof file), 0);
    ck_assert(chmod(file.sun_path, 0700) == 0 && listen(fd, 1) == 0);
    ck_assert_int_eq(listen_as_nobody(file.sun_path), RD_EIO);
    close(fd);
    ck_assert_int_eq(listen_as_nobody(file.sun_path), RD_OK);
    ck_assert_int_eq(rmdir(dir), 0);
}
END_TEST

int main(void) {
    if (geteuid() != 0 || seteuid(NOBODY) != 0 || seteuid(0) != 0) {
        printf("skipped: changing users needs root\n");
        return 77;
    }
    Suite *suite = suite_create("socket_file");
    TCase *tcase = tcase_create("socket_file");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, it_is_replaced_once_it_is_dead);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
