/* The siblings of elements, for DYNSIBLINGS and DYNGET, as a list of bytes.
 *
 * Only a replica can read the nodes of a collection. So the client's node makes this list itself if
 * the collection has none, and else has the key's owner compute element_siblings_row. */
#ifndef RD_EXEC_TYPES_KEYS_ELEMENT_SIBLINGS_H
#define RD_EXEC_TYPES_KEYS_ELEMENT_SIBLINGS_H

#include "exec/types/value.h"
#include "replication/collection/collection.h"

/* A longer list is refused. */
#define ELEMENT_SIBLINGS_MOST_BYTES ((size_t)64 << 20)

/* The increments of an element and the value that they add to are one sibling. All borrowed. */
struct element_sibling {
    enum kind kind;
    struct resp_slice name, value;
    struct dot dot;
    uint64_t stamp;
    uint64_t expires_ms; /* 0: never */
};

/* Appends those of all elements, or, unless `wanted` is NULL, of that field, member or id.
 * Errors: RD_ETOOLARGE, and those of collection.h. */
enum rd_err element_siblings_list(const struct collection_reader *reader,
                                  const struct resp_slice *wanted, struct buf *out);

/* Takes the one at `*at` from a list that may come from anywhere, and moves `*at` behind it. False:
 * there is none. */
bool element_siblings_next(struct resp_slice list, size_t *at, struct element_sibling *out);

/* Replies such a list. What earlier commands of the same batch have changed has no dot yet, and is
 * not shown. */
void value_element_siblings(struct value_op *op);

#endif
