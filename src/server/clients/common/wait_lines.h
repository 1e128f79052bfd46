/* Who waits for which key, at this node: a line for each key and type, with those who wait for it,
 * the oldest first. One that waits for several keys stands in several lines.
 *
 * This is only the order: who tries when, and what comes of it, is blocking.h's.
 *
 * A line is *covered* while a home of its key knows that somebody waits here, and will say when
 * there is something (replication/requests/common/awaited.h): then nobody in it need ask. When that
 * has been said the line is *due*, until the one who is to look after it has got round to that.
 */
#ifndef RD_SERVER_CLIENTS_COMMON_WAIT_LINES_H
#define RD_SERVER_CLIENTS_COMMON_WAIT_LINES_H

#include <stddef.h>
#include <stdint.h>

#include <uthash.h>

#include "replication/values/elements/elements.h"
#include "resp/slice.h"

/* A key that is waited for is looked at so often, since the word of its home may be lost. */
#define BLOCKING_LOOK_US 1000000

struct wait_line {
    UT_hash_handle hh;
    struct wait_line *prev, *next; /* all lines, that looked at longest ago first */
    uint64_t looked_us;            /* monotonic; 0: a look is due at once */
    bool covered;
    bool due;
    uint16_t told_by;         /* the member that last said that there is something */
    struct wait_call *due_of; /* if it is due: who looks after it next; NULL: it is in `left` */
    struct wait_line *due_prev, *due_next;
    struct wait_place *first;
    enum kind kind;        /* KIND_LIST or KIND_ZSET */
    struct resp_slice key; /* behind the struct */
};

/* A waiter's place in a line. */
struct wait_place {
    struct wait_place *prev, *next; /* of the line */
    struct wait_line *line;
    struct wait_call *waiter;
};

struct wait_call {
    struct wait_call *prev, *next; /* all, the oldest first */
    void *owner;
    uint64_t since_us;      /* monotonic */
    bool busy;              /* it asks for one of its keys */
    struct wait_line *line; /* for this one, or it was the last */
    struct wait_line *due;  /* list: those that it looks after next */
    size_t count;
    struct wait_place places[]; /* in the order of its keys */
};

struct wait_lines {
    struct wait_line *lists, *zsets; /* hashes by key, owned */
    struct wait_line *oldest;        /* list of both */
    struct wait_line *left;          /* list: due, and who was to look after them has left */
    struct wait_call *waiters;       /* owned */
    size_t line_count, waiter_count;
    uint64_t seed; /* of the hashes */
};

/* Adds one that waits for `count` keys of a type, at the ends of their lines. A key that is named
 * twice counts once. NULL: there is no memory for it. End with wait_lines_leave. */
struct wait_call *wait_lines_join(struct wait_lines *lines, enum kind kind,
                                  const struct resp_slice *keys, size_t count, void *owner,
                                  uint64_t now_us);

/* Bytes that one costs. */
size_t wait_lines_bytes(const struct wait_call *waiter);

/* Takes it out and frees it. Calls `passed` (may be NULL) for each line that was due and ends with
 * it: nobody here wants to know any more. Due lines in which others stand come to lines->left. */
void wait_lines_leave(struct wait_lines *lines, struct wait_call *waiter,
                      void (*passed)(void *arg, const struct wait_line *line), void *arg);

/* The line of a key, or NULL. */
struct wait_line *wait_lines_find(const struct wait_lines *lines, enum kind kind,
                                  struct resp_slice key);

/* The oldest in the line that is not busy, or NULL. */
struct wait_call *wait_line_idle(const struct wait_line *line);

/* The oldest in the line that is not asking for its key, or NULL. */
const struct wait_call *wait_line_behind(const struct wait_line *line);

/* There may be something: `waiter`, who stands in the line, looks after it next. */
void wait_line_make_due(struct wait_lines *lines, struct wait_line *line, struct wait_call *waiter);

/* Somebody looks after it now: it is not due. */
void wait_line_take(struct wait_lines *lines, struct wait_line *line);

/* It was looked at. */
void wait_line_note_look(struct wait_lines *lines, struct wait_line *line, uint64_t now_us);

/* It is to be looked at before all others. */
void wait_line_hasten_look(struct wait_lines *lines, struct wait_line *line);

/* Asserts the invariants. */
void wait_lines_check(const struct wait_lines *lines);

#endif
