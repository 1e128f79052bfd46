/* DYNSET and DYNDEL in a strict database, which keeps no siblings. Such a write takes place only if
 * its context covers all that the key has, so it is a compare-and-set. */
#ifndef RD_REPLICATION_OWNER_BATCHES_CONTEXT_PUT_H
#define RD_REPLICATION_OWNER_BATCHES_CONTEXT_PUT_H

#include "replication/owner/execution/draft.h"

#define CONTEXT_PUT_REFUSED                                                                        \
    "a strict database keeps no siblings, and the key has a value that the context does not "      \
    "cover: read it again with DYNGET"

/* Whether a TASK_CONTEXT_PUT may replace the draft's key. Errors: RD_ETOOMANYSIBLINGS,
 * RD_EBADCONTEXT, RD_ENOMEM. */
enum rd_err context_put_check(const struct coordinator *co, const struct owner_command *command,
                              const struct key_draft *draft);

/* Sets the command's reply to the context of `written`. Error: RD_ENOMEM. */
enum rd_err context_put_reply(const struct coordinator *co, struct owner_command *command,
                              const struct object *written);

#endif
