/* A transaction (op_multi.h) on keys of which some are large collections (values/large.h).
 *
 * Each page that is needed becomes one more leg of the transaction. Pages are only ever taken by
 * somebody who has the turn of their collection's key, so nobody waits for them. A command on one
 * key that turns out to be large becomes such a transaction, together with all that share its
 * turn.
 *
 * Head and pages must be of one moment, but each is read on its own. So all of them are read again
 * whenever pages have been added. If that brings nothing that was not known before, they are what
 * the homes together had when that reading began. Mostly the own copies are current, and then one
 * reading is enough: which pages are needed is first guessed from the own head and root.
 *
 * A conditional write (op_conditional.h) hears one other home. So it is computed as if all were
 * missing, which is always safe, and given up where that would leave something in doubt. But once
 * all homes have taken it they have all had its head, and the next write may remove anchors.
 *
 * This is one attempt to compute it. Nothing of it outlives the step. */
#ifndef RD_REPLICATION_REQUESTS_OP_LARGE_H
#define RD_REPLICATION_REQUESTS_OP_LARGE_H

#include "base/buf.h"
#include "replication/core/rmw_port.h"

struct coordinator;
struct large;
struct request;

/* What one attempt has learnt about a key for the next. Part of its leg; begins zeroed. */
struct large_turn {
    bool overflows;  /* it has no pages yet, and needs some */
    bool all;        /* a command looks at all its elements */
    bool surveys;    /* its summaries are not to be believed (rule 6 in large.h) */
    uint64_t unique; /* so that each attempt draws the same by chance; 0: there was none */
    uint64_t loaded; /* so many members have been read into its ranking */
    size_t wave;     /* see page_wave_size */
};

#define LARGE_HEADS_KEPT 64 /* a power of two */

/* A head that all homes have just had. The coordinator keeps some, by key. Zeroed: none. */
struct agreed_head {
    uint64_t name; /* made of the key and the checksum of the row */
    uint64_t until_us;
};

struct large_attempt {
    struct request *const *legs; /* borrowed: the keys that were named, then pages */
    struct rmw_place *places;    /* borrowed: one for each, from op_rmw_fill_place */
    size_t named, count;
    uint64_t stamp;   /* the newest of all that was read */
    uint8_t sweeps;   /* the kind whose dead elements are removed in the place of a command; or 0 */
    bool hinted;      /* a hint may still bring anchors or pages, */
    bool fears_hints; /* and only therefore has a key kept its anchors */
    bool torn;        /* the objects kept changing while they were read */
    bool unasked;     /* they are the own copies, and no other home has been asked */
    bool may_trust;   /* one key is named, and nothing casts doubt on its summaries so far */
    bool needs_homes; /* the result is worth less without all homes (large_needs_all_homes) */
    bool again;       /* it has to be computed again: at once, or when these have been read: */
    struct buf keys;  /* of pages, as client_reply_add_key packs them */
    size_t key_count;
    uint64_t page_bytes;   /* of those that have been read */
    bool descends;         /* these will name more pages, which the own copies can tell */
    struct large **larges; /* private: for each named key, or NULL; NULL: none is large */
};

/* True if the turn of one key has to become a transaction: because of what it has read, and
 * because of what it has computed. */
bool op_large_is_there(const struct coordinator *co, const struct request *head);
bool op_large_is_needed(const struct coordinator *co, const struct request *head);

/* Before the order is computed: the places of large keys get the elements that commands see. If
 * `again` is set afterwards, it is not to be computed yet. Errors: RD_ENOMEM, RD_ETOOLARGE. */
enum rd_err op_large_open(struct coordinator *co, struct large_attempt *attempt);

/* After it, with its error: gives the places their own elements back, with the changes in them.
 * Returns the error that counts; with `again` that is none. RD_ELOADING: the order of a sorted set
 * is needed, and this request has read its share of that. */
enum rd_err op_large_close(struct coordinator *co, struct large_attempt *attempt, enum rd_err err);

/* Then: if it is about very many elements, lets deadlines allow for that, and returns true. */
bool op_large_count_bulk(struct coordinator *co, const struct large_attempt *attempt);

/* About how long the attempt has taken; 0: not long. */
uint64_t op_large_busy_us(const struct large_attempt *attempt);

/* True if it wants more pages, and has as many bytes of them as it may have (page_waves.h). A turn
 * that `is_shared` may have less, so that one of its commands can go on alone. */
bool op_large_is_overladen(const struct coordinator *co, const struct large_attempt *attempt,
                           bool is_shared);

/* The sentence for a client about an error that has to do with pages, or NULL. `*err` becomes the
 * error that the client gets. */
const char *op_large_explain(enum rd_err *err);

/* Frees what it owns, when the objects have been made. */
void op_large_free(struct large_attempt *attempt);

/* All other homes have taken the conditional write of `leg`, and this node has stored it. */
void op_large_agreed(struct coordinator *co, const struct request *leg);

/* An object of an old disk or a backup is merged here. If it is a part of a large collection, the
 * other parts may come later: for some minutes nothing is concluded from their absence. */
void op_large_adopts(struct coordinator *co, const struct request *head);

/* The request of a sweep (op_sweep.h) ends. Unless it went `well` the key is swept again. */
void op_large_swept(struct coordinator *co, const struct request *request, bool well);

#endif
