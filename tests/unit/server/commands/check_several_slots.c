/* Commands that take several requests, while another client writes between two of these. Against
 * the fake node. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

/* Sends `command`, and has another client run `other` when `answers` of its requests have been
 * answered. Returns the reply to `command`; that to `other` is in `said`. */
static const char *interrupt(struct fake *fake, const char *command, size_t answers,
                             const char *other, char said[64]) {
    const int first = fake_connect(fake), second = fake_connect(fake);
    fake_send_words(first, command);
    fake_turn(fake, 0);
    fake_turn(fake, answers);
    const size_t open = fake->request_count;
    fake_send_words(second, other);
    fake_turn(fake, 0);
    while (fake->request_count > open) {
        fake_answer(fake, open);
    }
    fake_settle(fake);
    snprintf(said, 64, "%s", fake_received(second, NULL));
    const char *reply = fake_received(first, NULL);
    close(first);
    close(second);
    return reply;
}

/* The fake reserves no keys, so these moves are those whose reservation has been lost. */
START_TEST(a_write_in_the_middle_of_a_move_is_there_once) {
    static const char *const rows[][5] = {
        {"SET k 100", "MOVE k 1", "INCR k", "GET k", "GET k"},
        {"SET k 100", "RENAME k to", "INCR k", "GET k", "GET to"},
        {"SET k 10", "RENAMENX k to", "APPEND k 1", "GET k", "GET to"},
        {"RPUSH k 7 101", "MOVE k 1", "LPOP k", "LINDEX k 0", "LINDEX k 0"},
    };
    const char *const *row = rows[_i % 4];
    struct fake *fake = fake_new(1);
    const int fd = fake_connect(fake);
    char said[64];
    fake->member_count = 3;
    fake_ask(fake, fd, row[0]);
    const char *reply = interrupt(fake, row[1], (size_t)_i / 4, row[2], said);
    ck_assert_msg(strcmp(reply, ":1\r\n") == 0 || strcmp(reply, "+OK\r\n") == 0, "%s", reply);
    const bool came_after = strcmp(said, ":1\r\n") == 0 || strcmp(said, "$-1\r\n") == 0;
    if (!came_after) {
        ck_assert_str_eq(fake_ask(fake, fd, row[3]), "$-1\r\n");
        fake_ask(fake, fd, row[1][0] == 'M' ? "SELECT 1" : "SELECT 0");
        ck_assert_str_eq(fake_ask(fake, fd, row[4]), "$3\r\n101\r\n");
    }
    ck_assert(!came_after || _i / 4 >= 3);
    ck_assert_int_eq(fake->paused, 0);
    close(fd);
    fake_free(fake);
}
END_TEST

/* The other client's write has been acknowledged, so it stays, and not both have succeeded. */
START_TEST(a_conditional_mset_overwrites_no_key_that_appears) {
    static const char *const commands[] = {"MSETNX a 1 b 1", "MSETEX 2 a 1 b 1 NX EX 100"};
    const bool is_first = _i / 2 == 0;
    struct fake *fake = fake_new(1);
    const int fd = fake_connect(fake);
    char said[64];
    fake->member_count = 3;
    const char *reply =
        interrupt(fake, commands[_i % 2], 2, is_first ? "SETNX a 2" : "SETNX b 2", said);
    ck_assert_str_eq(said, ":1\r\n");
    ck_assert_msg(strncmp(reply, is_first ? ":0\r\n" : "-UNKNOWN 1 of 2 ", is_first ? 4 : 16) == 0,
                  "%s", reply);
    ck_assert_str_eq(fake_ask(fake, fd, "MGET a b"),
                     is_first ? "*2\r\n$1\r\n2\r\n$-1\r\n" : "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    close(fd);
    fake_free(fake);
}
END_TEST

START_TEST(a_bitmap_that_is_added_to_keeps_a_new_bit) {
    struct fake *fake = fake_new(1);
    const int fd = fake_connect(fake);
    char said[64];
    fake->member_count = 3;
    fake_ask(fake, fd, "MSET all @ {all}near A day B");
    const char *reply =
        interrupt(fake, "BITOP OR all all {all}near day none", (size_t)_i, "SETBIT all 5 1", said);
    ck_assert_str_eq(reply, ":1\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "GET all"), "$1\r\nG\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "DBSIZE"), ":3\r\n");
    fake_ask(fake, fd, "SADD set member");
    ck_assert_int_eq(strncmp(fake_ask(fake, fd, "BITOP OR all all set"), "-WRONGTYPE ", 11), 0);
    close(fd);
    fake_free(fake);
}
END_TEST

/* It has too many lookups for one step, were it stored in another key. */
START_TEST(a_list_that_is_sorted_in_place_keeps_a_new_element) {
    struct fake *fake = fake_new(1);
    const int fd = fake_connect(fake);
    char said[64];
    for (int i = 0; i < 30; i++) {
        fake_ask(fake, fd, "RPUSH {a}list 0 1 2 3 4 5 6 7 8 9");
    }
    (void)interrupt(fake, "SORT {a}list BY {a}weight* STORE {a}list", 1, "RPUSH {a}list 0", said);
    ck_assert_str_eq(fake_ask(fake, fd, "LLEN {a}list"), ":301\r\n");
    close(fd);
    fake_free(fake);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("several_slots");
    TCase *tcase = tcase_create("several_slots");
    tcase_add_loop_test(tcase, a_write_in_the_middle_of_a_move_is_there_once, 0, 4 * 6);
    tcase_add_loop_test(tcase, a_conditional_mset_overwrites_no_key_that_appears, 0, 4);
    tcase_add_loop_test(tcase, a_bitmap_that_is_added_to_keeps_a_new_bit, 0, 6);
    tcase_add_test(tcase, a_list_that_is_sorted_in_place_keeps_a_new_element);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
