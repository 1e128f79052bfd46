/* The rules about commands, keys and channels, which make a selector. Private to this folder. */
#ifndef RD_SERVER_ACL_SELECTOR_H
#define RD_SERVER_ACL_SELECTOR_H

#include "server/acl/user.h"

#define ACL_SYNTAX_ERROR "Syntax error"

/* The first word of a packed user who is `by_requirepass`. It is no rule. */
#define ACL_BY_REQUIREPASS "requirepass"

/* Frees what it owns, and zeroes it: it allows nothing then. */
void acl_selector_free(struct acl_selector *selector);

/* Applies one rule, which is not empty. Errors: RD_ECONF, and *why is set (static); RD_ENOMEM. */
enum rd_err acl_selector_apply(struct acl_selector *selector, const struct acl_syntax *syntax,
                               struct resp_slice rule, const char **why);

/* True if `text` is `word`, in any case. */
bool acl_is(struct resp_slice text, const char *word);

/* Takes the pattern at *at (0 at first) of `keys` or `channels`, and moves *at behind it. That of a
 * key begins with its byte of rights. NULL: there is none left. */
static inline const char *acl_next_pattern(const struct buf *patterns, size_t *at) {
    if (*at >= buf_len(patterns)) {
        return NULL;
    }
    const char *pattern = (const char *)buf_data(patterns) + *at;
    *at += strlen(pattern) + 1;
    return pattern;
}

#endif
