/* Stored values of which every node keeps a copy in memory: the libraries of functions, and the
 * mark of the last SCRIPT FLUSH.
 *
 * A node trusts its copy for LEASE_US from the moment it began to read the value, and beyond that
 * for as long as all members assure it that nothing has changed (broadcast/leases.h). Whoever
 * changes the value outlasts both before it replies. So a command that follows the reply finds the
 * change at any node, also at one that was away or has restarted, as surely as a read finds a
 * write. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_LEASE_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_LEASE_H

#include <stdint.h>

#include "exec/types/command.h"
#include "replication/values/ring/database.h"

#define LEASE_US 100000

struct call;
struct elements;

/* A node's right to use its copy. Zeroed: it has no copy. Times are monotonic. */
struct lease {
    bool known;          /* there is a copy */
    uint64_t version;    /* of the value that was copied (object_version_name); 0: there was none */
    uint64_t read_us;    /* when the read began that brought it */
    uint64_t until_us;   /* the copy is trusted until then */
    uint64_t renew_us;   /* the first call from then on reads the value again */
    uint64_t retry_us;   /* a read has timed out: calls at `port` make no other one before */
    uint64_t changed_us; /* this node has changed the value: older reads give no right */
};

/* One such value. Static. */
struct leased {
    const char *name; /* of its key in DATABASE_SCRIPTS; shorter than LEASE_NAME_BYTES */
    struct lease *(*lease)(struct call *call);

    /* Replaces the copy, since the value has another version. `fields`: of the value, borrowed.
     * Error: RD_ENOMEM, the copy is as it was. */
    enum rd_err (*take)(struct call *call, const struct elements *fields);
    bool optional; /* a call can go on without any copy */
};

#define LEASE_NAME_BYTES 16

/* The key under which the value is stored; borrows `room`. */
struct resp_slice lease_key(const struct leased *value,
                            uint8_t room[DATABASE_HEAD_BYTES + LEASE_NAME_BYTES]);

/* Goes on with `next` when the copy can be trusted: at once, or after a read. If that fails an
 * older copy has to do; without one the call ends with the error, unless the value is optional.
 * Like the two below it keeps the call's arguments and state, and returns what a command's function
 * is to return. */
enum call_progress lease_use(struct call *call, const struct leased *value, command_fn *next);

/* Reads the value in any case, and goes on with `next`. If the read fails so does the call. */
enum call_progress lease_read(struct call *call, const struct leased *value, command_fn *next);

/* The call has changed the value: goes on with `next` when no node trusts an older copy. */
enum call_progress lease_outlast(struct call *call, const struct leased *value, command_fn *next);

#endif
