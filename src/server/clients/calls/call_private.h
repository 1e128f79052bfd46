/* What call.c, call_schedule.c and call_answers.c share. Commands use call.h. */
#ifndef RD_SERVER_CLIENTS_CALLS_CALL_PRIVATE_H
#define RD_SERVER_CLIENTS_CALLS_CALL_PRIVATE_H

#include "server/clients/client_types.h"

/* A read that is to be made once more. */
struct put_off {
    struct put_off *next;
    struct blob *key; /* a reference */
    uint32_t part;
};

/* Frees the first of call->put_off. */
void call_drop_first_put_off(struct call *call);

/* Frees what the command's function has left in call->state. */
void call_release_state(struct call *call);

/* Frees the kept arguments of a call that has a connection, and no longer needs them. */
void call_drop_args(struct call *call);

/* Frees a call that has ended, and keeps its memory for the next one. */
void call_recycle(struct call *call);

/* Ends the reply and notes what it was. A reply for which there is no memory closes the connection,
 * since the client could not tell which reply is missing. */
void call_end_reply(struct call *call);

/* The connection has `bytes` in memory for the call from now on. */
static inline void call_hold_bytes(struct call *call, size_t bytes) {
    call->client->held_bytes += bytes - call->held_bytes;
    call->held_bytes = bytes;
}

/* The next reply is expected to be as long as the longest of the last few. How short the small ones
 * are does not matter. */
static inline void call_note_reply_bytes(struct client *client, size_t bytes) {
    const size_t expected = client->expected_bytes;
    if (bytes > expected) {
        client->expected_bytes = bytes;
    } else if (expected > CLIENT_MAX_UNSENT_BYTES / CLIENT_MAX_IN_FLIGHT / 2) {
        client->expected_bytes = expected - (expected - bytes) / 4;
    }
}

/* A function of the running call has returned `progress`: ends the call, or has it await answers
 * unless it has parked itself. call_run_ready must follow. */
void call_returned(struct call *call, enum call_progress progress);

#endif
