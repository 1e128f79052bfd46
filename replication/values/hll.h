/* HyperLogLogs in Redis's format: strings that hold 16,384 registers.
 *
 *     "HYLL", the encoding (0: dense, 1: sparse), 3 unused bytes
 *     8 bytes, the lowest first: a cached count, which is stale if the highest bit is set
 *     dense:  6 bits for each register, the lowest bits first
 *     sparse: runs of equal registers. 00nnnnnn: n + 1 zeros; 01nnnnnn nnnnnnnn: the same;
 *             1vvvvvnn: n + 1 registers that hold v + 1
 *
 * The union of two is the maximum of each register, so concurrent values of a key merge without
 * loss. Replicas keep them as siblings like any other strings; whoever reads the key joins them. */
#ifndef RD_REPLICATION_VALUES_HLL_H
#define RD_REPLICATION_VALUES_HLL_H

#include "replication/values/object.h"

#define HLL_INDEX_BITS 14
#define HLL_REGISTERS (1u << HLL_INDEX_BITS)
#define HLL_SHORT_ZEROS 64 /* the longest run of zeros in one byte */

/* The registers, unpacked. Zeroed: an empty HyperLogLog. */
struct hll {
    uint8_t registers[HLL_REGISTERS]; /* each below 64 */
    bool dense;                       /* it is written so, however few of them are set */
};

/* True if the string has the header of a HyperLogLog, and its length if it is dense. */
bool hll_is(const struct blob *value);

/* Of such a string: true if it is dense. */
bool hll_is_dense(const struct blob *value);

/* Of such a string: reads the cached count; false if that is stale. */
bool hll_cached_count(const struct blob *value, uint64_t *out);

/* Raises the registers of `into` to those of such a string, and makes it dense if that is. False:
 * the string is damaged, and `into` is unchanged. */
bool hll_merge(struct hll *into, const struct blob *value);

/* How many registers from `index` on make one run of the sparse form. */
size_t hll_run(const struct hll *hll, size_t index);

/* Makes a new string without a cached count: sparse if it may be and is short enough. Error:
 * RD_ENOMEM. */
enum rd_err hll_encode(const struct hll *hll, struct blob **out);

/* Read and write one register of a dense string. Writing makes the cached count stale; nobody else
 * may have seen the blob yet. */
uint8_t hll_dense_get(const struct blob *value, size_t index);
void hll_dense_set(struct blob *value, size_t index, uint8_t rank);

/* True if hll_join_siblings would take in a sibling that expires before the newest one. */
bool hll_expires_in_part(const struct object *object, uint64_t wall_ms);

/* For hll_join_siblings. */
enum rd_err hll_join_several(struct object *object, uint64_t wall_ms);

/* If the newest sibling is a HyperLogLog, gives it the union with all others that are, and have not
 * expired. `object` is a reader's own copy: its values no longer follow from their dots, so it must
 * not be stored or sent. Error: RD_ENOMEM, nothing changed. */
static inline enum rd_err hll_join_siblings(struct object *object, uint64_t wall_ms) {
    return object->count < 2 ? RD_OK : hll_join_several(object, wall_ms);
}

#endif
