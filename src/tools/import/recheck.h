/* Works off the queues of a replay's keys (key_table.h), some keys in each round of a follower:
 *
 *     recheck_choose(&recheck, &values, is_quiet);
 *     key_values_read_source(&values, source);
 *     ...let the cluster reach values.offset...
 *     recheck_finish(&recheck, &values);
 *
 * A stale key is copied. An unchecked key is compared once it has not been written for a second,
 * and becomes stale if it differs. An unsure key is copied when all nodes are up, by a command that
 * reads all its home replicas first, and so replaces a write that only one of them has.
 *
 * DUMP of a large key blocks Redis. So while Redis takes writes, such keys get a tenth of the
 * time. */
#ifndef RD_TOOLS_IMPORT_RECHECK_H
#define RD_TOOLS_IMPORT_RECHECK_H

#include "tools/import/replay.h"

/* Begins zeroed, but for the first field. */
struct recheck {
    struct replay *replay; /* borrowed; it has a source */
    bool is_paused;        /* set by the caller: no key can be written again, so none has to rest */
    bool has_more;         /* the last choice has left keys whose turn has come */
    bool awaits_node;      /* there are unsure keys, and a node is down */
    /* The rest is private. Times are monotonic. */
    uint64_t chosen_ms, large_due_ms, unsure_due_ms;
    uint64_t unsure_copied_ms;  /* such keys rest even in a pause */
    bool has_large, has_unsure; /* among the chosen keys */
};

/* Adds the keys whose turn has come, perhaps none. `is_quiet`: the source takes no writes. If the
 * cluster cannot be asked, the replay's transfer stops. */
void recheck_choose(struct recheck *recheck, struct key_values *values, bool is_quiet);

/* Copies or compares those keys, as read from the source, and changes their order. If it is not
 * called, they stay in their queues. */
void recheck_finish(struct recheck *recheck, struct key_values *values);

#endif
