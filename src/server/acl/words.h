/* The words of which names and rules are made. They know no quotes, as in Redis's ACL files. */
#ifndef RD_SERVER_ACL_WORDS_H
#define RD_SERVER_ACL_WORDS_H

#include "base/err.h"
#include "resp/slice.h"

/* True if `text` is `word`, in any case. */
bool acl_is(struct resp_slice text, const char *word);

/* True if it can be the name of a user: it has no blank and no zero. */
bool acl_is_word(struct resp_slice text);

/* Takes the first word off `text`. False: there are only blanks. */
bool acl_next_word(struct resp_slice *text, struct resp_slice *word);

/* Splits a text at its blanks. *words is to be freed. Error: RD_ENOMEM. */
enum rd_err acl_split(struct resp_slice text, struct resp_slice **words, size_t *count);

#endif
