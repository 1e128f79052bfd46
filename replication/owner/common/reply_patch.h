/* The replies of an entry without the long values that its followers have anyway.
 *
 * An entry carries the replies of its writes (sessions.h), and that of GETEX or HGETEX is a value
 * that the write has left as it was. A follower gets only a patch of that key's row or delta, and
 * makes all of that again. So the update of the sessions can name those bytes by their offset. The
 * follower has the same update in the end, and a repeated command still gets its first reply. */
#ifndef RD_REPLICATION_OWNER_COMMON_REPLY_PATCH_H
#define RD_REPLICATION_OWNER_COMMON_REPLY_PATCH_H

#include "replication/owner/common/entry_state.h"

/* A shorter update is not worth a search. */
#define REPLY_PATCH_LEAST_BYTES 4096

/* Makes the patch of entry->sessions, a new reference. It may be sent where delta patches may
 * (delta_patch.h). NULL: it saves less than half, or memory has run out. */
struct blob *reply_patch_make(const struct entry *entry);

/* Appends the update that `patch`, which may be any bytes, stands for. The changes of the entry
 * have been resolved. Errors: RD_EREFUSED (it is no patch, or of other rows), RD_ENOMEM; `out` may
 * have a part of it then. */
enum rd_err reply_patch_apply(const struct entry *entry, struct resp_slice patch, struct buf *out);

#endif
