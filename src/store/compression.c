/* How a store compresses; see compression.h. */
#include "store/compression.h"

#include "store/store_engine.h"

void store_set_compression(struct store *store, enum store_compression setting) {
    store->compression = setting;
}

enum store_compression store_compression(const struct store *store) {
    return store->ops->compression == NULL ? STORE_COMPRESSION_NONE
                                           : store->ops->compression(store);
}
