/* The deltas that other replicas are sent. See collection.h.
 *
 * The position of a piece is the number of a tree, as one byte, and a key in it. */
#include "replication/collection/collection_private.h"

/* A delta while it is written. After an error nothing more is appended. */
struct delta_writer {
    struct buf bytes;
    enum rd_err err;
};

static struct delta_writer begin_delta(void) {
    const uint8_t form = COLLECTION_DELTA;
    struct delta_writer writer = {0};
    writer.err = buf_append(&writer.bytes, &form, sizeof form);
    return writer;
}

static void add_encoded(struct delta_writer *writer, struct resp_slice part) {
    uint8_t *at = NULL;
    if (writer->err == RD_OK && part.len > 0)
        writer->err = buf_reserve(&writer->bytes, VARINT_MAX_BYTES + part.len, &at);
    if (writer->err == RD_OK && part.len > 0)
        buf_commit(&writer->bytes, (size_t)(put_string(at, part) - at));
}

static void add_slices(struct delta_writer *writer, const struct ormap_slices *slices) {
    struct buf part = {0};
    if (writer->err == RD_OK)
        writer->err = ormap_slices_encode(slices, &part);
    add_encoded(writer, resp_slice_of(&part));
    buf_free(&part);
}

/* The `parts`, which may be NULL, come last. They can be large, so they are copied only once. */
static enum rd_err finish_delta(struct delta_writer *writer, const struct blob *const *parts,
                                size_t count, struct collection **out) {
    struct blob *bytes = NULL;
    size_t len = buf_len(&writer->bytes), room = len;
    for (size_t i = 0; i < count; i++)
        room += parts[i] != NULL ? VARINT_MAX_BYTES + (size_t)parts[i]->len : 0;
    enum rd_err err = writer->err == RD_OK ? blob_alloc(room, &bytes) : writer->err;
    if (err == RD_OK) {
        uint8_t *at = (uint8_t *)memcpy(bytes->bytes, buf_data(&writer->bytes), len) + len;
        for (size_t i = 0; i < count; i++)
            if (parts[i] != NULL && parts[i]->len > 0)
                at = put_string(at, (struct resp_slice){parts[i]->bytes, parts[i]->len});
        blob_shorten(bytes, (size_t)(at - bytes->bytes));
    }
    buf_free(&writer->bytes);
    if (err == RD_OK)
        err = collection_decode(bytes, (struct resp_slice){bytes->bytes, bytes->len}, true, out);
    blob_unref(bytes);
    return err;
}

/* ---- changes --------------------------------------------------------------------------------- */

enum rd_err collection_as_slices(struct arena *arena, const struct collection *copy,
                                 struct ormap_slices *out) {
    const struct ormap map = {copy->clock, {.root = copy->roots[TREE_ELEMENTS]}};
    const struct ormap_slices none = {0};
    struct ormap_diff diff;
    const enum rd_err err = ormap_diff(arena, &map, &none, (struct resp_slice){0}, SIZE_MAX, &diff);
    if (err == RD_OK)
        *out = diff.slices;
    return err;
}

static void add_origin(struct delta_writer *writer, const struct collection *origin) {
    struct arena arena = {0};
    struct ormap_slices slices = {0};
    if (collection_has_nodes(origin) || origin->form == COLLECTION_HUSK) {
        add_encoded(writer, origin->encoded_clock);
        return;
    }
    if (writer->err == RD_OK)
        writer->err = collection_as_slices(&arena, origin, &slices);
    add_slices(writer, &slices);
    arena_free(&arena);
}

enum rd_err collection_export(const struct collection *version, const struct collection *since,
                              struct collection **out) {
    const struct collection *origin = version;
    size_t count = 0;
    for (; origin != since && origin->base != NULL; count++) {
        if (since == NULL && !collection_has_nodes(origin))
            break;
        origin = origin->base;
    }
    const struct blob **parts = malloc((count + 1) * sizeof(struct blob *));
    if (parts == NULL)
        return RD_ENOMEM;
    for (size_t i = count; i > 0; i--, version = version->base)
        parts[i - 1] = version->slices;
    struct delta_writer writer = begin_delta();
    if (origin != since && (since == NULL || !collection_is_blank(origin, (struct resp_slice){0})))
        add_origin(&writer, origin);
    const enum rd_err err = finish_delta(&writer, parts, count, out);
    free(parts);
    return err;
}

/* ---- repair ---------------------------------------------------------------------------------- */

/* One piece of a repair while it is made. */
struct piece {
    struct arena arena;
    struct collection_reader reader;
    struct ormap_slices clock; /* of the replica that asks */
    size_t enough_bytes;
    struct delta_writer writer;
    uint8_t tree;           /* where it begins, and then where the next one does: in this tree, */
    struct resp_slice from; /* at this key */
};

static enum rd_err add_leaves(struct piece *piece) {
    const struct ormap map = {piece->reader.collection->clock, piece->reader.trees[TREE_ELEMENTS]};
    struct ormap_diff diff;
    const enum rd_err err =
        ormap_diff(&piece->arena, &map, &piece->clock, piece->from, piece->enough_bytes, &diff);
    if (err != RD_OK)
        return err;
    add_slices(&piece->writer, &diff.slices);
    piece->from = diff.next;
    if (diff.next.len == 0)
        piece->tree =
            piece->reader.trees[TREE_BACKLOG].root.len > 0 ? TREE_BACKLOG : COLLECTION_TREES;
    return RD_OK;
}

static enum rd_err add_backlog(struct piece *piece) {
    const struct btree *tree = &piece->reader.trees[TREE_BACKLOG];
    const uint64_t count = btree_top(tree).count;
    struct btree_cursor cursor = {0};
    struct btree_entry entry;
    uint64_t rank = 0;
    enum rd_err err = btree_rank(tree, piece->from, &rank);
    for (size_t bytes = 0; err == RD_OK && rank < count; rank++) {
        struct ormap_slices slices;
        err = btree_at(tree, &cursor, rank, &entry);
        if (err == RD_OK && bytes > 0 && bytes >= piece->enough_bytes) {
            piece->from = entry.key;
            return RD_OK;
        }
        if (err == RD_OK)
            err = ormap_slices_decode(&piece->arena, entry.value, &slices);
        if (err == RD_OK && !ormap_slices_cover(&piece->clock, &slices))
            add_encoded(&piece->writer, entry.value);
        bytes += err == RD_OK ? entry.value.len : 0;
    }
    piece->tree = COLLECTION_TREES;
    return err;
}

enum rd_err collection_diff(const struct collection *copy, const struct collection_query *query,
                            const struct tree_access *access, struct collection **out,
                            struct buf *next) {
    struct piece piece = {.enough_bytes = query->enough_bytes, .writer = begin_delta()};
    struct resp_slice tree;
    piece.from = query->position;
    piece.tree = take_bytes(&piece.from, 1, &tree) ? tree.data[0] : TREE_ELEMENTS;
    collection_read(copy, access, &piece.reader);
    enum rd_err err = ormap_slices_decode(&piece.arena, query->clock, &piece.clock);
    if (err == RD_OK && piece.tree != TREE_ELEMENTS && piece.tree != TREE_BACKLOG)
        err = RD_EPROTO;
    if (err == RD_OK)
        err = piece.tree == TREE_ELEMENTS ? add_leaves(&piece) : add_backlog(&piece);
    if (err == RD_OK && piece.tree != COLLECTION_TREES &&
        (err = buf_append(next, &piece.tree, 1)) == RD_OK)
        err = buf_append(next, piece.from.data, piece.from.len);
    arena_free(&piece.arena);
    piece.writer.err = err != RD_OK ? err : piece.writer.err;
    return finish_delta(&piece.writer, NULL, 0, out);
}

enum rd_err collection_position_behind(const struct collection *copy, enum collection_tree tree,
                                       struct resp_slice high, struct buf *next) {
    const uint8_t next_tree = high.len > 0 ? (uint8_t)tree : TREE_BACKLOG;
    if (high.len == 0 && (tree == TREE_BACKLOG || copy->roots[TREE_BACKLOG].len == 0))
        return RD_OK;
    const enum rd_err err = buf_append(next, &next_tree, 1);
    return err == RD_OK ? buf_append(next, high.data, high.len) : err;
}

bool collection_covers(const struct collection *copy, const struct collection *other) {
    if (other->form != COLLECTION_DELTA)
        return other->roots[TREE_BACKLOG].len == 0 &&
               ormap_slices_cover(&copy->clock, &other->clock);
    struct arena arena = {0};
    struct resp_slice rest = collection_parts(other), part;
    struct ormap_slices slices;
    bool covers = true;
    while (covers && rest.len > 0 && take_string(&rest, &part))
        covers = ormap_slices_read(&arena, part, true, NULL, &slices) == RD_OK &&
                 ormap_slices_cover(&copy->clock, &slices);
    arena_free(&arena);
    return covers;
}
