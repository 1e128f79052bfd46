/* Writes on their way to the home replicas in other regions. Nobody waits for them.
 *
 * Each far replica is sent a plain write, like a near one. For one that is not healthy, refuses, or
 * does not answer in time, this node keeps a hint. What a crash or max-hints loses is left to
 * anti-entropy. A far write is a request that counts as answered, so it gives way to clients when
 * the table is full. Keys of strict databases have no far replicas. */
#ifndef RD_REPLICATION_REQUESTS_COMMON_FAR_WRITE_H
#define RD_REPLICATION_REQUESTS_COMMON_FAR_WRITE_H

#include "replication/requests/common/coordinator.h"

/* All is borrowed. */
struct far_write {
    struct blob *key;
    struct blob *row; /* an object that can be merged */
    struct blob
        *delta; /* is tried first: of a string (object_patch.h), or of a collection; or NULL */
    uint64_t together; /* as in together_mark; 0: it travels alone */
};

/* Sends it to the far home replicas of its key, if there are any. Returns whether there are. */
bool far_write_send(struct coordinator *co, const struct far_write *write);

/* The same of an object (borrowed). */
void far_write_object(struct coordinator *co, struct blob *key, const struct object *object);

/* When the oldest write was sent that `member` has not acknowledged, in monotonic us; 0: there is
 * none. O(requests). */
uint64_t far_write_oldest_us(const struct coordinator *co, uint16_t member);

/* The functions of struct request_row. */
void far_write_answer(struct coordinator *co, struct request *request,
                      const struct write_answer *answer);

/* `member` is not going to answer. */
void far_write_lost(struct coordinator *co, struct request *request, uint16_t member);

/* Its time is over. */
void far_write_expired(struct coordinator *co, struct request *request);

/* Keeps a hint for those that have not acknowledged, and ends the request. */
void far_write_end(struct coordinator *co, struct request *request);

/* Frees what the request owns. */
void far_write_release(struct request *request);

#endif
