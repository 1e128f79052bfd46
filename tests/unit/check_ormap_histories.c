/* replication/collection: random histories of three replicas, compared after each step with objects that
 * are joined by object_merge and expire by lifetime.h.
 *
 * The reference has one object for each name and replica. It sends whole objects, folds no
 * increment, and has no tree and no marks. Frames are lost, repeated, reordered, cut and merged
 * into hints; repairs are interrupted; disks lose their last writes or a range. */
#include <stdio.h>

#include "base/hash.h"
#include "base/prng.h"
#include "replication/values/lifetime.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tests/unit/ormap_rig.h"

#define MOST_NAMES 14
#define STEPS 70 /* between two times at which all is repaired */
#define SEEDS_PER_TEST 50

/* Prefixes and zero bytes, since ranges end at such names. */
static const struct resp_slice names[MOST_NAMES] = {
#define NAME(text)                                                                                 \
    { (const uint8_t *)(text), sizeof(text) - 1 }
    NAME(""),  NAME("\0"), NAME("a"),  NAME("a\0"), NAME("a\0\0"), NAME("aa"), NAME("ab"),
    NAME("b"), NAME("c"),  NAME("ca"), NAME("d"),   NAME("e"),     NAME("f"),  NAME("\xff")};

struct reference {
    struct object of[MOST_NAMES];
};

struct frame {
    struct resp_slice bytes; /* empty: there is none */
    struct reference sent;   /* what its sender had */
    unsigned to;
};

enum action {
    PUT,
    ADD,
    TRIM,
    DEL,
    EXPIRE,
    DELIVER,
    REPEAT,
    LOSE,
    CUT,
    HINT,
    REPAIR,
    CATCH_UP,
    REPORT,
    TIME,
    KILL,
    SYNC,
    POWER,
    DAMAGE,
    ACTIONS
};

/* Increments are folded only where replicas keep what they have reported. */
enum mode { MIXED, COUNTER, LOSSY, MODES };
static const unsigned usual_weights[MODES][ACTIONS] = {
    [MIXED] = {14, 10, 4, 2, 4, 24, 4, 6, 4, 2, 6, 6, 8, 6, 1, 0, 0, 0},
    [COUNTER] = {1, 24, 1, 1, 4, 48, 4, 2, 2, 8, 4, 24, 8, 2, 1, 0, 0, 0},
    [LOSSY] = {14, 10, 4, 2, 4, 24, 4, 6, 4, 2, 6, 6, 0, 6, 1, 6, 2, 1}};

struct world {
    struct rig *rig;
    struct prng prng;
    uint64_t seed, now_ms;
    enum mode mode;
    unsigned name_count;
    struct reference references[RIG_REPLICAS];
    struct frame network[8 * STEPS], hints[RIG_REPLICAS], synced[RIG_REPLICAS];
    unsigned in_flight;
};

/* So that a test is known to reach what it is about. */
struct tally {
    unsigned gaps, merged_hints, folded, split_clocks, deep_trees, purges;
};
static struct tally tally;

#define HOLDS(world, condition)                                                                    \
    do {                                                                                           \
        if (!(condition))                                                                          \
            ck_abort_msg("seed %llu: %s", (unsigned long long)(world)->seed, #condition);          \
    } while (0)

static unsigned below(struct world *world, unsigned bound) {
    return (unsigned)prng_below(&world->prng, bound);
}

static bool is_within(struct btree_range range, struct resp_slice name) {
    return resp_slice_compare(range.low, name) <= 0 && btree_is_below(name, range.high);
}

/* ---- the reference --------------------------------------------------------------------------- */

static void reference_free(struct reference *reference) {
    for (unsigned i = 0; i < MOST_NAMES; i++)
        object_free(&reference->of[i]);
}

static void reference_merge(struct reference *into, const struct reference *from) {
    for (unsigned i = 0; i < MOST_NAMES; i++)
        MUST(object_merge(&into->of[i], &from->of[i], NULL) == RD_OK);
}

enum drop { ELEMENTS = 1, EXPIRES = 2 };

/* Drops and counts the siblings of those kinds: all, or with `now_ms` those that have expired. */
static uint32_t drop(struct object *object, unsigned kinds, uint64_t now_ms) {
    struct object before;
    MUST(object_copy(object, &before) == RD_OK);
    const struct lifetimes lifetimes = lifetimes_of(&before);
    object->count = 0;
    for (const struct sibling *at = before.siblings;
         at != NULL && at < before.siblings + before.count; at++) {
        if ((kinds & (at->kind == KIND_TTL ? EXPIRES : ELEMENTS)) &&
            (now_ms == 0 || lifetime_is_over(&lifetimes, at, now_ms)))
            blob_unref(at->value);
        else
            object->siblings[object->count++] = *at;
    }
    const uint32_t dropped = before.count - object->count;
    object_free(&before);
    return dropped;
}

static void add_sibling(struct object *object, struct sibling sibling, const void *value,
                        size_t len) {
    const struct sibling *one = &sibling;
    MUST(blob_new(value, len, &sibling.value) == RD_OK && object_add(object, &one, 1) == RD_OK);
    blob_unref(sibling.value);
}

static struct dot next_dot(struct world *world, unsigned node) {
    const struct actor *actor = &world->rig->replicas[node].actor;
    return (struct dot){*actor, version_get(&world->references[node].of[0].version, actor) + 1};
}

static void write_reference(struct object *object, struct resp_slice name,
                            const struct ormap_write *write, const struct dot *dot) {
    struct sibling sibling = {.dot = *dot,
                              .stamp = write->stamp,
                              .key_expires_ms = write->key_expires_ms,
                              .kind = KIND_HASH};
    if (write->clears)
        drop(object, ELEMENTS | EXPIRES, 0);
    if (write->sets_expiry) {
        struct buf saw = {0};
        MUST(version_encode(&object->version, &saw) == RD_OK);
        drop(object, EXPIRES, 0);
        sibling.kind = KIND_TTL;
        add_sibling(object, sibling, buf_data(&saw), buf_len(&saw));
        buf_free(&saw);
    }
    for (size_t i = 0; i < write->count; i++) {
        const struct ormap_change *change = &write->changes[i];
        if (change->kind == ORMAP_REMOVE_RANGE
                ? !is_within((struct btree_range){change->name, change->high}, name)
                : !resp_slice_equal(change->name, name))
            continue;
        sibling.part = change->kind == ORMAP_INCREMENT;
        sibling.expires_ms = change->expires_ms;
        if (!sibling.part)
            drop(object, ELEMENTS, 0);
        if (sibling.part || change->kind == ORMAP_PUT)
            add_sibling(object, sibling, &change->step.low, sizeof change->step.low);
    }
    MUST(version_advance(&object->version, dot) == RD_OK);
}

/* ---- comparing ------------------------------------------------------------------------------- */

/* Values count by their dots, and increments by their sum, for each time of expiry. */
static uint64_t weight_of(const struct dot *dot, bool is_increment, uint64_t number,
                          uint64_t expires_ms) {
    return (number + (is_increment ? 0 : dot_name(dot))) *
           (hash_xxh64(&expires_ms, sizeof expires_ms, is_increment) | 1);
}

static uint64_t weigh_object(const struct object *object) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    uint64_t weight = 0;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *at = &object->siblings[i];
        uint64_t number = 0;
        if (at->kind != KIND_TTL)
            memcpy(&number, at->value->bytes, sizeof number);
        weight += weight_of(&at->dot, at->part, number, lifetime_ms(&lifetimes, at));
    }
    return weight;
}

static uint64_t weigh_name(struct resp_slice siblings, const struct ormap_context *context) {
    struct ormap_sibling sibling;
    struct ormap_expiry expiry;
    uint64_t weight = 0;
    while (ormap_sibling_next(&siblings, &sibling)) {
        uint64_t number = ormap_sibling_step(&sibling).low;
        if (sibling.increments == 0)
            memcpy(&number, sibling.value.data, sizeof number);
        weight += weight_of(&sibling.dot, sibling.increments > 0, number,
                            ormap_sibling_expires_ms(&sibling, context));
        tally.folded += sibling.increments > 1;
    }
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);)
        weight += weight_of(&expiry.dot, false, 0, expiry.expires_ms);
    return weight;
}

static size_t count_rows(const struct ormap *map) {
    struct btree_walk walk;
    size_t rows = 0;
    for (btree_walk_begin(&walk, &map->tree, (struct btree_range){0}); btree_walk_next(&walk);) {
        rows += walk.child.number != 0;
        MUST(btree_walk_enter(&walk) == RD_OK);
    }
    return rows;
}

static void compare(struct world *world, unsigned node) {
    struct replica *replica = &world->rig->replicas[node];
    const struct ormap map = replica_map(replica);
    uint64_t count = 0;
    for (unsigned i = 0; i < world->name_count; i++) {
        const struct object *object = &world->references[node].of[i];
        const struct ormap_context context = ormap_slices_at(&map.clock, names[i]).context;
        struct resp_slice siblings = {0};
        count += btree_find(&map.tree, names[i], &siblings) == RD_OK;
        HOLDS(world, weigh_name(siblings, &context) == weigh_object(object));
        for (struct actor actor = {1, 0}; actor.incarnation <= world->rig->actors;
             actor.incarnation++)
            HOLDS(world,
                  vector_get(context.vector, &actor) == version_get(&object->version, &actor));
    }
    HOLDS(world, btree_top(&map.tree).count == count && count_rows(&map) == replica->memory.count);
    tally.split_clocks += map.clock.count > 1;
    tally.deep_trees += btree_top(&map.tree).height > 1;
}

/* ---- frames ---------------------------------------------------------------------------------- */

static struct frame frame_from(struct world *world, unsigned from, unsigned to,
                               struct resp_slice bytes) {
    struct frame frame = {.bytes = bytes, .to = to};
    reference_merge(&frame.sent, &world->references[from]);
    return frame;
}

static void frame_free(struct frame *frame) {
    reference_free(&frame->sent);
    frame->bytes = (struct resp_slice){0};
}

/* Takes the frame. */
static void post(struct world *world, struct frame *frame) {
    MUST(world->in_flight < sizeof world->network / sizeof *world->network);
    world->network[world->in_flight++] = *frame;
    *frame = (struct frame){0};
}

/* Where an outline is taken, the reference gets all that the sender had. So it differs afterwards
 * if the outline has left out anything that the receiver lacked. */
static void deliver(struct world *world, const struct frame *frame) {
    struct replica *replica = &world->rig->replicas[frame->to];
    const struct ormap_slices slices = rig_decode(world->rig, frame->bytes);
    const struct ormap map = replica_map(replica);
    for (unsigned i = 0; i < world->name_count; i++) {
        const struct ormap_slice slice = ormap_slices_at(&slices, names[i]);
        const struct resp_slice vector = ormap_slices_at(&map.clock, names[i]).context.vector;
        if (slice.context.vector.len > 0 && (slice.is_full || vector_covers(vector, slice.mark)))
            MUST(object_merge(&world->references[frame->to].of[i], &frame->sent.of[i], NULL) ==
                 RD_OK);
    }
    tally.gaps += !replica_take(replica, frame->bytes);
    compare(world, frame->to);
    for (unsigned i = 1; i < RIG_REPLICAS && world->mode != LOSSY; i++)
        if (below(world, 4) > 0) /* as an acknowledgement does */
            replica_report(replica, &world->rig->replicas[(frame->to + i) % RIG_REPLICAS]);
}

/* Leaves a random part of each slice, or none. */
static void cut_frame(struct world *world, struct frame *frame) {
    const struct ormap_slices whole = rig_decode(world->rig, frame->bytes);
    struct ormap_slices parts = {0};
    for (size_t i = 0; i < whole.count; i++) {
        const struct resp_slice name = names[1 + below(world, MOST_NAMES - 1)];
        const struct btree_range range = below(world, 2) ? (struct btree_range){.low = name}
                                                         : (struct btree_range){.high = name};
        if (btree_is_below(range.low, whole.items[i].range.high) &&
            btree_is_below(whole.items[i].range.low, range.high)) {
            const struct ormap_slice part = ormap_slice_cut(&whole.items[i], range);
            MUST(ormap_slices_add(&world->rig->arena, &parts, &part) == RD_OK);
        }
    }
    frame->bytes = rig_encode(world->rig, &parts);
}

/* Takes the frame. */
static void keep_hint(struct world *world, struct frame *frame) {
    struct frame *hint = &world->hints[frame->to];
    const struct ormap_slices old = rig_decode(world->rig, hint->bytes);
    const struct ormap_slices more = rig_decode(world->rig, frame->bytes);
    struct ormap_slices merged;
    const enum rd_err err = ormap_slices_merge(&world->rig->arena, &old, &more, &merged);
    MUST(err == RD_OK || err == RD_EAGAIN);
    if (err == RD_OK) {
        tally.merged_hints += old.count > 0;
        frame->bytes = rig_encode(world->rig, &merged);
        reference_merge(&frame->sent, &hint->sent);
        frame_free(hint);
    } else {
        post(world, hint);
    }
    *hint = *frame;
}

static void send_delta(struct world *world, unsigned node, struct resp_slice delta) {
    compare(world, node);
    for (unsigned i = 1; i < RIG_REPLICAS; i++) {
        struct frame frame = frame_from(world, node, (node + i) % RIG_REPLICAS, delta);
        (below(world, 4) > 0 ? post : keep_hint)(world, &frame);
    }
}

static void repair(struct world *world, unsigned from, unsigned to) {
    struct resp_slice name = {0};
    do {
        struct replica *replicas = world->rig->replicas;
        struct frame frame =
            frame_from(world, from, to, replica_diff(&replicas[from], &replicas[to], &name, 150));
        deliver(world, &frame);
        frame_free(&frame);
    } while (name.len > 0);
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void purge(struct world *world, unsigned node) {
    const uint64_t now_ms = world->now_ms + node; /* the clocks differ */
    const struct dot dot = next_dot(world, node);
    const struct resp_slice delta = replica_purge(&world->rig->replicas[node], now_ms);
    for (unsigned i = 0; i < world->name_count; i++) {
        struct object *object = &world->references[node].of[i];
        HOLDS(world, drop(object, ELEMENTS | EXPIRES, now_ms) == 0 || delta.len > 0);
        MUST(delta.len == 0 || version_advance(&object->version, &dot) == RD_OK);
    }
    if (delta.len > 0)
        send_delta(world, node, delta);
    tally.purges += delta.len > 0;
}

/* Changes some names from a random one on. A value is the bytes of its `step`. */
static size_t choose_changes(struct world *world, enum action action,
                             struct ormap_change out[MOST_NAMES]) {
    size_t count = 0;
    unsigned at = below(world, world->name_count);
    do {
        struct ormap_change *change = &out[count++];
        *change = (struct ormap_change){
            .kind = action == ADD ? ORMAP_INCREMENT : ORMAP_PUT,
            .name = names[at],
            .value = {(const uint8_t *)&change->step.low, sizeof change->step.low},
            .step.low = prng_u64(&world->prng) >> 16,
            .expires_ms = below(world, 10) == 0 ? world->now_ms + below(world, 6) : 0};
        at += 1 + below(world, 3);
        change->high = at < world->name_count ? names[at] : (struct resp_slice){0};
        if (action == TRIM || below(world, 10) == 0)
            change->kind = below(world, 2) ? ORMAP_REMOVE : ORMAP_REMOVE_RANGE;
    } while (at < world->name_count && below(world, 3) > 0);
    return count;
}

static void command(struct world *world, unsigned node, enum action action) {
    static const unsigned lives_ms[] = {1, 3, 8};
    struct replica *replica = &world->rig->replicas[node];
    struct ormap_change changes[MOST_NAMES];
    purge(world, node);
    replica->clock_stamp += below(world, 4);
    const struct ormap map = replica_map(replica);
    const struct dot dot = next_dot(world, node);
    struct ormap_write write = {.stamp = replica_next_stamp(replica),
                                .changes = changes,
                                .clears = action == DEL,
                                .sets_expiry = action == EXPIRE,
                                .key_expires_ms = ormap_expires_ms(&map)};
    if (action == EXPIRE)
        write.key_expires_ms = below(world, 4) == 0 ? 0 : world->now_ms + lives_ms[below(world, 3)];
    else if (action != DEL || below(world, 3) == 0)
        write.count =
            choose_changes(world, action == DEL && below(world, 2) ? ADD : action, changes);
    for (unsigned i = 0; i < world->name_count; i++)
        write_reference(&world->references[node].of[i], names[i], &write, &dot);
    send_delta(world, node, replica_write(replica, write));
}

static void use_network(struct world *world, enum action action) {
    if (world->in_flight == 0)
        return;
    struct frame *frame = &world->network[below(world, 2) ? 0 : below(world, world->in_flight)];
    if (action == CUT)
        cut_frame(world, frame);
    if (action != LOSE)
        deliver(world, frame);
    if (action != REPEAT) {
        frame_free(frame);
        memmove(frame, frame + 1,
                (size_t)(world->network + --world->in_flight - frame) * sizeof *frame);
    }
}

static void sync_disk(struct world *world, unsigned node) {
    struct resp_slice name = {0};
    frame_free(&world->synced[node]);
    world->synced[node] = frame_from(
        world, node, node, replica_diff(&world->rig->replicas[node], NULL, &name, SIZE_MAX));
}

static void lose_power(struct world *world, unsigned node) {
    replica_restart(&world->rig->replicas[node], true);
    reference_free(&world->references[node]);
    world->synced[node].to = node;
    deliver(world, &world->synced[node]);
}

static void damage(struct world *world, unsigned node) {
    struct replica *replica = &world->rig->replicas[node];
    const struct ormap map = replica_map(replica);
    const unsigned first = below(world, world->name_count), end = first + 1 + below(world, 3);
    const struct btree_range range = {names[first],
                                      end < MOST_NAMES ? names[end] : (struct resp_slice){0}};
    struct ormap_update update = {0};
    MUST(ormap_discard(&map, range, &update) == RD_OK);
    replica_commit(replica, &update);
    replica_restart(replica, false);
    for (unsigned i = first; i < end && i < MOST_NAMES; i++)
        object_free(&world->references[node].of[i]);
    compare(world, node);
}

static void begin_repair(struct world *world, unsigned from, unsigned to) {
    struct replica *replicas = world->rig->replicas;
    struct resp_slice name = names[below(world, world->name_count)];
    struct frame frame = frame_from(
        world, from, to, replica_diff(&replicas[from], &replicas[to], &name, below(world, 200)));
    post(world, &frame);
}

static void step(struct world *world, enum action action) {
    const bool is_favoured =
        world->mode == COUNTER && (action == ADD || action == REPORT) && below(world, 8) > 0;
    const unsigned node = is_favoured ? 0 : below(world, RIG_REPLICAS);
    const unsigned other = (node + 1 + below(world, RIG_REPLICAS - 1)) % RIG_REPLICAS;
    struct replica *replicas = world->rig->replicas;
    if (action <= EXPIRE)
        command(world, node, action);
    else if (action <= CUT)
        use_network(world, action);
    else if (action == HINT && world->hints[node].bytes.len > 0)
        post(world, &world->hints[node]);
    else if (action == REPAIR)
        begin_repair(world, other, node);
    else if (action == CATCH_UP)
        repair(world, other, node);
    else if (action == REPORT)
        replica_report(&replicas[other], &replicas[node]);
    else if (action == TIME)
        world->now_ms++;
    else if (action == KILL)
        replica_restart(&replicas[node], false);
    else if (action >= SYNC)
        (action == SYNC ? sync_disk : action == POWER ? lose_power : damage)(world, node);
}

/* The reference takes the highest vector too. */
static void close_gaps(struct world *world, unsigned node) {
    struct replica *replica = &world->rig->replicas[node];
    const struct ormap map = replica_map(replica);
    struct ormap_slices closing = {0};
    MUST(ormap_close_gaps(&world->rig->arena, &map, &closing) == RD_OK);
    for (unsigned i = 0; i < world->name_count; i++)
        for (size_t k = 0; k < map.clock.count; k++)
            for (struct dot dot = {.actor = {1, 0}}; dot.actor.incarnation <= world->rig->actors;
                 dot.actor.incarnation++)
                if ((dot.counter = vector_get(map.clock.items[k].context.vector, &dot.actor)) > 0)
                    MUST(version_advance(&world->references[node].of[i].version, &dot) == RD_OK);
    HOLDS(world, replica_take(replica, rig_encode(world->rig, &closing)));
}

static void heal(struct world *world) {
    struct replica *replicas = world->rig->replicas;
    for (unsigned node = 0; node < RIG_REPLICAS; node++)
        post(world, &world->hints[node]);
    while (world->in_flight > 0)
        use_network(world, DELIVER);
    for (unsigned i = 0; i < 2 * RIG_REPLICAS; i++)
        repair(world, i % RIG_REPLICAS, (i + 1) % RIG_REPLICAS);
    for (unsigned node = 0; node < RIG_REPLICAS && world->mode == LOSSY; node++) {
        close_gaps(world, node);
        sync_disk(world, node);
    }
    const struct ormap first = replica_map(&replicas[0]);
    for (unsigned node = 0; node < RIG_REPLICAS; node++) {
        const struct ormap map = replica_map(&replicas[node]);
        compare(world, node);
        HOLDS(world, ormap_digest(&map) == ormap_digest(&first));
        for (size_t i = 0; i < map.clock.count; i++)
            HOLDS(world, resp_slice_equal(map.clock.items[i].context.vector,
                                          first.clock.items[0].context.vector));
    }
}

static void run(uint64_t seed) {
    static const unsigned factors[] = {1, 10, 10, 30};
    struct world *world = calloc(1, sizeof *world);
    unsigned ends[ACTIONS], total = 0;
    MUST(world != NULL);
    prng_seed(&world->prng, seed);
    world->seed = seed;
    world->now_ms = 1;
    world->mode = (enum mode)(seed % MODES);
    world->name_count = world->mode == COUNTER ? 1 : below(world, 2) ? MOST_NAMES : 4;
    world->rig = rig_new(below(world, 4) > 0 ? RIG_TINY : (struct btree_shape){300, UINT32_MAX});
    for (unsigned i = 0; i < ACTIONS; i++)
        ends[i] = total += usual_weights[world->mode][i] * factors[below(world, 4)];
    for (unsigned i = 1; i <= 2 * STEPS; i++) {
        unsigned action = 0;
        for (const unsigned drawn = below(world, total); drawn >= ends[action];)
            action++;
        step(world, (enum action)action);
        if (i % STEPS == 0)
            heal(world);
    }
    for (unsigned node = 0; node < RIG_REPLICAS; node++) {
        reference_free(&world->references[node]);
        frame_free(&world->synced[node]);
    }
    rig_free(world->rig);
    free(world);
}

START_TEST(replicas_hold_what_object_merge_makes) {
    for (unsigned i = 0; i < SEEDS_PER_TEST; i++)
        run((uint64_t)_i * SEEDS_PER_TEST + i);
    ck_assert(tally.gaps > 0 && tally.merged_hints > 0 && tally.folded > 0);
    ck_assert(tally.split_clocks > 0 && tally.deep_trees > 0 && tally.purges > 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("ormap_histories");
    TCase *tcase = tcase_create("histories");
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, replicas_hold_what_object_merge_makes, 0,
                        test_share(test_long() ? 100 : 3));
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
