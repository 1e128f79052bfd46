/* sim/check_adopted: see check_adopted.h. */
#include "sim/checks/check_adopted.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "sim/checks/judge.h"
#include "sim/workload/adopting.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"

#define SECOND_US UINT64_C(1000000)
#define ANSWER_US (30 * SECOND_US)
#define PATIENCE 120 /* seconds until the others have taken over */
#define OPERATOR UINT32_MAX
#define TOUCHES 3 /* in so many keys one is written, before the disks come and beside them */

struct expected {       /* of a key */
    struct blob *value; /* owned; NULL: none */
    enum excuse unsure; /* a write has failed, or a deletion may have missed it */
    bool touched;       /* by clients, since the loss */
    uint64_t set_us;    /* when it was last set */
};

struct ending {
    struct world *world;
    const struct plan *plan;
    struct facts *facts;
    struct buf *violation;
    struct prng prng;
    struct expected *keys; /* owned, as are the others */
    struct node_id *ids;
    uint32_t *dead;
    uint32_t dead_count, node_count;
    uint64_t taken;
};

bool check_adopted_suits(const struct plan *plan) {
    const struct world_conf *conf = &plan->world;
    return plan->late == 0 && plan->members_us == 0 && conf->nodes > conf->node.n &&
           plan->strict_percent == 0 && !plan_has_regions(plan);
}

static bool fine(const struct ending *ending) {
    return buf_len(ending->violation) == 0;
}

/* ---- asking ---------------------------------------------------------------------------------- */

static uint32_t draw_alive(struct ending *ending) {
    uint32_t node;
    do {
        node = (uint32_t)prng_below(&ending->prng, ending->node_count);
    } while (world_state(ending->world, node) != NODE_RUNNING);
    return node;
}

static struct op *ask(struct ending *ending, struct op *request) {
    request->client = OPERATOR;
    request->node = draw_alive(ending);
    struct op *op = world_ask(ending->world, request);
    uint64_t until_us = world_now_us(ending->world) + ANSWER_US;
    while (!op->answered && world_step(ending->world, until_us)) {
    }
    return op;
}

/* What a plain reader sees of the key now; NULL: that cannot be had. */
static const struct op *read_key(struct ending *ending, uint32_t k) {
    struct op request = {
        .kind = CLIENT_READ, .key = workload_key(k), .r = ending->plan->world.node.n};
    const struct op *op = NULL;
    for (unsigned tries = 0; tries < 20; tries++) {
        op = ask(ending, &request);
        if (op->answered && op->err == RD_OK) {
            break;
        }
        world_elapse(ending->world, SECOND_US / 2);
    }
    blob_unref(request.key);
    if ((!op->answered || op->err != RD_OK) && fine(ending)) {
        mem_printf(ending->violation, "adopted: key%u cannot be read: %s", k, op->text);
    }
    return fine(ending) ? op : NULL;
}

static const struct sibling *winner_of(const struct ending *ending, const struct op *read) {
    uint64_t wall_ms = world_instant(ending->world, read->node).wall_us / 1000;
    return object_winner(&read->object, wall_ms);
}

/* True if a deletion may have met none of the replicas that have the value which was set at
 * `set_us`. Then nothing is expected of the key. */
static bool may_miss(const struct node_conf *conf, uint64_t set_us, const struct op *deletion) {
    return 2 * conf->w <= conf->n && deletion->asked_us < set_us + SECOND_US;
}

/* A client sets or deletes the key. */
static void touch(struct ending *ending, uint32_t k, bool deletes) {
    struct expected *expected = &ending->keys[k];
    char text[32];
    uint64_t id = world_history(ending->world)->count + 1;
    int len = snprintf(text, sizeof text, "w%llu.", (unsigned long long)id);
    struct op request = {.kind = CLIENT_WRITE,
                         .key = workload_key(k),
                         .value = deletes ? NULL : mem_blob(text, (size_t)len),
                         .value_id = deletes ? 0 : id};
    const struct op *op = ask(ending, &request);
    blob_unref(request.key);
    expected->set_us = deletes ? expected->set_us : world_now_us(ending->world);
    if (!op->answered || op->err != RD_OK) {
        expected->unsure = judge_maybe_happened(op) ? EXCUSE_UNKNOWN_OUTCOME : expected->unsure;
    } else if (deletes && may_miss(&ending->plan->world.node, expected->set_us, op)) {
        expected->unsure = EXCUSE_SMALL_QUORUMS;
    } else if (!deletes || op->existed) { /* who deletes what is lost has changed nothing */
        blob_unref(expected->value);
        expected->value = blob_ref(request.value);
        expected->unsure = EXCUSE_NONE;
        expected->touched = ending->dead_count > 0;
    }
    blob_unref(request.value);
}

static void touch_some(struct ending *ending) {
    for (uint32_t k = 0; k < ending->plan->keys; k++) {
        if (prng_chance(&ending->prng, 1, TOUCHES)) {
            touch(ending, k, prng_chance(&ending->prng, 1, 2));
        }
    }
}

/* ---- the loss -------------------------------------------------------------------------------- */

static void note_values(struct ending *ending) {
    for (uint32_t k = 0; k < ending->plan->keys; k++) {
        const struct op *read = read_key(ending, k);
        const struct sibling *winner = read == NULL ? NULL : winner_of(ending, read);
        ending->keys[k].value = winner == NULL ? NULL : blob_ref(winner->value);
        if (winner == NULL || winner->expires_ms != 0) {
            touch(ending, k, false); /* there is to be something that lasts, and can be lost */
        }
    }
}

static void let_die(struct ending *ending) {
    uint32_t n = ending->plan->world.node.n;
    uint32_t count = n + (uint32_t)prng_below(&ending->prng, ending->node_count - n);
    if (prng_chance(&ending->prng, 1, 2)) {
        count = ending->node_count - 1; /* which loses the most keys */
    }
    while (ending->dead_count < count) {
        uint32_t node = draw_alive(ending);
        ending->ids[node] = node_self(world_node(ending->world, node));
        ending->dead[ending->dead_count++] = node;
        world_crash(ending->world, node, CRASH_PROCESS);
    }
}

/* Has a member told something about a dead one, until it agrees to that. */
static void tell(struct ending *ending, enum client_op kind, uint32_t gone) {
    char hex[NODE_ID_HEX + 1];
    text_hex(ending->ids[gone].bytes, NODE_ID_BYTES, hex);
    struct op request = {
        .kind = kind, .key = mem_blob(hex, NODE_ID_HEX), .forced = kind == CLIENT_REMOVE};
    const struct op *op = NULL;
    for (unsigned i = 0; i < PATIENCE; i++) {
        op = ask(ending, &request);
        if (op->answered && op->err == RD_OK) {
            break;
        }
        const char *says = strstr(op->text, "LOSING ");
        request.losing = says == NULL ? 0 : (uint32_t)strtoul(says + 7, NULL, 10);
        world_elapse(ending->world, SECOND_US);
    }
    blob_unref(request.key);
    if ((!op->answered || op->err != RD_OK) && fine(ending)) {
        mem_printf(ending->violation, "adopted: a lost node stays what it was: %s", op->text);
    }
}

/* True if nobody waits for partitions of the dead, as all who live see it. */
static bool is_taken_over(const struct ending *ending) {
    for (uint32_t i = 0; i < ending->node_count; i++) {
        const struct node *node = world_node(ending->world, i);
        for (size_t m = 0; node != NULL && m < node_member_count(node); m++) {
            struct member_view view;
            node_member(node, m, world_instant(ending->world, i), &view);
            if (view.status == MEMBER_REMOVED && view.partitions > 0) {
                return false;
            }
        }
    }
    return true;
}

static void go_on_without(struct ending *ending) {
    for (uint32_t i = 0; i < ending->dead_count && fine(ending); i++) {
        tell(ending, CLIENT_REMOVE, ending->dead[i]);
    }
    for (unsigned i = 0; fine(ending) && !is_taken_over(ending); i++) {
        world_elapse(ending->world, SECOND_US);
        if (i == PATIENCE) {
            mem_printf(ending->violation, "adopted: partitions of lost nodes wait for ever");
        }
    }
}

/* ---- the disks ------------------------------------------------------------------------------- */

#define MOST_ASKED 200 /* at once: more may not fit into a request-timeout */

struct asked {
    struct world *world;
    struct op **ops; /* owned */
    size_t count, cap;
};

static void note_asked(void *arg, struct op *op) {
    struct asked *asked = arg;
    asked->ops = mem_grow(asked->ops, &asked->cap, asked->count + 1, sizeof(struct op *));
    asked->ops[asked->count++] = op;
    if (asked->count % MOST_ASKED == 0) {
        world_elapse(asked->world, SECOND_US);
    }
}

/* True if its node may have only a damaged copy of the key, which could have been a deletion. */
static bool meets_damage(const struct ending *ending, const struct op *op) {
    const uint16_t slot =
        slot_of_key(ending->plan->world.node.partitioner, op->key->bytes, op->key->len);
    return op->answered && op->err == RD_ENOQUORUM &&
           (world_disk(ending->world, op->node)->hurt_slots[slot / 8] >> slot % 8 & 1) != 0;
}

/* What is left of them without an answer, or with an error. */
static size_t count_failed(struct ending *ending, const struct asked *asked) {
    size_t failed = 0;
    for (size_t i = 0; i < asked->count; i++) {
        const struct op *op = asked->ops[i];
        bool good = op->answered && op->err == RD_OK;
        failed += !good && !meets_damage(ending, op);
        ending->taken += good && op->result->bytes[0] == ADOPTION_TAKEN;
    }
    return failed;
}

/* As an operator does: again, if something went wrong. Clients go on meanwhile. */
static void adopt(struct ending *ending, uint32_t from) {
    size_t failed = 1;
    for (unsigned tries = 0; failed > 0 && fine(ending); tries++) {
        struct asked asked = {.world = ending->world};
        adopting_ask(ending->world, from, &ending->ids[from], draw_alive(ending), OPERATOR,
                     note_asked, &asked);
        touch_some(ending);
        world_elapse(ending->world, 5 * SECOND_US);
        failed = count_failed(ending, &asked);
        free(asked.ops);
        if (tries == 10) {
            mem_printf(ending->violation, "adopted: %zu rows of an old disk are refused", failed);
        }
    }
}

/* Is the key as it should be? `all`: each disk has been adopted; before that, what was lost may
 * still be missing. */
static void compare(struct ending *ending, uint32_t k, bool all) {
    const struct expected *expected = &ending->keys[k];
    const struct op *read = read_key(ending, k);
    if (read == NULL || !facts_must_hold(ending->facts, FACT_ADOPTED, expected->unsure)) {
        return;
    }
    const struct sibling *winner = winner_of(ending, read);
    const struct blob *got = winner == NULL ? NULL : winner->value, *want = expected->value;
    bool same = got == NULL || want == NULL
                    ? got == want
                    : got->len == want->len && memcmp(got->bytes, want->bytes, got->len) == 0;
    same |= !all && !expected->touched && got == NULL;
    if (!same && fine(ending)) {
        mem_printf(ending->violation, "adopted: key%u has %.*s instead of %.*s", k,
                   got == NULL ? 7 : (int)got->len, got == NULL ? "nothing" : (char *)got->bytes,
                   want == NULL ? 7 : (int)want->len,
                   want == NULL ? "nothing" : (char *)want->bytes);
    }
}

static void compare_all(struct ending *ending, bool all) {
    for (uint32_t k = 0; k < ending->plan->keys && fine(ending); k++) {
        compare(ending, k, all);
    }
}

static void adopt_all(struct ending *ending) {
    uint32_t count = ending->dead_count;
    for (uint32_t i = 0; i < count; i++) { /* in any order */
        uint32_t other = i + (uint32_t)prng_below(&ending->prng, count - i);
        uint32_t node = ending->dead[other];
        ending->dead[other] = ending->dead[i];
        ending->dead[i] = node;
        adopt(ending, node);
        compare_all(ending, false);
    }
    adopt(ending, ending->dead[prng_below(&ending->prng, count)]);
    for (uint32_t i = 0; i < count && fine(ending); i++) {
        tell(ending, CLIENT_ADOPTED, ending->dead[i]);
    }
}

uint64_t check_adopted(struct world *world, const struct plan *plan, struct facts *facts,
                       struct buf *violation) {
    struct ending ending = {.world = world,
                            .plan = plan,
                            .facts = facts,
                            .violation = violation,
                            .node_count = world_nodes(world),
                            .keys = mem_zero(plan->keys * sizeof(struct expected)),
                            .ids = mem_zero(world_nodes(world) * sizeof(struct node_id)),
                            .dead = mem_zero(world_nodes(world) * sizeof(uint32_t))};
    prng_seed(&ending.prng, plan->seed);
    note_values(&ending);
    let_die(&ending);
    go_on_without(&ending);
    if (fine(&ending)) {
        for (unsigned i = 0; i < 3; i++) { /* what is written is also deleted */
            touch_some(&ending);
        }
        world_elapse(world, 30 * SECOND_US); /* what is deleted would be forgotten by now */
        adopt_all(&ending);
    }
    compare_all(&ending, true);
    for (uint32_t k = 0; k < plan->keys; k++) {
        blob_unref(ending.keys[k].value);
    }
    free(ending.keys);
    free(ending.ids);
    free(ending.dead);
    return ending.taken;
}
