/* What happens to the requests in flight.
 *
 * Every kind of request is one row of a table (requests.c): what it does when it starts, when a
 * replica answers, when a peer is lost, when time passes. Whoever learns of such an event calls the
 * function for it below, and the row of each request says what follows. A new kind of request is a
 * new row, and a state machine of its own (op_*.h).
 *
 * Any of these functions may end requests. They borrow all that they are given.
 */
#ifndef RD_REPLICATION_REQUESTS_REQUESTS_H
#define RD_REPLICATION_REQUESTS_REQUESTS_H

#include <stdint.h>

#include "base/err.h"

struct abandoned;
struct client_request;
struct coordinator;
struct requester;
struct read_answer;
struct replica_entry;
struct request;
struct request_row;
struct scan_answer;
struct write_answer;

/* Starts what a client wants that is no write: CLIENT_READ, CLIENT_REPLICAS, CLIENT_COUNT,
 * CLIENT_SYNC, CLIENT_DIFFERENCES, CLIENT_SCAN or CLIENT_FLUSH. May answer it at once, with an
 * error too. */
void requests_start(struct coordinator *co, const struct client_request *client);

/* The same as a later step of something that `from` asked for at `since_us` (monotonic): its time
 * counts from then. */
void requests_start_for(struct coordinator *co, const struct requester *from,
                        const struct client_request *client, uint64_t since_us);

/* True if an open request may send an object of `database`. */
bool requests_use_database(const struct coordinator *co, uint32_t database);

/* True if a request that began by `until_us` may write a key that is held (spread_record.h). */
bool requests_may_write_held(const struct coordinator *co, uint64_t until_us);

/* This node's own copy of the key of the request `id` is at hand, or those of all its keys, for as
 * long as the call lasts; or `err` says why they are not. */
void requests_loaded(struct coordinator *co, uint64_t id, enum rd_err err,
                     struct replica_entry *entry);

/* A replica has said what it holds, in answer to the request `id`; this node's own one, too. */
void requests_read_answer(struct coordinator *co, uint64_t id, const struct read_answer *answer);

/* A replica has stored what the request `id` had sent it, or has refused; this node's, too. */
void requests_write_answer(struct coordinator *co, uint64_t id, const struct write_answer *answer);
void requests_scan_answer(struct coordinator *co, struct scan_answer *answer);

/* `member` lost a link: what it was asked may stay unanswered. */
void requests_lost(struct coordinator *co, uint16_t member);

/* `member` is gone with its disk: what it has acknowledged does not count any more. */
void requests_gone(struct coordinator *co, uint16_t member);

/* Fails the writes and flushes whose clients have gone, so that they replace nothing newer. */
void requests_abandon(struct coordinator *co, const struct abandoned *abandoned);

/* Places have moved: who was asked in one that another member has now is not waited for. */
void requests_moved(struct coordinator *co);

/* Looks for silent members that hold requests up, every PEERS_TICK_US: at those requests for which
 * some of their time is over, or at `all`, since somebody has become suspect. */
void requests_review(struct coordinator *co, bool all);

/* A home answers again or is back: forwards that wait for one look again. Returns whether there
 * were any. */
bool requests_wake(struct coordinator *co);

/* True if the outcome of a write would be unknown without an answer of `member`. */
bool requests_depend_on(const struct coordinator *co, uint16_t member);

/* How many writes wait for the birth of the cluster. */
uint32_t requests_parked(const struct coordinator *co);

/* Ends the requests whose deadline has come, and asks further replicas where answers are late. */
void requests_tick(struct coordinator *co);

/* When that is to be done next, in monotonic us; UINT64_MAX: there is no request. */
uint64_t requests_due_us(const struct coordinator *co);

/* Counts the keys whose objects a request may still send as touched (watched.h). */
void requests_touch(struct coordinator *co);

/* Asserts what holds of each request between two steps. */
void requests_check(const struct coordinator *co);

/* The table, by enum request_kind; static storage. */
const struct request_row *requests_rows(void);

/* True if a request that began until `since_us` has not been answered. */
bool requests_are_open_from(const struct coordinator *co, uint64_t since_us);

#endif
