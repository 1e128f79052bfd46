/* Makes a cluster go through what a Redis has gone through: a snapshot, then commands in their
 * order. They come from a replication stream or from append-only files.
 *
 * A replica of Redis lets nothing expire by itself, but the cluster does. So a command that is
 * replayed late may miss its key. Nor can a command be repeated that may have taken effect. And a
 * command of a module may do something else in the cluster than it did in Redis.
 *
 *   - With a source that runs, such keys become stale (key_table.h). The caller reads them from the
 *     source, replays up to the offset of that read, and hands them to replay_refresh. All other
 *     keys that a command writes become unchecked, and the caller compares them in the same way.
 *   - With files, all expiries are postponed until replay_restore_expiries, and a command that
 *     fails stops the replay. The keys of a module's command stay stale, and the caller lists them.
 *
 * It writes only to databases that were empty when it first needed them, or that it has emptied
 * then for --flush. It never empties others. Libraries of functions belong to no database, so it
 * changes only those that it has loaded, and with --flush those that have the same names. */
#ifndef RD_TOOLS_IMPORT_REPLAY_H
#define RD_TOOLS_IMPORT_REPLAY_H

#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"
#include "replication/values/ring/spread_record.h"
#include "tools/import/key_table.h"
#include "tools/import/key_values.h"
#include "tools/import/write_guard.h"
#include "tools/transfer/eviction_watch.h"
#include "tools/transfer/rdb_file.h"

#define REPLAY_MOST_COMMANDS 1024  /* of a batch */
#define REPLAY_CLOCK_ERROR_MS 1000 /* the clocks of nodes differ by less */

struct replay_step {
    struct source_command *command;
    bool in_transaction; /* at the source */
    bool has_failed;
    bool is_unknown;   /* it has failed, and may take effect later */
    const char *error; /* with which the cluster has answered; or NULL */
};

/* Databases, by their numbers at the source. */
struct replay_set {
    bool has[DATABASE_MOST];
};

/* Made by replay_open. The caller then sets the fields that say so. */
struct replay {
    struct importer importer;  /* first */
    struct key_source *source; /* borrowed; set by the caller. NULL: it replays files */
    struct write_guard *guard; /* borrowed; set by the caller. NULL: others may write too */
    bool flushes;              /* set by the caller: as --flush. It needs a guard */
    uint64_t source_db;        /* of the next command; may be set by the caller */
    bool is_late;              /* set by the caller: the next commands are more than a second old */
    bool needs_snapshot;       /* a command could not be followed: it has to begin again */
    uint64_t writes;  /* commands so far, without the source's removal of what has expired */
    uint64_t scripts; /* that it has put into the cluster's script cache */
    struct key_table keys;
    /* Borrowed, or NULL; set by the caller while it replays the commands that the source ran during
     * the read of these keys. A key that one of them writes is removed, and becomes stale. */
    struct key_values *being_read;
    struct eviction_watch evictions; /* begins with each snapshot; the caller polls and confirms */
    uint64_t warned;                 /* a bit for each kind of refusal that has been reported */
    /* The rest is private. */
    const struct import_options *options;
    struct replay_set owned, wanted;
    struct buf libraries; /* the names of its own, each with a zero behind it */
    bool wants_libraries;
    bool has_flushed;            /* keys that it had not written may have been deleted */
    bool is_sharded;             /* database 0 is */
    struct spread_record spread; /* of the cluster, when the connection was opened */
    bool in_transaction;
    bool has_met_unsupported; /* a key of a type that Redynamo does not have */
    struct replay_step batch[REPLAY_MOST_COMMANDS];
    size_t count, bytes; /* of the batch */
    struct arena arena;  /* of the batch */
};

/* True if it has made this database of the source its own. */
static inline bool replay_owns(const struct replay *replay, uint64_t db) {
    return db < DATABASE_SCRIPTS && replay->owned.has[db];
}

/* Connects, if --to is a node of Redynamo. Borrows `options`. False: the transfer has stopped. To
 * be closed in either case. */
bool replay_open(struct replay *replay, const struct import_options *options);

/* Closes and frees. Commands that have not been flushed are dropped. */
void replay_close(struct replay *replay);

/* True if the transfer has stopped only because the cluster is out of reach or takes no writes. */
bool replay_has_lost_cluster(const struct replay *replay);

/* After that: connects again, and lets the transfer go on. False: it has stopped again. */
bool replay_reconnect(struct replay *replay);

/* With files, before replay_begin: notes the databases of the next command, and stops the transfer
 * if that is sure to stop the replay. Nothing is written. */
void replay_survey(struct replay *replay, const struct resp_slice *argv, size_t argc);

/* Begins, or begins again: removes what it has written, and loads a snapshot, if there is one. The
 * transfer stops if a key is left out, unless it is for its type and the importer skips those. What
 * can be known beforehand stops it before anything is deleted.
 * `name` is for errors. */
void replay_begin(struct replay *replay, const char *name, const struct rdb_file *snapshot);

/* Takes the next command, and sends it now or with later ones. */
void replay_command(struct replay *replay, const struct resp_slice *argv, size_t argc);

/* Returns when all commands have been answered. If the connection breaks meanwhile, the transfer
 * stops, and the keys of those commands are stale. */
void replay_flush(struct replay *replay);

/* After replay_flush: overwrites or deletes these keys, which are then no longer stale. */
void replay_refresh(struct replay *replay, const struct transfer_key *keys, size_t count);

/* After the last file: gives keys and fields their true expiries. */
void replay_restore_expiries(struct replay *replay);

#endif
