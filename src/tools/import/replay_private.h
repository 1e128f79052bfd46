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

/* Adds a write to the batch, which must have room. */
void replay_queue(struct replay *replay, struct source_command *command);

/* True if the keys of a write can be in one transaction of the cluster. */
bool replay_is_in_one_slot(const struct replay *replay, const struct source_command *command);

/* Sends a write whose keys are in several slots of a sharded database
 * 0, by way of temporary keys in one slot. */
void replay_across_slots(struct replay *replay, struct source_command *command);

/* Sends RESTORE, or DEL for a key without a payload. */
void replay_write_key(struct replay *replay, const struct transfer_key *key);

/* Notes that a key is left out for its type, and lists it unless it was left out already. */
void replay_skip_key(struct replay *replay, struct source_key key, const char *reason);

/* Makes sure that a database is its own. False: it has stopped. */
bool replay_claim(struct replay *replay, uint64_t db);

/* As replay_claim, for the libraries. */
bool replay_claim_libraries(struct replay *replay);

/* Empties a database, if it is its own. */
void replay_empty(struct replay *replay, uint64_t db);

#endif
