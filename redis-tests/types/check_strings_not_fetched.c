/* Commands that need to know little about a long string do not fetch it. One of the four nodes is
 * no home replica of it. */
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

enum { NODES = 4, STRING_BYTES = 1000000 };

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

static void ask_short_questions(int node) {
    must(node, "EXISTS s none s", ":2");
    must(node, "TOUCH s", ":1");
    must(node, "TYPE s", "+string");
    must(node, "STRLEN s", ":1000000");
    must(node, "GETRANGE s -3 -1", "*end*");
    must(node, "GETBIT s 7999997", ":1");
    must(node, "BITCOUNT s -1 -1", ":3");
    must(node, "BITPOS s 0", ":0");
    must(node, "BITFIELD_RO s GET u8 #999999", "[:100]");
    must(node, "MEMORY USAGE s", ":1000073");
    must(node, "OBJECT ENCODING s", "*raw*");
    must(node, "OBJECT REFCOUNT s", ":1");
}

static void transact(int node, const char *reply) {
    must(node, "MULTI", "+OK");
    must(node, "STRLEN s", "+QUEUED");
    must(node, "EXEC", reply);
}

/* WATCH has to name the same version as the owner, also of a string that was renewed. */
static void watch(int node) {
    must(node, "WATCH s", "+OK");
    transact(node, "[:1000000]");
    must(node, "WATCH s", "+OK");
    must(node + 1, "BITFIELD s INCRBY u8 #5 1", "*");
    transact(node, "*nil*");
}

START_TEST(short_questions_get_excerpts) {
    cluster = cluster_start(NODES, "anti-entropy no\nread-repair no\nhinted-handoff no\n"
                                   "sloppy-quorum no\nrequest-timeout 10000\n");
    for (int i = 0; i < NODES; i++) {
        raw_open(&raws[i], cluster->nodes[i].port);
        must(i, "DYNQUORUM W 3", "*");
    }
    must(0, "SETRANGE s 999997 end", ":1000000");
    const long long before = peer_bytes();
    for (int i = 0; i < NODES; i++) {
        must(i, "TTL s", ":-1");
        ask_short_questions(i);
        watch(i);
    }
    for (int i = 0; i < NODES; i++) {
        must(i + 1, "PERSIST s", "*");
        must(i + 1, "EXPIREAT s 9999999999", ":1");
        must(i, "EXPIRETIME s", ":9999999999");
        ask_short_questions(i);
        watch(i);
    }
    ck_assert_int_lt(peer_bytes() - before, STRING_BYTES);
    for (int i = 0; i < NODES; i++) { /* the bit is beyond the first excerpt */
        must(i, "BITPOS s 1 6", ":7999977");
        raw_close(&raws[i]);
    }
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("strings_not_fetched");
    tcase_add_test(run_group(suite, NULL, NULL), short_questions_get_excerpts);
    return run_tests(suite);
}
