/* Where the arguments of a command become keys: each key that a client names gets the name under
 * which it is stored (replication/values/ring/database.h).
 *
 * Everything behind that point has stored names only: calls, queued transactions, orders that go to
 * other nodes. Whoever replies a key, or shows one, takes database_shown of it.
 */
#ifndef RD_EXEC_TABLE_KEY_NAMES_H
#define RD_EXEC_TABLE_KEY_NAMES_H

#include "base/err.h"
#include "exec/table/command_table.h"
#include "resp/slice.h"

/* Room for the arguments of one command; a zeroed struct is fine, and it can be used again. */
struct key_names {
    struct resp_slice *argv; /* owned, and behind them the bytes of the keys */
    size_t bytes;            /* of the allocation */
};

/* Puts the keys of database `number` in place of what the client calls them. `keys`: command_keys
 * of these arguments. *argv is left alone or becomes names->argv, which borrows all that is no key,
 * and lasts until `names` is used again.
 * Error: RD_ENOMEM, nothing changed. */
enum rd_err key_names_make(struct key_names *names, uint32_t number,
                           const struct command_keys *keys, const struct resp_slice **argv,
                           size_t argc);

/* Gives memory above `keep` bytes back. */
void key_names_trim(struct key_names *names, size_t keep);

#endif
