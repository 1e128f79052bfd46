/* Judges the replica counts that an operator asks for, and makes the record of their change
 * (replica_change.h). Nothing here changes the node. */
#ifndef RD_REPLICATION_REBALANCE_REPLICA_PROPOSAL_H
#define RD_REPLICATION_REBALANCE_REPLICA_PROPOSAL_H

#include "replication/requests/common/coordinator.h"

/* The counts that the cluster has, or is changing to. */
void replica_proposal_current(const struct coordinator *co, struct replica_table *out);

/* Makes the record that leads to the table in `text`. If the cluster has these counts already, or
 * is changing to them, its version is the present one. Error: RD_EREFUSED, and `why` says why. */
enum rd_err replica_proposal_make(const struct coordinator *co, struct resp_slice text,
                                  struct replica_record *out, char why[BIRTH_WHY_BYTES]);

/* Whether a change may begin now. Errors, with a sentence in `why`: RD_ENOQUORUM (a member is
 * offline), RD_EREFUSED (members are changing). */
enum rd_err replica_proposal_check_members(const struct coordinator *co, char why[BIRTH_WHY_BYTES]);

/* What this node answers to a LIMITS frame. */
struct member_limits replica_proposal_own_limits(const struct core *core);

/* Whether the members' quorums and disks allow the change. `limits` is by member index.
 * Errors, with a sentence in `why`: RD_EREFUSED, RD_ENOMEM. */
enum rd_err replica_proposal_check_limits(const struct coordinator *co,
                                          const struct replica_record *record,
                                          const struct member_limits *limits,
                                          char why[BIRTH_WHY_BYTES]);

#endif
