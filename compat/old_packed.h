/* Where the parts of a row of OLD_FORMAT_PACKED lie (old_row.h). Private.
 *
 * A *plain* row is (ormap_bytes.h):
 * - the *head*: the format as a byte; the vector; the deletion stamp; the kind as a byte; seven
 *   numbers, of which the first counts the elements and the third the EXPIREs; a word; the EXPIREs;
 * - the elements, by name;
 * - the *index*: where each element begins behind the first one;
 * - a checksum as a word.
 * That is the *base*. A write may have appended a *layer* to it:
 * - a new head, and the new elements;
 * - *pieces*, which list all elements that there are now. Each is three offsets: the rank of its
 *   first element; `from`; `len`. If `len` is 0 these are elements of the base, from rank `from`
 *   on. Otherwise it is one element of a layer, at the offset `from` in the row;
 * - five offsets: the lengths of the base and of all elements, the count of the pieces, where the
 *   layer begins, and 2^32 - 1;
 * - a checksum of the layer and of the checksum before it.
 * Offsets have 4 bytes, little-endian. No function believes the row. False: it is malformed. */
#ifndef RD_COMPAT_OLD_PACKED_H
#define RD_COMPAT_OLD_PACKED_H

#include "compat/old_format.h"
#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/version/hlc.h"

#define OLD_OFFSET_BYTES ((size_t)4)
#define OLD_PIECE_BYTES (3 * OLD_OFFSET_BYTES)
#define OLD_LAYER_END_BYTES (5 * OLD_OFFSET_BYTES + OLD_CHECKSUM_BYTES)

/* All borrowed from the row. */
struct old_packed {
    struct resp_slice row;
    struct resp_slice head, ttls; /* the last head, and its EXPIREs */
    uint8_t kind;
    uint32_t count, ttl_count;
    uint32_t base_len;
    struct resp_slice base_elements, base_index;
    struct resp_slice pieces; /* of the last layer; empty: the row is plain */
    uint32_t element_bytes;   /* of all elements that there are now */
};

/* Neighbouring elements of one piece. */
struct old_run {
    uint32_t count;
    uint32_t from, len; /* as in a piece that has just these */
    struct resp_slice bytes;
};

/* A place among the elements. Begins zeroed. */
struct old_cursor {
    uint32_t rank, piece;
};

/* True if the last word of a row of more than OLD_CHECKSUM_BYTES is the checksum of the rest. */
bool old_checksum_holds(struct resp_slice row);

/* True if the checksums of the base and of all layers hold. */
bool old_packed_is_intact(struct resp_slice row);

/* Fills `*out` (overwritten). */
bool old_packed_open(struct resp_slice row, struct old_packed *out);

/* Passes the next run of 1 to `most` elements. False also behind the last element. */
bool old_packed_next(const struct old_packed *packed, struct old_cursor *cursor, uint64_t most,
                     struct old_run *out);

/* Decodes the bytes of one element. */
bool old_packed_element(const struct old_packed *packed, const struct version *version,
                        struct resp_slice bytes, struct old_sibling *out);

/* Passes a vector. */
bool old_skip_vector(struct resp_slice *rest);

/* Takes a dot, which `version` must cover, and a stamp. `version` NULL: the dot gets no actor. */
bool old_take_dot(struct resp_slice *rest, const struct version *version, struct old_sibling *out);

/* Takes an EXPIRE of a head; `version` is as above. */
bool old_take_ttl(struct resp_slice *rest, const struct version *version, struct old_sibling *out);

#endif
