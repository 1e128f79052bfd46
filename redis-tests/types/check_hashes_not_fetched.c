/* Commands that need to know little about a long hash do not fetch it. One of the four nodes is no
 * home replica of it. */
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

enum { NODES = 4, ROUNDS = 5, HASH_BYTES = 1000000 };

static struct cluster *cluster;
static struct raw raws[NODES];

static void must(int node, const char *command, const char *reply) {
    raw_command(&raws[node % NODES], command);
    raw_expect(&raws[node % NODES], reply);
}

static long long peer_bytes(void) {
    long long bytes = 0;
    for (int i = 0; i < NODES; i++) {
        bytes += node_info(&cluster->nodes[i], "peer_bytes_out");
    }
    return bytes;
}

/* Nothing repairs a replica by chance, and none is behind after a write. */
static void begin(void) {
    cluster = cluster_start(NODES, "anti-entropy no\nread-repair no\nhinted-handoff no\n"
                                   "sloppy-quorum no\nrequest-timeout 10000\n");
    for (int i = 0; i < NODES; i++) {
        raw_open(&raws[i], cluster->nodes[i].port);
        must(i, "DYNQUORUM W 3", "*");
    }
    must(0,
         "EVAL \"for i = 1, 1000 do redis.call('HSET', KEYS[1], i, string.rep('x', 1000)) end "
         "return 1\" 1 h",
         ":1");
}

static void end(void) {
    for (int i = 0; i < NODES; i++) {
        raw_close(&raws[i]);
    }
    cluster_free(&cluster);
}

static void transact(int node, const char *reply) {
    must(node, "MULTI", "+OK");
    must(node, "HSET h 1 mine", "+QUEUED");
    must(node, "EXEC", reply);
}

START_TEST(wait_and_watch_compare_digests) {
    begin();
    const long long before = peer_bytes();
    for (int i = 0; i < NODES * ROUNDS; i++) {
        must(i, "WATCH none{h} h", "+OK");
        transact(i, "[:0]");
        must(i, "WAIT 2 0", ":2");
        must(i, "WAITAOF 1 2 0", "[:1*:2]");
        must(i, "WATCH h", "+OK");
        must(i + 1, "HSET h 2 other", ":0");
        transact(i, "*nil*");
    }
    ck_assert_int_lt(peer_bytes() - before, HASH_BYTES);
    must(0, "PEXPIRE h 1", ":1");
    proc_sleep_ms(5);
    for (int i = 0; i < NODES; i++) { /* it is watched as a missing key */
        must(i, "WATCH h", "+OK");
        must(i, "MULTI", "+OK");
        must(i, "HLEN h", "+QUEUED");
        must(i, "EXEC", "[:0]");
    }
    end();
}
END_TEST

/* Each node in turn misses a write. WAIT does not count it, and WATCH repairs it. */
START_TEST(unequal_copies_are_fetched) {
    int behind = 0;
    begin();
    for (int i = 0; i < NODES; i++) {
        struct raw *writer = &raws[(i + 1) % NODES];
        raw_close(&raws[i]);
        node_stop(&cluster->nodes[i]);
        cluster_wait(cluster);
        must(i + 1, "DYNQUORUM W 2", "*");
        must(i + 1, "HSET h 1 new", ":0");
        node_start(&cluster->nodes[i]);
        cluster_wait(cluster);
        raw_open(&raws[i], cluster->nodes[i].port);
        raw_command(writer, "WAIT 1 0");
        behind += raw_reply(writer)[1] == '1';
        must(i + 1, "DYNQUORUM R 3", "*");
        must(i + 1, "WATCH h", "+OK");
        must(i + 1, "WAIT 2 0", ":2");
        transact(i + 1, "[:0]");
        must(i + 1, "WAIT 2 0", ":2");
    }
    ck_assert_int_ge(behind, 3);
    end();
}
END_TEST

/* No write tells of the expiry. On a slow machine the field may be gone before it is read. */
START_TEST(a_cached_read_learns_when_its_field_expires) {
    begin();
    const long long before = peer_bytes();
    for (int i = 0; i < NODES; i++) {
        must(i, "HELLO 3", "*");
        must(i, "HSETEX h PX 500 FIELDS 1 brief 1", ":1");
        must(i, "CLIENT TRACKING ON", "+OK");
        raw_command(&raws[i], "HEXISTS h brief");
        if (strcmp(raw_reply(&raws[i]), ":1") == 0) {
            raw_expect(&raws[i], "*invalidate*");
        }
    }
    ck_assert_int_lt(peer_bytes() - before, HASH_BYTES);
    end();
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hashes_not_fetched");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, wait_and_watch_compare_digests);
    tcase_add_test(own, unequal_copies_are_fetched);
    tcase_add_test(own, a_cached_read_learns_when_its_field_expires);
    return run_tests(suite);
}
