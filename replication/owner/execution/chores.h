/* What is computed for commands that are no client's orders: adoptions and renewals. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_CHORES_H
#define RD_REPLICATION_OWNER_EXECUTION_CHORES_H

#include "replication/owner/execution/draft.h"

/* Decides what becomes of an old disk's object (adoption.h), and appends that verdict to the
 * command's reply. Errors: RD_ENOQUORUM, RD_ENOMEM, or of adoption_unpack. */
enum rd_err chores_adopt(const struct coordinator *co, struct owner_command *command,
                         struct key_draft *draft);

/* Writes an expiry again that does not cover all elements, or makes the siblings of a HyperLogLog
 * one, or removes the fields that have expired. `is_owner`: it is not computed unfenced. Error:
 * RD_ENOQUORUM. */
enum rd_err chores_renew(const struct coordinator *co, struct key_draft *draft, bool is_owner);

#endif
