/* When keys were last read anywhere in the cluster, for OBJECT IDLETIME.
 *
 * A node may have more keys than its memory could list, so it keeps a fixed number of times, by the
 * key's hash. All nodes hash alike, and tell each other of the buckets that they renew
 * (eviction/read_reports.h). Each error makes a key seem younger, never older:
 *
 * - Keys share a bucket.
 * - A bucket counts as read until a little ahead, so that most reads change nothing and cause no
 *   report. That *lead* grows while a node reads many different keys.
 * - A read is only added to a list, and counts from when that is full, or from the next tick. The
 *   table is too large for the processor's cache, and many lookups at once wait for it only once.
 * - Whenever reads may have been missed, all keys count as read.
 *
 * Times are monotonic, and in units of 2^17 us, which last for 17 years. */
#ifndef RD_REPLICATION_CORE_USAGE_READ_TIMES_H
#define RD_REPLICATION_CORE_USAGE_READ_TIMES_H

#include <stdint.h>

#include "base/buf.h"
#include "replication/version/bytes.h"
#include "resp/slice.h"

#define READ_TIMES_BITS 19 /* so many a bucket's number has: the table takes 2 MB */
#define READ_TIMES_UNIT_SHIFT 17
#define READ_TIMES_MOST_LEAD 511 /* about a minute */

#define READ_TIMES_MOST_NOTED 4096

/* Zeroed: nothing is known, so all keys count as read just now. */
struct read_times {
    uint32_t *noted; /* owned: the buckets read since read_times_renew; NULL: there was no read */
    uint32_t *until; /* owned, by bucket: it counts as read before then; NULL: all are 0 */
    uint32_t last;   /* the latest of all those */
    uint32_t noted_count;
    uint64_t all_us;    /* all keys count as read at this time */
    struct buf renewed; /* buckets that peers are yet to hear of, in 4 bytes each, big-endian */
    uint32_t lead;      /* of those, beyond the unit in which they were read */
    bool has_missed;    /* there was no memory to note a read */
};

/* The bucket of a stored key. Each read pays for this, so it is no strong hash; names that are
 * chosen to collide only seem younger. It is part of the peer protocol. */
static inline uint32_t read_times_bucket(struct resp_slice key) {
    const uint64_t factor = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = key.len;
    for (size_t at = 0; at + 8 < key.len; at += 8) {
        hash = (hash ^ bytes_get_le64(key.data + at)) * factor;
        hash ^= hash >> 32;
    }
    if (key.len >= 8) {
        hash ^= bytes_get_le64(key.data + key.len - 8);
    } else {
        for (size_t at = 0; at < key.len; at++) {
            hash = hash << 8 | key.data[at];
        }
    }
    hash *= factor;
    return (uint32_t)(((hash ^ (hash >> 32)) * factor) >> (64 - READ_TIMES_BITS));
}

/* The slow part of read_times_note. False: there is no memory. */
bool read_times_make_room(struct read_times *times, uint64_t mono_us);

/* Notes that a client of this node, or a script that runs here, uses `key`. */
static inline void read_times_note(struct read_times *times, struct resp_slice key,
                                   uint64_t mono_us) {
    const bool has_room = times->noted != nullptr && times->noted_count < READ_TIMES_MOST_NOTED;
    if (has_room || read_times_make_room(times, mono_us)) {
        times->noted[times->noted_count++] = read_times_bucket(key);
    }
}

/* Has the keys that were noted count as read now, and adds to `renewed` what peers must hear. */
void read_times_renew(struct read_times *times, uint64_t mono_us);

/* Takes a peer's `renewed` and `lead`. Error: RD_EPROTO. */
enum rd_err read_times_merge(struct read_times *times, struct resp_slice renewed, uint64_t lead,
                             uint64_t mono_us);

/* For how long no key of that bucket has been read, at least, in ms. */
uint64_t read_times_idle_ms(const struct read_times *times, uint32_t bucket, uint64_t mono_us);

/* Frees what it owns; it is zeroed again. */
void read_times_free(struct read_times *times);

#endif
