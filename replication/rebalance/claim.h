/* DYNCLUSTER REPLACE: a fresh node takes the places of a member that is gone for good, wherever it is itself.
 *
 *     the fresh node F                              a member M of the born cluster
 *     dials its seeds, again and again      ---->   does not know F; lets it prove itself
 *     CLAIM (whose places, its own entry)   ---->   that one is down, and may be replaced (replace.h)?
 *                                                   writes the record, tells everybody with it where F is
 *     is let in, hears BORN: it is born     <----   WELCOME, BORN; or REFUSE, which says why not
 *     OK, once that is on its disk
 *
 * All that follows is as for a node that comes back empty at the address of a member. Only M decides, and it does so on the link over which it is asked: a frame or a
 * link that is lost there leaves F as it was, or with places of which it hears by the next link that stands; the command may be given again, and finds that all is done. One
 * member is asked at a time. Two fresh nodes that ask two members for the same places at once make two records, as two
 * that answer at one address do (successors.h).
 */
#ifndef RD_REPLICATION_REBALANCE_CLAIM_H
#define RD_REPLICATION_REBALANCE_CLAIM_H

#include "replication/requests/common/coordinator.h"

#define CLAIM_WAITERS 8

struct claim {
    struct coordinator *co;       /* borrowed, with all that it knows */
    uint64_t tags[CLAIM_WAITERS]; /* of the commands that wait: all for the same places */
    size_t count;
    uint64_t deadline_us;
    uint64_t row; /* the birth's row that has to be on disk; 0: this node is not born yet */
};

/* What is said to who has named none. */
#define CLAIM_NO_ID "the id of a node has 40 hex digits, of which the first ones will do"

/* Copies the beginning of a node's id as somebody has typed it, in lower case. False: it is none. */
bool claim_read_id(struct resp_slice typed, char out[NODE_ID_HEX + 1]);

/* A CLIENT_REPLACE: answers it, or lets it wait. */
void claim_ask(struct claim *claim, const struct client_request *client);

/* Answers what waits, if there is an answer. To be called about each PEERS_TICK_US. */
void claim_tick(struct claim *claim);

#endif
