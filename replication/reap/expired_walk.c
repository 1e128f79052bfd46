/* The walk over keys that have expired. See expired_walk.h.
 *
 * Invariant: each key of the set has a live row that has expired. Where that is in doubt, because
 * the store has failed or the time has gone back, the set is made anew. */
#include "replication/reap/expired_walk.h"

#include "replication/core/pacing/budget.h"
#include "replication/values/ring/slot.h"

#define PASS_US 250000       /* between the beginnings of two */
#define PATIENCE_US 10000000 /* for a page: there may have been no memory for an answer */
#define ENDS_AT_ONCE 4096    /* so many hashes are looked at in one tick */
#define ALONE_ID 0           /* of a read that belongs to no page */
#define SHARE_UNIT 256       /* of budget_pulse */

/* What has expired earlier is a husk, and there may be millions of these to pass. */
#define LOOK_BACK_MS 600000

static uint64_t wall_ms(const struct expired_walk *walk) {
    return walk->core->now.wall_us / 1000;
}

static void begin_anew(struct expired_walk *walk, uint64_t from_ms) {
    expired_keys_clear(&walk->core->expired);
    due_walk_rewind(&walk->walk, 0);
    walk->done_ms = from_ms - least(from_ms, LOOK_BACK_MS);
    walk->walk.walking = walk->walk.scanning = walk->is_resting = false;
    walk->open = 0;
}

void expired_walk_init(struct expired_walk *walk, struct replica *replica, uint64_t stopped_ms) {
    *walk = (struct expired_walk){
        .core = replica->core, .replica = replica, .walk = {.user = SCAN_EXPIRED}};
    walk->ending.seed = walk->core->expired.seed = walk->core->conf.hash_secret;
    walk->core->ending = &walk->ending;
    begin_anew(walk, stopped_ms);
}

void expired_walk_free(struct expired_walk *walk) {
    if (walk->core != nullptr) {
        begin_anew(walk, 0);
        key_deadlines_free(&walk->ending);
        walk->core->ending = nullptr;
    }
}

static uint64_t count_failures(const struct core *core) {
    const struct store_view *view = &core->view;
    return core->stats.store_errors + core->stats.corrupt_rows +
           (view->losses != nullptr ? view->losses(view->arg) : 0);
}

static bool is_store_empty(const struct core *core) {
    return core->flushed == core->stored &&
           core->view.live_count(core->view.arg, 0, SLOT_COUNT - 1) == 0;
}

/* One that has ended early goes on where it was. */
static void begin_pass(struct expired_walk *walk) {
    if (walk->walk.after_ms < walk->done_ms) {
        due_walk_rewind(&walk->walk, walk->done_ms);
    }
    walk->core->expired.next_ms = UINT64_MAX;
    walk->walk.walking = walk->is_resting = true;
    walk->began_us = walk->slice_us = walk->core->now.mono_us;
}

/* True if the row is being read, for an answer with `id`. */
static bool look_at_row(struct expired_walk *walk, const struct row_name *name, uint64_t id) {
    const struct asker asker = {.kind = ASKER_EXPIRED, .id = id};
    struct peeked_row row;
    struct blob *key = nullptr;
    if (replica_peek(walk->replica, name, &row)) {
        replica_note_expired_row(walk->replica, name, &row);
        return false;
    }
    const bool is_loading = blob_new(name->key.data, name->key.len, &key) == RD_OK &&
                            replica_load(walk->replica, key, &asker) == RD_OK;
    blob_unref(key);
    return is_loading;
}

static void look_at_ended_hashes(struct expired_walk *walk) {
    struct core *core = walk->core;
    for (unsigned i = 0; i < ENDS_AT_ONCE; i++) {
        uint64_t end_ms = 0;
        struct blob *key = key_deadlines_take(&walk->ending, wall_ms(walk) - 1, &end_ms);
        if (key == nullptr) {
            return;
        }
        const struct row_name name = {slot_of_key(core->conf.partitioner, key->bytes, key->len),
                                      {key->bytes, key->len}};
        (void)look_at_row(walk, &name, ALONE_ID);
        blob_unref(key);
    }
}

void expired_walk_tick(struct expired_walk *walk) {
    struct core *core = walk->core;
    struct expired_keys *expired = &core->expired;
    const uint64_t failures = count_failures(core);
    if (expired->until_ms != 0 &&
        (failures != walk->failures || wall_ms(walk) <= expired->until_ms ||
         (walk->walk.walking && core->now.mono_us >= walk->slice_us + PATIENCE_US))) {
        begin_anew(walk, wall_ms(walk));
    }
    walk->failures = failures;
    look_at_ended_hashes(walk);
    if (walk->walk.walking || core->now.mono_us < walk->began_us + PASS_US ||
        core->view.live_count == nullptr || expired_keys_count(expired) >= EXPIRED_KEYS_MOST) {
        return;
    }
    if (expired->next_ms == 0 && is_store_empty(core)) {
        expired->next_ms = UINT64_MAX;
    }
    expired->until_ms = wall_ms(walk) - 1; /* a key can be read during its last millisecond */
    if (expired->next_ms <= expired->until_ms) {
        begin_pass(walk);
    } else {
        walk->done_ms = expired->until_ms;
    }
}

/* The page may go beyond `until_ms`, and so tells when the next pass is needed. */
void expired_walk_slice(struct expired_walk *walk) {
    struct core *core = walk->core;
    const uint32_t share = budget_pulse(core->budget, &walk->slice_us, core->now.mono_us);
    walk->is_resting = false;
    due_walk_ask(&walk->walk, core, INT64_MAX,
                 (uint32_t)most(SCAN_MAX_ROWS * share / SHARE_UNIT, SCAN_MAX_ROWS / 8), 0);
}

static void end_row(struct expired_walk *walk) {
    if (--walk->open > 0) {
        return;
    }
    walk->walk.walking = walk->is_resting = !walk->is_at_end;
}

/* The pass ends with this page. A live row may be due at `next_ms`. */
static void end_pass(struct expired_walk *walk, uint64_t next_ms) {
    struct expired_keys *expired = &walk->core->expired;
    expired->next_ms = least(expired->next_ms, next_ms);
    walk->is_at_end = true;
}

void expired_walk_scanned(struct expired_walk *walk, uint64_t token, enum rd_err err,
                          const struct scanned_row *rows, size_t count, bool end) {
    const struct expired_keys *expired = &walk->core->expired;
    size_t due = 0;
    if (!due_walk_is_answered(&walk->walk, token)) {
        return;
    }
    walk->open = 1; /* so that no answer ends the page meanwhile */
    walk->is_at_end = false;
    for (; due < count && rows[due].due_ms <= expired->until_ms; due++) {
        if (rows[due].err == RD_OK && rows[due].is_live) {
            const struct row_name name = {rows[due].slot, rows[due].key};
            walk->open += look_at_row(walk, &name, walk->walk.token);
        }
    }
    if (err != RD_OK || (due > 0 && !due_walk_pass(&walk->walk, &rows[due - 1])) ||
        expired_keys_count(expired) >= EXPIRED_KEYS_MOST) {
        end_pass(walk, 0);
    } else if (due < count || end || count == 0) {
        end_pass(walk, due < count ? rows[due].due_ms : UINT64_MAX);
        walk->done_ms = expired->until_ms;
    }
    end_row(walk);
}

void expired_walk_loaded(struct expired_walk *walk, const struct replica_answer *answer) {
    const bool is_of_page = answer->asker.id != ALONE_ID;
    if (is_of_page && (answer->asker.id != walk->walk.token || walk->open == 0)) {
        return; /* it was given up */
    }
    if (answer->err == RD_OK && replica_is_loaded(answer->entry)) {
        replica_note_expired(walk->replica, answer->entry);
    }
    if (is_of_page) {
        end_row(walk);
    }
}
