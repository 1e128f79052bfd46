/* Amounts. See amount.h.
 *
 * Encoding: a byte of flags; the low 64 bits as a signed varint; with HAS_HIGH the high ones as a
 * varint; with HAS_REAL both doubles, as scores are stored. */
#include "replication/collection/element/amount.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/extended.h"
#include "base/hash.h"
#include "base/text.h"
#include "replication/collection/element/score.h"
#include "replication/version/varint.h"

#define HAS_HIGH 1 /* the whole number does not fit into 64 bits */
#define HAS_REAL 2

/* 2^64 steps of this size still fit into a double. */
#define LARGEST_REAL extended_round(1e288L)

__extension__ typedef unsigned __int128 wide;

static wide whole_of(const struct amount *amount) {
    return (wide)amount->high << 64 | amount->low;
}

static long double real_of(const struct amount *amount) {
    return extended_add(amount->real, amount->rest);
}

static struct amount make(wide whole, long double real) {
    double rough = (double)real;
    return (struct amount){(uint64_t)whole, (uint64_t)(whole >> 64), rough, (double)(real - rough)};
}

static bool can_add(long double number) {
    return number >= -LARGEST_REAL && number <= LARGEST_REAL;
}

/* ---- increments ------------------------------------------------------------------------------ */

struct increment increment_whole(int64_t step) {
    return (struct increment){.adds = true, .step = make((wide)step, 0)};
}

struct increment increment_real(long double step, long double result) {
    if (!can_add(step) || !can_add(result))
        return (struct increment){.adds = false};
    return (struct increment){.adds = true, .step = make(0, step)};
}

void increment_follow(struct increment *so_far, const struct increment *next) {
    if (next->from != INCREMENT_FROM_READ) {
        *so_far = *next;
        return;
    }
    so_far->adds |= next->adds;
    so_far->sets_expiry |= next->sets_expiry;
    amount_add(&so_far->step, &next->step);
}

/* ---- arithmetic ------------------------------------------------------------------------------ */

static bool is_whole(const struct amount *amount) {
    return amount->real == 0 && amount->rest == 0;
}

void amount_add(struct amount *amount, const struct amount *other) {
    if (is_whole(amount) && is_whole(other)) { /* long doubles are slow */
        const wide sum = whole_of(amount) + whole_of(other);
        *amount = (struct amount){(uint64_t)sum, (uint64_t)(sum >> 64), 0, 0};
        return;
    }
    *amount =
        make(whole_of(amount) + whole_of(other), extended_add(real_of(amount), real_of(other)));
}

void amount_subtract(struct amount *amount, const struct amount *other) {
    *amount =
        make(whole_of(amount) - whole_of(other), extended_add(real_of(amount), -real_of(other)));
}

uint64_t amount_hash(const struct amount *amount) {
    uint8_t bytes[AMOUNT_MAX_BYTES];
    return hash_xxh64(bytes, amount_write(amount, bytes), 0);
}

/* ---- values ---------------------------------------------------------------------------------- */

/* As strtold does; refuses what that would skip. */
bool amount_parse_float(struct resp_slice text, long double *out) {
    char copy[AMOUNT_TEXT_BYTES], *end;
    if (text.len == 0 || text.len >= sizeof copy)
        return false;
    memcpy(copy, text.data, text.len);
    copy[text.len] = 0;
    if (copy[0] == ' ' || (copy[0] >= '\t' && copy[0] <= '\r'))
        return false;
    errno = 0;
    const long double parsed = strtold(copy, &end);
    *out = extended_round(parsed);
    bool lost = (errno == ERANGE || *out != parsed) && (isinf(*out) || *out == 0);
    return (size_t)(end - copy) == text.len && !lost && errno != EINVAL && !isnan(*out);
}

size_t amount_print_float(long double number, char text[AMOUNT_TEXT_BYTES]) {
    size_t len = (size_t)snprintf(text, AMOUNT_TEXT_BYTES, "%.17Lf", number);
    while (text[len - 1] == '0') /* there is a point before them */
        len--;
    if (text[len - 1] == '.')
        len--;
    if (len == 2 && text[0] == '-' && text[1] == '0') {
        text[0] = '0';
        len = 1;
    }
    return len;
}

bool amount_parse(struct resp_slice value, bool score, struct amount *out) {
    long double real = 0;
    int64_t whole = 0;
    if (score && value.len != SCORE_BYTES)
        return false;
    if (score)
        real = score_get(value.data);
    else if (text_i64((const char *)value.data, value.len, &whole) != RD_OK &&
             !amount_parse_float(value, &real))
        return false;
    if (!can_add(real / 4)) /* a result and a step that can be added come from such a one */
        return false;
    *out = make((wide)whole, real);
    return true;
}

static size_t print_whole(bool negative, wide size, uint8_t *out) {
    uint8_t digits[40];
    size_t at = sizeof digits;
    do
        digits[--at] = (uint8_t)('0' + size % 10);
    while ((size /= 10) > 0);
    if (negative)
        digits[--at] = '-';
    memcpy(out, digits + at, sizeof digits - at);
    return sizeof digits - at;
}

size_t amount_print(const struct amount *amount, bool score, uint8_t out[AMOUNT_TEXT_BYTES]) {
    bool negative = amount->high >> 63 != 0;
    wide size = negative ? -whole_of(amount) : whole_of(amount);
    if (!score && amount->real == 0)
        return print_whole(negative, size, out);
    const long double whole = extended_add((uint64_t)(size >> 64) * 0x1p64L, (uint64_t)size);
    long double all = extended_add(real_of(amount), negative ? -whole : whole);
    if (!isfinite((double)all))
        all = 0; /* only a damaged sum comes to that */
    if (!score)
        return amount_print_float(all, (char *)out);
    score_put(out, (double)all + 0.0); /* makes 0 of -0 */
    return SCORE_BYTES;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

/* All bits set if the highest one is. */
static uint64_t sign_of(uint64_t low) {
    return 0 - (low >> 63);
}

size_t amount_write(const struct amount *amount, uint8_t *at) {
    bool has_high = amount->high != sign_of(amount->low), has_real = amount->real != 0;
    size_t n = 0;
    at[n++] = (uint8_t)((has_high ? HAS_HIGH : 0) | (has_real ? HAS_REAL : 0));
    n += varint_write(at + n, amount->low << 1 ^ sign_of(amount->low));
    if (has_high)
        n += varint_write(at + n, amount->high);
    if (!has_real)
        return n;
    score_put(at + n, amount->real);
    score_put(at + n + SCORE_BYTES, amount->rest + 0.0);
    return n + (size_t)2 * SCORE_BYTES;
}

enum rd_err amount_read(struct resp_slice bytes, size_t *at, struct amount *out) {
    struct amount amount = {0};
    size_t here = *at;
    uint64_t folded;
    if (here >= bytes.len || bytes.data[here] > (HAS_HIGH | HAS_REAL))
        return RD_EPROTO;
    uint8_t flags = bytes.data[here++];
    if (varint_get(bytes.data, bytes.len, &here, &folded) != RD_OK)
        return RD_EPROTO;
    amount.low = folded >> 1 ^ (0 - (folded & 1));
    amount.high = sign_of(amount.low);
    if ((flags & HAS_HIGH) != 0 && varint_get(bytes.data, bytes.len, &here, &amount.high) != RD_OK)
        return RD_EPROTO;
    if ((flags & HAS_REAL) != 0) {
        if (bytes.len - here < (size_t)2 * SCORE_BYTES)
            return RD_EPROTO;
        amount.real = score_get(bytes.data + here);
        amount.rest = score_get(bytes.data + here + SCORE_BYTES);
        here += (size_t)2 * SCORE_BYTES;
    }
    if (!isfinite(amount.real) || !isfinite(amount.rest))
        return RD_EPROTO;
    *at = here;
    *out = amount;
    return RD_OK;
}
