/* The keys that have a turn. See rmw_table.h. */
#include "replication/requests/rmw_table.h"

#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "base/hash.h"

static uint64_t bit_of(size_t bucket) {
    return UINT64_C(1) << bucket % 64;
}

/* Most buckets are empty, and reading one would wait for memory. */
static struct rmw_key *first_of(const struct rmw_table *table, size_t bucket) {
    return (table->used[bucket / 64] & bit_of(bucket)) != 0 ? table->buckets[bucket] : NULL;
}

struct rmw_key *rmw_table_find(const struct rmw_table *table, struct resp_slice name) {
    if (table->keys == NULL)
        return NULL;
    uint64_t hash = hash_xxh64(name.data, name.len, table->secret);
    struct rmw_key *key = first_of(table, hash % RMW_BUCKETS);
    while (key != NULL && (key->hash != hash || key->key->len != name.len ||
                           (name.len > 0 && memcmp(key->key->bytes, name.data, name.len) != 0)))
        key = key->next_in_bucket;
    return key;
}

struct rmw_key *rmw_table_add(struct rmw_table *table, struct blob *name) {
    if (table->buckets == NULL)
        table->buckets = calloc(RMW_BUCKETS, sizeof(struct rmw_key *));
    struct rmw_key *key =
        table->buckets == NULL ? NULL : pool_take(&table->spare_keys, sizeof(*key));
    if (key == NULL)
        return NULL;
    *key = (struct rmw_key){.key = blob_ref(name),
                            .hash = hash_xxh64(name->bytes, name->len, table->secret)};
    const size_t bucket = key->hash % RMW_BUCKETS;
    key->next_in_bucket = first_of(table, bucket);
    table->buckets[bucket] = key;
    table->used[bucket / 64] |= bit_of(bucket);
    DL_APPEND(table->keys, key);
    return key;
}

void rmw_table_remove(struct rmw_table *table, struct rmw_key *key) {
    const size_t bucket = key->hash % RMW_BUCKETS;
    LL_DELETE2(table->buckets[bucket], key, next_in_bucket);
    if (table->buckets[bucket] == NULL)
        table->used[bucket / 64] &= ~bit_of(bucket);
    DL_DELETE(table->keys, key);
    free(key->deferred);
    free(key->text);
    blob_unref(key->key);
    pool_give(&table->spare_keys, key);
}

void rmw_table_free(struct rmw_table *table) {
    while (table->keys != NULL)
        rmw_table_remove(table, table->keys);
    free(table->buckets);
    pool_free(&table->spare_rmws);
    pool_free(&table->spare_keys);
    *table = (struct rmw_table){0};
}
