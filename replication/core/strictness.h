/* Which databases are strict, and in which of them this node has a vote (owner/log/vote.h).
 *
 * A database of a running cluster is first *marked*: nobody begins a request there any more. It is
 * strict when nothing of its earlier requests is left (strict_switch.h). Both sets only grow, and
 * belong to the cluster's state (cluster/certificate.h). */
#ifndef RD_REPLICATION_CORE_STRICTNESS_H
#define RD_REPLICATION_CORE_STRICTNESS_H

#include "replication/values/ring/database_set.h"
#include "replication/values/ring/slot.h"

/* Zeroed: all databases are ordinary. */
struct strictness {
    struct database_set strict;
    struct database_set marked; /* includes those */
};

/* Zeroed: this node has no vote anywhere. */
struct voting_rights {
    struct database_set held;
    struct database_set damaged; /* rows of these were found damaged, and owner/ is yet to hear */
};

/* True if the key is of a strict database. */
static inline bool strictness_has_key(const struct strictness *strictness, struct resp_slice key) {
    return strictness->strict.count > 0 && database_set_has(&strictness->strict, database_of(key));
}

/* True if the key takes no ordinary write: its database is strict, or is about to be. */
static inline bool strictness_marks_key(const struct strictness *strictness,
                                        struct resp_slice key) {
    return strictness->marked.count > 0 && database_set_has(&strictness->marked, database_of(key));
}

/* True if the database is marked, and not strict yet. */
static inline bool strictness_is_pending(const struct strictness *strictness, uint32_t database) {
    return database_set_has(&strictness->marked, database) &&
           !database_set_has(&strictness->strict, database);
}

/* The slot of a database that can be strict. Database 0 can if all its keys are in slot 0. */
static inline uint16_t strictness_slot(uint32_t database) {
    return database == 0 ? 0 : database_slot(database);
}

/* Makes `*out` (overwritten) of its two sets, each as database_set_pack writes it. Error:
 * RD_EPROTO. */
enum rd_err strictness_unpack(struct resp_slice strict, struct resp_slice marked,
                              enum partitioner partitioner, struct strictness *out);

#define STRICTNESS_PENDING "the database is being made strict; nothing was written"

#endif
