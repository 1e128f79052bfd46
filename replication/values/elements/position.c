/* New positions: between two there is always room, since a path can go on. */
#include "replication/values/elements/position.h"

#include <stdckdint.h>
#include <string.h>

#include "replication/version/bytes.h"

/* Inserted elements leave so much room between them. It can be halved 30 times before a path needs
 * another part. */
#define WIDEST_STEP (INT64_C(1) << 30)

/* One part of a path, and where it begins. */
struct path_part {
    int64_t n;
    size_t at;
};

static size_t bytes_of(uint64_t number) {
    size_t count = 0;
    for (; number != 0; number >>= 8) {
        count++;
    }
    return count;
}

/* Writes a part at `out`; returns its length. */
static size_t put_part(uint8_t *out, int64_t n, uint64_t unique) {
    bool negative = n < 0;
    uint64_t number = negative ? ~(uint64_t)n : (uint64_t)n; /* ~n is -1 - n */
    size_t count = bytes_of(number), at = 0;
    out[at++] = (uint8_t)(negative ? 0x7f - count : 0x80 + count);
    for (size_t i = count; i > 0; i--) {
        uint8_t byte = (uint8_t)(number >> (8 * (i - 1)));
        out[at++] = negative ? (uint8_t)~byte : byte;
    }
    bytes_put_u64(out + at, unique);
    return at + sizeof unique;
}

/* Reads the part at *at and moves *at behind it; false if there is none in its only spelling. */
static bool take_part(struct resp_slice name, size_t *at, struct path_part *out) {
    if (*at >= name.len) {
        return false;
    }
    uint8_t head = name.data[*at];
    bool negative = head < 0x80;
    size_t count = negative ? 0x7fu - head : head - 0x80u;
    if (count > 8 || name.len - *at < 1 + count + 8) {
        return false;
    }
    uint64_t number = 0;
    for (size_t i = 0; i < count; i++) {
        uint8_t byte = name.data[*at + 1 + i];
        number = number << 8 | (negative ? (uint8_t)~byte : byte);
    }
    if (bytes_of(number) != count || number > INT64_MAX) {
        return false;
    }
    out->n = negative ? (int64_t)~number : (int64_t)number;
    out->at = *at;
    *at += 1 + count + 8;
    return true;
}

/* Finds the first and the last part of a path; false if it is none. */
static bool ends_of(struct resp_slice name, struct path_part *first, struct path_part *last) {
    size_t at = 0;
    if (!take_part(name, &at, first)) {
        return false;
    }
    *last = *first;
    while (at < name.len) {
        if (!take_part(name, &at, last)) {
            return false;
        }
    }
    return true;
}

bool position_ok(struct resp_slice name) {
    struct path_part first, last;
    return ends_of(name, &first, &last);
}

size_t position_least(int64_t n, uint8_t out[POSITION_PART_BYTES]) {
    return put_part(out, n, 0);
}

/* Writes `path` with `n` in place of its last part, or behind it. */
static struct resp_slice follow(struct resp_slice path, size_t keep, int64_t n, uint64_t unique,
                                uint8_t *out) {
    memcpy(out, path.data, keep);
    return (struct resp_slice){out, keep + put_part(out + keep, n, unique)};
}

/* True if the `last` part of `path` can move by `step` towards `bound`, and leaves as much room on
 * that side. First parts stay close together, since they choose the page. `room` is overwritten. */
static bool has_room(struct resp_slice path, struct path_part last, int64_t step,
                     struct resp_slice bound, uint64_t unique, uint8_t *room) {
    const int64_t sign = step > 0 ? 1 : -1;
    int64_t far;
    return (last.at > 0 || step == sign) && !ckd_add(&far, last.n, 2 * step - sign) &&
           sign * resp_slice_compare(follow(path, last.at, far, unique, room), bound) < 0;
}

size_t position_between(struct resp_slice after, struct resp_slice before, uint64_t unique,
                        uint8_t *out) {
    struct path_part first_a, last_a, first_b, last_b;
    bool some_a = after.len > 0, some_b = before.len > 0;
    if ((some_a && !ends_of(after, &first_a, &last_a)) ||
        (some_b && !ends_of(before, &first_b, &last_b)) ||
        (some_a && some_b && resp_slice_compare(after, before) >= 0)) {
        return 0;
    }
    if (!some_a && !some_b) {
        return put_part(out, 0, unique);
    }
    if (!some_b) {
        return first_a.n < INT64_MAX ? put_part(out, first_a.n + 1, unique)
                                     : follow(after, after.len, 0, unique, out).len;
    }
    if (!some_a) {
        return first_b.n > INT64_MIN ? put_part(out, first_b.n - 1, unique) : 0;
    }
    for (int64_t step = WIDEST_STEP; step > 0; step /= 2) {
        if (has_room(after, last_a, step, before, unique, out)) {
            return follow(after, last_a.at, last_a.n + step, unique, out).len;
        }
        if (has_room(before, last_b, -step, after, unique, out)) {
            return follow(before, last_b.at, last_b.n - step, unique, out).len;
        }
    }
    return follow(after, after.len, 0, unique, out).len;
}
