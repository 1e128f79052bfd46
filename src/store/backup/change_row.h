/* A changed row, as a node sends it for a history, and as the history keeps it: a byte that is 0 or
 * 1, then a row of a backup (backup_row.h).
 *
 * With 0 the row has its new value, or was erased. With 1 it has a chain of patches (row_patch.h)
 * in place of the value, the oldest first, each behind its length as a varint. */
#ifndef RD_STORE_BACKUP_CHANGE_ROW_H
#define RD_STORE_BACKUP_CHANGE_ROW_H

#include "store/backup/backup_row.h"

struct change_row {
    struct block_row row;
    bool is_patched;
};

/* Appends it. Errors: as buf_reserve; `out` may have a part of it then. */
enum rd_err change_row_append(struct buf *out, const struct change_row *change);

/* Takes one from the front of `rest`; `*out` borrows these bytes. Errors: as backup_row_take. */
enum rd_err change_row_take(struct resp_slice *rest, struct change_row *out);

/* Replaces the reference `*value` by the row's value after the change; NULL means that there is no
 * such row. Patches of another value are passed over: `*value` may come from a backup that is newer
 * than they are. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err change_row_apply(const struct change_row *change, struct blob **value);

#endif
