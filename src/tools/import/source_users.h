/* The ACL users of an import's source. A user that the cluster has already is never changed: that
 * could lock out the cluster's own clients, or open it to everybody. */
#ifndef RD_TOOLS_IMPORT_SOURCE_USERS_H
#define RD_TOOLS_IMPORT_SOURCE_USERS_H

#include "tools/import/import_options.h"
#include "tools/transfer/sender.h"

/* Of the import's own connections to the source, which are not the application's. */
#define SOURCE_USERS_OWN_NAME "redynamo-import"

/* With --users, creates the users that the cluster lacks; else names them. With --users or
 * --switch it also names those that have other passwords there. `is_quiet`: it names none.
 *
 * With --sentinel, a client of the source that could not log in to the cluster stops the
 * transfer of `cluster`, which has been flushed. Returns whether that goes on. */
bool source_users_carry(const struct import_options *options, struct sender *cluster,
                        bool is_quiet);

#endif
