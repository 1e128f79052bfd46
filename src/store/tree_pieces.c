/* Trees out of a store or a backup; see tree_pieces.h. */
#include "store/tree_pieces.h"

#include "replication/version/bytes.h"

/* For new versions. Any will do, since none of them is stored. */
#define UNSTORED_TREE_ID (TREE_OF_HINT - 1)

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    struct tree_reader *reader = (struct tree_reader *)source;
    uint8_t key[TREE_NODE_KEY_BYTES];
    const struct store_key at = {
        .space = STORE_NODES, .slot = reader->slot, .key = key, .key_len = sizeof key};
    struct blob *row = NULL;
    bytes_put_u64(key, tree_id);
    bytes_put_u64(key + sizeof tree_id, number);
    enum rd_err err = reader->fetch(reader->arg, &at, &row);
    if (err != RD_OK) {
        return err == RD_ENOMEM ? err : RD_ECORRUPT;
    }
    err = btree_node_is_valid((struct resp_slice){row->bytes, row->len})
              ? buf_append(&reader->held, &row, sizeof(struct blob *))
              : RD_ECORRUPT;
    if (err == RD_OK) {
        *out = row;
    } else {
        blob_unref(row);
    }
    return err;
}

/* Without memory the damage seems to reach to the end of the tree. */
static void on_damage(struct tree_source *source, enum collection_tree tree,
                      struct btree_range range) {
    struct tree_reader *reader = (struct tree_reader *)source;
    reader->damaged_tree = tree;
    buf_truncate(&reader->damage_end, 0);
    (void)buf_append(&reader->damage_end, range.high.data, range.high.len);
}

static enum rd_err fetch_stored(void *store, const struct store_key *at, struct blob **out) {
    return store_get_now(store, at, out);
}

struct tree_reader tree_reader_of_store(struct store *store, uint16_t slot) {
    return (struct tree_reader){.fetch = fetch_stored, .arg = store, .slot = slot};
}

struct tree_access tree_reader_access(struct tree_reader *reader) {
    reader->source = (struct tree_source){.load = load, .on_damage = on_damage};
    return (struct tree_access){.source = &reader->source,
                                .shape = {COLLECTION_NODE_BYTES, UINT32_MAX},
                                .unused_id = UNSTORED_TREE_ID};
}

void tree_reader_release(struct tree_reader *reader) {
    for (size_t at = 0; at < buf_len(&reader->held); at += sizeof(struct blob *)) {
        struct blob *row;
        memcpy(&row, buf_data(&reader->held) + at, sizeof(struct blob *));
        blob_unref(row);
    }
    buf_free(&reader->held);
    buf_free(&reader->damage_end);
}

/* ---- pieces ---------------------------------------------------------------------------------- */

/* A piece with a damaged node is made again leaf by leaf, so that only that node is lost. */
static enum rd_err pass_damage(struct tree_pieces *pieces) {
    const struct tree_reader *reader = pieces->reader;
    const struct resp_slice end = resp_slice_of(&reader->damage_end);
    pieces->goes_by_leaves = !pieces->goes_by_leaves;
    if (pieces->goes_by_leaves) {
        return RD_OK;
    }
    pieces->damaged++;
    buf_truncate(&pieces->position, 0);
    const enum rd_err err = collection_position_behind(
        pieces->object->collection, reader->damaged_tree, end, &pieces->position);
    pieces->has_ended = buf_len(&pieces->position) == 0;
    return err;
}

enum rd_err tree_pieces_next(struct tree_pieces *pieces, struct object *out) {
    const struct tree_access access = tree_reader_access(pieces->reader);
    while (!pieces->has_ended) {
        const struct collection_query query = {pieces->clock, resp_slice_of(&pieces->position),
                                               pieces->goes_by_leaves ? 1 : TREE_PIECE_BYTES};
        struct buf next = {0};
        const enum rd_err err = object_diff(pieces->object, &query, &access, out, &next);
        const enum rd_err passed = err == RD_ECORRUPT ? pass_damage(pieces) : err;
        tree_reader_release(pieces->reader);
        if (err == RD_OK) {
            buf_free(&pieces->position);
            pieces->position = next;
            pieces->has_ended = buf_len(&next) == 0;
            return RD_OK;
        }
        buf_free(&next);
        if (passed != RD_OK) {
            return passed;
        }
    }
    return RD_ENOTFOUND;
}

void tree_pieces_free(struct tree_pieces *pieces) {
    buf_free(&pieces->position);
}
