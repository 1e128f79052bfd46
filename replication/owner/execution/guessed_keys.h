/* The keys that a script in a background job uses, although its command has not acquired them.
 *
 * A job cannot acquire keys, so such a run is discarded, and the next job has them (rule 6 of
 * long_command.h). What the script is shown therefore cannot make a result wrong. It only decides
 * how many of its keys the run finds:
 *
 * - Shown as absent, a key costs nothing. That is enough for a script that deletes or sets keys.
 * - Shown as this node has stored it, a key costs a wait for the node's thread. Then a script that
 *   fails on a missing value, or follows a chain of keys, finds them all in one run too.
 *
 * A key that a command only looks at or deletes may instead be *assumed* missing. That costs only
 * its name, and the run stands if the owner finds afterwards that the key is missing indeed.
 *
 * All of it is used on the job's thread, or while no job runs. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_GUESSED_KEYS_H
#define RD_REPLICATION_OWNER_EXECUTION_GUESSED_KEYS_H

#include "base/hash_table.h"
#include "base/id_set.h"
#include "replication/core/background.h"
#include "replication/owner/execution/draft.h"

struct guessed_key {
    struct guessed_key *next;
    struct key_draft draft;
    uint8_t name[];
};

/* Zeroed: there are none, and new ones are absent. */
struct guessed_keys {
    struct tree_source source;  /* first; private */
    struct background_job *job; /* borrowed: reads their rows; NULL: they are absent */
    uint16_t slot;              /* of all */
    uint32_t count;
    struct guessed_key *first, *last; /* owned list, in the order of the script */
    struct hash_table nodes;          /* private: the tree nodes that were read */
    struct buf assumed;               /* names, as client_reply_add_key packs them */
    struct id_set assumed_ids;        /* their hashes; its seed is to be set */
    struct id_set retracted_ids;      /* of those that were guessed later; likewise */
};

/* Adds a key, and returns what the script is to see of it in `*out` (borrowed until the keys are
 * cleared). `like`: the setting of another key of the command. `unique`: as in elements_init.
 * Error: RD_ENOMEM. */
enum rd_err guessed_keys_add(struct guessed_keys *keys, struct resp_slice name,
                             const struct draft_setting *like, uint64_t unique,
                             struct rmw_key **out);

/* Assumes that a key is missing. False: it is stored, there are RMW_MOST_KEYS such keys already, or
 * there is no memory. */
bool guessed_keys_assume_missing(struct guessed_keys *keys, struct resp_slice name);

/* Takes the next key from `*at` on, which begins at 0, that is assumed missing and has not been
 * guessed as well. `*out` is borrowed. False: there is none. */
bool guessed_keys_next_assumed(const struct guessed_keys *keys, size_t *at, struct resp_slice *out);

/* Frees all keys. `job`, `slot` and the seeds stay. */
void guessed_keys_clear(struct guessed_keys *keys);

#endif
