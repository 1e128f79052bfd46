/* Sends a large collection to a cluster in pieces (pieces.h), each when the one before is answered.
 *
 * It is built under a temporary name (temporary_key.h), checked, and renamed. So after a refusal or
 * an interruption the key is as it was.
 *
 * One that is too large for RENAME is built under its own name. Meanwhile a string under the
 * temporary name marks it as unfinished, so that the next run does not take it for a whole key. */
#ifndef RD_TOOLS_TRANSFER_SENDER_PIECES_H
#define RD_TOOLS_TRANSFER_SENDER_PIECES_H

#include "tools/transfer/pieces.h"
#include "tools/transfer/sender.h"

/* Kinds of commands: it makes a key that clients see; it makes something else; it changes a key. */
enum { RESTORES_KEY, RESTORES_OTHER, RESTORES_ELEMENT };

#define SENDER_KEY_EXISTS "the key exists already; --replace overwrites it"

/* All is borrowed. */
struct sender_collection {
    struct resp_slice name, temporary;
    uint64_t expires_ms; /* since 1970; 0: never */
    const struct elements *elements;
    uint64_t most_renamed_bytes; /* TEMPORARY_KEY_MOST_BYTES */
    bool may_lose_old_value;     /* if it is built under its own name, and that fails */
};

/* Writes the key in the selected database, over an existing one only if the transfer replaces. It
 * counts and lists nothing. False: the transfer has stopped, or `reason` says what went wrong. */
bool sender_add_pieces(struct sender *sender, const struct sender_collection *collection,
                       char reason[SENDER_REASON_BYTES]);

#endif
