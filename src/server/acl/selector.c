/* The rules about commands, keys, channels and databases.
 *
 * Invariants: (1) no pattern is in a list twice; (2) with all_keys or all_channels the list is
 * empty; (3) no command rule stands before one that has the same name or names its container. */
#include "server/acl/selector.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/text.h"
#include "exec/table/command_access.h"
#include "server/acl/words.h"

#define UNKNOWN "Unknown command or category name in ACL"
#define BEHIND_ALL(flag, reset, what)                                                              \
    "Adding a pattern after the * pattern (or the '" flag "' flag) is not valid and does not "     \
    "have any effect. Try '" reset "' to start with an empty list of " what

static enum rd_err refuse(const char **why, const char *text) {
    *why = text;
    return RD_ECONF;
}

static struct resp_slice behind(struct resp_slice text, size_t count) {
    return (struct resp_slice){text.data + count, text.len - count};
}

static void drop_rules(struct acl_selector *selector) {
    for (size_t i = 0; i < selector->rule_count; i++) {
        free(selector->rules[i].text);
    }
    free(selector->rules);
    selector->rules = NULL;
    selector->rule_count = 0;
}

void acl_selector_free(struct acl_selector *selector) {
    drop_rules(selector);
    buf_free(&selector->keys);
    buf_free(&selector->channels);
    free(selector->databases);
    free(selector->filter);
    *selector = (struct acl_selector){0};
}

/* ---- names that it has ----------------------------------------------------------------------- */

#define FEW_RULES 256
#define FEW_PATTERN_BYTES 4096
#define CONTAINER_BYTES 64 /* no command has a longer name */
#define FILTER_SHIFT 21    /* of its bits; a hash gives three of them */

/* Adds a name. False: it is new. */
static bool filter_add(uint8_t *filter, const void *name, size_t len) {
    uint64_t hash = hash_xxh64(name, len, 0);
    bool was_there = true;
    for (unsigned i = 0; i < 64 / FILTER_SHIFT; i++, hash >>= FILTER_SHIFT) {
        uint8_t *byte = &filter[hash % (1U << FILTER_SHIFT) / 8];
        was_there &= (*byte >> hash % 8 & 1) != 0;
        *byte |= (uint8_t)(1U << hash % 8);
    }
    return was_there;
}

/* The same with its containers, as "client" of "client|kill". */
static bool filter_add_all(uint8_t *filter, struct resp_slice name) {
    for (size_t len = 0; len < name.len && len < CONTAINER_BYTES; len++) {
        if (name.data[len] == '|') {
            (void)filter_add(filter, name.data, len);
        }
    }
    return filter_add(filter, name.data, name.len);
}

static void make_filter(struct acl_selector *selector) {
    uint8_t *filter = selector->filter = calloc((1U << FILTER_SHIFT) / 8, 1);
    const char *item;
    if (filter == NULL) {
        return;
    }
    for (size_t at = 0; (item = acl_next_pattern(&selector->keys, &at)) != NULL;) {
        (void)filter_add(filter, item + 1, strlen(item + 1));
    }
    for (size_t at = 0; (item = acl_next_pattern(&selector->channels, &at)) != NULL;) {
        (void)filter_add(filter, item, strlen(item));
    }
    for (size_t i = 0; i < selector->rule_count; i++) {
        (void)filter_add_all(filter, resp_slice_text(selector->rules[i].text + 1));
    }
}

/* Notes a pattern or a command that is about to be added. False: its list need not be searched for
 * it, which would take seconds for tens of thousands. */
static bool may_have(struct acl_selector *selector, const struct acl_syntax *syntax,
                     struct resp_slice name) {
    if (syntax->packed) {
        return false;
    }
    if (selector->filter == NULL &&
        (selector->rule_count > FEW_RULES ||
         buf_len(&selector->keys) + buf_len(&selector->channels) > FEW_PATTERN_BYTES)) {
        make_filter(selector);
    }
    return selector->filter == NULL || filter_add_all(selector->filter, name);
}

/* ---- keys and channels ----------------------------------------------------------------------- */

/* Where `pattern` is in a list whose items have `skip` bytes before theirs; NULL: it is not. */
static uint8_t *find_pattern(struct buf *list, size_t skip, struct resp_slice pattern) {
    const char *item;
    for (size_t at = 0, from = 0; (item = acl_next_pattern(list, &at)) != NULL; from = at) {
        if (resp_slice_compare(resp_slice_text(item + skip), pattern) == 0) {
            return list->base + list->head + from;
        }
    }
    return NULL;
}

static enum rd_err append_pattern(struct buf *list, struct resp_slice head,
                                  struct resp_slice pattern) {
    size_t before = buf_len(list);
    if (buf_append(list, head.data, head.len) != RD_OK ||
        buf_append(list, pattern.data, pattern.len) != RD_OK || buf_append(list, "", 1) != RD_OK) {
        buf_truncate(list, before);
        return RD_ENOMEM;
    }
    return RD_OK;
}

/* Takes "~", "%R~", "%W~" or "%RW~" off the rule, and returns what it allows; 0: it is malformed.
 */
static uint8_t take_rights(struct resp_slice *rule) {
    uint8_t rights = rule->data[0] == '~' ? ACL_READ | ACL_WRITE : 0;
    size_t at = rule->data[0] == '%';
    for (; at < rule->len && rule->data[at] != '~'; at++) {
        int letter = toupper(rule->data[at]);
        if (letter != 'R' && letter != 'W') {
            return 0;
        }
        rights |= letter == 'R' ? ACL_READ : ACL_WRITE;
    }
    if (at == rule->len) {
        return 0;
    }
    *rule = behind(*rule, at + 1);
    return rights;
}

static enum rd_err add_keys(struct acl_selector *selector, const struct acl_syntax *syntax,
                            struct resp_slice rule, const char **why) {
    if (selector->all_keys) {
        return refuse(why, BEHIND_ALL("allkeys", "resetkeys", "patterns"));
    }
    uint8_t rights = take_rights(&rule);
    if (rights == 0 || !acl_is_word(rule)) {
        return refuse(why, ACL_SYNTAX_ERROR);
    }
    uint8_t *known =
        may_have(selector, syntax, rule) ? find_pattern(&selector->keys, 1, rule) : NULL;
    if (known != NULL) {
        rights = *known |= rights;
    }
    if (rights == (ACL_READ | ACL_WRITE) && acl_is(rule, "*")) { /* it is written as "~*" */
        buf_free(&selector->keys);
        selector->all_keys = true;
        return RD_OK;
    }
    return known != NULL ? RD_OK
                         : append_pattern(&selector->keys, (struct resp_slice){&rights, 1}, rule);
}

static enum rd_err add_channels(struct acl_selector *selector, const struct acl_syntax *syntax,
                                struct resp_slice pattern, const char **why) {
    if (selector->all_channels) {
        return refuse(why, BEHIND_ALL("allchannels", "resetchannels", "channels"));
    }
    if (!acl_is_word(pattern)) {
        return refuse(why, ACL_SYNTAX_ERROR);
    }
    return may_have(selector, syntax, pattern) &&
                   find_pattern(&selector->channels, 0, pattern) != NULL
               ? RD_OK
               : append_pattern(&selector->channels, (struct resp_slice){0}, pattern);
}

/* ---- commands -------------------------------------------------------------------------------- */

/* Stored users, and those that peers send, have these categories under another name. */
static const struct {
    const char *category, *for_nodes;
} new_categories[] = {{"@json", "json.*"}, {"@bloom", "bf.*"}};

const char *acl_name_for_nodes(const char *name) {
    for (size_t i = 0; i < sizeof new_categories / sizeof *new_categories; i++) {
        if (strcmp(name, new_categories[i].category) == 0) {
            return new_categories[i].for_nodes;
        }
    }
    return name;
}

/* The other way. */
static struct resp_slice name_for_clients(struct resp_slice name) {
    for (size_t i = 0; i < sizeof new_categories / sizeof *new_categories; i++) {
        if (resp_slice_equal(name, resp_slice_text(new_categories[i].for_nodes))) {
            return resp_slice_text(new_categories[i].category);
        }
    }
    return name;
}

/* Finds what rule->text names. Returns why it names nothing, or NULL. */
static const char *resolve(struct acl_command_rule *rule, const struct acl_syntax *syntax) {
    const char *name = rule->text + 1, *bar = strrchr(name, '|');
    if (name[0] == '@') {
        rule->is_category = true;
        return command_category_find(resp_slice_text(name + 1), &rule->category) ? NULL : UNKNOWN;
    }
    rule->row = command_find_full(syntax->commands, name, strlen(name));
    if (rule->row != NULL) {
        return NULL;
    }
    const struct command *row =
        bar == NULL || rule->text[0] == '-'
            ? NULL
            : command_find_full(syntax->commands, name, (size_t)(bar - name));
    if (row != NULL && strchr(row->name, '|') != NULL) {
        return "Allowing first-arg of a subcommand is not supported";
    }
    if (row != NULL && bar[1] == '\0') {
        return ACL_SYNTAX_ERROR;
    }
    if (row != NULL && row->subcommand_count == 0) {
        rule->row = row;
        rule->first_argument = bar + 1;
        return NULL;
    }
    if (syntax->tolerates == NULL || syntax->tolerates(resp_slice_text(name))) {
        return NULL;
    }
    bool has_argument = bar != NULL && bar[1] != '\0' && rule->text[0] == '+'; /* "+debug|sleep" */
    const struct resp_slice command = {(const uint8_t *)name,
                                       has_argument ? (size_t)(bar - name) : 0};
    return has_argument && syntax->tolerates(command) ? NULL : UNKNOWN;
}

/* Drops the rules that one about `name` leaves without effect. */
static void drop_outdone(struct acl_selector *selector, const char *name) {
    size_t kept = 0, len = strlen(name);
    for (size_t i = 0; i < selector->rule_count; i++) {
        const char *old = selector->rules[i].text + 1;
        if (strncmp(old, name, len) == 0 && (old[len] == '\0' || old[len] == '|')) {
            free(selector->rules[i].text);
        } else {
            selector->rules[kept++] = selector->rules[i];
        }
    }
    selector->rule_count = kept;
}

static enum rd_err add_commands(struct acl_selector *selector, const struct acl_syntax *syntax,
                                struct resp_slice text, const char **why) {
    if (!acl_is_word(text)) {
        return refuse(why, UNKNOWN);
    }
    /* A category without commands is not kept: older releases could not read the user. */
    if (text.len > 1 && text.data[1] == '@' && syntax->tolerates != NULL &&
        syntax->tolerates(behind(text, 1))) {
        return RD_OK;
    }
    struct acl_command_rule *rules =
        realloc(selector->rules, (selector->rule_count + 1) * sizeof *rules);
    if (rules == NULL) {
        return RD_ENOMEM;
    }
    selector->rules = rules;
    const struct resp_slice name = name_for_clients(behind(text, 1));
    struct acl_command_rule rule = {.text = calloc(name.len + 2, 1)};
    if (rule.text == NULL) {
        return RD_ENOMEM;
    }
    rule.text[0] = (char)text.data[0];
    for (size_t i = 0; i < name.len; i++) {
        rule.text[i + 1] = (char)tolower(name.data[i]);
    }
    const char *wrong = resolve(&rule, syntax);
    if (wrong != NULL) {
        free(rule.text);
        return refuse(why, wrong);
    }
    if (may_have(selector, syntax, resp_slice_text(rule.text + 1))) {
        drop_outdone(selector, rule.text + 1);
    }
    rules[selector->rule_count++] = rule;
    return RD_OK;
}

/* ---- databases ------------------------------------------------------------------------------- */

static int compare_numbers(const void *a, const void *b) {
    const uint32_t left = *(const uint32_t *)a;
    const uint32_t right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

bool acl_selector_has_database(const struct acl_selector *selector, uint32_t number) {
    return !selector->is_confined ||
           (selector->database_count > 0 &&
            bsearch(&number, selector->databases, selector->database_count, sizeof number,
                    compare_numbers) != NULL);
}

/* Reads "3,1" into `numbers`, which has room for them. Returns what is wrong with it, or NULL. */
static const char *read_numbers(struct resp_slice list, uint32_t *numbers, size_t *count) {
    for (size_t at = 0, end = 0; at <= list.len; at = ++end) {
        int64_t number = 0;
        while (end < list.len && list.data[end] != ',') {
            end++;
        }
        if (text_i64((const char *)list.data + at, end - at, &number) != RD_OK) {
            return ACL_SYNTAX_ERROR;
        }
        if (number < 0 || number > INT32_MAX) {
            return "The provided database ID is out of range";
        }
        numbers[(*count)++] = (uint32_t)number;
    }
    return NULL;
}

/* As in Valkey, a list replaces the one before it, and may name databases that do not exist. */
static enum rd_err set_databases(struct acl_selector *selector, struct resp_slice list,
                                 const char **why) {
    uint32_t *numbers = malloc((list.len / 2 + 1) * sizeof *numbers);
    size_t count = 0;
    if (numbers == NULL) {
        return RD_ENOMEM;
    }
    const char *wrong = read_numbers(list, numbers, &count);
    if (wrong != NULL) {
        free(numbers);
        return refuse(why, wrong);
    }
    qsort(numbers, count, sizeof *numbers, compare_numbers);
    free(selector->databases);
    selector->databases = numbers;
    selector->database_count = 0;
    selector->is_confined = true;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || numbers[i] != numbers[i - 1]) {
            numbers[selector->database_count++] = numbers[i];
        }
    }
    return RD_OK;
}

/* ---- any rule -------------------------------------------------------------------------------- */

enum rd_err acl_selector_apply(struct acl_selector *selector, const struct acl_syntax *syntax,
                               struct resp_slice rule, const char **why) {
    bool all_keys = acl_is(rule, "allkeys") || acl_is(rule, "~*");
    bool all_channels = acl_is(rule, "allchannels") || acl_is(rule, "&*");
    bool all_commands = acl_is(rule, "allcommands") || acl_is(rule, "+@all");
    if (all_keys || acl_is(rule, "resetkeys")) {
        buf_free(&selector->keys);
        selector->all_keys = all_keys;
    } else if (all_channels || acl_is(rule, "resetchannels")) {
        buf_free(&selector->channels);
        selector->all_channels = all_channels;
    } else if (all_commands || acl_is(rule, "nocommands") || acl_is(rule, "-@all")) {
        drop_rules(selector);
        selector->all_commands = all_commands;
    } else if (rule.data[0] == '~' || rule.data[0] == '%') {
        return add_keys(selector, syntax, rule, why);
    } else if (rule.data[0] == '&') {
        return add_channels(selector, syntax, behind(rule, 1), why);
    } else if (rule.data[0] == '+' || rule.data[0] == '-') {
        return add_commands(selector, syntax, rule, why);
    } else if (acl_is(rule, "alldbs") || acl_is(rule, "resetdbs")) {
        selector->is_confined = acl_is(rule, "resetdbs");
        selector->database_count = 0;
    } else if (rule.len >= 3 && acl_is((struct resp_slice){rule.data, 3}, "db=")) {
        return set_databases(selector, behind(rule, 3), why);
    } else {
        return refuse(why, ACL_SYNTAX_ERROR);
    }
    return RD_OK;
}
