/* Files that the store writes itself: writing whole pieces, making names durable, and what the system's errors mean. */
#ifndef RD_STORE_COMMON_DISK_H
#define RD_STORE_COMMON_DISK_H

#include <glob.h>
#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"
#include "store/common/types.h"

/* What an errno of a call that wrote or opened a file means: RD_EFULL, RD_ENOMEM, else RD_EIO. */
enum rd_err disk_errno(int number);

/* As pread, but refused with EAGAIN where the disk would have to bring the bytes; with another
 * error, such as ENOSYS, where the system cannot do that. */
ssize_t disk_read_at_once(int fd, void *to, size_t len, uint64_t at);

/* Writes `len` bytes at `at`, all of them unless it fails. Errors: as disk_errno. */
enum rd_err disk_write(int fd, const void *bytes, size_t len, uint64_t at);

/* Writes zeros from `from` on, 64 KB at a time, until `to` is reached or that fails; returns how far it came. */
uint64_t disk_write_zeros(int fd, uint64_t from, uint64_t to);

/* Writes the same bytes again, from `from` to `to` or the end of the file. After a sync that failed the system may go on showing what never got to the disk, and
 * syncs of other processes know nothing of it: only what is written is brought there. Errors: as disk_errno. */
enum rd_err disk_write_again(int fd, uint64_t from, uint64_t to);

/* Makes the names of new files in `dir` durable. Errors: as disk_errno. */
enum rd_err disk_sync_dir(const char *dir);

/* Writes the path of the file `name` in `dir` to `out`, and returns that. */
const char *disk_path(char out[PATH_MAX], const char *dir, const char *name);

/* Finds the paths of the files in `dir` whose names match `pattern`, for globfree. `dir` is taken
 * literally, whatever characters it has. Returns as glob(3). */
int disk_glob(const char *dir, const char *pattern, glob_t *out);

/* The length of that file; 0 if it is not there. */
uint64_t disk_file_bytes(const char *dir, const char *name);

/* True if the folder is on btrfs. */
bool disk_is_btrfs(const char *dir);

/* Whether writing over the bytes of a file takes new disk space, as with copy-on-write. */
enum disk_copying { DISK_NEVER_COPIES, DISK_COPIES_AFTER_SNAPSHOT, DISK_ALWAYS_COPIES };

/* Tells that of a file in `dir`. It opens and closes the file, which ends the POSIX locks that
 * this process has on it. */
enum disk_copying disk_copying_of(const char *dir, const char *name);

/* On btrfs: creates the file if it is not there, and turns copy-on-write off if it is empty, as
 * `chattr +C` does. With `only_new` a file that exists is not opened. Errors are ignored. */
void disk_avoid_copying(const char *dir, const char *name, bool only_new);

/* Opens that file for writing, without following a link. If it is new, it gets the permissions of
 * the file `like` in `dir`, or else 0600. Returns as open(2). */
int disk_open_like(const char *dir, const char *name, const char *like);

/* Removes that file, if it is there and can be removed. */
void disk_remove(const char *dir, const char *name);

/* Puts one sentence into `reason`, as printf does, and returns `err`. */
__attribute__((format(printf, 3, 4))) enum rd_err
disk_say(enum rd_err err, char reason[STORE_REASON_BYTES], const char *format, ...);

#endif
