/* Writes on their way in: where the path of each of them begins.
 *
 *   a client's write --write_queue_add--a plain SET, at a home--> WAITING
 *                          |                                        | write_queue_run
 *                          |                                        v
 *                          |                     this is the only home, and memory has the row?
 *                          |                         |                       | yes
 *                          |                         | no                    v
 *                          +--any other write-----> write_begin,          replica_put, the reply
 *                                                   op_write_start
 *
 *   a peer's WRITE --write_queue_add_peer--> WAITING --write_queue_run--> replica_take, its answer
 *
 * Those that wait do so for others of their kind, so that memory brings all their rows at once: up
 * to WRITE_QUEUE_MAX, and no longer than until something else happens or the turn ends. To
 * everybody else it is as if they had come that much later. Only the delta of a collection may
 * then go on waiting, for the disk.
 *
 * A write that has nobody to wait for but this node's disk makes no request. It is the same write
 * with those steps left out that are about others: the new object is made by new_object_make, as in
 * op_write.c, and takes the place of the old one. In a cluster of one node a SET that
 * cannot go that way becomes a command, so that no later one of its connection overtakes it.
 */
#ifndef RD_REPLICATION_REQUESTS_WRITE_WRITE_QUEUE_H
#define RD_REPLICATION_REQUESTS_WRITE_WRITE_QUEUE_H

#include "replication/replica/replica.h"
#include "replication/requests/write/forwarded.h"

struct abandoned;
struct client_request;
struct coordinator;

#define WRITE_QUEUE_MAX 16 /* of each kind */

/* A client's plain SET. */
struct waiting_write {
    uint64_t tag, since_us, expires_ms;
    struct blob *key, *value; /* references */
    uint64_t connection;
    uint32_t w;
    uint16_t slot;
    bool alone; /* there is no other home */
};

/* A peer's write to this node's own copy. */
struct arrived_write {
    struct asker asker;
    struct blob *key, *row; /* references; `row`: the object as it was sent */
    struct object sent;     /* the same; owned */
    uint16_t slot;
};

struct write_queue {
    struct coordinator *co; /* borrowed */
    uint32_t waiting_count, arrived_count;
    struct waiting_write waiting[WRITE_QUEUE_MAX];
    struct arrived_write arrived[WRITE_QUEUE_MAX];
    struct forwarded forwarded;
};

/* Starts empty. */
void write_queue_init(struct write_queue *queue, struct coordinator *co);

/* Frees what waits; nobody is answered. */
void write_queue_free(struct write_queue *queue);

/* Takes a client's CLIENT_WRITE, which is answered in this step or a later one. What
 * came before it has been carried out when it is. */
void write_queue_add(struct write_queue *queue, const struct client_request *client);

/* Takes a peer's write of `sent` (taken over, also on error), whose encoding is `row`, to this
 * node's own copy of `key`. Error: RD_ENOMEM,
 * and `asker` is to be told. */
enum rd_err write_queue_add_peer(struct write_queue *queue, struct resp_slice key,
                                 struct resp_slice row, struct object *sent,
                                 const struct asker *asker);

/* Carries out what clients have written, or all. To be called before anything else is done that
 * could see a difference. */
void write_queue_run_clients(struct write_queue *queue);
void write_queue_run(struct write_queue *queue);

/* Fails the waiting writes whose clients have gone, and those whose time is up. */
void write_queue_abandon(struct write_queue *queue, const struct abandoned *abandoned);

/* The replica has stored a client's write that made no request, or has not: answers the client. */
void write_queue_stored(struct write_queue *queue, uint64_t tag, enum rd_err err);

/* Tells a peer that its write was not stored; nobody, if it wants no answer. */
void write_queue_refuse(const struct write_queue *queue, const struct asker *asker,
                        enum rd_err err);

/* True if a client's write of this slot waits. */
static inline bool write_queue_has_slot(const struct write_queue *queue, uint16_t slot) {
    for (uint32_t i = 0; i < queue->waiting_count; i++)
        if (queue->waiting[i].slot == slot)
            return true;
    return false;
}

/* True if nothing waits. */
static inline bool write_queue_is_empty(const struct write_queue *queue) {
    return queue->waiting_count + queue->arrived_count == 0;
}

#endif
