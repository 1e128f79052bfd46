/* A node's parts in rounds of reaping: it watches the keys and says what it sees. See reap.h.
 *
 *   WAITING --reads its rows--> READING --nothing speaks against it--> AGREED --REPLACE names it, at a home--> SHRINKING --> DONE
 *                                  |                                     |                                        |
 *                                  +------> REFUSED <---touched----------+ <-------another object, a live value---+
 *
 * Invariants: (1) an item that is AGREED is in core->watched, and has been since before its rows were read; (2) CHECK and REPLACE agree
 * only to what has not been touched since. */
#include "replication/reap/reap_private.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/replica/shrink.h"
#include "replication/requests/requests.h"
#include "replication/values/object_elements.h"

#define PATIENCE_US 60000000 /* a driver that says nothing for so long has given up */
#define STEP_US 5            /* of a key */
#define READ_COST 128

/* Ids of reads and replacements: the round, the item, and whose row; beside it, in `round`, which part. */
#define ITEM_SHIFT 1
#define ID_SHIFT 11
#define HINT_BIT 1u
static_assert(REAP_MAX_KEYS << ITEM_SHIFT <= 1 << ID_SHIFT, "an item has its own id");

static uint64_t now_us(const struct reap *reap) {
    return reap->core->now.mono_us;
}

static void clear(struct reap *reap, struct reap_part *part) {
    for (uint32_t i = 0; i < part->count; i++) {
        watched_remove(&reap->core->watched, &part->items[i].watch);
        blob_unref(part->items[i].watch.key);
        version_free(&part->items[i].kept);
    }
    free(part->items);
    *part = (struct reap_part){.index = part->index};
}

void reap_part_free_all(struct reap *reap) {
    for (uint32_t i = 0; i < reap->part_count; i++) {
        clear(reap, reap->parts[i]);
        free(reap->parts[i]);
    }
    free(reap->parts);
    reap->parts = NULL;
    reap->part_count = 0;
}

bool reap_part_is_watching(const struct reap *reap) {
    for (uint32_t i = 0; i < reap->part_count; i++)
        if (reap->parts[i]->id != 0 && reap->parts[i]->step != REAP_REPLACE)
            return true;
    return false;
}

/* The part in a round of `member`; with id 0 a free one. NULL: there is none. */
static struct reap_part *find(const struct reap *reap, uint16_t member, uint64_t id) {
    for (uint32_t i = 0; i < reap->part_count; i++)
        if (reap->parts[i]->id == id && (id == 0 || reap->parts[i]->member == member))
            return reap->parts[i];
    return NULL;
}

/* A free one. NULL: there are too many, or no memory. */
static struct reap_part *take_free(struct reap *reap) {
    struct reap_part *part = find(reap, 0, 0);
    if (part != NULL || reap->part_count >= REAP_PARTS)
        return part;
    struct reap_part **grown = realloc(reap->parts, (reap->part_count + 1) * sizeof(*grown));
    if (grown == NULL)
        return NULL;
    reap->parts = grown;
    part = calloc(1, sizeof(*part));
    if (part != NULL) {
        part->index = reap->part_count;
        grown[reap->part_count++] = part;
    }
    return part;
}

/* Something can be begun: the next slice is to look. */
static void wake(struct reap *reap, const struct reap_part *part) {
    if (part->next < part->count)
        reap_wake(reap);
}

/* ---- answers --------------------------------------------------------------------------------------- */

static void say(struct reap *reap, uint16_t member, const struct wire_msg *msg) {
    if (member == MEMBER_SELF)
        reap_round_answer(reap, member, msg);
    else
        reap_say(reap, member, msg);
}

static void say_error(struct reap *reap, uint16_t member, uint64_t id, enum reap_step step,
                      enum rd_err err) {
    struct wire_msg msg = {.kind = WIRE_REAP_ANSWER};
    msg.reap_answer.id = id;
    msg.reap_answer.step = step;
    msg.reap_answer.err = err;
    say(reap, member, &msg);
}

static enum rd_err pack_fences(const struct reap *reap, struct buf *out) {
    enum rd_err err = RD_OK;
    for (uint16_t i = 1; err == RD_OK && i < reap->members->count; i++) {
        struct reap_fence fence = {.member = reap->members->items[i].id};
        if (peers_fence(reap->peers, i, &fence.start, &fence.number))
            err = reap_pack_fence(out, &fence);
    }
    return err;
}

static void say_states(struct reap *reap, struct reap_part *part) {
    struct buf states = {0}, fences = {0};
    struct wire_msg msg = {.kind = WIRE_REAP_ANSWER};
    enum item_state good = part->step == REAP_REPLACE ? ITEM_DONE : ITEM_AGREED;
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; err == RD_OK && i < part->count; i++) {
        uint8_t state = part->items[i].state == good;
        err = buf_append(&states, &state, 1);
    }
    if (err == RD_OK && part->step == REAP_CHECK)
        err = pack_fences(reap, &fences);
    part->answered = true;
    msg.reap_answer.id = part->id;
    msg.reap_answer.step = part->step;
    msg.reap_answer.err = err;
    msg.reap_answer.start = reap->start;
    msg.reap_answer.incarnation = reap->core->actors.incarnation;
    msg.reap_answer.mark = reap->mark;
    msg.reap_answer.states = resp_slice_of(&states);
    msg.reap_answer.fences = resp_slice_of(&fences);
    say(reap, part->member, &msg); /* a round of this node's own may end by it, the part stays */
    buf_free(&states);
    buf_free(&fences);
}

/* ---- what speaks against it ------------------------------------------------------------------------ */

/* Requests that hold an object of a key may send it yet. So may a repair. */
static void touch_busy(struct reap *reap) {
    requests_touch(reap->co);
    replica_touch_gathers(reap->replica);
    replica_touch_gathers(&reap->hints->copies);
    exchange_touch_open(reap->exchange);
}

static void refuse_touched(struct reap *reap, struct reap_part *part) {
    touch_busy(reap);
    for (uint32_t i = 0; i < part->count; i++) {
        struct reap_item *item = &part->items[i];
        if (item->state == ITEM_AGREED && item->watch.touched)
            item->state = ITEM_REFUSED;
        if (item->state == ITEM_REFUSED)
            watched_remove(&reap->core->watched, &item->watch);
    }
}

/* ---- WATCH ------------------------------------------------------------------------------------------ */

static struct asker asker_of(const struct reap_part *part, uint32_t index, bool hint) {
    assert(index < part->count && part->id <= UINT32_MAX);
    return (struct asker){.kind = ASKER_REAP,
                          .member = part->member,
                          .id = part->id << ID_SHIFT | index << ITEM_SHIFT | hint,
                          .part = part->index};
}

static void read_item(struct reap *reap, struct reap_part *part, uint32_t index) {
    struct reap_item *item = &part->items[index];
    struct asker own = asker_of(part, index, false), hint = asker_of(part, index, true);
    budget_spend(reap->budget, READ_COST);
    budget_work(reap->budget, STEP_US);
    assert(item->state == ITEM_WAITING && item->reading == 0);
    if (replica_read(reap->replica, item->watch.key, &own) == RD_OK)
        item->reading++;
    else
        item->state = ITEM_REFUSED;
    if (item->state == ITEM_WAITING && !hints_are_none(reap->hints)) {
        if (replica_read(&reap->hints->copies, item->watch.key, &hint) == RD_OK)
            item->reading++;
        else
            item->state = ITEM_REFUSED;
    }
    part->open += item->reading > 0;
    if (item->state == ITEM_WAITING)
        item->state = ITEM_READING;
}

static void replace_item(struct reap *reap, struct reap_part *part, uint32_t index) {
    struct reap_item *item = &part->items[index];
    struct asker asker = asker_of(part, index, false);
    if (!item->wanted || !item->home || item->state != ITEM_AGREED)
        return;
    budget_spend(reap->budget, READ_COST);
    budget_work(reap->budget, STEP_US);
    assert(part->step == REAP_REPLACE && item->watch.in_use);
    if (replica_shrink(reap->replica, item->watch.key, item->digest, &item->kept, &asker) !=
        RD_OK) {
        item->state = ITEM_REFUSED;
        return;
    }
    item->state = ITEM_SHRINKING;
    item->reading = 1;
    part->open++;
}

/* Goes on with the step as far as it can without waiting. */
static void pump(struct reap *reap, struct reap_part *part) {
    while (part->next < part->count && part->open < REAP_WINDOW && reap->slice > 0 &&
           reap_has_budget(reap)) {
        uint32_t index = part->next++;
        uint64_t asked = reap->replica->next_token;
        if (part->step == REAP_REPLACE)
            replace_item(reap, part, index);
        else if (part->items[index].state == ITEM_WAITING)
            read_item(reap, part, index);
        uint32_t cost = reap->replica->next_token == asked ? 1 : REAP_COLD;
        reap->slice -= cost < reap->slice ? cost : reap->slice;
    }
    if (part->next < part->count || part->open > 0 || part->answered)
        return;
    if (part->step == REAP_WATCH) {
        refuse_touched(reap, part);
        (void)core_is_synced(reap->core, &part->sync); /* so that it is when CHECK comes */
    }
    say_states(reap, part);
}

static enum rd_err take_items(struct reap *reap, struct reap_part *part, struct resp_slice items,
                              uint32_t count) {
    assert(part->items == NULL && part->count == 0);
    part->items = calloc(count, sizeof(*part->items));
    if (part->items == NULL)
        return RD_ENOMEM;
    for (; part->count < count; part->count++) {
        struct reap_item *item = &part->items[part->count];
        struct reap_wish wish;
        enum rd_err err = reap_unpack_wish(&items, &wish);
        assert(err == RD_OK); /* they were counted before */
        err = blob_new(wish.key.data, wish.key.len, &item->watch.key);
        if (err != RD_OK)
            return err;
        const struct node_conf *conf = &reap->core->conf;
        uint16_t slot = slot_of_key(conf->partitioner, wish.key.data, wish.key.len);
        item->digest = wish.digest;
        item->gone = wish.gone;
        item->home = placement_is_home(reap->placement, slot_partition(slot, conf->partitions));
        if (!watched_add(&reap->core->watched, &item->watch))
            item->state = ITEM_REFUSED; /* another round has it */
    }
    return RD_OK;
}

static enum rd_err on_watch(struct reap *reap, uint16_t member, const struct wire_msg *msg) {
    uint32_t count;
    if (msg->reap.id == 0 || msg->reap.id > UINT32_MAX ||
        reap_count_wishes(msg->reap.items, REAP_MAX_KEYS, &count) != RD_OK ||
        (count > 1 && msg->reap.items.len > REAP_MAX_BYTES + 16 * REAP_MAX_KEYS))
        return RD_EPROTO; /* one key alone may have any name */
    struct reap_part *part = find(reap, member, msg->reap.id);
    if (part != NULL)
        clear(reap, part); /* of a former process */
    part = take_free(reap);
    if (part == NULL || !placement_is_known(reap->placement)) {
        say_error(reap, member, msg->reap.id, REAP_WATCH, RD_ENOMEM);
        return RD_OK;
    }
    if (take_items(reap, part, msg->reap.items, count) != RD_OK) {
        clear(reap, part);
        say_error(reap, member, msg->reap.id, REAP_WATCH, RD_ENOMEM);
        return RD_OK;
    }
    part->member = member;
    part->id = msg->reap.id;
    part->step = REAP_WATCH;
    part->until_us = now_us(reap) + PATIENCE_US;
    bool alone = !reap->busy;
    wake(reap, part);
    if (alone)
        pump(reap, part);
    return RD_OK;
}

/* ---- CHECK ------------------------------------------------------------------------------------------ */

static void on_check(struct reap *reap, struct reap_part *part) {
    /* A page of hints may hold one that was gone before the keys were watched. */
    if (reap->hints->scanning || !core_is_synced(reap->core, &part->sync)) {
        say_error(reap, part->member, part->id, REAP_CHECK, RD_EOVERLOADED);
        return;
    }
    assert(part->answered && part->step != REAP_REPLACE);
    part->step = REAP_CHECK;
    refuse_touched(reap, part);
    say_states(reap, part);
}

/* ---- REPLACE ---------------------------------------------------------------------------------------- */

static enum rd_err take_vectors(struct reap_part *part, struct resp_slice items) {
    while (items.len > 0) {
        uint32_t index;
        struct version kept;
        enum rd_err err = reap_unpack_vector(&items, &index, &kept);
        if (err != RD_OK)
            return err == RD_ENOMEM ? err : RD_EPROTO;
        if (index >= part->count || part->items[index].wanted) {
            version_free(&kept);
            return RD_EPROTO;
        }
        part->items[index].kept = kept;
        part->items[index].wanted = true;
    }
    return RD_OK;
}

static enum rd_err on_replace(struct reap *reap, struct reap_part *part,
                              const struct wire_msg *msg) {
    if (part->step == REAP_REPLACE) { /* asked again: the answer was lost, or is still to come */
        if (part->answered)
            say_states(reap, part);
        return RD_OK;
    }
    enum rd_err err = take_vectors(part, msg->reap.items);
    if (err != RD_OK) {
        say_error(reap, part->member, part->id, REAP_REPLACE, RD_ENOMEM);
        clear(reap, part);
        return err == RD_EPROTO ? err : RD_OK;
    }
    refuse_touched(reap, part);
    part->step = REAP_REPLACE;
    part->answered = false;
    part->next = 0;
    wake(reap, part);
    pump(reap, part);
    return RD_OK;
}

enum rd_err reap_part_on_request(struct reap *reap, uint16_t member, const struct wire_msg *msg) {
    if (msg->kind == WIRE_REAP_WATCH)
        return on_watch(reap, member, msg);
    enum reap_step step = msg->kind == WIRE_REAP_CHECK ? REAP_CHECK : REAP_REPLACE;
    struct reap_part *part = msg->reap.id == 0 ? NULL : find(reap, member, msg->reap.id);
    if (step == REAP_REPLACE && msg->reap.items.len == 0) { /* the round is over */
        if (part != NULL)
            clear(reap, part);
        return RD_OK;
    }
    if (part == NULL || (part->step != REAP_REPLACE && !part->answered) ||
        (step == REAP_CHECK && part->step == REAP_REPLACE) ||
        (step == REAP_REPLACE && part->step == REAP_WATCH &&
         !RD_PLANTED(reap->core, REAP_UNCHECKED))) {
        say_error(reap, member, msg->reap.id, step, RD_EREFUSED);
        return RD_OK;
    }
    part->until_us = now_us(reap) + PATIENCE_US;
    if (step == REAP_REPLACE)
        return on_replace(reap, part, msg);
    on_check(reap, part);
    return RD_OK;
}

/* ---- what the replicas answer ----------------------------------------------------------------------- */

/* Does the node's own row agree? Only homes have one, all the same. One that is damaged, at a node that is no home, brings nothing back. */
static bool own_agrees(const struct reap *reap, const struct reap_item *item,
                       const struct replica_answer *answer) {
    if (!item->home)
        return answer->err == RD_ENOTFOUND || answer->err == RD_ECORRUPT;
    if (answer->err != RD_OK)
        return false;
    const struct object *held = replica_held(answer->entry);
    if (now_us(reap) < reap->core->keeps_gaps_until_us && object_has_gaps(held))
        return false;
    return object_digest(held) == item->digest &&
           (!item->gone || shrink_is_gone(held, reap->core->now.wall_us / 1000));
}

void reap_own_answer(struct reap *reap, const struct replica_answer *answer) {
    struct reap_part *part = reap->parts[answer->asker.part];
    uint32_t index = (uint32_t)(answer->asker.id & ((1u << ID_SHIFT) - 1)) >> ITEM_SHIFT;
    if (part->member != answer->asker.member || part->id != answer->asker.id >> ID_SHIFT ||
        index >= part->count || part->items[index].reading == 0) {
        reap->core->stats.late_answers++;
        return;
    }
    struct reap_item *item = &part->items[index];
    bool good;
    if (answer->step == REPLICA_STORED)
        good = answer->err == RD_OK;
    else if ((answer->asker.id & HINT_BIT) != 0)
        good = answer->err == RD_ENOTFOUND;
    else
        good = own_agrees(reap, item, answer);
    if (!good) {
        item->state = ITEM_REFUSED;
        core_trace(reap->core, "the %s of %.*s speaks against round %llu of reaping",
                   (answer->asker.id & HINT_BIT) != 0 ? "hint"
                   : item->home                       ? "object"
                                                      : "stray object",
                   (int)item->watch.key->len, (const char *)item->watch.key->bytes,
                   (unsigned long long)part->id);
    }
    if (--item->reading > 0)
        return;
    assert(part->open > 0);
    part->open--;
    if (item->state == ITEM_READING)
        item->state = ITEM_AGREED;
    else if (item->state == ITEM_SHRINKING)
        item->state = ITEM_DONE;
    pump(reap, part);
}

/* A driver that cannot be reached during the long rest has given up. */
static bool is_over(const struct reap *reap, const struct reap_part *part) {
    return part->until_us <= now_us(reap) ||
           (part->step == REAP_WATCH && part->member != MEMBER_SELF &&
            !peers_reachable(reap->peers, part->member));
}

void reap_part_tick(struct reap *reap) {
    for (uint32_t i = 0; i < reap->part_count; i++)
        if (reap->parts[i]->id != 0 && is_over(reap, reap->parts[i]))
            clear(reap, reap->parts[i]);
}

static bool go_on_with(struct reap *reap, bool replacing) {
    bool more = false;
    for (uint32_t i = 0; i < reap->part_count; i++) {
        struct reap_part *part = reap->parts[(reap->next_part + i) % reap->part_count];
        if (part->id == 0 || part->next == part->count || (part->step == REAP_REPLACE) != replacing)
            continue;
        pump(reap, part);
        if (!more && part->next < part->count) {
            more = true;
            reap->next_part = part->index; /* this one is done before others get a turn */
        }
    }
    return more;
}

/* What was begun is finished first. New rounds come for as long as their first step is answered, and none would ever end. */
bool reap_part_slice(struct reap *reap) {
    bool replacing = go_on_with(reap, true);
    return go_on_with(reap, false) || replacing;
}
