/* Writes large sets and hashes (replication/values/large.h) anew. The backups have the head of such
 * a key and its pages in no useful order, so one walk gives the heads, and a second one the pages.
 * The first elements of a key are sent by RESTORE, which leaves an existing key alone. Only if that
 * has written the key do the others follow, by SADD or HSET. */
#ifndef RD_TOOLS_RESTORE_LARGE_H
#define RD_TOOLS_RESTORE_LARGE_H

#include "replication/values/object.h"
#include "tools/sender.h"

/* Kinds of the commands of a restore: it makes a key that clients see; it makes something else; it
 * adds an element to a key. */
enum { RESTORES_KEY, RESTORES_OTHER, RESTORES_ELEMENT };

struct large_key;

/* Begins zeroed but for the first field. */
struct large_keys {
    /* Borrowed. It counts a RESTORES_KEY that has succeeded in its transfer's `keys`. */
    struct sender *sender;
    struct large_key *table; /* owned: those whose head has been taken */
};

/* Takes the head of the stored `key`, which is to get `name`. Asserts that anchors_are_shown.
 * Errors: RD_ENOMEM, RD_ETOOLARGE (for the server's proto-max-bulk-len), RD_EUNKNOWN (the key may
 * have been written in part). */
enum rd_err large_keys_take_head(struct large_keys *keys, struct resp_slice key,
                                 struct resp_slice name, const struct object *head,
                                 uint64_t wall_ms);

/* True if `key` is that of a page whose elements are to be sent. */
bool large_keys_want(const struct large_keys *keys, struct resp_slice key);

/* Sends the living elements of such a page, and may change it. Errors: as large_keys_take_head. */
enum rd_err large_keys_take_page(struct large_keys *keys, struct resp_slice key,
                                 struct object *page);

/* Forgets all keys. */
void large_keys_free(struct large_keys *keys);

#endif
