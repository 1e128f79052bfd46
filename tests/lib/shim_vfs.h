/* A file system for SQLite that writes everything down, and fails on demand: simulated power failures and broken disks.
 *
 * It is the system's own one underneath. What goes through it (and what is told to it by shim_note_sync and shim_mark) is kept as a
 * trace; from a prefix of the trace an image of the folder can be made as a power failure at that point may leave
 * it: what was synced is there, of the rest any part. One trace per process; any thread may write.
 */
#ifndef RD_TESTS_SHIM_VFS_H
#define RD_TESTS_SHIM_VFS_H

#include <stddef.h>
#include <stdint.h>

#define SHIM_VFS "shim"

enum shim_op { SHIM_READ, SHIM_WRITE, SHIM_TRUNCATE, SHIM_SYNC, SHIM_OPS };

/* Registers the VFS, and begins a trace. */
void shim_register(void);

/* Forgets the trace and ends it: no more memory is needed for one. */
void shim_clear(void);

/* The file at `path` was synced past the VFS. */
void shim_note_sync(const char *path);

/* It was written past the VFS. `synced`: these bytes are on disk now, in a step of its own: a power failure may come before. */
void shim_note_write(const char *path, const void *bytes, size_t len, uint64_t at, bool synced);

/* What was written to it and not synced since never gets to the disk, though the system goes on
 * showing it. */
void shim_note_loss(const char *path);

/* The next call that has the system begin to write (sync_file_range) fails with this errno, and what was written to that file is lost: as shim_note_loss. 0: none
 * does. Returns what was set before and has not happened. */
int shim_lose_early(int number);

/* A number in the trace: what the test knows at this point. `strong`: a second kind of mark. */
void shim_mark(uint64_t number, bool strong);

/* The n-th operation of that kind from now on fails (1: the next), and, if `for_good`, all behind it; `full`: as on a full
 * disk. */
void shim_fail(enum shim_op op, unsigned n, bool for_good, bool full);

/* Something past the VFS counts as such an operation: must it fail? Then errno says why. */
bool shim_must_fail(enum shim_op op);

/* From now on all that is written past the VFS gets to the disk, but whoever wants it synced hears of an error; or no more. */
void shim_fail_flushes(bool fail);

/* Ends the failing; true if anything failed. */
bool shim_stop(void);

/* How many steps the trace has. */
size_t shim_steps(void);

enum shim_loss {
    SHIM_LOSE_ALL,  /* what was not synced is gone */
    SHIM_LOSE_SOME, /* each write that was not synced is there, gone, or torn, as the seed says */
    SHIM_LOSE_NONE
};

struct shim_image;

/* An image at the beginning of the trace. */
struct shim_image *shim_image_new(void);

/* Goes on by one step of the trace. */
void shim_image_step(struct shim_image *image);

/* Writes the files as a power failure now would leave them into the empty folder `dir`. */
void shim_image_write(const struct shim_image *image, const char *dir, enum shim_loss loss,
                      uint64_t seed);

/* The last marks of the steps so far; 0 if there were none. */
uint64_t shim_image_mark(const struct shim_image *image, bool strong);

/* Frees. */
void shim_image_free(struct shim_image *image);

#endif
