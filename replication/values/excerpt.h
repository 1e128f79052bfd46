/* Excerpts: what a node without a copy is sent of a long string, for a command that needs few of
 * its bytes or none (requests/read/op_read.h).
 *
 * An excerpt is the object with its value cut down to a range. Vector, dots, stamps and expiries
 * stay, so it has the digest of the whole object, and merges like that. But its value no longer
 * follows from its dot: an excerpt, and what it was merged into, must never be stored or used for a
 * repair. */
#ifndef RD_REPLICATION_VALUES_EXCERPT_H
#define RD_REPLICATION_VALUES_EXCERPT_H

#include "replication/values/object.h"

/* A shorter value is sent as quickly as it is cut. */
#define EXCERPT_LEAST_VALUE_BYTES 4096

/* The bytes that a reader needs of a string, as far as it has them. Zeroed: all. */
struct excerpt_range {
    int32_t first; /* negative: counted from the end */
    uint32_t count;
};

/* For a reader that needs no byte, but perhaps the length. */
#define EXCERPT_NO_BYTES ((struct excerpt_range){0, 1})

/* Where a value that was cut lies in its string. Zeroed: it was not cut. */
struct excerpt_place {
    uint32_t first, whole_len;
};

/* A range with the bytes first..last. Either is counted from the end if it is negative. */
struct excerpt_range excerpt_range_of(int64_t first, int64_t last);

/* A range as a number in a frame, which is 0 for all bytes; and back. Any number is one. */
static inline uint64_t excerpt_range_pack(struct excerpt_range range) {
    return (uint64_t)(uint32_t)range.first << 32 | range.count;
}
static inline struct excerpt_range excerpt_range_unpack(uint64_t number) {
    return (struct excerpt_range){(int32_t)(uint32_t)(number >> 32), (uint32_t)number};
}

/* Encodes the excerpt of `object`, and returns a new reference. `*whole_len`: of its value. NULL:
 * it has more than one string, or a collection; the excerpt would save less than half; or memory
 * has run out. */
struct blob *excerpt_encode(const struct object *object, struct excerpt_range range,
                            uint32_t *whole_len);

/* What a reader knows of the excerpts among the answers that it merges. Begins zeroed but for
 * `range`. */
struct excerpt_tally {
    struct excerpt_range range; /* that it has asked for */
    uint64_t stamp, name;       /* of the newest value that came cut, and its dot_name */
    uint32_t whole_len;         /* of that value; 0: none has come */
};

/* Notes an answer before it is merged. False: it is no excerpt for that range and length. */
bool excerpt_note(struct excerpt_tally *tally, const struct object *answer, uint64_t whole_len);

/* Finds the place of the value in `merged`, if it has one. False: it has several, or a collection,
 * or a value of which the tally cannot tell whether it was cut. */
bool excerpt_locate(const struct excerpt_tally *tally, const struct object *merged,
                    struct excerpt_place *out);

#endif
