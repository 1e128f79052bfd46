/* The second half of FLUSHALL: deletes the keys of one page of a scan.
 *
 * What is deleted is exactly what the page showed: each key's tombstone is the merged object of all replicas that could be asked, without its
 * siblings. It goes on as no actor, so whoever has read the replicas may make it, and it is merged like a repair; what is written meanwhile or
 * afterwards is not covered by it and stays. A page is done when W homes of each of its keys have
 * it on disk. The request stays until the others have answered, too, or its time is up: see
 * node_unsettled_write.
 *
 * During a change of replica counts R and W may be all homes of a key. If one is offline, other
 * requests use a fallback replica. A flush then does with a majority of the homes, and keeps a hint
 * for the others, which may go on to fill new replicas.
 *
 * Between the reading and the tombstone an owner may fold the increments that were read into later
 * ones, which the tombstone does not cover. It does so only if all homes have the later ones, so
 * each home then answers that the tombstone was *overtaken*. Such a key is deleted once more, by
 * its owner, before the client is answered (owner/refresh.h).
 */
#ifndef RD_REPLICATION_REQUESTS_SCAN_OP_FLUSH_H
#define RD_REPLICATION_REQUESTS_SCAN_OP_FLUSH_H

#include "replication/requests/common/coordinator.h"

/* Notes one key of the page and what all replicas together hold of it; `live`: a reader would see it. `held` is left empty. Error: RD_ENOMEM. */
enum rd_err op_flush_add(struct coordinator *co, struct request *request, struct blob *key,
                         struct object *held, bool live);

/* Sends the deletions. May end the request at once. */
void op_flush_begin(struct coordinator *co, struct request *request);

/* A home has stored one of them, or has failed to. */
void op_flush_answer(struct coordinator *co, struct request *request,
                     const struct write_answer *answer);

/* A member lost a link. */
void op_flush_lost(struct coordinator *co, struct request *request, uint16_t member);

/* The deadline has passed: ends the request. */
void op_flush_expired(struct coordinator *co, struct request *request);

/* True if it deletes a key of `database`. */
bool op_flush_has_database(const struct op_flush *op, uint32_t database);

/* Frees the items. */
void op_flush_free(struct op_flush *op);

/* Asserts the invariants of one whose deletions have been sent. */
void op_flush_check(const struct op_flush *op);

#endif
