/* Surveys: what the other regions have of a key whose counter has grown long.
 *
 * Two increments may be folded into one only if no replica can remove just one of them
 * (collection/ormap_increment.c). An owner knows that of its followers. Of each far home replica it
 * asks for two vectors, in the background:
 *
 *   stored  of its row. Each removal that it computes from now on sees that much
 *   seen    of its row and the open entries of its log. Each removal that it has computed is in it
 *
 * So once the owner's copy covers `seen` of all, what is in `stored` of all can be folded. That
 * stays true, and the next increment uses it. tests/models/surveys.py checks this.
 *
 * Results are kept in memory only. A key for which there is no room keeps its increments longer. */
#ifndef RD_REPLICATION_OWNER_COMMON_SURVEYS_H
#define RD_REPLICATION_OWNER_COMMON_SURVEYS_H

#include "replication/owner/common/working_set.h"

/* Zeroed but for `keys`: there is none. */
struct surveys {
    struct working_set *keys; /* borrowed */
    struct survey *by_key;    /* hash, owned */
    struct survey *line;      /* list of all: the first one makes room for a new one */
    size_t bytes;
    uint64_t last_id;
};

/* Frees all. */
void surveys_free(struct surveys *surveys);

/* Asks about `key` (borrowed), unless that is under way or a far replica is offline. To be called
 * after the key's last write has been sent there. */
void surveys_begin(struct surveys *surveys, struct blob *key);

/* What a write on `view` may rely on; NULL: the key has no far replicas. It is borrowed until the
 * next call of another function here. Clears `*is_agreed` unless they all have just the view. */
const struct ormap_far *surveys_use(struct surveys *surveys, const struct working_key *key,
                                    const struct object *view, bool *is_agreed);

/* What is known without a survey; static storage. */
const struct ormap_far *surveys_nothing(void);

/* Takes a SURVEY or SURVEY-ANSWER. Error: RD_EPROTO. */
enum rd_err surveys_on_frame(struct surveys *surveys, uint16_t member, const struct wire_msg *msg);

/* The replica has answered an ASKER_SURVEY. */
void surveys_on_loaded(const struct surveys *surveys, const struct replica_answer *answer);

#endif
