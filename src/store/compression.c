/* How a store compresses; see compression.h. */
#include "store/compression.h"

#include "store/common/timing.h"
#include "store/store_engine.h"

void store_set_compression(struct store *store, enum store_compression setting) {
    store->compression.setting = setting;
}

void store_set_members(struct store *store, enum store_members members) {
    struct compression_choice *choice = &store->compression;
    choice->members = members;
    if (members == STORE_MEMBERS_OLD) {
        choice->has_met_old = true;
        choice->upgraded_since_us = 0;
    } else if (members == STORE_MEMBERS_UPGRADED && choice->upgraded_since_us == 0) {
        choice->has_met_old = false;
        choice->upgraded_since_us = timing_now_us();
    }
}

struct compression_view store_compression(const struct store *store) {
    return store->ops->compression == NULL ? (struct compression_view){.state = COMPRESSION_NONE}
                                           : store->ops->compression(store);
}
