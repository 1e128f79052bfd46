/* The destination (transfer.h) of an import: a cluster that gets whole keys and libraries. Keys are
 * sent as RESTORE, large collections in pieces. Those that the cluster refuses are listed.
 * Databases are called by their numbers at the source. */
#ifndef RD_TOOLS_IMPORT_IMPORTER_H
#define RD_TOOLS_IMPORT_IMPORTER_H

#include "replication/values/ring/database_set.h"
#include "tools/import/import_options.h"
#include "tools/transfer/sender.h"

struct importer {
    struct sender sender;            /* first; its user opens and closes it */
    uint64_t to_db;                  /* as in struct import_options */
    uint64_t db;                     /* that was selected last */
    char no_db[SENDER_REASON_BYTES]; /* why that has failed, or empty */
    struct database_set filled;      /* by the cluster's numbers */
    bool owns_databases;             /* all their keys are its own */
    bool has_warned;                 /* of sharding */
    bool has_warned_of_version;
    bool skips_unsupported; /* --skip-unsupported has been given */
    /* NULL, or is told of a temporary key in `db` that may be left when the transfer stops. */
    void (*note_remains)(struct importer *importer, struct resp_slice name);
};

/* Makes one that is not connected yet. `replace`: it overwrites keys and libraries that exist. */
void importer_init(struct importer *importer, const struct import_options *options, bool replace);

/* To be called when it has a new connection, on which nothing is selected. */
void importer_forget_selection(struct importer *importer);

/* The cluster's number for a database. */
static inline uint64_t importer_number(const struct importer *importer, uint64_t db) {
    return db < UINT32_MAX ? db + importer->to_db : db;
}

/* Sends what is waiting and selects a database, unless it is selected. `no_db` has the result. */
void importer_select(struct importer *importer, uint64_t db);

/* Before the selected database is written to: notes it in `filled`. Warns once if it is sharded,
 * and the source is not known to be. */
void importer_begin_filling(struct importer *importer);

/* True, with the reason, if Redynamo does not have the type of a payload, which may be empty. */
bool importer_lacks_type(struct resp_slice payload, char reason[SENDER_REASON_BYTES]);

/* False, with the reason, if a key is too large to be sent. */
bool importer_fits(const struct importer *importer, const struct transfer_key *key,
                   char reason[SENDER_REASON_BYTES]);

enum importer_library { IMPORTER_LIBRARY_MISSING, IMPORTER_LIBRARY_SAME, IMPORTER_LIBRARY_OTHER };

/* The name of a library, borrowed from its code; empty if its first line is wrong. */
struct resp_slice importer_library_name(struct resp_slice code);

/* What the cluster has under the name of this library. It may stop the transfer. */
enum importer_library importer_find_library(struct importer *importer, struct resp_slice code);

/* Its transfer's take_key and take_library, for a user that puts its own in front of them. */
void importer_take_key(struct transfer *transfer, const struct transfer_key *key);
void importer_take_library(struct transfer *transfer, struct resp_slice code);

#endif
