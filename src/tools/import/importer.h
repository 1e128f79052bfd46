/* The destination (transfer.h) of an import: a cluster that gets whole keys and libraries. Keys are
 * sent as RESTORE, large collections in pieces. Those that the cluster refuses are listed. */
#ifndef RD_TOOLS_IMPORT_IMPORTER_H
#define RD_TOOLS_IMPORT_IMPORTER_H

#include "tools/transfer/sender.h"

struct importer {
    struct sender sender;            /* first; its user opens and closes it */
    uint64_t db;                     /* that was selected last */
    char no_db[SENDER_REASON_BYTES]; /* why that has failed, or empty */
    bool in_pieces;                  /* such a key is being sent */
    bool has_warned;                 /* importer_warn_of_sharding has */
    bool has_warned_of_version;
    bool skips_unsupported; /* set by its user: --skip-unsupported has been given */
};

/* Makes one that is not connected yet. `replace`: it overwrites keys and libraries that exist. */
void importer_init(struct importer *importer, bool replace);

/* Sends what is waiting and selects a database, unless it is selected. `no_db` has the result. */
void importer_select(struct importer *importer, uint64_t db);

/* Before the selected database is written to: warns once if it is sharded, and the source is not
 * known to be. */
void importer_warn_of_sharding(struct importer *importer);

/* True, with the reason, if Redynamo does not have the type of a payload, which may be empty. */
bool importer_lacks_type(struct resp_slice payload, char reason[SENDER_REASON_BYTES]);

/* False, with the reason, if a key is too large to be sent. */
bool importer_fits(const struct importer *importer, const struct transfer_key *key,
                   char reason[SENDER_REASON_BYTES]);

/* Its transfer's take_key and take_library, for a user that puts its own in front of them. */
void importer_take_key(struct transfer *transfer, const struct transfer_key *key);
void importer_take_library(struct transfer *transfer, struct resp_slice code);

#endif
