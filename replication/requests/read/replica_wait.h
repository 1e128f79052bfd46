/* One WAIT or WAITAOF: which requests it makes, and what their replies add up to. The caller
 * submits the requests, and keeps the time.
 *
 * Its *count* is the least number of home replicas that any write of the connection has. Writes of
 * different keys reach a replica in any order, so each key is asked about (op_sync.h), and the rest
 * is compared page by page (op_differences.h). Left out is what is known to have enough copies,
 * from its acknowledgement or an earlier WAIT. The key that was written last is always asked about.
 *
 *     replica_wait_next, while it has requests --> replica_wait_answer --> none is open:
 *            ^------------------------------------------+        |   the count may be enough
 *            +------------- a pause, and replica_wait_again <----+
 *
 * A key with too few copies keeps its place among the few hundred that are asked about at a time.
 * So the count of a WAIT that gives up may be lower than the truth, and is never higher.
 *
 * A power failure of W members may have taken a write that was not synced, and then all replicas
 * agree without it. So if so many have restarted or are silent, WAITAOF counts 0. It does so once,
 * as fsync reports a lost write: the client cannot know which keys to write again. */
#ifndef RD_REPLICATION_REQUESTS_READ_REPLICA_WAIT_H
#define RD_REPLICATION_REQUESTS_READ_REPLICA_WAIT_H

#include "replication/requests/read/written.h"

struct replica_wait;

struct replica_wait_conf {
    uint32_t copies;          /* that are wanted; at least 1 */
    bool on_disk;             /* only synced ones count */
    struct home_counts homes; /* of the node's conf */
    uint64_t homes_hash;      /* as in struct node_live */
};

/* Takes what `*written` holds, and leaves it empty. All requests of the connection have ended, and
 * it makes no others until replica_wait_end. Error: RD_ENOMEM, nothing was taken. */
enum rd_err replica_wait_new(struct written *written, const struct replica_wait_conf *conf,
                             struct replica_wait **out);

/* Gives what is known by now back to `*written`, which is overwritten; NULL: the connection has
 * gone. Frees and nulls. */
void replica_wait_end(struct replica_wait **handle, struct written *written);

/* Fills `*request`, which borrows from `wait` until the next call, and names it by `*part`. False:
 * there is none now. `now_us` is monotonic. */
bool replica_wait_next(struct replica_wait *wait, uint64_t now_us, struct client_request *request,
                       uint32_t *part);

/* Takes the reply to a request, and may move things out of it. */
void replica_wait_answer(struct replica_wait *wait, uint32_t part, struct client_reply *reply,
                         uint64_t now_us);

/* The time is over: there will be no request about a further key or page. */
void replica_wait_stop(struct replica_wait *wait);

/* True while a request has no reply. */
bool replica_wait_is_open(const struct replica_wait *wait);

/* Has what had too few copies be asked about again. */
void replica_wait_again(struct replica_wait *wait);

/* True if an earlier write may have been lost: the count stays 0, however long it waits. */
bool replica_wait_is_hopeless(const struct replica_wait *wait);

/* The count so far. O(listed keys). */
uint32_t replica_wait_count(const struct replica_wait *wait);

#endif
