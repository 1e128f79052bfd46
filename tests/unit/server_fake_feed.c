/* The store of the fake server (server_fake.h) has no rows to back up. */
#include "store/feed.h"

enum rd_err store_feed_open(struct store *store, struct store_feed **out,
                            struct resp_slice *leaves) {
    (void)store, (void)out, (void)leaves;
    return RD_ENOMEM;
}

enum rd_err store_feed_next(struct store_feed *feed, const uint8_t *leaf_set,
                            struct feed_portion *out) {
    (void)feed, (void)leaf_set, (void)out;
    return RD_ENOMEM;
}

void store_feed_close(struct store_feed *feed) {
    (void)feed;
}
