/* Keys under watch. See watched.h.
 *
 * Invariants: each key is there at most once, and its entry is `in_use`. */
#include "replication/core/watched.h"

#include <assert.h>

#include "base/hash.h"

static uint64_t hash_of(const struct watched *watched, struct resp_slice key) {
    return hash_xxh64(key.data, key.len, watched->secret + 3);
}

static struct resp_slice text_of(const struct blob *key) {
    return (struct resp_slice){key->bytes, key->len};
}

static struct watched_key *find(const struct watched *watched, struct resp_slice key,
                                uint64_t hash) {
    struct hash_node *node = hash_table_find(&watched->table, hash);
    while (node != NULL && !resp_slice_equal(text_of(((struct watched_key *)node)->key), key))
        node = hash_node_next(node);
    return (struct watched_key *)node;
}

struct watched_key *watched_find(const struct watched *watched, struct resp_slice key) {
    return watched->table.count == 0 ? NULL : find(watched, key, hash_of(watched, key));
}

bool watched_add(struct watched *watched, struct watched_key *entry) {
    struct hash_table *table = &watched->table;
    assert(!entry->in_use);
    /* Were it doubled each time, clients would wait while a hundred thousand keys are moved. */
    if (hash_table_is_full(table) && table->bucket_count != WATCHED_MANY)
        (void)hash_table_resize(table, table->bucket_count == 0 ? WATCHED_FEW : WATCHED_MANY);
    entry->node.hash = hash_of(watched, text_of(entry->key));
    if (table->bucket_count == 0 || find(watched, text_of(entry->key), entry->node.hash) != NULL)
        return false;
    entry->in_use = true;
    entry->touched = false;
    hash_table_add(table, &entry->node);
    return true;
}

void watched_remove(struct watched *watched, struct watched_key *entry) {
    if (!entry->in_use)
        return;
    hash_table_remove(&watched->table, &entry->node);
    entry->in_use = false;
    if (watched->table.count == 0)
        hash_table_free(&watched->table);
}

void watched_touch(struct watched *watched, const struct blob *key) {
    struct watched_key *entry = watched_find(watched, text_of(key));
    if (entry != NULL)
        entry->touched = true;
}

void watched_check(const struct watched *watched) {
    hash_table_check(&watched->table);
    for (struct hash_node *node = NULL; (node = hash_table_walk(&watched->table, node)) != NULL;)
        assert(((const struct watched_key *)node)->in_use);
}
