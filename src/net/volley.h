/* A volley: reads and writes of many sockets, made in one system call.
 *
 * With small requests half of what a socket costs is the way into the kernel and back. So calls are collected, and volley_fire makes all of them
 * at once: by io_uring, if the kernel has it and allows it, else one after the other. Nothing is ever under way between two volleys: sockets
 * are never waited for, so each call has been answered when volley_fire returns, and memory is borrowed only until then.
 */
#ifndef RD_NET_VOLLEY_H
#define RD_NET_VOLLEY_H

#include <stddef.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "base/err.h"

#define VOLLEY_CALLS 64  /* most of one volley: one more fires those that wait */
#define VOLLEY_PARTS 256 /* most of one write */

struct volley; /* opaque */

/* What came of a call: the number of bytes (0 from a read: the peer has ended), or the negative errno. No call may be added here. */
typedef void volley_on_done(void *arg, ssize_t result);

/* Makes an empty volley. Error: RD_ENOMEM. Free with volley_free. */
enum rd_err volley_new(struct volley **out);

/* Adds a read of at most `len` bytes. `to` is borrowed until on_done is called. */
void volley_read(struct volley *volley, int fd, void *to, size_t len, volley_on_done *on_done,
                 void *arg);

/* Adds a write of `count` parts, as one piece. The parts' bytes are borrowed until on_done is called, `parts` itself is copied. */
void volley_write(struct volley *volley, int fd, const struct iovec *parts, size_t count,
                  volley_on_done *on_done, void *arg);

/* Makes all calls that were added, in order, then calls each on_done, in the same order. */
void volley_fire(struct volley *volley);

/* True if calls are made together. */
bool volley_is_joint(const struct volley *volley);

/* Forgets calls that were not made, frees and nulls. */
void volley_free(struct volley **volley);

#endif
