/* replication/collection: random histories of three replicas, compared after each step with a
 * reference.
 *
 * For each name the reference has the set of writes that a replica has seen, and the sets of those
 * whose sibling or EXPIRE is still there. It folds no increment, and has no vectors, trees or
 * marks. Frames are lost, repeated, reordered, cut and merged into hints; repairs are interrupted;
 * nodes have to be waited for; disks lose their last writes or a range. */
#include <stdio.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "base/prng.h"
#include "tests/lib/run.h"
#include "tests/unit/ormap_rig.h"

#define MOST_NAMES 14
#define STEPS 70 /* between two times at which all is repaired */
#define MOST_WRITES (4 * STEPS)
#define SET_WORDS (MOST_WRITES / 64 + 1)
#define SEEDS_PER_TEST 50

/* Prefixes and zero bytes, since ranges end at such names. */
static const struct resp_slice plain_names[MOST_NAMES] = {
#define NAME(text) {(const uint8_t *)(text), sizeof(text) - 1}
    NAME(""),  NAME("\0"), NAME("a"),  NAME("a\0"), NAME("a\0\0"), NAME("aa"), NAME("ab"),
    NAME("b"), NAME("c"),  NAME("ca"), NAME("d"),   NAME("e"),     NAME("f"),  NAME("\xff")};

/* Of writes, by their numbers. */
struct set {
    uint64_t words[SET_WORDS];
};

struct state {
    struct set seen, siblings, expiries;
};

struct reference {
    struct state of[MOST_NAMES];
};

/* What a write has added. */
struct record {
    struct dot dot;
    uint64_t stamp, key_expires_ms;
    struct {
        struct set saw;
        bool is_increment;
        uint64_t number, expires_ms;
    } of[MOST_NAMES];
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

/* Behind all deadlines, so that no sibling goes with the expiry of another (ormap_sibling.h). */
#define LATE_STAMP (UINT64_C(1) << 50)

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
    enum kind kind;
    unsigned name_count, write_count;
    struct resp_slice names[MOST_NAMES]; /* their keys, in order */
    struct record writes[MOST_WRITES];
    struct reference references[RIG_REPLICAS];
    struct frame network[8 * STEPS], hints[RIG_REPLICAS], synced[RIG_REPLICAS];
    unsigned in_flight;
};

/* So that a test is known to reach what it is about. */
struct read_tally {
    unsigned gaps, merged_hints, folded, split_clocks, deep_trees, purges;
};
static struct read_tally tally;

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

static bool has(const struct set *set, unsigned write) {
    return set->words[write / 64] >> write % 64 & 1;
}

static void flip(struct set *set, unsigned write) {
    set->words[write / 64] ^= UINT64_C(1) << write % 64;
}

/* What stays of two sets, whose sides have seen so much. */
static uint64_t survivors(uint64_t a, uint64_t a_seen, uint64_t b, uint64_t b_seen) {
    return (a & b) | (a & ~b_seen) | (b & ~a_seen);
}

static void state_merge(struct state *into, const struct state *from) {
    for (unsigned i = 0; i < SET_WORDS; i++) {
        const uint64_t ours = into->seen.words[i], theirs = from->seen.words[i];
        into->siblings.words[i] =
            survivors(into->siblings.words[i], ours, from->siblings.words[i], theirs);
        into->expiries.words[i] =
            survivors(into->expiries.words[i], ours, from->expiries.words[i], theirs);
        into->seen.words[i] |= theirs;
    }
}

static bool is_newer(const struct record *a, const struct record *b) {
    return a->stamp != b->stamp ? a->stamp > b->stamp : dot_compare(&a->dot, &b->dot) > 0;
}

/* When the sibling expires that `write` has given to a name. */
static uint64_t expiry_of(const struct world *world, const struct state *state, unsigned name,
                          unsigned write) {
    const struct record *newest = NULL, *own = &world->writes[write];
    for (unsigned i = 0; i < world->write_count; i++)
        if (has(&state->expiries, i) && has(&world->writes[i].of[name].saw, write) &&
            (newest == NULL || is_newer(&world->writes[i], newest)))
            newest = &world->writes[i];
    return lifetime_earlier((newest != NULL ? newest : own)->key_expires_ms,
                            own->of[name].expires_ms);
}

/* False: nothing has expired. */
static bool purge_state(const struct world *world, struct state *state, unsigned name,
                        uint64_t now_ms) {
    const struct state before = *state;
    for (unsigned i = 0; i < world->write_count; i++) {
        if (has(&before.siblings, i) && expiry_passed(expiry_of(world, &before, name, i), now_ms))
            flip(&state->siblings, i);
        if (has(&before.expiries, i) && expiry_passed(world->writes[i].key_expires_ms, now_ms))
            flip(&state->expiries, i);
    }
    return memcmp(state, &before, sizeof before) != 0;
}

static void write_name(struct world *world, struct state *state, unsigned name,
                       const struct ormap_write *write) {
    const unsigned number = world->write_count;
    struct record *record = &world->writes[number];
    record->of[name].saw = state->seen;
    if (write->clears)
        state->siblings = (struct set){0};
    if (write->clears || write->sets_expiry)
        state->expiries = (struct set){0};
    if (write->sets_expiry)
        flip(&state->expiries, number);
    for (size_t i = 0; i < write->count; i++) {
        const struct ormap_change *change = &write->changes[i];
        if (change->kind == ORMAP_REMOVE_RANGE
                ? !is_within((struct btree_range){change->name, change->high}, world->names[name])
                : !resp_slice_equal(change->name, world->names[name]))
            continue;
        record->of[name].is_increment = change->kind == ORMAP_INCREMENT;
        record->of[name].number = change->increment->step.low;
        record->of[name].expires_ms = change->expires_ms;
        if (change->kind != ORMAP_INCREMENT)
            state->siblings = (struct set){0};
        if (change->kind == ORMAP_INCREMENT || change->kind == ORMAP_PUT)
            flip(&state->siblings, number);
    }
    flip(&state->seen, number);
}

static void write_reference(struct world *world, unsigned node, const struct ormap_write *write) {
    MUST(world->write_count < MOST_WRITES);
    world->writes[world->write_count] = (struct record){
        .dot = write->dot, .stamp = write->stamp, .key_expires_ms = write->key_expires_ms};
    for (unsigned i = 0; i < world->name_count; i++)
        write_name(world, &world->references[node].of[i], i, write);
    world->write_count++;
}

/* ---- comparing ------------------------------------------------------------------------------- */

/* Values count by their dots, and increments by their sum, for each time of expiry. */
static uint64_t weight_of(const struct dot *dot, bool is_increment, uint64_t number,
                          uint64_t expires_ms) {
    return (number + (is_increment ? 0 : dot_name(dot))) *
           (hash_xxh64(&expires_ms, sizeof expires_ms, is_increment) | 1);
}

static uint64_t weigh_state(const struct world *world, const struct state *state, unsigned name) {
    uint64_t weight = 0;
    for (unsigned i = 0; i < world->write_count; i++) {
        const struct record *at = &world->writes[i];
        if (has(&state->siblings, i))
            weight += weight_of(&at->dot, at->of[name].is_increment, at->of[name].number,
                                expiry_of(world, state, name, i));
        if (has(&state->expiries, i))
            weight += weight_of(&at->dot, false, 0, at->key_expires_ms);
    }
    return weight;
}

/* Widens `*times` by those of the siblings. */
static uint64_t weigh_name(struct resp_slice siblings, const struct ormap_context *context,
                           struct ormap_times *times) {
    struct ormap_sibling sibling;
    struct ormap_expiry expiry;
    uint64_t weight = 0;
    while (ormap_sibling_next(&siblings, &sibling)) {
        const uint64_t ms = ormap_sibling_expires_ms(&sibling, NULL, context);
        uint64_t number = ormap_sibling_step(&sibling).low;
        if (sibling.increments == 0)
            memcpy(&number, sibling.value.data, sizeof number);
        weight += weight_of(&sibling.dot, sibling.increments > 0, number, ms);
        times->first_ms = least(times->first_ms, ms != 0 ? ms : UINT64_MAX);
        times->last_ms = most(times->last_ms, ms != 0 ? ms : UINT64_MAX);
        tally.folded += sibling.increments > 1;
    }
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);)
        weight += weight_of(&expiry.dot, false, 0, expiry.expires_ms);
    return weight;
}

static void compare(struct world *world, unsigned node) {
    struct replica *replica = &world->rig->replicas[node];
    const struct collection *copy = replica_copy(replica);
    const struct btree *tree = replica_tree(replica, TREE_ELEMENTS);
    struct ormap_times times = {UINT64_MAX, 0};
    uint64_t count = 0;
    for (unsigned i = 0; i < world->name_count; i++) {
        const struct state *state = &world->references[node].of[i];
        const struct ormap_context context = ormap_slices_at(&copy->clock, world->names[i]).context;
        struct resp_slice siblings = {0};
        count += btree_find(tree, world->names[i], &siblings) == RD_OK;
        HOLDS(world, weigh_name(siblings, &context, &times) == weigh_state(world, state, i));
        for (unsigned k = 0; k < world->write_count; k++)
            HOLDS(world, vector_has(context.vector, &world->writes[k].dot) == has(&state->seen, k));
    }
    HOLDS(world, btree_top(tree).count == count);
    HOLDS(world, copy->expiry.first_ms <= times.first_ms && copy->expiry.last_ms >= times.last_ms);
    if (!collection_has_nodes(copy))
        HOLDS(world,
              copy->expiry.first_ms == times.first_ms && copy->expiry.last_ms == times.last_ms);
    replica_check(replica);
    tally.split_clocks += copy->clock.count > 1;
    tally.deep_trees += btree_top(tree).height > 1;
}

/* ---- frames ---------------------------------------------------------------------------------- */

static struct frame frame_from(struct world *world, unsigned from, unsigned to,
                               struct resp_slice bytes) {
    return (struct frame){bytes, world->references[from], to};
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
    const struct ormap_slices *clock = &replica_copy(replica)->clock;
    for (unsigned i = 0; i < world->name_count; i++) {
        const struct ormap_slice slice = ormap_slices_at(&slices, world->names[i]);
        const struct resp_slice vector = ormap_slices_at(clock, world->names[i]).context.vector;
        if (slice.context.vector.len > 0 && (slice.is_full || vector_covers(vector, slice.mark)))
            state_merge(&world->references[frame->to].of[i], &frame->sent.of[i]);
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
        const struct resp_slice name = world->names[1 + below(world, MOST_NAMES - 1)];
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
        for (unsigned i = 0; i < world->name_count; i++)
            state_merge(&frame->sent.of[i], &hint->sent.of[i]);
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
    } while (name.len > 0);
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* Afterwards the head says exactly whether the key is there. */
static void purge(struct world *world, unsigned node) {
    const uint64_t now_ms = world->now_ms + node; /* the clocks differ */
    struct replica *replica = &world->rig->replicas[node];
    struct ormap_write write = {0};
    replica_prepare(replica, &replica->object, &write);
    const struct resp_slice delta = replica_purge(replica, now_ms);
    for (unsigned i = 0; i < world->name_count; i++)
        HOLDS(world,
              !purge_state(world, &world->references[node].of[i], i, now_ms) || delta.len > 0);
    HOLDS(world, collection_is_alive(replica_copy(replica), now_ms) ==
                     (btree_top(replica_tree(replica, TREE_ELEMENTS)).count > 0));
    if (delta.len > 0) {
        write_reference(world, node, &write);
        send_delta(world, node, delta);
    }
    tally.purges += delta.len > 0;
}

/* Changes some names from a random one on. A value is the bytes of its step. */
static size_t choose_changes(struct world *world, enum action action,
                             struct increment steps[MOST_NAMES],
                             struct ormap_change out[MOST_NAMES]) {
    size_t count = 0;
    unsigned at = below(world, world->name_count), gap = 0;
    do {
        struct increment *step = &steps[count];
        struct ormap_change *change = &out[count++];
        *step = increment_whole((int64_t)(prng_u64(&world->prng) >> 16));
        *change = (struct ormap_change){
            .kind = action == ADD ? ORMAP_INCREMENT : ORMAP_PUT,
            .name = world->names[at],
            .value = {(const uint8_t *)&step->step.low, sizeof step->step.low},
            .increment = step,
            .expires_ms = below(world, 10) == 0 ? world->now_ms + below(world, 6) : 0,
            .adjoins = gap == 1};
        at += gap = 1 + below(world, 3);
        change->high = at < world->name_count ? world->names[at] : (struct resp_slice){0};
        if (action == TRIM || below(world, 10) == 0)
            change->kind = below(world, 2) ? ORMAP_REMOVE : ORMAP_REMOVE_RANGE;
    } while (at < world->name_count && below(world, 3) > 0);
    return count;
}

static void command(struct world *world, unsigned node, enum action action) {
    static const unsigned lives_ms[] = {1, 3, 8};
    struct replica *replica = &world->rig->replicas[node];
    struct ormap_change changes[MOST_NAMES];
    struct increment steps[MOST_NAMES];
    purge(world, node);
    replica->clock_stamp = most(replica->clock_stamp, LATE_STAMP) + below(world, 4);
    struct ormap_write write = {.changes = changes,
                                .clears = action == DEL,
                                .sets_expiry = action == EXPIRE,
                                .key_expires_ms = collection_expires_ms(replica_copy(replica))};
    replica_prepare(replica, &replica->object, &write);
    if (action == EXPIRE)
        write.key_expires_ms = below(world, 4) == 0 ? 0 : world->now_ms + lives_ms[below(world, 3)];
    else if (action != DEL || below(world, 3) == 0)
        write.count =
            choose_changes(world, action == DEL && below(world, 2) ? ADD : action, steps, changes);
    write_reference(world, node, &write);
    send_delta(world, node, replica_write(replica, world->kind, write));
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
        memmove(frame, frame + 1,
                (size_t)(world->network + --world->in_flight - frame) * sizeof *frame);
    }
}

static void sync_disk(struct world *world, unsigned node) {
    struct resp_slice name = {0};
    world->synced[node] = frame_from(
        world, node, node, replica_diff(&world->rig->replicas[node], NULL, &name, SIZE_MAX));
}

static void lose_power(struct world *world, unsigned node) {
    replica_restart(&world->rig->replicas[node], true);
    world->references[node] = (struct reference){0};
    world->synced[node].to = node;
    deliver(world, &world->synced[node]);
}

static void damage(struct world *world, unsigned node) {
    struct replica *replica = &world->rig->replicas[node];
    const unsigned first = below(world, world->name_count), end = first + 1 + below(world, 3);
    replica->damaged_tree = below(world, 4) > 0 ? TREE_ELEMENTS : TREE_SCORES;
    replica->damaged_range = (struct btree_range){
        world->names[first], end < MOST_NAMES ? world->names[end] : (struct resp_slice){0}};
    replica_discard(replica);
    for (unsigned i = first; replica->damaged_tree == TREE_ELEMENTS && i < least(end, MOST_NAMES);
         i++)
        world->references[node].of[i] = (struct state){0};
    (void)replica_take(replica, (struct resp_slice){0}); /* any join builds the scores again */
    compare(world, node);
}

static void begin_repair(struct world *world, unsigned from, unsigned to) {
    struct replica *replicas = world->rig->replicas;
    const struct resp_slice name = world->names[below(world, world->name_count)];
    uint8_t bytes[32] = {TREE_ELEMENTS};
    struct resp_slice position = {bytes, 1 + name.len};
    memcpy(bytes + 1, name.data, name.len);
    struct frame frame =
        frame_from(world, from, to,
                   replica_diff(&replicas[from], &replicas[to], &position, below(world, 200)));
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
    struct collection *closed = NULL;
    struct vector_room room;
    MUST(vector_of(&replica->object.version, &room) == RD_OK);
    MUST(collection_set_vector(replica_copy(replica), room.vector, &closed) == RD_OK);
    replica_store_version(replica, closed);
    HOLDS(world, !object_has_gaps(&replica->object));
    for (unsigned i = 0; i < world->name_count; i++)
        for (unsigned k = 0; k < world->write_count; k++)
            if (vector_has(room.vector, &world->writes[k].dot) &&
                !has(&world->references[node].of[i].seen, k))
                flip(&world->references[node].of[i].seen, k);
    vector_room_free(&room);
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
    for (unsigned node = 0; node < RIG_REPLICAS; node++) {
        compare(world, node);
        HOLDS(world, object_equal(&replicas[node].object, &replicas[0].object));
        HOLDS(world, !object_has_gaps(&replicas[node].object));
    }
}

static int by_key(const void *a, const void *b) {
    return resp_slice_compare(*(const struct resp_slice *)a, *(const struct resp_slice *)b);
}

static void choose_keys(struct world *world) {
    world->kind = below(world, 2) ? KIND_LIST : KIND_ZSET;
    for (unsigned i = 0; i < MOST_NAMES; i++)
        world->names[i] = element_key_new(&world->rig->arena, world->kind, plain_names[i]);
    qsort(world->names, MOST_NAMES, sizeof *world->names, by_key);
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
    choose_keys(world);
    for (unsigned node = 0; node < RIG_REPLICAS; node++)
        world->rig->replicas[node].is_cold = below(world, 2);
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
    rig_free(world->rig);
    free(world);
}

START_TEST(replicas_hold_what_the_reference_does) {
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
    tcase_add_loop_test(tcase, replicas_hold_what_the_reference_does, 0,
                        test_share(test_long() ? 100 : 3));
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
