/* The follower's side of log replication, like the receiver of Raft's AppendEntries.
 *
 * A follower accepts the entries of the epoch that it has promised, in order, once the rows of
 * their keys are in memory. After a gap, or a change that does not fit its copy, it rejects the
 * entry, and the owner sends it again.
 *
 * With up to three home replicas, the follower and the owner are a majority, so an accepted entry
 * is committed and is applied at once. With more, the follower waits for the owner's commit index.
 * It also waits in a strict database, where the owner's copy counts only once it is synced
 * (vote.h). */
#ifndef RD_REPLICATION_OWNER_LOG_FOLLOWER_H
#define RD_REPLICATION_OWNER_LOG_FOLLOWER_H

#include "replication/owner/common/state.h"

/* From now on it accepts nothing of an earlier epoch. `leader`: as in struct following. */
void follower_promise(struct owners *owners, struct partition *partition, uint64_t epoch,
                      uint16_t leader);

/* Takes a RESET, ENTRY or POLL of the promised epoch. Error: RD_EPROTO. */
enum rd_err follower_on_round(struct owners *owners, struct partition *partition,
                              const struct owner_message *message);

/* Accepts, applies and acknowledges as far as it can. */
void follower_advance(struct owners *owners, struct partition *partition);

/* Its disk has failed: it forgets its log, and tells the owner. */
void follower_fail(struct owners *owners, struct partition *partition);

/* Drops the entries that wait for their rows. */
void follower_drop_arrived(struct owners *owners, struct partition *partition);

/* Answers a COMPARE of `member`, and fetches the rows that it names. Error: RD_EPROTO. */
enum rd_err follower_on_compare(struct owners *owners, struct partition *partition, uint16_t member,
                                const struct owner_message *message);

#endif
