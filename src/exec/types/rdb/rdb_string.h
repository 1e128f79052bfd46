/* What DUMP and RESTORE carry: Redis's RDB form, its version, and a checksum. Here strings, and the
 * pieces of which collections are made (rdb_collection.h). */
#ifndef RD_EXEC_TYPES_RDB_RDB_STRING_H
#define RD_EXEC_TYPES_RDB_RDB_STRING_H

#include <stddef.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/buf.h"
#include "base/err.h"
#include "exec/types/rdb/rdb_types.h"

#define RDB_VERSION_WRITTEN 10    /* Redis 7.0's: 7.0 and all later ones read it */
#define RDB_VERSION_TIMED 12      /* Redis 7.4's, the first with hash fields that expire */
#define RDB_VERSION_8_6 13        /* the first with the records of XADD ... IDMP */
#define RDB_VERSION_8_8 14        /* the first with entries that XNACK has released */
#define RDB_VERSION_8_10 15       /* the first with hash templates */
#define RDB_VERSION_VALKEY 80     /* Valkey 9's; before that it had Redis 7.2's */
#define RDB_VERSION_VALKEY_9_2 81 /* the first with path hashes */

/* True for the versions of Redis up to 8.10, and of Valkey up to 9.2. Later ones are read as far as
 * their types are known: a new version has only ever added some. */
static inline bool rdb_version_is_known(uint64_t version) {
    return version <= RDB_VERSION_8_10 || version == RDB_VERSION_VALKEY ||
           version == RDB_VERSION_VALKEY_9_2;
}

/* False if that version has no such type, or we do not know it. Above 21 Redis and Valkey use the
 * same numbers for different things. */
static inline bool rdb_type_is_known(uint8_t type, unsigned version) {
    if (type <= RDB_STREAM_7_2)
        return type != 6 && type != 8 && type != 9; /* of long ago, or never used */
    if (version >= RDB_VERSION_VALKEY)
        return type == RDB_HASH_TIMED_VALKEY || type == RDB_PATH_HASH;
    return type >= RDB_HASH_TIMED && type <= RDB_HASH_TEMPLATE_ARRAY_REF;
}

/* Appends the payload of a string. It is never compressed. Error: RD_ENOMEM. */
enum rd_err rdb_dump(const void *bytes, size_t len, struct buf *out);

/* Reads a payload into a new blob of at most `max_bytes`. Errors: RD_ECORRUPT (the
 * checksum), RD_EPROTO (no string, or a damaged one), RD_ETOOLARGE (it is longer), RD_ENOMEM. */
enum rd_err rdb_restore(const void *payload, size_t len, uint64_t max_bytes, struct blob **out);

/* ---- pieces ---------------------------------------------------------------------------------- */

/* What is left of a payload while it is read. */
struct rdb_reader {
    const uint8_t *at;
    size_t left;
};

/* Begins to read a payload behind its first byte, `*type`. Errors: RD_ECORRUPT (the
 * checksum), RD_EPROTO (nothing is in it). */
enum rd_err rdb_open(const void *payload, size_t len, struct rdb_reader *out, uint8_t *type);

/* The version of a payload that rdb_open has accepted. */
unsigned rdb_version(const void *payload, size_t len);

/* The next bytes, borrowed; NULL: there are fewer. */
const uint8_t *rdb_take(struct rdb_reader *r, uint64_t bytes);

/* Reads a count; false if there is none. */
bool rdb_read_count(struct rdb_reader *r, uint64_t *out);

/* Reads a string into a new blob. Errors: RD_EPROTO (damaged, or above `max_bytes`), RD_ENOMEM. */
enum rd_err rdb_read_string(struct rdb_reader *r, uint64_t max_bytes, struct blob **out);

/* Passes over a string; `*len`: how long it is once decompressed. False if there is none. */
bool rdb_skip_string(struct rdb_reader *r, uint64_t *len);

/* Read and write a number of up to 8 bytes, the lowest first. */
uint64_t rdb_get_le(const uint8_t *from, size_t bytes);
void rdb_put_le(uint8_t *to, uint64_t number, size_t bytes);

/* Append a count, and a string. Error: RD_ENOMEM. */
enum rd_err rdb_put_count(struct buf *out, uint64_t count);
enum rd_err rdb_put_string(struct buf *out, const void *bytes, size_t len);

/* Ends the payload that begins at `from`, with version and checksum. Error: RD_ENOMEM. */
enum rd_err rdb_close_as(struct buf *out, size_t from, unsigned version);
static inline enum rd_err rdb_close(struct buf *out, size_t from) {
    return rdb_close_as(out, from, RDB_VERSION_WRITTEN);
}

/* The checksum: CRC-64 with Jones's polynomial, reflected, from `crc` on. */
uint64_t rdb_crc64(uint64_t crc, const void *bytes, size_t len);

#endif
