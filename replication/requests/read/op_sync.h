/* WAIT and WAITAOF: how many home replicas of a key have what a connection has written to it.
 *
 * The write has no name here, so the members are asked what they hold of the key. A home replica
 * counts if it holds all that any of them holds, or held in an earlier answer. For WAITAOF all near
 * members are then asked to sync all that they have stored (syncs.h), and a replica counts only if
 * the same process has done so.
 *
 * That proves something only if one of the members that answered has the write, so otherwise the
 * count is 0 (tally_is_certain). For WAITAOF a member that may have restarted since the
 * connection's last write is as good as silent.
 */
#ifndef RD_REPLICATION_REQUESTS_READ_OP_SYNC_H
#define RD_REPLICATION_REQUESTS_READ_OP_SYNC_H

#include <stdint.h>

struct client_request;
struct coordinator;
struct op_sync; /* opaque; owned by its request */
struct read_answer;
struct request;

/* Starts a CLIENT_SYNC. May end the request at once. */
void op_sync_start(struct coordinator *co, struct request *request,
                   const struct client_request *client);

/* A member has said what it holds. */
void op_sync_read(struct coordinator *co, struct request *request,
                  const struct read_answer *answer);

/* `member` has answered the SYNC of the request `id`, which may have ended. */
void op_sync_answer(struct coordinator *co, uint64_t id, uint16_t member, bool synced);

/* A member lost a link: its answer is not waited for. */
void op_sync_lost(struct coordinator *co, struct request *request, uint16_t member);

/* Goes on without the members that are silent. */
void op_sync_review(struct coordinator *co, struct request *request);

/* Replies with what is known by now, and ends the request. */
void op_sync_finish(struct coordinator *co, struct request *request);

/* Frees what the request owns. */
void op_sync_release(struct request *request);

#endif
