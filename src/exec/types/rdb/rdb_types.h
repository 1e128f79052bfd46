/* The byte that says what a value in Redis's RDB format is: the first one of a DUMP payload, and
 * the one before each key of an RDB file. */
#ifndef RD_EXEC_TYPES_RDB_RDB_TYPES_H
#define RD_EXEC_TYPES_RDB_RDB_TYPES_H

#include <stdint.h>

enum rdb_type {
    RDB_STRING = 0,
    RDB_LIST = 1,
    RDB_SET = 2,
    RDB_ZSET_TEXT = 3, /* scores as text */
    RDB_HASH = 4,
    RDB_ZSET = 5,
    RDB_MODULE = 7, /* rdb_module.h */
    RDB_LIST_ZIPLIST = 10,
    RDB_SET_INTSET = 11,
    RDB_ZSET_ZIPLIST = 12,
    RDB_HASH_ZIPLIST = 13,
    RDB_LIST_ZIPLISTS = 14,
    RDB_HASH_LISTPACK = 16,
    RDB_ZSET_LISTPACK = 17,
    RDB_LIST_LISTPACKS = 18,
    RDB_SET_LISTPACK = 20,
    RDB_ARRAY = 28,     /* of Redis 8.8; not read here */
    RDB_PATH_HASH = 23, /* of Valkey 9.2; not read here */

    /* Streams, by the release of Redis that began to write them. Each has all of the one before. */
    RDB_STREAM_5 = 15,
    RDB_STREAM_7_0 = 19,
    RDB_STREAM_7_2 = 21,
    RDB_STREAM_8_6 = 26,
    RDB_STREAM_8_8 = 27,

    /* Hashes whose fields expire. Times are milliseconds since 1970, in 8 bytes unless said. */
    RDB_HASH_TIMED_VALKEY = 22,   /* field, value, time or -1; only in versions of Valkey */
    RDB_HASH_TIMED = 24,          /* the earliest time; a count (time - earliest + 1, or 0), field,
                                    value */
    RDB_HASH_TIMED_LISTPACK = 25, /* the earliest time; a listpack of field, value, time or 0 */

    /* The compact hashes of Redis 8.10, which share a template: a list of field names. A payload
     * has its own, behind an enum rdb_template_form. A file has each once, with an id. */
    RDB_HASH_TEMPLATE_LISTPACK = 29,     /* the template; a listpack of its id and the values */
    RDB_HASH_TEMPLATE_LISTPACK_REF = 30, /* in files: only that listpack */
    RDB_HASH_TEMPLATE_ARRAY = 31,        /* the template; a string for each value */
    RDB_HASH_TEMPLATE_ARRAY_REF = 32     /* in files: the id; those strings */
};

enum rdb_template_form {
    RDB_TEMPLATE_LISTPACK = 0,
    RDB_TEMPLATE_STRINGS = 1 /* a count, and so many */
};

/* True for a stream of any release. */
static inline bool rdb_is_stream(uint8_t type) {
    return type == RDB_STREAM_5 || type == RDB_STREAM_7_0 || type == RDB_STREAM_7_2 ||
           type == RDB_STREAM_8_6 || type == RDB_STREAM_8_8;
}

#endif
