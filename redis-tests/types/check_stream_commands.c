/* Commands on streams. check_collections compares random ones with Redis. */
#include "redis-tests/lib/large_key.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = large_key_cluster();
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(a_large_stream_with_half_of_its_entries_pending) {
    struct client client;
    const int size = large_key_fill(&client, cluster, "'XADD', KEYS[1], i, 'f', 'v'");
    expect(&client, "+OK", "XGROUP CREATE {t}key g 0");
    for (int read = 0; read < size; read += LARGE_KEY_STEP)
        expect(&client, "*", "XREADGROUP GROUP g c COUNT %d %s STREAMS {t}key >", LARGE_KEY_STEP,
               read < size / 2 ? "NOACK" : "");
    expect(&client, ":1", "COPY {t}key {t}copy");
    large_key_restore(&client);
    expect_number(&client, size / 2, "XGROUP DELCONSUMER {t}new g c");
    expect_number(&client, size - 10, "XTRIM {t}key MAXLEN 10");
    expect(&client, "[*\"lag\", :0]]", "XINFO GROUPS {t}key");
    client_close(&client);
}
END_TEST

/* Of 600 entries all are pending but 100, 101 and 400. Entry 350 is pending and deleted, if the
 * loop says so: the two lists are then of one length again behind 400. */
START_TEST(trimming_finds_the_gaps_between_pending_entries) {
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "*", "DEL gaps");
    expect(&client, "nil",
           "EVAL \"for i = 1, 600 do redis.call('XADD', KEYS[1], i, 'f', 'v') end\" 1 gaps");
    expect(&client, "+OK", "XGROUP CREATE gaps g 0");
    expect(&client, "*", "XREADGROUP GROUP g c STREAMS gaps >");
    expect(&client, ":3", "XACK gaps g 100 101 400");
    expect_number(&client, _i, _i == 1 ? "XDEL gaps 350" : "XDEL gaps 999");
    expect(&client, ":2", "XTRIM gaps MINID 400 ACKED");
    expect(&client, ":1", "XTRIM gaps MAXLEN 0 ACKED");
    expect(&client, "[]", "XRANGE gaps 400 400");
    expect_number(&client, 597 - _i, "XLEN gaps");
    client_close(&client);
}
END_TEST

START_TEST(groups_are_counted_whatever_they_hold) {
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "*", "XADD groups IDMP g7 1 * f v");
    for (int i = 0; i < 40; i++) {
        expect(&client, "*", "XADD groups * f v");
        expect(&client, "+OK", "XGROUP CREATE groups g%d 0", i);
        expect(&client, "*", "XREADGROUP GROUP g%d c STREAMS groups >", i);
    }
    expect(&client, "+OK", "XGROUP CREATE groups \"\" 0");
    expect(&client, ":1", "XGROUP DESTROY groups g7");
    expect(&client, "[*\"groups\", :40, *]", "XINFO STREAM groups");
    expect(&client, ":40", "EVAL \"return #redis.call('XINFO', 'GROUPS', KEYS[1])\" 1 groups");
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("stream_commands");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_large_stream_with_half_of_its_entries_pending);
    tcase_add_loop_test(tcase, trimming_finds_the_gaps_between_pending_entries, 0, 2);
    tcase_add_test(tcase, groups_are_counted_whatever_they_hold);
    return run_tests(suite);
}
