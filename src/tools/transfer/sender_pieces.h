/* Sends a collection to a cluster in pieces (pieces.h), each when the one before is answered. */
#ifndef RD_TOOLS_TRANSFER_SENDER_PIECES_H
#define RD_TOOLS_TRANSFER_SENDER_PIECES_H

#include "tools/transfer/pieces.h"
#include "tools/transfer/sender.h"

/* Kinds of commands: it makes a key that clients see; it makes something else; it adds to a key.
 * The sender's note_reply must count a RESTORES_KEY that has succeeded in the transfer's `keys`,
 * and list the key of a RESTORES_ELEMENT that has failed. */
enum { RESTORES_KEY, RESTORES_OTHER, RESTORES_ELEMENT };

/* How far a key has come. */
enum pieces_state { PIECES_UNSENT, PIECES_WRITTEN, PIECES_REFUSED };

/* Sends some or all elements of a key, of a stream all. The first ones make the key; only if that
 * has succeeded do others follow. If the cluster refuses one of those, the key is deleted and no
 * longer counted. Errors: RD_ENOMEM, RD_ETOOLARGE (for the server's proto-max-bulk-len; none of
 * these elements was sent), RD_EUNKNOWN (the key may have been written in part; a list that may
 * have got a piece twice is deleted). */
enum rd_err sender_add_pieces(struct sender *sender, struct pieces *pieces,
                              enum pieces_state *state);

#endif
