/* What DUMP and RESTORE carry: Redis's RDB form, its version, and a checksum. Here strings, and the
 * pieces of which collections are made (rdb_collection.h). */
#ifndef RD_SERVER_VALUES_RDB_STRING_H
#define RD_SERVER_VALUES_RDB_STRING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/buf.h"
#include "base/err.h"

#define RDB_VERSION_WRITTEN 10 /* Redis 7.0's: 7.0 and all later ones read it */
#define RDB_VERSION_READ 11    /* the newest that is read: Redis 7.2's */

/* Appends the payload of a string. It is never compressed. Error: RD_ENOMEM. */
enum rd_err rdb_dump(const void *bytes, size_t len, struct buf *out);

/* Reads a payload into a new blob of at most `max_bytes`. Errors: RD_ECORRUPT (version or checksum), RD_EPROTO (no string, or a damaged one), RD_ENOMEM. */
enum rd_err rdb_restore(const void *payload, size_t len, uint64_t max_bytes, struct blob **out);

/* ---- pieces ---------------------------------------------------------------------------------- */

/* What is left of a payload while it is read. */
struct rdb_reader {
    const uint8_t *at;
    size_t left;
};

/* Begins to read a payload behind its first byte, `*type`. Errors: RD_ECORRUPT (version or
 * checksum), RD_EPROTO (nothing is in it). */
enum rd_err rdb_open(const void *payload, size_t len, struct rdb_reader *out, uint8_t *type);

/* The next bytes, borrowed; NULL: there are fewer. */
const uint8_t *rdb_take(struct rdb_reader *r, uint64_t bytes);

/* Reads a count; false if there is none. */
bool rdb_read_count(struct rdb_reader *r, uint64_t *out);

/* Reads a string into a new blob. Errors: as rdb_restore, but RD_ECORRUPT. */
enum rd_err rdb_read_string(struct rdb_reader *r, uint64_t max_bytes, struct blob **out);

/* Read and write a number of up to 8 bytes, the lowest first. */
uint64_t rdb_get_le(const uint8_t *from, size_t bytes);
void rdb_put_le(uint8_t *to, uint64_t number, size_t bytes);

/* Append a count, and a string. Error: RD_ENOMEM. */
enum rd_err rdb_put_count(struct buf *out, uint64_t count);
enum rd_err rdb_put_string(struct buf *out, const void *bytes, size_t len);

/* Ends the payload that begins at `from`, with version and checksum. Error: RD_ENOMEM. */
enum rd_err rdb_close(struct buf *out, size_t from);

/* The checksum: CRC-64 with Jones's polynomial, reflected, from `crc` on. */
uint64_t rdb_crc64(uint64_t crc, const void *bytes, size_t len);

#endif
