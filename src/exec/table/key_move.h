/* Moves or copies a key to another slot: MOVE, COPY, RENAME and RENAMENX. It takes several
 * requests to a node, since two slots have no step in common. The server and the simulator's
 * clients both run this code.
 *
 *   RESERVE --> READ --> EXPIRY --> DUMP --> WRITE --> REMOVE
 *      ^          (only a large collection)              |
 *      +------------- the source has changed ------------+
 *
 * 1. The target is written before the source is removed. So a failure in between loses nothing.
 * 2. The source is removed only if it is still the version that was copied. Otherwise the next
 *    attempt replaces the copy, if that is unchanged. If it is not, both keys stay and the client
 *    is told. So no write is in both keys after a success.
 * 3. The source is reserved at its owner (owner/execution/reservation.h), so that commands wait and
 *    the first attempt succeeds. Rules 1 and 2 do not rely on that.
 * 4. A target whose name sorts before the source's is reserved first. So no two moves wait for each
 *    other.
 * 5. Plain SETs and other regions do not wait for a reservation, and may never pause. Where they
 *    can write, the last attempt removes what it has read instead, as a concurrent DEL would. Not
 *    so with a counter, all of which would stay. */
#ifndef RD_EXEC_TABLE_KEY_MOVE_H
#define RD_EXEC_TABLE_KEY_MOVE_H

#include "replication/core/client_op.h"

struct node;

/* What is to be done, and with which node. All is borrowed until key_move_free. */
struct key_move_args {
    struct resp_slice source, target; /* stored names, of different slots */
    bool removes;                     /* the source goes */
    bool only_new;                    /* a target that exists stays as it is */
    bool only_strings;                /* a collection is refused */
    /* As in struct client_request. They differ, and no other request in flight has them. */
    uint64_t source_connection, target_connection;
    const struct node *node;
    /* Gives the node a request, which it borrows. The answer comes later, to key_move_on_reply;
     * CLIENT_CONTINUE has none. Error: RD_ENOMEM, nothing was sent. */
    enum rd_err (*submit)(void *arg, struct client_request *request);
    void *arg;
};

enum key_move_outcome {
    KEY_MOVE_OPEN, /* a request is in flight */
    KEY_MOVE_DONE,
    KEY_MOVE_NO_SOURCE,     /* this and the next two have written nothing */
    KEY_MOVE_TARGET_EXISTS, /* only_new */
    KEY_MOVE_NO_STRING,     /* only_strings */
    KEY_MOVE_FAILED,        /* the source stays; after RD_EUNKNOWN the target may have a copy */
    KEY_MOVE_IN_BOTH        /* the target has a copy, and the source may still be there */
};

/* The request in flight. */
enum key_move_step {
    KEY_MOVE_RESERVE,
    KEY_MOVE_READ,
    KEY_MOVE_EXPIRY,
    KEY_MOVE_DUMP,
    KEY_MOVE_WRITE,
    KEY_MOVE_REMOVE
};

/* What a key holds. */
struct key_move_value {
    struct blob *bytes;  /* a reference: a string, or what DUMP replies; NULL: nothing */
    bool is_dump;        /* the latter */
    uint64_t expires_ms; /* wall time; 0: never */
};

/* The source or the target. */
struct key_move_side {
    struct resp_slice key;
    uint64_t connection;
    bool is_reserved;
    uint64_t version; /* as for transaction_watch; of `value` */
    struct key_move_value value;
};

struct key_move {
    enum key_move_outcome outcome;
    enum key_move_step step;
    enum rd_err err; /* FAILED, IN_BOTH; like the sentence in `text` */
    char text[sizeof(((struct client_reply *)0)->text)];
    /* The rest is private. */
    struct key_move_args args;
    struct key_move_side source, target;
    struct key_move_side *asked; /* whose key the request in flight is about */
    struct key_move_value copy;  /* what the target has been given */
    struct buf context;          /* of the source, for rule 5; else empty */
    bool is_bypassed;            /* writes of the source may pass its reservation */
    unsigned attempts;
    uint32_t lease_ms;          /* of reservations */
    uint64_t reserved_until_ms; /* of the source, about; wall time */
};

/* Begins `*move` (overwritten), which must stay in its place. It may end at once. */
void key_move_begin(struct key_move *move, const struct key_move_args *args);

/* Goes on with the answer to the request in flight; its object may be changed. `now_ms`: the node's
 * wall time. */
void key_move_on_reply(struct key_move *move, struct client_reply *reply, uint64_t now_ms);

/* Frees what it owns. If it is still open, its reservations last until their time is over. */
void key_move_free(struct key_move *move);

#endif
