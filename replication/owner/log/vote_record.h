/* A replica's promise and log in a strict database, encoded: as its disk has them, and as they go
 * to another replica (vote.h).
 *
 * It is the promised epoch, 1 or 0 for the right to vote, and the summary of the log, all as
 * varints. Behind them is the log as one packed entry (oplog_pack), unless there is none. */
#ifndef RD_REPLICATION_OWNER_LOG_VOTE_RECORD_H
#define RD_REPLICATION_OWNER_LOG_VOTE_RECORD_H

#include "replication/owner/common/oplog.h"

struct vote_record {
    uint64_t promised;
    bool may_vote;
    struct log_summary log;
    struct resp_slice packed; /* borrowed */
};

/* Appends it. */
void vote_record_pack(struct packer *packer, const struct vote_record *record);

/* Reads one, which borrows `bytes`. False: they are malformed. */
bool vote_record_unpack(struct resp_slice bytes, struct vote_record *out);

#endif
