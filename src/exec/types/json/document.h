/* A JSON document, as the elements of a collection (replication/values/elements/elements.h).
 *
 * Each value is one element. Its name is the id of its container, and then its member name or its
 * position (position.h). So the children of a container are one range. The root has the empty name.
 * replication/collection/ormap/json_element.h has the encoding of values.
 *
 * How concurrent writes merge:
 * 1. A plain write gives containers fresh ids, so two documents never mix. Nothing else writes the
 *    element of a container.
 * 2. A *seed* is a write where nothing is, with NX, or of only objects and empty arrays. Its ids
 *    follow from name and type, so two sides make the same container. An array with items gets a
 *    fresh id all the same, or the items of both sides would mix.
 * 3. A seed's values are *defaults*, which lose to any other sibling.
 * 4. A seed empties the ranges of its ids. On a copy with gaps it removes and overwrites nothing.
 *    Other writes are refused there if their path may lead into a gap (json_call.h).
 * 5. A removal descends through all siblings, hidden ones too.
 * 6. Members are shown by their order, then by name. Overwriting one keeps its order.
 * 7. Increments add up. What is no number hides them.
 * 8. *Orphans* are elements that no sibling leads to; only concurrency makes them. About one write
 *    in n sweeps a document of n elements, unless the copy has gaps.
 * 9. A document exists for as long as its root does. Once that is removed or has expired, the key
 *    is absent whatever orphans it has: collection.c tells that from the head. Orphans of a removed
 *    root go with the key's tombstone, and those of an expired one with its other elements.
 *
 * Errors are noted in the elements, and what cannot be read counts as absent. Walks go on with the
 * next container then, so that one attempt asks for many nodes. */
#ifndef RD_EXEC_TYPES_JSON_DOCUMENT_H
#define RD_EXEC_TYPES_JSON_DOCUMENT_H

#include "base/hash_table.h"
#include "exec/types/json/json_text.h"
#include "replication/values/elements/elements.h"

/* A command may look at so many values, and so many more for each one that the document has. */
#define DOCUMENT_FREE_STEPS 250000
#define DOCUMENT_STEPS_PER_VALUE 16
#define DOCUMENT_STEP_BYTES 1024         /* going over so many bytes of a string counts as a look */
#define DOCUMENT_SEARCH_STEPS_PER_BYTE 2 /* more for patterns, of each string that they search */

#define DOCUMENT_MOST_BYTES ((size_t)512 << 20) /* that one command prints, or writes */

/* One command's view. */
struct document {
    struct elements *elements; /* borrowed */
    struct arena arena;        /* for the command, too */
    bool is_exhausted;         /* a limit was reached: what has been read since is not whole */
    bool has_changed;
    uint64_t steps_left;   /* see document_spend */
    bool has_search_steps; /* see document_allow_search */
    uint64_t search_steps_left, search_steps_spent;
    const char *error; /* with is_exhausted: the reply, if the cause was no limit; in `arena` */
    /* The rest is private. */
    struct hash_table searched; /* the hashes stand for the addresses of strings */
    uint64_t next_id;
    uint64_t found_id; /* where its range begins is known, until the first change: at */
    uint32_t found_index;
    struct buf scratch;
};

/* A value in a document. It borrows from the elements. */
struct document_node {
    struct resp_slice name; /* of its element */
    struct json_element value;
    uint32_t depth; /* how many containers it is in */
    bool is_member; /* of an object */
};

/* Indexes of elements. */
struct document_range {
    uint32_t first, count;
};

/* ---- document.c: reading --------------------------------------------------------------------- */

/* Fills `*out`. `elements` are of KIND_JSON, or none. */
void document_open(struct elements *elements, struct document *out);
void document_close(struct document *document);

/* Counts work against the limit. False: the document is exhausted. */
bool document_spend(struct document *document, uint64_t steps);

/* Before a pattern is searched in the text of a string: adds to search_steps_left, if the document
 * has_search_steps. Each string counts once, so that the limit follows the document's size. */
void document_allow_search(struct document *document, struct resp_slice text);

/* As document_spend, but takes search_steps_left first. */
bool document_spend_on_search(struct document *document, uint64_t steps);

/* Returns `len` bytes that last until document_close; NULL without memory, which is noted. */
void *document_alloc(struct document *document, size_t len);

/* False: there is none, and `*out` is null. On a copy with gaps it may be yet to come. */
bool document_root(const struct document *document, struct document_node *out);

/* The id of a container. */
static inline uint64_t document_id(const struct json_element *container) {
    return bytes_get_u64(container->body.data);
}

/* The name of a member, without the id of its object. */
static inline struct resp_slice document_member_name(const struct document_node *member) {
    return (struct resp_slice){member->name.data + JSON_ID_BYTES, member->name.len - JSON_ID_BYTES};
}

/* The name of the element of a child. It lasts until the next call of a function here. */
struct resp_slice document_name(struct document *document, uint64_t id, struct resp_slice child);

/* Finds a member. False also if `object` is none. */
bool document_member(struct document *document, const struct document_node *object,
                     struct resp_slice name, struct document_node *out);

/* Reads a node again after changes. False: it is gone. */
bool document_refresh(const struct document *document, struct document_node *node);

/* Where the children of the container with that id are, until the next change. */
struct document_range document_range(struct document *document, uint64_t id);

/* The child of `container` that has the `index` among all elements. False: it cannot be read. */
bool document_child(const struct document *document, const struct document_node *container,
                    uint32_t index, struct document_node *out);

/* A walk over the children of a container, in their order. Nothing may change meanwhile. */
struct document_walk {
    uint32_t count;
    /* The rest is private. */
    struct document *document;
    const struct document_node *container;
    uint32_t first, next;
    const struct document_node **members; /* owned, and the nodes behind them */
    struct document_node item;
};

/* Spends a step for each child. A scalar has none, and neither has anything once the document is
 * exhausted. Borrows `container` until document_walk_end. */
void document_walk_begin(struct document *document, const struct document_node *container,
                         struct document_walk *out);

/* The next child, until the next call; NULL at the end, and before it after an error. */
const struct document_node *document_walk_next(struct document_walk *walk);
void document_walk_end(struct document_walk *walk);

/* True if they have the same type and content; the order of members does not count. Spends steps
 * of `left` only. */
bool document_equal(struct document *left, const struct document_node *a, struct document *right,
                    const struct document_node *b);

/* ---- document_write.c ------------------------------------------------------------------------ */
/* Values are copied. The caller has seen to JSON_MOST_DEPTH. */

/* Writes a value where there is none: as a member of `object`, or if that is NULL as the root.
 * `if_absent`: the client has said NX. */
void document_add(struct document *document, const struct document_node *object,
                  struct resp_slice name, const struct json_value *value, bool if_absent);

/* A plain write in the place of `node`; document_root gives one for any document. */
void document_replace(struct document *document, const struct document_node *node,
                      const struct json_value *value);

/* Applies a merge patch (RFC 7396) to `node`. Null removes it only if it is a member. */
void document_merge(struct document *document, const struct document_node *node,
                    const struct json_value *patch);

/* As document_add, but the objects of `value` are seeds, and all else are plain writes. */
void document_merge_new(struct document *document, const struct document_node *object,
                        struct resp_slice name, const struct json_value *value);

/* Inserts an item before the one with `index`, which may be the length of the array. */
void document_insert(struct document *document, const struct document_node *array, uint32_t index,
                     const struct json_value *value);

/* Makes the number `node` the `sum` that adding `step` has given. */
void document_increment(struct document *document, const struct document_node *node,
                        struct json_number step, struct json_number sum);

/* Removes a value with all that is in it; the root with all elements. */
void document_remove(struct document *document, const struct document_node *node);

/* Removes the children of a container from `index` on, at most `count`. */
void document_remove_children(struct document *document, const struct document_node *container,
                              uint32_t index, uint32_t count);

/* ---- document_sweep.c ------------------------------------------------------------------------ */

/* Appends the ids, as uint64_t, of the containers among the stored siblings of an element. */
void document_list_containers(struct document *document, struct resp_slice name, struct buf *ids);

/* Before the first change: removes the orphans, if it is this write's turn. */
void document_sweep_sometimes(struct document *document);

#endif
