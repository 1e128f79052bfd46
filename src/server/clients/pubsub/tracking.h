/* Client-side caching (CLIENT TRACKING): which clients of this node may have cached which keys.
 *
 * Why nothing stale stays cached:
 *   1. A key is noted before the read of it begins. One that a script has not declared is known
 *      only with the answer, and is invalidated if a notice may have come since the call began.
 *   2. Every replica reports every change of its copy to this node, or the node is told that it may
 *      have missed something (replication/cluster/broadcast/notices.h). So whichever copies the
 *      read has met, a later change of one of them is followed by a notice.
 *   3. The invalidation never passes the reply of that read (invalidation.h).
 *   4. A key is taken out of the table only together with an invalidation, or, with NOLOOP, when
 *      the client has changed it itself.
 *
 * A write is reported by each of its N replicas. A client that has read the key is told at the
 * first notice. BCAST clients are told when N notices have come, or TRACKING_GATHER_MS after the
 * first, so that they hear of one write once as a rule. Such a key waits for the others of which
 * notices are missing, again TRACKING_GATHER_MS at most, so that the keys of one command come in
 * one batch. The notices of an expiry lie further apart, and are waited for longer. */
#ifndef RD_SERVER_CLIENTS_PUBSUB_TRACKING_H
#define RD_SERVER_CLIENTS_PUBSUB_TRACKING_H

#include "base/buf.h"
#include "server/clients/common/tracker.h"

struct call;
struct client;
struct clients;

#define TRACKING_GATHER_MS 20

struct tracking_counts {
    size_t clients, keys, items, prefixes; /* an item is one key of one client */
};

/* Has the connection track keys, or changes its options. `target`: the connection that
 * options->redirect names, if any. Error: RD_ENOMEM, nothing has changed. */
enum rd_err tracking_start(struct client *client, const struct tracker_options *options,
                           struct client *target);

/* Adds a prefix to a connection that tracks with BCAST. Error: RD_ENOMEM. */
enum rd_err tracking_add_prefix(struct client *client, struct resp_slice prefix);

/* The connection tracks nothing any more. Fine if it did not. */
void tracking_stop(struct client *client);

/* The connection closes: no invalidations are redirected to it any more. */
void tracking_lose_target(struct client *client);

/* The hooks of observation.h. */
void tracking_begin(struct call *call);
void tracking_end(struct call *call);

/* True if the call's scripts are to be traced, for tracking_note_script. */
bool tracking_wants_trace(const struct call *call);

/* Notes the keys that the call's scripts have read, by their trace (call_trace.h). To be called
 * before the call ends. If the trace is incomplete, the client is told to empty its cache. */
void tracking_note_script(struct call *call, struct resp_slice trace);

/* True if the call's client has asked not to be told of its own writes; then tracking_own_change is
 * to be called for each key that the call has changed. */
bool tracking_skips_own(const struct call *call);
void tracking_own_change(struct call *call, struct resp_slice key);

/* A client may have read a field of the hash `key` that expires at `expires_ms`, in wall ms. A
 * timer tells it, since the replicas may not (reap/expirations.h): they keep only so many deadlines
 * in memory, and know nothing of a row of release 0.10.0 until the scrub has met it. */
void tracking_field_expires(struct clients *clients, struct resp_slice key, uint64_t expires_ms);

/* NOTICE_CHANGED with these keys, and NOTICE_ALL_CHANGED. */
void tracking_changed(struct clients *clients, const struct buf *keys);
void tracking_all_changed(struct clients *clients);

/* For INFO. */
struct tracking_counts tracking_count(const struct clients *clients);

#endif
