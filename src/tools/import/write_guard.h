/* Keeps other clients from writing to the databases that an import fills.
 *
 * It reserves them at each member of the cluster (DYNCLUSTER IMPORT), and a thread of its own
 * renews that. A reservation ends with its connection, and soon after its last renewal.
 *
 * A member that is up and has no reservation is a *gap*: it has restarted, is out of this tool's
 * reach, or is too old. Only a comparison of all keys shows whether it has taken writes.
 *
 * All functions are for one thread. */
#ifndef RD_TOOLS_IMPORT_WRITE_GUARD_H
#define RD_TOOLS_IMPORT_WRITE_GUARD_H

#include "health/report.h"
#include "tools/import/import_options.h"

#define WRITE_GUARD_REASON_BYTES 640

struct write_guard_state {
    uint64_t closed_gaps;                    /* so many have ended */
    char open_gap[WRITE_GUARD_REASON_BYTES]; /* why there is one now; else empty */
};

/* The newest write of another client to some databases. */
struct write_guard_use {
    uint64_t idle_ms;                     /* its age; UINT64_MAX: there is none */
    char address[REPORT_ADDRESS_BYTES];   /* of the member that has taken it */
    char error[WRITE_GUARD_REASON_BYTES]; /* why a member that is up has not told; else empty */
};

struct write_guard; /* opaque */

/* Tells a node that this connection belongs to the import, so it may write, and `status` shows the
 * import. A refusal does no harm. */
void write_guard_introduce(struct connection *connection, const struct import_options *options);

/* Starts the thread, with nothing reserved. Borrows `options`. NULL: no memory, or no thread. */
struct write_guard *write_guard_open(const struct import_options *options);

/* Returns when the members take other writes again. Frees and nulls; NULL is fine. */
void write_guard_close(struct write_guard **guard);

/* Reserves one more database, by its real number, and returns when the members have answered. */
void write_guard_reserve(struct write_guard *guard, uint32_t database);

/* Asks the members about one more database, by its real number, and updates `use`. Nothing is
 * reserved. */
void write_guard_find_use(struct write_guard *guard, uint32_t database,
                          struct write_guard_use *use);

/* Renews the reservations now, so that the state covers all time until this call. */
void write_guard_renew(struct write_guard *guard);

/* A copy of the state. */
struct write_guard_state write_guard_state(struct write_guard *guard);

#endif
