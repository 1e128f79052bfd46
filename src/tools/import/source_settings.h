/* What an application relies on at an import's source, beside keys, functions and users. The
 * cluster gets it if that takes nothing from another application. Else a warning names it. No
 * failure here stops the transfer. */
#ifndef RD_TOOLS_IMPORT_SOURCE_SETTINGS_H
#define RD_TOOLS_IMPORT_SOURCE_SETTINGS_H

#include "tools/import/importer.h"

#define SOURCE_SETTINGS_LIMIT_BYTES 96

/* Begins zeroed, but for the first three fields. What they point to is borrowed. */
struct source_settings {
    const struct import_options *options;
    struct resp_slice master_names; /* at its Sentinels, each with a space behind it */
    uint64_t scripts;               /* that the cluster has got from it */
    int64_t events;                 /* its classes of keyspace events */
    /* For database-maxmemory, once the import has ended; empty: there is nothing to set. */
    char limit[SOURCE_SETTINGS_LIMIT_BYTES];
};

/* After the keys have arrived: adds the source's classes of keyspace events and its names to the
 * cluster's. Names its limit, and scripts that the cluster lacks. */
void source_settings_carry(struct source_settings *settings, struct importer *cluster);

/* After the last comparison, which an eviction would fail: sets `limit`. Adds `events` again, in
 * case another import has changed that setting at the same moment. */
void source_settings_finish(const struct source_settings *settings, struct transfer *transfer);

#endif
