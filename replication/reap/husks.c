/* The pass over values that have expired. See husks.h.
 *
 * Invariants: (1) a row that is stored with a value that expired before core->husks_ms is stored with a husk instead (replica_store.c), so a pass need not
 * look at times that a former one has dealt with; (2) a page is asked for when all of the last one is stored; (3) no pass is under way while tombstones are
 * counted: husks are such. */
#include "replication/reap/husks.h"

#include <assert.h>

#define MARGIN_MS 60000 /* or tombstone-grace, if that is less */
#define PASS_US 250000  /* between two passes; */
#define REST_US 5000000 /* if the store takes no writes */
#define COMMIT_MS                                                                                  \
    500 /* so long before core->husks_ms a pass ends: what was on its way to the store, and not due yet, is there by then */
#define PAGE_ROWS 64 /* in a slice that comes in time */
#define PATIENCE_US 60000000

static owners_expired_fn on_expired;

void husks_init(struct husks *husks, const struct cluster *cluster, const struct copies *copies,
                struct owners *owners) {
    owners_set_expired(owners, on_expired, husks);
    *husks = (struct husks){.core = cluster->core,
                            .placement = cluster->placement,
                            .replica = copies->own,
                            .owners = owners,
                            .budget = cluster->core->budget,
                            .walk = {.user = SCAN_HUSKS},
                            .ahead_ms = INT64_MIN};
}

void husks_free(struct husks *husks) {
    due_walk_rewind(&husks->walk, 0);
    clocks_free(&husks->clocks);
}

static uint64_t now_us(const struct husks *husks) {
    return husks->core->now.mono_us;
}

/* What it is by clocks that show `most_ms`, if that has lasted for `margin_ms`; else by what they showed before. One that goes back is believed at once. 0: none has lasted. */
static uint64_t lasting_ms(struct husks *husks, uint64_t most_ms, uint64_t margin_ms) {
    int64_t mono_ms = (int64_t)(now_us(husks) / 1000), ahead_ms = (int64_t)most_ms - mono_ms;
    if (most_ms == 0)
        return 0;
    if (husks->lowest_since_us == 0 || ahead_ms < husks->lowest_ms)
        husks->lowest_ms = ahead_ms;
    if (husks->lowest_since_us == 0)
        husks->lowest_since_us = now_us(husks);
    if (now_us(husks) - husks->lowest_since_us >= margin_ms * 1000) {
        husks->ahead_ms = husks->lowest_ms;
        husks->lowest_ms = ahead_ms;
        husks->lowest_since_us = now_us(husks);
    }
    if (ahead_ms < husks->ahead_ms)
        husks->ahead_ms = ahead_ms;
    return husks->ahead_ms + mono_ms > 0 ? (uint64_t)(husks->ahead_ms + mono_ms) : 0;
}

/* A clock that was set back takes core->husks_ms with it. What is stored from then on is not made a husk, so later passes have to look there again. */
static void look_at_clocks(struct husks *husks) {
    struct core *core = husks->core;
    uint64_t grace_ms = core->conf.tombstone_grace_ms;
    uint64_t margin_ms = grace_ms < MARGIN_MS ? grace_ms : MARGIN_MS;
    uint64_t most_ms = clocks_most_ms(&husks->clocks, husks->placement->to_member,
                                      husks->placement->present, core->now);
    most_ms = lasting_ms(husks, most_ms, margin_ms);
    core->husks_ms = most_ms > margin_ms ? most_ms - margin_ms : 0;
    core->husks_ms = most(core->husks_ms, husks->held_ms);
    if (husks->done_ms > core->husks_ms)
        husks->done_ms = core->husks_ms;
}

/* Where a pass that begins now may end. It does not wait for a time that is held: a TTL that is
 * given meanwhile ends as much too late as the clocks were set back. */
static uint64_t find_until_ms(const struct husks *husks) {
    const uint64_t husks_ms = husks->core->husks_ms;
    return most(husks_ms - least(husks_ms, COMMIT_MS), husks->held_ms);
}

static void end_pass(struct husks *husks) {
    husks->walk.walking = husks->ready = husks->core->tombstones.changing = false;
    due_walk_rewind(&husks->walk, 0);
    if (husks->is_unanswered && husks->again_us == 0)
        husks->again_ms = husks->from_ms;
    if (husks->is_unanswered && (husks->again_us == 0 || husks->from_ms <= husks->again_ms))
        husks->again_us = now_us(husks) + REST_US;
    else if (!husks->failed && husks->from_ms <= husks->again_ms)
        husks->again_us = 0;
    if (husks->failed)
        husks->next_us = now_us(husks) + REST_US;
    else
        husks->done_ms = husks->until_ms;
}

static void begin_pass(struct husks *husks) {
    husks->until_ms = find_until_ms(husks);
    const bool is_again = husks->again_us != 0 && husks->again_us <= now_us(husks);
    husks->from_ms = is_again ? least(husks->again_ms, husks->done_ms) : husks->done_ms;
    husks->failed = husks->at_end = husks->is_unanswered = false;
    husks->walk.walking = husks->ready = husks->core->tombstones.changing = true;
    husks->slice_us = husks->asked_us = now_us(husks);
    due_walk_rewind(&husks->walk, husks->from_ms);
}

void husks_tick(struct husks *husks) {
    const struct core *core = husks->core;
    if (husks->walk.walking && husks->asked_us + PATIENCE_US <= now_us(husks)) {
        husks->failed = true; /* an answer was lost: there was no memory for it */
        husks->open = 0;
        husks->walk.scanning = false;
        husks->walk.token++;
        end_pass(husks);
    }
    if (husks->next_us > now_us(husks) || husks->walk.walking)
        return;
    look_at_clocks(husks);
    husks->next_us = now_us(husks) + (core->store_err == RD_OK ? PASS_US : REST_US);
    if (core->store_err == RD_OK && core->tombstones.known && find_until_ms(husks) > husks->done_ms)
        begin_pass(husks);
}

void husks_slice(struct husks *husks) {
    if (husks->core->disk_state != DISK_OK)
        husks->slice_us = now_us(husks); /* the space is needed, however busy the machine is */
    uint32_t share = budget_pulse(husks->budget, &husks->slice_us, now_us(husks));
    husks->ready = false; /* until all of the page is stored */
    husks->asked_us = now_us(husks);
    due_walk_ask(&husks->walk, husks->core, husks->until_ms, PAGE_ROWS * share / 256 + 1, 0);
}

/* All rows of the page are stored. */
static void go_on(struct husks *husks) {
    if (husks->at_end)
        end_pass(husks);
    else
        husks->ready = true;
}

static void end_row(struct husks *husks) {
    if (--husks->open == 0)
        go_on(husks);
}

static void on_expired(void *arg, uint64_t token, enum rd_err err) {
    struct husks *husks = arg;
    if (token != husks->walk.token || husks->open == 0)
        return; /* it was given up */
    husks->is_unanswered |= err != RD_OK;
    end_row(husks);
}

/* Without a majority the other keys of the pass are not to wait for each of these. */
static void ask_owner(struct husks *husks, struct blob *key, uint32_t database) {
    const struct vote_count count = owners_count_votes(husks->owners, database, MEMBER_NONE);
    husks->is_unanswered |= count.votes < count.needed;
    if (count.votes < count.needed)
        return;
    husks->open++;
    owners_expire(husks->owners, key, husks->walk.token);
}

static void take_row(struct husks *husks, const struct scanned_row *row) {
    const struct asker asker = {.kind = ASKER_HUSKS, .id = husks->walk.token};
    struct blob *key;
    if (row->err != RD_OK || !row->is_live)
        return;
    enum rd_err err = blob_new(row->key.data, row->key.len, &key);
    if (err == RD_OK && strictness_has_key(&husks->core->strictness, row->key) &&
        !RD_PLANTED(husks->core, FREED_BEHIND_THE_LOG)) {
        ask_owner(husks, key, database_of(row->key));
        blob_unref(key);
        return;
    }
    if (err == RD_OK) {
        err = replica_make_husks(husks->replica, key, &asker);
        blob_unref(key);
    }
    husks->open += err == RD_OK;
    husks->failed |= err != RD_OK;
}

void husks_scanned(struct husks *husks, uint64_t token, enum rd_err err,
                   const struct scanned_row *rows, size_t count, bool end) {
    if (!due_walk_is_answered(&husks->walk, token))
        return;
    husks->open++; /* so that no answer ends the page meanwhile */
    for (size_t i = 0; i < count; i++)
        take_row(husks, &rows[i]);
    husks->at_end = end || count == 0;
    if (err != RD_OK || (count > 0 && !due_walk_pass(&husks->walk, &rows[count - 1])))
        husks->at_end = husks->failed = true;
    end_row(husks);
}

void husks_answer(struct husks *husks, const struct replica_answer *answer) {
    if (answer->asker.id != husks->walk.token || husks->open == 0)
        return; /* it was given up */
    husks->failed |= answer->err != RD_OK;
    end_row(husks);
}

void husks_check(const struct husks *husks) {
    const struct due_walk *walk = &husks->walk;
    assert(husks->open <= PAGE_ROWS + 1); /* husks_slice rounds up */
    /* A pass waits for one thing at a time: its turn, a page, or that the rows of it are stored. */
    assert(husks->ready + walk->scanning + (husks->open > 0) == walk->walking);
    assert(walk->walking || walk->after == NULL);
    assert(!walk->walking || husks->done_ms < husks->until_ms);
    assert(!walk->walking || husks->core->tombstones.changing); /* nobody counts them meanwhile */
}
