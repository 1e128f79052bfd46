/* What the blocks engine does with the journals that it finds; see blocks_engine.h.
 *
 * 1. Commits are numbered without a gap. The journals hold one run each, the older one's before the newer one's; what is not above
 *    `merged` is in the table already.
 * 2. A commit that failed may have left its record, with the number that the next one got. If that is in the other journal, the
 *    other one's counts.
 * 3. A power failure may have taken the end of the older journal while the newer one's beginning reached the disk. Then all
 *    behind the gap is dropped: what is left is a prefix of what was committed. Commits that were acknowledged as synced
 *    cannot be behind such a gap: finding one there is damage.
 * 4. A patch is about a row that an earlier record of its journal has. If all earlier ones have
 *    been merged and this one has not, its commit has failed, and it does not count.
 */
#include <string.h>

#include "compat/compat.h"
#include "replication/values/patch/row_patch.h"
#include "store/blocks_engine/blocks_engine.h"
#include "store/common/shared_values.h"
#include "store/journal/record.h"

struct replay {
    struct memtable *mem;
    struct store *store;
    struct store_blocks *ask;
    uint64_t first; /* the number of the first commit that may count */
};

/* The salvage has counted the rows that are there: what the journal says of those before is of a
 * table that had more. */
static void count_exactly(const struct replay *replay, const struct record_row *row) {
    const struct store_key *at = &row->put.at;
    uint64_t digest = 0;
    bool live = false;
    if (at->space == STORE_OBJECTS) {
        engine_look(&replay->ask->store, at, row->put.hash, &digest, &live);
        store_counts_change(replay->store, at, row->put.hash, live, row->put.live, digest,
                            row->put.digest);
    }
}

static enum rd_err apply_row(const struct replay *replay, const struct record_row *row) {
    const struct store_key *at = &row->put.at;
    struct mem_room room = {0};
    memtable_add_room(&room, &row->put);
    enum rd_err err = memtable_reserve(replay->mem, &room);
    if (err != RD_OK) {
        return err;
    }
    if (replay->ask != NULL) {
        count_exactly(replay, row);
        memtable_put(replay->mem, &row->put);
        return RD_OK;
    }
    memtable_put(replay->mem, &row->put);
    if (!store_leaf_mend(replay->store, at) && at->space == STORE_OBJECTS) {
        store_counts_change(replay->store, at, row->put.hash, row->was_live, row->put.live,
                            row->old_digest, row->put.digest);
    }
    return RD_OK;
}

/* Makes put->whole, a new reference, if the record has a patch, or a value that is not copied. */
static enum rd_err make_whole(const struct memtable *mem, struct mem_put *put, bool is_delta) {
    if (!put->patched) {
        return put->value_len > CACHE_COPIED_MOST_BYTES ||
                       shared_bytes_pay(put->at.space, put->value, put->value_len)
                   ? blob_new(put->value, put->value_len, &put->whole)
                   : RD_OK;
    }
    const struct cache_entry *entry = memtable_find(mem, &put->at, mem_put_place(put));
    struct blob lent;
    const struct blob *old = entry != NULL ? cache_entry_value(entry, &lent) : NULL;
    if (old == NULL) {
        return RD_ECORRUPT;
    }
    const struct resp_slice patch = {put->value, put->value_len};
    enum rd_err err = is_delta ? compat_apply_patch(old, patch, &put->whole)
                               : row_patch_apply(old, patch, &put->whole);
    return err == RD_OK || err == RD_ENOMEM ? err : RD_ECORRUPT;
}

static enum rd_err replay_row(const struct replay *replay, struct record_row *row) {
    struct mem_put *put = &row->put;
    enum rd_err err = make_whole(replay->mem, put, row->is_delta);
    if (put->whole != NULL) {
        put->value = put->whole->bytes;
        put->value_len = put->whole->len;
    }
    err = err == RD_OK ? apply_row(replay, row) : err;
    blob_unref(put->whole);
    return err;
}

/* In groups: what takes longest is waiting for the memory of rows, see cache_fetch_row. */
static enum rd_err apply(const struct replay *replay, struct record_reader reader) {
    struct record_row rows[MEMTABLE_FETCH_AHEAD];
    enum rd_err err = RD_OK;
    for (size_t count = 1; count > 0 && err == RD_OK;) {
        for (count = 0; count < MEMTABLE_FETCH_AHEAD && record_next(&reader, &rows[count]);
             count++) {
            cache_fetch_bucket(replay->mem->cache, mem_put_place(&rows[count].put));
            memtable_fetch_list(replay->mem, &rows[count].put.at);
        }
        for (size_t i = 0; i < count; i++) {
            cache_fetch_row(replay->mem->cache, mem_put_place(&rows[i].put));
        }
        for (size_t i = 0; i < count; i++) {
            memtable_fetch_part(replay->mem, &rows[i].put.at, mem_put_place(&rows[i].put));
        }
        for (size_t i = 0; i < count && err == RD_OK; i++) {
            err = replay_row(replay, &rows[i]);
        }
    }
    cache_end_puts(replay->mem->cache);
    return err;
}

enum rd_err recovery_plan(struct journal *journals[2], uint64_t merged, struct recovery *out) {
    struct recovery plan = {.merged = merged,
                            .next = merged + 1,
                            .ask = out->ask,
                            .watch = out->watch,
                            .leaves_file = out->leaves_file};
    for (unsigned i = 0; i < 2; i++) {
        struct journal_reader reader = journal_read(journals[i], merged);
        struct journal_record record;
        enum rd_err err = journal_next(&reader, &record);
        if (err == RD_OK) {
            plan.first[i] = record.seq;
        }
        journal_read_end(&reader);
        if (err != RD_OK && err != RD_ENOTFOUND) {
            return err;
        }
    }
    plan.older = plan.first[0] == 0 || (plan.first[1] != 0 && plan.first[1] < plan.first[0]);
    *out = plan;
    return RD_OK;
}

static bool has_patch(struct record_reader rows) {
    struct record_row row;
    while (record_next(&rows, &row)) {
        if (row.put.patched) {
            return true;
        }
    }
    return false;
}

/* One commit, if it counts. */
static enum rd_err replay_one(struct recovery *plan, const struct journal_record *record,
                              const struct replay *replay) {
    struct record_reader rows;
    if (record->seq < plan->next) {
        return RD_OK;
    }
    if (record->seq > plan->next) { /* invariant 3 */
        plan->dropped++;
        return record->synced ? RD_ECORRUPT : RD_OK;
    }
    enum rd_err err = record_open(record->bytes, record->len, &rows);
    if (err == RD_OK && (record->seq > replay->first || !has_patch(rows))) { /* invariant 4 */
        if (plan->leaves_file != NULL) {
            leaves_file_reach(plan->leaves_file, plan->next - 1, &replay->store->fine_leaves);
        }
        plan->next++;
        err = apply(replay, rows);
    }
    return err;
}

enum rd_err recovery_replay(struct recovery *plan, unsigned index, struct journal *journal,
                            struct memtable *mem, struct store *store, bool *used) {
    const struct replay replay = {mem, store, plan->ask, plan->next};
    uint64_t newer = index == plan->older ? plan->first[1 - index] : 0; /* invariant 2 */
    struct journal_reader reader = journal_read(journal, plan->merged);
    struct journal_record record;
    enum rd_err err = journal_next(&reader, &record);
    while (err == RD_OK && (newer == 0 || record.seq < newer)) {
        double share = (double)journal_bytes(journal) / (double)journal->size;
        err = start_goes_on(plan->watch, "reading the journals", share)
                  ? replay_one(plan, &record, &replay)
                  : RD_ECLOSED;
        if (err == RD_OK) {
            err = journal_next(&reader, &record);
        }
    }
    journal_read_end(&reader);
    *used = plan->next != replay.first;
    return err == RD_ENOTFOUND ? RD_OK : err;
}

static void load_slot(void *arg, uint16_t slot, const struct catalogue_slot *data) {
    struct store *store = arg;
    store_live_add(store, slot, data->live);
    store_above_add(store, slot, data->above);
    store_set_leaves(store, slot, data->leaves);
}

enum rd_err recovery_counts(struct catalogue *catalogue, struct store *store) {
    return catalogue_slots(catalogue, load_slot, store);
}
