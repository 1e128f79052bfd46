/* Hashes, sets, sorted sets and lists as users have them: on one node and on three, where a node
 * dies, and where two sides of a cluster go on without each other. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define WRONGTYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"

/* ---- one after the other --------------------------------------------------------------------- */

static const struct exchange any_type[] = {
    {"HSET {c}h name apple price 3", ":2"},
    {"SADD {c}s a b c", ":3"},
    {"ZADD {c}z 1.5 a 2 b", ":2"},
    {"RPUSH {c}l x y z", ":3"},
    {"SET {c}t text", "+OK"},
    {"TYPE {c}h", "+hash"},
    {"TYPE {c}s", "+set"},
    {"TYPE {c}z", "+zset"},
    {"TYPE {c}l", "+list"},
    {"OBJECT ENCODING {c}h", "\"listpack\""},
    {"OBJECT ENCODING {c}z", "\"listpack\""},
    /* a command of another type */
    {"GET {c}h", WRONGTYPE},
    {"INCR {c}s", WRONGTYPE},
    {"APPEND {c}l x", WRONGTYPE},
    {"GETRANGE {c}z 0 1", WRONGTYPE},
    {"HGET {c}t name", WRONGTYPE},
    {"LPUSH {c}s a", WRONGTYPE},
    {"ZADD {c}h 1 a", WRONGTYPE},
    {"SADD {c}t a", WRONGTYPE},
    {"MGET {c}t {c}h", "[\"text\", nil]"},
    /* the key as a whole */
    {"EXPIRE {c}h 1000", ":1"},
    {"TTL {c}h", ":1000"},
    {"HSET {c}h name pear", ":0"},
    {"TTL {c}h", ":1000"},
    {"EXPIREAT {c}h 9999999999", ":1"},
    {"EXPIREAT {c}h 9999999999", ":1"},
    {"HLEN {c}h", ":2"},
    {"PERSIST {c}h", ":1"},
    {"TTL {c}h", ":-1"},
    {"EXISTS {c}h {c}s {c}z {c}l {c}none", ":4"},
    {"TOUCH {c}h {c}l", ":2"},
    {"HDEL {c}h name price", ":2"},
    {"EXISTS {c}h", ":0"},
    {"TYPE {c}h", "+none"},
    {"SET {c}l text", "+OK"},
    {"GET {c}l", "\"text\""},
    {"DEL {c}l {c}s", ":2"},
    {"RPUSH {c}l again", ":1"},
    {"EXPIRE {c}l -1", ":1"},
    {"LRANGE {c}l 0 -1", "[]"},
    {"UNLINK {c}z {c}t", ":2"},
    {"DBSIZE", ":*"},
    /* in a transaction */
    {"MULTI", "+OK"},
    {"HSET {c}h a 1", "+QUEUED"},
    {"HINCRBY {c}h a 4", "+QUEUED"},
    {"SADD {c}s {c}h", "+QUEUED"},
    {"GET {c}h", "+QUEUED"},
    {"LPUSH {c}l 1 2", "+QUEUED"},
    {"LPOP {c}l", "+QUEUED"},
    {"EXEC", "[:1, :5, :1, " WRONGTYPE ", :2, \"2\"]"},
    {"HGETALL {c}h", "[\"a\", \"5\"]"},
    {"LRANGE {c}l 0 -1", "[\"1\"]"},
    {"WATCH {c}h", "+OK"},
    {"HSET {c}h a 6", ":0"},
    {"MULTI", "+OK"},
    {"HSET {c}h a 7", "+QUEUED"},
    {"EXEC", "nil"},
    {"WATCH {c}jobs", "+OK"},
    {"RPUSH {c}jobs one", ":1"},
    {"LPOP {c}jobs", "\"one\""},
    {"MULTI", "+OK"},
    {"EXEC", "nil"}, /* it has come and gone */
    {"WATCH {c}jobs {c}never", "+OK"},
    {"DEL {c}jobs {c}never", ":0"},
    {"MULTI", "+OK"},
    {"EXEC", "[]"},
    {"BITOP OR {c}t {c}h {c}none", WRONGTYPE},
    {"SINTER {c}s {c}other", "[]"},
    {"SUNIONSTORE {c}s {c}s {c}none", ":1"},
    {"SINTER a b", "-CROSSSLOT *"},
    {"HSET {c}h b 2", ":1"},
    {"HPEXPIREAT {c}h 1 FIELDS 1 b", "[:2]"},
    {"HSET {c}h b 2 c 3", ":2"},
    {"HEXPIREAT {c}h 0 FIELDS 1 b", "[:2]"},
    {"HGETEX {c}h PXAT 0 FIELDS 1 c", "[\"3\"]"},
    {"HGETEX {c}h EX 100 FIELDS 3 a b c", "[\"6\", nil, nil]"},
    {"HSETEX {c}h FXX FXX FIELDS 1 a 7", "-ERR Only one of FXX or FNX *"},
    {"HGETEX {c}h PERSIST PERSIST FIELDS 1 a", "-ERR Only one of EX, *"},
    {"HEXPIRE {c}h 1 FIELDS 1 a FIELDS 1 b", "-ERR FIELDS keyword specified multiple times"},
    {"HGETEX {c}h FIELDS 1 a EX", "-ERR missing expire time"},
    {"HGETEX {c}h FIELDS 2147483648 a", "-ERR invalid number of fields"},
    {"GEOADD {c}places 1 1.001 a", ":1"},
    {"GEOSEARCH {c}places FROMLONLAT 1 1 BYRADIUS 1 m BYRADIUS 1 km", "[\"a\"]"},
    {"GEOSEARCH {c}places FROMLONLAT 1 1 BYBOX 1 1 m BYRADIUS 1 km", "-ERR syntax error"},
    {"DEL {c}places", ":1"},
    {"OBJECT ENCODING {c}h", "\"listpackex\""},
    {"HTTL {c}h FIELDS 1 a", "[:100]"},
    {"RENAME {c}h {c}other", "+OK"},
    {"HTTL {c}other FIELDS 1 a", "[:*"},
    {"HGETALL {c}other", "[\"a\", \"6\"]"},
    /* orders that programs rely on */
    {"SADD {c}n 10 2 -5 1", ":4"},
    {"SMEMBERS {c}n", "[\"-5\", \"1\", \"2\", \"10\"]"},
    {"SUNION {c}n {c}none", "[\"-5\", \"1\", \"2\", \"10\"]"},
    {"SSCAN {c}n 0", "[\"0\", [\"-5\", \"1\", \"2\", \"10\"]]"},
    {"ZADD {c}z 3 a -1 b -2 c 3 d", ":4"},
    {"ZSCAN {c}z 0", "[\"0\", [\"c\", \"-2\", \"b\", \"-1\", \"a\", \"3\", \"d\", \"3\"]]"},
    {"RPUSH {c}u y z x", ":3"},
    {"SORT {c}u BY {c}none:* ALPHA", "[\"y\", \"z\", \"x\"]"},
    {"SORT {c}u BY {c}none:* ALPHA DESC", "[\"y\", \"z\", \"x\"]"},
    {"DEL {c}n {c}z {c}u", ":3"},
    /* seen from outside */
    {"DYNGET {c}other", "-WRONGTYPE *"},
    {"DYNGET {c}other ELEMENT a", "[\"*\", [\"6\"]]"},
    {"DYNGET {c}other ELEMENT b", "[\"*\", []]"},
    {"DYNSIBLINGS {c}other b", "[]"},
    {"DYNSIBLINGS {c}other a", "[[\"type\", \"hash\", \"element\", \"a\", \"value\", \"6\", *"},
    {"SCAN 0 COUNT 1000 TYPE hash", "[\"0\", [\"{c}other\"]]"},
    {"SCAN 0 COUNT 1000 TYPE set", "[\"0\", [\"{c}s\"]]"},
    {"SCAN 0 COUNT 1000 TYPE stream", "[\"0\", []]"},
    {"DEL {c}other {c}l {c}s", ":3"},
};

/* Also where the node that is asked is no home of the key, or not its first one. */
START_TEST(every_command_knows_all_types) {
    struct cluster *cluster = cluster_start(_i == 0 ? 1 : 5, "");
    for (size_t i = 0; i < cluster->count; i++) {
        struct client client;
        client_open(&client, cluster->nodes[i].port);
        PLAY(&client, any_type);
        client_close(&client);
    }
    cluster_free(&cluster);
}
END_TEST

/* One client takes the counter away again and again while another one counts. */
START_TEST(a_renamed_counter_counts_once) {
    enum { HARVESTS = 100, AT_ONCE = 8 };
    struct cluster *cluster = cluster_start(3, "");
    struct client harvester;
    struct raw counter;
    long long sum = 0;
    client_open(&harvester, cluster->nodes[0].port);
    raw_open(&counter, cluster->nodes[1].port);
    for (int i = 0; i < HARVESTS; i++) {
        expect(&harvester, ":*", "INCR {hits}");
        for (int k = 0; k < AT_ONCE; k++) {
            raw_command(&counter, "INCR {hits}");
        }
        expect(&harvester, "+OK", "RENAME {hits} {hits}old");
        sum += strtoll(ask(&harvester, "INCRBY {hits}old 0") + 1, NULL, 10);
        for (int k = 0; k < AT_ONCE; k++) {
            raw_expect(&counter, ":*");
        }
    }
    sum += strtoll(ask(&harvester, "INCRBY {hits} 0") + 1, NULL, 10);
    ck_assert_int_eq(sum, (long long)HARVESTS * (AT_ONCE + 1));
    raw_close(&counter);
    client_close(&harvester);
    cluster_free(&cluster);
}
END_TEST

/* ---- a node dies ----------------------------------------------------------------------------- */

#define ROUNDS 300

/* True if the reply promises that the write was done. */
static bool is_done(const char *reply) {
    ck_assert_msg(reply[0] == ':' || reply[0] == '-', "%s", reply);
    return reply[0] == ':';
}

START_TEST(nothing_acknowledged_is_lost) {
    struct cluster *cluster = cluster_start(3, "");
    struct client clients[3];
    bool done[3][ROUNDS];
    for (size_t i = 0; i < 3; i++) {
        client_open(&clients[i], cluster->nodes[i].port);
    }
    for (int round = 0; round < ROUNDS; round++) {
        if (round == ROUNDS / 3) {
            node_kill(&cluster->nodes[2]);
            client_close(&clients[2]);
        } else if (round == 2 * ROUNDS / 3) {
            node_start(&cluster->nodes[2]);
            client_open(&clients[2], cluster->nodes[2].port);
        }
        bool two = round >= ROUNDS / 3 && round < 2 * ROUNDS / 3;
        struct client *client = &clients[round % (two ? 2 : 3)];
        done[0][round] = is_done(ask(client, "SADD set m%d", round));
        done[1][round] = is_done(ask(client, "HSET hash f%d %d", round, round));
        done[2][round] = is_done(ask(client, "RPUSH list e%d", round));
    }
    cluster_wait(cluster);
    size_t count = 0;
    for (int round = 0; round < ROUNDS; round++) {
        struct client *client = &clients[round % 3];
        char value[32];
        snprintf(value, sizeof value, "\"%d\"", round);
        if (done[0][round]) {
            expect(client, ":1", "SISMEMBER set m%d", round);
        }
        if (done[1][round]) {
            expect(client, value, "HGET hash f%d", round);
        }
        if (done[2][round]) {
            expect(client, ":*", "LPOS list e%d", round);
        }
        count += done[0][round];
    }
    ck_assert_uint_gt(count, ROUNDS / 2);
    for (size_t i = 0; i < 3; i++) {
        client_close(&clients[i]);
    }
    cluster_free(&cluster);
}
END_TEST

/* ---- two sides ------------------------------------------------------------------------------- */

/* Node `up` goes on alone, and so it is to be enough. */
static void alone(struct cluster *cluster, size_t up, struct client *client) {
    node_kill(&cluster->nodes[1 - up]);
    if (cluster->nodes[up].pid == 0) {
        node_start(&cluster->nodes[up]);
    }
    client_open(client, cluster->nodes[up].port);
    expect(client, "*", "DYNQUORUM R 1 W 1");
}

START_TEST(both_sides_fill_the_cart) {
    struct cluster *cluster = cluster_start(2, "appendfsync always\nanti-entropy-interval 1000\n");
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, ":2", "HSET cart apple 1 pear 1");
    expect(&client, ":2", "SADD tags a b");
    expect(&client, ":1", "RPUSH queue first");
    client_close(&client);
    alone(cluster, 0, &client);
    expect(&client, ":1", "HSET cart milk 2");
    expect(&client, ":1", "HDEL cart pear");
    expect(&client, ":1", "SADD tags c");
    expect(&client, ":2", "RPUSH queue left");
    client_close(&client);
    alone(cluster, 1, &client);
    expect(&client, ":1", "HSET cart bread 1");
    expect(&client, ":0", "HSET cart apple 5");
    expect(&client, ":1", "SREM tags a");
    expect(&client, ":2", "RPUSH queue right");
    client_close(&client);
    node_start(&cluster->nodes[0]);
    cluster_wait(cluster);
    for (size_t i = 0; i < 2; i++) {
        client_open(&client, cluster->nodes[i].port);
        expect(&client, ":3", "HLEN cart");
        expect(&client, "[\"5\", \"2\", \"1\", nil]", "HMGET cart apple milk bread pear");
        expect(&client, "[:0, :1, :1]", "SMISMEMBER tags a b c");
        expect(&client, ":3", "LLEN queue");
        expect(&client, "\"first\"", "LINDEX queue 0");
        client_close(&client);
    }
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("carts");
    TCase *tcase = run_group(suite, NULL, NULL);
    tcase_add_loop_test(tcase, every_command_knows_all_types, 0, 2);
    tcase_add_test(tcase, a_renamed_counter_counts_once);
    tcase_add_test(tcase, nothing_acknowledged_is_lost);
    tcase_add_test(tcase, both_sides_fill_the_cart);
    return run_tests(suite);
}
