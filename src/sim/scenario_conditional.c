/* Scenarios: turns that send a conditional write (replication/requests/op_conditional.h). Most are
 * named after what goes wrong with a simpler rule. All rows are in memory, and the key's homes are
 * n1, n2 and n3. */
#include <stdio.h>
#include <string.h>

#include "replication/values/cargo.h"
#include "sim/mem.h"
#include "sim/reply.h"
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

/* n1 writes conditionally only to peers that have just answered something. */
static void hear_homes(struct cluster *c, const char *key) {
    cluster_await(c, cluster_get_r_later(c, 1, key, 3));
    cluster_elapse_ms(c, 10);
}

/* A cluster of `nodes` in which the key holds "0". */
static struct cluster *begin(unsigned nodes, char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.memory = conf.resident = true;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    cluster_set(c, 1, key, "0");
    hear_homes(c, key);
    return c;
}

static void expect_counts(struct cluster *c, uint64_t sent, uint64_t refused) {
    const struct node_stats stats = shown_stats(c);
    cluster_expect_true(c, stats.conditional_writes == sent, "so many writes were conditional");
    cluster_expect_true(c, stats.conditional_refusals == refused, "so many were refused by all");
}

static void end(struct cluster *c, const char *key, const char *values) {
    cluster_heal_all(c);
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
    cluster_expect_everywhere(c, key, values);
    cluster_expect_true(c, shown_stats(c).dot_clashes == 0, "no dot has two values");
    cluster_stop(&c);
}

static void keep_answers(struct cluster *c) {
    cluster_keep(c, 2, 1, WIRE_WRITE_ANSWER, 1);
    cluster_keep(c, 3, 1, WIRE_WRITE_ANSWER, 1);
}

/* Only n2 and n3 get this SET. */
static void set_behind_n1(struct cluster *c, const char *key, const char *value) {
    cluster_lose(c, 2, 1, WIRE_WRITE, 1);
    cluster_set(c, 2, key, value);
    cluster_elapse_ms(c, 10);
}

/* A SET that gives all requests at least one more second (cargo.h). */
static void set_large(struct cluster *c, unsigned node, const char *key) {
    struct op order = {.kind = CLIENT_WRITE, .node = node - 1, .key = mem_blob(key, strlen(key))};
    mem_must(blob_alloc(CARGO_BYTES_PER_S, &order.value));
    memset(order.value->bytes, 'x', order.value->len);
    cluster_expect_outcome(c, cluster_ask(c, &order), RD_OK);
    blob_unref(order.key);
    blob_unref(order.value);
    cluster_elapse_ms(c, 10);
}

void scenario_turn_in_one_trip(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    for (unsigned node = 2; node <= 3; node++) {
        cluster_keep(c, 1, node, WIRE_READ, 1);
        cluster_keep(c, 1, node, WIRE_COMPARE, 1);
    }
    struct op *first = shown_send(c, 1, key, "APPEND $k a\nGET $k");
    struct op *second = shown_send(c, 1, key, "APPEND $k b\nGET $k");
    cluster_expect_reply(c, first, "2 0a");
    cluster_expect_reply(c, second, "3 0ab");
    cluster_expect_true(c, cluster_release(c) == 0, "nobody has been asked before the writes");
    expect_counts(c, 2, 0);
    end(c, key, "0ab");
}

/* n1 computes from an old copy. That result is on no disk at any time. */
void scenario_hint_of_an_attempt(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    set_behind_n1(c, key, "x");
    cluster_keep(c, 3, 1, WIRE_WRITE_ANSWER, 1);
    struct op *append = shown_send(c, 1, key, "APPEND $k a\nGET $k");
    cluster_elapse_ms(c, 20);
    cluster_expect_stored(c, 1, key, "{0}");
    cluster_expect_stored(c, 2, key, "{x}");
    cluster_expect_true(c, shown_stats(c).hints_kept == 0, "nobody keeps it as a hint");
    cluster_release(c);
    cluster_expect_reply(c, append, "2 xa");
    expect_counts(c, 1, 1);
    end(c, key, "xa");
}

/* n3 has missed a write, and refuses. It gets the new object all the same, without a hint. */
void scenario_first_yes_decides(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    node_set_handoff(world_node(cluster_world(c), 0), true, false, UINT64_MAX, 0);
    for (unsigned late = 0; late < 2; late++) {
        cluster_lose(c, 1, 3, WIRE_WRITE, 1);
        cluster_set(c, 1, key, "x");
        cluster_keep(c, 3, 1, WIRE_WRITE_ANSWER, late);
        cluster_append(c, 1, key, late ? "b" : "a");
        cluster_release(c);
        cluster_elapse_ms(c, 20);
        cluster_expect_stored(c, 3, key, late ? "{xb}" : "{xa}");
    }
    expect_counts(c, 2, 0);
    end(c, key, "xb");
}

/* n2 takes the write, but n1 never hears of it, and n3 refuses. */
static void lose_the_yes(struct cluster *c, const char *key) {
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    cluster_set(c, 1, key, "x");
    cluster_keep(c, 2, 1, WIRE_WRITE_ANSWER, 1);
    struct op *append = cluster_append_later(c, 1, key, "a");
    cluster_elapse_ms(c, 20);
    cluster_cut(c, 1, 2);
    cluster_expect_outcome(c, append, RD_EUNKNOWN);
    expect_counts(c, 1, 0);
}

void scenario_lost_yes_is_unknown(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    lose_the_yes(c, key);
    end(c, key, "xa");
}

/* The next write of n1 must not have the dot of what n2 has. */
void scenario_dot_of_a_lost_turn(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    lose_the_yes(c, key);
    cluster_cut(c, 2, 3);
    cluster_dynset(c, 1, key, "y", NULL);
    end(c, key, "y xa");
}

/* While the write is out, n1 is asked for a write of its own, and n2 sends one that has replaced
 * it. Both wait. */
void scenario_write_beside_an_attempt(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    keep_answers(c);
    struct op *append = shown_send(c, 1, key, "APPEND $k a\nGET $k");
    cluster_elapse_ms(c, 20);
    cluster_set(c, 2, key, "x");
    struct op *beside = cluster_dynset_later(c, 1, key, "y", NULL);
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, cluster_await(c, cluster_get_r_later(c, 1, key, 1))->err == RD_OK,
                        "a read does not wait");
    cluster_expect_stored(c, 1, key, "{0}");
    cluster_expect_true(c, cluster_release(c) == 2, "both have taken it");
    cluster_expect_reply(c, append, "2 0a");
    cluster_expect_outcome(c, beside, RD_OK);
    cluster_expect_true(c, shown_stats(c).fresh_incarnations == 0, "n1 has forgotten nothing");
    end(c, key, "y x");
}

static void expect_popped_once(struct cluster *c, struct op *one, struct op *other) {
    const char first = (char)shown_word(c, one).data[0];
    cluster_expect_true(c, (char)shown_word(c, other).data[0] != first, "each is popped once");
}

/* n4 has lost sight of n1, so its pop goes to n2, which has read n1 and n3 and not written yet. */
void scenario_attempt_overtakes_a_turn(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    cluster_del(c, 1, key);
    shown_run(c, 1, key, "RPUSH $k a b c");
    cluster_cut(c, 4, 1);
    hear_homes(c, key);
    cluster_keep(c, 3, 2, WIRE_COMPARE_ANSWER, 1);
    struct op *slow = shown_send(c, 4, key, "LPOP $k");
    cluster_elapse_ms(c, 20);
    cluster_keep(c, 1, 2, WIRE_WRITE, 1);
    struct op *quick = shown_send(c, 1, key, "LPOP $k");
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, cluster_release(c) > 0, "n2 has a turn");
    cluster_elapse_ms(c, 20);
    cluster_release(c);
    expect_popped_once(c, slow, quick);
    cluster_stop(&c);
}

/* The same, but the write of n2 is slow behind a large value, so its turn outlasts
 * request-timeout. */
void scenario_attempt_overtakes_a_long_turn(struct cluster *c) {
    char key[32], other[40];
    c = begin(5, key);
    cluster_del(c, 1, key);
    shown_run(c, 1, key, "RPUSH $k a b c");
    cluster_cut(c, 4, 1);
    snprintf(other, sizeof other, "{%s}other", key);
    set_large(c, 2, other);
    cluster_keep(c, 2, 1, WIRE_WRITE, 1);
    cluster_keep(c, 2, 3, WIRE_WRITE, 1);
    struct op *slow = shown_send(c, 4, key, "LPOP $k");
    cluster_elapse_ms(c, 600); /* request-timeout is 500 */
    cluster_expect_true(c, !slow->answered, "n2 still has its turn");
    snprintf(other, sizeof other, "{%s}none", key);
    hear_homes(c, other);
    struct op *quick = shown_send(c, 1, key, "LPOP $k");
    cluster_elapse_ms(c, 20);
    cluster_release(c);
    expect_popped_once(c, slow, quick);
    cluster_stop(&c);
}

/* n1 is cut off from both other homes just as it writes. Fallback replicas take the write. */
void scenario_attempt_meets_a_partition(struct cluster *c) {
    char key[32];
    for (unsigned breaks = 0; breaks < 2; breaks++) {
        c = begin(5, key);
        cluster_silence(c, 1, 2);
        cluster_silence(c, 1, 3);
        struct op *append = shown_send(c, 1, key, "APPEND $k a\nGET $k");
        cluster_elapse_ms(c, 20);
        for (unsigned node = 2; breaks && node <= 3; node++)
            cluster_cut(c, 1, node);
        cluster_expect_reply(c, append, "2 0a");
        expect_counts(c, 1, 0);
        end(c, key, "0a");
    }
}

/* n1 has missed a SET, and hears nothing after it has written. Without fallback replicas its result
 * must not come to lie beside that SET. */
void scenario_half_withdrawn(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    set_behind_n1(c, key, "x");
    cluster_silence(c, 2, 1);
    cluster_silence(c, 3, 1);
    cluster_expect_outcome(c, cluster_append_later(c, 1, key, "a"), RD_EUNKNOWN);
    expect_counts(c, 1, 0);
    end(c, key, "x");
}

/* Every frame comes twice. The second copy finds the write taken, or the replica no longer busy. */
void scenario_yes_forgotten(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    world_network_conf(cluster_world(c))->duplicate_ppm = 1000000;
    world_disk_conf(cluster_world(c))->commit_min_us = 20000;
    shown_ask(c, 1, key, "APPEND $k a\nGET $k", "2 0a");
    expect_counts(c, 1, 0);
    end(c, key, "0a");
}

/* n3 and a fallback replica have acknowledged a pop that n1 and n2 do not know of. Its hints are
 * late, first for a moment, and then behind others that do arrive. */
void scenario_two_agree_after_a_partition(struct cluster *c) {
    char key[32], other[32];
    for (unsigned late_s = 0; late_s <= 4; late_s += 4) {
        c = begin(5, key);
        cluster_key_at(c, (const unsigned[]){2, 1, 3}, 3, other);
        cluster_del(c, 1, key);
        shown_run(c, 1, key, "RPUSH $k a b");
        for (unsigned home = 1; home <= 2; home++)
            for (unsigned node = 3; node <= 5; node++) {
                cluster_cut(c, home, node);
                cluster_lose(c, node, home, WIRE_WRITE, UINT32_MAX);
            }
        cluster_elapse_ms(c, 10);
        struct op *pop = shown_run(c, 3, key, "LPOP $k");
        cluster_heal_all(c);
        cluster_await_up(c, 1);
        for (unsigned i = 0; i < 2 * late_s; i++) { /* n2 keeps a hint for n1, and delivers it */
            cluster_lose(c, 2, 1, WIRE_WRITE, 1);
            cluster_set(c, 2, other, "x");
            cluster_elapse_ms(c, 500);
        }
        hear_homes(c, other);
        expect_popped_once(c, pop, shown_send(c, 1, key, "LPOP $k"));
        cluster_stop(&c);
    }
}

/* By its own copy n1 has nothing to do. It has that confirmed, and computes again if it is not. */
void scenario_nothing_to_write(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_ask(c, 1, key, "SETNX $k x", "0");
    cluster_lose(c, 2, 1, WIRE_WRITE, 1);
    cluster_dynset(c, 2, key, NULL, cluster_get(c, 2, key));
    cluster_elapse_ms(c, 10);
    shown_ask(c, 1, key, "SETNX $k x", "1");
    expect_counts(c, 0, 0);
    end(c, key, "x");
}

/* ---- proposals (replication/requests/op_propose.h) ------------------------------------------- */

/* n2 and n3 each hear from n1 and from the other, and learn the incarnation of n1. */
static void introduce(struct cluster *c, const char *key) {
    for (unsigned node = 2; node <= 3; node++) {
        shown_run(c, node, key, "SETNX $k x");
        cluster_await(c, cluster_get_r_later(c, node, key, 3));
    }
    hear_homes(c, key);
}

static void expect_proposals(struct cluster *c, uint64_t sent, uint64_t refused) {
    const struct node_stats stats = shown_stats(c);
    cluster_expect_true(c, stats.proposals == sent, "so many writes were proposed");
    cluster_expect_true(c, stats.proposals_refused == refused, "so many were refused");
}

void scenario_proposal_saves_the_hop(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    introduce(c, key);
    const uint64_t forwarded = shown_stats(c).requests_forwarded;
    shown_ask(c, 2, key, "APPEND $k a\nGET $k", "2 0a");
    cluster_elapse_ms(c, 10);
    shown_ask(c, 3, key, "APPEND $k b\nGET $k", "3 0ab");
    cluster_elapse_ms(c, 10);
    shown_ask(c, 1, key, "APPEND $k c\nGET $k", "4 0abc");
    expect_proposals(c, 2, 0);
    cluster_expect_true(c, shown_stats(c).requests_forwarded == forwarded, "none was forwarded");
    cluster_expect_true(c, cluster_get(c, 2, key)->object.version.count == 1, "one actor wrote");
    cluster_expect_true(c, shown_stats(c).fresh_incarnations == 0, "n1 has forgotten nothing");
    end(c, key, "0abc");
}

/* All three homes are asked at the same moment, and the later ones compute the same dot. */
void scenario_proposals_at_once(struct cluster *c) {
    char key[32];
    for (unsigned first = 1; first <= 2; first++) {
        struct op *ops[4];
        int64_t lengths = 0;
        c = begin(5, key);
        introduce(c, key);
        for (unsigned node = first; node <= 3; node++)
            ops[node] = cluster_append_later(c, node, key, "+");
        for (unsigned node = first; node <= 3; node++)
            lengths += reply_number(shown_word(c, ops[node]));
        cluster_expect_true(c, lengths == (first == 1 ? 9 : 5), "each goes on from another");
        expect_proposals(c, 2, first == 1 ? 2 : 1);
        end(c, key, first == 1 ? "0+++" : "0++");
    }
}

/* n3 has missed a write. Its next command on the key is not proposed at all. */
void scenario_proposal_from_an_old_copy(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    introduce(c, key);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    cluster_set(c, 1, key, "x");
    shown_ask(c, 3, key, "APPEND $k a\nGET $k", "2 xa");
    cluster_elapse_ms(c, 10);
    shown_ask(c, 3, key, "APPEND $k b\nGET $k", "3 xab");
    expect_proposals(c, 1, 1);
    end(c, key, "xab");
}

/* n1 has given its next dot to a write that only n2 has. n3 has the same copy as n1, and does not
 * know that the dot is burnt. */
void scenario_proposal_of_a_burnt_dot(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    introduce(c, key);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    cluster_lose(c, 2, 1, WIRE_WRITE_ANSWER, 1);
    cluster_expect_outcome(c, cluster_append_later(c, 1, key, "a"), RD_EUNKNOWN);
    cluster_elapse_ms(c, 10);
    for (unsigned node = 1; node <= 2; node++) { /* so that n3 has just heard both */
        char other[32];
        cluster_key_at(c, (const unsigned[]){3, node}, 2, other);
        cluster_await(c, cluster_get_r_later(c, 3, other, 3));
    }
    shown_ask(c, 3, key, "APPEND $k b\nGET $k", "3 0ab");
    expect_proposals(c, 1, 1);
    end(c, key, "0ab");
}

/* n1 takes it, and n2 never hears so. */
void scenario_proposal_without_an_answer(struct cluster *c) {
    char key[32];
    for (unsigned breaks = 0; breaks < 2; breaks++) {
        c = begin(5, key);
        introduce(c, key);
        cluster_lose(c, 1, 2, WIRE_WRITE_ANSWER, 1);
        struct op *append = cluster_append_later(c, 2, key, "a");
        cluster_elapse_ms(c, 20);
        if (breaks)
            cluster_cut(c, 1, 2);
        cluster_expect_outcome(c, append, RD_EUNKNOWN);
        expect_proposals(c, 1, 0);
        end(c, key, "0a");
    }
}

/* The proposal lies in the socket of a suspended n1 for longer than its client waits. */
void scenario_proposal_held_through_a_suspension(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    introduce(c, key);
    world_pause(cluster_world(c), 0);
    cluster_expect_outcome(c, cluster_append_later(c, 2, key, "a"), RD_EUNKNOWN);
    cluster_elapse_ms(c, 3000);
    world_resume(cluster_world(c), 0);
    expect_proposals(c, 1, 0);
    end(c, key, "0");
}

/* By the clock of n2 a lock has expired that n1 still sees. */
void scenario_proposal_by_another_clock(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    cluster_skew_ms(c, 2, 800);
    introduce(c, key);
    struct op lock = {.kind = CLIENT_WRITE,
                      .key = mem_blob(key, strlen(key)),
                      .value = mem_blob("x", 1),
                      .expires_ms = shown_wall_ms(c) + 500};
    cluster_expect_outcome(c, cluster_ask(c, &lock), RD_OK);
    blob_unref(lock.key);
    blob_unref(lock.value);
    cluster_elapse_ms(c, 10);
    shown_ask(c, 2, key, "SETNX $k y", "0");
    cluster_stop(&c);
}

/* Only a turn tells those who wait for a list that it has elements. */
void scenario_proposal_wakes_nobody(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    introduce(c, key);
    cluster_del(c, 1, key);
    shown_run(c, 1, key, "RPUSH $k a");
    shown_run(c, 1, key, "LPOP $k");
    cluster_elapse_ms(c, 10);
    struct op *pop = shown_send(c, 4, key, "BLPOP $k 0");
    pop->waits_us = 1;
    cluster_expect_reply(c, pop, "(nil)");
    shown_run(c, 2, key, "RPUSH $k b");
    cluster_elapse_ms(c, 10);
    expect_proposals(c, 1, 1);
    cluster_expect_true(c, world_filled(cluster_world(c), 3) == 1, "n4 has been told");
    cluster_stop(&c);
}
