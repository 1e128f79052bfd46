/* A read (Dynamo 4.5): R of the key's homes are asked, the answers merged, and those that were behind repaired. Where fewer than R homes are
 * healthy, fallbacks answer for the others, from their hints.
 *
 *     op_read_start --> OWN COPY --> READING --R answers--> reply --> LINGERING --all asked have answered--> repairs, done
 *                                     |   ^         \--MONOTONIC--> REPAIRING --all R repaired--> reply --> done
 *                                     |   +-- a failure, a lost link or the hedge: the next home is asked
 *                                     +------ no more homes, or the deadline: -NOQUORUM
 *
 * The best homes are asked: the node itself first, then those that answer fast. With R > 1 the own copy is read before the others are
 * asked, so that they can say "the same" to its digest instead of sending what is here already. When the answers take longer than nearly
 * all of a spared home's (its 99th percentile), that home is asked too: a slow replica costs no more than that. A small share of
 * reads asks all homes, so that what nobody reads with R > 1 is repaired too. A home that becomes suspect, or has said nothing when half of
 * request-timeout is over, is missing from then on; its answer still counts.
 *
 * Nil is an answer like any other, of a home. A fallback that has nothing counts only beside a home's answer: fallbacks alone cannot say that
 * a key is not there (scenario notfound_from_empty_fallback).
 *
 * A read for a command (owner/waiting/readiness.h) asks all homes, and waits for all that are healthy until
 * half the time is over. Its reply has the merged object as it is, and a report.
 *
 * A *brief* read is of a client that needs only a little of a collection. A replica that would have
 * to send a long one says so instead, and the read ends with RD_ETOOBIG. The client's command is
 * then computed by the owner of the partition (owner/owners.h).
 *
 * WATCH, WAIT and WAITAOF only compare copies, and ask *by digest*. A replica then withholds a long
 * collection, and answers its digest. That settles the question if all copies are equal. If not,
 * nobody can tell which is newer: the request ends with RD_ETOOBIG, and has repaired nothing.
 *
 * A node that is no home replica may ask for an *excerpt* (values/excerpt.h), if its client needs
 * few bytes of a string, or none. Excerpts merge like whole objects, so the reply is the same, and
 * no owner is needed. But they repair nothing. Where a repair is due, or there are several values,
 * the read ends with RD_EAGAIN, and the client asks for all of the string.
 */
#ifndef RD_REPLICATION_REQUESTS_READ_OP_READ_H
#define RD_REPLICATION_REQUESTS_READ_OP_READ_H

#include "replication/requests/common/coordinator.h"

/* One read in so many asks all homes. */
#define READ_CHECKED_SHARE 64

/* The text of RD_ETOOBIG for a request by digest. */
#define READ_DIGESTS_DIFFER "the replicas have different copies of a long collection"

/* True of the row of a collection that a brief read does not want. */
bool op_read_is_long(struct resp_slice row);

/* The digest of such a row of this node; 0 unless readers see a collection in it at `wall_ms`. */
uint64_t op_read_living_digest(struct resp_slice row, uint64_t wall_ms);

/* Starts the read for a request just opened. `ask_all` and `homes_only` may be set, the range of
 * `excerpts`, and `brief` or, if it is monotonic, `by_digest`. May end it at once. */
void op_read_start(struct coordinator *co, struct request *request, uint32_t r, bool monotonic);

/* The same for a command. request->silent may be set. `is_turn`: as `turn` of a READ. */
void op_read_for_command(struct coordinator *co, struct request *request, uint32_t r, bool is_turn);

/* The reply that shows `object` (taken over, zeroed) of `key` to a client; NULL without memory. */
struct client_reply *op_read_show(struct coordinator *co, struct blob *key, struct object *object);

/* A replica has answered. */
void op_read_answer(struct coordinator *co, struct request *request,
                    const struct read_answer *answer);

/* Time has passed, or a member has become suspect: asks others in place of those that hold the read up. To be called before it is
 * answered. */
void op_read_review(struct coordinator *co, struct request *request);

/* A replica has acknowledged a repair, or failed to. */
void op_read_repaired(struct coordinator *co, struct request *request, uint16_t member, bool ok);

/* Places have moved: who has one now is asked instead of who had it. */
void op_read_moved(struct coordinator *co, struct request *request);

/* A member lost a link: what it was asked may stay unanswered. */
void op_read_lost(struct coordinator *co, struct request *request, uint16_t member);

/* The answers are late: asks a home that was spared. */
void op_read_hedge(struct coordinator *co, struct request *request);

/* The deadline has passed: ends the request. */
void op_read_expired(struct coordinator *co, struct request *request);

/* Frees what a read owns. */
void op_read_release(struct request *request);

/* Asserts the invariants of a read that has been started: it waits for somebody. */
void op_read_check(const struct request *request);

#endif
