/* Pieces: how large frames travel without holding up small ones.
 *
 * A large frame leaves as many small ones, between which others pass:
 *
 *     PIECE (bytes that follow behind these) (bytes)
 *
 * One frame after the other is cut, so pieces need no name: each begins where the last one ended.
 * Only peers that put them together again may be sent any, which is the caller's business, and so
 * is which frames may be overtaken. What has come of a frame ends with its link.
 */
#ifndef RD_NET_PIECES_H
#define RD_NET_PIECES_H

#include <stddef.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/buf.h"
#include "base/err.h"
#include "resp/command.h"
#include "resp/slice.h"

#define PIECE_BYTES ((size_t)64 * 1024)

/* ---- what leaves ----------------------------------------------------------------------------- */

/* Frames that wait to be cut, and those that must not overtake them. Zeroed: none. */
struct pieces_out {
    struct cut *first; /* owned, as are all behind it */
    size_t taken;      /* bytes of the first that have left */
    uint64_t bytes;    /* of all, without those */
    size_t count, due; /* frames; those of them that may leave: see pieces_release */
};

/* Puts `frame` behind the others (takes a reference). `whole`: it is not cut, it only has to come
 * last. Error: RD_ENOMEM. */
enum rd_err pieces_add(struct pieces_out *out, struct blob *frame, bool whole);

/* All frames that were added so far may leave. */
void pieces_release(struct pieces_out *out);

/* Makes the next frame that is to be sent; returns it with a reference. RD_ENOTFOUND: there is none
 * that may leave. Error: RD_ENOMEM, nothing changed. */
enum rd_err pieces_next(struct pieces_out *out, struct blob **piece);

/* Forgets all. */
void pieces_out_free(struct pieces_out *out);

/* ---- what arrives ---------------------------------------------------------------------------- */

/* The frame that is arriving. Zeroed: none. Must not move in memory while one is. A long argument
 * of it is kept apart from the start (resp_command_part), so that whoever wants to keep it need not
 * copy it. */
struct pieces_in {
    size_t len;       /* bytes of the whole frame; 0: none is under way */
    size_t filled;    /* of them, so many have come */
    struct buf bytes; /* all that is not kept apart */
    struct resp_limits limits;
    struct resp_command_reader reader;
};

/* True if a frame is a piece of another. */
bool pieces_is(const struct resp_slice *argv, size_t argc);

/* Adds one (pieces_is). RD_OK: the frame is whole, until pieces_done. RD_EINCOMPLETE: more is to
 * come. Errors: RD_EPROTO (it is not what was to come next), RD_ETOOBIG (the frame would have more
 * than `max_bytes`), RD_ENOMEM: the link is of no more use. */
enum rd_err pieces_take(struct pieces_in *in, const struct resp_slice *argv, size_t max_bytes);

/* The arguments of the frame that is whole, borrowed until pieces_done, and the blob that one of
 * them is all of, if one is long; NULL: none. Errors: RD_EPROTO (it is no frame), RD_ENOMEM. */
enum rd_err pieces_frame(struct pieces_in *in, const struct resp_slice **argv, size_t *argc,
                         struct blob **whole);

/* Forgets the frame. */
void pieces_done(struct pieces_in *in);

#endif
