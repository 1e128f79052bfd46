/* Commands on one value: pure functions from arguments and what a key holds to a reply and what the key is to hold.
 *
 * The same function serves a command that reads (it runs where the client is, on what a read found) and one that changes
 * (it runs at a home of the key, as a read-modify-write). The row of the command names it. A function first looks at its arguments only; when it has found
 * nothing wrong with them it asks value_checked, and returns if that says so: so a wrong command is answered at once, whatever the cluster is
 * doing.
 *
 * A function writes one reply, with op->w. It may write an error at any time before it has written anything else. */
#ifndef RD_EXEC_TYPES_VALUE_H
#define RD_EXEC_TYPES_VALUE_H

#include <stddef.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/buf.h"
#include "replication/core/rmw_port.h"
#include "replication/values/elements/elements.h"
#include "replication/values/excerpt.h"
#include "resp/slice.h"
#include "resp/writer.h"

/* One command stores so many elements at most that are not among its arguments. */
#define VALUE_MOST_STORED (UINT64_C(1) << 21)

/* Work is counted in bytes. The slowest commands, such as ZUNIONSTORE, do so many in a microsecond,
 * and a look at an element takes as long as VALUE_LOOK_WORK of them. */
#define VALUE_WORK_PER_US 256
#define VALUE_LOOK_WORK 32

/* What takes more is left to a background job, if one can be had. About 65 ms. */
#define VALUE_STEP_WORK (UINT64_C(16) << 20)

struct bloom_settings;
struct idmp_settings;

struct value_op {
    const struct resp_slice *argv; /* the whole command; borrowed */
    size_t argc;
    const char *name; /* of the command, lower case */
    uint64_t now_ms;
    uint64_t max_bytes;                 /* proto-max-bulk-len */
    const struct idmp_settings *idmp;   /* of a stream that has none yet; NULL: Redis's defaults */
    const struct bloom_settings *bloom; /* of a new filter; NULL or zeroed: Redis's defaults */
    bool checking; /* there is no value yet: only the arguments are to be looked at */

    struct rmw_key **
        places; /* VALUE_PLACES: of its keys, in their order; changed with value_put. Nothing of what follows is set then */
    size_t place_count;
    uint64_t *work_left; /* VALUE_PLACES: bytes, see value_may_work; NULL: there is no limit */

    struct blob *value;  /* what the key holds, borrowed; NULL: there is no such key */
    uint64_t expires_ms; /* 0: never */
    struct key_use use;

    /* A read that needs few bytes of a string says which, before it asks value_checked. It may then
     * get an `excerpt` as its value, and must use value_len and value_part. */
    struct excerpt_range reads;
    struct excerpt_place excerpt;

    struct elements *
        elements; /* what it holds if it is no string: of commands on collections, which change it where it stands. Borrowed */
    uint64_t seed; /* of what is left to chance; the same when the same order is computed again */

    uint64_t looks; /* what it has done beside the effort of its elements, in the same unit */

    bool may_want_job;   /* as in struct rmw_input */
    bool wants_job;      /* see value_want_job */
    uint64_t asked_work; /* of value_may_work, so far */

    struct resp_writer w;
    enum rmw_change change;
    bool replaces;     /* as in struct rmw_update */
    struct blob *next; /* VALUE_SET: one reference */
    uint64_t next_expires_ms;
    struct increment increment; /* VALUE_SET: how `next` came about, if by an increment */
    enum rd_err err;            /* RD_ENOMEM, RD_ETOOLARGE */
    bool replied;               /* an error was written */
};

typedef void value_fn(struct value_op *op);

/* True if the function is to go no further: the arguments are wrong (the error is written), or nothing but them was to be checked. */
bool value_checked(const struct value_op *op);

/* What a command says of a key that holds something else than it is about. */
#define VALUE_WRONG_TYPE "WRONGTYPE Operation against a key holding the wrong kind of value"

/* Writes an error, once. */
void value_error(struct value_op *op, const char *text);
void value_errorf(struct value_op *op, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Parses argument `index`; on failure writes `error` (NULL: Redis's words for no integer) and returns false. */
bool value_arg_i64(struct value_op *op, size_t index, const char *error, int64_t *out);

/* True if argument `index` is there and is `word`, in any case. */
bool value_arg_is(const struct value_op *op, size_t index, const char *word);

/* The bytes of the value: "" if there is none. */
const uint8_t *value_bytes(const struct value_op *op);
size_t value_len(const struct value_op *op);

/* How many bytes of the value are at hand from `first` on: all, unless it is an excerpt. */
size_t value_at_hand(const struct value_op *op, size_t first);

/* `count` > 0 of its bytes from `first` on, which it has. NULL, and op->err is RD_EAGAIN: they are
 * not in the excerpt, so the command is to be run again on all of the value. */
const uint8_t *value_part(struct value_op *op, size_t first, size_t count);

/* Makes the key hold `blob` (a reference is taken over; NULL: there was no memory for it) until `expires_ms`. */
void value_set(struct value_op *op, struct blob *blob, uint64_t expires_ms);

/* Makes it hold a copy of `bytes`, with the expiry it has. */
void value_set_bytes(struct value_op *op, const void *bytes, size_t len);

/* A blob of the old value, grown with zeros to `len` bytes at least; NULL and op->err without memory. */
struct blob *value_grown(struct value_op *op, size_t len);

/* VALUE_PLACES: makes a key hold `blob` (a reference is taken over; NULL: nothing) until `expires_ms`. */
void value_put(struct rmw_key *place, struct blob *blob, uint64_t expires_ms);

/* Before a function goes over many more bytes than its command and its reply have: takes them from
 * *op->work_left. False, and op->err is RD_ETOOLARGE, if so many are not left. False too if it has
 * become work for a job. */
bool value_may_work(struct value_op *op, uint64_t bytes);

/* Gives up with RD_EAGAIN, to be computed again by a job. Only if op->may_want_job. */
void value_want_job(struct value_op *op);

/* About how long a command on one key has looked at its elements, whose effort was zero before it.
 * 0: not long. */
uint64_t value_busy_us(const struct value_op *op);

/* Removes the key. */
void value_delete(struct value_op *op);

/* Computes the absolute milliseconds of argument `index`, a time in seconds or not, from now or not. On a wrong one writes Redis's error and returns false. */
bool value_time(struct value_op *op, size_t index, bool seconds, bool relative, int64_t *out_ms);

/* Writes the error and returns false if a string of `len` + `more` bytes is longer than a string may be. */
bool value_fits(struct value_op *op, uint64_t len, uint64_t more);

/* Redis's name for how it would hold these bytes: int, embstr, raw. */
const char *value_encoding(const void *bytes, size_t len);

/* ---- running --------------------------------------------------------------------------------------- */

/* Runs `fn` and ends the reply, in `out`, which must be empty. `op` has all inputs filled in. Returns RD_OK, or RD_ENOMEM: nothing is in `out`, and
 * nothing is to be changed. op->change becomes RMW_ELEMENTS if the elements may have changed, and `fn` has set nothing else. */
enum rd_err value_run(value_fn *fn, struct value_op *op, int proto, struct buf *out);

/* After a value_run without an error: applies its change, if any, to the key. Takes over op->next. */
void value_apply(const struct value_op *op, struct rmw_key *place);

/* Packs a command as the order of a read-modify-write. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err value_pack(const struct resp_slice *argv, size_t argc, int proto, struct blob **out);

/* The arguments of a command as they stand in an order: how many bytes they take, how they are put at `at` (returns where they end), and
 * taken from *at on, which moves behind them; `argv` is then to be freed, and borrows `bytes`. Errors: RD_EREFUSED, RD_ENOMEM. */
uint64_t value_args_bytes(const struct resp_slice *argv, size_t argc);
uint8_t *value_put_args(uint8_t *at, const struct resp_slice *argv, size_t argc);
enum rd_err value_take_args(struct resp_slice bytes, size_t *at, struct resp_slice **argv,
                            size_t *argc);

#define VALUE_FEW_ARGS 8

/* The same, but few arguments are put into `room`, which has VALUE_FEW_ARGS places. */
enum rd_err value_take_args_in(struct resp_slice bytes, size_t *at, struct resp_slice *room,
                               struct resp_slice **argv, size_t *argc);

/* Frees the `argv` of value_take_args_in, unless it is the `room`. */
static inline void value_free_args(struct resp_slice *argv, const struct resp_slice *room) {
    if (argv != room) {
        free(argv);
    }
}

/* Appends arguments to `to` as value_put_args puts them. Error: RD_ENOMEM. */
enum rd_err value_add_args(struct buf *to, const struct resp_slice *argv, size_t argc);

#endif
