/* Executes a command whose keys are of several slots, which have no step in common: RENAME, COPY,
 * BITOP, LCS, MSETNX, JSON.MSET and their kin. The server and the simulator's clients both run it.
 *
 * The keys are read, the command's own function runs on their values, and what it has changed is
 * written. A step begins when all requests of the one before have been answered.
 *
 *   INTERVAL --> RESERVE --> READ --> the function --> WRITE_FIRST --> WRITE --> REMOVE
 *      ^                                                                 |         |
 *      +------------ a flush has come, or the guarded key has changed ---+---------+
 *
 * 1. A key whose value is used and then replaced is *guarded*: the source of a RENAME, or a target
 *    of BITOP that is also a source. It is written or removed only if it is still the version that
 *    was read. Otherwise the command begins again.
 * 2. A guarded key is reserved at its owner (owner/leases/reservation.h), so that commands wait
 *    and the first attempt succeeds. Rule 1 does not rely on that. The target of a RENAME is
 *    reserved first if its name sorts first, so no two commands wait for each other.
 * 3. Plain SETs and other regions do not wait for a reservation, and may never pause. Where they
 *    can write, the last attempt acts as a concurrent SET or DEL would, while the key is reserved.
 *    Not so with a counter, all of which would stay.
 * 4. A RENAME writes its target before it removes its source, so a failure loses nothing. A later
 *    attempt replaces that copy only if it is unchanged. If it is not, both keys stay and the
 *    client is told. So no write is in both keys after a success.
 * 5. If each key's write depends only on what that key holds, the command is *split*: each owner
 *    runs it for its own key. With a condition, as in MSETNX, the lowest key goes first. So of two
 *    clients with the same keys one writes all, and one none.
 * 6. What was read before a flush is not written after it. So the target's owner is first asked for
 *    its interval between flushes (owner/leases/hold.h), and writes only within that. Commands
 *    within the sharded database save that round trip, since a flush there waits for them. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_CROSS_SLOT_H
#define RD_EXEC_TABLE_TRANSACTIONS_CROSS_SLOT_H

#include "exec/table/transactions/cross_key.h"

struct command;
struct node;

/* What is to be done, and with which node. All is borrowed until cross_slot_free. */
struct cross_slot_args {
    const struct command *row;
    const struct resp_slice *argv; /* checked; keys have their stored names, of any databases */
    size_t argc;
    uint64_t max_bytes; /* proto-max-bulk-len */
    /* As in struct client_request: of the client, and for the first two keys if these may be
     * reserved. The latter differ, and no other request in flight has them. */
    uint64_t connection, own_connections[2];
    bool heeds_flushes; /* rule 6; the port then takes a CLIENT_HOLD */
    const struct node *node;
    struct cross_port port; /* its first three fields */
};

enum cross_slot_outcome {
    CROSS_SLOT_OPEN,      /* requests are in flight */
    CROSS_SLOT_DONE,      /* there is a reply, which may be an error of the command */
    CROSS_SLOT_NO_STRING, /* a collection changes its slot only with its database */
    CROSS_SLOT_FAILED,    /* nothing was written, unless the error is RD_EUNKNOWN */
    CROSS_SLOT_IN_BOTH    /* a RENAME's target has a copy, and its source may still be there */
};

enum cross_slot_step {
    CROSS_SLOT_INTERVAL,
    CROSS_SLOT_RESERVE,
    CROSS_SLOT_READ,
    CROSS_SLOT_WRITE_FIRST,
    CROSS_SLOT_WRITE,
    CROSS_SLOT_REMOVE
};

/* How a command uses its keys. */
enum cross_slot_form {
    CROSS_SLOT_COMBINES,    /* reads its sources, and may write its first key: BITOP, LCS */
    CROSS_SLOT_COPIES,      /* gives the first key's value to the second: COPY, RENAME */
    CROSS_SLOT_SETS,        /* writes all, and reads none: MSETEX */
    CROSS_SLOT_SETS_IF,     /* reads all, and is then split: MSETNX */
    CROSS_SLOT_ON_DOCUMENTS /* is split at once */
};

struct cross_slot {
    enum cross_slot_outcome outcome;
    enum cross_slot_step step;
    enum cross_slot_form form;
    unsigned attempts;
    struct cross_key *keys; /* owned; in the order of the arguments */
    uint32_t key_count;
    uint32_t written; /* keys that were, or may have been */
    bool has_deleted; /* a key that existed, but for the source of a RENAME */
    struct buf reply; /* DONE */
    enum rd_err err;  /* FAILED, IN_BOTH; like the sentence in `text` */
    char text[2 * sizeof(((struct client_reply *)0)->text)];
    /* The rest is private. */
    struct cross_slot_args args;
    struct cross_key **queue;        /* owned: the keys of this step, */
    uint32_t queued, sent, answered; /* and how far it has got with them */
    uint32_t refused;                /* of the answers: a key has changed, or a part has failed */
    uint64_t read_bytes;
    uint64_t now_ms;
    unsigned flushes;           /* that its target has met, or changes of that key's owner */
    bool is_overtaken;          /* by one of these, and so the write has not run */
    bool is_guarded;            /* the first key is (rule 1), */
    bool is_bypassed;           /* writes may pass its reservation, */
    uint64_t reserved_until_ms; /* which lasts about so long; wall time */
    struct buf context;         /* of that key, if rule 3 applies; else empty */
    struct cross_value copy;    /* what the target has been given (rule 4) */
};

/* True if owners run the command itself (rule 5), and so know its keyspace events. */
static inline bool cross_slot_is_split(const struct cross_slot *run) {
    return run->form == CROSS_SLOT_SETS_IF || run->form == CROSS_SLOT_ON_DOCUMENTS;
}

/* Begins `*run` (overwritten). It may end at once. `now_ms`: the node's wall time. */
void cross_slot_begin(struct cross_slot *run, const struct cross_slot_args *args, uint64_t now_ms);

/* Goes on with the answer about key number `index`; its object may be changed. */
void cross_slot_on_reply(struct cross_slot *run, uint32_t index, struct client_reply *reply,
                         uint64_t now_ms);

/* Applies rule 6 from now on. A command that has not begun to write then reads again. */
void cross_slot_heed_flushes(struct cross_slot *run);

/* Frees what it owns. If it is still open, its reservations last until their time is over. */
void cross_slot_free(struct cross_slot *run);

#endif
