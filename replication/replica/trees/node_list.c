/* Rows that list single nodes. See node_list.h. */
#include "replication/replica/trees/node_list.h"

#include "replication/version/bytes.h"

/* As with the queue of effects, the process ends if a few bytes for one are not to be had. */
static struct blob *must_copy(const uint8_t *bytes, size_t len) {
    struct blob *copy = NULL;
    if (blob_new(bytes, len, &copy) != RD_OK)
        abort();
    return copy;
}

void node_list_put(struct tree_cache *cache, const struct node_list_name *name,
                   struct resp_slice numbers) {
    uint8_t key[NODE_LIST_KEY_BYTES];
    bytes_put_u64(key, name->first.tree_id);
    bytes_put_u64(key + sizeof name->first.tree_id, name->first.number);
    key[TREE_NODE_KEY_BYTES] = name->kind;
    struct effect *effect = effects_push(cache->core->effects, EFF_STORE_PUT);
    effect->store_put.at =
        (struct row_key){SPACE_DROPPED_NODES, name->first.slot, must_copy(key, sizeof key)};
    effect->store_put.value = numbers.len > 0 ? must_copy(numbers.data, numbers.len) : NULL;
    cache->has_dropped |= numbers.len > 0;
}
