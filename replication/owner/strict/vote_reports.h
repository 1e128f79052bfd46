/* Who has a vote in a strict database, as all members hear it.
 *
 * Each home replica reports whether it has its vote: when that changes, when it meets a node, and
 * each second. That is for monitoring, and for refusing a removal that would leave no majority; no
 * decision on the log rests on it. A report also names the version of the roster, so that a node
 * which has missed one is told. */
#ifndef RD_REPLICATION_OWNER_STRICT_VOTE_REPORTS_H
#define RD_REPLICATION_OWNER_STRICT_VOTE_REPORTS_H

#include "replication/owner/log/vote.h"

/* Reports, if it is time. To be called about each PEERS_TICK_US at a home replica. */
void vote_reports_tick(struct owners *owners, struct partition *partition);

/* Takes a REPORT. */
void vote_reports_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                             const struct owner_message *message);

/* Does owners_count_votes (owners.h). */
struct vote_count vote_reports_count(const struct owners *owners, uint32_t database,
                                     uint16_t without);

#endif
