/* What op_multi.c, which moves a transaction from state to state, shares with op_multi_step.c,
 * which computes and writes it. */
#ifndef RD_REPLICATION_REQUESTS_OP_MULTI_PRIVATE_H
#define RD_REPLICATION_REQUESTS_OP_MULTI_PRIVATE_H

#include "replication/requests/coordinator.h"
#include "replication/requests/op_multi.h"

enum multi_state { MULTI_TURNS, MULTI_READING, MULTI_GATHERING, MULTI_SEARCHING, MULTI_WRITING };

struct multi {
    struct request *parent;
    struct multi *next_due;
    enum multi_state state;
    bool due;       /* it is in the list of those that op_multi_settle looks at */
    bool out;       /* something was written */
    uint32_t here;  /* so many legs have come to the end of the state */
    uint32_t looks; /* after the last round */
    uint32_t round; /* so many times it was written */
    uint64_t stamp; /* see op_multi_stamp */
    struct buf reply;
    enum rd_err err; /* of a leg that has ended */
    char text[sizeof(((struct client_reply *)0)->text)];
    const char *why;     /* what an RD_ETOOLARGE of the last attempt means; NULL: nothing special */
    bool single;         /* the order is about one key: see op_multi_take_over */
    size_t named, count; /* legs: of the keys of the order; and with pages (op_large.h) */
    bool is_large;       /* a key has pages, or is to get some */
    bool is_bulk;        /* computing it costs more than reading the homes */
    bool guesses;        /* the own copies tell the pages, before the homes are read */
    bool unasked;        /* they also give the result, which is written conditionally */
    bool foreseen;       /* its first pages are likely to be all that it needs (first_pages.h) */
    bool may_trust;      /* see large_attempt */
    bool unannounced;    /* as in struct rmw */
    bool has_asked;      /* the other homes have been asked: from now on they are read */
    uint32_t readings;   /* since pages were last added */
    uint64_t digest;     /* of all that was known before the last one */
    struct request **legs; /* owned array, in the order of the keys; NULL: it has ended */
};

/* True if some of its legs are pages. */
static inline bool multi_has_pages(const struct multi *multi) {
    return multi->count > multi->named;
}

/* Begins a state: no leg has come to its end, but in MULTI_TURNS all that there are so far. */
void multi_enter(struct multi *multi, enum multi_state state);

/* Adds a leg for each of these pages, and lines them up. May end the transaction. */
void multi_add_pages(struct coordinator *co, struct multi *multi, const struct buf *keys);

/* If so many keys and pages take long, gives the transaction the time for them, like a large value,
 * tells who has forwarded it, and returns true. A later home replica adds none: the others would
 * not know that they must hold back their conditional writes for longer (op_conditional.h). */
bool multi_allow_time(struct coordinator *co, const struct multi *multi, size_t objects);

/* Asks the homes about all legs, and keeps what is known. */
void multi_read_again(struct coordinator *co, struct multi *multi);

/* These end the transaction. The first answers, and legs that were written in the last round wait
 * for late answers. The second gives that error, or RD_EUNKNOWN if something has been written. The
 * third is for a round that has written nothing, and finds the words itself. */
void multi_succeed(struct coordinator *co, struct multi *multi);
void multi_fail(struct coordinator *co, struct multi *multi, enum rd_err err, const char *text);
void multi_fail_clean(struct coordinator *co, struct multi *multi, enum rd_err err);

/* Nothing was written, and a home is back: the transaction is computed there. */
void multi_hand_over(struct coordinator *co, struct multi *multi);

#endif
