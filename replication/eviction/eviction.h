/* Holds a node to its limits (core/usage/size_limit.h), each by itself and all in the same way.
 *
 *     census.h --> core/usage/key_usage.h --> victims.h --> owners_evict
 *     reports.h, recall.h --^
 *
 * A node that stores too much chooses among its own keys, and has the owner of each one delete it.
 * That is a DEL like any other, so it reaches all replicas and no older value returns. It has one
 * condition: the key must still be what this node has stored. So a key that was written, or has
 * lost its TTL, since it was chosen stays.
 *
 * The keys of a strict database count, but are never evicted: they are locks and counters.
 *
 * Each replica of a key may evict it, and no node waits for another. A node that cannot evict
 * tells the others, and writes that add data to its partitions are refused (over_limit.h). */
#ifndef RD_REPLICATION_EVICTION_EVICTION_H
#define RD_REPLICATION_EVICTION_EVICTION_H

#include "replication/eviction/census.h"
#include "replication/eviction/expired_fields.h"
#include "replication/eviction/read_reports.h"
#include "replication/eviction/recall.h"
#include "replication/eviction/reports.h"
#include "replication/eviction/victims.h"
#include "replication/owner/owners.h"

/* The work for one limit. */
struct evictor {
    struct victims victims;
    uint32_t open_count;    /* evictions that owners have not answered */
    uint64_t not_before_us; /* none begins until then */
};

struct eviction {
    struct core *core; /* all three borrowed */
    struct coordinator *co;
    struct owners *owners;
    struct census census;
    struct reports reports;
    struct read_reports read_reports;
    struct recall recall;
    struct expired_fields fields;
    uint64_t started_ms;    /* wall time of the first eviction_run */
    uint64_t not_before_us; /* no eviction begins until then */
    uint64_t due_us;        /* when eviction_run has something to do; UINT64_MAX: at a tick */
    struct buf evicted;     /* keys for the next NOTICE_EVICTED */
    struct evictor evictors[1 + DATABASE_LIMITS_MOST]; /* for the general limit, then the others */
};

/* Starts without a limit. Borrows the arguments. */
void eviction_init(struct eviction *eviction, struct coordinator *co, struct owners *owners);

/* Frees what it owns. A zeroed one is ignored. */
void eviction_free(struct eviction *eviction);

/* Replaces all limits; copies them. May be called outside a step. */
void eviction_set_limits(struct eviction *eviction, struct size_limit general,
                         const struct database_limits *databases);

/* Looks at the rows that are about to be stored: the effects from index `first` on. */
void eviction_note_writes(struct eviction *eviction, size_t first);

/* A page of a scan with SCAN_CENSUS. */
void eviction_scanned(struct eviction *eviction, uint64_t token, enum rd_err err,
                      const struct scanned_row *rows, size_t count, bool end);

/* `member` has just been linked to. */
void eviction_met(struct eviction *eviction, uint16_t member);

/* A USAGE of `member`. Error: RD_EPROTO. */
enum rd_err eviction_take(struct eviction *eviction, uint16_t member, const struct wire_msg *msg);

/* To be called when the limit `is_flushed`, before any write is judged. */
void eviction_follow_flush(struct eviction *eviction);

/* Does what is due. To be called about each PEERS_TICK_US, and when eviction_due_us has come.
 * `may_evict`: this node is a member of a founded cluster, and serves. */
void eviction_run(struct eviction *eviction, bool may_evict);

/* Monotonic; UINT64_MAX: the next tick will do. */
static inline uint64_t eviction_due_us(const struct eviction *eviction) {
    const uint64_t send_us = eviction->reports.send_us;
    return send_us != 0 && send_us < eviction->due_us ? send_us : eviction->due_us;
}

#endif
