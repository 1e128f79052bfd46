/* The nodes of collections' trees (collection/collection.h) that are in memory.
 *
 * A node stays while it is being read, while its change is not committed, and while a `tree_user`
 * has waited for it. All others are evicted in the order of their last use, at the end of a loop
 * iteration; so what tree_cache_load returns lasts until then, unless the node is changed.
 *
 *     (none) --load--> LOADING --> READY or FAILED --put--> dirty --flush--> committing --> READY
 */
#ifndef RD_REPLICATION_REPLICA_TREES_TREE_CACHE_H
#define RD_REPLICATION_REPLICA_TREES_TREE_CACHE_H

#include "base/hash_table.h"
#include "replication/core/core.h"

#define TREE_CACHE_DEFAULT_BYTES (UINT64_C(64) << 20)
#define TREE_CACHE_TOKEN (UINT64_C(1) << 62) /* set in the tokens of its store reads */

struct cached_node;

/* Somebody who reads and changes nodes. Begins zeroed; to be given to tree_user_free. */
struct tree_user {
    uint32_t loading;       /* so many nodes are being read for it */
    uint64_t held_until_us; /* monotonic; till then it may come back for those that have come */
    struct cached_node *fetched;   /* list: those, and the ones that have come since */
    struct cached_node *dirty;     /* list: changes that wait for tree_cache_flush */
    struct tree_user *prev, *next; /* among the cache's users, while `fetched` has any */
    /* Called when the last of them has come. It must not free the user. */
    void (*on_loaded)(struct tree_user *user);
};

/* Where a node is stored. */
struct node_name {
    uint64_t tree_id, number;
    uint16_t slot;
};

/* Writes the key of that row. */
void tree_cache_write_key(const struct node_name *name, uint8_t key[TREE_NODE_KEY_BYTES]);

/* Zeroed but for `core`: it is empty. */
struct tree_cache {
    struct core *core;       /* borrowed */
    struct hash_table table; /* the nodes are owned */
    uint64_t bytes;
    struct cached_node *idle;       /* list, the one that was used longest ago first */
    struct cached_node *loading;    /* list, in the order in which the store was asked */
    struct cached_node *committing; /* list */
    struct cached_node *spare;      /* list, owned: see tree_cache_reserve */
    size_t spare_count;
    struct tree_user *users;
    uint64_t last_token, last_id;
    bool has_dropped; /* a commit has listed a subtree to be erased; its reader resets this */
};

/* Frees all. Its users have been freed. */
void tree_cache_free(struct tree_cache *cache);

/* Forgets the user, and its changes that were not flushed. */
void tree_user_free(struct tree_cache *cache, struct tree_user *user);

/* How trees are read and written on this node, with an id that no tree has had. */
struct tree_access tree_cache_access(struct tree_cache *cache, struct tree_source *source,
                                     bool is_hint);

/* As `load` of struct tree_source. `user` NULL: a node that is not in memory is not fetched. After
 * RD_EAGAIN `user->loading` may be 0, if the node is on its way for another reason: try again
 * later. */
enum rd_err tree_cache_load(struct tree_cache *cache, struct tree_user *user,
                            const struct node_name *name, struct blob **out);

/* A store read with such a token has finished. `value` is borrowed. */
void tree_cache_got(struct tree_cache *cache, uint64_t token, enum rd_err err, struct blob *value);

/* Sees to it that so many changes cannot fail. Error: RD_ENOMEM. */
enum rd_err tree_cache_reserve(struct tree_cache *cache, size_t count);

/* Changes a node as `row` says, whose number is not looked at. Takes a reference of its own. */
void tree_cache_change(struct tree_cache *cache, struct tree_user *user,
                       const struct node_name *name, const struct btree_row *row);

/* Erases a node that was dropped, and takes it off the list of those. */
void tree_cache_erase_dropped(struct tree_cache *cache, struct tree_user *user,
                              const struct node_name *name);

/* Emits the user's changes as part of the next commit, and returns about how many bytes. */
uint64_t tree_cache_flush(struct tree_cache *cache, struct tree_user *user);

/* Takes back the user's changes that were not flushed. */
void tree_cache_revert(struct tree_cache *cache, struct tree_user *user);

/* The commit has ended. After an error its users must be reverted too. */
void tree_cache_stored(struct tree_cache *cache, enum rd_err err);

/* Evicts idle nodes down to the limit. Nobody may have borrowed one. */
void tree_cache_evict(struct tree_cache *cache);

/* The same, also of those that were waited for. To be called at the end of a loop iteration, when
 * those who have waited for nodes have had their turn. */
void tree_cache_trim(struct tree_cache *cache);

#endif
