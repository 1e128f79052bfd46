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

static bool is_empty(struct key_facts facts) {
    return facts.key_ms == 0 && facts.field_ms == 0 && !facts.is_stale;
}

/* Frees the entry if nothing is left to remember. */
static void change(struct key_table *table, struct key_entry *entry, struct key_facts facts) {
    if (facts.is_stale && !entry->facts.is_stale) {
        DL_APPEND(table->stale, entry);
        table->stale_count++;
    } else if (!facts.is_stale && entry->facts.is_stale) {
        DL_DELETE(table->stale, entry);
        table->stale_count--;
    }
    entry->facts = facts;
    if (is_empty(facts)) {
        HASH_DELETE(hh, table->all, entry);
        free(entry);
    }
}

struct key_facts key_table_get(struct key_table *table, struct source_key key) {
    const struct key_entry *entry = find(table, key);
    return entry == NULL ? (struct key_facts){0} : entry->facts;
}

void key_table_set(struct key_table *table, struct source_key key, struct key_facts facts) {
    struct key_entry *entry = find(table, key);
    if (entry == NULL && !is_empty(facts)) {
        entry = add(table, key);
    }
    if (entry != NULL) {
        change(table, entry, facts);
    }
}

void key_table_mark_stale(struct key_table *table, struct source_key key) {
    struct key_facts facts = key_table_get(table, key);
    facts.is_stale = true;
    key_table_set(table, key, facts);
}

void key_table_clear(struct key_table *table, uint64_t db) {
    for (struct key_entry *entry = table->all, *next = NULL; entry != NULL; entry = next) {
        next = entry->hh.next;
        if (entry->key.db == db) {
            change(table, entry, (struct key_facts){0});
        }
    }
}

void key_table_free(struct key_table *table) {
    while (table->all != NULL) {
        key_table_clear(table, table->all->key.db);
    }
    buf_free(&table->id);
}
