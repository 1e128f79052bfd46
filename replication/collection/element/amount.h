/* Amounts: what increments add up to.
 *
 * Whole numbers are exact, and have 128 bits: what two sides of a partition have added may not fit
 * into 64. Fractions are kept apart from them, as two doubles, which hold all digits of a long
 * double and are the same on every machine. */
#ifndef RD_REPLICATION_COLLECTION_ELEMENT_AMOUNT_H
#define RD_REPLICATION_COLLECTION_ELEMENT_AMOUNT_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "resp/slice.h"

/* Zeroed: nothing. */
struct amount {
    uint64_t low, high; /* of the whole number, in two's complement */
    double real, rest;  /* of INCRBYFLOAT and ZINCRBY; `rest` is what a double has no digits for */
};

/* What a number had been before the increments of one write. */
enum increment_from {
    INCREMENT_FROM_READ,    /* what the writer has read */
    INCREMENT_FROM_WRITTEN, /* a value that the same write has put in the place of that */
    INCREMENT_FROM_NOTHING  /* nothing, since the same write has removed it */
};

/* How a new value came about. Zeroed: not by increments. */
struct increment {
    bool adds;
    bool sets_expiry; /* of a field, which keeps its siblings: HEXPIRE and its like */
    enum increment_from from;
    struct amount step; /* all increments together */
};

/* The longest encoding of an amount, and the longest text of a number. */
#define AMOUNT_MAX_BYTES 37
#define AMOUNT_TEXT_BYTES 5120

/* An increment by a whole number. */
struct increment increment_whole(int64_t step);

/* An increment by `step` that has led to `result`. It does not add if either is infinite, or so
 * large that sums might be: then the result is written like any other value. */
struct increment increment_real(long double step, long double result);

/* Makes `*so_far` what it is when `next`, which adds or sets the expiry, comes behind it. */
void increment_follow(struct increment *so_far, const struct increment *next);

/* Adds `other` to `*amount`, or takes it away. */
void amount_add(struct amount *amount, const struct amount *other);
void amount_subtract(struct amount *amount, const struct amount *other);

/* A number that another amount is not likely to have. */
uint64_t amount_hash(const struct amount *amount);

/* Reads a value: the bytes of a `score` (score.h), or else a text. False: it is no number that
 * can be added to. */
bool amount_parse(struct resp_slice value, bool score, struct amount *out);

/* Writes the amount as such a value, and returns its length. */
size_t amount_print(const struct amount *amount, bool score, uint8_t out[AMOUNT_TEXT_BYTES]);

/* Encodes it at `at`, which has room for AMOUNT_MAX_BYTES; returns how many bytes it took. */
size_t amount_write(const struct amount *amount, uint8_t *at);

/* Decodes one at *at, and moves *at behind it. Error: RD_EPROTO. */
enum rd_err amount_read(struct resp_slice bytes, size_t *at, struct amount *out);

/* Parses all of `text` as INCRBYFLOAT does; false if it is no number, or none that can be held. */
bool amount_parse_float(struct resp_slice text, long double *out);

/* Writes a finite `number` without exponent and without zeros at its end; returns the length. */
size_t amount_print_float(long double number, char text[AMOUNT_TEXT_BYTES]);

#endif
