/* Submits one request to a store, and polls until its completion has come. See store_wait.h. */
#include "server/store_wait.h"

#include <poll.h>

#include "replication/values/ring/slot.h"

#define PAGE_ROWS 256
#define PAGE_BYTES (1u << 20)
#define POLL_MS 100

struct completion {
    struct store_walk *walk; /* of a scan */
    struct blob *value;      /* of a get; owned */
    enum rd_err err;
};

static void on_get(void *arg, uint64_t token, enum rd_err err, struct blob *value) {
    struct completion *completion = arg;
    (void)token;
    completion->err = err == RD_OK ? blob_new(value->bytes, value->len, &completion->value) : err;
}

static void on_commit(void *arg, uint64_t token, enum rd_err err) {
    struct completion *completion = arg;
    (void)token;
    completion->err = err;
}

static void on_scan(void *arg, uint64_t token, enum rd_err err, const struct store_row *rows,
                    size_t count, bool end) {
    struct completion *completion = arg;
    struct store_walk *walk = completion->walk;
    (void)token;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = walk->visit(walk->arg, &rows[i]);
    }
    blob_unref(walk->key);
    walk->key = NULL;
    if (err == RD_OK && count > 0 && !end) {
        walk->slot = rows[count - 1].slot;
        err = blob_new(rows[count - 1].key, rows[count - 1].key_len, &walk->key);
    }
    walk->is_done = walk->key == NULL;
    completion->err = err;
}

static enum rd_err await(struct store *store, struct completion *completion) {
    const struct store_handler handler = {on_get, on_commit, on_scan};
    while (store_poll(store, &handler, completion, 1) == 0) {
        struct pollfd wake = {.fd = store_wake_fd(store), .events = POLLIN};
        (void)poll(&wake, 1, POLL_MS);
    }
    return completion->err;
}

enum rd_err store_walk_page(struct store_walk *walk) {
    const struct store_range range = {.space = walk->space, .last_slot = SLOT_COUNT - 1};
    struct store_key cursor = {.slot = walk->slot};
    struct completion completion = {.walk = walk};
    if (walk->key != NULL) {
        cursor.key = walk->key->bytes;
        cursor.key_len = walk->key->len;
    }
    store_scan(walk->store, &range, walk->key != NULL ? &cursor : NULL, PAGE_ROWS, PAGE_BYTES, 1);
    return await(walk->store, &completion);
}

enum rd_err store_get_and_wait(struct store *store, const struct store_key *at, struct blob **out) {
    struct completion completion = {0};
    store_get(store, at, 1);
    const enum rd_err err = await(store, &completion);
    if (err == RD_OK) {
        *out = completion.value;
    }
    return err;
}

enum rd_err store_commit_and_wait(struct store *store) {
    struct completion completion = {0};
    store_commit(store, 1);
    return await(store, &completion);
}
