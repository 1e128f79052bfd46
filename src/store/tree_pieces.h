/* Reads the trees of a collection out of a store or a backup, for tools: these may wait for a disk.
 *
 *     struct tree_reader reader = tree_reader_of_store(store, slot);
 *     struct tree_pieces pieces = {.reader = &reader, .object = &object};
 *     while ((err = tree_pieces_next(&pieces, &piece)) == RD_OK)
 *         ...send or join the piece, and free it...
 *     tree_pieces_free(&pieces);
 *     tree_reader_release(&reader); */
#ifndef RD_STORE_TREE_PIECES_H
#define RD_STORE_TREE_PIECES_H

#include "replication/values/object_elements.h"
#include "store/store.h"

/* A piece ends with the leaf that exceeds this. */
#define TREE_PIECE_BYTES ((size_t)256 << 10)

/* Makes `*out` a new reference to a row of STORE_NODES. Errors: RD_ENOMEM; any other means that the
 * row is lost. */
typedef enum rd_err tree_fetch_fn(void *arg, const struct store_key *at, struct blob **out);

/* Supplies nodes, and keeps them until it is released. Begins zeroed but for the three fields. */
struct tree_reader {
    struct tree_source source; /* private */
    tree_fetch_fn *fetch;
    void *arg;
    uint16_t slot;
    struct buf held;       /* private: references */
    struct buf damage_end; /* private: where the range of the last damaged node ends */
    enum collection_tree damaged_tree;
};

/* A reader of a store that no event loop uses. It may be used in a handler of store_poll. */
struct tree_reader tree_reader_of_store(struct store *store, uint16_t slot);

/* Access to its trees, which borrows it. New versions keep their nodes in memory. */
struct tree_access tree_reader_access(struct tree_reader *reader);

/* Frees the nodes that were read, and all else. It can be used again. */
void tree_reader_release(struct tree_reader *reader);

/* An object in pieces, each of which can travel whole. Begins zeroed but for the three fields. */
struct tree_pieces {
    struct tree_reader *reader;  /* borrowed; it is released after each piece */
    const struct object *object; /* borrowed */
    struct resp_slice clock;     /* borrowed, as in struct collection_query */
    uint64_t damaged;            /* so many nodes were passed over; their ranges are in no piece */
    /* The rest is private. */
    struct buf position;
    bool goes_by_leaves, has_ended;
};

/* Makes `*out` (overwritten) the next piece: a delta, or a copy of an object that has no nodes.
 * Errors: RD_ENOTFOUND (there is no more), RD_ENOMEM, RD_ETOOBIG, RD_EPROTO. */
enum rd_err tree_pieces_next(struct tree_pieces *pieces, struct object *out);

/* Frees what it owns. */
void tree_pieces_free(struct tree_pieces *pieces);

#endif
