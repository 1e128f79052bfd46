/* Scenarios: read-modify-writes. */
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"

static const unsigned n123[] = {1, 2, 3};

static void begin(struct cluster *c, char key[32]) {
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, "other", "x");
    cluster_elapse_ms(c, 10);
}

/* n1 comes back from a pause and is the first to be asked again, by n3, which never took notice. What the others wrote meanwhile is unknown to its
 * own copy. */
void scenario_rmw_on_a_stale_home(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_record(c, false);
    cluster_append(c, 3, key, "a");
    cluster_elapse_ms(c, 10);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 10);
    cluster_append(c, 3, key, "b"); /* at n2 */
    cluster_append(c, 2, key, "c");
    cluster_restart(c, 1);
    cluster_await_up(c, 1);
    cluster_await_up(c, 3);
    cluster_expect_stored(c, 1, key, "{a}");
    cluster_append(c, 3, key, "d");
    cluster_expect_everywhere(c, key, "abcd");
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_stored(c, node, key, "{abcd}");
    }
}

/* n1 and n2 each take themselves for the one that runs the key's requests: n4 has lost sight of n1, n5 has not. */
void scenario_rmw_two_coordinators(struct cluster *c) {
    char key[32], value[80] = "";
    struct op *ops[20];
    begin(c, key);
    cluster_cut(c, 4, 1);
    cluster_elapse_ms(c, 10);
    for (unsigned i = 0; i < 20; i++) {
        char letter[2] = {(char)('a' + i), 0};
        ops[i] = cluster_append_later(c, 4 + i % 2, key, letter);
        cluster_elapse_ms(c, i % 3);
    }
    unsigned done = 0;
    for (unsigned i = 0; i < 20; i++) {
        done += cluster_await(c, ops[i])->err == RD_OK;
    }
    cluster_expect_true(c, done == 20, "all are acknowledged");
    struct op *read = cluster_await(c, cluster_get_r_later(c, 2, key, 3));
    cluster_expect_true(c, read->object.count == 1, "there is one value");
    const struct blob *sum = read->object.siblings[0].value;
    snprintf(value, sizeof value, "%.*s", (int)sum->len, (const char *)sum->bytes);
    for (unsigned i = 0; i < 20; i++) {
        const char *first = strchr(value, 'a' + (int)i);
        cluster_expect_true(c, first != NULL && strchr(first + 1, 'a' + (int)i) == NULL,
                            "each letter is in the value, once");
    }
}

/* A plain SET of another node comes between a read and a write: it is either read, or replaces what was written. */
void scenario_rmw_beside_set(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_set(c, 1, key, "old");
    cluster_elapse_ms(c, 10);
    for (unsigned delay = 0; delay < 8; delay++) {
        struct op *append = cluster_append_later(c, 1, key, "+");
        cluster_elapse_ms(c, delay);
        struct op *set = cluster_set_later(c, 3, key, "new");
        cluster_expect_outcome(c, append, RD_OK);
        cluster_expect_outcome(c, set, RD_OK);
        cluster_elapse_ms(c, 20);
        struct op *read = cluster_get(c, 2, key);
        const struct blob *value = read->object.siblings[0].value;
        cluster_expect_true(c, value->len <= 4 && memcmp(value->bytes, "new", 3) == 0,
                            "the old value does not come back");
    }
}

/* Asks n1 ten times, while n2 and n3 are given a SET in each commit. */
static void ask_beside_many_sets(struct cluster *c, const char *key, const char *command) {
    struct op *asked[10];
    for (unsigned ms = 0; ms < 250; ms++) {
        cluster_set_later(c, 2, key, "two");
        cluster_set_later(c, 3, key, "three");
        if (ms % 20 == 10 && ms < 200)
            asked[ms / 20] = shown_send(c, 1, key, "%s", command);
        cluster_elapse_ms(c, 1);
    }
    for (unsigned i = 0; i < 10; i++) {
        cluster_expect_true(c, asked[i]->answered_us != 0, "it is answered while the SETs go on");
        cluster_expect_outcome(c, asked[i], RD_OK);
    }
    cluster_elapse_ms(c, 100);
}

void scenario_reads_beside_many_sets(struct cluster *c) {
    char key[32];
    begin(c, key);
    ask_beside_many_sets(c, key, "GET $k");
    ask_beside_many_sets(c, key, "GETDEL $k"); /* each round of the deletion meets another value */
    /* The own copy is always newer than what was read, also for a turn that only reads. */
    ask_beside_many_sets(c, key, "SETNX $k x");
    ask_beside_many_sets(c, key, "GET $k\n");
}

/* The answer to a forwarded one is lost, and its frame comes twice: it takes effect once, and nobody says that it failed. */
void scenario_rmw_once(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_append(c, 4, key, "0");
    cluster_lose(c, 1, 4, WIRE_OWNERS, 1);
    cluster_expect_reply(c, cluster_append_later(c, 4, key, "a"), "2");
    world_network_conf(cluster_world(c))->duplicate_ppm = 1000000;
    cluster_append(c, 4, key, "b");
    cluster_append(c, 2, key, "c");
    cluster_elapse_ms(c, 100);
    world_network_conf(cluster_world(c))->duplicate_ppm = 0;
    cluster_expect_everywhere(c, key, "0abc");
}

/* Many at once on one key share turns: far fewer writes than requests. */
void scenario_rmw_batch(struct cluster *c) {
    char key[32];
    struct op *ops[100];
    begin(c, key);
    for (unsigned i = 0; i < 100; i++) {
        ops[i] = cluster_append_later(c, 1 + i % 4, key, "x");
    }
    for (unsigned i = 0; i < 100; i++) {
        cluster_expect_outcome(c, ops[i], RD_OK);
    }
    cluster_elapse_ms(c, 20);
    struct op *read = cluster_get(c, 2, key);
    cluster_expect_true(c, read->object.count == 1 && read->object.siblings[0].value->len == 100,
                        "all have been added");
    cluster_expect_true(c, read->object.siblings[0].dot.counter < 10,
                        "and few writes were needed for it");
}

/* How often `letter` is in what n1 holds under `key`. */
static unsigned times(struct cluster *c, const char *key, char letter) {
    struct op *read = cluster_get(c, 1, key);
    unsigned found = 0;
    for (uint32_t i = 0; i < read->object.count; i++) {
        const struct blob *value = read->object.siblings[i].value;
        for (uint32_t k = 0; k < value->len; k++) {
            found += value->bytes[k] == (uint8_t)letter;
        }
    }
    return found;
}

/* n1, the only home of two keys, comes back while the others are asked to append to the first one, or to both in a transaction, each millisecond. */
static void come_back(struct cluster *c, unsigned away_ms) {
    enum { OPS = 26 };
    struct op *ops[OPS];
    char tag[32], one[40], two[40];
    const char *const keys[] = {one, two};
    cluster_key_at(c, n123, 1, tag);
    snprintf(one, sizeof one, "{%s}%u.1", tag, away_ms);
    snprintf(two, sizeof two, "{%s}%u.2", tag, away_ms);
    cluster_expect_outcome(c, cluster_append_all_later(c, 1, keys, 2, "0"), RD_OK);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, away_ms);
    cluster_restart(c, 1);
    for (unsigned i = 0; i < OPS; i++) {
        char letter[2] = {(char)('a' + i), 0};
        ops[i] = i % 4 == away_ms % 4 ? cluster_append_all_later(c, 2 + i % 3, keys, 2, letter)
                                      : cluster_append_later(c, 2 + i % 3, one, letter);
        cluster_elapse_ms(c, 1);
    }
    for (unsigned i = 0; i < OPS; i++) {
        bool done = cluster_await(c, ops[i])->err == RD_OK;
        bool both = i % 4 == away_ms % 4;
        cluster_expect_true(c, times(c, one, (char)('a' + i)) == done,
                            "what was acknowledged is there, once");
        cluster_expect_true(c, times(c, two, (char)('a' + i)) == (done && both),
                            "and under both keys");
    }
}

/* Some ask when they do not see the home yet, and would compute for it; it is there before they write. */
void scenario_rmw_home_comes_back(struct cluster *c) {
    struct world_conf conf;
    cluster_conf(&conf, 4);
    conf.node.n = conf.node.r = conf.node.w = 1;
    c = cluster_make(&conf);
    cluster_form(c);
    for (unsigned away_ms = 10; away_ms < 50; away_ms++) {
        come_back(c, away_ms);
    }
    cluster_stop(&c);
}

/* Leaves the replicas as a write does that has got -UNKNOWN. */
static void write_at_n1_alone(struct cluster *c, const char *key, const char *command) {
    struct op *write = shown_send(c, 1, key, "%s", command);
    write->r = write->w = 1;
    cluster_expect_reply(c, write, "1");
}

/* `write` has reached only n1, which answers when it is repeated, and then dies. */
static void repeat_and_die(const char *fill, const char *write, const char *read,
                           const char *shown) {
    struct world_conf conf;
    char key[32];
    cluster_conf(&conf, 3);
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.trace = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    begin(c, key);
    if (fill != NULL)
        shown_run(c, 1, key, "%s", fill);
    cluster_elapse_ms(c, 100);
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 3000);
    write_at_n1_alone(c, key, write);
    cluster_heal(c, 1, 2);
    cluster_elapse_ms(c, 3000);
    shown_ask(c, 1, key, write, "0");
    cluster_crash(c, 1);
    cluster_heal(c, 2, 3);
    cluster_elapse_ms(c, 3000);
    shown_ask(c, 2, key, read, shown);
    cluster_stop(&c);
}

/* The same while the other homes stay away: a fallback replica has to take it. */
static void repeat_beside_fallbacks(void) {
    struct cluster *c = cluster_start(5);
    char key[32];
    begin(c, key);
    shown_run(c, 1, key, "SADD $k a b");
    cluster_elapse_ms(c, 100);
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 3000);
    write_at_n1_alone(c, key, "SREM $k a");
    cluster_heal(c, 1, 4);
    cluster_elapse_ms(c, 3000);
    shown_ask(c, 1, key, "SREM $k a", "0");
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 6000);
    shown_ask(c, 2, key, "SMEMBERS $k", "b");
    cluster_stop(&c);
}

/* A client repeats a write after -UNKNOWN, or another one sends the same. */
void scenario_repeated_write_changes_nothing(struct cluster *c) {
    (void)c;
    repeat_and_die(NULL, "SETNX $k first", "SETNX $k second", "0");
    repeat_and_die("SADD $k a b", "SREM $k a", "SMEMBERS $k", "b");
    repeat_and_die("SADD $k a b c d", "SREM $k d", "SMEMBERS $k", "a b c");
    repeat_beside_fallbacks();
}
