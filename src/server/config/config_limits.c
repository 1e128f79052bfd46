/* The text of `database-maxmemory`: groups of a database, a size and a policy.
 *
 * A group replaces the limit of its database, and the size 0 removes it, with or without a policy.
 * Other databases keep theirs. A value without words removes all.
 *
 * Two databases are called 0, so the setting has the words of database_word for them. */
#include "server/config/config_table.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "base/text.h"
#include "replication/values/ring/database_name.h"

#define SHOWN_BYTES 100

static enum rd_err refuse(const char *wanted, struct resp_slice word,
                          char reason[CONFIG_REASON_BYTES]) {
    (void)snprintf(reason, CONFIG_REASON_BYTES,
                   "expected %s, not '%.*s'. Write database, size and policy, such as "
                   "\"1 10gb allkeys-lru\"; the size 0 removes a limit",
                   wanted, (int)least(word.len, SHOWN_BYTES), (const char *)word.data);
    return RD_ECONF;
}

bool config_limits_read_database(struct resp_slice word, uint32_t zero, uint32_t *out) {
    uint64_t number = 0;
    if (config_word_is(word, DATABASE_STANDALONE_WORD)) {
        *out = DATABASE_STANDALONE;
    } else if (config_word_is(word, database_word(0, true).text)) {
        *out = 0;
    } else if (text_u64((const char *)word.data, word.len, &number) == RD_OK &&
               number < DATABASE_SCRIPTS) {
        *out = number == 0 ? zero : (uint32_t)number;
    } else {
        return false;
    }
    return true;
}

static const struct config_choice *policies(void) {
    static const char name[] = "maxmemory-policy";
    return config_find(name, strlen(name))->choices;
}

static const char *policy_name(enum eviction_policy policy) {
    const struct config_choice *choice = policies();
    while (choice->value != (int)policy) {
        choice++;
    }
    return choice->name;
}

static bool read_policy(struct resp_slice word, enum eviction_policy *out) {
    for (const struct config_choice *choice = policies(); choice->name != NULL; choice++) {
        if (config_word_is(word, choice->name)) {
            *out = (enum eviction_policy)choice->value;
            return true;
        }
    }
    return false;
}

/* False: there would be too many. */
static bool put_limit(struct database_limits *limits, struct size_limit limit) {
    uint32_t at = 0;
    while (at < limits->count && limits->items[at].database < limit.database) {
        at++;
    }
    const uint32_t removed = at < limits->count && limits->items[at].database == limit.database;
    const uint32_t added = limit.bytes != 0;
    if (limits->count - removed + added > DATABASE_LIMITS_MOST) {
        return false;
    }
    memmove(limits->items + at + added, limits->items + at + removed,
            (limits->count - at - removed) * sizeof limit);
    limits->count = limits->count - removed + added;
    if (added != 0) {
        limits->items[at] = limit;
    }
    return true;
}

static struct resp_slice word_at(const struct resp_slice *words, size_t count, size_t index) {
    return index < count ? words[index] : resp_slice_text("");
}

enum rd_err config_limits_read(struct config_limits *limits, uint32_t zero,
                               const struct resp_slice *words, size_t count,
                               char reason[CONFIG_REASON_BYTES]) {
    struct config_limits fresh = count > 0 ? *limits : (struct config_limits){0};
    for (size_t at = 0; at < count;) {
        struct size_limit limit = {0};
        const struct resp_slice size = word_at(words, count, at + 1);
        const struct resp_slice policy = word_at(words, count, at + 2);
        if (!config_limits_read_database(words[at], zero, &limit.database)) {
            return refuse("the number of a database, standalone or sharded", words[at], reason);
        }
        if (text_memory((const char *)size.data, size.len, &limit.bytes) != RD_OK ||
            limit.bytes > INT64_MAX) {
            return refuse("a size", size, reason);
        }
        const bool has_policy = read_policy(policy, &limit.policy);
        if (!has_policy && limit.bytes != 0) {
            return refuse("a value of maxmemory-policy", policy, reason);
        }
        if (!put_limit(&fresh.all, limit)) {
            (void)snprintf(reason, CONFIG_REASON_BYTES,
                           "at most %d databases can have a limit of their own",
                           DATABASE_LIMITS_MOST);
            return RD_ECONF;
        }
        fresh.names_zero |= limit.database == 0 && words[at].data[0] == '0';
        at += has_policy ? 3 : 2;
    }
    *limits = fresh;
    return RD_OK;
}

enum rd_err config_limits_show(const struct config *config, const struct database_limits *limits,
                               struct buf *out) {
    const bool is_sharded = config->partitioner != PARTITIONER_DATABASE;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < limits->count && err == RD_OK; i++) {
        const struct size_limit *limit = &limits->items[i];
        err = buf_printf(out, "%s%s %" PRIu64 " %s", i == 0 ? "" : " ",
                         database_word(limit->database, is_sharded).text, limit->bytes,
                         policy_name(limit->policy));
    }
    return err;
}

const char *config_limits_check(const struct config *config, const struct config_limits *limits) {
    const bool has_two_zeros = config->partitioner != PARTITIONER_DATABASE;
    if (limits->names_zero && has_two_zeros && config_serves_standalone(config)) {
        return "0 in 'database-maxmemory' could mean two databases. Write standalone for database "
               "0 of standalone-port, or sharded for that of port";
    }
    for (size_t i = 0; i < limits->all.count; i++) {
        const uint32_t database = limits->all.items[i].database;
        if (database == DATABASE_STANDALONE && !has_two_zeros) {
            return "with 'partitioner' database, write 0 for standalone in 'database-maxmemory'";
        }
        if (database != DATABASE_STANDALONE && database >= config_databases(config)) {
            return "the numbers in 'database-maxmemory' must be below 'databases'";
        }
    }
    return NULL;
}
