/* What a replay remembers of single keys; see key_table.h. */
#include "tools/import/key_table.h"

#include <stdlib.h>
#include <utlist.h>

/* Leaves the key's id in table->id. */
static struct key_entry *find(struct key_table *table, struct source_key key) {
    struct key_entry *entry = NULL;
    buf_truncate(&table->id, 0);
    if (buf_append(&table->id, &key.db, sizeof key.db) != RD_OK ||
        buf_append(&table->id, key.name.data, key.name.len) != RD_OK) {
        table->lacks_memory = true;
        return NULL;
    }
    HASH_FIND(hh, table->all, buf_data(&table->id), buf_len(&table->id), entry);
    return entry;
}

static struct key_entry *add(struct key_table *table, struct source_key key) {
    const struct resp_slice id = resp_slice_of(&table->id);
    struct key_entry *entry = table->lacks_memory ? NULL : calloc(1, sizeof *entry + id.len);
    if (entry != NULL) {
        memcpy(entry->id, id.data, id.len);
        entry->key = (struct source_key){key.db, {entry->id + sizeof key.db, key.name.len}};
        HASH_ADD_KEYPTR(hh, table->all, entry->id, id.len, entry);
    }
    if (entry == NULL || entry->hh.tbl == NULL) {
        table->lacks_memory = true;
        free(entry);
        return NULL;
    }
    return entry;
}

/* KEY_QUEUE_COUNT: none. */
static enum key_queue queue_of(struct key_facts facts) {
    if (facts.is_unsure && !facts.is_stale) {
        return KEY_QUEUE_UNSURE;
    }
    if (!facts.is_stale && facts.written_ms == 0) {
        return KEY_QUEUE_COUNT;
    }
    if (facts.large_kb > 0) {
        return KEY_QUEUE_LARGE;
    }
    return facts.is_stale ? KEY_QUEUE_STALE : KEY_QUEUE_UNCHECKED;
}

static bool is_empty(struct key_facts facts) {
    return facts.key_ms == 0 && facts.field_ms == 0 && facts.large_kb == 0 && !facts.is_left_out &&
           queue_of(facts) == KEY_QUEUE_COUNT;
}

static void move(struct key_table *table, struct key_entry *entry, enum key_queue from,
                 enum key_queue to) {
    if (from != KEY_QUEUE_COUNT) {
        DL_DELETE(table->queues[from], entry);
        table->counts[from]--;
    }
    if (to != KEY_QUEUE_COUNT) {
        DL_APPEND(table->queues[to], entry);
        table->counts[to]++;
    }
}

/* Frees the entry if nothing is left to remember. */
static void change(struct key_table *table, struct key_entry *entry, struct key_facts facts) {
    const struct key_facts old = entry->facts;
    const size_t bytes = sizeof *entry + entry->hh.keylen;
    const enum key_queue queue = queue_of(facts);
    if (queue != queue_of(old) ||
        (queue == KEY_QUEUE_UNCHECKED && facts.written_ms != old.written_ms)) {
        move(table, entry, queue_of(old), queue);
    }
    table->stale_count += (size_t)facts.is_stale - (size_t)old.is_stale;
    table->unchecked_bytes += facts.written_ms != 0 ? bytes : 0;
    table->unchecked_bytes -= old.written_ms != 0 ? bytes : 0;
    entry->facts = facts;
    if (is_empty(facts)) {
        HASH_DELETE(hh, table->all, entry);
        free(entry);
    }
}

static void overflow(struct key_table *table) {
    table->has_overflowed = true;
    for (struct key_entry *entry = table->all, *next = NULL; entry != NULL; entry = next) {
        struct key_facts facts = entry->facts;
        next = entry->hh.next;
        facts.written_ms = 0;
        change(table, entry, facts);
    }
}

struct key_facts key_table_get(struct key_table *table, struct source_key key) {
    const struct key_entry *entry = find(table, key);
    return entry == NULL ? (struct key_facts){0} : entry->facts;
}

void key_table_set(struct key_table *table, struct source_key key, struct key_facts facts) {
    struct key_entry *entry = find(table, key);
    facts.written_ms = table->has_overflowed ? 0 : facts.written_ms;
    if (entry == NULL && !is_empty(facts)) {
        entry = add(table, key);
    }
    if (entry != NULL) {
        change(table, entry, facts);
    }
    if (table->unchecked_bytes > KEY_TABLE_MOST_UNCHECKED_BYTES) {
        overflow(table);
    }
}

void key_table_mark_stale(struct key_table *table, struct source_key key) {
    struct key_facts facts = key_table_get(table, key);
    facts.is_stale = true;
    key_table_set(table, key, facts);
}

void key_table_set_unsure(struct key_table *table, struct source_key key, bool is_unsure) {
    struct key_facts facts = key_table_get(table, key);
    facts.is_unsure = is_unsure;
    key_table_set(table, key, facts);
}

size_t key_table_count_waiting(const struct key_table *table) {
    size_t count = 0;
    for (size_t i = 0; i < KEY_QUEUE_COUNT; i++) {
        count += table->counts[i];
    }
    return count;
}

void key_table_clear(struct key_table *table, uint64_t db) {
    for (struct key_entry *entry = table->all, *next = NULL; entry != NULL; entry = next) {
        next = entry->hh.next;
        if (entry->key.db == db) {
            change(table, entry, (struct key_facts){.is_unsure = entry->facts.is_unsure});
        }
    }
}

void key_table_free(struct key_table *table) {
    for (struct key_entry *entry = table->all, *next = NULL; entry != NULL; entry = next) {
        next = entry->hh.next;
        change(table, entry, (struct key_facts){0});
    }
    table->has_overflowed = false;
    buf_free(&table->id);
}
