/* One page of a comparison of a database among all its home replicas, for a WAIT whose connection
 * has written more keys than it remembers (written.h).
 *
 * The members list their rows from the cursor on, without values and with deleted keys. The reply
 * has the keys that are not the same in the lists of all their home replicas, and the `number` of
 * home replicas that have all the others. That is 0 if a write may be only on members that have not
 * answered (tally_is_certain).
 *
 * From the second page on they first compare sums of ranges (replica/range_sums.h), level by level,
 * and list only the ranges that differ. So a large database costs what differs in it.
 *
 * If fallback replicas may have acknowledged a write, the near members list their hints first, and
 * the keys of these count as different. For WAITAOF a member counts only if it has synced after it
 * has listed. */
#ifndef RD_REPLICATION_REQUESTS_READ_OP_DIFFERENCES_H
#define RD_REPLICATION_REQUESTS_READ_OP_DIFFERENCES_H

#include "replication/requests/common/coordinator.h"

/* Starts a CLIENT_DIFFERENCES. May end the request at once. */
void op_differences_start(struct coordinator *co, struct request *request,
                          const struct client_request *client);

/* A member has sent a list or sums, or has failed to. Takes position and page of the answer. */
void op_differences_listed(struct coordinator *co, struct request *request,
                           struct scan_answer *answer);

/* `member` has answered the request's SYNC. */
void op_differences_synced(struct coordinator *co, struct request *request, uint16_t member,
                           bool synced);

/* A member lost a link: it does not count. */
void op_differences_lost(struct coordinator *co, struct request *request, uint16_t member);

/* Goes on without the members that have become suspect. */
void op_differences_review(struct coordinator *co, struct request *request);

/* Places have moved: ends the request with RD_ENOQUORUM. */
void op_differences_give_up(struct coordinator *co, struct request *request);

/* Replies with what is known by now, and ends the request. */
void op_differences_finish(struct coordinator *co, struct request *request);

/* Frees what the request owns. */
void op_differences_release(struct request *request);

#endif
