/* Finds out when the increments of a counter can be compacted in a cluster with regions.
 *
 * Increments are stored one by one, since a concurrent removal must take only those that it has
 * seen. Two may be *folded* into their sum only if no replica can remove just one of them
 * (ormap_increment.c). An owner knows that of its followers, but other regions have
 * their own logs. So when a counter has many increments, the owner begins a *survey*: in the
 * background it asks each home replica in another region (a *far* one) for two version vectors.
 *
 *   stored  of its row: any removal that it computes from now on sees at least that much
 *   seen    of its row and unapplied entries: includes every removal that it has computed
 *
 * Once the owner's copy covers every `seen`, the increments that are in every `stored` can be
 * folded. That stays true, and the next increment does it. tests/models/surveys.py checks this.
 *
 * A survey also tells which expired hash fields no other region has renewed in time (chores.h).
 *
 * Results are cached in memory only. A key for which there is no room keeps its increments
 * longer. */
#ifndef RD_REPLICATION_OWNER_COMMON_SURVEYS_H
#define RD_REPLICATION_OWNER_COMMON_SURVEYS_H

#include "replication/owner/common/working_set.h"

/* Zeroed but for `keys`: there is none. */
struct surveys {
    struct working_set *keys; /* borrowed */
    struct survey *by_key;    /* hash, owned */
    struct survey *line;      /* list of all, in the order of eviction */
    size_t bytes;
    uint64_t last_id;
};

/* Frees all. */
void surveys_free(struct surveys *surveys);

enum survey_purpose {
    SURVEY_TO_FOLD, /* needs all far replicas */
    SURVEY_TO_HEAR  /* does without fewer than W members of each region */
};

/* Asks about `key` (borrowed), unless that is under way or too many far replicas are offline. To be
 * called after the key's last write has been sent there. */
void surveys_begin(struct surveys *surveys, struct blob *key, enum survey_purpose purpose);

/* Returns what a write on `view` may fold; NULL: the key has no far replicas. It is borrowed until
 * the next call of another function here. Clears `*is_agreed` unless all far replicas equal the
 * view. */
const struct ormap_far *surveys_use(struct surveys *surveys, const struct working_key *key,
                                    const struct object *view, bool *is_agreed);

/* The wall time in ms before which `view` has all writes that other regions have acknowledged.
 * 0: none is known. UINT64_MAX: the key has no far replicas. */
uint64_t surveys_heard_ms(struct surveys *surveys, const struct working_key *key,
                          const struct object *view);

/* A result that allows no folding; static storage. */
const struct ormap_far *surveys_nothing(void);

/* Takes a SURVEY or SURVEY-ANSWER. Error: RD_EPROTO. */
enum rd_err surveys_on_frame(struct surveys *surveys, uint16_t member, const struct wire_msg *msg);

/* Answers a peer's SURVEY, once the local replica has loaded the row. */
void surveys_on_loaded(const struct surveys *surveys, const struct replica_answer *answer);

#endif
