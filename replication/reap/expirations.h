/* Notices when keys expire, for the `expired` event and for clients that cache keys.
 *
 * Nothing is written when a key expires. So while somebody wants to know, each replica walks over
 * the rows that have become due since it last looked, about each PEERS_TICK_US. It also looks at
 * the rows that it stores, for the two cases that the walk cannot see: a value that has expired
 * when it arrives, and one that is replaced between its expiry and the next walk.
 *
 * A row may be due before its key expires: an older sibling expires first, or its vector is to be
 * shortened. The walk meets it only then, so the key gets a deadline in memory. That lasts until
 * the row is stored with a due time that the walk will meet, as it is when the older sibling has
 * been cleared (husks.h).
 *
 * The row of a hash is due when its first field expires (replica_store.c). Further fields get a
 * deadline in memory, until the row is stored again, which takes about a minute at most.
 *
 * A command may overwrite an expired field or collection before any replica has announced it. Its
 * owner has seen the expiry, and announces it itself when the write is stored.
 *
 * Every replica reports the key as changed (notices.h). expiry_checks.h decides which of them
 * reports it as expired (NOTICE_EXPIRED). */
#ifndef RD_REPLICATION_REAP_EXPIRATIONS_H
#define RD_REPLICATION_REAP_EXPIRATIONS_H

#include "replication/cluster/broadcast/notices.h"
#include "replication/core/due/due_walk.h"
#include "replication/core/due/key_deadlines.h"
#include "replication/reap/expiry_checks.h"
#include "replication/replica/replica.h"

#define EXPIRATIONS_REMEMBERED 256
#define EXPIRATIONS_FIELDS_BYTES (64u << 20) /* for deadlines of hashes: further ones get none */

struct expirations {
    struct core *core; /* all borrowed */
    struct replica *replica;
    struct notices *notices;
    struct due_walk walk;
    uint64_t done_ms;  /* all that expired until then, in wall ms, has been reported; 0: unknown */
    uint64_t until_ms; /* the walk under way ends there; else the same as done_ms */
    uint64_t stopped_ms; /* as given to expirations_init */
    uint64_t asked_us;   /* when the last page was asked for */
    struct expiry_checks checks;
    struct key_deadlines keys;   /* that expire later than their rows were due */
    struct key_deadlines fields; /* hashes, by the field that expires next */
    size_t loading;              /* rows that are being read because their deadline has come */
    bool follows;                /* the walks have met the rows that were due before done_ms */
    uint64_t reported[EXPIRATIONS_REMEMBERED]; /* hashes of key and time: each is reported once */
};

/* Starts; borrows the arguments. `stopped_ms`: the wall time at which the node has last run;
 * 0: not known. */
void expirations_init(struct expirations *expirations, struct coordinator *co,
                      struct notices *notices, uint64_t stopped_ms);

/* Frees what it owns. */
void expirations_free(struct expirations *expirations);

/* True if anybody in the cluster wants to know of keys that expire. */
bool expirations_wanted(const struct expirations *expirations);

/* Begins a walk if one is wanted. To be called about each PEERS_TICK_US once the cluster is
 * founded. */
void expirations_tick(struct expirations *expirations);

/* Asks for the next page of a walk, if it is waiting for that. To be called at the end of each
 * turn while expirations_wanted, so that clients are served between two pages. */
void expirations_go_on(struct expirations *expirations);

/* A page of a scan with SCAN_EXPIRATIONS. */
void expirations_scanned(struct expirations *expirations, uint64_t token, enum rd_err err,
                         const struct scanned_row *rows, size_t count, bool end);

/* The replica's answer to ASKER_EXPIRY. */
void expirations_loaded(struct expirations *expirations, const struct replica_answer *answer);

/* An object is stored, changed or not: the key's deadline goes if the walk will meet the row. */
void expirations_rescheduled(struct expirations *expirations, const struct effect *put);

/* Looks at an EFF_STORE_PUT that changes an object, and has not been carried out yet. Pushes no
 * effect itself, but may have notices_changed do so: `put` must be a copy. */
void expirations_storing(struct expirations *expirations, const struct effect *put);

/* Emits what has been found, and what the notices have collected. */
void expirations_flush(struct expirations *expirations);

#endif
