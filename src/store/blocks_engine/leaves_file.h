/* The file in which the engine blocks keeps its fine leaves (store/fine_leaves.h) between starts.
 *
 * It has them as of one commit. A start loads it when the replay of the journals has reached that
 * commit, and the later ones then update them. So it is written anew whenever a merge takes commits
 * out of the journals, by a thread of its own.
 *
 * It is a cache, and is never synced. Fine leaves that are out of date do not add up to their leaf,
 * so a file that is old, missing or damaged costs only the time to learn them anew. */
#ifndef RD_STORE_BLOCKS_ENGINE_LEAVES_FILE_H
#define RD_STORE_BLOCKS_ENGINE_LEAVES_FILE_H

#include <pthread.h>
#include <stdatomic.h>

#include "store/fine_leaves.h"

#define LEAVES_FILE "data.leaves"

/* Begins zeroed. */
struct leaves_file {
    uint64_t merged_seq; /* for the engine to set: the last commit that it has begun to merge */
    /* The rest is private. */
    const char *dir;  /* borrowed */
    struct buf bytes; /* that have been read, or are being written */
    uint64_t seq;     /* the commit that the file shows */
    uint64_t learned; /* as in struct fine_leaves, at that time */
    pthread_t thread;
    bool has_thread;
    atomic_bool is_written;
};

/* Reads the file in `dir`, if there is a sound one. `dir` is borrowed from now on. */
void leaves_file_read(struct leaves_file *file, const char *dir);

/* The store has all commits up to `seq`. If what was read is of that one or an earlier one, it
 * replaces `*fine`, once. The last call has UINT64_MAX. */
void leaves_file_reach(struct leaves_file *file, uint64_t seq, struct fine_leaves *fine);

/* True if nothing is being written, and a start would not get all of `fine` from the file. What was
 * learned since does not count while more `is_coming`. */
bool leaves_file_is_due(struct leaves_file *file, const struct fine_leaves *fine, bool is_coming);

/* If it is due: begins to write `fine`, which is as of the commit `seq`, with at most `most_bytes`.
 * Errors are ignored. */
void leaves_file_save(struct leaves_file *file, const struct fine_leaves *fine, uint64_t seq,
                      uint64_t most_bytes);

/* Waits until nothing is being written, and frees what it owns. */
void leaves_file_wait(struct leaves_file *file);

#endif
