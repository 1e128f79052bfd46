/* A thread that brings a file to disk about a second after it was written: `appendfsync everysec`.
 *
 * The same thread makes the file longer before it is full. It has a descriptor of its own and calls fdatasync on it; it never touches SQLite. The file may be overwritten and reset
 * meanwhile. Any thread may call, but for new and free.
 */
#ifndef RD_STORE_COMMON_WAL_SYNC_H
#define RD_STORE_COMMON_WAL_SYNC_H

#include <stdint.h>

#include "base/err.h"

struct wal_sync;

/* Opens `path`, which must exist, and starts the thread, idle. Free with wal_sync_free. Errors: RD_ENOMEM, RD_EIO. */
enum rd_err wal_sync_new(const char *path, struct wal_sync **out);

/* Whether the thread syncs what was written, within a second or so. Off, what was written is remembered. */
void wal_sync_enable(struct wal_sync *sync, bool everysec);

/* The file was written. */
void wal_sync_written(struct wal_sync *sync);

/* Syncs now, on the caller's thread. Error: RD_EIO, also if
 * wal_sync_failed. */
enum rd_err wal_sync_now(struct wal_sync *sync);

/* A ticket above all earlier ones has the thread sync, even if it is not enabled. True if a sync
 * that began after that has succeeded. The thread then signals `event_fd`, unless that is -1. */
bool wal_sync_behind(struct wal_sync *sync, uint64_t ticket, int event_fd);

/* Has an fdatasync failed? Then the system may have dropped what it held; nothing is synced any more until wal_sync_recovered
 * says that it is on disk by other means. */
bool wal_sync_failed(struct wal_sync *sync);

/* As if one had: somebody else was told that something of the file is lost. */
void wal_sync_fail(struct wal_sync *sync);

/* All that was written before is on disk by other means, or is not needed any more. */
void wal_sync_recovered(struct wal_sync *sync);

/* How long 99 of 100 of the last syncs took at most, in microseconds; 0 before the first. */
uint64_t wal_sync_p99_us(struct wal_sync *sync);

/* The thread makes the file, which is `size` bytes long, a few megabytes longer by zeros, so that nobody else need wait for that. Until
 * wal_sync_length says that it is done only the first `size` bytes may be written. */
void wal_sync_lengthen(struct wal_sync *sync, uint64_t size);

/* How long the file is by now, and whether the thread is still at it (`*busy`); `wait`: waits until it is not. What it cannot
 * lengthen stays as it was. */
uint64_t wal_sync_length(struct wal_sync *sync, bool wait, bool *busy);

/* Stops the thread without another sync, closes, frees and nulls. NULL is fine. */
void wal_sync_free(struct wal_sync **sync);

#endif
