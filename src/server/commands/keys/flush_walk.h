/* Lists keys, or deletes them one by one, for a flush that does not truncate their database.
 *
 * A walk has *pieces*: a whole database, or a quarter of the slots for scattered keys. A few
 * *lanes* each take one piece after the other, page by page, so that one page is read while another
 * is written. replication/requests/scan/op_flush.h says what a page deletes. */
#ifndef RD_SERVER_COMMANDS_KEYS_FLUSH_WALK_H
#define RD_SERVER_COMMANDS_KEYS_FLUSH_WALK_H

#include "replication/core/client_op.h"

#define FLUSH_WALK_LANES 4

struct call;

/* What a walk has found, or done, in one database. Zeroed: nothing. */
struct flush_finds {
    struct buf keys; /* owned: as client_reply_add_key packs them */
    size_t key_count;
    bool is_unfit;    /* for one DEL: they are too many, too large, or not all at the owner */
    bool has_deleted; /* or may have */
};

/* The first four are as in a client_request. */
struct flush_piece {
    uint32_t database, spread_of;
    bool all_databases;
    uint64_t hold;
    struct flush_finds *finds; /* borrowed until the walk has ended */
    bool only_lists;
    bool only_own_slots; /* those that this node is master of */
    uint16_t first_slot, last_slot;
};

struct flush_lane {
    struct flush_piece piece;
    uint64_t cursor;
    uint16_t last_slot;     /* of the page at hand */
    struct blob *after_key; /* a reference, or NULL */
    unsigned failures;      /* of the page at hand */
};

/* What a flush has done so far. */
struct flush_outcome {
    unsigned open; /* requests */
    uint64_t deleted;
    bool may_have_deleted; /* more than these */
    enum rd_err err;       /* the first that was final; then nothing more is asked */
    char text[sizeof(((struct client_reply *)0)->text)];
};

/* Zeroed but for the first, which is borrowed: it has no pieces. */
struct flush_walk {
    struct flush_outcome *outcome;
    struct buf pieces; /* that no lane has taken yet */
    uint64_t row_kb;   /* of all keys that it has listed */
    struct flush_lane lanes[FLUSH_WALK_LANES];
};

/* Notes an error, unless there is one already. `text` NULL: its usual one. */
void flush_outcome_fail(struct flush_outcome *outcome, enum rd_err err, const char *text);

/* Submits a request, and counts it as open, unless the flush has failed. */
void flush_outcome_ask(struct flush_outcome *outcome, struct call *call, uint32_t part,
                       struct client_request *request);

/* Adds a whole database, whose hold the pages renew. The slots in `piece` do not matter. */
void flush_walk_add_whole(struct flush_walk *walk, struct flush_piece piece);

/* The same for scattered keys. */
void flush_walk_add_scattered(struct flush_walk *walk, struct flush_piece piece);

/* Asks for the first pages. The walk has ended when no request is open. */
void flush_walk_begin(struct flush_walk *walk, struct call *call);

/* Takes the reply to a page, whose part is `lane`, and asks for the next. */
void flush_walk_take(struct flush_walk *walk, struct call *call, uint32_t lane,
                     const struct client_reply *reply);

/* So many keys one DEL may have, by the memory of this machine. */
uint64_t flush_most_listed_keys(const struct call *call);

/* Submits one DEL of all keys of `finds`, which has some, as flush_outcome_ask does. It runs only
 * if `hold` has lasted. */
void flush_finds_delete(const struct flush_finds *finds, uint64_t hold,
                        struct flush_outcome *outcome, struct call *call, uint32_t part);

/* Reads from the reply to that how many keys have existed. False: it is an error. */
bool flush_count_deleted(const struct client_reply *reply, uint64_t *out);

/* Frees what it owns. */
void flush_walk_free(struct flush_walk *walk);

#endif
