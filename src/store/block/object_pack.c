/* Packing the front of an object; see object_pack.h. */
#include "store/block/object_pack.h"

#define LOW_BITS 16 /* of a stamp, below its milliseconds (hlc.h) */
#define LOW_BYTES 2
#define MOST_TAIL_BYTES (5 * VARINT_MAX_BYTES + 8) /* of a front, behind the vector */

enum {
    COUNTER_BYTES = 7, /* so many at the end of the vector are the sibling's counter; 0: none are */
    HAS_DELETION = 8,
    EXPIRES_WHEN_DUE = 16
};

struct front {
    struct resp_slice vector; /* with the format before it */
    uint64_t last_counter;    /* in it */
    uint64_t deleted_stamp, siblings;
    uint64_t index, counter, stamp; /* of the first sibling */
};

static uint64_t *lag_of(const struct block_row *row, struct last_write *last) {
    return &last->lags_ms[row->due_ms == 0 ? 0 : 1 + row->live];
}

/* ---- packing --------------------------------------------------------------------------------- */

static bool take_front(struct resp_slice *rest, struct front *out) {
    const uint8_t *first = rest->data;
    struct resp_slice format;
    struct dot dot = {0};
    uint64_t entries;
    if (!take_bytes(rest, 1, &format) || !take_number(rest, &entries) || entries == 0) {
        return false;
    }
    for (; entries > 0; entries--) {
        if (!take_dot(rest, &dot)) {
            return false;
        }
    }
    *out = (struct front){.vector = bytes_between(first, rest->data), .last_counter = dot.counter};
    return take_number(rest, &out->deleted_stamp) && take_number(rest, &out->siblings) &&
           (out->siblings == 0 ||
            (take_number(rest, &out->index) && take_number(rest, &out->counter) &&
             take_word(rest, &out->stamp)));
}

/* The elements of a collection are often written with the stamp of its head. */
static void pack_stamp(const struct block_row *row, uint64_t stamp, struct packer *to) {
    const uint64_t lag_ms = row->due_ms - (stamp >> LOW_BITS);
    uint64_t *last_ms = lag_of(row, &to->last);
    to->noise = put_number(to->noise, step_encode(lag_ms - *last_ms));
    *to->noise++ = (uint8_t)(stamp >> 8);
    *to->noise++ = (uint8_t)stamp;
    *last_ms = lag_ms;
    to->last.stamp = stamp;
}

/* Returns its flags. */
static unsigned pack_sibling(const struct block_row *row, const struct front *front,
                             struct resp_slice *body, struct packer *to) {
    struct resp_slice rest = *body;
    uint64_t expires_ms;
    unsigned flags = (unsigned)varint_len(front->counter);
    if (front->counter != front->last_counter || flags > COUNTER_BYTES) {
        to->text = put_number(to->text, front->counter);
        flags = 0;
    }
    pack_stamp(row, front->stamp, to);
    if (take_number(&rest, &expires_ms) && expires_ms == row->due_ms) {
        *body = rest;
        flags |= EXPIRES_WHEN_DUE;
    }
    return flags;
}

bool object_pack_front(const struct block_row *row, struct resp_slice *body, struct packer *to) {
    struct resp_slice rest = *body;
    struct front front;
    if (!take_front(&rest, &front)) {
        return false;
    }
    *body = rest;
    uint8_t *flags = to->text++;
    *flags = front.deleted_stamp != 0 ? HAS_DELETION : 0;
    to->text = put_number(put_number(to->text, front.siblings), front.index);
    to->text = put_string(to->text, front.vector);
    if (front.deleted_stamp != 0) {
        pack_stamp(row, front.deleted_stamp, to);
    }
    if (front.siblings > 0) {
        *flags |= (uint8_t)pack_sibling(row, &front, body, to);
    }
    return true;
}

/* ---- unpacking ------------------------------------------------------------------------------- */

static bool unpack_stamp(const struct block_row *row, struct unpacker *from, uint64_t *out) {
    uint64_t step;
    struct resp_slice low;
    if (!take_number(&from->noise, &step) || !take_bytes(&from->noise, LOW_BYTES, &low)) {
        return false;
    }
    uint64_t *lag_ms = lag_of(row, &from->last);
    *lag_ms += step_decode(step);
    *out = (row->due_ms - *lag_ms) << LOW_BITS | (uint64_t)low.data[0] << 8 | low.data[1];
    from->last.stamp = *out;
    return true;
}

/* Returns the byte behind it; NULL: malformed. */
static uint8_t *unpack_sibling(const struct block_row *row, unsigned flags, struct front *front,
                               struct unpacker *from, uint8_t *at) {
    const size_t shared = flags & COUNTER_BYTES;
    if (shared > front->vector.len || (shared == 0 && !take_number(&from->text, &front->counter)) ||
        !unpack_stamp(row, from, &front->stamp)) {
        return NULL;
    }
    at = put_number(at, front->index);
    at = shared == 0 ? put_number(at, front->counter)
                     : put_bytes(at, bytes_from(front->vector, front->vector.len - shared));
    at = put_word(at, front->stamp);
    return (flags & EXPIRES_WHEN_DUE) != 0 ? put_number(at, row->due_ms) : at;
}

uint8_t *object_unpack_front(const struct block_row *row, struct unpacker *from, uint8_t *at,
                             const uint8_t *end) {
    struct resp_slice flags;
    struct front front = {0};
    uint8_t tail[MOST_TAIL_BYTES];
    if (!take_bytes(&from->text, 1, &flags) || !take_number(&from->text, &front.siblings) ||
        !take_number(&from->text, &front.index) || !take_string(&from->text, &front.vector) ||
        ((flags.data[0] & HAS_DELETION) != 0 && !unpack_stamp(row, from, &front.deleted_stamp))) {
        return NULL;
    }
    uint8_t *tail_end = put_number(put_number(tail, front.deleted_stamp), front.siblings);
    if (front.siblings > 0) {
        tail_end = unpack_sibling(row, flags.data[0], &front, from, tail_end);
    }
    if (tail_end == NULL || front.vector.len + (size_t)(tail_end - tail) > (size_t)(end - at)) {
        return NULL;
    }
    return put_bytes(put_bytes(at, front.vector), bytes_between(tail, tail_end));
}
