/* The merger; see merger.h.
 *
 * 1. Nothing of a commit reaches the main table before its record in the journal is on disk (unless syncing that has failed: then the merge is
 *    what saves it). So after a power failure the table never holds a later commit without an earlier one.
 * 2. One transaction makes the merged rows the table, with the slots' counts and leaves, as absolute values as of the freeze, and the number of the
 *    newest commit merged. Before it, a crash merges the same rows again; after it, they are skipped.
 * 3. A journal is emptied only after that transaction is on disk.
 * 4. `state`, `trouble`, `stats`, `stop` and `retry` are guarded by `mutex`; `state` may be read without. The table and, from
 *    RUNNING to IDLE, the side's journal are the thread's alone.
 */
#include "store/compaction/merger.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "store/common/thread.h"
#include "store/common/timing.h"

#define LONG_JOURNAL_MEMTABLES 5 /* more than a journal needs for one merge */
#define RETRY_MS 200
#define WORK_US 1000 /* between two rests, at least */
#define REST_MOST_US 10000
#define RESTS 2 /* a rest is so many times as long as the work before it */

struct merger {
    struct table_writer *table;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_mutex_t checkpointing; /* see merger_hold_checkpoints */
    pthread_cond_t wake;           /* of the thread */
    pthread_cond_t changed;        /* the state, or an attempt has failed */
    _Atomic enum merge_state state;
    struct merge_side *side;
    enum rd_err trouble;
    uint64_t attempts;
    struct merger_stats stats;
    bool stop;
    bool retry;
    bool cleared;  /* CLEARING: the memtable is, the journal not yet */
    bool distrust; /* the table's WAL has failed: only a complete checkpoint proves anything */
    struct merge_progress progress;
    enum packing packing; /* the engine's */
    atomic_uint_fast64_t rows_all;
    atomic_uint_fast64_t since_us;
    atomic_uint_fast64_t wanted; /* so many rows are to be through by now */
    uint64_t rested_us;          /* the thread's: when it last did */
};

/* ---- the merge ------------------------------------------------------------------------------------- */

/* A merge that is not urgent leaves the processors and the disk to others most of the time: what it has them do at a stretch is what clients wait for. */
static void rest(void *arg) {
    struct merger *merger = arg;
    uint64_t worked_us = timing_now_us() - merger->rested_us;
    if (worked_us < WORK_US) {
        return;
    }
    if (atomic_load(&merger->progress.done) >= atomic_load(&merger->wanted)) {
        uint64_t us = RESTS * worked_us < REST_MOST_US ? RESTS * worked_us : REST_MOST_US;
        const struct timespec span = {.tv_nsec = (long)us * 1000};
        nanosleep(&span, NULL);
    }
    merger->rested_us = timing_now_us();
}

static enum rd_err put_slots(struct merger *merger, const struct merge_side *side) {
    enum rd_err err = RD_OK;
    for (unsigned i = 0; i < SLOT_COUNT && err == RD_OK; i++) {
        uint16_t slot = (uint16_t)i;
        if (memtable_has(&side->mem, STORE_OBJECTS, slot) ||
            memtable_has(&side->mem, STORE_LEAVES, slot)) {
            struct catalogue_slot data = {.live = side->live[slot], .above = side->above[slot]};
            const uint64_t *leaves = side->leaves + (size_t)slot * STORE_LEAVES_PER_SLOT;
            memcpy(data.leaves, leaves, sizeof data.leaves);
            err = catalogue_put_slot(&merger->table->catalogue, slot, &data);
        }
    }
    return err;
}

/* Says up to which commit all is in the table. Never less than before: a start would miss the commits between, and drop those behind them. */
static enum rd_err put_merged(struct catalogue *catalogue, uint64_t seq) {
    uint64_t before = 0;
    enum rd_err err = catalogue_merged(catalogue, &before);
    assert(err != RD_OK || seq >= before);
    return err == RD_OK ? catalogue_put_merged(catalogue, seq) : err;
}

/* Invariant 2. */
static enum rd_err save(struct merger *merger, const struct merge_side *side) {
    struct catalogue *catalogue = &merger->table->catalogue;
    enum rd_err err = catalogue_begin(catalogue);
    if (err == RD_OK) {
        err = table_merge_save(merger->table);
    }
    if (err == RD_OK) {
        err = put_slots(merger, side);
    }
    if (err == RD_OK) {
        err = put_merged(catalogue, side->last_seq);
    }
    if (err == RD_OK) {
        err = catalogue_commit(catalogue);
    }
    if (err != RD_OK) {
        catalogue_rollback(catalogue);
    }
    return err;
}

static enum rd_err checkpoint(struct merger *merger, int mode, bool *complete) {
    pthread_mutex_lock(&merger->checkpointing);
    const enum rd_err err = catalogue_checkpoint(&merger->table->catalogue, mode, complete);
    pthread_mutex_unlock(&merger->checkpointing);
    return err;
}

void merger_hold_checkpoints(struct merger *merger) {
    pthread_mutex_lock(&merger->checkpointing);
}

void merger_allow_checkpoints(struct merger *merger) {
    pthread_mutex_unlock(&merger->checkpointing);
}

/* Copies the write-ahead log back. If it could not be trusted, that is what shows that the transaction is on disk. */
static enum rd_err copy_back(struct merger *merger) {
    bool complete = false;
    enum rd_err err =
        checkpoint(merger, merger->distrust ? SQLITE_CHECKPOINT_RESTART : SQLITE_CHECKPOINT_PASSIVE,
                   &complete);
    if (err == RD_OK && merger->distrust && !complete) {
        err = RD_EIO;
    }
    merger->distrust = merger->distrust && !complete;
    return err;
}

static enum rd_err merge(struct merger *merger, struct merge_side *side) {
    struct mem_sorted *rows = NULL;
    (void)journal_sync(&side->journal); /* invariant 1; a failure is remembered until it is empty */
    catalogue_rollback(&merger->table->catalogue); /* if the last attempt could not even do that */
    enum rd_err err = memtable_sorted(&side->mem, &rows);
    if (err == RD_OK) {
        err = table_merge_rows(merger->table, rows, side->mem.count, &merger->progress);
    }
    free(rows);
    atomic_store(&merger->progress.packs, false);
    if (err != RD_OK) {
        return err;
    }
    err = save(merger, side);
    if (err == RD_OK) {
        err = copy_back(merger);
    }
    merger->distrust |= err != RD_OK;
    return err;
}

static enum rd_err clear(struct merger *merger, struct merge_side *side) {
    if (!merger->cleared) {
        table_merge_end(merger->table);
        memtable_clear(&side->mem);
        merger->cleared = true;
    }
    const enum rd_err err = journal_reset(&side->journal);
    const struct table_writer *table = merger->table;
    const bool is_too_long = table->policy.is_limited &&
                             side->journal.size > LONG_JOURNAL_MEMTABLES * table->spare_bytes;
    if (err == RD_OK && (table->policy.reclaims || is_too_long)) {
        journal_shorten(&side->journal);
    }
    return err;
}

static int is_waited_for(void *arg) {
    struct merger *merger = arg;
    return atomic_load(&merger->wanted) == UINT64_MAX;
}

/* Nothing depends on it, so nothing is tried again. */
static void shrink(struct merger *merger, struct merge_side *side) {
    struct table_writer *table = merger->table;
    bool complete;
    journal_shorten(&side->journal);
    if (!table->shrinking.done) {
        table_writer_shrink(table);
        catalogue_vacuum(&table->catalogue);
        merger->distrust |= checkpoint(merger, SQLITE_CHECKPOINT_TRUNCATE, &complete) != RD_OK;
    }
}

static void repack(struct merger *merger) {
    bool complete;
    catalogue_repack(&merger->table->catalogue, merger->table->dir, is_waited_for, merger);
    merger->distrust |= checkpoint(merger, SQLITE_CHECKPOINT_TRUNCATE, &complete) != RD_OK;
}

static enum rd_err act(struct merger *merger, enum merge_state state) {
    switch (state) {
    case MERGE_RUNNING:
        return merge(merger, merger->side);
    case MERGE_SHRINKING:
        shrink(merger, merger->side);
        return RD_OK;
    case MERGE_REPACKING:
        repack(merger);
        return RD_OK;
    default:
        return clear(merger, merger->side);
    }
}

/* ---- the thread ------------------------------------------------------------------------------------ */

static bool is_busy(enum merge_state state) {
    return state != MERGE_IDLE && state != MERGE_DONE;
}

/* Called with the mutex held; the work is done without. */
static void work(struct merger *merger) {
    enum merge_state state = atomic_load(&merger->state);
    pthread_mutex_unlock(&merger->mutex);
    uint64_t rows = merger->side->mem.count;
    enum rd_err err = act(merger, state);
    pthread_mutex_lock(&merger->mutex);
    merger->trouble = err;
    merger->attempts++;
    if (err != RD_OK) {
        merger->stats.errors++;
    } else if (state == MERGE_RUNNING) {
        merger->stats.merges++;
        merger->stats.rows += rows;
        merger->stats.bytes += merger->table->blocks.wrote;
        merger->stats.last_ms = (timing_now_us() - atomic_load(&merger->since_us)) / 1000;
        atomic_store(&merger->state, MERGE_DONE);
    } else {
        merger->cleared = false;
        merger->side = NULL;
        atomic_store(&merger->state, MERGE_IDLE);
    }
    pthread_cond_broadcast(&merger->changed);
}

static struct timespec in_us(uint64_t us) {
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    uint64_t ns = (uint64_t)until.tv_nsec + us % 1000000 * 1000;
    until.tv_sec += (time_t)(us / 1000000 + ns / 1000000000);
    until.tv_nsec = (long)(ns % 1000000000);
    return until;
}

static void *run(void *arg) {
    struct merger *merger = arg;
    thread_give_way();
    pthread_mutex_lock(&merger->mutex);
    while (!merger->stop) {
        enum merge_state state = atomic_load(&merger->state);
        if (!is_busy(state)) {
            pthread_cond_wait(&merger->wake, &merger->mutex);
            continue;
        }
        if (merger->trouble != RD_OK && !merger->retry) {
            struct timespec until = in_us(RETRY_MS * 1000);
            pthread_cond_timedwait(&merger->wake, &merger->mutex, &until);
        }
        merger->retry = false;
        if (!merger->stop) {
            work(merger);
        }
    }
    pthread_mutex_unlock(&merger->mutex);
    return NULL;
}

enum rd_err merger_new(struct table_writer *table, struct merger **out) {
    struct merger *merger = calloc(1, sizeof *merger);
    if (merger == NULL) {
        return RD_ENOMEM;
    }
    merger->table = table;
    merger->progress.rest = rest;
    merger->progress.arg = merger;
    table->blocks.rest = rest;
    table->blocks.rest_arg = merger;
    pthread_condattr_t attr;
    pthread_condattr_init(&attr);
    pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    pthread_cond_init(&merger->wake, &attr);
    pthread_cond_init(&merger->changed, &attr);
    pthread_condattr_destroy(&attr);
    pthread_mutex_init(&merger->mutex, NULL);
    pthread_mutex_init(&merger->checkpointing, NULL);
    if (thread_start(&merger->thread, "merge", run, merger) != RD_OK) {
        pthread_cond_destroy(&merger->wake);
        pthread_cond_destroy(&merger->changed);
        pthread_mutex_destroy(&merger->mutex);
        pthread_mutex_destroy(&merger->checkpointing);
        free(merger);
        return RD_ENOMEM;
    }
    *out = merger;
    return RD_OK;
}

void merger_free(struct merger **merger) {
    struct merger *old = *merger;
    if (old == NULL) {
        return;
    }
    pthread_mutex_lock(&old->mutex);
    old->stop = true;
    pthread_cond_signal(&old->wake);
    pthread_mutex_unlock(&old->mutex);
    pthread_join(old->thread, NULL);
    old->table->blocks.rest = NULL;
    pthread_cond_destroy(&old->wake);
    pthread_cond_destroy(&old->changed);
    pthread_mutex_destroy(&old->mutex);
    pthread_mutex_destroy(&old->checkpointing);
    free(old);
    *merger = NULL;
}

/* ---- the engine's side ----------------------------------------------------------------------------- */

static void set_state(struct merger *merger, enum merge_state from, enum merge_state to) {
    assert(atomic_load(&merger->state) == from);
    atomic_store(&merger->state, to);
    merger->trouble = RD_OK;
    pthread_cond_signal(&merger->wake);
}

void merger_begin(struct merger *merger, struct merge_side *side) {
    pthread_mutex_lock(&merger->mutex);
    merger->side = side;
    atomic_store(&merger->progress.done, 0);
    atomic_store(&merger->wanted, 0);
    atomic_store(&merger->rows_all, side->mem.count);
    atomic_store(&merger->since_us, timing_now_us());
    set_state(merger, MERGE_IDLE, MERGE_RUNNING);
    pthread_mutex_unlock(&merger->mutex);
}

void merger_pack(struct merger *merger, enum packing how) {
    merger->packing = how;
    atomic_store(&merger->progress.packs, true);
}

static void lend(struct merger *merger, struct merge_side *side, enum merge_state state) {
    pthread_mutex_lock(&merger->mutex);
    merger->side = side;
    set_state(merger, MERGE_IDLE, state);
    pthread_mutex_unlock(&merger->mutex);
}

void merger_shrink(struct merger *merger, struct merge_side *side) {
    lend(merger, side, MERGE_SHRINKING);
}

void merger_repack(struct merger *merger, struct merge_side *side) {
    atomic_store(&merger->wanted, 0);
    lend(merger, side, MERGE_REPACKING);
}

enum merge_state merger_state(struct merger *merger) {
    return atomic_load(&merger->state);
}

void merger_let_go(struct merger *merger) {
    pthread_mutex_lock(&merger->mutex);
    set_state(merger, MERGE_DONE, MERGE_CLEARING);
    pthread_mutex_unlock(&merger->mutex);
}

enum rd_err merger_trouble(struct merger *merger) {
    pthread_mutex_lock(&merger->mutex);
    enum rd_err err = merger->trouble;
    pthread_mutex_unlock(&merger->mutex);
    return err;
}

void merger_wait(struct merger *merger, uint64_t timeout_us) {
    struct timespec until = in_us(timeout_us);
    pthread_mutex_lock(&merger->mutex);
    enum merge_state state = atomic_load(&merger->state);
    uint64_t attempts = merger->attempts;
    merger->retry = true;
    atomic_store(&merger->wanted, UINT64_MAX);
    atomic_store(&merger->progress.packs, false);
    pthread_cond_signal(&merger->wake);
    while (is_busy(state) && atomic_load(&merger->state) == state && merger->attempts == attempts &&
           pthread_cond_timedwait(&merger->changed, &merger->mutex, &until) == 0) {
    }
    pthread_mutex_unlock(&merger->mutex);
}

void merger_want(struct merger *merger, double share) {
    double rows = share * (double)atomic_load(&merger->rows_all);
    atomic_store(&merger->wanted, (uint64_t)rows);
    if (merger->packing == PACK_WHILE_IDLE || share >= 0.5) {
        atomic_store_explicit(&merger->progress.packs, false, memory_order_relaxed);
    }
}

double merger_progress(struct merger *merger, uint64_t *since_us) {
    uint64_t all = atomic_load(&merger->rows_all);
    *since_us = atomic_load(&merger->since_us);
    if (atomic_load(&merger->state) != MERGE_RUNNING) {
        return 1;
    }
    return all == 0 ? 0 : (double)atomic_load(&merger->progress.done) / (double)all;
}

void merger_stats(struct merger *merger, struct merger_stats *out) {
    pthread_mutex_lock(&merger->mutex);
    *out = merger->stats;
    pthread_mutex_unlock(&merger->mutex);
}
