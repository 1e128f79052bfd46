/* Scripts by name; see shelf.h. */
#include "exec/lua/shelf.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/hash.h"

#define HASH_FUNCTION(key, len, out) ((out) = (unsigned)hash_xxh64(key, len, 0))
#include <uthash.h>

struct shelf_item {
    UT_hash_handle hh;
    char name[SCRIPT_SHA_HEX];
    struct blob *body; /* owned reference */
    struct shelf_storing storing;
    bool may_list;
};

static void drop(struct shelf *shelf, struct shelf_item *item) {
    assert((item == shelf->items) == (item->hh.prev == NULL));
    HASH_DEL(shelf->items, item);
    shelf->bytes -= item->body->len;
    blob_unref(item->body);
    free(item);
}

/* Puts it behind all others. */
static void add_last(struct shelf *shelf, struct shelf_item *item) {
    HASH_ADD(hh, shelf->items, name, sizeof item->name, item);
}

static struct shelf_item *find(struct shelf *shelf, const char name[SCRIPT_SHA_HEX]) {
    struct shelf_item *item;
    HASH_FIND(hh, shelf->items, name, SCRIPT_SHA_HEX, item);
    return item;
}

const struct blob *shelf_find(struct shelf *shelf, struct resp_slice name) {
    char lower[SCRIPT_SHA_HEX];
    struct shelf_item *item = NULL;
    if (name.len != sizeof lower) {
        return NULL;
    }
    item = find(shelf, (const char *)name.data); /* clients mostly send it in lower case */
    for (size_t i = 0; item == NULL && i < sizeof lower; i++) {
        lower[i] = (char)tolower(name.data[i]);
    }
    item = item != NULL ? item : find(shelf, lower);
    if (item == NULL) {
        return NULL;
    }
    if (item->hh.next != NULL) {
        HASH_DEL(shelf->items, item);
        add_last(shelf, item);
    }
    return item->body;
}

bool shelf_is_listing(struct resp_slice word) {
    const char *text = (const char *)word.data;
    return word.len == strlen("keys") &&
           (strncasecmp(text, "keys", word.len) == 0 || strncasecmp(text, "scan", word.len) == 0);
}

/* Only a whole string of Lua counts, so KEYS[1] and 'hscan' do not. */
bool shelf_text_may_list(struct resp_slice text) {
    const size_t len = strlen("keys");
    for (size_t i = 0; i + len + 2 <= text.len; i++) {
        const uint8_t open = text.data[i], close = open == '[' ? ']' : open;
        if ((open == '\'' || open == '"' || open == '[') && text.data[i + len + 1] == close &&
            shelf_is_listing((struct resp_slice){text.data + i + 1, len})) {
            return true;
        }
    }
    return false;
}

bool shelf_may_list(struct shelf *shelf, struct resp_slice name) {
    const struct shelf_item *item =
        name.len == SCRIPT_SHA_HEX ? find(shelf, (const char *)name.data) : NULL;
    return item == NULL || item->may_list;
}

enum rd_err shelf_put(struct shelf *shelf, const char name[SCRIPT_SHA_HEX + 1],
                      struct resp_slice body) {
    if (shelf_find(shelf, (struct resp_slice){(const uint8_t *)name, SCRIPT_SHA_HEX}) != NULL) {
        return RD_OK;
    }
    struct shelf_item *item = calloc(1, sizeof *item);
    if (item == NULL || blob_new(body.data, body.len, &item->body) != RD_OK) {
        free(item);
        return RD_ENOMEM;
    }
    memcpy(item->name, name, sizeof item->name);
    item->may_list = shelf_text_may_list(body);
    add_last(shelf, item);
    shelf->bytes += body.len;
    while (shelf->bytes > SHELF_MOST_BYTES && shelf->items != item) {
        drop(shelf, shelf->items);
    }
    return RD_OK;
}

struct shelf_storing *shelf_storing(struct shelf *shelf, const char name[SCRIPT_SHA_HEX]) {
    struct shelf_item *item = find(shelf, name);
    return item == NULL ? NULL : &item->storing;
}

uint32_t shelf_count(const struct shelf *shelf) {
    return HASH_COUNT(shelf->items);
}

void shelf_clear(struct shelf *shelf) {
    while (shelf->items != NULL) {
        drop(shelf, shelf->items);
    }
}
