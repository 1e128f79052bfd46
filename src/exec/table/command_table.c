/* Finding a command in a table and asking its row; the rows themselves are in command_rows.c. */
#include "exec/table/command_table.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "base/bounds.h"
#include "base/text.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/values.h"
#include "replication/version/bytes.h"

#define LONGEST_NAME 32

/* Compares the lower-cased `name` with a row's name behind its first `skip` bytes, as strcmp does. */
static int compare_name(const char *lower, size_t len, const char *row_name, size_t skip) {
    const char *text = row_name + skip;
    size_t at = 0;
    while (at < len && text[at] != '\0' && lower[at] == text[at]) {
        at++;
    }
    if (at == len || text[at] == '\0') {
        return (at < len) - (text[at] != '\0');
    }
    return (uint8_t)lower[at] - (uint8_t)text[at];
}

/* Binary search in sorted rows whose names share their first `skip` bytes. */
static const struct command *find_in(const struct command *table, size_t count, size_t skip,
                                     const void *name, size_t len) {
    char lower[LONGEST_NAME];
    if (len == 0 || len > sizeof(lower)) {
        return NULL;
    }
    for (size_t i = 0; i < len; i++) {
        char c = ((const char *)name)[i];
        lower[i] = (char)(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
    }
    size_t low = 0, high = count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = (uint8_t)lower[0] - (uint8_t)table[middle].name[skip];
        order = order != 0 ? order : compare_name(lower, len, table[middle].name, skip);
        if (order == 0) {
            return &table[middle];
        }
        if (order < 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return NULL;
}

/* A name of 3 to 8 bytes as a number, with its letters in lower case; of any other 0. Only a letter
 * becomes a letter by that. */
static inline uint64_t word_of(const uint8_t *name, size_t len) {
    if (len < 3 || len > 8) {
        return 0;
    }
    const uint64_t bytes =
        len == 3 ? name[0] | (uint64_t)name[1] << 8 | (uint64_t)name[2] << 16
                 : bytes_get_le32(name) | (uint64_t)bytes_get_le32(name + len - 4) << 8 * (len - 4);
    return bytes | UINT64_C(0x2020202020202020) >> 8 * (8 - len);
}

/* Where the search for a name begins, whatever its case. `word`: word_of it. */
static inline size_t first_place(const uint8_t *name, size_t len, uint64_t word) {
    uint64_t hash = word;
    for (size_t i = 0; word == 0 && i < least(len, LONGEST_NAME); i++) {
        hash = 37 * hash + (name[i] | 0x20U);
    }
    return (hash * UINT64_C(0x9e3779b97f4a7c15) >> 48) % COMMAND_INDEX_PLACES;
}

static bool has_name(const struct command *row, const uint8_t *name, size_t len) {
    size_t i = 0;
    for (; i < len && row->name[i] != '\0'; i++) {
        uint8_t c = name[i];
        if ((c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c) != (uint8_t)row->name[i]) {
            return false;
        }
    }
    return i == len && row->name[i] == '\0';
}

void command_index_make(struct command_index *index, const struct command_table *table) {
    assert(command_count(table) < COMMAND_INDEX_PLACES / 2);
    *index = (struct command_index){.table = *table};
    index->table.by_hash = index->by_hash;
    for (; table != NULL; table = table->next) {
        for (const struct command *row = table->rows; row < table->rows + table->count; row++) {
            const struct resp_slice name = resp_slice_text(row->name);
            const uint64_t word = word_of(name.data, name.len);
            const bool is_letters = strspn(row->name, "abcdefghijklmnopqrstuvwxyz") == name.len;
            size_t at = first_place(name.data, name.len, word);
            while (index->by_hash[at].row != NULL) {
                at = (at + 1) % COMMAND_INDEX_PLACES;
            }
            index->by_hash[at] = (struct command_place){row, is_letters ? word : 0};
        }
    }
}

static const struct command *find_by_hash(const struct command_place *by_hash, const uint8_t *name,
                                          size_t len) {
    const uint64_t word = word_of(name, len);
    for (size_t at = first_place(name, len, word);; at = (at + 1) % COMMAND_INDEX_PLACES) {
        const struct command_place *place = &by_hash[at];
        if (place->word != 0 ? place->word == word
                             : place->row == NULL || has_name(place->row, name, len)) {
            return place->row;
        }
    }
}

const struct command *command_find(const struct command_table *table, const void *name,
                                   size_t len) {
    const struct command *row = NULL;
    if (table->by_hash != NULL) {
        return find_by_hash(table->by_hash, name, len);
    }
    for (; table != NULL && row == NULL; table = table->next) {
        row = find_in(table->rows, table->count, 0, name, len);
    }
    return row;
}

const struct command *command_find_sub(const struct command *parent, const void *name, size_t len) {
    return find_in(parent->subcommands, parent->subcommand_count, strlen(parent->name) + 1, name,
                   len);
}

const struct command *command_find_full(const struct command_table *table, const void *name,
                                        size_t len) {
    const char *bar = memchr(name, '|', len);
    if (bar == NULL) {
        return command_find(table, name, len);
    }
    size_t parent_len = (size_t)(bar - (const char *)name);
    const struct command *parent = command_find(table, name, parent_len);
    return parent == NULL ? NULL : command_find_sub(parent, bar + 1, len - parent_len - 1);
}

const struct command *command_resolve(const struct command_table *table,
                                      const struct resp_slice *argv, size_t argc,
                                      const struct command **parent) {
    assert(argc > 0);
    const struct command *row = command_find(table, argv[0].data, argv[0].len);
    *parent = row;
    if (row == NULL || row->subcommand_count == 0 || argc == 1) {
        return row;
    }
    return command_find_sub(row, argv[1].data, argv[1].len);
}

bool command_arity_ok(const struct command *row, size_t argc) {
    return row->arity >= 0 ? argc == (size_t)row->arity : argc >= (size_t)-row->arity;
}

size_t command_count(const struct command_table *table) {
    size_t count = 0;
    for (; table != NULL; table = table->next) {
        count += table->count;
    }
    return count;
}

size_t command_total(const struct command_table *table) {
    size_t total = command_count(table);
    for (; table != NULL; table = table->next) {
        for (size_t i = 0; i < table->count; i++) {
            total += table->rows[i].subcommand_count;
        }
    }
    return total;
}

/* True if `row` is among the rows; *at: where. */
static bool is_among(const struct command *rows, size_t count, const struct command *row,
                     size_t *at) {
    bool among = rows != NULL && row >= rows && row < rows + count;
    *at = among ? (size_t)(row - rows) : 0;
    return among;
}

size_t command_ordinal(const struct command_table *table, const struct command *row) {
    size_t before = 0, at;
    for (const struct command_table *part = table; part != NULL; part = part->next) {
        if (is_among(part->rows, part->count, row, &at)) {
            return before + at;
        }
        before += part->count;
    }
    for (; table != NULL; table = table->next) {
        for (size_t i = 0; i < table->count; i++) {
            const struct command *parent = &table->rows[i];
            if (is_among(parent->subcommands, parent->subcommand_count, row, &at)) {
                return before + at;
            }
            before += parent->subcommand_count;
        }
    }
    assert(!"a row of the table");
    return 0;
}

const struct command *command_by_ordinal(const struct command_table *table, size_t ordinal) {
    for (const struct command_table *part = table; part != NULL; part = part->next) {
        if (ordinal < part->count) {
            return &part->rows[ordinal];
        }
        ordinal -= part->count;
    }
    for (; table != NULL; table = table->next) {
        for (size_t i = 0; i < table->count; i++) {
            if (ordinal < table->rows[i].subcommand_count) {
                return &table->rows[i].subcommands[ordinal];
            }
            ordinal -= table->rows[i].subcommand_count;
        }
    }
    assert(!"an ordinal of the table");
    return NULL;
}

/* How many keys the arguments say that there are; 0 if that is wrong. */
static size_t count_named(const struct command *row, const struct resp_slice *argv, size_t argc) {
    const struct resp_slice *arg = &argv[row->count_at];
    int64_t count;
    bool right = text_i64((const char *)arg->data, arg->len, &count) == RD_OK && count > 0 &&
                 (uint64_t)count <= (argc - (size_t)row->count_at - 1) / command_counted_step(row);
    return right ? (size_t)count : 0;
}

/* The index of the key behind the last STORE; 0: there is none. Options begin behind the required
 * arguments, one of which may be a member named "store". */
static size_t find_store(const struct command *row, const struct resp_slice *argv, size_t argc) {
    size_t found = 0;
    for (size_t i = (size_t)-row->arity; i + 1 < argc; i++) {
        const char *word = (const char *)argv[i].data;
        if ((argv[i].len == 5 && strncasecmp(word, "store", 5) == 0) ||
            (argv[i].len == 9 && strncasecmp(word, "storedist", 9) == 0)) {
            found = ++i;
        } else if ((argv[i].len == 3 && strncasecmp(word, "get", 3) == 0) ||
                   (argv[i].len == 2 && strncasecmp(word, "by", 2) == 0)) {
            i++; /* SORT: a pattern, whatever it is */
        }
    }
    return found;
}

static bool is_word(struct resp_slice arg, const char *word) {
    return arg.len == strlen(word) && strncasecmp((const char *)arg.data, word, arg.len) == 0;
}

/* The keys behind STREAMS; none, if the arguments are wrong. */
static struct command_keys find_streams(const struct resp_slice *argv, size_t argc) {
    struct command_keys keys = {.step = 1};
    size_t at = 1;
    while (at < argc && !is_word(argv[at], "streams")) { /* a group may have that name, too */
        bool has_value =
            is_word(argv[at], "count") || is_word(argv[at], "block") || is_word(argv[at], "claim");
        at += is_word(argv[at], "group") ? 3 : 1 + has_value;
    }
    if (at < argc && (argc - at) % 2 == 1) {
        keys.first = at + 1;
        keys.count = (argc - keys.first) / 2;
    }
    return keys;
}

struct command_keys command_keys(const struct command *row, const struct resp_slice *argv,
                                 size_t argc) {
    struct command_keys keys = {0};
    if (row->first_key == 1 && row->last_key == 1 && row->count_at == 0 &&
        (row->flags & COMMAND_STORES) == 0) {
        return (struct command_keys){.first = 1, .step = 1, .count = 1}; /* most of what comes */
    }
    if (!command_has_keys(row)) {
        return keys;
    }
    assert(command_arity_ok(row, argc));
    if ((row->flags & COMMAND_STREAMS) != 0) {
        return find_streams(argv, argc);
    }
    if (row->count_at != 0) {
        keys.target = (size_t)row->first_key;
        keys.first = (size_t)row->count_at + 1;
        keys.step = command_counted_step(row);
        keys.count = count_named(row, argv, argc) + (row->first_key != 0);
        return keys;
    }
    int64_t last = row->last_key >= 0 ? row->last_key : (int64_t)argc + row->last_key;
    assert(last >= row->first_key && last < (int64_t)argc);
    keys.first = (size_t)row->first_key;
    keys.step = (size_t)row->key_step;
    keys.count = (size_t)(last - row->first_key) / keys.step + 1;
    if ((row->flags & COMMAND_STORES) != 0) {
        keys.target = find_store(row, argv, argc);
        keys.count += keys.target != 0;
    }
    return keys;
}
