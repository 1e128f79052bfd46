/* The merger: a thread that brings a frozen memtable into the main table and then empties its journal.
 *
 * A side is a memtable and the journal that holds the same commits. The engine's thread owns a side until merger_begin, and
 * again when the state is IDLE; while it is RUNNING or DONE both may read its memtable.
 *
 *     IDLE --merger_begin--> RUNNING --merged, durable--> DONE --merger_let_go--> CLEARING --> IDLE
 *
 * An empty side may be given for a moment to give spare room back to the disk: IDLE
 * --merger_shrink--> SHRINKING --> IDLE.
 *
 * What fails is tried again, from the start of the step, until it succeeds.
 */
#ifndef RD_STORE_COMPACTION_MERGER_H
#define RD_STORE_COMPACTION_MERGER_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "store/compaction/table_merge.h"
#include "store/journal/journal.h"
#include "store/memtable/memtable.h"

struct merge_side {
    struct memtable mem;
    struct journal journal;
    uint64_t last_seq; /* of the newest commit in it */
    /* As of the freeze, for the slots with rows in `mem`; of others anything: */
    uint32_t *live;   /* owned; SLOT_COUNT */
    uint32_t *above;  /* the same, as in struct store */
    uint64_t *leaves; /* owned; STORE_LEAVES_PER_SLOT for each slot */
};

enum merge_state {
    MERGE_IDLE,
    MERGE_RUNNING,
    MERGE_DONE,
    MERGE_CLEARING,
    MERGE_SHRINKING,
    MERGE_REPACKING
};

struct merger_stats {
    uint64_t merges, rows, bytes, errors, last_ms;
};

struct merger;

/* Starts the thread, idle. `table` is borrowed and belongs to the thread until merger_free, but between DONE and CLEARING. Error: RD_ENOMEM. */
enum rd_err merger_new(struct table_writer *table, struct merger **out);

/* Stops the thread, after the step it is in; what is not merged stays in its journal. Frees and nulls; NULL is fine. */
void merger_free(struct merger **merger);

/* Hands `side` over to be merged. Asserts that the state is IDLE. */
void merger_begin(struct merger *merger, struct merge_side *side);

enum packing {
    PACK_WHILE_IDLE,    /* until the next commit (merger_want) */
    PACK_BESIDE_COMMITS /* until half of the merge is wanted */
};

/* The next merge also rewrites the blocks between its rows, so that all are full. It stops doing so
 * as `how` says, when it fails, or when somebody waits for it (merger_wait). */
void merger_pack(struct merger *merger, enum packing how);

/* Has the journal of `side`, which is empty, cut back, and free room of the table given back: a
 * part of it, unless the table's `shrinking.done` afterwards. Asserts that the state is IDLE. */
void merger_shrink(struct merger *merger, struct merge_side *side);

/* Has the catalogue written anew (catalogue_repack), unless somebody waits meanwhile (merger_wait).
 * `side` is the empty one. Asserts that the state is IDLE. */
void merger_repack(struct merger *merger, struct merge_side *side);

/* The state now. What the thread did before it became DONE or IDLE is visible. */
enum merge_state merger_state(struct merger *merger);

/* The engine will not look at the side's memtable any more. Asserts that the state is DONE. */
void merger_let_go(struct merger *merger);

/* What the last attempt failed with; RD_OK if it did not. */
enum rd_err merger_trouble(struct merger *merger);

/* Has a failed attempt tried again at once, and waits until the state changes or an attempt has failed, at most
 * `timeout_us`. */
void merger_wait(struct merger *merger, uint64_t timeout_us);

/* So much of the running merge, 0 to 1, should be done by now. What is ahead of that takes its time, three times as long. Who waits for it (merger_wait) has it go on at once. */
void merger_want(struct merger *merger, double share);

/* How much of the running merge is done, 0 to 1, and since when it runs (timing_now_us). */
double merger_progress(struct merger *merger, uint64_t *since_us);

/* Another connection must write to the catalogue only between these two calls. SQLite before 3.51.3
 * can lose a commit that meets the start of a checkpoint. The first waits for a running one. */
void merger_hold_checkpoints(struct merger *merger);
void merger_allow_checkpoints(struct merger *merger);

/* Fills `out`. */
void merger_stats(struct merger *merger, struct merger_stats *out);

#endif
