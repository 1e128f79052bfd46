/* The persistent state of a replica in a strict database, called its *vote*: its promised epoch and
 * its log, like Raft's currentTerm, votedFor and log.
 *
 * A strict database has a partition of its own (partition_number.h), with the same owner, followers
 * and log as any other. What differs is that nobody relies on a promise or an entry before it is
 * synced, and that nothing is applied before it is committed:
 *
 *     changed in memory --> due --> in a batch, with the rows --> committed --> synced
 *
 * The vote is one row of STORE_META (vote_record.h), which is written anew each time. It has the
 * log as of the rows of its batch. After a restart it is not loaded into a log: it only answers
 * candidates, until an owner sends a new one.
 *
 * A replica that may have forgotten a promise, an entry or a row has no right to vote, until
 * vote_recovery.h has got it back. vote_transfer.h passes it on when the replica moves to another
 * node. Either must be allowed by the set of voters, the *roster* (election.h), which is stored in
 * the same row. */
#ifndef RD_REPLICATION_OWNER_LOG_VOTE_H
#define RD_REPLICATION_OWNER_LOG_VOTE_H

#include "replication/owner/common/state.h"
#include "replication/owner/log/vote_record.h"

/* Frees it. NULL is ignored. */
void vote_free(struct vote *vote);

/* Begins to read the vote from the store, if need be. True once it is loaded. */
bool vote_load(struct owners *owners, struct vote *vote);

/* The store has answered that; `row` is borrowed. */
void vote_on_loaded(struct owners *owners, struct vote *vote, enum rd_err err,
                    const struct blob *row);

/* What a replica may take part in: nothing; choosing the next roster (election.h); or also
 * takeovers and commits. */
enum vote_right { RIGHT_TO_NOTHING, RIGHT_TO_ELECT, RIGHT_TO_VOTE };

/* True if this replica has the right to vote. */
bool vote_is_held(const struct owners *owners, const struct vote *vote);

/* Changes its right. */
void vote_set_right(struct owners *owners, struct vote *vote, enum vote_right right);

/* Its rows cannot be relied on: it loses the right to vote, and goes on electing if it is a
 * voter. */
void vote_give_up(struct owners *owners, struct vote *vote);

/* True if others may rely on what it knows of rosters, and on its right to elect. */
static inline bool vote_has_roster_synced(const struct vote *vote) {
    return vote->synced.changes == vote->changes;
}

/* The promise, and the log that belongs to the committed rows. Borrowed until the next step. */
struct vote_record vote_as_stored(const struct owners *owners, const struct partition *partition);

/* Makes another replica's log the stored one. Error: RD_ENOMEM, and nothing has changed. */
enum rd_err vote_replace_log(struct vote *vote, const struct vote_record *record);

/* True if the stored log names a key. */
bool vote_has_changes(const struct vote *vote);

/* Keeps tombstone GC away from the keys of the stored log (watched.h). */
void vote_touch(struct core *core, const struct vote *vote);

/* ---- of any partition: an ordinary one has no vote, and waits for no disk -------------------- */

/* The newest log that this replica has, in memory or stored. */
struct log_summary vote_newest_log(const struct partition *partition);

/* Appends that log, as oplog_pack does with all its changes whole. */
void vote_pack_newest_log(struct packer *packer, const struct partition *partition);

/* True if its promise is synced, so that others may rely on it. */
static inline bool vote_has_promised(const struct partition *partition) {
    return partition->vote == NULL ||
           partition->vote->synced.promised >= partition->following.promised;
}

/* The highest index that is durable in its log (vote_accepted), and in its rows (vote_stored). */
static inline uint64_t vote_accepted(const struct partition *partition) {
    const struct oplog *log = &partition->log;
    if (partition->vote == NULL)
        return log->last;
    const struct log_summary *synced = &partition->vote->synced.log;
    if (synced->head.epoch != log->head.epoch)
        return 0;
    return log->last_kept <= synced->last ? log->last : synced->last;
}
uint64_t vote_synced_rows(const struct partition *partition);
static inline uint64_t vote_stored(const struct partition *partition) {
    return partition->vote == NULL ? partition->log.stored : vote_synced_rows(partition);
}

/* ---- the disk -------------------------------------------------------------------------------- */

/* True if the disk has all of it. */
bool vote_is_synced(const struct owners *owners, const struct partition *partition);

/* Schedules a write of the vote unless it is synced. `tidies` forces one, to drop settled entries
 * from the disk. */
void vote_save(struct owners *owners, struct partition *partition, bool tidies);

/* Has the votes that wait for a sync written again, so that the next batch can have votes. */
void votes_interrupt(struct owners *owners);

/* Emits the rows of the votes that are due, behind all dirty rows of this batch. Returns how
 * many. */
size_t votes_flush(struct owners *owners);

/* That batch has ended. After an error the partitions are in `failed`, a list by vote->next_due,
 * which is returned: their logs in memory are to be forgotten. */
struct vote *votes_on_commit(struct owners *owners, enum rd_err err);

/* Looks whether their sync has ended. */
void votes_poll(struct owners *owners);

#endif
