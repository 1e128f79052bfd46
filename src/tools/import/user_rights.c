/* The rights of an imported user; see user_rights.h. The tool has no table of commands, so it takes
 * any name in a rule. The cluster checks them when it is given the user. */
#include "tools/import/user_rights.h"

#include <stdlib.h>

#include "exec/table/command_access.h"
#include "server/acl/describe.h"
#include "server/acl/words.h"

/* In an item of the reply to COMMAND. */
enum { COMMAND_NAME = 0, COMMAND_CATEGORIES = 6, COMMAND_SUBCOMMANDS = 9 };

static struct resp_slice without_first(struct resp_slice word) {
    return word.len == 0 ? word : (struct resp_slice){word.data + 1, word.len - 1};
}

static bool is_among(struct resp_slice name, const char *names) {
    struct resp_slice word;
    for (struct resp_slice rest = resp_slice_text(names); acl_next_word(&rest, &word);) {
        if (resp_slice_equal(word, name)) {
            return true;
        }
    }
    return false;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Redis 6.2 describes a user anew from a bitmap, which has commands that are gone since. */
#define LOST_COMMANDS "host: post stralgo"

/* Commands that are in other categories from Redis 7.0 on, each with the names that it had. */
#define MOVED_COUNT 5

static const struct {
    const char *rule, *names;
} moved_commands[MOVED_COUNT] = {{"+role", "role @all @fast @dangerous"},
                                 {"+select", "select @all @fast @keyspace"},
                                 {"+wait", "wait @all @slow @keyspace"},
                                 {"+readonly", "readonly @all @fast @keyspace"},
                                 {"+readwrite", "readwrite @all @fast @keyspace"}};

static bool is_rule_about(struct resp_slice rule, const char *names) {
    return (resp_slice_begins(rule, "+") || resp_slice_begins(rule, "-")) &&
           is_among(without_first(rule), names);
}

/* True if the last rule that has one of the names allows. */
static bool last_rule_allows(struct resp_slice rules, const char *names) {
    bool is_allowed = false;
    for (struct resp_slice rule; acl_next_word(&rules, &rule);) {
        is_allowed = is_rule_about(rule, names) ? rule.data[0] == '+' : is_allowed;
    }
    return is_allowed;
}

/* A category that the cluster lacks has none of its commands, so its rule is dropped. */
static bool tolerates(struct resp_slice name) {
    size_t category = 0;
    return !resp_slice_begins(name, "@") || !command_category_find(without_first(name), &category);
}

enum rd_err user_rights_read(struct resp_slice rules, bool is_redis_6, struct acl_user *out,
                             struct acl_mistake *mistake) {
    const struct acl_syntax syntax = {
        .commands = &(struct command_table){0}, .all_channels = is_redis_6, .tolerates = tolerates};
    struct resp_slice *words = calloc(rules.len + MOVED_COUNT, sizeof *words);
    size_t count = 0;
    enum rd_err err = acl_user_init(out, &syntax);
    if (words == NULL || err != RD_OK) {
        free(words);
        return RD_ENOMEM;
    }
    for (struct resp_slice rest = rules; acl_next_word(&rest, &words[count]);) {
        count += !is_rule_about(words[count], LOST_COMMANDS);
    }
    for (size_t i = 0; i < MOVED_COUNT && is_redis_6; i++) {
        if (last_rule_allows(rules, moved_commands[i].names)) {
            words[count++] = resp_slice_text(moved_commands[i].rule);
        }
    }
    err = acl_user_apply(out, &syntax, words, count, mistake);
    free(words);
    return err;
}

enum rd_err user_rights_confine(struct acl_user *user, const struct database_set *databases,
                                uint64_t to_db) {
    for (size_t i = 0; i < user->selector_count; i++) {
        struct acl_selector *selector = &user->selectors[i];
        uint32_t *numbers = calloc(databases->count + 1, sizeof *numbers);
        size_t count = 0;
        if (numbers == NULL) {
            return RD_ENOMEM;
        }
        for (uint32_t db = database_set_next(databases, (uint32_t)to_db); db < DATABASE_MOST;
             db = database_set_next(databases, db + 1)) {
            if (acl_selector_has_database(selector, db - (uint32_t)to_db)) {
                numbers[count++] = db;
            }
        }
        free(selector->databases);
        selector->databases = numbers;
        selector->database_count = count;
        selector->is_confined = true;
    }
    return RD_OK;
}

/* ---- comparing commands ---------------------------------------------------------------------- */

/* `name`: that of `command`, maybe with a first argument behind a bar. */
static bool rule_matches(const char *rule, struct resp_slice name, const struct reply *command) {
    const struct reply *categories = &command->items[COMMAND_CATEGORIES];
    const size_t len = strlen(rule);
    for (size_t i = 0; i < categories->count; i++) {
        if (acl_is(categories->items[i].text, rule)) {
            return true;
        }
    }
    return name.len >= len && acl_is((struct resp_slice){name.data, len}, rule) &&
           (name.len == len || name.data[len] == '|');
}

static bool selector_allows(const struct acl_selector *selector, struct resp_slice name,
                            const struct reply *command) {
    for (size_t i = selector->rule_count; i > 0; i--) {
        const char *text = selector->rules[i - 1].text;
        if (rule_matches(text + 1, name, command)) {
            return text[0] == '+';
        }
    }
    return selector->all_commands;
}

/* True if `b` judges like `a` each call of `command` whose first argument a rule of `a` names. */
static bool agrees_on_arguments(const struct acl_selector *a, const struct acl_selector *b,
                                const struct reply *command) {
    const struct resp_slice name = command->items[COMMAND_NAME].text;
    for (size_t i = 0; i < a->rule_count; i++) {
        const struct resp_slice call = resp_slice_text(a->rules[i].text + 1);
        if (call.len > name.len && call.data[name.len] == '|' &&
            memcmp(call.data, name.data, name.len) == 0 &&
            selector_allows(a, call, command) != selector_allows(b, call, command)) {
            return false;
        }
    }
    return true;
}

static bool agree_on_command(const struct acl_selector *a, const struct acl_selector *b,
                             const struct reply *command) {
    if (command->count <= COMMAND_CATEGORIES) {
        return false;
    }
    const struct resp_slice name = command->items[COMMAND_NAME].text;
    return is_among(name, LOST_COMMANDS) ||
           (selector_allows(a, name, command) == selector_allows(b, name, command) &&
            agrees_on_arguments(a, b, command) && agrees_on_arguments(b, a, command));
}

static bool agree_on_commands(const struct acl_selector *a, const struct acl_selector *b,
                              const struct reply *commands) {
    bool agree = commands != NULL && commands->count > 0;
    for (size_t i = 0; agree && i < commands->count; i++) {
        const struct reply *command = &commands->items[i];
        const struct reply *subcommands =
            command->count > COMMAND_SUBCOMMANDS ? &command->items[COMMAND_SUBCOMMANDS] : NULL;
        if (subcommands == NULL || subcommands->count == 0) {
            agree = agree_on_command(a, b, command);
        }
        for (size_t k = 0; agree && subcommands != NULL && k < subcommands->count; k++) {
            agree = agree_on_command(a, b, &subcommands->items[k]);
        }
    }
    return agree;
}

/* ---- comparing users ------------------------------------------------------------------------- */

typedef enum rd_err describe_fn(const struct acl_selector *selector, struct buf *out);

static bool read_the_same(describe_fn *describe, const struct acl_selector *a,
                          const struct acl_selector *b) {
    struct buf first = {0};
    struct buf second = {0};
    const bool is_same = describe(a, &first) == RD_OK && describe(b, &second) == RD_OK &&
                         resp_slice_equal(resp_slice_of(&first), resp_slice_of(&second));
    buf_free(&first);
    buf_free(&second);
    return is_same;
}

/* A list may be longer: a database can be empty for now, or be that of a second server. */
static bool have_same_databases(const struct acl_selector *wanted,
                                const struct acl_selector *present) {
    bool is_same = wanted->is_confined == present->is_confined;
    for (size_t i = 0; is_same && i < wanted->database_count; i++) {
        is_same = acl_selector_has_database(present, wanted->databases[i]);
    }
    return is_same;
}

static bool are_same_selectors(const struct acl_selector *wanted,
                               const struct acl_selector *present, const struct reply *commands) {
    return have_same_databases(wanted, present) &&
           read_the_same(acl_describe_keys, wanted, present) &&
           read_the_same(acl_describe_channels, wanted, present) &&
           (read_the_same(acl_describe_commands, wanted, present) ||
            agree_on_commands(wanted, present, commands));
}

static bool is_elsewhere(const struct acl_selector *selector,
                         const struct database_set *databases) {
    bool is_apart = databases != NULL && selector->is_confined;
    for (size_t i = 0; is_apart && i < selector->database_count; i++) {
        const uint32_t db = selector->databases[i];
        is_apart = db >= DATABASE_MOST || !database_set_has(databases, db);
    }
    return is_apart;
}

bool user_rights_are_same(const struct acl_user *wanted, const struct acl_user *present,
                          struct user_rights_scope scope) {
    bool is_same = true;
    for (size_t w = 0; is_same && w < wanted->selector_count; w++) {
        is_same = false;
        for (size_t p = 0; !is_same && p < present->selector_count; p++) {
            is_same =
                are_same_selectors(&wanted->selectors[w], &present->selectors[p], scope.commands);
        }
    }
    for (size_t p = 0; is_same && p < present->selector_count; p++) {
        is_same = is_elsewhere(&present->selectors[p], scope.databases);
        for (size_t w = 0; !is_same && w < wanted->selector_count; w++) {
            is_same =
                are_same_selectors(&wanted->selectors[w], &present->selectors[p], scope.commands);
        }
    }
    return is_same;
}
