/* The ACL users of backups, beside those of the new cluster that gets their keys. */
#ifndef RD_TOOLS_RESTORE_RESTORE_USERS_H
#define RD_TOOLS_RESTORE_RESTORE_USERS_H

#include "tools/restore/restore.h"
#include "tools/transfer/transfer.h"

/* Names on stderr those that the node at `connection` lacks, or has with other rules or passwords;
 * all of them if it does not tell. Nothing is changed. Without memory the transfer stops. */
void restore_users_compare(const struct restore *restore, struct connection *connection,
                           struct transfer *transfer);

#endif
