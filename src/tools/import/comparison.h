/* Compares the keys of Redis with those of a cluster, some at a time: first all that Redis has,
 * then those that only the cluster has, database by database; at last the libraries of Redis.
 * Other libraries, and databases above 0 that are empty in Redis, may be another application's.
 *
 *     while (comparison_add_keys(&comparison, &values)) {
 *         key_values_read_source(&values, source);
 *         ...let the cluster reach values.offset...
 *         comparison_check(&comparison, &values);
 *         key_values_free(&values);
 *     }
 *
 * Each difference gets a line in the list of the importer's transfer. What expires within the next
 * second is not compared, nor is what replicas of Redis do not share either, such as idle times,
 * nor the order of the members in a JSON document. */
#ifndef RD_TOOLS_IMPORT_COMPARISON_H
#define RD_TOOLS_IMPORT_COMPARISON_H

#include "tools/import/replay.h"

/* Begins zeroed, but for the first five fields. The pointers are borrowed. */
struct comparison {
    struct key_source *source;
    struct importer *cluster;
    /* NULL, or the replay that writes to the cluster. Then only its databases are compared, its
     * stale keys are passed over, a key that differs becomes stale, and any other is checked. */
    struct replay *replay;
    bool is_automatic; /* the user has not asked for it, and it leaves out the libraries */
    /* Other clients may have written to the cluster. So a key that differs without a cause in the
     * replay is kept as it is, and stops the transfer. */
    bool suspects_writers;
    uint64_t keys, differences;
    /* The rest is private. */
    uint64_t db;
    bool scans_cluster;
    struct transfer_scan scan, next_scan;
};

/* Adds the next keys, perhaps none; the same ones until they have been checked. False: all are
 * done, or the transfer of one side has stopped. */
bool comparison_add_keys(struct comparison *comparison, struct key_values *values);

/* Compares those keys, as read from the source, with what the cluster has now. */
void comparison_check(struct comparison *comparison, const struct key_values *values);

/* After the last keys: compares the libraries, and says the result on stderr. False: the libraries
 * could not be listed. If they differ, a replay needs a new snapshot. */
bool comparison_end(struct comparison *comparison);

#endif
