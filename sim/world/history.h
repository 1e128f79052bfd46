/* The history: every request that a simulated client made, and what became of it. What the
 * checkers judge. */
#ifndef RD_SIM_WORLD_HISTORY_H
#define RD_SIM_WORLD_HISTORY_H

#include "replication/node/node_testing.h"

#define HISTORY_NOTED_KEYS 4

/* What seeds the random choices of a command on a key: as in struct elements. */
struct key_chance {
    uint64_t unique;
    uint32_t seeds;
};

/* A node has computed an op's command. That may happen several times, or on several machines. */
struct computation {
    bool is_in_job;
    uint64_t number; /* among all of the world, from 1 */
    uint32_t node;
    uint64_t at_us;        /* true time */
    uint64_t node_ms;      /* the node's time */
    uint64_t expires_ms;   /* the first expiry among its keys before it; UINT64_MAX: none */
    bool is_unfenced;      /* without an owner */
    uint64_t input_digest; /* commands_input_digest */
    struct blob *reply;    /* owned */
    struct key_chance chances[HISTORY_NOTED_KEYS]; /* of its first keys */
};

/* What stands around the reply of a command when a node gives it. */
enum wrapping { WRAPPED_NOT, WRAPPED_AS_TRANSACTION, WRAPPED_WITH_SCRIPTS };

/* One request. `tag` is its place in the history plus one. */
struct op {
    uint64_t tag;
    enum client_op kind;
    uint32_t node;        /* whom the client asked */
    uint32_t client;      /* who asked; for the workload */
    struct blob *key;     /* owned, as are the others */
    struct blob *others;  /* RMW: the other keys of a transaction, packed; NULL: there are none */
    struct blob *value;   /* WRITE: NULL deletes; RMW: the order */
    struct blob *context; /* the token sent; NULL: none */
    bool with_context;
    const struct op *seen; /* WRITE with a context: the op that was answered with it; NULL: none */
    uint64_t value_id;     /* WRITE: a number that the value begins with; 0: it has none */
    bool monotonic, brief, by_digest;
    struct excerpt_range excerpt;
    bool is_from_memory; /* READ: it was answered by node_open_collection */
    bool wants_token;    /* READ: the context is wanted, as by DYNGET */
    uint32_t r, w;       /* 0: the node's own */
    uint64_t expires_ms;
    uint64_t cursor;   /* SCAN, FLUSH */
    uint32_t count;    /* SCAN */
    bool exact;        /* SCAN: pages may end anywhere */
    bool forced;       /* REMOVE */
    uint32_t losing;   /* REMOVE */
    uint64_t waits_us; /* RMW: as in struct client_request, like the next */
    bool only_reads, resumes;
    uint32_t reserves_ms;
    uint64_t hold;
    uint64_t asked_us; /* true time */

    /* A request that is passed on as it is, and where its reply is moved to. Both are borrowed
     * until it is answered; NULL: there is none. */
    const struct client_request *given;
    struct client_reply *whole_reply;

    /* A real command (commands.h). Whoever asks leaves kind, key and value out. */
    struct blob *command;          /* its words; NULL: the op is a bare request */
    bool is_chained;               /* a read goes to the owner, behind earlier commands */
    bool shuns_replicas;           /* it does so if its node cannot answer it at once */
    uint64_t round;                /* the read round that such a read has waited for; 0: none */
    struct op *next_in_round;      /* of those that wait at its machine */
    bool is_strict;                /* its database was when it was asked; set by the world */
    bool reads_replicas;           /* a read is a CLIENT_READ even there */
    bool is_replayed;              /* the model is to run it with the node's time and chances */
    uint64_t read_ms;              /* READ: the node's time when it computed the reply */
    uint32_t database;             /* of its keys; also of CLIENT_STRICT */
    uint64_t computes_us;          /* a fault: its computation says that it has taken so long, */
    enum rd_err computation_fails; /* or fails with this after it has made its changes */
    uint64_t connection;           /* as in struct client_request */
    bool cancels_successors;       /* likewise */
    bool needs_predecessors;       /* it runs only if all earlier ops of its connection have */
    bool is_abandoned;             /* its client has hung up, and its node may be told */
    uint64_t pipeline;             /* for apps.c; 0: it is not an application's */
    uint64_t repeated_us;          /* when its time began again; 0: it has not */
    uint64_t prolonged_us;         /* of the last world_prolong; 0: there was none */
    enum wrapping wrapping;
    struct blob *order;               /* `value` of an RMW, without the tag */
    struct computation *computations; /* owned; oldest first */
    size_t computation_count, computation_cap;

    bool answered; /* by the node, or because it died */
    uint64_t answered_us;
    enum rd_err err; /* also RD_EREFUSED: nobody listened; RD_ECLOSED: the node died first */
    char text[200];
    bool existed; /* of a deletion */
    uint32_t
        homes; /* of the key, as the node or one of them saw it when it was asked or answered, the least; 0: not known */
    uint32_t node_r; /* the R of its node, when it was asked */
    uint32_t region; /* of those homes and of the node; WORLD_ANY_REGION: the node's has had none */
    bool suspended;  /* the node was, after it had been asked and before it answered */
    bool was_joining;     /* its node was, when it answered: as refusals_note has seen it */
    bool stores_refused;  /* meanwhile, or just before: as refusals_note has seen it */
    bool met_a_slow_disk; /* likewise: the world has slowed or stalled one */
    bool early;           /* the node knew of no founded cluster when it was asked */
    /* READ, WRITE, RMW: how far ahead of true time it can be dated, by the latest time that any
     * node had reached; and how far at least, by the nodes that ran when it began or ended. */
    int64_t most_ahead_ms, least_ahead_ms;
    uint32_t stand_ins;             /* fallbacks among the replicas that its answer rests on */
    uint64_t outages;               /* bit i: machine i has lost power before it had synced it */
    bool discounted;                /* it was acknowledged, until outages_discount */
    uint64_t number;                /* of a count */
    uint64_t next_cursor;           /* of SCAN and FLUSH: 0 at the end */
    struct buf keys;                /* of a SCAN: as in client_reply */
    struct object object;           /* of a read: what came back */
    struct blob *result;            /* of a command or an RMW: its reply; NULL: none */
    struct blob *token;             /* the context that came back; NULL: none */
    struct replica_report *reports; /* of DYNREPLICAS; owned */
    size_t report_count;
};

/* True if some node has computed it without an owner. */
static inline bool op_ran_unfenced(const struct op *op) {
    for (size_t i = 0; i < op->computation_count; i++) {
        if (op->computations[i].is_unfenced) {
            return true;
        }
    }
    return false;
}

/* A node has run a plain SET or DEL without an owner. It is not known for which op. */
struct unfenced_put {
    struct blob *key; /* owned */
    uint64_t at_us;   /* true time */
};

struct history {
    struct op **ops; /* owned, each too: an op keeps its place in memory */
    size_t count, cap;
    size_t open;                        /* not yet answered */
    struct unfenced_put *unfenced_puts; /* owned; oldest first */
    size_t unfenced_put_count, unfenced_put_cap;
};

/* Frees all; a zeroed struct is an empty history. */
void history_free(struct history *history);

/* Notes an unfenced_put; copies the key. */
void history_add_unfenced_put(struct history *history, struct resp_slice key, uint64_t now_us);

/* Adds a copy of `request`, taking references of its own to its blobs, and returns it. */
struct op *history_add(struct history *history, const struct op *request, uint64_t now_us);

/* The op with that tag; asserts that there is one. */
struct op *history_op(const struct history *history, uint64_t tag);

/* Takes the op's key at `*at` (0 at first), and moves behind it. False: there is none left. The
 * keys come sorted, and are borrowed. */
bool history_next_key(const struct op *op, size_t *at, struct resp_slice *out);

/* Notes the answer: takes what `reply` holds and leaves it empty. Asserts that the op had none
 * before. */
void history_answer(struct history *history, struct op *op, struct client_reply *reply,
                    uint64_t now_us);

/* Appends what the client asks, such as "SET k v1". */
void history_text_request(const struct op *op, struct buf *out);

/* Appends what it was answered, such as "{v1 v2}" or "ok". */
void history_text_answer(const struct op *op, struct buf *out);

/* Notes that there will be no answer, because of `err`. */
void history_break(struct history *history, struct op *op, enum rd_err err, uint64_t now_us);

#endif
