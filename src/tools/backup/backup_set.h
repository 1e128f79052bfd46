/* Backups of all nodes of a cluster in one folder. Each node has a subfolder (backup.h), and a
 * *set* is a text file that names the backups which were made together:
 *
 *     000002.set      Redynamo backup set 1
 *                     b231ea60/000002.incr 10.0.0.1:7001
 *                     07c4f9d2/000001.full 10.0.0.2:7001
 *                     end
 *
 * So the old data of a node that has left, or was offline, is never mixed into a later backup. */
#ifndef RD_TOOLS_BACKUP_BACKUP_SET_H
#define RD_TOOLS_BACKUP_BACKUP_SET_H

#include "tools/backup/backup_make.h"

/* Backs up all members of the cluster that order->from belongs to, at the same time, and writes the
 * next set of order->folder. `*missing`: so many members have failed, as stderr was told. Errors,
 * with a sentence in `reason`: any, also if so many are missing that writes may be. */
enum rd_err backup_set_make(const struct backup_order *order, size_t *missing,
                            char reason[STORE_REASON_BYTES]);

/* Appends to `paths` those of the backups that `path` stands for, each with its terminating zero:
 * the members of a set, or of a folder's newest set; else `path` itself. Errors, with a sentence in
 * `reason`: RD_ECORRUPT, RD_EIO, RD_ENOMEM. */
enum rd_err backup_set_expand(const char *path, struct buf *paths, char reason[STORE_REASON_BYTES]);

/* The same for the text of a set that lies in `folder`. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err backup_set_decode(struct resp_slice text, const char *folder, struct buf *paths);

#endif
