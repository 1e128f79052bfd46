/* Executes two maintenance commands, which go through the log to be ordered with clients' writes.
 *
 * - An *adoption* merges a key from the recovered disk of a lost node into the cluster, unless the
 *   key has been replaced or deleted since (values/adoption.h).
 * - A *renewal* tidies a key's expiries. For example, one side of a network partition has run
 *   EXPIRE while the other added members: it writes the expiry again, to cover them all
 *   (duties.h). */
#ifndef RD_REPLICATION_OWNER_EXECUTION_CHORES_H
#define RD_REPLICATION_OWNER_EXECUTION_CHORES_H

#include "replication/owner/execution/draft.h"

/* Decides whether the old disk's object, the command's payload, is merged into the draft. Appends
 * that verdict to the reply. Errors: RD_ENOQUORUM unless all home replicas have answered;
 * RD_ENOMEM; those of adoption_unpack. */
enum rd_err chores_adopt(const struct coordinator *co, struct owner_command *command,
                         struct key_draft *draft);

/* Rewrites an expiry that does not cover all elements, merges the siblings of a HyperLogLog, or
 * removes expired fields. `is_owner`: false if the command runs without an owner. Error:
 * RD_ENOQUORUM, if a replica that is out of reach may know better. */
enum rd_err chores_renew(const struct coordinator *co, struct key_draft *draft, bool is_owner);

#endif
