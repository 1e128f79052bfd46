/* An RDB file of Redis or Valkey, one key after the other.
 *
 * This only finds where each value ends. A value has the same bytes as in a DUMP payload, so
 * RESTORE decodes it (exec/types/rdb/rdb_collection.h); only a compact hash needs its template
 * added. Nothing is allocated for a count or a length that the file claims. */
#ifndef RD_TOOLS_TRANSFER_RDB_FILE_H
#define RD_TOOLS_TRANSFER_RDB_FILE_H

#include "exec/types/rdb/rdb_string.h"
#include "resp/slice.h"

/* What to do about append-only files. */
#define RDB_FILE_AOF_ADVICE                                                                        \
    "Name the folder that has the manifest, or the single file of Redis 6, which ends in .aof"

#define RDB_FILE_MODULE_BYTES 10 /* the name of a module's type, and a zero */
#define RDB_FILE_MOST_MODULES 16

struct rdb_template; /* private */

/* A copy reads on by itself, until the original is closed. */
struct rdb_file {
    unsigned version;
    bool is_aof_base;   /* it says that it is the first of several append-only files */
    uint64_t stream_db; /* the database in which the replication stream behind it begins */
    char error[384];    /* after RD_ECORRUPT: what is wrong, to be put behind the file's name */
    /* The types under which modules have stored something outside of keys; the first ones. */
    char modules[RDB_FILE_MOST_MODULES][RDB_FILE_MODULE_BYTES];
    size_t module_count;
    /* After RD_ECORRUPT: the file is whole, but of a later version, and has a key of an unknown
     * type. What comes before that can be read. */
    bool is_partly_readable;
    /* Set by the caller: rdb_file_next also gives the scripts that Redis 6.2 sends to replicas. */
    bool yields_scripts;
    /* The rest is private. */
    const uint8_t *start;
    struct rdb_reader r;
    uint64_t db, longest_bytes;
    struct rdb_template *templates; /* owned; in order of their ids */
    size_t template_count, template_cap;
    bool has_checksum, is_preamble, has_all_templates, failed;
};

/* A key, a library of functions or a script. The bytes are borrowed from the file. */
struct rdb_entry {
    bool is_library, is_script; /* then only `name` is set, and is its code */
    struct rdb_reader name;     /* for rdb_read_string */
    uint64_t db;
    int64_t expires_ms; /* since 1970; -1: never */
    uint8_t type;       /* enum rdb_type */
    struct resp_slice value;
    struct resp_slice names; /* of a compact hash that refers to one; else empty */
    uint64_t longest_bytes;  /* of the strings in `value`, once they are decompressed */
};

/* Checks the version, the checksum and the structure of the whole file, whose `bytes` must stay,
 * and goes to its beginning. Error: RD_ECORRUPT. Close it in either case. */
enum rd_err rdb_file_open(struct resp_slice bytes, struct rdb_file *out);

/* Frees what it has; a zeroed one has nothing. */
void rdb_file_close(struct rdb_file *file);

/* The length of the RDB file with which an append-only file begins, for rdb_file_open; 0: it begins
 * with none. If its end cannot be found, all bytes count. */
size_t rdb_file_preamble_bytes(struct resp_slice bytes);

/* The next entry. Errors: RD_ENOTFOUND (the end); RD_ECORRUPT (the bytes have changed, or
 * the readable part is over). */
enum rd_err rdb_file_next(struct rdb_file *file, struct rdb_entry *out);

/* Appends the entry's value as DUMP would give it. Error: RD_ENOMEM. */
enum rd_err rdb_file_payload(const struct rdb_file *file, const struct rdb_entry *entry,
                             struct buf *out);

/* The length of the longest string in a payload of DUMP, once it is decompressed; 0: not known. */
uint64_t rdb_file_longest_string(struct resp_slice payload);

/* Writes the name of the type with whose id the value of a module begins. */
void rdb_file_module_name(struct rdb_reader value, char name[RDB_FILE_MODULE_BYTES]);

/* How much of the file has been read, from 0 to 1. */
double rdb_file_share(const struct rdb_file *file);

#endif
