/* server/clients/access: what connections see while a node fetches users that it has missed. */
#include "server/clients/connections/access.h"

#include <unistd.h>

#include "replication/node/node.h"
#include "replication/values/lww_map.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

static void set_default(struct fake *fake, const char *rules, uint64_t catch_ups) {
    const struct lww_map_entry entry = {resp_slice_text("default"), resp_slice_text(rules), 1};
    struct buf map = {0};
    ck_assert_int_eq(lww_map_add(&map, &entry), RD_OK);
    const struct users_view view = {.map = resp_slice_of(&map), .catch_ups = catch_ups};
    access_on_users(fake->server.clients, &view);
    buf_free(&map);
    fake_settle(fake);
}

START_TEST(nobody_is_served_while_users_are_fetched) {
    struct fake *fake = fake_new(1);
    int before = fake_connect(fake);
    ck_assert_str_eq(fake_ask(fake, before, "PING"), "+PONG\r\n");
    access_on_users(fake->server.clients, &(struct users_view){.behind = true});
    int meanwhile = fake_connect(fake);
    ck_assert_str_eq(fake_ask(fake, before, "GET k"), "-" ACCESS_LOADING "\r\n");
    ck_assert_str_eq(fake_ask(fake, meanwhile, "AUTH default x"), "-" ACCESS_LOADING "\r\n");
    ck_assert_uint_eq(fake->submitted, 0);
    access_on_users(fake->server.clients, &(struct users_view){0});
    ck_assert_str_eq(fake_ask(fake, before, "GET k"), "$-1\r\n");
    ck_assert_str_eq(fake_ask(fake, meanwhile, "GET k"), "$-1\r\n");
    close(before);
    close(meanwhile);
    fake_free(fake);
}
END_TEST

/* _i 1: the change was made before the node started. */
START_TEST(only_a_missed_change_closes_connections) {
    struct fake *fake = fake_new(1);
    int before = fake_connect(fake);
    set_default(fake, "off ~* +@all", (uint64_t)_i);
    int behind = fake_connect(fake);
    ck_assert_str_eq(fake_ask(fake, behind, "PING"), "-NOAUTH Authentication required.\r\n");
    ck_assert_str_eq(fake_received(before, NULL), "");
    ck_assert_int_eq(fake_is_closed(before), _i == 1);
    close(before);
    close(behind);
    fake_free(fake);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("access");
    TCase *tcase = tcase_create("access");
    tcase_add_test(tcase, nobody_is_served_while_users_are_fetched);
    tcase_add_loop_test(tcase, only_a_missed_change_closes_connections, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
