/* Drives what only strict databases need: loading and saving each replica's durable promise and log
 * (its *vote*, vote.h), changes of the voters (election.h), and the recovery and handover of votes.
 * The functions of owners.h call these hooks, which pass the events on to those modules. */
#ifndef RD_REPLICATION_OWNER_STRICT_STRICT_LOGS_H
#define RD_REPLICATION_OWNER_STRICT_STRICT_LOGS_H

#include "replication/owner/common/state.h"

/* Gives up the votes in databases that have lost rows. To be called before any partition runs. */
void strict_logs_note_losses(struct owners *owners);

/* Before and after a strict partition runs. False: its vote is not loaded, and it must wait. */
bool strict_log_prepare(struct owners *owners, struct partition *partition,
                        const struct homes *homes);
void strict_log_conclude(struct owners *owners, struct partition *partition);

/* Opens the partitions of new strict databases, and tidies all. To be called about each
 * PEERS_TICK_US. */
void strict_logs_tick(struct owners *owners);

/* A commit has ended with `err`. */
void strict_logs_on_commit(struct owners *owners, enum rd_err err);

/* Keeps tombstone GC away from the keys of the stored logs (watched.h). */
void strict_logs_touch(const struct owners *owners);

/* Takes a message of a kind from MESSAGE_RECOVER to MESSAGE_REPORT. Error: RD_EPROTO. */
enum rd_err strict_logs_on_message(struct owners *owners, struct partition *partition,
                                   uint16_t member, const struct owner_message *message);

/* A link to a peer has come up. */
void strict_logs_on_met(const struct owners *owners);

/* Does owners_may_give_votes (owners.h). */
bool strict_logs_may_give_votes(struct owners *owners, const struct place_gift *gift);

/* Does owners_give_votes (owners.h). */
bool strict_logs_give_votes(struct owners *owners, const struct place_gift *gift);

/* Does owners_use_database (owners.h). */
bool strict_logs_use_database(const struct owners *owners, uint32_t database);

/* Does the second half of owners_are_current (owners.h). */
bool strict_logs_are_current(struct owners *owners);

#endif
