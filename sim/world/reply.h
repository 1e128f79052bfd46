/* The reply to a command, as the list of the strings and numbers in it. Whoever knows the command
 * knows where its arrays begin and end. */
#ifndef RD_SIM_WORLD_REPLY_H
#define RD_SIM_WORLD_REPLY_H

#include "base/blob.h"
#include "base/buf.h"
#include "resp/words.h"

/* Replaces `out` by the words of a RESP2 reply, which they borrow. A nil has `data` NULL, an error
 * begins with '-', and an empty array has no word. Free with resp_words_free. */
void reply_words(const struct blob *reply, struct resp_words *out);

/* Appends these words with a space between two: "x 12 y 13", "(nil)", "-WRONGTYPE Operation...". */
void reply_text(const struct blob *reply, struct buf *out);

/* True if that is exactly `text`. */
bool reply_is(const struct blob *reply, const char *text);

/* True if the reply is an error, or that of a transaction with one. */
bool reply_has_error(const struct blob *reply);

/* The number that a reply is; 0 if it is none. */
int64_t reply_integer(const struct blob *reply);

/* The number that a word is; 0 if it is none. */
int64_t reply_number(struct resp_slice word);

#endif
