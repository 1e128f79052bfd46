/* The rules about commands, keys, channels and databases, which make a selector. */
#ifndef RD_SERVER_ACL_SELECTOR_H
#define RD_SERVER_ACL_SELECTOR_H

#include <string.h>

#include "base/buf.h"
#include "exec/table/command_table.h"

#define ACL_SYNTAX_ERROR "Syntax error"

/* The first word of a packed user who is `by_requirepass`. It is no rule. */
#define ACL_BY_REQUIREPASS "requirepass"

/* What a key pattern allows: one of these, or both. */
#define ACL_READ 1u
#define ACL_WRITE 2u

/* One "+" or "-". Of those that match a command the last one decides. */
struct acl_command_rule {
    char *text; /* owned, in lower case: "+get", "-@admin", "+select|0" */
    bool is_category;
    size_t category;
    const struct command *row;  /* NULL: a category, or a command that this server does not have */
    const char *first_argument; /* within `text`: only calls that have it; NULL: all */
};

struct acl_selector {
    bool all_keys, all_channels;
    bool all_commands;   /* what holds where no rule matches */
    struct buf keys;     /* each a byte of ACL_READ and ACL_WRITE, a pattern, and a zero */
    struct buf channels; /* each a pattern and a zero */
    struct acl_command_rule *rules; /* owned */
    size_t rule_count;
    bool is_confined;    /* to `databases`; else it holds in all */
    uint32_t *databases; /* owned; ascending, as the rule has named them */
    size_t database_count;
    uint8_t *filter; /* owned: a Bloom filter of its patterns and rules, once many are added */
};

/* What rules are read with. */
struct acl_syntax {
    const struct command_table *commands;
    bool all_channels; /* acl-pubsub-default: new users and selectors have them */
    bool packed;       /* the rules are those of acl_user_pack: none is repeated */
    /* True if rules may name this command ("debug", "cluster|meet") or category ("@json"), which
     * is not in the table. NULL: they may name any command, as rules must that another node has
     * accepted. */
    bool (*tolerates)(struct resp_slice name);
};

/* Frees what it owns, and zeroes it: it allows nothing then. */
void acl_selector_free(struct acl_selector *selector);

/* Applies one rule, which is not empty. Errors: RD_ECONF, and *why is set (static); RD_ENOMEM. */
enum rd_err acl_selector_apply(struct acl_selector *selector, const struct acl_syntax *syntax,
                               struct resp_slice rule, const char **why);

/* True if the selector holds in the database that a rule calls `number`. */
bool acl_selector_has_database(const struct acl_selector *selector, uint32_t number);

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

/* How the command or category of a rule is spelled for other nodes: `name`, or static storage. */
const char *acl_name_for_nodes(const char *name);

#endif
