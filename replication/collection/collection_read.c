/* Reading the trees of a version. See collection.h. */
#include "base/bounds.h"
#include "replication/collection/collection_private.h"

/* ---- the pager ------------------------------------------------------------------------------- */

/* The row that this version changes under `number`, or NULL. */
static const struct btree_row *find_row(const struct collection *version, uint64_t number) {
    size_t low = 0, high = version->row_count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (version->rows[middle].number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low < version->row_count && version->rows[low].number == number ? &version->rows[low]
                                                                           : NULL;
}

static enum rd_err load(struct btree_pager *pager, uint64_t number, struct blob **out) {
    const struct collection_reader *reader = ((struct collection_pager *)pager)->reader;
    const struct collection *version = reader->collection;
    for (const struct collection *at = version; at != NULL; at = at->base) {
        const struct btree_row *row = find_row(at, number);
        if (row != NULL) {
            *out = row->row;
            return row->row != NULL ? RD_OK : RD_ECORRUPT;
        }
        if (!collection_has_nodes(at->base) && at->base != NULL)
            return RD_ECORRUPT; /* all of this tree was made since */
    }
    return reader->source != NULL
               ? reader->source->load(reader->source, version->tree_id, number, out)
               : RD_ECORRUPT;
}

static void on_damage(struct btree_pager *pager, struct btree_range range) {
    const struct collection_pager *own = (struct collection_pager *)pager;
    struct tree_source *source = own->reader->source;
    if (source != NULL && source->on_damage != NULL)
        source->on_damage(source, (enum collection_tree)(own - own->reader->pagers), range);
}

void collection_read(const struct collection *collection, const struct tree_access *access,
                     struct collection_reader *out) {
    out->collection = collection;
    out->source = access->source;
    for (unsigned tree = 0; tree < COLLECTION_TREES; tree++) {
        out->pagers[tree] =
            (struct collection_pager){{.load = load,
                                       .on_damage = on_damage,
                                       .last_number = collection->last_number,
                                       .copies_on_write = access->first_number != 0},
                                      out};
        out->trees[tree] =
            (struct btree){collection->roots[tree], &out->pagers[tree].pager, access->shape};
    }
}

enum rd_err collection_show(const struct collection_reader *reader, struct collection_shown *out) {
    const struct collection *copy = reader->collection;
    const struct btree *tree = &reader->trees[TREE_ELEMENTS];
    const unsigned kind = copy->form == COLLECTION_COPY ? copy->summary.newest_kind : KIND_STRING;
    const struct btree_range range = element_kind_range(kind);
    uint64_t first = 0, end = kind != KIND_STRING ? btree_top(tree).count : 0;
    enum rd_err err = RD_OK;
    if (end > 0 && (copy->summary.kinds & ((1u << kind) - 1)) != 0)
        err = btree_rank(tree, range.low, &first);
    if (err == RD_OK && end > 0 && copy->summary.kinds >> (kind + 1) != 0)
        err = btree_rank(tree, range.high, &end);
    if (err == RD_OK && copy->may_lack_root)
        err = btree_find(tree, range.low, &(struct resp_slice){0}); /* it has the empty name */
    if (err == RD_ENOTFOUND) {
        end = first;
        err = RD_OK;
    }
    if (err == RD_OK)
        *out = (struct collection_shown){end > first ? (enum kind)kind : KIND_STRING, first,
                                         end > first ? end - first : 0};
    return err;
}

static uint64_t lapsed_in_leaf(const struct btree_walk *walk, const struct ormap_context *context,
                               uint64_t now_ms) {
    struct ormap_sibling sibling;
    uint64_t last_ms = 0;
    for (uint32_t i = walk->first; i < walk->end; i++) {
        struct resp_slice rest = btree_node_entry(&walk->leaf, i).value;
        const struct ormap_sibling field = ormap_siblings_field(rest);
        while (ormap_sibling_next(&rest, &sibling)) {
            const uint64_t ms = ormap_sibling_expires_ms(&sibling, &field, context);
            last_ms = most(last_ms, ms < now_ms ? ms : 0);
        }
    }
    return last_ms;
}

enum rd_err collection_lapsed_ms(const struct collection_reader *reader, uint64_t now_ms,
                                 uint64_t *out) {
    const struct ormap_slices *clock = &reader->collection->clock;
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    *out = 0;
    for (size_t i = 0; i < clock->count; i++) {
        const struct ormap_slice *at = &clock->items[i];
        btree_walk_begin(&walk, &reader->trees[TREE_ELEMENTS], at->range);
        while (err == RD_OK && btree_walk_next(&walk)) {
            const struct ormap_times times = ormap_summary_expiry(&walk.child, &at->context);
            if (walk.child.count == 0 || times.first_ms >= now_ms)
                continue;
            if (times.last_ms < now_ms)
                *out = most(*out, times.last_ms);
            else if ((err = btree_walk_enter(&walk)) == RD_OK && walk.is_leaf)
                *out = most(*out, lapsed_in_leaf(&walk, &at->context, now_ms));
        }
    }
    return err;
}

/* ---- many nodes at once ---------------------------------------------------------------------- */

enum rd_err collection_load_ranks(const struct btree *tree, uint64_t first, uint64_t count) {
    struct btree_walk walk;
    uint64_t rank = 0; /* of the first entry of the subtree that the walk has come to */
    enum rd_err result = RD_OK;
    btree_walk_begin(&walk, tree, (struct btree_range){0});
    while (rank < first + count && btree_walk_next(&walk)) {
        const bool is_wanted = rank + walk.child.count > first && walk.child.count > 0;
        const enum rd_err err = is_wanted ? btree_walk_enter(&walk) : RD_OK;
        if (err != RD_OK && err != RD_EAGAIN)
            return err;
        result = err != RD_OK ? err : result;
        if (!is_wanted || err != RD_OK || walk.is_leaf)
            rank += walk.child.count;
    }
    return result;
}

void collection_load_ahead(const struct collection_reader *reader, uint32_t least_height,
                           uint64_t most) {
    struct btree_walk walk;
    for (unsigned tree = TREE_ELEMENTS; tree <= TREE_SCORES; tree++) {
        uint64_t asked = 0;
        btree_walk_begin(&walk, &reader->trees[tree], (struct btree_range){0});
        while (asked < most && btree_walk_next(&walk))
            asked += walk.child.height >= least_height && btree_walk_enter(&walk) != RD_OK;
    }
}

/* `*next`: the key to go on from; empty at the end. `*seen`: the bytes of the leaves before it. */
static enum rd_err verify_some(const struct btree *tree, struct resp_slice from, size_t bytes,
                               struct resp_slice *next, uint64_t *seen) {
    struct btree_walk walk;
    enum rd_err result = RD_OK;
    *seen = 0;
    *next = (struct resp_slice){0};
    btree_walk_begin(&walk, tree, (struct btree_range){.low = from});
    while (*seen < bytes && btree_walk_next(&walk)) {
        const enum rd_err err = btree_walk_enter(&walk);
        if (err != RD_OK && (err != RD_EAGAIN || !walk.is_leaf))
            return err;
        result = err != RD_OK ? err : result;
        if (walk.is_leaf) {
            *seen += walk.child.bytes;
            *next = walk.part.high;
        }
    }
    return result;
}

enum rd_err collection_verify(const struct collection_reader *reader, size_t bytes,
                              struct collection_position *position) {
    struct resp_slice next;
    uint64_t seen = 0;
    assert(position->tree < COLLECTION_TREES);
    const enum rd_err err =
        verify_some(&reader->trees[position->tree], resp_slice_of(&position->key), most(bytes, 1),
                    &next, &seen);
    if (err != RD_OK)
        return err;
    buf_truncate(&position->key, 0);
    position->bytes += seen;
    position->tree += next.len == 0;
    return buf_append(&position->key, next.data, next.len);
}
