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
 * All of it is used on the job's thread, or while no job runs. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_GUESSED_KEYS_H
#define RD_REPLICATION_OWNER_EXECUTION_GUESSED_KEYS_H

#include "base/hash_table.h"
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
};

/* Adds a key, and returns what the script is to see of it in `*out` (borrowed until the keys are
 * cleared). `like`: the setting of another key of the command. `unique`: as in elements_init.
 * Error: RD_ENOMEM. */
enum rd_err guessed_keys_add(struct guessed_keys *keys, struct resp_slice name,
                             const struct draft_setting *like, uint64_t unique,
                             struct rmw_key **out);

/* Frees all keys. `job` and `slot` stay. */
void guessed_keys_clear(struct guessed_keys *keys);

#endif
