/* Redis's packed forms of small collections, read one item after the other; and listpacks,
 * written. */
#ifndef RD_EXEC_TYPES_RDB_RDB_PACKED_H
#define RD_EXEC_TYPES_RDB_RDB_PACKED_H

#include "base/err.h"
#include "exec/types/rdb/rdb_string.h"
#include "replication/values/elements/elements.h"
#include "resp/slice.h"

enum rdb_packing {
    RDB_LISTPACK, /* since Redis 7 */
    RDB_ZIPLIST,  /* before */
    RDB_INTSET,   /* sets of integers */
};

struct rdb_packed {
    enum rdb_packing packing;
    struct rdb_reader r;
    size_t width;   /* of an intset: bytes of each */
    uint64_t count; /* and how many are left */
};

/* Begins to read `bytes`, which must stay. Error: RD_EPROTO. */
enum rd_err rdb_packed_open(struct resp_slice bytes, enum rdb_packing packing,
                            struct rdb_packed *out);

/* The next item; numbers are written as text, which `keeper` keeps. Errors: RD_ENOTFOUND (the end),
 * RD_EPROTO (damaged), RD_ENOMEM. */
enum rd_err rdb_packed_next(struct rdb_packed *packed, struct elements *keeper,
                            struct resp_slice *out);

/* Reads a string as rdb_read_string does, and has `keeper` keep it. */
enum rd_err rdb_read_kept(struct rdb_reader *r, uint64_t max_bytes, struct elements *keeper,
                          struct resp_slice *out);

/* A listpack while it is written. Begins zeroed, and must be ended. */
struct rdb_listpack {
    struct buf items;
    uint64_t count;
    enum rd_err err; /* the first one */
};

/* Append an item. A reader takes a number from 2^63 on as a negative one. */
void rdb_listpack_number(struct rdb_listpack *pack, uint64_t number);
void rdb_listpack_string(struct rdb_listpack *pack, struct resp_slice string);

/* False for the few lengths of a string behind which Redis 7 expects one byte more than Redis 8.8
 * and Valkey 9.1 do. Listpacks are written as Redis 7 reads them; the others may crash. */
bool rdb_listpack_is_portable(size_t string_bytes);

/* Appends the listpack to a payload as one string, and frees it. Error: RD_ENOMEM, also of an
 * earlier item. */
enum rd_err rdb_listpack_end(struct rdb_listpack *pack, struct buf *out);

#endif
