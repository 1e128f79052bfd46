/* The shared settings of backups, beside those of the new cluster that gets their keys. */
#ifndef RD_TOOLS_RESTORE_RESTORE_SETTINGS_H
#define RD_TOOLS_RESTORE_RESTORE_SETTINGS_H

#include "tools/restore/restore.h"
#include "tools/transfer/transfer.h"

/* Names on stderr those that differ between the newest backup and the node at `connection`, but
 * not the password. Nothing is changed, and the transfer goes on. */
void restore_settings_compare(const struct restore *restore, struct connection *connection,
                              struct transfer *transfer);

#endif
