/* tools/sender against a server whose replies are written beforehand. */
#include "tools/transfer/sender.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "net/address.h"
#include "tests/lib/run.h"

static int listen_anywhere(int backlog, char *address, size_t room) {
    struct net_address at;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert(listener >= 0 && net_address_parse("127.0.0.1", 0, &at));
    ck_assert_int_eq(bind(listener, (const struct sockaddr *)&at.storage, at.len), 0);
    ck_assert(listen(listener, backlog) == 0 && net_address_local(listener, &at));
    (void)snprintf(address, room, "127.0.0.1:%u", net_address_port(&at));
    return listener;
}

/* Returns a process that sends `replies` to its one client, and reads until that has gone. */
static pid_t serve(const char *replies, char *address, size_t room) {
    const int listener = listen_anywhere(1, address, room);
    pid_t pid = fork();
    if (pid == 0) {
        char ignored[256];
        int fd = accept(listener, NULL, NULL);
        bool sent = fd >= 0 && write(fd, replies, strlen(replies)) > 0;
        (void)shutdown(fd, SHUT_WR);
        while (sent && read(fd, ignored, sizeof ignored) > 0) {
        }
        _exit(!sent);
    }
    ck_assert_int_gt(pid, 0);
    close(listener);
    return pid;
}

/* An error that passes is not the answer: an import would take it for a list of the wrong length,
 * and delete that. */
START_TEST(a_question_is_repeated_until_it_has_an_answer) {
    char address[32];
    pid_t server = serve("+PONG\r\n-NOQUORUM too few\r\n-LOADING wait\r\n:7\r\n-WRONGTYPE no\r\n"
                         "-NOQUORUM too few\r\n",
                         address, sizeof address);
    const struct resp_slice key = resp_slice_text("list");
    struct sender *sender = calloc(1, sizeof *sender);
    ck_assert_ptr_nonnull(sender);
    sender->connection = connection_open(&(struct connection_options){.address = address});
    const struct reply *reply = sender_ask(sender, "LLEN", key);
    ck_assert(reply != NULL && reply->type == REPLY_INTEGER && reply->integer == 7);
    reply = sender_ask(sender, "LLEN", key);
    ck_assert(reply != NULL && reply->type == REPLY_ERROR);
    ck_assert(transfer_goes_on(&sender->transfer));
    ck_assert_ptr_null(sender_ask(sender, "LLEN", key)); /* the server has closed */
    ck_assert(!transfer_goes_on(&sender->transfer));
    sender_close(sender);
    free(sender);
    ck_assert_int_eq(waitpid(server, NULL, 0), server);
}
END_TEST

/* A full queue of connections drops further ones silently, as a firewall does. */
START_TEST(a_host_that_does_not_answer_is_given_up) {
    char address[32];
    const int listener = listen_anywhere(0, address, sizeof address);
    const struct connection_options options = {.address = address, .silence_s = 1};
    struct net_address at;
    const int first = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert(first >= 0 && net_address_local(listener, &at));
    ck_assert_int_eq(connect(first, (const struct sockaddr *)&at.storage, at.len), 0);
    struct connection *connection = connection_open(&options);
    ck_assert_ptr_nonnull(connection_error(connection));
    connection_close(&connection);
    close(first);
    close(listener);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sender");
    TCase *tcase = tcase_create("sender");
    tcase_add_test(tcase, a_question_is_repeated_until_it_has_an_answer);
    tcase_add_test(tcase, a_host_that_does_not_answer_is_given_up);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
