/* Bits: SETBIT, GETBIT, BITCOUNT, BITPOS. Bit 0 is the highest of byte 0. */
#include <stdckdint.h>
#include <string.h>

#include "base/bounds.h"
#include "base/text.h"
#include "exec/types/bitmap/bits.h"
#include "exec/types/values.h"

/* BITPOS mostly finds its bit soon, so it begins with an excerpt of so many bytes. */
#define FIRST_SEARCHED_BYTES 512

bool bits_parse_offset(struct value_op *op, size_t index, unsigned width, uint64_t *out) {
    const struct resp_slice *arg = &op->argv[index];
    const char *text = (const char *)arg->data;
    size_t len = arg->len;
    bool counted = width > 0 && len > 0 && text[0] == '#';
    int64_t number = 0;
    bool good = text_i64(text + counted, len - counted, &number) == RD_OK && number >= 0 &&
                !(counted && ckd_mul(&number, number, (int64_t)width)) &&
                (uint64_t)number / 8 < op->max_bytes;
    if (!good) {
        value_error(op, "ERR bit offset is not an integer or out of range");
        return false;
    }
    *out = (uint64_t)number;
    return true;
}

void value_setbit(struct value_op *op) {
    static const char wrong[] = "ERR bit is not an integer or out of range";
    uint64_t at;
    int64_t bit;
    if (!bits_parse_offset(op, 2, 0, &at) || !value_arg_i64(op, 3, wrong, &bit)) {
        return;
    }
    if (bit != 0 && bit != 1) {
        value_error(op, wrong);
    }
    if (value_checked(op)) {
        return;
    }
    uint8_t mask = (uint8_t)(0x80u >> (at % 8));
    bool inside = at / 8 < value_len(op);
    bool old = inside && (op->value->bytes[at / 8] & mask) != 0;
    resp_write_int(&op->w, old);
    if (inside && old == (bit == 1)) {
        return;
    }
    struct blob *next = value_grown(op, at / 8 + 1);
    if (next != NULL) {
        next->bytes[at / 8] =
            (uint8_t)(bit == 1 ? next->bytes[at / 8] | mask : next->bytes[at / 8] & ~mask);
        value_set(op, next, op->expires_ms);
    }
}

void value_getbit(struct value_op *op) {
    uint64_t at;
    if (!bits_parse_offset(op, 2, 0, &at)) {
        return;
    }
    op->reads = excerpt_range_of((int64_t)(at / 8), (int64_t)(at / 8));
    if (value_checked(op)) {
        return;
    }
    const uint8_t *byte = at / 8 < value_len(op) ? value_part(op, at / 8, 1) : NULL;
    resp_write_int(&op->w, byte != NULL && (*byte & (0x80u >> (at % 8))) != 0);
}

/* ---- ranges ---------------------------------------------------------------------------------------- */

/* A range as the arguments give it: of bytes or bits, from the front or (negative) from the back. */
struct range {
    int64_t start, end;
    bool has_end, bits;
};

/* Parses `start [end [BYTE|BIT]]` from argument `first` on; nothing there: the whole. */
static bool parse_range(struct value_op *op, size_t first, struct range *out) {
    size_t given = op->argc - first;
    *out = (struct range){.start = 0, .end = -1};
    if (given == 0) {
        return true;
    }
    if (given > 3) {
        value_error(op, "ERR syntax error");
        return false;
    }
    if (!value_arg_i64(op, first, NULL, &out->start)) {
        return false;
    }
    if (given == 3) {
        out->bits = value_arg_is(op, first + 2, "bit");
        if (!out->bits && !value_arg_is(op, first + 2, "byte")) {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    out->has_end = given >= 2;
    return given < 2 || value_arg_i64(op, first + 1, NULL, &out->end);
}

static int64_t byte_of(const struct range *range, int64_t at) {
    return !range->bits ? at : at >= 0 ? at / 8 : (at + 1) / 8 - 1;
}

static struct excerpt_range bytes_of(const struct range *range) {
    return excerpt_range_of(byte_of(range, range->start), byte_of(range, range->end));
}

/* The range in bits, first..last of the value; returns false if it is empty. */
static bool place(const struct value_op *op, const struct range *range, uint64_t *first,
                  uint64_t *last) {
    int64_t total = (int64_t)value_len(op) * (range->bits ? 8 : 1);
    int64_t start = range->start, end = range->end;
    start = start >= 0 ? start : start < -total ? 0 : start + total;
    end = end >= 0 ? end : end < -total ? 0 : end + total;
    end = end < total ? end : total - 1;
    if (start > end) {
        return false;
    }
    *first = (uint64_t)start * (range->bits ? 1 : 8);
    *last = range->bits ? (uint64_t)end : (uint64_t)end * 8 + 7;
    return true;
}

/* The bits first..last of the byte that `at` is in, all others being cleared; bits beyond `last` and before `first` are. */
static uint8_t masked(const uint8_t *bytes, uint64_t byte, uint64_t first, uint64_t last) {
    uint8_t mask = 0xff;
    if (byte == first / 8) {
        mask = (uint8_t)(mask & (0xffu >> (first % 8)));
    }
    if (byte == last / 8) {
        mask = (uint8_t)(mask & (0xffu << (7 - last % 8)));
    }
    return bytes[byte] & mask;
}

static uint64_t word_at(const uint8_t *bytes) {
    uint64_t word;
    memcpy(&word, bytes, sizeof word);
    return word;
}

static uint64_t count_bits(const uint8_t *bytes, uint64_t first, uint64_t last) {
    uint64_t count = 0;
    for (uint64_t byte = first / 8; byte <= last / 8; byte++) {
        for (; byte > first / 8 && byte + 8 <= last / 8; byte += 8) {
            count += (uint64_t)__builtin_popcountll(word_at(bytes + byte));
        }
        count += (uint64_t)__builtin_popcount(masked(bytes, byte, first, last));
    }
    return count;
}

void value_bitcount(struct value_op *op) {
    struct range range;
    uint64_t first, last, count = 0;
    if (!parse_range(op, 2, &range)) {
        return;
    }
    op->reads = bytes_of(&range);
    if (value_checked(op)) {
        return;
    }
    bool crossed = range.start < 0 && range.end < 0 && range.start > range.end;
    if (!crossed && place(op, &range, &first, &last)) {
        const uint8_t *bytes = value_part(op, first / 8, last / 8 - first / 8 + 1);
        count = bytes != NULL ? count_bits(bytes, first % 8, last - first / 8 * 8) : 0;
    }
    resp_write_int(&op->w, (int64_t)count);
}

/* The first bit that is `bit` in first..last; -1: there is none. */
static int64_t find(const uint8_t *bytes, uint64_t first, uint64_t last, bool bit) {
    for (uint64_t at = first; at <= last; at++) {
        if (at % 8 == 0 && last - at >= 63 && word_at(bytes + at / 8) == (bit ? 0 : UINT64_MAX)) {
            at += 63;
        } else if (((bytes[at / 8] & (0x80u >> (at % 8))) != 0) == bit) {
            return (int64_t)at;
        }
    }
    return -1;
}

/* The same in the value. Fails as value_part does, if an excerpt ends before the bit is found. */
static int64_t find_in_value(struct value_op *op, uint64_t first, uint64_t last, bool bit) {
    const uint8_t *bytes = value_part(op, first / 8, 1);
    if (bytes == NULL) {
        return -1;
    }
    const uint64_t before = first / 8 * 8, last_at_hand = value_at_hand(op, first / 8) * 8 - 1;
    const int64_t found = find(bytes, first - before, least(last - before, last_at_hand), bit);
    if (found < 0 && last - before > last_at_hand) {
        op->err = RD_EAGAIN;
    }
    return found < 0 ? -1 : found + (int64_t)before;
}

/* A value is followed by zeros without end, unless the range has an end. */
void value_bitpos(struct value_op *op) {
    struct range range;
    int64_t bit;
    uint64_t first, last;
    if (!value_arg_i64(op, 2, NULL, &bit)) {
        return;
    }
    if (bit != 0 && bit != 1) {
        value_error(op, "ERR The bit argument must be 1 or 0.");
        return;
    }
    if (!parse_range(op, 3, &range)) {
        return;
    }
    op->reads = bytes_of(&range);
    if (!range.has_end) {
        op->reads.count = (uint32_t)least(op->reads.count, FIRST_SEARCHED_BYTES);
    }
    if (value_checked(op)) {
        return;
    }
    int64_t found = -1;
    if (op->value == NULL) {
        found = bit == 1 ? -1 : 0;
    } else if (place(op, &range, &first, &last)) {
        found = find_in_value(op, first, last, bit == 1);
        if (found < 0 && bit == 0 && !range.has_end) {
            found = (int64_t)last + 1;
        }
    }
    resp_write_int(&op->w, found);
}
