/* The identity row, and the age of the disk. */
#include "replication/cluster/identity.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/version/bytes.h"

#define SHORTEST_AGE_MS 60000 /* a commit is on disk long before */
#define AGE_SHIFT MEMBER_AGE_SHIFT
#define MOST_RESTORES 63 /* a generation stays below INT64_MAX */

/* The row: id, generation, the last incarnation, the birth key, when the disk has aged last (not in old rows); numbers big-endian. */
#define OLD_BYTES (NODE_ID_BYTES + 16 + CONTEXT_KEY_BYTES)
#define ROW_BYTES (OLD_BYTES + 8)
#define STARTS_APART 1024 /* a start raises the generation by so much at most */

enum rd_err identity_init(struct identity *identity, struct core *core, const struct blob *row,
                          char reason[256]) {
    actors_begin(&core->actors, &core->prng);
    core->process = core->actors.incarnation;
    identity->dirty = true;
    core->generation = 1;
    if (RD_PLANTED(core, REUSED_DOT_AFTER_RESTART) && row != NULL && row->len >= OLD_BYTES)
        core->actors.incarnation = bytes_get_u64(row->bytes + NODE_ID_BYTES + 8);
    if (row == NULL) {
        prng_fill(&core->prng, core->self.bytes, NODE_ID_BYTES);
        if (core->conf.started_ms != 0)
            node_id_set_created(&core->self, core->conf.started_ms);
        prng_fill(&core->prng, identity->birth_key, CONTEXT_KEY_BYTES);
        return RD_OK;
    }
    uint64_t last = row->len < OLD_BYTES ? 0 : bytes_get_u64(row->bytes + NODE_ID_BYTES);
    if ((row->len != OLD_BYTES && row->len != ROW_BYTES) || last == 0 || last >= INT64_MAX) {
        snprintf(reason, 256, "the stored node id is damaged");
        return RD_ECORRUPT;
    }
    memcpy(core->self.bytes, row->bytes, NODE_ID_BYTES);
    /* A backup may lack starts that others remember: with an equal generation they would take what
     * this node says of itself, its new address for instance, for what they know already. */
    core->generation = last + 1 + core->process % STARTS_APART;
    memcpy(identity->birth_key, row->bytes + NODE_ID_BYTES + 16, CONTEXT_KEY_BYTES);
    identity->aged_ms = row->len == ROW_BYTES ? bytes_get_u64(row->bytes + OLD_BYTES) : 0;
    if (bytes_get_u64(row->bytes + NODE_ID_BYTES + 8) == core->actors.incarnation &&
        !RD_PLANTED(core, REUSED_DOT_AFTER_RESTART)) {
        snprintf(reason, 256,
                 "the system's random generator repeats itself: two starts of this "
                 "node got the same numbers, which could lose data");
        return RD_ECONF;
    }
    return RD_OK;
}

bool identity_flush(struct identity *identity, struct core *core) {
    uint8_t row[ROW_BYTES];
    assert(core->generation > 0);
    if (identity->aged_ms == 0)
        identity->aged_ms = core->now.wall_us / 1000;
    memcpy(row, core->self.bytes, NODE_ID_BYTES);
    identity->flushed = most(core->generation, identity->reserved);
    bytes_put_u64(row + NODE_ID_BYTES, identity->flushed);
    bytes_put_u64(row + NODE_ID_BYTES + 8, core->actors.incarnation);
    memcpy(row + NODE_ID_BYTES + 16, identity->birth_key, CONTEXT_KEY_BYTES);
    bytes_put_u64(row + OLD_BYTES, identity->aged_ms);
    if (!core_put_meta(core, "identity", (struct resp_slice){row, sizeof row}))
        return false;
    identity->dirty = identity->stored = false;
    return true;
}

void identity_stored(struct identity *identity, bool committed, bool synced) {
    if (synced)
        identity->synced = identity->flushed;
    const bool ok = committed && !identity_needs_sync(identity);
    identity->durable |= ok;
    identity->stored = ok && !identity->dirty;
    identity->dirty |= !ok;
}

bool identity_reserve(struct identity *identity, uint64_t generation) {
    if (generation > identity->reserved) {
        identity->reserved = generation;
        identity->dirty = true;
    }
    return identity->synced >= generation;
}

/* ---- the age --------------------------------------------------------------------------------------- */

static uint64_t half_grace_ms(const struct core *core) {
    uint64_t half = core_grace_ms(core) / 2;
    return half > SHORTEST_AGE_MS ? half : SHORTEST_AGE_MS;
}

/* The wall clock counts the time for which the node was off, so that one that is restarted each day ages, too; if that clock is wrong the disk ages a bit
 * sooner or later. */
static bool is_due(struct identity *identity, const struct core *core) {
    uint64_t half = half_grace_ms(core), now_us = core->now.mono_us;
    if (identity->tick_us == 0)
        identity->tick_us = now_us + 1;
    uint64_t up_ms = now_us < identity->tick_us ? 0 : (now_us - identity->tick_us) / 1000;
    return up_ms >= half ||
           (up_ms >= SHORTEST_AGE_MS && core->now.wall_us / 1000 >= identity->aged_ms + half);
}

void identity_tick(struct identity *identity, struct core *core, struct member *self) {
    if (core->store_err == RD_OK && identity->stored && is_due(identity, core)) {
        identity->aged_ms = core->now.wall_us / 1000;
        self->generation += (uint64_t)1 << AGE_SHIFT;
    }
    if (self->generation == core->generation)
        return;
    identity->tick_us = core->now.mono_us + 1; /* others may have raised it, by an age as well */
    core->generation = self->generation;
    identity->dirty = true;
}

static uint64_t without_restores(uint64_t generation) {
    return generation % ((uint64_t)1 << IDENTITY_RESTORE_SHIFT);
}

bool identity_is_outdated(uint64_t generation, uint64_t known) {
    return (without_restores(generation) >> AGE_SHIFT) + 1 < without_restores(known) >> AGE_SHIFT;
}

/* ---- restored disks -------------------------------------------------------------------------- */

static uint64_t with_restore(uint64_t generation, unsigned restore, bool waits) {
    assert(restore > 0 || !waits);
    return (uint64_t)(2 * restore - waits) << IDENTITY_RESTORE_SHIFT | without_restores(generation);
}

unsigned identity_restore(uint64_t generation) {
    return (unsigned)((generation >> IDENTITY_RESTORE_SHIFT) + 1) / 2;
}

uint64_t identity_highest(const struct members *members) {
    uint64_t highest = 0;
    for (uint16_t i = 0; i < members->count; i++)
        if (members->items[i].generation > highest)
            highest = members->items[i].generation;
    return highest;
}

uint64_t identity_join_restore(uint64_t generation, uint64_t other, bool waits) {
    unsigned restore = identity_restore(other);
    return with_restore(generation, restore < MOST_RESTORES ? restore : MOST_RESTORES, waits);
}

bool identity_waits_apart(uint64_t generation, const struct members *members, uint16_t member) {
    uint64_t known = members->items[member].generation;
    return identity_waits(generation) && !identity_waits(members->items[MEMBER_SELF].generation) &&
           generation >> IDENTITY_RESTORE_SHIFT != known >> IDENTITY_RESTORE_SHIFT;
}

bool identity_is_survivor(uint64_t other, uint64_t own) {
    return identity_waits(own) && !identity_waits(other) &&
           identity_restore(other) < identity_restore(own);
}

uint64_t identity_row_incarnation(const struct blob *row) {
    return row->len < OLD_BYTES ? 0 : bytes_get_u64(row->bytes + NODE_ID_BYTES + 8);
}

bool identity_row_waits(struct resp_slice row) {
    return row.len >= OLD_BYTES && identity_waits(bytes_get_u64(row.data + NODE_ID_BYTES));
}

enum rd_err identity_restored(struct resp_slice row, const struct members *members, bool forced,
                              struct blob **out) {
    if (row.len != OLD_BYTES && row.len != ROW_BYTES)
        return RD_ECORRUPT;
    uint64_t own = bytes_get_u64(row.data + NODE_ID_BYTES), others = identity_highest(members);
    unsigned last = identity_restore(own > others ? own : others);
    uint64_t generation =
        forced ? without_restores(own)
               : with_restore(own, last < MOST_RESTORES ? last + 1 : MOST_RESTORES, true);
    enum rd_err err = blob_new(row.data, row.len, out);
    if (err == RD_OK)
        bytes_put_u64((*out)->bytes + NODE_ID_BYTES, generation);
    return err;
}
