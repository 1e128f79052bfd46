/* Ranges of positions (key_order.h), and sums of the rows in them: how the replicas of a database
 * find out where they differ without listing it (op_differences.h).
 *
 * A list of ranges has the first position of each and the one behind its last, in ascending order.
 * Its sums have for each range a byte, 1 if they are known, and one sum for each of STORE_PARTS
 * equal parts. Numbers have 8 bytes, big-endian. Replicas with the same rows in a part have the
 * same sum. They come from the store's leaves, so no row is read. */
#ifndef RD_REPLICATION_REPLICA_RANGE_SUMS_H
#define RD_REPLICATION_REPLICA_RANGE_SUMS_H

#include "base/buf.h"
#include "replication/core/store_port.h"
#include "replication/values/ring/key_order.h"

/* From this protocol on the `pattern` of a SCAN frame is a list of ranges, with one of these flags
 * beside those of wire.h. */
#define WIRE_SCAN_RANGES 64U /* only keys in them are listed */
#define WIRE_SCAN_SUMS 128U  /* the answer's page has their sums, and no keys */

#define RANGES_MOST 256 /* in a list */
#define RANGE_BYTES 16
#define RANGE_SUMS_BYTES (1 + 8 * STORE_PARTS)
#define SLOT_POSITIONS (UINT64_C(1) << KEY_POSITION_BITS)

struct position_range {
    uint64_t first, end;
};

/* The range with this number. */
struct position_range range_at(struct resp_slice ranges, size_t i);

/* Appends one. Errors: as buf_append. */
enum rd_err range_append(struct buf *ranges, struct position_range range);

/* True if it is such a list, of at most RANGES_MOST. */
bool ranges_are_valid(struct resp_slice ranges);

/* Appends the sums of a valid list. Errors: as buf_reserve. */
enum rd_err range_sums_append(const struct store_view *view, struct resp_slice ranges,
                              struct buf *out);

/* Of such sums: whether those of range `i` are known, and that of one of its parts. */
bool range_sums_are_known(struct resp_slice sums, size_t i);
uint64_t range_sums_get(struct resp_slice sums, size_t i, unsigned part);

#endif
