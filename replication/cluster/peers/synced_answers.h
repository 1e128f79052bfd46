/* Answers to peers that leave only when all that this node has stored so far is synced.
 *
 * The store syncs in the background, so no client waits meanwhile. If that fails or memory is
 * short, the peer gets no answer, as if the frame had been lost. */
#ifndef RD_REPLICATION_CLUSTER_PEERS_SYNCED_ANSWERS_H
#define RD_REPLICATION_CLUSTER_PEERS_SYNCED_ANSWERS_H

#include "base/buf.h"
#include "replication/cluster/peers/peers.h"

#define SYNCED_ANSWERS_MOST 65536 /* that wait for one sync */

struct synced_answer {
    enum wire_kind kind; /* WIRE_WRITE_ANSWER or WIRE_SYNC_ANSWER */
    uint16_t member;
    uint64_t id; /* of the question */
};

/* Zeroed: there are none. */
struct synced_answers {
    struct buf syncing; /* of struct synced_answer: they wait for `ticket` */
    struct buf later;   /* they have come since that was taken */
    uint64_t ticket;    /* of core_is_synced */
    uint64_t asked_us;  /* when that was taken */
    uint64_t due_us;    /* when synced_answers_send is to be called; 0: it need not be */
};

/* Drops all. */
void synced_answers_free(struct synced_answers *answers);

/* Keeps a copy of `answer`. */
void synced_answers_add(struct synced_answers *answers, const struct synced_answer *answer);

/* Sends those whose sync has ended, and asks for the next one. False: it has taken so long
 * that all were dropped. */
bool synced_answers_send(struct synced_answers *answers, struct peers *peers);

/* True if it is time for that. */
static inline bool synced_answers_are_due(const struct synced_answers *answers, uint64_t now_us) {
    return answers->due_us != 0 && answers->due_us <= now_us;
}

#endif
