/* A thread that copies SQLite's write-ahead log into the database, so that the loop never does.
 *
 * SQLite starts the log over only when all of it has been copied. So the thread copies once or
 * twice while commits go on, and holds commits back for what came in the meantime. It never waits
 * for readers: while one of them has an old snapshot the log grows, and nobody is held back. */
#ifndef RD_STORE_SQLITE_ENGINE_CHECKPOINTER_H
#define RD_STORE_SQLITE_ENGINE_CHECKPOINTER_H

#include <sqlite3.h>
#include <stdint.h>

#include "base/err.h"
#include "store/common/wal_sync.h"

struct checkpointer;

/* Starts the thread. Takes `db`, a connection of its own, also on error. A checkpoint begins when
 * the log has `limit` pages. `sync` (borrowed) is told if one fails. Errors: RD_ENOMEM, RD_EIO. */
enum rd_err checkpointer_new(sqlite3 *db, int limit, struct wal_sync *sync,
                             struct checkpointer **out);

/* Waits for the thread, frees and nulls. NULL is fine. */
void checkpointer_free(struct checkpointer **checkpointer);

/* From now on a checkpoint begins when the log has `limit` pages. */
void checkpointer_set_limit(struct checkpointer *checkpointer, int limit);

/* True while a checkpoint is under way. */
bool checkpointer_is_busy(struct checkpointer *checkpointer);

/* How many checkpoints have ended that may have changed the database. */
uint64_t checkpointer_count(struct checkpointer *checkpointer);

/* Between transactions: has the whole log copied, and waits for that. False: not all was. */
bool checkpointer_drain(struct checkpointer *checkpointer);

/* Asks to begin a transaction. False (never with `wait`): commits are held back; checkpointer_fd
 * becomes readable when it is worth asking again. */
bool checkpointer_enter(struct checkpointer *checkpointer, bool wait);
int checkpointer_fd(const struct checkpointer *checkpointer);

/* The transaction is over, and the log has `pages`. `now`: begin a checkpoint, however few. */
void checkpointer_leave(struct checkpointer *checkpointer, int pages, bool now);

#endif
