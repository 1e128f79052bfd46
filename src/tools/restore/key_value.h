/* The value of a key in a backup, as a client would have read it. */
#ifndef RD_TOOLS_RESTORE_KEY_VALUE_H
#define RD_TOOLS_RESTORE_KEY_VALUE_H

#include "tools/backup/element_parts.h"

/* Enough of a value to describe it, and to compare it with another. Zeroed: there is no key. */
struct key_summary {
    bool exists;
    enum kind kind;
    uint64_t length;     /* as STRLEN, LLEN and their kin reply; 0 for documents and filters */
    uint64_t expires_ms; /* since 1970; 0: never */
    uint64_t checksum;   /* of the content, whichever writes have made it */
};

/* Begins zeroed, and can be used for one key after another. */
struct key_value {
    struct key_summary summary;
    uint64_t bytes;           /* about, as a node counts them when it copies the key */
    uint64_t expiring_fields; /* of a hash */
    bool is_large;            /* it has to be sent in pieces, from `parts` */
    struct buf payload;       /* else for RESTORE; empty if there is no key */
    struct element_parts parts;
};

/* Reads what is alive of `object` at `now_ms`, all of it, so that damage shows before anything is
 * sent. Borrows `reader` until the next key. The object is no longer one to be stored or sent.
 * Errors: as in collection.h. */
enum rd_err key_value_read(struct key_value *value, struct object *object,
                           struct tree_reader *reader, uint64_t now_ms);

/* The same for the elements of `parts`, which it takes, and zeroes. */
enum rd_err key_value_take_parts(struct key_value *value, struct element_parts *parts);

/* Frees what it owns; it is zeroed again. */
void key_value_free(struct key_value *value);

/* True if both are of the same value, with the same expiry. */
bool key_value_equal(const struct key_summary *a, const struct key_summary *b);

/* The checksum of a reply to DUMP, for a key of that kind. Errors: as rdb_restore_elements. */
enum rd_err key_value_checksum(enum kind kind, struct resp_slice payload, uint64_t *out);

#endif
