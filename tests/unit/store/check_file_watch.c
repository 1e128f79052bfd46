/* store/common/file_watch: a file system over the folder. Mounting needs root. */
#include "store/common/file_watch.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "tests/lib/run.h"

/* The first files of two such file systems have the same inode number, as those of a snapshot. */
static void mount_with_file(const char *dir) {
    char path[64];
    (void)snprintf(path, sizeof path, "%s/data.db", dir);
    ck_assert_int_eq(mount("none", dir, "tmpfs", 0, NULL), 0);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ck_assert(fd >= 0 && close(fd) == 0);
}

START_TEST(a_mount_over_the_folder_is_noticed) {
    static const char *const names[] = {"data.db", NULL};
    char dir[] = "/tmp/redynamo-watch-XXXXXX";
    struct file_watch watch;
    ck_assert_ptr_nonnull(mkdtemp(dir));
    mount_with_file(dir);
    ck_assert_int_eq(file_watch_begin(&watch, dir, names), RD_OK);
    mount_with_file(dir);
    file_watch_check(&watch);
    ck_assert_ptr_nonnull(watch.missing);
    ck_assert_int_eq(umount2(dir, MNT_DETACH), 0);
    file_watch_check(&watch);
    ck_assert_ptr_null(watch.missing);
    file_watch_end(&watch);
    ck_assert(umount2(dir, MNT_DETACH) == 0 && rmdir(dir) == 0);
}
END_TEST

int main(void) {
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
        printf("skipped: mounts of its own need root\n");
        return 77;
    }
    Suite *suite = suite_create("file_watch");
    TCase *tcase = tcase_create("file_watch");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, a_mount_over_the_folder_is_noticed);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
