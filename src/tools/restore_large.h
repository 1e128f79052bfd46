/* Writes large collections (replication/values/large.h) anew. The backups have the head of such
 * a key and its pages in no useful order, so one walk gives the heads, a second the pages. A
 * list is kept in memory until then, since it can only be written in its order. A third walk
 * is needed only if a field or member was in several objects (restore_doubles.h). */
#ifndef RD_TOOLS_RESTORE_LARGE_H
#define RD_TOOLS_RESTORE_LARGE_H

#include "replication/values/object.h"
#include "tools/sender_pieces.h"

struct large_key;

/* Begins zeroed but for the first field. */
struct large_keys {
    struct sender *sender;   /* borrowed */
    struct large_key *table; /* owned: those whose head has been taken */
};

/* Takes the head of the stored `key`, which is to get `name`. Asserts that anchors_are_shown.
 * Errors: as sender_add_pieces. */
enum rd_err large_keys_take_head(struct large_keys *keys, struct resp_slice key,
                                 struct resp_slice name, const struct object *head,
                                 uint64_t wall_ms);

/* True if `key` is that of a page whose elements are to be sent. */
bool large_keys_want(const struct large_keys *keys, struct resp_slice key);

/* Sends the living elements of such a page, and may change it. Errors: as large_keys_take_head. */
enum rd_err large_keys_take_page(struct large_keys *keys, struct resp_slice key,
                                 struct object *page);

/* When all pages have been taken: true if some objects are to be offered again. */
bool large_keys_find_doubles(struct large_keys *keys);

/* True if `key` is that of such a head or page. */
bool large_keys_want_again(const struct large_keys *keys, struct resp_slice key);

/* Takes it. Error: RD_ENOMEM. */
enum rd_err large_keys_take_again(struct large_keys *keys, struct resp_slice key,
                                  const struct object *object);

/* In the end: sends the lists, and the right values of what was in several objects. Tells the
 * transfer of the keys that fail. */
void large_keys_finish(struct large_keys *keys);

/* Forgets all keys. */
void large_keys_free(struct large_keys *keys);

#endif
