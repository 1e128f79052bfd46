/* Scenarios: links end while writes rest on them. One of the two links between two nodes fails, and
 * the other does not: that is usual after a partition, since TCP tries each connection again at
 * times of its own. Or a node stops, and comes back. */
#include "sim/scenarios/scenario.h"

#include <stdio.h>
#include <string.h>

#include "replication/node/node_testing.h"
#include "sim/scenarios/scenario_clients.h"
#include "sim/scenarios/scenario_shown.h"

#define MS UINT64_C(1000)

static const unsigned n123[] = {1, 2, 3};

/* Both nodes send over the shared link. The spare one only has pings. */
enum which_link { LINK_SHARED, LINK_SPARE };

/* Stalls a link between n1 and n4. `broken`: n4 sees it end. */
static void stall(struct cluster *c, enum which_link which, uint64_t for_ms, bool broken) {
    struct world *world = cluster_world(c);
    const struct node_id n1 = node_self(world_node(world, 0));
    const struct node_id n4 = node_self(world_node(world, 3));
    const uint32_t dialler = (node_id_compare(&n1, &n4) < 0) == (which == LINK_SHARED) ? 0 : 3;
    network_stall_dialled(world_network(world), dialler, 3, 0, world_now_us(world), for_ms * MS,
                          broken);
}

/* Picks a key whose writes n4 forwards to n1. */
static void begin(struct cluster *c, char key[32]) {
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "");
    cluster_elapse_ms(c, 1000);
}

/* The new link shows that n1 lives, but what n4 sends would still go into the stalled one. */
void scenario_new_link_beside_a_stalled_one(struct cluster *c) {
    char key[32];
    begin(c, key);
    stall(c, LINK_SHARED, 3500, false);
    cluster_elapse_ms(c, 500);
    stall(c, LINK_SPARE, 0, true);
    for (unsigned i = 0; i < 50; i++) {
        cluster_elapse_ms(c, 20);
        cluster_expect_outcome(c, cluster_append_later(c, 4, key, "x"), RD_OK);
    }
    cluster_elapse_ms(c, 4000);
    cluster_expect_true(c, cluster_state(c, 4, 1) == MEMBER_UP, "it is up when the link moves");
}

static struct op *forward_and_break(struct cluster *c, const char *key, enum which_link which) {
    network_set_slow(world_network(cluster_world(c)), 0, 10 * MS);
    struct op *forwarded = cluster_append_later(c, 4, key, "x");
    cluster_elapse_ms(c, 30);
    cluster_expect_true(c, !forwarded->answered, "the write is under way");
    stall(c, which, 0, true);
    return cluster_await(c, forwarded);
}

void scenario_spare_link_breaks(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_expect_true(c, forward_and_break(c, key, LINK_SPARE)->err == RD_OK,
                        "no answer can have been on the spare link");
    cluster_elapse_ms(c, 2000);
    cluster_expect_true(c, forward_and_break(c, key, LINK_SHARED)->err == RD_OK,
                        "an answer that was on the shared link is sent again");
}

#define WRITES_MOST 256

/* A client of each other node appends to the key, until `node` may end. Returns how often. */
static size_t append_beside_a_stop(struct cluster *c, const char *key, unsigned node) {
    struct node *stopping = world_node(cluster_world(c), node - 1);
    struct op *ops[WRITES_MOST];
    size_t count = 0;
    for (unsigned ms = 0; ms < 20 || !node_last_status(stopping).may_end; ms++) {
        cluster_expect_true(c, count < WRITES_MOST, "the others let it go soon");
        ops[count++] = cluster_append_later(c, 1 + (node + ms % 4) % 5, key, "x");
        if (ms == 19)
            node_begin_stop(stopping);
        cluster_elapse_ms(c, 1);
    }
    cluster_crash(c, node);
    for (size_t i = 0; i < count; i++)
        cluster_expect_outcome(c, ops[i], RD_OK);
    return count;
}

/* Each home replica in turn. */
void scenario_clean_stop_fails_no_write(struct cluster *c) {
    char key[32];
    size_t count = 0;
    struct world_conf conf;
    cluster_conf(&conf, 5);
    conf.memory = conf.resident = true;
    c = cluster_make(&conf);
    cluster_form(c);
    begin(c, key);
    for (unsigned node = 1; node <= 3; node++) {
        network_set_slow(world_network(cluster_world(c)), node - 1, 2 * MS);
        count += append_beside_a_stop(c, key, node);
        network_set_slow(world_network(cluster_world(c)), node - 1, 0);
        cluster_restart(c, node);
        cluster_await_up(c, node);
        cluster_elapse_ms(c, 5000);
    }
    const struct object *read = &cluster_get(c, 4, key)->object;
    cluster_expect_true(c, read->count == 1 && read->siblings[0].value->len == count,
                        "each write has taken effect once");
    cluster_stop(&c);
}

/* ---- a home returns -------------------------------------------------------------------------- */

#define POPS 40

static void push_all(struct cluster *c, const char *key) {
    for (unsigned i = 0; i < POPS; i++)
        shown_run(c, 1, key, "RPUSH $k %c", 'A' + i);
}

/* Pops at two nodes, `apart_us` after each other. `popped`: by element. */
static void pop_at_two(struct cluster *c, const char *key, const unsigned nodes[2],
                       uint64_t apart_us, bool popped[POPS]) {
    struct op *pops[] = {shown_send(c, nodes[0], key, "LPOP $k"), NULL};
    world_elapse(cluster_world(c), apart_us);
    pops[1] = shown_send(c, nodes[1], key, "LPOP $k");
    for (unsigned k = 0; k < 2; k++) {
        bool *was = &popped[shown_word(c, pops[k]).data[0] - 'A'];
        cluster_expect_true(c, !*was, "each element is popped once");
        *was = true;
    }
}

static void restart_for(struct cluster *c, unsigned node, unsigned other) {
    cluster_restart(c, node);
    while (cluster_state(c, other, node) != MEMBER_UP)
        cluster_elapse_ms(c, 1);
}

/* n1 is back, and has its link to n3 before that to n2. If n3 left the key to n1 at once, while n2
 * still takes turns itself, neither of these two would know of the other's. */
void scenario_home_returns_link_by_link(struct cluster *c) {
    char key[32];
    bool popped[POPS] = {false};
    shown_begin(c, key);
    push_all(c, key);
    cluster_crash(c, 1);
    cluster_cut(c, 1, 2);
    cluster_elapse_ms(c, 1000);
    restart_for(c, 1, 3);
    for (unsigned i = 0; i < POPS / 2; i++) {
        if (i == 4)
            cluster_heal(c, 1, 2);
        pop_at_two(c, key, (const unsigned[]){3, 2}, i % 3 * MS, popped);
    }
}

/* The same with deletions, of which only one may count the key. */
void scenario_dels_meet_a_home_that_returns(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_crash(c, 1);
    cluster_cut(c, 1, 2);
    cluster_elapse_ms(c, 1000);
    restart_for(c, 1, 3);
    for (unsigned i = 0; i < 20; i++) {
        if (i == 4)
            cluster_heal(c, 1, 2);
        cluster_set(c, 3, key, "v");
        struct op *first = cluster_del_later(c, 3, key);
        world_elapse(cluster_world(c), i % 3 * 100);
        const struct op *second = cluster_del(c, 2, key);
        cluster_expect_outcome(c, first, RD_OK);
        cluster_expect_true(c, first->existed != second->existed, "one of them counts the key");
    }
}

/* n1 is away while its key is deleted: at first it is off, then cut off. When it is back it has the
 * value until a hint arrives. */
void scenario_del_at_a_home_that_is_behind(struct cluster *c) {
    char key[32];
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.node.hinted_handoff = false;
    c = cluster_make(&conf);
    cluster_form(c);
    for (int is_off = 1; is_off >= 0; is_off--) {
        begin(c, key);
        (is_off ? cluster_crash : cluster_isolate)(c, 1);
        cluster_elapse_ms(c, 10000);
        cluster_expect_true(c, cluster_del(c, 2, key)->existed, "the first DEL counts the key");
        cluster_heal_all(c);
        if (is_off)
            cluster_restart(c, 1);
        cluster_await_up(c, 1);
        cluster_expect_true(c, !cluster_del(c, 1, key)->existed, "the second one does not");
        cluster_elapse_ms(c, 10000);
    }
    cluster_stop(&c);
}

/* The second DEL is the first thing that n1 sees after its pause. */
void scenario_del_at_a_home_that_wakes_up(struct cluster *c) {
    char key[32];
    begin(c, key);
    world_pause(cluster_world(c), 0);
    cluster_elapse_ms(c, 1500);
    cluster_lose(c, 2, 1, WIRE_WRITE, 1);
    cluster_expect_true(c, cluster_del(c, 2, key)->existed, "the first DEL counts the key");
    cluster_hold(c, 2, 1);
    cluster_hold(c, 4, 1);
    cluster_hold(c, 5, 1);
    world_resume(cluster_world(c), 0);
    cluster_expect_true(c, !cluster_del(c, 1, key)->existed, "the second one does not");
    cluster_heal_all(c);
}

/* n2 and n3 are far away, and n1 has to take the partition over first. */
void scenario_del_does_not_wait_for_far_homes(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    cluster_await_up(c, 1);
    network_set_slow(world_network(cluster_world(c)), 0, 40 * MS);
    cluster_expect_true(c, cluster_del(c, 1, key)->existed, "it is acknowledged, and counted");
    network_set_slow(world_network(cluster_world(c)), 0, 0);
}

/* The SET is acknowledged by n2 alone, and has not reached n1 when the DEL does. */
void scenario_del_behind_a_write_of_one_replica(struct cluster *c) {
    char key[32];
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.node.r = 3;
    conf.node.w = 1;
    c = cluster_make(&conf);
    cluster_form(c);
    begin(c, key);
    cluster_keep(c, 2, 1, WIRE_WRITE, 1);
    cluster_set(c, 2, key, "v");
    cluster_del(c, 1, key);
    (void)cluster_release(c);
    cluster_expect_everywhere(c, key, "");
    cluster_stop(&c);
}

static const char *numbered(char key[32], unsigned number) {
    (void)snprintf(key, 32, "k%u", number);
    return key;
}

/* Each hint takes seconds of handoff-rate, and those of the deletions lie between them. */
void scenario_del_between_two_hints(struct cluster *c) {
    enum { KEYS = 60 };
    char key[32], value[2000] = {0};
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.node.handoff_rate = 200;
    conf.node.anti_entropy = false;
    c = cluster_make(&conf);
    cluster_form(c);
    memset(value, 'v', sizeof value - 1);
    for (unsigned i = 0; i < KEYS; i++)
        cluster_set(c, 1, numbered(key, i), "v");
    cluster_crash(c, 1);
    for (unsigned i = 0; i < KEYS; i++) {
        cluster_del(c, 2, numbered(key, i));
        cluster_set(c, 2, numbered(key, KEYS + i), value);
    }
    cluster_restart(c, 1);
    for (unsigned i = 0; i < KEYS; i++) {
        cluster_elapse_ms(c, 1000);
        cluster_expect_true(c, !cluster_del(c, 1, numbered(key, i))->existed, "it counts once");
    }
    cluster_stop(&c);
}

/* n1 and n2 have run for a while, and never met n3. They do not wait for it again because n4 is
 * new to them, or n4 would compute in their place. */
void scenario_home_waits_only_at_its_start(struct cluster *c) {
    char key[32];
    bool popped[POPS] = {false};
    shown_begin(c, key);
    push_all(c, key);
    for (unsigned node = 1; node <= 4; node++)
        cluster_crash(c, node);
    cluster_restart(c, 1);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 3000);
    restart_for(c, 4, 1);
    cluster_elapse_ms(c, 50);
    const uint64_t before = shown_stats(c).requests_forwarded;
    for (unsigned i = 0; i < POPS / 2; i++)
        pop_at_two(c, key, (const unsigned[]){4, 1}, i * 100, popped);
    cluster_expect_true(c, shown_stats(c).requests_forwarded - before == POPS / 2, "n1 takes them");
}

/* n1 was suspended. It takes turns again at once, while n2 still has it for suspect. */
void scenario_home_wakes_up(struct cluster *c) {
    char key[32];
    bool popped[POPS] = {false};
    shown_begin(c, key);
    push_all(c, key);
    for (unsigned i = 0; i < POPS / 2; i++) {
        world_pause(cluster_world(c), 0);
        cluster_elapse_ms(c, 2500);
        cluster_expect_true(c, cluster_state(c, 2, 1) == MEMBER_SUSPECT, "n2 doubts it");
        world_resume(cluster_world(c), 0);
        pop_at_two(c, key, (const unsigned[]){1 + i % 2, 2 - i % 2}, i / 2 * 100, popped);
        cluster_elapse_ms(c, 2000);
    }
}
