/* Scripts by name; see script_cache.h. */
#include "exec/lua/script_cache.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/hash.h"

#define HASH_FUNCTION(key, len, out) ((out) = (unsigned)hash_xxh64(key, len, 0))
#include <uthash.h>

struct script_cache_item {
    UT_hash_handle hh;
    char name[SCRIPT_SHA_HEX];
    struct blob *body; /* owned reference */
    struct script_cache_storing storing;
    bool may_list;
};

static void drop(struct script_cache *cache, struct script_cache_item *item) {
    assert((item == cache->items) == (item->hh.prev == NULL));
    HASH_DEL(cache->items, item);
    cache->bytes -= item->body->len;
    blob_unref(item->body);
    free(item);
}

/* Puts it behind all others. */
static void add_last(struct script_cache *cache, struct script_cache_item *item) {
    HASH_ADD(hh, cache->items, name, sizeof item->name, item);
}

static struct script_cache_item *find(struct script_cache *cache, const char name[SCRIPT_SHA_HEX]) {
    struct script_cache_item *item;
    HASH_FIND(hh, cache->items, name, SCRIPT_SHA_HEX, item);
    return item;
}

const struct blob *script_cache_find(struct script_cache *cache, struct resp_slice name) {
    char lower[SCRIPT_SHA_HEX];
    struct script_cache_item *item = NULL;
    if (name.len != sizeof lower) {
        return NULL;
    }
    item = find(cache, (const char *)name.data); /* clients mostly send it in lower case */
    for (size_t i = 0; item == NULL && i < sizeof lower; i++) {
        lower[i] = (char)tolower(name.data[i]);
    }
    item = item != NULL ? item : find(cache, lower);
    if (item == NULL) {
        return NULL;
    }
    if (item->hh.next != NULL) {
        HASH_DEL(cache->items, item);
        add_last(cache, item);
    }
    return item->body;
}

bool script_cache_is_listing(struct resp_slice word) {
    const char *text = (const char *)word.data;
    return word.len == strlen("keys") &&
           (strncasecmp(text, "keys", word.len) == 0 || strncasecmp(text, "scan", word.len) == 0);
}

/* Only a whole string of Lua counts, so KEYS[1] and 'hscan' do not. */
bool script_cache_text_may_list(struct resp_slice text) {
    const size_t len = strlen("keys");
    for (size_t i = 0; i + len + 2 <= text.len; i++) {
        const uint8_t open = text.data[i], close = open == '[' ? ']' : open;
        if ((open == '\'' || open == '"' || open == '[') && text.data[i + len + 1] == close &&
            script_cache_is_listing((struct resp_slice){text.data + i + 1, len})) {
            return true;
        }
    }
    return false;
}

bool script_cache_may_list(struct script_cache *cache, struct resp_slice name) {
    const struct script_cache_item *item =
        name.len == SCRIPT_SHA_HEX ? find(cache, (const char *)name.data) : NULL;
    return item == NULL || item->may_list;
}

enum rd_err script_cache_put(struct script_cache *cache, const char name[SCRIPT_SHA_HEX + 1],
                             struct resp_slice body) {
    if (script_cache_find(cache, (struct resp_slice){(const uint8_t *)name, SCRIPT_SHA_HEX}) !=
        NULL) {
        return RD_OK;
    }
    struct script_cache_item *item = calloc(1, sizeof *item);
    if (item == NULL || blob_new(body.data, body.len, &item->body) != RD_OK) {
        free(item);
        return RD_ENOMEM;
    }
    memcpy(item->name, name, sizeof item->name);
    item->may_list = script_cache_text_may_list(body);
    add_last(cache, item);
    cache->bytes += body.len;
    while (cache->bytes > SCRIPT_CACHE_MOST_BYTES && cache->items != item) {
        drop(cache, cache->items);
    }
    return RD_OK;
}

struct script_cache_storing *script_cache_storing(struct script_cache *cache,
                                                  const char name[SCRIPT_SHA_HEX]) {
    struct script_cache_item *item = find(cache, name);
    return item == NULL ? NULL : &item->storing;
}

uint32_t script_cache_count(const struct script_cache *cache) {
    return HASH_COUNT(cache->items);
}

void script_cache_clear(struct script_cache *cache) {
    while (cache->items != NULL) {
        drop(cache, cache->items);
    }
}
