/* replication/node_read_local: which reads are answered without a step, and that they say what others would. One node of three, which is a home
 * of the key; the test is its store's memory. */
#include <stdio.h>
#include <string.h>

#include "tests/lib/node_rig.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

static struct rig rig;
static char key[16];

/* What the store has in memory: the rig's row, unless `cold`. */
static bool peek(void *arg, uint16_t slot, struct resp_slice at, struct peeked_row *out) {
    const struct blob *row = rig_row(&rig, 0, key);
    ck_assert(at.len == strlen(key) && memcmp(at.data, key, at.len) == 0);
    ck_assert_uint_eq(slot, slot_of_key(rig.conf.partitioner, key, strlen(key)));
    *out = (struct peeked_row){0};
    if (row != NULL)
        out->bytes = (struct resp_slice){row->bytes, row->len};
    return !*(bool *)arg;
}

static bool cold;

/* A born node and `peers` others; the key has a home here, or not. */
static void begin(const struct node_conf *conf, unsigned peers, bool home) {
    const struct store_view view = {.arg = &cold, .peek = peek};
    rig_reset(&rig);
    rig_start_born(&rig, conf, peers, true);
    rig_key(&rig, home, 0, key);
    node_set_store_view(rig.node, &view);
}

static void setup(void) {
    struct node_conf conf = rig_conf();
    conf.read_repair = false; /* no read is chosen for it */
    cold = false;
    begin(&conf, 2, true);
}

static void teardown(void) {
    const struct store_view none = {0};
    node_set_store_view(rig.node, &none);
    rig_drop_frames(&rig);
    rig_reset(&rig);
}

static void store(const char *text) {
    struct object object = object_of(text);
    rig_set_object(&rig, key, &object);
    object_free(&object);
}

static struct client_request request_of(uint32_t r) {
    return (struct client_request){.op = CLIENT_READ, .key = key, .key_len = strlen(key), .r = r};
}

/* What a glance with R=`r` shows: a value, "nil", or "no" if it has to be stepped. */
static const char *look(uint32_t r) {
    static char text[64];
    struct client_request request = request_of(r);
    struct client_glance glance;
    if (!node_read_local(rig.node, rig.now, &request, &glance))
        return "no";
    if (!glance.found)
        return "nil";
    ck_assert_uint_lt(glance.value.len, sizeof(text));
    memcpy(text, glance.value.data, glance.value.len);
    text[glance.value.len] = '\0';
    return text;
}

START_TEST(one_replica_is_enough) {
    ck_assert_str_eq(look(1), "nil");
    store("A3 | A3@9=hello");
    ck_assert_str_eq(look(1), "hello");
    ck_assert_str_eq(look(2), "no");
    ck_assert_str_eq(look(0), "no"); /* the node's own R is 2 */
    struct client_request monotonic = request_of(1);
    struct client_glance glance;
    monotonic.monotonic = true;
    ck_assert(!node_read_local(rig.node, rig.now, &monotonic, &glance));
    store("A3 | | deleted 9");
    ck_assert_str_eq(look(1), "nil");
}
END_TEST

START_TEST(only_what_is_in_memory_and_plain) {
    store("A3 | A3@9=hello");
    cold = true;
    ck_assert_str_eq(look(1), "no");
    cold = false;
    store("A3 B1 | A3@9=hello B1@8=hallo"); /* siblings are counted by the read itself */
    ck_assert_str_eq(look(1), "no");
}
END_TEST

START_TEST(what_has_expired_is_not_there) {
    char text[64];
    uint64_t now_ms = rig.now.wall_us / 1000;
    snprintf(text, sizeof(text), "A3 | A3@9=hello/%llu", (unsigned long long)now_ms - 1);
    store(text);
    ck_assert_str_eq(look(1), "nil");
    snprintf(text, sizeof(text), "A3 | A3@9=hello/%llu", (unsigned long long)now_ms);
    store(text);
    ck_assert_str_eq(look(1), "hello");
}
END_TEST

/* A value that is not durable is not shown, and the old one not any more once the write has been acknowledged. */
START_TEST(a_key_in_flight_is_waited_for) {
    store("A3 | A3@9=old");
    uint64_t tag = rig_set(&rig, key, "new");
    ck_assert_str_eq(look(1), "no");
    rig_load_all(&rig);
    rig_turn_end(&rig);
    ck_assert_str_eq(look(1), "no");
    rig_committed(&rig, RD_OK);
    ck_assert_str_eq(look(1), "new");
    rig_drop_frames(&rig);
    rig_elapse(&rig, 1000);
    rig_settle(&rig);
    client_reply_free(rig_reply(&rig, tag));
}
END_TEST

START_TEST(a_node_that_stood_still_asks_others) {
    store("A3 | A3@9=hello");
    ck_assert_str_eq(look(1), "hello");
    rig.now.mono_us += 10000000;
    rig.now.wall_us += 10000000;
    ck_assert_str_eq(look(1), "no"); /* no step has noticed it yet */
}
END_TEST

/* It has no links, so its copies never catch up. */
START_TEST(a_node_started_on_a_full_disk_shows_nothing) {
    const struct node_conf conf = rig.conf;
    const struct store_view view = {.arg = &cold, .peek = peek};
    struct client_request request = request_of(1);
    struct object object = {0};
    ck_assert(node_open_collection(rig.node, rig.now, &request, &object));
    rig_stop(&rig);
    rig_start(&rig, &conf);
    node_set_store_view(rig.node, &view);
    rig_turn_end(&rig);
    rig_committed(&rig, RD_EFULL);
    ck_assert_str_eq(look(1), "no");
    ck_assert(!node_open_collection(rig.node, rig.now, &request, &object));
}
END_TEST

START_TEST(other_nodes_keys_are_asked_for) {
    struct node_conf conf = rig_conf();
    begin(&conf, 4, false);
    store("A3 | A3@9=hello");
    ck_assert_str_eq(look(1), "no");
    rig_key(&rig, true, 0, key);
    store("A3 | A3@9=hello");
    ck_assert_str_eq(look(1), "hello");
}
END_TEST

START_TEST(a_share_of_reads_compares_all_homes) {
    struct node_conf conf = rig_conf();
    unsigned chosen = 0;
    conf.read_repair = true;
    begin(&conf, 2, true);
    struct client_request request;
    for (unsigned i = 0; i < 64 * READ_CHECKED_SHARE; i++) {
        struct client_glance glance;
        request = request_of(1);
        chosen += !node_read_local(rig.node, rig.now, &request, &glance);
        ck_assert(!request.thorough || chosen > 0);
        if (request.thorough && chosen == 1) { /* it does compare them */
            uint64_t tag = rig_ask(&rig, request);
            rig_load_all(&rig);
            ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_READ) + rig_waiting(&rig, 2, WIRE_READ), 2);
            client_reply_free(rig_reply(&rig, tag));
        }
    }
    ck_assert_uint_gt(chosen, 32);
    ck_assert_uint_lt(chosen, 128);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("node_read_local");
    TCase *tcase = tcase_create("node_read_local");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, one_replica_is_enough);
    tcase_add_test(tcase, only_what_is_in_memory_and_plain);
    tcase_add_test(tcase, what_has_expired_is_not_there);
    tcase_add_test(tcase, a_key_in_flight_is_waited_for);
    tcase_add_test(tcase, a_node_that_stood_still_asks_others);
    tcase_add_test(tcase, a_node_started_on_a_full_disk_shows_nothing);
    tcase_add_test(tcase, other_nodes_keys_are_asked_for);
    tcase_add_test(tcase, a_share_of_reads_compares_all_homes);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
