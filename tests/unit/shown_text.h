/* What a reader sees of a key, as one line, for the tests of compat/. */
#ifndef RD_TESTS_UNIT_SHOWN_TEXT_H
#define RD_TESTS_UNIT_SHOWN_TEXT_H

#include "replication/values/object.h"

/* Appends the beginning of a line: the kind and the expiry of a collection. */
void shown_text_begin(struct buf *out, enum kind kind, uint64_t expires_ms);

/* Appends an element, with its own expiry. */
void shown_text_add(struct buf *out, enum kind kind, struct btree_entry element,
                    uint64_t expires_ms);

/* Appends the whole line of an object that has no nodes: its elements by name, or "none". */
void shown_text_of(const struct object *object, uint64_t now_ms, struct buf *out);

#endif
