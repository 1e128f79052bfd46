/* A large collection in pieces, since one command with all of it would hold up a node for longer
 * than its request-timeout.
 *
 * The first piece is a payload for RESTORE, which leaves an existing key alone unless told not to.
 * It also has fields that expire, as many as are sure to fit. The others are HSET, SADD, ZADD or
 * RPUSH, and then an HPEXPIREAT for each remaining field that expires. PEXPIREAT comes last,
 * because these would make the key anew, without its expiry, if that has passed meanwhile.
 *
 * Of a stream the first piece has the groups, with their pending entries. Then come the entries,
 * and XSETID. A script adds many entries at once, and is safe to repeat. If the pending
 * entries are too many for one payload, they come last, by XCLAIM, in the same way. */
#ifndef RD_TOOLS_TRANSFER_PIECES_H
#define RD_TOOLS_TRANSFER_PIECES_H

#include "replication/values/stream/stream_group.h"
#include "resp/double_text.h"
#include "tools/transfer/transfer.h"

/* HPEXPIREAT takes no later time, in Redis or here. It is in the year 4199. Valkey takes any. */
#define PIECE_LATEST_FIELD_MS ((UINT64_C(1) << 46) - 1)

#define PIECE_ELEMENTS 2000
#define PIECE_BYTES ((size_t)256 << 10) /* a piece ends with the element that exceeds this */

/* Begins zeroed, but for the first four fields. */
struct pieces {
    struct resp_slice name;          /* of the key; borrowed */
    uint64_t expires_ms;             /* since 1970; 0: never */
    const struct elements *elements; /* borrowed */
    bool has_no_scripts;             /* each entry of a stream gets an XADD */
    enum rd_err err;                 /* why pieces_next has ended early */
    uint32_t next;                   /* the first element that is in no piece yet */
    uint32_t timed_end;              /* fields before this that expire are in the first piece */
    uint32_t next_time;              /* the first field whose expiry may still have to be set */
    uint64_t *order;           /* owned: indices of the elements in the low halves; NULL: by name */
    bool has_state, has_ended; /* XSETID, PEXPIREAT has been given */
    /* Of a stream: the groups whose pending entries are still to be claimed, and how many of the
     * first one's have been. The elements own the groups. */
    const struct stream_group *groups;
    struct stream_state state; /* which these borrow */
    uint32_t group_count, claimed;
    char time[TRANSFER_NUMBER_BYTES];
    struct resp_slice *words; /* of the last command: in `room`, or in `arena` */
    struct arena arena;
    struct resp_slice room[2 + 2 * PIECE_ELEMENTS];
    char scores[PIECE_ELEMENTS][DOUBLE_TEXT_BYTES]; /* among them */
};

/* True if the payload is that of a collection that is to go in pieces. */
bool pieces_are_due(struct resp_slice payload);

/* Appends the first piece to `payload`; there must be an element. `bulk_bytes`: the receiver's
 * proto-max-bulk-len. It is not needed for a key that is there already. Error: RD_ENOMEM. */
enum rd_err pieces_first(struct pieces *pieces, uint64_t bulk_bytes, struct buf *payload);

/* Puts the next command into `words`, and returns how many they are; 0: there is no more, or see
 * `err`. */
size_t pieces_next(struct pieces *pieces);

/* The command that replies the length of such a key, in static storage; NULL: there is none. */
const char *pieces_length_command(enum kind kind);

/* Frees what it owns. */
void pieces_free(struct pieces *pieces);

/* For pieces.c: as pieces_first, of a stream. */
enum rd_err pieces_first_of_stream(struct pieces *pieces, uint64_t bulk_bytes, struct buf *payload);

/* For pieces.c: as pieces_next, of a stream, without the expiry. */
size_t pieces_next_of_stream(struct pieces *pieces);

#endif
