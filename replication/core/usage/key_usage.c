/* A hash table of key records, and lists of them to draw samples from. See key_usage.h.
 *
 * Invariants: (1) the sums and the lists agree with the records, except between
 * `take_out` and `put_back`; (2) each list has room for all records of its group, so listing one
 * cannot fail; (3) the key of a page has a record as long as the page counts; (4) a record is
 * flushed if and only if its list does not have it. */
#include "replication/core/usage/key_usage.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/values/ring/database.h"

#define FIRST_BUCKETS 64
#define FIRST_CAPACITY 16
#define LOG_FACTOR 10 /* the default of Redis: a million uses reach the highest frequency */

uint8_t key_record_frequency(const struct key_record *record, uint64_t wall_ms) {
    const uint64_t idle_ms = wall_ms - least(wall_ms, record->used_ms);
    return (uint8_t)(record->frequency - least(record->frequency, idle_ms / KEY_USAGE_DECAY_MS));
}

bool key_frequency_moves(uint64_t frequency, struct prng *prng) {
    const uint64_t above = frequency - least(frequency, KEY_USAGE_FIRST_FREQUENCY);
    return prng_chance(prng, 1, above * LOG_FACTOR + 1);
}

void key_record_use(struct key_record *record, uint64_t wall_ms, struct prng *prng) {
    const uint64_t frequency = key_record_frequency(record, wall_ms);
    const bool rises = frequency < UINT8_MAX && key_frequency_moves(frequency, prng);
    record->frequency = (uint8_t)(frequency + rises);
    record->used_ms = most(record->used_ms, wall_ms);
}

void key_record_merge_use(struct key_record *record, uint64_t used_ms, uint8_t frequency) {
    const struct key_record theirs = {.used_ms = used_ms, .frequency = frequency};
    const uint64_t last_ms = most(record->used_ms, used_ms);
    record->frequency = (uint8_t)most(key_record_frequency(record, last_ms),
                                      key_record_frequency(&theirs, last_ms));
    record->used_ms = last_ms;
}

/* ---- the table ------------------------------------------------------------------------------- */

static uint64_t hash_of(const struct key_usage *usage, struct resp_slice key) {
    return hash_xxh64(key.data, key.len, usage->seed);
}

static struct key_record *find_record(const struct key_usage *usage, struct resp_slice key) {
    if (usage->table.count == 0) {
        return NULL;
    }
    struct hash_node *node = hash_table_find(&usage->table, hash_of(usage, key));
    while (node != NULL && !resp_slice_equal(key_record_name((struct key_record *)node), key)) {
        node = hash_node_next(node);
    }
    return (struct key_record *)node;
}

static bool is_flushed(const struct key_usage *usage, const struct key_record *record) {
    const struct database_usage *group = &usage->groups[record->group];
    return usage->flushed_count > 0 && (record->position >= group->sums.listed[record->list] ||
                                        group->lists[record->list][record->position] != record);
}

struct key_record *key_usage_find(const struct key_usage *usage, struct resp_slice key) {
    struct key_record *record = find_record(usage, key);
    return record == NULL || is_flushed(usage, record) ? NULL : record;
}

struct database_usage *key_usage_group(const struct key_usage *usage, uint32_t database) {
    const uint16_t number = usage->group_numbers != NULL ? usage->group_numbers[database] : 0;
    return number != 0 ? &usage->groups[number - 1] : NULL;
}

const struct usage_sums *key_usage_sums(const struct key_usage *usage, uint32_t database) {
    static const struct usage_sums none = {0};
    if (database == OTHER_DATABASES) {
        return &usage->others;
    }
    const struct database_usage *group = key_usage_group(usage, database);
    return group != NULL ? &group->sums : &none;
}

struct database_usage *key_usage_make_group(struct key_usage *usage, uint32_t database) {
    struct database_usage *found = key_usage_group(usage, database);
    if (found != NULL) {
        return found;
    }
    if (usage->group_numbers == NULL) {
        usage->group_numbers = calloc(DATABASE_MOST, sizeof(*usage->group_numbers));
    }
    struct database_usage *groups =
        usage->group_numbers != NULL
            ? realloc(usage->groups, (usage->group_count + 1U) * sizeof(*groups))
            : NULL;
    if (groups == NULL) {
        return NULL;
    }
    usage->groups = groups;
    groups[usage->group_count++] = (struct database_usage){
        .database = database, .is_apart = database_set_has(&usage->apart, database)};
    usage->group_numbers[database] = usage->group_count;
    return key_usage_group(usage, database);
}

static bool grow_lists(struct database_usage *group) {
    const uint64_t capacity = most(FIRST_CAPACITY, 2 * (uint64_t)group->capacity);
    if (capacity > UINT32_MAX) {
        return false;
    }
    for (size_t i = 0; i < KEY_LISTS; i++) {
        struct key_record **items =
            realloc(group->lists[i], capacity * sizeof(struct key_record *));
        if (items == NULL) {
            return false;
        }
        group->lists[i] = items;
    }
    group->capacity = (uint32_t)capacity;
    return true;
}

/* The new record has no row, and is flushed until it gets one. NULL without memory. */
static struct key_record *add_record(struct key_usage *usage, struct resp_slice key) {
    struct database_usage *group = key_usage_make_group(usage, database_selected(key));
    if (group == NULL || (group->record_count == group->capacity && !grow_lists(group)) ||
        (hash_table_is_full(&usage->table) &&
         !hash_table_resize(&usage->table, most(FIRST_BUCKETS, 2 * usage->table.bucket_count)))) {
        return NULL;
    }
    struct key_record *record =
        malloc(most(sizeof(*record), offsetof(struct key_record, key) + key.len));
    if (record == NULL) {
        return NULL;
    }
    *record = (struct key_record){.node.hash = hash_of(usage, key),
                                  .position = UINT32_MAX,
                                  .key_len = (uint32_t)key.len,
                                  .group = (uint16_t)(group - usage->groups)};
    if (key.len > 0) {
        memcpy(record->key, key.data, key.len);
    }
    hash_table_add(&usage->table, &record->node);
    group->record_count++;
    usage->flushed_count++;
    return record;
}

static uint32_t count_drawable(const struct database_usage *group, uint32_t database, size_t list) {
    const bool belongs =
        database == OTHER_DATABASES ? !group->is_apart : group->database == database;
    return belongs ? group->sums.listed[list] : 0;
}

/* The lists are taken as one, and each of `count` equal parts of that gives a record. */
size_t key_usage_sample(const struct key_usage *usage, uint32_t database, enum key_list first,
                        enum key_list last, size_t count, struct prng *prng,
                        struct key_record **out) {
    uint64_t total = 0, passed = 0;
    for (size_t list = first; list <= last; list++) {
        total += key_usage_sums(usage, database)->listed[list];
    }
    count = least(count, total);
    size_t group = 0, list = first;
    for (size_t i = 0; i < count; i++) {
        const uint64_t from = i * total / count;
        const uint64_t at = from + prng_below(prng, (i + 1) * total / count - from);
        while (at - passed >= count_drawable(&usage->groups[group], database, list)) {
            passed += count_drawable(&usage->groups[group], database, list);
            group += list == last;
            list = list == last ? first : list + 1;
        }
        out[i] = usage->groups[group].lists[list][at - passed];
    }
    return count;
}

void key_usage_clear(struct key_usage *usage) {
    for (struct hash_node *node = hash_table_walk(&usage->table, NULL), *next; node != NULL;
         node = next) {
        next = hash_table_walk(&usage->table, node);
        free(node);
    }
    hash_table_free(&usage->table);
    for (size_t i = 0; i < (size_t)usage->group_count * KEY_LISTS; i++) {
        free(usage->groups[i / KEY_LISTS].lists[i % KEY_LISTS]);
    }
    free(usage->groups);
    free(usage->group_numbers);
    *usage = (struct key_usage){.seed = usage->seed, .apart = usage->apart};
}

/* ---- changes --------------------------------------------------------------------------------- */

static void add_record_to(struct usage_sums *sums, const struct key_record *record, int sign) {
    const uint64_t bytes = (uint64_t)sign * key_record_bytes(record);
    sums->bytes += bytes;
    sums->leaving_bytes += record->is_leaving ? bytes : 0;
    sums->listed[record->list] += (uint32_t)sign;
}

/* `sign` is 1 or -1. */
static void count_record(struct key_usage *usage, const struct key_record *record, int sign) {
    struct database_usage *group = &usage->groups[record->group];
    add_record_to(&group->sums, record, sign);
    if (!group->is_apart) {
        add_record_to(&usage->others, record, sign);
    }
}

static void sum_others(struct key_usage *usage) {
    usage->others = (struct usage_sums){0};
    for (size_t i = 0; i < usage->group_count; i++) {
        const struct database_usage *group = &usage->groups[i];
        if (group->is_apart) {
            continue;
        }
        usage->others.bytes += group->sums.bytes;
        usage->others.leaving_bytes += group->sums.leaving_bytes;
        for (size_t list = 0; list < KEY_LISTS; list++) {
            usage->others.listed[list] += group->sums.listed[list];
        }
    }
}

static void take_out(struct key_usage *usage, struct key_record *record) {
    if (is_flushed(usage, record)) {
        usage->flushed_count--;
        return;
    }
    struct database_usage *group = &usage->groups[record->group];
    count_record(usage, record, -1);
    struct key_record *last = group->lists[record->list][group->sums.listed[record->list]];
    group->lists[record->list][record->position] = last;
    last->position = record->position;
}

static enum key_list list_for(const struct key_usage *usage, const struct key_record *record) {
    const bool expires = record->row.expires_ms != 0;
    if (key_record_bytes(record) == 0 || record->is_leaving) {
        return KEYS_OTHER;
    }
    if (database_set_has(&usage->spared, database_of(key_record_name(record)))) {
        return expires ? KEYS_SPARED : KEYS_OTHER;
    }
    return expires ? KEYS_EXPIRING : KEYS_LASTING;
}

/* It has been taken out. */
static void free_record(struct key_usage *usage, struct key_record *record) {
    hash_table_remove(&usage->table, &record->node);
    usage->groups[record->group].record_count--;
    free(record);
}

/* Frees a record that has no row. */
static void put_back(struct key_usage *usage, struct key_record *record) {
    struct database_usage *group = &usage->groups[record->group];
    if (record->row.bytes == 0 && !usage->keeps_deleted) {
        free_record(usage, record);
        return;
    }
    record->list = (uint8_t)list_for(usage, record);
    record->position = group->sums.listed[record->list];
    group->lists[record->list][record->position] = record;
    count_record(usage, record, 1);
}

/* Lists anew either the flushed records or the others. */
static void list_anew(struct key_usage *usage, bool flushed) {
    for (struct hash_node *node = hash_table_walk(&usage->table, NULL), *next; node != NULL;
         node = next) {
        struct key_record *record = (struct key_record *)node;
        next = hash_table_walk(&usage->table, node);
        if (is_flushed(usage, record) == flushed) {
            take_out(usage, record);
            record->is_leaving &= !flushed;
            put_back(usage, record);
        }
    }
}

void key_usage_drop_deleted(struct key_usage *usage) {
    usage->keeps_deleted = false;
    for (size_t group = 0; group < usage->group_count; group++) {
        for (uint32_t i = usage->groups[group].sums.listed[KEYS_OTHER]; i > 0; i--) {
            struct key_record *record = usage->groups[group].lists[KEYS_OTHER][i - 1];
            take_out(usage, record);
            put_back(usage, record);
        }
    }
}

void key_usage_spare(struct key_usage *usage, const struct database_set *databases) {
    usage->spared = *databases;
    list_anew(usage, false);
}

void key_usage_set_apart(struct key_usage *usage, const struct database_set *databases) {
    usage->apart = *databases;
    for (size_t i = 0; i < usage->group_count; i++) {
        usage->groups[i].is_apart = database_set_has(databases, usage->groups[i].database);
    }
    sum_others(usage);
}

void key_usage_drop_others(struct key_usage *usage) {
    for (struct hash_node *node = hash_table_walk(&usage->table, NULL), *next; node != NULL;
         node = next) {
        struct key_record *record = (struct key_record *)node;
        next = hash_table_walk(&usage->table, node);
        if (!usage->groups[record->group].is_apart) {
            take_out(usage, record);
            free_record(usage, record);
        }
    }
}

void key_usage_flush(struct key_usage *usage, uint32_t database) {
    struct database_usage *group = key_usage_group(usage, database);
    if (group == NULL) {
        return;
    }
    for (size_t i = 0; i < KEY_LISTS; i++) {
        usage->flushed_count += group->sums.listed[i];
    }
    group->sums = (struct usage_sums){0};
    group->measured_bytes = group->measuring_bytes = 0;
    sum_others(usage);
}

void key_usage_revive(struct key_usage *usage) {
    list_anew(usage, true);
}

void key_usage_set_leaving(struct key_usage *usage, struct key_record *record, bool is_leaving) {
    take_out(usage, record);
    record->is_leaving = is_leaving;
    put_back(usage, record);
}

static void set_row(struct key_usage *usage, struct key_record *record,
                    const struct row_usage *row) {
    take_out(usage, record);
    record->is_leaving &= row->digest == record->row.digest;
    record->row = *row;
    put_back(usage, record);
}

void key_usage_forget(struct key_usage *usage, struct key_record *record) {
    set_row(usage, record, &(struct row_usage){0});
}

enum rd_err key_usage_store(struct key_usage *usage, struct resp_slice key,
                            const struct row_usage *row, struct prng *prng) {
    struct key_record *record = find_record(usage, key);
    if (record == NULL && row->bytes == 0 && !usage->keeps_deleted) {
        return RD_OK;
    }
    record = record != NULL ? record : add_record(usage, key);
    if (record == NULL) {
        return RD_ENOMEM;
    }
    if (record->row.bytes == 0 || is_flushed(usage, record)) {
        record->frequency = KEY_USAGE_FIRST_FREQUENCY;
        record->used_ms = row->written_ms;
    } else if (row->written_ms > record->row.written_ms) {
        key_record_use(record, row->written_ms, prng);
    }
    set_row(usage, record, row);
    return RD_OK;
}
