/* What the files of a replay (replay.h) share. */
#ifndef RD_TOOLS_IMPORT_REPLAY_PRIVATE_H
#define RD_TOOLS_IMPORT_REPLAY_PRIVATE_H

#include "tools/import/replay.h"

#define REPLAY_SKIP_ADVICE                                                                         \
    "--skip-unsupported leaves out search indexes, and keys of types that Redynamo does not have"

/* False if a write replaces or deletes each of its keys, whatever that was. */
static inline bool replay_reads_keys(const struct source_command *command) {
    return command->effect != SOURCE_DELETES && command->effect != SOURCE_REPLACES;
}

/* The transfer that a failure stops. */
static inline struct transfer *replay_transfer(struct replay *replay) {
    return &replay->importer.sender.transfer;
}

/* Its lowest member from `db` on; DATABASE_MOST: there is none. */
static inline uint32_t replay_set_next(const struct replay_set *set, uint32_t db) {
    while (db < DATABASE_MOST && !set->has[db]) {
        db++;
    }
    return db;
}

/* Adds a write to the batch, which must have room. */
void replay_queue(struct replay *replay, struct source_command *command);

/* True if the keys of a write can be in one transaction of the cluster. */
bool replay_is_in_one_slot(const struct replay *replay, const struct source_command *command);

/* Sends a write whose keys are in several slots of a sharded database
 * 0, by way of temporary keys in one slot. */
void replay_across_slots(struct replay *replay, struct source_command *command);

/* Sends RESTORE, or DEL for a key without a payload. */
void replay_write_key(struct replay *replay, const struct transfer_key *key);

/* Lists a key if it cannot be written, and counts it as left out. Nothing is sent. */
void replay_check_key(struct replay *replay, const struct transfer_key *key);

/* Notes that a key is left out for its type, and lists it unless it was left out already. */
void replay_skip_key(struct replay *replay, struct source_key key, const char *reason);

/* Notes that it needs a database. It stops if the cluster lacks that one. */
void replay_want(struct replay *replay, uint64_t db);

/* Makes all of these its own, or none. False: it has stopped. */
bool replay_claim_wanted(struct replay *replay);

/* Makes sure that a database is its own. False: it has stopped. */
bool replay_claim(struct replay *replay, uint64_t db);

/* Empties a database, if it is its own. */
void replay_empty(struct replay *replay, uint64_t db);

/* Stops the transfer if the cluster has another library under that name, which it may not
 * replace. Returns whether this one has to be loaded. */
bool replay_check_library(struct replay *replay, struct resp_slice code);

/* Loads a library after that check. As the take_library of its transfer. */
void replay_take_library(struct transfer *transfer, struct resp_slice code);

/* Deletes its own libraries. */
void replay_drop_libraries(struct replay *replay);

/* Carries out a FUNCTION command. */
void replay_function(struct replay *replay, const struct source_command *command);

/* Puts a script into the cluster's cache. A refusal only leaves it uncounted. */
void replay_script(struct replay *replay, struct resp_slice text);

#endif
