/* From a user's selectors to yes or no; see check.h. */
#include "server/acl/check.h"

#include <stdio.h>

#include "base/text.h"
#include "exec/table/command_access.h"
#include "exec/table/database_map.h"
#include "exec/types/sort/sort.h"
#include "exec/types/sort/sort_commands.h"
#include "exec/types/values.h"
#include "replication/values/ring/database.h"
#include "server/acl/selector.h"
#include "server/acl/words.h"

#define SHOWN_BYTES 200 /* of a name in a sentence */

static bool matches(const char *pattern, struct resp_slice name) {
    return text_glob(pattern, strlen(pattern), (const char *)name.data, name.len, 0) == 1;
}

/* ---- commands -------------------------------------------------------------------------------- */

static bool is_about(const struct acl_command_rule *rule, const struct acl_call *call) {
    if (rule->is_category) {
        return command_category_has(rule->category, call->row);
    }
    if (rule->row == call->row) {
        return rule->first_argument == NULL ||
               (call->argc > 1 && acl_is(call->argv[1], rule->first_argument));
    }
    for (size_t i = 0; rule->row != NULL && i < rule->row->subcommand_count; i++) {
        if (&rule->row->subcommands[i] == call->row) {
            return true;
        }
    }
    return false;
}

static bool allows_command(const struct acl_selector *selector, const struct acl_call *call) {
    for (size_t i = selector->rule_count; i > 0; i--) {
        if (is_about(&selector->rules[i - 1], call)) {
            return selector->rules[i - 1].text[0] == '+';
        }
    }
    return selector->all_commands;
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* What only looks whether a key is there, or how long it is, needs neither. */
static unsigned rights_for(const char *flags) {
    bool writes = strstr(flags, "update") != NULL || strstr(flags, "insert") != NULL ||
                  strstr(flags, "delete") != NULL;
    return (strstr(flags, "access") != NULL ? ACL_READ : 0) | (writes ? ACL_WRITE : 0);
}

static bool allows_key(const struct acl_selector *selector, struct resp_slice key,
                       unsigned needed) {
    const char *item;
    for (size_t at = 0; (item = acl_next_pattern(&selector->keys, &at)) != NULL;) {
        if (((uint8_t)item[0] & needed) == needed && matches(item + 1, key)) {
            return true;
        }
    }
    return false;
}

static struct resp_slice name_at(const struct acl_call *call, size_t index) {
    bool stored = call->stored_names && command_has_keys(call->row);
    return stored ? database_shown(call->argv[index]) : call->argv[index];
}

static bool reads_all_keys(const struct acl_selector *selector) {
    const char *item;
    for (size_t at = 0; (item = acl_next_pattern(&selector->keys, &at)) != NULL;) {
        if (((uint8_t)item[0] & ACL_READ) != 0 && strcmp(item + 1, "*") == 0) {
            return true;
        }
    }
    return selector->all_keys;
}

/* Which keys the patterns of a SORT name depends on the data, so its user must be allowed any. */
static struct acl_verdict check_patterns(const struct acl_selector *selector,
                                         const struct acl_call *call) {
    if (call->row->value != value_sort || reads_all_keys(selector) ||
        !sort_names_keys(call->argv, call->argc)) {
        return (struct acl_verdict){.reason = ACL_ALLOWED};
    }
    size_t at = 3;
    while (at + 1 < call->argc && (call->argv[at].len == 0 ||
                                   memchr(call->argv[at].data, '*', call->argv[at].len) == NULL)) {
        at++;
    }
    return (struct acl_verdict){ACL_DENIED_KEY, call->argv[at],
                                acl_is(call->argv[at - 1], "by") ? "BY" : "GET"};
}

static struct acl_verdict check_keys(const struct acl_selector *selector,
                                     const struct acl_call *call) {
    const struct command_keys keys = command_keys(call->row, call->argv, call->argc);
    for (size_t i = 0; i < keys.count && !selector->all_keys; i++) {
        const struct resp_slice key = name_at(call, command_key(&keys, i));
        const char *flags = command_key_flags(call->row, call->argv, call->argc, &keys, i);
        if (!allows_key(selector, key, rights_for(flags))) {
            return (struct acl_verdict){ACL_DENIED_KEY, key, NULL};
        }
    }
    return check_patterns(selector, call);
}

/* ---- channels -------------------------------------------------------------------------------- */

/* A pattern must be one of the user's own, letter for letter. */
static bool allows_channel(const struct acl_selector *selector, struct resp_slice name,
                           bool is_pattern) {
    const char *item;
    for (size_t at = 0; (item = acl_next_pattern(&selector->channels, &at)) != NULL;) {
        if (is_pattern ? resp_slice_compare(resp_slice_text(item), name) == 0
                       : matches(item, name)) {
            return true;
        }
    }
    return selector->all_channels;
}

/* How many arguments behind the name are channels. Anybody may unsubscribe, or count listeners. */
static size_t count_channels(const struct acl_call *call) {
    const char *name = call->row->name;
    if (strstr(name, "publish") != NULL) {
        return 1;
    }
    return strstr(name, "subscribe") != NULL && strstr(name, "unsubscribe") == NULL ? call->argc - 1
                                                                                    : 0;
}

static struct acl_verdict check_channels(const struct acl_selector *selector,
                                         const struct acl_call *call) {
    bool is_pattern = strcmp(call->row->name, "psubscribe") == 0;
    size_t count = count_channels(call);
    for (size_t i = 1; i <= count; i++) {
        if (!allows_channel(selector, name_at(call, i), is_pattern)) {
            return (struct acl_verdict){ACL_DENIED_CHANNEL, name_at(call, i), NULL};
        }
    }
    return (struct acl_verdict){.reason = ACL_ALLOWED};
}

bool acl_allows_channel(const struct acl_user *user, struct resp_slice name, bool is_pattern) {
    for (size_t i = 0; i < user->selector_count; i++) {
        if (allows_channel(&user->selectors[i], name, is_pattern)) {
            return true;
        }
    }
    return false;
}

/* ---- databases ------------------------------------------------------------------------------- */

enum reach {
    REACH_NONE,
    REACH_SELECTED,
    REACH_NAMED, /* only those that its arguments name */
    REACH_ALL
};

struct database_use {
    const char *command;
    enum reach reach;
    size_t first, last; /* its arguments that name databases; 0: none does */
};

static struct database_use find_use(const struct command *row) {
    static const struct database_use uses[] = {{"select", REACH_NAMED, 1, 1},
                                               {"swapdb", REACH_NAMED, 1, 2},
                                               {"flushall", .reach = REACH_ALL},
                                               {"cluster|countkeysinslot", .reach = REACH_SELECTED},
                                               {"cluster|getkeysinslot", .reach = REACH_SELECTED},
                                               {"dyncluster|adopt", .reach = REACH_ALL},
                                               {"dyncluster|backup", .reach = REACH_ALL},
                                               {"dyncluster|import", .reach = REACH_ALL},
                                               {"dyncluster|lastwrite", .reach = REACH_ALL},
                                               {"dyncluster|spread", .reach = REACH_SELECTED},
                                               {"dyncluster|strict", REACH_NAMED, 2, 2},
                                               {"dyncluster|unspread", .reach = REACH_SELECTED}};
    if (command_has_keys(row) && (row->flags & COMMAND_PUBSUB) == 0) {
        const size_t at = strcmp(row->name, "move") == 0 ? 2 : 0;
        return (struct database_use){row->name, REACH_SELECTED, at, at};
    }
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++) {
        if (strcmp(uses[i].command, row->name) == 0) {
            return uses[i];
        }
    }
    const bool has_data = (row->flags & (COMMAND_WRITE | COMMAND_READONLY)) != 0 ||
                          (row->acl & COMMAND_ACL_KEYSPACE) != 0;
    return (struct database_use){row->name, has_data ? REACH_SELECTED : REACH_NONE, 0, 0};
}

static bool allows_database(const struct acl_selector *selector, const struct acl_call *call,
                            uint32_t database) {
    return acl_selector_has_database(selector, database) ||
           acl_selector_has_database(selector, database_map_out(call->is_mapped, database));
}

/* An argument that is no database gets the command's own error. */
static struct acl_verdict check_databases(const struct acl_selector *selector,
                                          const struct acl_call *call) {
    const struct database_use use = find_use(call->row);
    const bool is_copy = call->row->value == value_copy;
    for (size_t i = 1; i < call->argc && (i <= use.last || is_copy); i++) {
        uint32_t number = 0;
        if ((is_copy ? database_map_is_number(call->row, call->argv, i) : i >= use.first) &&
            value_parse_database(call->argv[i], DATABASE_SCRIPTS, &number) == NULL &&
            !allows_database(selector, call, database_map_in(call->is_mapped, number))) {
            return (struct acl_verdict){ACL_DENIED_DATABASE, call->argv[i], NULL};
        }
    }
    if (use.reach == REACH_ALL ||
        (use.reach == REACH_SELECTED && !allows_database(selector, call, call->database))) {
        return (struct acl_verdict){ACL_DENIED_DATABASE, resp_slice_text(call->row->name), NULL};
    }
    return (struct acl_verdict){.reason = ACL_ALLOWED};
}

/* ---- the verdict ----------------------------------------------------------------------------- */

bool acl_allows_all(const struct acl_user *user) {
    const struct acl_selector *own = user->selectors;
    return user->selector_count > 0 && own->all_keys && own->all_channels && own->all_commands &&
           own->rule_count == 0 && !own->is_confined;
}

bool acl_reads_all_keys(const struct acl_user *user) {
    for (size_t i = 0; i < user->selector_count; i++) {
        if (reads_all_keys(&user->selectors[i]) && !user->selectors[i].is_confined) {
            return true;
        }
    }
    return false;
}

bool acl_reads_key(const struct acl_user *user, struct resp_slice key, bool is_mapped) {
    const struct acl_call call = {.database = database_selected(key), .is_mapped = is_mapped};
    for (size_t i = 0; i < user->selector_count; i++) {
        const struct acl_selector *selector = &user->selectors[i];
        if (selector->is_confined && !allows_database(selector, &call, call.database)) {
            continue;
        }
        if (selector->all_keys || allows_key(selector, database_shown(key), ACL_READ)) {
            return true;
        }
    }
    return false;
}

static struct acl_verdict check_selector(const struct acl_selector *selector,
                                         const struct acl_call *call) {
    if (selector->is_confined) {
        const struct acl_verdict verdict = check_databases(selector, call);
        if (verdict.reason != ACL_ALLOWED) {
            return verdict;
        }
    }
    if (!allows_command(selector, call)) {
        return (struct acl_verdict){ACL_DENIED_COMMAND, resp_slice_text(call->row->name), NULL};
    }
    return (call->row->flags & COMMAND_PUBSUB) != 0 ? check_channels(selector, call)
                                                    : check_keys(selector, call);
}

static int rank(enum acl_reason reason) {
    return reason == ACL_DENIED_DATABASE ? 0 : (int)reason;
}

struct acl_verdict acl_check(const struct acl_user *user, const struct acl_call *call) {
    if ((call->row->flags & COMMAND_NO_AUTH) != 0) { /* else nobody could become another user */
        return (struct acl_verdict){.reason = ACL_ALLOWED};
    }
    struct acl_verdict told = {ACL_DENIED_COMMAND, resp_slice_text(call->row->name), NULL};
    for (size_t i = 0; i < user->selector_count; i++) {
        const struct acl_verdict verdict = check_selector(&user->selectors[i], call);
        if (verdict.reason == ACL_ALLOWED) {
            return verdict;
        }
        told = i == 0 || rank(verdict.reason) > rank(told.reason) ? verdict : told;
    }
    return told;
}

static int shown_len(struct resp_slice name) {
    return (int)(name.len < SHOWN_BYTES ? name.len : SHOWN_BYTES);
}

static const char *shown(struct resp_slice name) {
    return name.len > 0 ? (const char *)name.data : "";
}

void acl_explain(const struct acl_verdict *verdict, struct resp_slice user, bool verbose,
                 char out[ACL_REASON_BYTES]) {
    bool command = verdict->reason == ACL_DENIED_COMMAND;
    const bool database = verdict->reason == ACL_DENIED_DATABASE;
    const char *what = command                             ? "command"
                       : database                          ? "database"
                       : verdict->reason == ACL_DENIED_KEY ? "key"
                                                           : "channel";
    if (verdict->sort_option != NULL) {
        snprintf(out, ACL_REASON_BYTES,
                 "%s option of SORT denied due to insufficient ACL permissions.",
                 verdict->sort_option);
        return;
    }
    if (!command && !verbose) {
        snprintf(out, ACL_REASON_BYTES, "No permissions to access %s%s", database ? "" : "a ",
                 what);
        return;
    }
    if (database) {
        snprintf(out, ACL_REASON_BYTES, "User %.*s has no permissions to access database %.*s",
                 shown_len(user), shown(user), shown_len(verdict->object), shown(verdict->object));
        return;
    }
    snprintf(out, ACL_REASON_BYTES, "User %.*s has no permissions to %s the '%.*s' %s",
             shown_len(user), shown(user), command ? "run" : "access", shown_len(verdict->object),
             shown(verdict->object), what);
}
