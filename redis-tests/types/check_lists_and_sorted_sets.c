/* Lists and sorted sets that have many nodes. The replies of a cluster that is restarted are
 * compared with those of a single node, which check_collections compares with Redis. */
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ELEMENTS 6000
#define COMMANDS 1500 /* and a fifth of them under sanitizers */

/* ---- random commands ------------------------------------------------------------------------- */

/* In these, $n is a number below ELEMENTS, $i an index from either end, $e one near an end, $c a
 * count, $s a score, and $+ the last number plus a little. */
static const char *const patterns[] = {
    "LPUSH {k}l v$n v$n",
    "RPUSH {k}l v$n v$n v$n",
    "LPOP {k}l $c",
    "RPOP {k}l",
    "LMOVE {k}l {k}l LEFT RIGHT",
    "BLMOVE {k}l {k}m RIGHT LEFT 1",
    "LMPOP 2 {k}none {k}l RIGHT COUNT $c",
    "BLPOP {k}l 1",
    "LLEN {k}l",
    "LINDEX {k}l $i",
    "LSET {k}l $i v$n",
    "LRANGE {k}l $i $+",
    "LRANGE {k}l $e $+",
    "LTRIM {k}l $c -2",
    "LINSERT {k}l BEFORE v$n v$n",
    "LINSERT {k}l AFTER v$n v$n",
    "LREM {k}l 1 v$n",
    "LREM {k}l -2 v$n",
    "LREM {k}l 0 v$n",
    "LPOS {k}l v$n RANK -1 COUNT 2",
    ("EVAL \"local r, k = redis.call, KEYS[1] r('LPUSH', k, r('LINDEX', k, $n % 999)) "
     "r('RPOP', k, 2) return {r('LRANGE', k, -2, -1), r('LINDEX', k, 1)}\" 1 {k}l"),
    "ZADD {k}z $s m$n $s new$n",
    "ZADD {k}z GT CH $s m$n",
    "ZINCRBY {k}z $c m$n",
    "ZREM {k}z m$n",
    "ZPOPMIN {k}z $c",
    "BZPOPMAX {k}z 1",
    "ZCARD {k}z",
    "ZMSCORE {k}z m$n m$n",
    "ZRANK {k}z m$n",
    "ZREVRANK {k}z m$n WITHSCORE",
    "ZRANGE {k}z $i $+ WITHSCORES",
    "ZREVRANGE {k}z $e $+",
    "ZRANGE {k}z ($s $+ BYSCORE",
    "ZRANGE {k}z +inf $s BYSCORE REV LIMIT $c $c",
    "ZCOUNT {k}z $s (inf",
    "ZREMRANGEBYRANK {k}z $i $+",
    "ZREMRANGEBYSCORE {k}z $s ($+",
    "ZINTERCARD 2 {k}z {k}z LIMIT $n",
    "ZINTERCARD 2 {k}z {k}names LIMIT $s",
    "ZRANGESTORE {k}part {k}z $i $+",
    "ZRANGE {k}part 0 -1 WITHSCORES",
    "ZRANGEBYLEX {k}names [m$n + LIMIT $c $c",
    "ZLEXCOUNT {k}names - (m$n",
    ("EVAL \"local r, k = redis.call, KEYS[1] r('ZADD', k, $s, 'm$n', -5, 'low$c') r('ZPOPMAX', k) "
     "return {r('ZRANK', k, 'm$n'), r('ZRANGE', k, 0, 3), r('ZRANGE', k, -2, -1)}\" 1 {k}z")};

static long draw(struct prng *prng, char what, long last) {
    const long sign = prng_chance(prng, 1, 2) ? 1 : -1;
    switch (what) {
    case 'n':
        return (long)prng_below(prng, ELEMENTS);
    case 'i':
        return sign * (long)prng_below(prng, ELEMENTS);
    case 'e':
        return sign * (long)prng_below(prng, 300);
    case 'c':
        return 1 + (long)prng_below(prng, 20);
    case 's':
        return (long)prng_below(prng, ELEMENTS / 3);
    default:
        return last + (long)prng_below(prng, 4) + (last < -4 || last >= 0 ? 0 : -4);
    }
}

static const char *make_line(struct prng *prng, struct buf *line) {
    long last = 0;
    buf_truncate(line, 0);
    for (const char *at = patterns[prng_below(prng, COUNT(patterns))]; *at != '\0'; at++) {
        if (*at == '$') {
            last = draw(prng, *++at, last);
            buf_printf(line, "%ld", last);
        } else {
            buf_printf(line, "%c", *at);
        }
    }
    return show_text(line);
}

static void ask_both(struct client *plain, struct client *replicated, const char *line) {
    const char *wanted = ask(plain, "%s", line), *got = ask(replicated, "%s", line);
    ck_assert_msg(strcmp(wanted, got) == 0, "%.300s: %.300s instead of %.300s", line, got, wanted);
}

static void fill(struct client *plain, struct client *replicated) {
    static const char *const heads[] = {"LPUSH {k}l", "RPUSH {k}l", "ZADD {k}z", "ZADD {k}names"};
    struct buf line = {0};
    for (unsigned first = 0; first < ELEMENTS; first += 200) {
        for (size_t h = 0; h < COUNT(heads); h++) {
            buf_truncate(&line, 0);
            buf_printf(&line, "%s", heads[h]);
            for (unsigned i = first; i < first + 200; i += h == 2 ? 1 : h == 3 ? 10 : 2) {
                if (h < 2) {
                    buf_printf(&line, " v%u", i * 7 % ELEMENTS);
                } else {
                    buf_printf(&line, " %u m%u", h == 2 ? i * 7 % (ELEMENTS / 3) : 0, i);
                }
            }
            ask_both(plain, replicated, show_text(&line));
        }
    }
    buf_free(&line);
}

/* Halfway the nodes are restarted, so that the order has to be read from the store. */
START_TEST(same_replies_as_a_single_node) {
    struct cluster *one = cluster_start(1, "request-timeout 20000\n");
    struct cluster *three = cluster_start(3, "request-timeout 20000\n");
    struct client plain, replicated;
    struct buf line = {0};
    struct prng prng;
    const char *seed = getenv("REDYNAMO_SEED");
    prng_seed(&prng, seed != NULL ? strtoull(seed, NULL, 10) : 1);
    client_open(&plain, one->nodes[0].port);
    for (size_t half = 0; half < 2; half++) {
        client_open(&replicated, three->nodes[half].port);
        if (half == 0) {
            fill(&plain, &replicated);
        }
        for (int i = 0; i < test_share(COMMANDS) / 2; i++) {
            ask_both(&plain, &replicated, make_line(&prng, &line));
        }
        ask_both(&plain, &replicated, "LRANGE {k}l 0 -1");
        ask_both(&plain, &replicated, "ZRANGE {k}z 0 -1 WITHSCORES");
        client_close(&replicated);
        for (size_t i = 0; half == 0 && i < 3; i++) {
            node_stop(&three->nodes[i]);
            node_start(&three->nodes[i]);
        }
        cluster_wait(three);
    }
    buf_free(&line);
    client_close(&plain);
    cluster_free(&three);
    cluster_free(&one);
}
END_TEST

/* ---- partitions and limits ------------------------------------------------------------------- */

static void add_members(struct client *c, const char *prefix, unsigned count) {
    struct buf line = {0};
    for (unsigned i = 0; i < count; i++) {
        buf_printf(&line, " %u %s%u", 100 + i, prefix, i);
        if (i % 500 == 499 || i + 1 == count) {
            expect(c, ":*", "ZADD z%s", show_text(&line));
            buf_truncate(&line, 0);
        }
    }
    buf_free(&line);
}

/* Two nodes that are up in turn do not hear of each other, as in a partition. */
START_TEST(members_that_both_sides_add_are_ranked_once) {
    struct cluster *cluster = cluster_start(2, "read-quorum 1\nwrite-quorum 1\n");
    struct node *nodes = cluster->nodes;
    struct client c;
    client_open(&c, nodes[0].port);
    expect(&c, "[*]", "DYNQUORUM W 2");
    expect(&c, ":3", "ZADD z 50 x 51 y 52 z");
    client_close(&c);
    for (size_t side = 0; side < 2; side++) {
        node_stop(&nodes[1 - side]);
        if (side == 1) {
            node_start(&nodes[side]);
        }
        cluster_wait(cluster);
        client_open(&c, nodes[side].port);
        if (side == 0) {
            add_members(&c, "filler", 100);
        }
        expect(&c, ":1", "ZADD z %zu set", 1 + side);
        expect(&c, "\"10\"", "ZINCRBY z 10 counted");
        expect(&c, "[\"set\", \"counted\"]", "ZRANGE z 0 1");
        client_close(&c);
    }
    node_start(&nodes[0]);
    cluster_wait(cluster);
    client_open(&c, nodes[1].port);
    expect(&c, "[*]", "DYNQUORUM R 2");
    expect(&c, "[\"counted\"]", "ZRANGEBYSCORE z 15 25"); /* neither of its parts is in there */
    expect(&c, "[\"set\", \"2\", \"counted\", \"20\", \"x\", \"50\"]", "ZRANGE z 0 2 WITHSCORES");
    expect(&c, ":105", "ZCARD z");
    expect(&c, ":2", "ZRANK z x");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

START_TEST(scripts_empty_long_keys) {
    static const struct exchange lines[] = {
        {"EVAL \"for i = 1, 3000 do redis.call('RPUSH', KEYS[1], i) end\" 1 {q}queue", "nil"},
        {"EVAL \"while redis.call('RPOPLPUSH', KEYS[1], KEYS[2]) do end\" 2 {q}queue {q}done",
         "nil"},
        {"LRANGE {q}done 2998 -1", "[\"2999\", \"3000\"]"},
        {"EVAL \"local r, k = redis.call, KEYS[1] r('LTRIM', k, 1, 0) r('SADD', k, 'a') "
         "return r('SSCAN', k, 0)\" 1 {q}done",
         "[\"0\", [\"a\"]]"},
        {"EVAL \"while redis.call('ZCARD', 'z') > 1 do redis.call('ZPOPMIN', 'z') end\" 1 z",
         "nil"},
        {"ZRANGE z 0 -1", "[\"m299\"]"}};
    struct cluster *cluster = cluster_start(1, "request-timeout 20000\nbusy-reply-threshold 0\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 300);
    PLAY(&c, lines);
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* The lines of attempts that are thrown away are logged too. */
START_TEST(a_script_finds_its_nodes_at_once) {
    struct cluster *cluster = cluster_start(1, "request-timeout 20000\nbusy-reply-threshold 0\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 1000);
    expect(
        &c, ":599500",
        "EVAL \"redis.log(3, 'an attempt') local sum = 0 "
        "for i = 0, 999 do sum = sum + redis.call('ZSCORE', 'z', 'm' .. i) end return sum\" 1 z");
    const size_t attempts = node_log_lines(&cluster->nodes[0], "an attempt");
    ck_assert(attempts >= 1 && attempts <= 5);
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* Each step needs the reply of the one before. In the last run the elements are long. */
START_TEST(a_script_that_goes_through_a_key_needs_few_attempts) {
    static const char *const loops[] = {
        "local at = '0' repeat local r = redis.call('ZSCAN', KEYS[1], at) "
        "at, n = r[1], n + #r[2] / 2 until at == '0' return n\" 1 z",
        "repeat local r = redis.call('LRANGE', KEYS[1], n, n + 99) n = n + #r until #r == 0 "
        "return n\" 1 l"};
    static const size_t most_attempts[] = {20, 8, 8};
    struct cluster *cluster = cluster_start(1, "request-timeout 20000\nbusy-reply-threshold 0\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 12000);
    expect(&c, "nil",
           "EVAL \"for i = 1, 12000 do redis.call('RPUSH', KEYS[1], i .. ('x'):rep(%d)) end\" 1 l",
           _i == 2 ? 1200 : 0);
    expect(&c, ":12000", "EVAL \"redis.log(3, 'an attempt') local n = 0 %s", loops[_i > 0]);
    const size_t attempts = node_log_lines(&cluster->nodes[0], "an attempt");
    ck_assert_uint_ge(attempts, 1);
    ck_assert_uint_le(attempts, most_attempts[_i]);
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* Changes z at random, and compares its ranks with those of a table. */
static const char ranking_script[] =
    "local r, all = redis.call, {} math.randomseed(tonumber(ARGV[1])) "
    "for step = 1, 12 do all = {} "
    "  for i = 0, 499 do local s = r('ZSCORE', 'z', 'm' .. i) "
    "    if s then all[#all + 1] = {s + 0, 'm' .. i} end end "
    "  table.sort(all, function(a, b) return a[1] < b[1] or a[1] == b[1] and a[2] < b[2] end) "
    "  local from = math.random(#all) local got = r('ZRANGE', 'z', from - 1, -1) "
    "  for i = from, #all do assert(got[i - from + 1] == all[i][2]) end "
    "  assert(r('ZRANK', 'z', all[from][2]) == from - 1) "
    "  assert(r('ZPOPMIN', 'z')[1] == all[1][2] and r('ZPOPMAX', 'z')[1] == all[#all][2]) "
    "  for i = 1, 12 do r('ZADD', 'z', math.random(9), 'm' .. math.random(499)) end "
    "end return 1";

/* All begin when the pause ends. So at the key's first home replica the first script shares a turn
 * with the ZADD before it, and has to see its change. */
static void run_ranking_scripts(const struct node *node) {
    struct raw raws[4];
    struct buf line = {0};
    struct client c;
    client_open(&c, node->port);
    expect(&c, "+OK", "CLIENT PAUSE 200 WRITE");
    for (size_t i = 0; i < COUNT(raws); i++) {
        raw_open(&raws[i], node->port);
        buf_truncate(&line, 0);
        if (i < 2) {
            buf_printf(&line, "ZADD z -1 m%zu\r\n", 300 + i);
        } else {
            buf_printf(&line, "EVAL \"%s\" 1 z %zu\r\n", ranking_script, i);
        }
        ck_assert(raw_send(&raws[i], buf_data(&line), buf_len(&line)));
    }
    for (size_t i = 0; i < COUNT(raws); i++) {
        raw_expect(&raws[i], ":*");
        raw_close(&raws[i]);
    }
    buf_free(&line);
    client_close(&c);
}

START_TEST(ranks_follow_the_changes_of_a_turn) {
    struct cluster *cluster = cluster_start(3, "request-timeout 60000\nbusy-reply-threshold 0\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 400);
    for (size_t i = 0; i < cluster->count; i++) {
        run_ranking_scripts(&cluster->nodes[i]);
    }
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

START_TEST(many_elements_are_removed_at_once) {
    static const struct exchange lines[] = {
        {"EVAL \"for i = 1, 20000 do redis.call('RPUSH', KEYS[1], i) end\" 1 l", "nil"},
        {"LTRIM l 9999 10000", "+OK"},
        {"LRANGE l 0 -1", "[\"10000\", \"10001\"]"},
        {"ZREMRANGEBYRANK z 1 -2", ":9998"},
        {"ZRANGE z 0 -1", "[\"m0\", \"m9999\"]"}};
    struct cluster *cluster = cluster_start(3, "request-timeout 60000\nbusy-reply-threshold 0\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 10000);
    PLAY(&c, lines);
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

START_TEST(a_long_key_is_renamed) {
    struct cluster *cluster = cluster_start(1, "request-timeout 60000\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 4400);
    expect(&c, "+OK", "RENAME z {z}new");
    expect(&c, ":4400", "ZCARD {z}new");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* Such low scores are all next to one point. The search takes them in several steps. */
START_TEST(a_search_for_any_places_finds_each_once) {
    struct cluster *cluster = cluster_start(1, "request-timeout 20000\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 1000);
    expect(&c, ":900", "GEOSEARCHSTORE {z}near z FROMMEMBER m0 BYRADIUS 1 km COUNT 900 ANY");
    expect(&c, ":900", "ZCARD {z}near");
    expect(&c, ":1000", "GEOSEARCHSTORE {z}near z FROMMEMBER m0 BYRADIUS 1 km COUNT 5000 ANY");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* Together they are three times what one object may hold. */
START_TEST(a_key_outgrows_max_object_size) {
    struct cluster *cluster = cluster_start(1, "max-object-size 128kb\nrequest-timeout 20000\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    for (int i = 0; i < 4000; i += 50) {
        expect(&c, "nil",
               "EVAL \"for i = %d, %d do redis.call('RPUSH', KEYS[1], string.format('%%090d', i)) "
               "end\" 1 jobs",
               i, i + 49);
    }
    expect(&c, "[\"*03998\", \"*03999\"]", "LRANGE jobs 3998 4000");
    for (int i = 0; i < 200; i++) {
        expect(&c, ":1", "HSET texts %d %02000d", i, i);
    }
    expect(&c, "\"*0199\"", "HGET texts 199");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

START_TEST(a_script_adds_a_member_and_asks_for_its_rank) {
    struct cluster *cluster = cluster_start(1, "request-timeout 20000\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    add_members(&c, "m", 17000);
    expect(&c, ":5",
           "EVAL \"redis.call('ZADD', 'z', 104.5, 'new') return redis.call('ZRANK', 'z', 'new')\" "
           "1 z");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("lists_and_sorted_sets");
    TCase *tcase = run_group(suite, NULL, NULL);
    tcase_add_test(tcase, same_replies_as_a_single_node);
    tcase_add_test(tcase, members_that_both_sides_add_are_ranked_once);
    tcase_add_test(tcase, scripts_empty_long_keys);
    tcase_add_test(tcase, a_script_finds_its_nodes_at_once);
    tcase_add_loop_test(tcase, a_script_that_goes_through_a_key_needs_few_attempts, 0, 3);
    tcase_add_test(tcase, ranks_follow_the_changes_of_a_turn);
    tcase_add_test(tcase, many_elements_are_removed_at_once);
    tcase_add_test(tcase, a_long_key_is_renamed);
    tcase_add_test(tcase, a_search_for_any_places_finds_each_once);
    tcase_add_test(tcase, a_key_outgrows_max_object_size);
    tcase_add_test(tcase, a_script_adds_a_member_and_asks_for_its_rank);
    return run_tests(suite);
}
