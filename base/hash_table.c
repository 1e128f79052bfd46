/* See hash_table.h. */
#include "base/hash_table.h"

#include <assert.h>
#include <stdlib.h>

void hash_table_free(struct hash_table *table) {
    free((void *)table->buckets);
    *table = (struct hash_table){0};
}

bool hash_table_resize(struct hash_table *table, size_t bucket_count) {
    assert(bucket_count > 0 && (bucket_count & (bucket_count - 1)) == 0);
    struct hash_table resized = {
        .buckets = (struct hash_node **)calloc(bucket_count, sizeof(struct hash_node *)),
        .bucket_count = bucket_count};
    if (resized.buckets == NULL)
        return false;
    for (size_t i = 0; i < table->bucket_count; i++) {
        for (struct hash_node *node = table->buckets[i], *next; node != NULL; node = next) {
            next = node->next;
            hash_table_add(&resized, node);
        }
    }
    hash_table_free(table);
    *table = resized;
    return true;
}

struct hash_node *hash_table_walk(const struct hash_table *table, const struct hash_node *node) {
    if (node != NULL && node->next != NULL)
        return node->next;
    size_t i = node != NULL ? (node->hash & (table->bucket_count - 1)) + 1 : 0;
    for (; table->count > 0 && i < table->bucket_count; i++)
        if (table->buckets[i] != NULL)
            return table->buckets[i];
    return NULL;
}

void hash_table_check(const struct hash_table *table) {
    size_t count = 0;
    for (size_t i = 0; i < table->bucket_count; i++) {
        for (const struct hash_node *node = table->buckets[i]; node != NULL; node = node->next) {
            assert(hash_table_bucket(table, node->hash) == &table->buckets[i]);
            count++;
        }
    }
    assert(count == table->count);
}
