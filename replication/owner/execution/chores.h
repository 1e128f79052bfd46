/* Executes two maintenance commands, which go through the log to be ordered with clients' writes.
 *
 * - An *adoption* merges a key from the recovered disk of a lost node into the cluster, unless the
 *   key has been replaced or deleted since (values/adoption.h).
 * - A *renewal* tidies a key's expiries. For example, one side of a network partition has run
 *   EXPIRE while the other added members: it writes the expiry again, to cover them all
 *   (duties.h).
 *
 * A renewal also removes expired hash fields. That is final, so it first hears from every home
 * replica, any of which may have extended a field's TTL in time. It does not wait for them if
 * memory is running out, or the clocks are being set back. Under a memory limit it also does
 * without fewer than W members of its own region. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_CHORES_H
#define RD_REPLICATION_OWNER_EXECUTION_CHORES_H

#include "replication/owner/common/state.h"
#include "replication/owner/execution/draft.h"

/* Decides whether the old disk's object, the command's payload, is merged into the draft. Appends
 * that verdict to the reply. Errors: RD_ENOQUORUM unless all home replicas have answered;
 * RD_ENOMEM; those of adoption_unpack. */
enum rd_err chores_adopt(const struct coordinator *co, struct owner_command *command,
                         struct key_draft *draft);

/* For a read that is about to remove expired fields: spares those that another region may have
 * extended, unless there are so many that each read would be slow. */
void chores_spare_fields(struct owners *owners, struct key_draft *draft);

/* Rewrites an expiry that does not cover all elements, merges the siblings of a HyperLogLog, or
 * removes expired fields. `is_owner`: false if the command runs without an owner. Error:
 * RD_ENOQUORUM, if a replica that is out of reach may know better. */
enum rd_err chores_renew(struct owners *owners, struct key_draft *draft, bool is_owner);

#endif
