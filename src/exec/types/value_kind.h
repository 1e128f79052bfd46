/* What kind of thing a key holds, for commands that take any, and those that take strings only. */
#ifndef RD_EXEC_TYPES_VALUE_KIND_H
#define RD_EXEC_TYPES_VALUE_KIND_H

#include "exec/types/value.h"
#include "replication/values/elements/elements.h"

/* True if these are the elements of a collection: there is no empty one. */
static inline bool value_collects(const struct elements *elements) {
    return elements != NULL && elements_count(elements) > 0;
}

/* True if the key exists, whatever it holds. */
static inline bool value_is_there(const struct value_op *op) {
    return op->value != NULL || value_collects(op->elements);
}

/* The same for what a place holds; none, if there is nothing. */
const char *value_type_name(const struct blob *value, const struct elements *elements);

/* Redis's name for how it would hold the collection: listpack, hashtable, intset... */
const char *value_collection_encoding(const struct elements *elements);

/* Replies WRONGTYPE. */
value_fn value_wrong_type;

/* Puts copies of all elements into `to`, which is new or cleared, and gets the kind.
 * Errors: those of both. */
enum rd_err value_copy_elements(const struct elements *from, struct elements *to);

/* Makes one place hold what another holds, instead of what it held. Error: RD_ENOMEM. */
enum rd_err value_copy_place(const struct rmw_key *from, struct rmw_key *to);

/* Makes a place hold nothing. */
void value_clear_place(struct rmw_key *place);

#endif
