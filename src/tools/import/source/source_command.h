/* A command of Redis's replication stream or append-only file, made ready for a cluster: which keys
 * it writes, what it does to their expiries, and its words in a form that the cluster takes.
 *
 * Redis passes on only commands that have taken effect, so their conditions (NX, IFEQ, GT) are
 * dropped. Every expiry becomes an absolute time in milliseconds. */
#ifndef RD_TOOLS_IMPORT_SOURCE_SOURCE_COMMAND_H
#define RD_TOOLS_IMPORT_SOURCE_SOURCE_COMMAND_H

#include "base/arena.h"
#include "resp/slice.h"

enum source_kind {
    SOURCE_IGNORED, /* it changes no data */
    SOURCE_SELECT,
    SOURCE_MULTI,
    SOURCE_EXEC,
    SOURCE_WRITE,   /* of keys; it and all below may change data */
    SOURCE_RESTORE, /* RESTORE key time payload */
    SOURCE_FLUSHDB,
    SOURCE_FLUSHALL,
    SOURCE_SWAPDB,
    SOURCE_FUNCTION,
    SOURCE_SCRIPT,      /* a script in place of its effects */
    SOURCE_UNSUPPORTED, /* it writes only keys of a type that Redynamo does not have */
    SOURCE_INDEX,       /* it changes only a search index */
    SOURCE_UNKNOWN,     /* the cluster does not have it, or its arguments are wrong */
};

/* What a write does to the expiries of its keys. */
enum source_effect {
    SOURCE_KEEPS,
    SOURCE_DELETES,       /* the keys, whatever they were */
    SOURCE_REPLACES,      /* the keys, whatever they were; they then expire at `expires_ms` */
    SOURCE_EXPIRES,       /* the key then expires at `expires_ms` */
    SOURCE_EXPIRES_FIELD, /* some field then expires at `expires_ms` */
    SOURCE_COPIES         /* the second key gets the expiries of the first */
};

struct source_key {
    uint64_t db;
    struct resp_slice name;
};

struct source_command {
    enum source_kind kind;
    enum source_effect effect;
    uint64_t db;         /* of SOURCE_SELECT: the new one */
    uint64_t expires_ms; /* since 1970, as the source means it; 0: never */
    bool is_relative;    /* the source has counted that from a time that is not known */
    bool reads_others;   /* it may read keys that it does not name */
    /* It is a JSON.* or BF.* command, and does more than set or delete whole documents. Modules
     * pass those on as they were given, and what they do differs between releases. */
    bool is_ambiguous;
    struct resp_slice *argv;
    size_t argc;
    /* Of SOURCE_WRITE, SOURCE_RESTORE and SOURCE_UNSUPPORTED: at least one. */
    struct source_key *keys;
    size_t key_count;
    struct source_command *next; /* where it takes several commands; else NULL */
};

struct source_context {
    uint64_t db;     /* that is selected */
    uint64_t to_db;  /* is added to the database in the words of MOVE and COPY */
    uint64_t now_ms; /* since 1970 */
    bool postpones;  /* the words get source_command_postponed of each expiry */
    struct arena *arena;
};

/* Returns the command of these words, of which there is at least one. It is in the context's arena
 * with a copy of the words. NULL: memory is out. */
struct source_command *source_command_parse(const struct source_context *context,
                                            const struct resp_slice *argv, size_t argc);

/* A time that is more than a century later, and from that the original again. 0 stays 0, and times
 * from the year 4060 on stay as they are. */
uint64_t source_command_postponed(uint64_t expires_ms);
uint64_t source_command_original(uint64_t postponed_ms);

#endif
