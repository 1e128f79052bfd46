/* Rewrites a DUMP payload for a server that cannot read it as it is.
 *
 * Every Redis from 7.0 on, and every Valkey, reads version 10 of the RDB format. The expiry times
 * of hash fields, and what stream_extras.h describes, need later versions. Redis and Valkey do not
 * read each other's, so no file with those suits both. */
#ifndef RD_TOOLS_TRANSFER_PAYLOAD_FIT_H
#define RD_TOOLS_TRANSFER_PAYLOAD_FIT_H

#include "base/buf.h"
#include "replication/values/elements/elements.h"
#include "resp/slice.h"

/* What holds for all releases that a user's name for a server may mean. */
struct payload_server {
    unsigned version; /* of the RDB format, to write */
    bool may_misread; /* what payload_fit_is_unportable finds */
    bool is_valkey_8; /* or later */
};

/* Reads a name such as "redis-8.2", "redis-7.4.1" or "valkey-9". NULL means any server. False: the
 * text names no server, or one before Redis 7.0. */
bool payload_fit_server(const char *name, struct payload_server *out);

/* Appends the payload of a hash without the expiry times of its fields. Error: RD_ENOMEM. */
enum rd_err payload_fit_plain_hash(struct elements *hash, struct buf *out);

/* True for a stream that some servers misread (rdb_listpack_is_portable), or that is damaged. */
bool payload_fit_is_unportable(struct resp_slice payload);

/* Zeroed at first. The caller frees `payload`. */
struct fitted {
    struct buf payload; /* empty: the original fits */
    const char *loss;   /* what it lacks, and what to do, in static storage; NULL: nothing */
};

/* Fits a payload to a version from payload_fit_server. Errors: as rdb_restore_elements. */
enum rd_err payload_fit(struct resp_slice payload, unsigned version, struct fitted *out);

#endif
