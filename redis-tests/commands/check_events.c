/* Keyspace notifications on three nodes: the same commands go to them and to redis-server, and a
 * subscriber at another node than the writer's must hear the same events in the same order. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define NODES 3
#define KEYS 30

static struct cluster *cluster;

static void setup(void) {
    cluster = cluster_start(NODES, "");
}

static void teardown(void) {
    cluster_free(&cluster);
}

/* A writer, and a subscriber to all events. */
struct pair {
    struct client writer;
    struct raw listener;
    struct buf heard;
};

static bool has_classes(int port, const char *classes) {
    struct client c;
    char expected[80];
    snprintf(expected, sizeof expected, "[\"notify-keyspace-events\", \"%s\"]", classes);
    bool has = client_try_open(&c, port) &&
               strcmp(ask(&c, "CONFIG GET notify-keyspace-events"), expected) == 0;
    client_close(&c);
    return has;
}

/* Sets them at one node. `classes` as CONFIG GET shows them. */
static void set_classes(size_t at, const char *classes) {
    struct client c;
    client_open(&c, cluster->nodes[at].port);
    expect(&c, "+OK", "CONFIG SET notify-keyspace-events \"%s\"", classes);
    client_close(&c);
    for (size_t i = 0; i < NODES; i++) {
        WAIT_FOR(cluster->nodes[i].pid == 0 || has_classes(cluster->nodes[i].port, classes));
    }
}

static void pair_open(struct pair *pair, int writer_port, int listener_port) {
    *pair = (struct pair){0};
    client_open(&pair->writer, writer_port);
    raw_open(&pair->listener, listener_port);
    raw_command(&pair->listener, "PSUBSCRIBE __key*");
    raw_expect(&pair->listener, "[\"psubscribe\", *");
}

static void pair_close(struct pair *pair) {
    client_close(&pair->writer);
    raw_close(&pair->listener);
    buf_free(&pair->heard);
}

/* Sends a command, and returns its events as "channel message; ". A node's messages keep their
 * order, so one more message shows where they end. */
static const char *events_of(struct pair *pair, const char *command) {
    char channel[128], text[128];
    (void)ask(&pair->writer, "%s", command);
    buf_truncate(&pair->heard, 0);
    if (strcmp(ask(&pair->writer, "PUBLISH __key__ end"), "+QUEUED") == 0) {
        return "";
    }
    for (bool end = false; !end;) {
        const char *reply = raw_reply(&pair->listener);
        ck_assert_msg(sscanf(reply, "[\"pmessage\", \"__key*\", \"%127[^\"]\", \"%127[^\"]",
                             channel, text) == 2,
                      "%s", reply);
        end = strcmp(channel, "__key__") == 0;
        ck_assert(end || buf_printf(&pair->heard, "%s %s; ", channel + 5, text) == RD_OK);
    }
    return show_text(&pair->heard);
}

/* Commands separated by '|' are sent one after the other, and their events compared together. */
static const char *events_of_all(struct pair *pair, const char *commands) {
    for (const char *bar; (bar = strchr(commands, '|')) != NULL; commands = bar + 1) {
        (void)ask(&pair->writer, "%.*s", (int)(bar - commands), commands);
    }
    return events_of(pair, commands);
}

/* ---- beside Redis ---------------------------------------------------------------------------- */

/* clang-format off */
static const char *const commands[] = {
    /* strings */
    "GET a", "SET a 1", "SET a 1", "SET a 2 EX 100", "SET a 2 KEEPTTL", "SET a 3 NX", "SET b 1 XX",
    "SET a ex XX GET", "SET b 1 NX PX 100000", "SETNX b 2", "SETNX c 2", "SETEX c 100 3",
    "PSETEX c 100000 4", "SET c", "SET c 1 EX 0", "INCR c", "DECRBY c 2", "INCR a", "INCR d",
    "INCRBYFLOAT c 1.5", "APPEND c x", "SETRANGE c 1 y", "SETRANGE c 1 ''", "GETSET c 1", "GETEX c",
    "GETEX c EX 100", "GETEX c PERSIST", "GETEX c PERSIST", "GETEX c PXAT 1", "GETDEL d",
    "SETBIT d 7 1", "SETBIT d 7 1", "SETBIT d 7 0", "BITFIELD d SET u8 0 5", "BITFIELD d GET u8 0",
    "SET e 1", "BITOP NOT e d", "SET f ''", "BITOP NOT e f", "BITOP NOT e f", "DEL f", "STRLEN e",
    "MGET a e", "EXISTS e", "TTL e", "DEL a", "DEL a", "UNLINK b", "DEL d", "PFADD p a",
    "PFADD p a", "PFCOUNT p", "PFADD {p}2 b", "PFADD {p}3", "PFMERGE {p}3 p {p}2", "PFCOUNT p {p}2",
    "DEL p", "DEL {p}2", "DEL {p}3",
    /* keys */
    "SET a 1", "EXPIRE a 100", "EXPIRE a 50 GT", "PEXPIRE a 200000", "EXPIRE b 100", "PERSIST a",
    "PERSIST a", "RENAME a b", "RENAME a b", "RENAME b b", "COPY b a", "COPY b a",
    "COPY b a REPLACE", "RENAMENX a b", "RENAME a b", "RENAMENX b a", "COPY a b DB 2", "MOVE a 2",
    "MOVE a 2", "SET a 1", "EXPIRE a -1", "SELECT 2|DEL a b|SELECT 1|MSET a 1 b 2 a 3",
    "MSETNX b 1 c 1", "MSETNX c 1 d 1", "BITOP OR d a b", "SET f ''", "BITOP OR d f",
    "BITOP OR d f", "DEL f", "DEL a b c d e a",
    /* hashes */
    "HGET h f", "HSET h f 1 g 2", "HSET h f 1", "HMSET h f 2", "HSETNX h f 1", "HSETNX h i 1",
    "HINCRBY h f 1", "HINCRBYFLOAT h f 1", "HDEL h x", "HDEL h f", "EXPIRE h 100", "PERSIST h",
    "LPUSH h x", "RENAME h {h}2", "COPY {h}2 h", "HDEL h g i", "SET {h}2 x", "DEL {h}2",
    /* lists */
    "LPUSHX l a", "LPUSH l a b", "RPUSH l c d e f g h i j k", "RPUSHX l l", "LPOP l", "RPOP l 2",
    "LPOP l 0", "LINSERT l BEFORE c x", "LINSERT l BEFORE no x", "LSET l 0 y", "LSET l 99 y",
    "LREM l 0 no", "LREM l 0 x", "LTRIM l 0 -1", "LMOVE l {l}2 LEFT RIGHT", "RPOPLPUSH l {l}2",
    "LMOVE l l RIGHT LEFT", "LMPOP 2 {l}3 l RIGHT", "BLPOP {l}3 l 1", "BRPOP l 1",
    "BLMOVE {l}2 l LEFT LEFT 1", "BRPOPLPUSH {l}2 l 1", "BLMPOP 1 1 l LEFT", "SORT l ALPHA",
    "SORT l ALPHA STORE {l}2", "LTRIM l 1 0", "LTRIM l 1 0", "LPOP {l}2 100",
    /* sets */
    "SADD s a b c", "SADD s a", "SREM s x", "SREM s a", "SMOVE s {s}2 b", "SMOVE s {s}2 b",
    "SMOVE s s c", "SUNIONSTORE {s}3 s {s}2", "SDIFFSTORE {s}3 s {s}2", "SINTERSTORE {s}3 s {s}2",
    "SINTERSTORE {s}3 s {s}2", "SMOVE s {s}2 c", "SPOP {s}2 0", "SPOP {s}2", "SPOP {s}2",
    /* sorted sets */
    "ZADD z 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h 9 i", "ZADD z 1 a", "ZADD z 0 a", "ZADD z NX 5 a",
    "ZADD z XX INCR 1 a", "ZADD z 10 incr 11 k", "ZINCRBY z -5 a", "ZINCRBY z 0 a", "ZREM z x",
    "ZREM z a", "ZPOPMIN z", "ZPOPMAX z", "ZMPOP 1 z MAX", "BZPOPMIN z 1", "BZMPOP 1 1 z MIN",
    "ZRANGESTORE {z}2 z 0 1", "ZUNIONSTORE {z}2 2 z {z}2", "ZINTERSTORE {z}2 1 z",
    "ZDIFFSTORE {z}2 2 z z", "ZREMRANGEBYRANK z 0 0", "ZREMRANGEBYSCORE z 0 1",
    "ZREMRANGEBYSCORE z 0 6", "ZREMRANGEBYLEX z - +", "GEOADD g 13 38 a 15 37 b",
    "GEOADD g 13 38 a", "GEORADIUS g 15 37 500 km STORE {g}2",
    "GEOSEARCHSTORE {g}2 g FROMLONLAT 15 37 BYRADIUS 1 km",
    "GEOSEARCHSTORE {g}2 g FROMLONLAT 0 0 BYRADIUS 1 km", "DEL g",
    /* streams */
    "XADD x 1-1 f v", "XADD x 1-1 f v", "XADD x MAXLEN 5 2-1 f v", "XADD x MAXLEN 2 3-1 f v",
    "XDEL x 9-9", "XDEL x 2-1", "XTRIM x MAXLEN 5", "XTRIM x MAXLEN 0", "XSETID x 9-9", "DEL x",
    "XGROUP CREATE x g $ MKSTREAM", "XGROUP CREATE x g $", "XGROUP CREATECONSUMER x g c",
    "XGROUP CREATECONSUMER x g c", "XADD x 1-1 f v", "XREADGROUP GROUP g c STREAMS x >",
    "XACK x g 1-1", "XGROUP SETID x g 0", "XGROUP DELCONSUMER x g c",
    "XGROUP DELCONSUMER x g c", "XREADGROUP COUNT 1 GROUP g new STREAMS x >",
    "XCLAIM x g claimer 0 1-1", "XAUTOCLAIM x g sweeper 0 0", "XGROUP DESTROY x g",
    "XGROUP DESTROY x g", "DEL x",
    /* transactions and scripts */
    "MULTI|SET {t}a 1|INCR {t}a|LPUSH {t}a x|SADD {t}s x|SADD {t}s x|GET {t}no|SREM {t}s x|EXEC",
    "MULTI|HSET t f 1|HDEL t no|EXPIRE t 100|DEL t|EXEC", "MULTI|SET t 1|DISCARD",
    "WATCH t|SET t 1|MULTI|SET t 2|EXEC", "DEL t",
    ("EVAL \"redis.call('set', KEYS[1], 1) redis.call('rpush', '{t}l', 1)"
     " redis.call('lpop', '{t}l')\" 1 {t}a"),
    "EVAL \"redis.call('del', KEYS[1]) redis.call('nosuch')\" 1 {t}a", "SET a 1|FLUSHALL",
};
/* clang-format on */

/* Each class on its own, and none of K and E. */
static const char *const few_commands[] = {"MULTI|SET {c}a 1 EX 100|HSET {c}h f 1|SADD {c}s 1|ZADD "
                                           "{c}z 1 a|LPUSH {c}l 1|XADD {c}x 1-1 f v|"
                                           "GET {c}no|DEL {c}a {c}h {c}s {c}z {c}l {c}x|EXEC"};
static const char *const few_classes[] = {"gK", "$E", "lE", "sE", "hE", "zE", "tE", "Em", "A", ""};

static pid_t start_redis(int port) {
    char dir[PROC_PATH], number[16], log[PROC_PATH];
    proc_temp_dir(dir);
    snprintf(number, sizeof number, "%d", port);
    snprintf(log, sizeof log, "%.400s/redis.log", dir);
    char *const argv[] = {"redis-server", "--bind", "127.0.0.1", "--port", number, NULL};
    pid_t pid = proc_start(argv, dir, log);
    WAIT_FOR(has_classes(port, ""));
    return pid;
}

static size_t compare(struct pair *ours, struct pair *theirs, const char *const *list,
                      size_t count) {
    size_t differences = 0;
    for (size_t i = 0; i < count; i++) {
        const char *got = events_of_all(ours, list[i]), *expected = events_of_all(theirs, list[i]);
        if (strcmp(got, expected) != 0) {
            printf("%s\n  here:  %s\n  Redis: %s\n", list[i], got, expected);
            differences++;
        }
    }
    return differences;
}

START_TEST(events_are_those_of_redis) {
    struct pair ours, theirs;
    int port = proc_port();
    pid_t redis = start_redis(port);
    size_t differences = 0;
    pair_open(&ours, cluster->nodes[0].port, cluster->nodes[1].port);
    pair_open(&theirs, port, port);
    /* With `n` a SET takes another way, and database 0 has other ways than the rest. */
    for (int round = 0; round < 3; round++) {
        const char *classes = round == 0 ? "AKEm" : "AnEm";
        set_classes(2, classes);
        expect(&theirs.writer, "+OK", "CONFIG SET notify-keyspace-events %s", classes);
        expect(&ours.writer, "+OK", "SELECT %d", round == 2);
        expect(&theirs.writer, "+OK", "SELECT %d", round == 2);
        for (size_t i = 0; i < COUNT(commands); i++) {
            differences += compare(&ours, &theirs, &commands[i], 1);
            if (strncmp(commands[i], "DEL a b c", 9) == 0) { /* their order needs one slot */
                expect(&ours.writer, "+OK", "SELECT %d", round == 2);
                expect(&theirs.writer, "+OK", "SELECT %d", round == 2);
            }
        }
    }
    for (size_t i = 0; i < COUNT(few_classes); i++) {
        set_classes(i % NODES, few_classes[i]);
        expect(&theirs.writer, "+OK", "CONFIG SET notify-keyspace-events \"%s\"", few_classes[i]);
        differences += compare(&ours, &theirs, few_commands, COUNT(few_commands));
    }
    expect(&theirs.writer, "closed", "SHUTDOWN NOSAVE");
    proc_wait(redis);
    pair_close(&ours);
    pair_close(&theirs);
    fflush(stdout);
    ck_assert_uint_eq(differences, 0);
}
END_TEST

/* ---- what that Redis does not have ----------------------------------------------------------- */

START_TEST(newer_and_own_commands) {
    static const struct exchange table[] = {
        /* The first write founds the cluster. */
        {"EVAL \"redis.call('incr', 'first')\" 1 first", "space@0__:first incrby; "},
        {"MSET {a}1 1", "space@0__:{a}1 set; "},
        {"MSETNX b 1", "space@0__:b set; "},
        {"DYNSET d 1 EX 100", "space@0__:d set; space@0__:d expire; "},
        {"DYNDEL d", "space@0__:d del; "},
        {"HSETEX h EX 100 FIELDS 3 f 1 g 2 i 3", "space@0__:h hset; space@0__:h hexpire; "},
        {"HEXPIRE h 200 FIELDS 1 f", "space@0__:h hexpire; "},
        {"HEXPIRE h 200 FIELDS 1 no", ""},
        {"HPERSIST h FIELDS 1 f", "space@0__:h hpersist; "},
        {"HPERSIST h FIELDS 1 f", ""},
        {"HGETEX h EX 300 FIELDS 1 f", "space@0__:h hexpire; "},
        {"HGETEX h PERSIST FIELDS 1 f", "space@0__:h hpersist; "},
        {"HPEXPIREAT h 1 FIELDS 1 f", "space@0__:h hdel; "},
        {"HGETDEL h FIELDS 2 g i", "space@0__:h hdel; space@0__:h del; "},
        {"XADD x 1-1 f v", "space@0__:x xadd; "},
        {"XDELEX x IDS 1 2-2", ""},
        {"XDELEX x IDS 1 1-1", "space@0__:x xdel; "},
        {"FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function(keys) "
         "return redis.call('incr', keys[1]) end)\"",
         ""},
        {"FCALL f 1 n", "space@0__:n incrby; "},
        {"SCRIPT LOAD \"return 1\"", ""},
    };
    struct pair pair;
    set_classes(0, "AK");
    pair_open(&pair, cluster->nodes[1].port, cluster->nodes[1].port);
    for (size_t i = 0; i < COUNT(table); i++) {
        const char *got = events_of(&pair, table[i].command);
        ck_assert_msg(strcmp(got, table[i].reply) == 0, "%s: %s", table[i].command, got);
    }
    expect(&pair.writer, "-ERR CONFIG SET failed (*) - Invalid event class character*",
           "CONFIG SET notify-keyspace-events Kq");
    ck_assert(has_classes(cluster->nodes[1].port, "AK"));
    pair_close(&pair);
}
END_TEST

/* As Redis 8.8 publishes them. */
START_TEST(commands_and_classes_of_redis_8) {
    static const struct exchange table[] = {
        {"SET k v IFEQ v", ""},
        {"SET k ex IFNE ex", "k set; "},
        {"SET k '' IFEQ ex", "k overwritten; k set; "},
        {"SET k v IFEQ '' EX 100", "k overwritten; k set; k expire; "},
        {"APPEND k v", "k append; "},
        {"DELEX k IFEQ v", ""},
        {"DELIFEQ k vv", "k del; "},
        {"HSETEX k NX FNX EX 100 FIELDS 1 f v", "k hset; k hexpire; "},
        {"HSETEX k FIELDS 1 ex px", "k hset; "},
        {"MSETEX 2 k 1 ex px EX 100",
         "k overwritten; k type_changed; k expire; k set; ex expire; ex set; "},
        {"MSETEX 1 k 1 NX", ""},
        {"MSET n 1 n 2", "n set; n overwritten; n set; "},
        {"INCREX n UBOUND 2 EX 100", ""},
        {"INCREX n EX 100 ENX", "n incrby; n expire; "},
        {"INCREX n BYFLOAT 1 EX 200 ENX", "n incrbyfloat; "},
        {"INCREX n PERSIST", "n incrby; n persist; "},
        {"SADD s a|SUNIONSTORE n s", "s sadd; n overwritten; n type_changed; n sunionstore; "},
        {"RENAME n k", "n rename_from; k rename_to; k overwritten; k type_changed; "},
        {"COPY s k REPLACE", "k copy_to; k overwritten; "},
        {"XADD x IDMP p a * f v", "x xadd; "},
        {"XADD x IDMP p a MAXLEN 0 * f v", ""},
        {"XCFGSET x IDMP-MAXSIZE 5", ""},
    };
    struct pair pair;
    set_classes(0, "AocK");
    pair_open(&pair, cluster->nodes[1].port, cluster->nodes[2].port);
    expect(&pair.writer, "+OK", "SELECT 5");
    for (size_t i = 0; i < COUNT(table); i++) {
        char got[256] = "";
        size_t len = 0;
        for (const char *at = events_of_all(&pair, table[i].command); *at != '\0'; at++) {
            at += strncmp(at, "space@5__:", 10) == 0 ? 10 : 0;
            ck_assert_uint_lt(len + 1, sizeof got);
            got[len++] = *at;
        }
        ck_assert_msg(strcmp(got, table[i].reply) == 0, "%s: %s", table[i].command, got);
    }
    pair_close(&pair);
}
END_TEST

/* ---- expiry ---------------------------------------------------------------------------------- */

/* Keys of all home replicas expire, and nobody reads them. */
static void expect_each_expiry_once(struct client *writer, struct raw *listener) {
    unsigned seen[KEYS] = {0};
    expect(writer, "+OK", "SET renewed 1 PX 60000");
    expect(writer, ":1", "PERSIST renewed");
    for (int i = 0; i < KEYS; i++) {
        if (i % 3 == 0) {
            expect(writer, ":1", "HSET key:%d f 1", i);
            expect(writer, ":1", "PEXPIRE key:%d 300", i);
        } else {
            expect(writer, "+OK", "SET key:%d 1 PX %d", i, i % 3 == 1 ? 1 : 200);
        }
    }
    for (int i = 0; i < KEYS; i++) {
        const char *reply = raw_reply(listener), *name = strstr(reply, "\"key:");
        ck_assert_msg(name != NULL && strstr(reply, "__keyevent@0__:expired") != NULL, "%s", reply);
        ck_assert_uint_eq(seen[strtol(name + 5, NULL, 10)]++, 0);
    }
    ck_assert(raw_is_quiet(listener, 200));
}

START_TEST(fields_that_expire_are_announced_once) {
    struct client writer;
    struct raw listener;
    set_classes(0, "hxE");
    client_open(&writer, cluster->nodes[0].port);
    raw_open(&listener, cluster->nodes[1].port);
    raw_command(&listener, "PSUBSCRIBE __keyevent@0__:*expired");
    raw_expect(&listener, "*:1]");
    expect(&writer, ":3", "HSET h a 1 b 2 stays 3");
    expect(&writer, "[:1]", "HPEXPIRE h 300 FIELDS 1 a");
    raw_expect(&listener, "*:hexpired\", \"h\"]");
    expect(&writer, "[:1]",
           "EVAL \"redis.call('hsetex', 'h', 'px', 1500, 'fields', 1, 'c', 1) "
           "return redis.call('hpexpire', 'h', 300, 'fields', 1, 'b')\" 1 h");
    raw_expect(&listener, "*:hexpired\", \"h\"]");
    WAIT_FOR(strcmp(ask(&writer, "HLEN h"), ":1") == 0);
    expect(&writer, "+OK", "SET last x PX 500");
    const char *next = raw_reply(&listener); /* on a slow machine one event is for b and c */
    next = strstr(next, "hexpired") != NULL ? raw_reply(&listener) : next;
    ck_assert_msg(strstr(next, ":expired\", \"last\"]") != NULL, "%s", next);
    raw_close(&listener);
    client_close(&writer);
}
END_TEST

/* The offline node could have renewed the field, so the row keeps it. */
START_TEST(a_hash_that_is_emptied_has_not_expired) {
    struct cluster *c = cluster_start(3, "write-quorum 1\nnotify-keyspace-events xE\n");
    struct client writer;
    struct raw listener;
    client_open(&writer, c->nodes[0].port);
    expect(&writer, ":2", "HSET h a 1 b 2");
    node_kill(&c->nodes[2]);
    WAIT_FOR(strstr(ask(&writer, "INFO dynamo"), "members_up:2") != NULL);
    raw_open(&listener, c->nodes[0].port);
    raw_command(&listener, "SUBSCRIBE __keyevent@0__:expired");
    raw_expect(&listener, "*:1]");
    expect(&writer, "[:1]", "HPEXPIRE h 100 FIELDS 1 a");
    WAIT_FOR(strcmp(ask(&writer, "HLEN h"), ":1") == 0);
    expect(&writer, "+OK", "SET first x PX 500");
    raw_expect(&listener, "*\"first\"]");
    expect(&writer, ":1", "HDEL h b");
    expect(&writer, "+OK", "SET last x PX 500");
    raw_expect(&listener, "*\"last\"]");
    raw_close(&listener);
    client_close(&writer);
    cluster_free(&c);
}
END_TEST

START_TEST(what_expires_is_announced_once) {
    struct pair pair;
    set_classes(0, "xE");
    pair_open(&pair, cluster->nodes[0].port, cluster->nodes[1].port);
    expect_each_expiry_once(&pair.writer, &pair.listener);
    node_kill(&cluster->nodes[2]); /* the next home replica takes over */
    cluster_wait(cluster);
    expect_each_expiry_once(&pair.writer, &pair.listener);
    pair_close(&pair);
}
END_TEST

START_TEST(a_node_that_was_offline_learns_the_setting) {
    struct pair pair;
    set_classes(2, "gE");
    node_stop(&cluster->nodes[2]);
    set_classes(0, "$K");
    node_start(&cluster->nodes[2]);
    cluster_wait(cluster);
    WAIT_FOR(has_classes(cluster->nodes[2].port, "$K"));
    pair_open(&pair, cluster->nodes[2].port, cluster->nodes[0].port);
    ck_assert_str_eq(events_of(&pair, "SET a 1"), "space@0__:a set; ");
    pair_close(&pair);
}
END_TEST

/* ---- many keys, in the one slot of `partitioner database` ---- */

static void setup_database(void) {
    cluster = cluster_start(1, "partitioner database\nnotify-keyspace-events xE\n");
}

static void take_replies(struct client *writer, int count) {
    int refused = 0;
    for (int i = 0; i < count; i++) {
        redisReply *reply = NULL;
        refused += redisGetReply(writer->redis, (void **)&reply) != REDIS_OK ||
                   reply->type == REDIS_REPLY_ERROR;
        freeReplyObject(reply);
    }
    ck_assert_int_eq(refused, 0);
}

/* Waits until each of the keys 0..count-1 has been announced. */
static void await_expiries(struct raw *listener, int count) {
    bool *seen = calloc((size_t)count, sizeof *seen);
    ck_assert_ptr_nonnull(seen);
    for (int missing = count; missing > 0;) {
        const long key = strtol(strrchr(raw_reply(listener), ' ') + 2, NULL, 10);
        missing -= !seen[key];
        seen[key] = true;
    }
    free(seen);
}

/* Some are due in the very millisecond in which a walk begins. */
START_TEST(keys_of_each_millisecond_are_announced) {
    enum { MANY = 2000 };
    struct pair pair;
    pair_open(&pair, cluster->nodes[0].port, cluster->nodes[0].port);
    for (int i = 0; i < MANY; i++) {
        (void)redisAppendCommand(pair.writer.redis, "SET %d v PX %d", i, 200 + i % 500);
    }
    take_replies(&pair.writer, MANY);
    await_expiries(&pair.listener, MANY);
    pair_close(&pair);
}
END_TEST

START_TEST(many_keys_with_an_older_sibling_are_announced) {
    enum { MANY = 18000 };
    struct pair pair;
    pair_open(&pair, cluster->nodes[0].port, cluster->nodes[0].port);
    for (int i = 0; i < MANY; i++) {
        (void)redisAppendCommand(pair.writer.redis, "DYNSET %d old PX 300", i);
        (void)redisAppendCommand(pair.writer.redis, "DYNSET %d new PX 1500", i);
    }
    take_replies(&pair.writer, 2 * MANY);
    await_expiries(&pair.listener, MANY);
    pair_close(&pair);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("events");
    TCase *tcase = tcase_create("events");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 180);
    tcase_add_test(tcase, events_are_those_of_redis);
    tcase_add_test(tcase, newer_and_own_commands);
    tcase_add_test(tcase, commands_and_classes_of_redis_8);
    tcase_add_test(tcase, fields_that_expire_are_announced_once);
    tcase_add_test(tcase, what_expires_is_announced_once);
    tcase_add_test(tcase, a_node_that_was_offline_learns_the_setting);
    suite_add_tcase(suite, tcase);
    TCase *spared = tcase_create("spared");
    tcase_set_timeout(spared, 180);
    tcase_add_test(spared, a_hash_that_is_emptied_has_not_expired);
    suite_add_tcase(suite, spared);
    TCase *many = tcase_create("many");
    tcase_add_checked_fixture(many, setup_database, teardown);
    tcase_set_timeout(many, 180);
    tcase_add_test(many, keys_of_each_millisecond_are_announced);
    tcase_add_test(many, many_keys_with_an_older_sibling_are_announced);
    suite_add_tcase(suite, many);
    return run_tests(suite);
}
