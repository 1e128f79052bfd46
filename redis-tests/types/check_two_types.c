/* Keys that two nodes have given different types: the older one stays hidden, and has no effect. */
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

static const struct exchange older[] = {{"SADD counter x", ":1"},
                                        {"EXPIRE counter 1000", ":1"},
                                        {"HSET written old 1", ":1"},
                                        {"HSET read old 1", ":1"},
                                        {"HSET paged a 1 b 1 c 1 d 1", ":4"}};

static const struct exchange newer[] = {{"SET counter 100", "+OK"},
                                        {"RPUSH written job", ":1"},
                                        {"RPUSH read job", ":1"},
                                        {"RPUSH paged job", ":1"}};

static const struct exchange merged[] = {
    {"DYNQUORUM R 2", "[*"},
    {"TTL counter", ":-1"},
    {"INCR counter", ":101"},
    {"TTL counter", ":-1"},
    {"MULTI", "+OK"},
    {"LPOP written", "+QUEUED"},
    {"HSET written new 2", "+QUEUED"},
    {"EXEC", "[\"job\", :1]"},
    {"HGETALL written", "[\"new\", \"2\"]"},
    {"MULTI", "+OK"},
    {"LPOP read", "+QUEUED"},
    {"HLEN read", "+QUEUED"},
    {"EXEC", "[\"job\", :0]"},
    {"TYPE read", "+none"},
    {"MULTI", "+OK"},
    {"LPOP paged", "+QUEUED"},
    {"HSET paged new 2", "+QUEUED"},
    {"EXEC", "[\"job\", :1]"},
    {"HGETALL paged", "[\"new\", \"2\"]"},
};

/* Each node writes while the other is stopped. */
START_TEST(the_hidden_type_does_not_come_back) {
    struct client c;
    struct cluster *two = cluster_start(2, "read-quorum 1\nwrite-quorum 1\n");
    client_open(&c, two->nodes[0].port);
    expect(&c, "[*", "DYNQUORUM W 2");
    expect(&c, ":1", "SADD first write");
    expect(&c, "[*", "DYNQUORUM W 1");
    node_stop(&two->nodes[1]);
    cluster_wait(two);
    PLAY(&c, older);
    client_close(&c);
    node_stop(&two->nodes[0]);
    node_start(&two->nodes[1]);
    client_open(&c, two->nodes[1].port);
    expect_soon(&c, ":1", "SCARD first");
    PLAY(&c, newer);
    node_start(&two->nodes[0]);
    cluster_wait(two);
    PLAY(&c, merged);
    client_close(&c);
    cluster_free(&two);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("two_types");
    tcase_add_test(run_group(suite, NULL, NULL), the_hidden_type_does_not_come_back);
    return run_tests(suite);
}
