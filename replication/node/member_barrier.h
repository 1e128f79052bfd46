/* A change for which all members take the same steps, and the clients that wait for it.
 *
 * Each member says a step over all its links, behind all that it has sent. It says it of a *state*:
 * a hash of the change, and of who is a member. So steps are taken again when either changes. */
#ifndef RD_REPLICATION_NODE_MEMBER_BARRIER_H
#define RD_REPLICATION_NODE_MEMBER_BARRIER_H

#include "replication/requests/common/coordinator.h"

struct barrier_asker {
    struct barrier_asker *next;
    uint64_t tag;
    enum client_op op;
    uint32_t database;
    struct buf others;          /* of its request */
    uint64_t since_us, next_us; /* monotonic: when it came, and before when it begins no attempt */
    unsigned attempts;
};

/* Zeroed but for the first two. */
struct member_barrier {
    struct coordinator *co; /* borrowed */
    enum link_barrier kind;
    struct barrier_asker *askers; /* list, owned */
    uint64_t
        drained[RING_MAX_MEMBERS]; /* by member: the state of which it has said its last step */
};

/* The state of the change that these bytes describe. Never 0. */
uint64_t member_barrier_state(const struct member_barrier *barrier, const void *change, size_t len);

/* Sends the frame with a step over all links. */
void member_barrier_say(const struct member_barrier *barrier, const struct wire_msg *msg);

/* True if all members are in reach, and each link has brought that step or a later one. */
bool member_barrier_has_heard(const struct member_barrier *barrier, struct link_step step);

/* True if all other members have said the last step of `state`. */
bool member_barrier_is_drained(const struct member_barrier *barrier, uint64_t state);

/* The first member that is not healthy; or MEMBER_NONE. */
uint16_t member_barrier_find_offline(const struct member_barrier *barrier);

/* Lets the client wait. Without memory it is answered with an error. */
void member_barrier_add(struct member_barrier *barrier, const struct client_request *client);

/* Calls `serve` for each waiting client, the oldest first. It returns true if it has answered. */
void member_barrier_serve(struct member_barrier *barrier,
                          bool (*serve)(void *arg, struct barrier_asker *asker), void *arg);

/* If a member is not healthy: answers with an error that names it, and returns true. */
bool member_barrier_refuses(const struct member_barrier *barrier,
                            const struct barrier_asker *asker);

/* Frees all; nobody is answered. */
void member_barrier_free(struct member_barrier *barrier);

#endif
