/* Executes two maintenance commands, which go through the log to be ordered with clients' writes.
 *
 * - An *adoption* merges a key from the recovered disk of a lost node into the cluster, unless the
 *   key has been replaced or deleted since (values/adoption.h).
 * - A *renewal* tidies a key's expiries. For example, one side of a network partition has run
 *   EXPIRE while the other added members: it writes the expiry again, to cover them all
 *   (duties.h).
 *
 * A renewal also removes expired hash fields, and so do commands on their hash. That is final, and
 * another replica may have extended a field's TTL in time. So a field is removed only when all
 * replicas that could have acknowledged that have been *heard* since its deadline. Fewer than W
 * members of a region cannot have. A renewal has time, and waits for those of its own region too,
 * unless there is a memory limit. Nobody is waited for if memory is running out, or the clocks are
 * being set back. */
#ifndef RD_REPLICATION_OWNER_BATCHES_CHORES_H
#define RD_REPLICATION_OWNER_BATCHES_CHORES_H

#include "replication/owner/common/state.h"
#include "replication/owner/execution/draft.h"

/* Decides whether the old disk's object, the command's payload, is merged into the draft. Appends
 * that verdict to the reply. Errors: RD_ENOQUORUM unless all home replicas have answered;
 * RD_ENOMEM; those of adoption_unpack. */
enum rd_err chores_adopt(const struct coordinator *co, struct owner_command *command,
                         struct key_draft *draft);

/* As in struct key_standing, for an open draft that has the rest of its standing. */
uint64_t chores_heard_ms(struct owners *owners, const struct key_draft *draft);

/* Asks the other regions, if the draft has expired fields and can remove none of them. */
void chores_ask_regions(struct owners *owners, const struct key_draft *draft);

/* Rewrites an expiry that does not cover all elements, merges the siblings of a HyperLogLog, or
 * removes expired fields. `is_owner`: false if the command runs without an owner. Error:
 * RD_ENOQUORUM, if a replica that is out of reach may know better. */
enum rd_err chores_renew(struct owners *owners, struct key_draft *draft, bool is_owner);

#endif
