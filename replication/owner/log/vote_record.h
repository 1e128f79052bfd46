/* A replica's promise and log in a strict database, encoded: as its disk has them, and as they go
 * to another replica (vote.h).
 *
 * It is the promised epoch, flags, and the summary of the log, all as varints. The flags are 1 for
 * the right to vote, 2 for the right to elect, and 4 if a packed roster_state follows. Last comes
 * the log as one packed entry (oplog_pack), unless there is none. Without such a state, as in all
 * votes of release 0.4.0, the first flag stands for both rights. */
#ifndef RD_REPLICATION_OWNER_LOG_VOTE_RECORD_H
#define RD_REPLICATION_OWNER_LOG_VOTE_RECORD_H

#include "replication/owner/common/oplog.h"
#include "replication/owner/common/roster.h"

struct vote_record {
    uint64_t promised;
    bool may_vote, may_elect;
    struct roster_state roster;
    struct log_summary log;
    struct resp_slice packed; /* borrowed */
};

/* Appends it. */
void vote_record_pack(struct packer *packer, const struct vote_record *record);

/* Reads one, which borrows `bytes`. False: they are malformed. */
bool vote_record_unpack(struct resp_slice bytes, struct vote_record *out);

#endif
