/* The texts of scripts that EVALSHA finds by name, in the memory of one node.
 *
 * It has a size: past it those that have not been used for longest are forgotten, as if the node
 * had been started anew. */
#ifndef RD_EXEC_LUA_SCRIPT_CACHE_H
#define RD_EXEC_LUA_SCRIPT_CACHE_H

#include "base/blob.h"
#include "exec/lua/script.h"

#define SCRIPT_CACHE_MOST_BYTES (UINT64_C(64) << 20)

struct script_cache_item;

/* Zeroed: empty. */
struct script_cache {
    struct script_cache_item *items; /* hash, the longest unused first; owned */
    uint64_t bytes;                  /* of the texts */
};

/* Keeps a script, of which a copy is taken. Error: RD_ENOMEM. */
enum rd_err script_cache_put(struct script_cache *cache, const char name[SCRIPT_SHA_HEX + 1],
                             struct resp_slice body);

/* The text of the script of that name, in any case, or NULL. Borrowed until the next call. */
const struct blob *script_cache_find(struct script_cache *cache, struct resp_slice name);

/* True of the words KEYS and SCAN, in any case: these commands see beyond a script's slot. */
bool script_cache_is_listing(struct resp_slice word);

/* True if a script's text has such a word in quotes. */
bool script_cache_text_may_list(struct resp_slice text);

/* The same of the script of that name, in lower case; true if there is none. */
bool script_cache_may_list(struct script_cache *cache, struct resp_slice name);

/* What is known of a script's copy for other nodes (script_texts.h), in wall ms. Begins zeroed. */
struct script_cache_storing {
    uint64_t expires_ms; /* of the copy that is known to be stored */
    uint64_t tried_ms;   /* when this node last began to store one */
};

/* Borrowed until the cache changes; NULL: there is no such script. `name` is in lower case. */
struct script_cache_storing *script_cache_storing(struct script_cache *cache,
                                                  const char name[SCRIPT_SHA_HEX]);

/* How many there are. */
uint32_t script_cache_count(const struct script_cache *cache);

/* Forgets all. */
void script_cache_clear(struct script_cache *cache);

#endif
