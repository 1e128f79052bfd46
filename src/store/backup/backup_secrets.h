/* What backups and histories do not get of a node's rows: the secrets with which a node could join
 * the cluster. They are in the meta row of the shared settings. The hash of requirepass stays, so
 * that a restored node asks for the same password. */
#ifndef RD_STORE_BACKUP_BACKUP_SECRETS_H
#define RD_STORE_BACKUP_BACKUP_SECRETS_H

#include "base/buf.h"
#include "store/block/block.h"

/* backup_secrets_conceal for a row of STORE_META. */
enum rd_err backup_secrets_conceal_meta(struct block_row *row, struct buf *room);

/* If the row may have secrets, gives it a value without them, which lies in `room`. That is empty
 * before, and is to be freed in any case. Error: RD_ENOMEM. */
static inline enum rd_err backup_secrets_conceal(struct block_row *row, struct buf *room) {
    return row->at.space == STORE_META ? backup_secrets_conceal_meta(row, room) : RD_OK;
}

#endif
