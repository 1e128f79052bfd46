/* DYNREPLICAS: what each home of a key holds, asked of all of them, with those that do not answer shown as such; and, behind them, what
 * healthy fallbacks keep of it as a hint, if they do. */
#ifndef RD_REPLICATION_REQUESTS_OP_REPORT_H
#define RD_REPLICATION_REQUESTS_OP_REPORT_H

#include "replication/requests/op_read.h"

struct client_reply;
struct client_request;

#define REPORT_MAX_NODES (3 * PREFLIST_MAX_N)

struct op_report {
    struct client_reply *reply; /* filled line by line; owned */
    struct object merged;       /* of all answers */
    struct object goal;         /* as in struct client_request; empty: there is none */
    uint32_t w;
    uint16_t members[REPORT_MAX_NODES]; /* as the lines of the reply: homes, then fallbacks */
    uint8_t home_count, count, awaited;
    bool all_asked;
    bool by_digest;                   /* see op_read.h. Lines may then lack siblings and clock */
    uint64_t withheld;                /* as in struct op_read */
    const struct replica_report *own; /* in `reply`: what the node itself holds, if it is a home */
};

/* Starts. May end the request at once. */
void op_report_start(struct coordinator *co, struct request *request,
                     const struct client_request *client);

/* Makes the empty `*out` a copy of the client's goal, if it has one and there is memory. */
void op_report_copy_goal(const struct client_request *client, struct object *out);

/* True if there is a goal, and `object` includes it. */
static inline bool op_report_meets(const struct object *goal, const struct object *object) {
    return !object_is_empty(goal) && object_includes(object, goal);
}

/* Asks `member` what it holds of the key of any request: as a home, or else as a hint. It need not
 * send an object that has `digest` (0: none is known). True if an answer may come. */
bool op_report_ask(struct coordinator *co, struct request *request, uint16_t member, bool home,
                   uint64_t digest, bool by_digest);

/* A replica has answered. */
void op_report_answer(struct coordinator *co, struct request *request,
                      const struct read_answer *answer);

/* A member lost a link. */
void op_report_lost(struct coordinator *co, struct request *request, uint16_t member);

/* The deadline has passed: replies with what came. */
void op_report_expired(struct coordinator *co, struct request *request);

/* Frees what a report owns. */
void op_report_release(struct request *request);

/* Asserts the invariants of one that has been started: somebody is awaited. */
void op_report_check(const struct request *request);

#endif
