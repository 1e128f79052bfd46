/* The rounds of reaping that a node drives. See reap.h.
 *
 *   filling --> WATCH --all have answered, a key is left--> rest --> CHECK --all agree, all fences are in--> REPLACE --all homes, or enough tries--> over
 *                                                            ^         |
 *                                                            +---------+ somebody is busy, or a fence is missing
 *
 * Invariants: (1) a key is replaced only if all members agreed to it in both steps, each as the same process in the same incarnation; (2) and if each
 * member has met, of each other one, a later fence than the last one that had been sent when that one agreed first; (3) rounds know nothing of each
 * other: a key that is in one is refused in the next (watched.h). */
#include "replication/reap/reap_private.h"

#include <assert.h>
#include <stdlib.h>

#include <utlist.h>

#include "replication/replica/shrink.h"
#include "replication/values/object_elements.h"

#define SETTLE_US 3000000    /* until CHECK, which fails before fences and syncs have come */
#define AGAIN_US 1000000     /* before CHECK or REPLACE is tried again */
#define PATIENCE_US 30000000 /* for the answers to one step */
#define ASKING 2             /* rounds at a time for whose first answers the next one waits */
#define CHECK_TRIES 30
#define REPLACE_TRIES 5
#define KEY_COST 64

static uint64_t now_us(const struct reap *reap) {
    return reap->core->now.mono_us;
}

static void key_free(struct reap_key *key) {
    blob_unref(key->key);
    version_free(&key->living);
    version_free(&key->idle);
    version_free(&key->kept);
}

struct reap_round *reap_round_new(struct reap *reap) {
    struct reap_round *round = calloc(1, sizeof *round);
    if (round == NULL)
        return NULL;
    round->voice_count = reap->members->count;
    round->keys = calloc(REAP_MAX_KEYS, sizeof *round->keys);
    round->voices = calloc(round->voice_count, sizeof *round->voices);
    if (round->keys == NULL || round->voices == NULL) {
        free(round->keys);
        free(round->voices);
        free(round);
        return NULL;
    }
    reap->last_id = reap->last_id % UINT32_MAX + 1;
    round->id = reap->last_id;
    return round;
}

void reap_round_free(struct reap_round **at) {
    struct reap_round *round = *at;
    if (round == NULL)
        return;
    for (uint32_t i = 0; i < round->count; i++)
        key_free(&round->keys[i]);
    for (uint16_t i = 0; i < round->voice_count; i++)
        buf_free(&round->voices[i].fences);
    free(round->keys);
    free(round->voices);
    free(round);
    *at = NULL;
}

bool reap_round_has_room(const struct reap_round *round, size_t key_len) {
    return round->count < REAP_MAX_KEYS &&
           (round->count == 0 || round->bytes + key_len <= REAP_MAX_BYTES);
}

enum rd_err reap_round_add(struct reap_round *round, struct resp_slice key, uint16_t partition,
                           const struct object *object, bool gone) {
    assert(reap_round_has_room(round, key.len));
    struct reap_key added = {.digest = object_digest(object), .partition = partition, .gone = gone};
    added.expired = gone && (object->count > 0 || (object->collection != NULL &&
                                                   !collection_is_empty(object->collection)));
    added.has_gaps = object_has_gaps(object);
    added.agreed = true;
    enum rd_err err = blob_new(key.data, key.len, &added.key);
    if (err == RD_OK && !gone)
        err = shrink_split(object, &added.living, &added.idle);
    if (err != RD_OK) {
        key_free(&added);
        return err;
    }
    round->keys[round->count++] = added;
    round->bytes += key.len;
    return RD_OK;
}

/* ---- asking ----------------------------------------------------------------------------------------- */

bool reap_all_reachable(const struct reap *reap) {
    for (size_t i = 0; i < reap->placement->count; i++) {
        uint16_t member = reap->placement->to_member[i];
        if (member != MEMBER_SELF && !peers_reachable(reap->peers, member))
            return false;
    }
    return true;
}

/* Tells all that nothing more is wanted of them; but for homes that still owe an answer to REPLACE: a process that stands still replaces what
 * it was told to when it wakes up. */
static void let_go(struct reap *reap, const struct reap_round *round) {
    struct wire_msg msg = {.kind = WIRE_REAP_REPLACE};
    msg.reap.id = round->id;
    for (uint16_t i = 0; i < round->voice_count; i++) {
        const struct reap_voice *voice = &round->voices[i];
        if (!voice->member || (round->step == REAP_REPLACE && !voice->answered))
            continue;
        if (i == MEMBER_SELF)
            reap_part_on_request(reap, i, &msg);
        else
            reap_say(reap, i, &msg);
    }
}

static void end(struct reap *reap, struct reap_round *round, bool done) {
    assert(reap->round_count > 0);
    let_go(reap, round);
    core_trace(reap->core, "round %llu of reaping ends: %u keys, %s", (unsigned long long)round->id,
               round->count, done ? "some forgotten" : "none forgotten");
    LL_DELETE(reap->rounds, round);
    reap->round_count--;
    reap_round_free(&round);
    reap_ended(reap, done);
}

void reap_give_up(struct reap *reap) {
    while (reap->rounds != NULL)
        end(reap, reap->rounds, false);
    reap_round_free(&reap->filling);
}

/* ---- how many at a time ------------------------------------------------------------------------------ */

/* So the others' memory is bounded, and they are asked for no more than they manage. */
bool reap_round_may_begin(const struct reap *reap) {
    uint32_t share = REAP_PARTS / reap->members->count;
    uint32_t most = share < 1 ? 1 : share < REAP_ROUNDS ? share : REAP_ROUNDS;
    uint32_t asking = 0;
    for (const struct reap_round *at = reap->rounds; at != NULL; at = at->next)
        asking += at->step == REAP_WATCH && !at->resting;
    return reap->round_count < most && asking < ASKING;
}

static void rest(struct reap_round *round, uint64_t until_us) {
    assert(round->step != REAP_REPLACE);
    round->resting = true;
    round->due_us = until_us;
}

/* Sends `msg` to all voices that have not answered, itself last: its answer may come at once, and end the round. */
static void ask(struct reap *reap, struct reap_round *round, const struct wire_msg *msg) {
    assert(msg->reap.id == round->id && round->count > 0);
    round->resting = false;
    round->due_us = now_us(reap) + (round->step == REAP_REPLACE ? AGAIN_US : PATIENCE_US);
    for (uint16_t i = 1; i < round->voice_count; i++)
        if (round->voices[i].member && !round->voices[i].answered && !reap_say(reap, i, msg)) {
            end(reap, round, false);
            return;
        }
    if (round->voices[MEMBER_SELF].member && !round->voices[MEMBER_SELF].answered)
        reap_part_on_request(reap, MEMBER_SELF, msg);
}

static bool is_home_of_any(const struct reap *reap, const struct reap_round *round,
                           uint16_t member) {
    uint16_t homes[PREFLIST_MAX_N];
    for (uint32_t i = 0; i < round->count; i++) {
        size_t count = placement_homes(reap->placement, round->keys[i].partition, homes);
        for (size_t h = 0; round->keys[i].agreed && h < count; h++)
            if (homes[h] == member)
                return true;
    }
    return false;
}

static void expect_all(struct reap_round *round) {
    for (uint16_t i = 0; i < round->voice_count; i++)
        round->voices[i].answered = false;
}

void reap_round_begin(struct reap *reap) {
    struct reap_round *round = reap->filling;
    struct wire_msg msg = {.kind = WIRE_REAP_WATCH};
    struct buf wishes = {0};
    enum rd_err err = RD_OK;
    assert(round->count > 0);
    reap->filling = NULL;
    LL_APPEND(reap->rounds, round);
    reap->round_count++;
    round->step = REAP_WATCH;
    for (size_t i = 0; i < reap->placement->count; i++) {
        uint16_t member = reap->placement->to_member[i];
        if (member >= round->voice_count)
            err = RD_EREFUSED; /* it has just come */
        else
            round->voices[member].member = true;
    }
    for (uint32_t i = 0; err == RD_OK && i < round->count; i++) {
        const struct reap_key *key = &round->keys[i];
        const struct reap_wish wish = {{key->key->bytes, key->key->len}, key->digest, key->gone};
        err = reap_pack_wish(&wishes, &wish);
    }
    msg.reap.id = round->id;
    msg.reap.items = resp_slice_of(&wishes);
    if (err == RD_OK)
        ask(reap, round, &msg);
    else
        end(reap, round, false);
    buf_free(&wishes);
}

static void ask_check(struct reap *reap, struct reap_round *round) {
    struct wire_msg msg = {.kind = WIRE_REAP_CHECK};
    assert(round->resting && round->step != REAP_REPLACE);
    round->step = REAP_CHECK;
    expect_all(round);
    msg.reap.id = round->id;
    ask(reap, round, &msg);
}

/* Only the homes of keys that are left are asked to replace. */
static void choose_homes(const struct reap *reap, struct reap_round *round) {
    for (uint16_t i = 0; i < round->voice_count; i++)
        round->voices[i].answered = !is_home_of_any(reap, round, i);
}

static void ask_replace(struct reap *reap, struct reap_round *round) {
    struct wire_msg msg = {.kind = WIRE_REAP_REPLACE};
    struct buf vectors = {0};
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; err == RD_OK && i < round->count; i++)
        if (round->keys[i].agreed)
            err = reap_pack_vector(&vectors, i, &round->keys[i].kept);
    msg.reap.id = round->id;
    msg.reap.items = resp_slice_of(&vectors);
    assert(round->step != REAP_WATCH || RD_PLANTED(reap->core, REAP_UNCHECKED));
    round->step = REAP_REPLACE;
    if (err == RD_OK)
        ask(reap, round, &msg);
    else
        end(reap, round, false);
    buf_free(&vectors);
}

/* ---- taking stock ----------------------------------------------------------------------------------- */

/* What stays of the vectors; keys of which nothing can go are left out. */
static enum rd_err work_out(const struct reap *reap, struct reap_round *round) {
    for (uint32_t i = 0; i < round->count; i++) {
        struct reap_key *key = &round->keys[i];
        uint64_t incarnations[PREFLIST_MAX_N];
        uint16_t homes[PREFLIST_MAX_N];
        if (key->gone || !key->agreed)
            continue;
        size_t count = placement_homes(reap->placement, key->partition, homes);
        for (size_t h = 0; h < count; h++)
            incarnations[h] =
                homes[h] < round->voice_count ? round->voices[homes[h]].incarnation : 0;
        enum rd_err err = shrink_keep(&key->living, &key->idle, incarnations, count, &key->kept);
        if (err != RD_OK)
            return err;
        assert(key->kept.count >= key->living.count);
        key->agreed = key->has_gaps || key->kept.count < key->living.count + key->idle.count;
    }
    return RD_OK;
}

static uint32_t agreed(const struct reap_round *round) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < round->count; i++)
        count += round->keys[i].agreed;
    return count;
}

/* The last fence of `member` in what `voice` has met. */
static bool has_met(const struct reap_voice *voice, const struct node_id *member, uint64_t start,
                    uint64_t mark) {
    struct resp_slice at = resp_slice_of(&voice->fences);
    struct reap_fence fence;
    while (at.len > 0 && reap_unpack_fence(&at, &fence) == RD_OK)
        if (node_id_compare(&fence.member, member) == 0)
            return fence.start == start && fence.number > mark;
    return false;
}

/* True if each member has met a fence of each other that was sent after that one had agreed to WATCH. */
static bool fences_are_in(const struct reap *reap, const struct reap_round *round) {
    for (uint16_t x = 0; x < round->voice_count; x++) {
        const struct reap_voice *sender = &round->voices[x];
        for (uint16_t y = 0; sender->member && y < round->voice_count; y++)
            if (round->voices[y].member && y != x &&
                !has_met(&round->voices[y], &reap->members->items[x].id, sender->start,
                         sender->mark))
                return false;
    }
    return true;
}

static void finish(struct reap *reap, struct reap_round *round) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < round->count; i++)
        if (round->keys[i].agreed) {
            count++;
            reap->core->stats.tombstones_reaped += round->keys[i].gone;
            reap->core->stats.expired_reaped += round->keys[i].expired;
            reap->core->stats.vectors_pruned += !round->keys[i].gone;
        }
    assert(round->step == REAP_REPLACE);
    end(reap, round, count > 0);
}

/* All have answered this step. */
static void go_on(struct reap *reap, struct reap_round *round) {
    if (round->step == REAP_REPLACE) {
        finish(reap, round);
        return;
    }
    bool unchecked = RD_PLANTED(reap->core, REAP_UNCHECKED);
    if ((round->step == REAP_WATCH && work_out(reap, round) != RD_OK) || agreed(round) == 0) {
        end(reap, round, false);
    } else if (round->step == REAP_WATCH && !unchecked) {
        rest(round, now_us(reap) + SETTLE_US);
    } else if (unchecked || fences_are_in(reap, round)) {
        round->tries = 0;
        choose_homes(reap, round);
        ask_replace(reap, round);
    } else {
        rest(round, now_us(reap) + AGAIN_US);
    }
}

/* Takes in what a voice says of itself; false if it is no longer who it was. */
static bool take_voice(struct reap_round *round, struct reap_voice *voice,
                       const struct wire_msg *msg) {
    if (round->step == REAP_WATCH) {
        voice->start = msg->reap_answer.start;
        voice->incarnation = msg->reap_answer.incarnation;
        voice->mark = msg->reap_answer.mark;
    }
    if (voice->start != msg->reap_answer.start)
        return false;
    buf_reset(&voice->fences, 0);
    return voice->incarnation == msg->reap_answer.incarnation &&
           buf_append(&voice->fences, msg->reap_answer.fences.data, msg->reap_answer.fences.len) ==
               RD_OK;
}

enum rd_err reap_round_answer(struct reap *reap, uint16_t member, const struct wire_msg *msg) {
    struct reap_round *round;
    LL_SEARCH_SCALAR(reap->rounds, round, id, msg->reap_answer.id);
    if (round == NULL || round->resting || round->step != msg->reap_answer.step ||
        member >= round->voice_count || !round->voices[member].member ||
        round->voices[member].answered) {
        reap->core->stats.late_answers++;
        return RD_OK;
    }
    if (msg->reap_answer.err != RD_OK) {
        if (msg->reap_answer.err == RD_EOVERLOADED && round->step == REAP_CHECK)
            rest(round, now_us(reap) + AGAIN_US);
        else
            end(reap, round, false);
        return RD_OK;
    }
    if (msg->reap_answer.states.len != round->count)
        return RD_EPROTO;
    if (!take_voice(round, &round->voices[member], msg)) {
        end(reap, round, false);
        return RD_OK;
    }
    if (round->step != REAP_REPLACE)
        for (uint32_t i = 0; i < round->count; i++)
            round->keys[i].agreed &= msg->reap_answer.states.data[i] == 1;
    round->voices[member].answered = true;
    for (uint16_t i = 0; i < round->voice_count; i++)
        if (round->voices[i].member && !round->voices[i].answered)
            return RD_OK;
    go_on(reap, round);
    return RD_OK;
}

static void go_on_in_time(struct reap *reap, struct reap_round *round) {
    if (round->resting && round->tries++ < CHECK_TRIES)
        ask_check(reap, round);
    else if (!round->resting && round->step == REAP_REPLACE && round->tries++ < REPLACE_TRIES)
        ask_replace(reap, round);
    else
        end(reap, round, round->step == REAP_REPLACE);
}

void reap_round_tick(struct reap *reap) {
    struct reap_round *round, *next;
    LL_FOREACH_SAFE(reap->rounds, round, next) {
        if (round->due_us <= now_us(reap))
            go_on_in_time(reap, round); /* at worst this one ends */
    }
}
