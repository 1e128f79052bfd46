/* Writing a B+tree: one pass from the root down applies all edits. See btree.h.
 *
 * An edited node becomes a *run*, which is a splice (btree_node.h). A small run takes in its
 * neighbours, and a large one is cut into several nodes. So inserting, removing, splitting,
 * merging and loading in bulk are the same code, and each byte is copied once. A run's mark is the
 * join of those of all that went into it, and each node that is cut from it gets that mark. */
#include "replication/collection/btree/btree.h"

#include "base/bounds.h"
#include "replication/collection/btree/arena_array.h"
#include "replication/version/vector.h"

#define SMALL_SHARE 4    /* a run below this share of a node is small */
#define LEAST_CHILDREN 2 /* of an inner node that is cut from a run, so that height is log n; */
#define FEW_CHILDREN 8   /* and however long its marks are, if the shape allows so many */

struct node_writer {
    struct arena *arena;
    const struct btree *tree;
    const struct btree_summarizer *summarizer;
    struct btree_update *update;
};

struct edits {
    const struct btree_edit *first;
    size_t count;
};

/* The entries of neighbouring subtrees of one height. */
struct run {
    struct btree_splice *node;
    uint32_t height;
    bool is_open;              /* it has taken a subtree */
    struct resp_slice summary; /* of `node->old`; empty: it is to be counted */
    struct resp_slice low, mark;
    uint64_t number; /* of a row that it has taken, for the first one that it writes; or 0 */
};

/* New entries of an inner node. They lie in the arena. */
struct children {
    struct btree_entry *items;
    size_t count;
};

void btree_rows_free(struct btree_row *rows, size_t count) {
    for (size_t i = 0; i < count; i++) {
        blob_unref(rows[i].row);
        blob_unref(rows[i].patch);
    }
    if (rows != NULL)
        free(rows);
}

/* Number 0 has no row, and is passed over. */
static enum rd_err note(struct node_writer *writer, enum btree_fate fate, uint64_t number) {
    struct btree_update *update = writer->update;
    if (number == 0)
        return RD_OK;
    if (update->count == update->cap) {
        const size_t cap = 2 * update->cap + 8;
        struct btree_row *rows = realloc(update->rows, cap * sizeof *rows);
        if (rows == NULL)
            return RD_ENOMEM;
        update->rows = rows;
        update->cap = cap;
    }
    update->rows[update->count++] = (struct btree_row){.fate = fate, .number = number};
    return RD_OK;
}

/* ---- from a run to nodes --------------------------------------------------------------------- */

static uint32_t most_entries(const struct btree_shape *shape, uint32_t height) {
    return (uint32_t)most(shape->node_entries, height > 0 ? 2 * LEAST_CHILDREN - 1 : 1);
}

static uint64_t fewest_entries(const struct btree_shape *shape, uint32_t height) {
    return height > 0 ? least(FEW_CHILDREN, ((uint64_t)most_entries(shape, height) + 1) / 2) : 1;
}

static bool is_one_node(const struct btree_shape *shape, uint32_t height, uint64_t count,
                        uint64_t bytes) {
    return (bytes <= shape->node_bytes && count <= most_entries(shape, height)) ||
           count < 2 * fewest_entries(shape, height);
}

/* How many of the entries the first node gets, so that all get about the same size. */
static size_t first_share(const struct btree_shape *shape, uint32_t height,
                          const struct btree_entry *entries, uint64_t count, uint64_t bytes) {
    if (is_one_node(shape, height, count, bytes))
        return count;
    const uint64_t wanted_bytes = bytes / ((bytes - 1) / shape->node_bytes + 1);
    const uint64_t wanted_count = count / ((count - 1) / most_entries(shape, height) + 1);
    const uint64_t fewest = fewest_entries(shape, height);
    uint64_t end = 0, taken = 0;
    for (;; end++) {
        const uint64_t more = btree_entry_bytes(&entries[end]);
        if (end >= fewest && (count - end <= fewest || end >= wanted_count ||
                              taken >= wanted_bytes || taken + more > shape->node_bytes))
            return end;
        taken += more;
    }
}

/* The lowest key of the node that begins with `*first`, behind another entry. Between leaves that
 * is the shortest one that separates them. */
static struct resp_slice separator(uint32_t height, const struct btree_entry *first) {
    struct resp_slice key = first->key;
    if (height == 0) {
        const struct resp_slice before = first[-1].key;
        key.len = bytes_common_len(before.data, key.data, least(before.len, key.len)) + 1;
    }
    return key;
}

/* Gives `*child` its summary. `row`: that of the node; NULL: it has not been written. */
static enum rd_err summarize(const struct node_writer *writer, const struct run *run, uint8_t *row,
                             struct btree_child *child) {
    const struct btree_summarizer *summarizer = writer->summarizer;
    if (summarizer == NULL)
        return RD_OK;
    uint8_t *out = arena_alloc(writer->arena, BTREE_SUMMARY_MAX_BYTES);
    if (out == NULL)
        return RD_ENOMEM;
    child->summary.data = out;
    if (summarizer->revise != NULL && run->summary.len > 0)
        child->summary.len = summarizer->revise(summarizer->arg, run->summary, run->node, out);
    if (child->summary.len > 0)
        return RD_OK;
    const size_t len = btree_splice_row_len(run->node);
    if (row == NULL) {
        if ((row = arena_alloc(writer->arena, len)) == NULL)
            return RD_ENOMEM;
        btree_splice_write(run->node, row);
    }
    const struct btree_node node = btree_node_of((struct resp_slice){row, len});
    child->summary.len = summarizer->summarize(summarizer->arg, &node, out);
    return RD_OK;
}

/* Writes the row of a run that is one node, and has entries below it. */
static enum rd_err write_row(struct node_writer *writer, struct run *run,
                             struct btree_child *child) {
    const bool replaces = run->number != 0;
    child->number = replaces ? run->number : ++writer->update->last_number;
    run->number = 0;
    enum rd_err err = note(writer, BTREE_WRITE, child->number);
    if (err != RD_OK)
        return err;
    struct btree_row *written = &writer->update->rows[writer->update->count - 1];
    if ((err = blob_alloc(btree_splice_row_len(run->node), &written->row)) != RD_OK)
        return err;
    const struct blob *row = written->row;
    btree_splice_write(run->node, row->bytes);
    written->patch = replaces ? btree_splice_patch(run->node, row) : NULL;
    child->bytes = (uint32_t)run->node->bytes;
    child->checksum = btree_node_checksum((struct resp_slice){row->bytes, row->len});
    return summarize(writer, run, row->bytes, child);
}

static enum rd_err write_node(struct node_writer *writer, struct run *run, struct children *out) {
    struct btree_child child = {.count = run->node->total, .mark = run->mark};
    const enum rd_err err = child.count > 0 ? write_row(writer, run, &child) : RD_OK;
    if (err != RD_OK)
        return err;
    const size_t len = btree_child_len(&child);
    uint8_t *value = arena_alloc(writer->arena, len);
    out->items = array_with_room(writer->arena, out->items, out->count, sizeof *out->items);
    if (value == NULL || out->items == NULL)
        return RD_ENOMEM;
    btree_child_write(&child, value);
    out->items[out->count++] = (struct btree_entry){run->low, {value, len}};
    return RD_OK;
}

/* Makes the run's node one of just these entries. */
static enum rd_err fill_run(const struct node_writer *writer, struct run *run,
                            const struct btree_entry *entries, size_t count) {
    *run->node = (struct btree_splice){.old.height = run->height};
    run->summary = (struct resp_slice){0};
    return btree_splice_cut(writer->arena, run->node, 0, 0, entries, count);
}

/* Queues and streams grow at an end of their tree. The node there is cut beside its new entries, so
 * the nodes that are left behind are full, and the one that goes on changing is short. Returns how
 * many entries come before that cut; 0: the run is to be cut evenly. That is so of a root, whose
 * parts would otherwise merge again at the next removal. */
static uint64_t share_at_edge(const struct btree_shape *shape, const struct run *run) {
    const struct btree_splice *node = run->node;
    const uint64_t fewest = fewest_entries(shape, run->height);
    if (node->old.row == NULL || node->cut_count != 1)
        return 0;
    const struct btree_cut *cut = node->cuts;
    uint64_t share = 0;
    if (node->old.high.len == 0 && cut->first + cut->gone == node->old.count)
        share = least(cut->first, node->count - fewest);
    else if (run->low.len == 0 && cut->first == 0)
        share = most(cut->count, fewest);
    return share >= fewest && node->count - share >= fewest ? share : 0;
}

/* Writes `count` entries as nodes of about the same size. `is_first`: none come before them. */
static enum rd_err write_evenly(struct node_writer *writer, struct run *run,
                                const struct btree_entry *entries, uint64_t count, bool is_first,
                                struct children *out) {
    uint64_t bytes = 0;
    enum rd_err err = RD_OK;
    for (uint64_t i = 0; i < count; i++)
        bytes += btree_entry_bytes(&entries[i]);
    for (; err == RD_OK && count > 0; is_first = false) {
        const size_t share = first_share(&writer->tree->shape, run->height, entries, count, bytes);
        if (!is_first)
            run->low = separator(run->height, entries);
        if ((err = fill_run(writer, run, entries, share)) == RD_OK)
            err = write_node(writer, run, out);
        entries += share;
        count -= share;
        bytes -= run->node->bytes;
    }
    return err;
}

static enum rd_err write_parts(struct node_writer *writer, struct run *run, struct children *out) {
    const struct btree_entry *entries = btree_splice_list(writer->arena, run->node);
    const uint64_t count = run->node->count, front = share_at_edge(&writer->tree->shape, run);
    if (entries == NULL)
        return RD_ENOMEM;
    const enum rd_err err = write_evenly(writer, run, entries, front, true, out);
    return err == RD_OK ? write_evenly(writer, run, entries + front, count - front, front == 0, out)
                        : err;
}

/* Writes the run as one or more children. */
static enum rd_err write_run(struct node_writer *writer, struct run *run, struct children *out) {
    const enum rd_err err =
        is_one_node(&writer->tree->shape, run->height, run->node->count, run->node->bytes)
            ? write_node(writer, run, out)
            : write_parts(writer, run, out);
    return err == RD_OK ? note(writer, BTREE_ERASE, run->number) : err;
}

/* ---- from nodes to a run --------------------------------------------------------------------- */

static enum rd_err take(struct node_writer *writer, struct run *run,
                        const struct btree_child *child, struct edits edits,
                        struct btree_splice *out);

static bool is_small(const struct btree_shape *shape, const struct run *run) {
    return run->node->bytes < shape->node_bytes / SMALL_SHARE &&
           run->node->count <= most_entries(shape, run->height) / 2;
}

/* True if the run is to be merged with a neighbour that has no edits. One that has become empty
 * does not have others read. */
static bool attracts(const struct btree_shape *shape, const struct run *run,
                     const struct btree_child *neighbour) {
    if (!is_small(shape, run))
        return false;
    return neighbour->count == 0 ||
           (run->node->bytes + neighbour->bytes <= shape->node_bytes && run->node->total > 0);
}

static enum rd_err append(const struct node_writer *writer, struct btree_splice *to,
                          const struct btree_splice *more) {
    const struct btree_entry *entries = btree_splice_list(writer->arena, more);
    return entries != NULL
               ? btree_splice_cut(writer->arena, to, to->old.count, 0, entries, more->count)
               : RD_ENOMEM;
}

/* Appends to the run what the edits, all of which overlap it, make of a subtree. */
static enum rd_err take_right(struct node_writer *writer, struct run *run,
                              const struct btree_child *child, struct edits edits) {
    struct btree_splice right;
    if (!run->is_open) {
        run->is_open = true;
        run->low = child->range.low;
        run->summary = child->summary;
        return take(writer, run, child, edits, run->node);
    }
    const enum rd_err err = take(writer, run, child, edits, &right);
    return err == RD_OK ? append(writer, run->node, &right) : err;
}

/* Puts the entries of the neighbour before the run in front of it. */
static enum rd_err take_left(struct node_writer *writer, struct run *run,
                             const struct btree_child *left) {
    const struct btree_splice right = *run->node;
    run->is_open = false;
    const enum rd_err err = take_right(writer, run, left, (struct edits){0});
    return err == RD_OK ? append(writer, run->node, &right) : err;
}

static enum rd_err edit_leaf(const struct node_writer *writer, struct btree_range range,
                             struct edits edits, struct btree_splice *leaf) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < edits.count && err == RD_OK; i++) {
        const struct btree_edit *edit = &edits.first[i];
        size_t count = edit->count;
        const struct btree_entry *entries = edit->entries;
        if (count > 0 && range.low.len + range.high.len > 0 &&
            !range_is_one_key(edit->range.low, edit->range.high))
            entries = btree_entries_within(entries, &count, range);
        const struct btree_position first = btree_node_find(&leaf->old, edit->range.low);
        const uint32_t gone =
            range_is_one_key(edit->range.low, edit->range.high)
                ? first.is_there
                : btree_node_before_end(&leaf->old, edit->range.high) - first.index;
        err = btree_splice_cut(writer->arena, leaf, first.index, gone, entries, count);
    }
    return err;
}

/* Returns the first edits, which begin before `high`, and passes those that also end by then. */
static struct edits edits_before(struct edits *rest, struct resp_slice high) {
    struct edits found = {rest->first, 0};
    while (found.count < rest->count && btree_is_below(found.first[found.count].range.low, high))
        found.count++;
    if (found.count > 0) {
        const size_t done =
            found.count - !btree_ends_by(found.first[found.count - 1].range.high, high);
        *rest = (struct edits){rest->first + done, rest->count - done};
    }
    return found;
}

/* Makes one run of the next child that has edits, and of as many neighbours as it needs, and puts
 * what is written of it in their place. The children from `*at` on have been left alone so far. */
static enum rd_err edit_run(struct node_writer *writer, struct btree_splice *parent, uint32_t *at,
                            struct edits *edits) {
    const struct btree_shape *shape = &writer->tree->shape;
    const struct btree_node *node = &parent->old;
    struct btree_splice splice;
    struct run run = {.node = &splice, .height = node->height - 1};
    struct children children = {0};
    uint32_t first = (uint32_t)most(*at, btree_node_child_for(node, edits->first->range.low));
    uint32_t end = first;
    enum rd_err err = RD_OK;
    do {
        const struct btree_child child = btree_node_child(node, end);
        const struct edits own = edits_before(edits, child.range.high);
        if (run.is_open && own.count == 0 && !attracts(shape, &run, &child))
            break;
        err = take_right(writer, &run, &child, own);
    } while (++end < node->count && err == RD_OK && is_small(shape, &run));
    for (; first > *at && err == RD_OK && is_small(shape, &run); first--) {
        const struct btree_child left = btree_node_child(node, first - 1);
        if (!attracts(shape, &run, &left))
            break;
        err = take_left(writer, &run, &left);
    }
    *at = end;
    if (err == RD_OK)
        err = write_run(writer, &run, &children);
    return err == RD_OK ? btree_splice_cut(writer->arena, parent, first, end - first,
                                           children.items, children.count)
                        : err;
}

/* Edits an empty subtree above the leaves, as if it had one empty child. */
static enum rd_err edit_empty(struct node_writer *writer, const struct btree_child *empty,
                              struct edits edits, struct btree_splice *out) {
    struct btree_splice splice;
    struct run run = {.node = &splice, .height = out->old.height - 1};
    struct children children = {0};
    enum rd_err err = take_right(writer, &run, empty, edits);
    if (err == RD_OK)
        err = write_run(writer, &run, &children);
    return err == RD_OK ? btree_splice_cut(writer->arena, out, 0, 0, children.items, children.count)
                        : err;
}

/* The mark of a write is the highest, and so covers all that the run may keep. */
static enum rd_err raise_mark(const struct node_writer *writer, struct run *run,
                              struct resp_slice mark, struct edits edits) {
    const struct resp_slice highest =
        writer->summarizer != NULL ? writer->summarizer->highest_mark : (struct resp_slice){0};
    if (highest.len > 0 && edits.count > 0 && edits.first->mark.data == highest.data &&
        edits.first->mark.len == highest.len) {
        run->mark = highest;
        return RD_OK;
    }
    enum rd_err err = vector_join(writer->arena, mark, run->mark, &run->mark);
    for (size_t i = 0; i < edits.count && err == RD_OK; i++)
        err = vector_join(writer->arena, edits.first[i].mark, run->mark, &run->mark);
    if (err == RD_OK && highest.len > 0)
        err = vector_meet(writer->arena, run->mark, highest, &run->mark);
    return err;
}

/* Makes `*out` what the edits make of a subtree, and gives the run its mark and its number. */
static enum rd_err take(struct node_writer *writer, struct run *run,
                        const struct btree_child *child, struct edits edits,
                        struct btree_splice *out) {
    struct btree_child dropped;
    enum rd_err err = raise_mark(writer, run, child->mark, edits);
    if (err == RD_OK && child->number != 0 && edits.count == 1 &&
        btree_range_contains(edits.first->range, child->range)) {
        err = note(writer, child->height > 0 ? BTREE_DROP : BTREE_ERASE, child->number);
        dropped = (struct btree_child){.range = child->range, .mark = child->mark};
        child = &dropped;
    }
    if (err == RD_OK)
        err = btree_open(writer->tree, child, &out->old);
    if (err == RD_OK && (run->number != 0 || writer->tree->pager->copies_on_write))
        err = note(writer, BTREE_ERASE, child->number);
    else
        run->number = child->number;
    if (err != RD_OK)
        return err;
    out->old.height = run->height;
    btree_splice_begin(out, child->count);
    if (run->height == 0)
        return edit_leaf(writer, child->range, edits, out);
    if (child->count == 0)
        return edit_empty(writer, child, edits, out);
    for (uint32_t at = 0; err == RD_OK && edits.count > 0 && at < out->old.count;)
        err = edit_run(writer, out, &at, &edits);
    return err;
}

/* ---- the root -------------------------------------------------------------------------------- */

/* Returns a reference to the row that this update writes under `number`, which is erased instead.
 * NULL: it writes none. */
static struct blob *take_back(struct btree_update *update, uint64_t number) {
    for (size_t i = update->count; i-- > 0;) {
        if (update->rows[i].number == number) {
            struct blob *row = update->rows[i].row;
            blob_unref(update->rows[i].patch);
            update->rows[i] = (struct btree_row){.fate = BTREE_ERASE, .number = number};
            return row;
        }
    }
    return NULL;
}

/* Makes the only child of the root the root. */
static enum rd_err lower_root(struct node_writer *writer, struct run *root) {
    const struct btree_entry *only = btree_splice_list(writer->arena, root->node);
    if (only == NULL)
        return RD_ENOMEM;
    struct btree_child child = btree_child_read(only->value);
    struct blob *written = take_back(writer->update, child.number);
    enum rd_err err = RD_OK;
    child.height = --root->height;
    if (written != NULL) {
        const struct resp_slice row = {arena_copy(writer->arena, written->bytes, written->len),
                                       written->len};
        blob_unref(written);
        if (row.data == NULL)
            return RD_ENOMEM;
        root->node->old = btree_node_of(row);
    } else if ((err = btree_open(writer->tree, &child, &root->node->old)) == RD_OK) {
        err = note(writer, BTREE_ERASE, child.number);
    }
    root->summary = (struct resp_slice){0};
    btree_splice_begin(root->node, child.count);
    return err;
}

/* Cuts the root into the children of a new one. */
static enum rd_err raise_root(struct node_writer *writer, struct run *root) {
    struct children children = {0};
    if (root->height == BTREE_MOST_HEIGHT)
        return RD_ETOOBIG;
    const enum rd_err err = write_run(writer, root, &children);
    root->height++;
    root->low = (struct resp_slice){0};
    return err == RD_OK ? fill_run(writer, root, children.items, children.count) : err;
}

static enum rd_err describe_root(const struct node_writer *writer, const struct run *root) {
    struct btree_child *top = &writer->update->top;
    *top = (struct btree_child){.count = root->node->total, .mark = root->mark};
    if (top->count == 0)
        return RD_OK;
    if (root->node->bytes > UINT32_MAX)
        return RD_ETOOBIG;
    top->height = root->height;
    top->bytes = (uint32_t)root->node->bytes;
    return summarize(writer, root, NULL, top);
}

enum rd_err btree_apply(struct arena *arena, const struct btree *tree,
                        const struct btree_edit *edits, size_t count,
                        const struct btree_summarizer *summarizer, struct btree_update *out) {
    struct node_writer writer = {arena, tree, summarizer, out};
    const struct btree_child top = btree_top(tree);
    const struct btree_splice *node = &out->root;
    struct run root = {.node = &out->root, .height = top.height, .summary = top.summary};
    out->rows = NULL;
    out->count = out->cap = 0;
    out->last_number = tree->pager->last_number;
    enum rd_err err = take(&writer, &root, &top, (struct edits){edits, count}, root.node);
    while (err == RD_OK && root.height > 0 && node->count == 1 && node->total > 0)
        err = lower_root(&writer, &root);
    while (err == RD_OK && !is_one_node(&tree->shape, root.height, node->count, node->bytes))
        err = raise_root(&writer, &root);
    if (err == RD_OK)
        err = describe_root(&writer, &root);
    if (err != RD_OK)
        btree_rows_free(out->rows, out->count);
    return err;
}

/* See btree.c for the encoding. */
size_t btree_root_len(const struct btree_update *update) {
    return sizeof(uint32_t) + btree_child_len(&update->top) +
           (update->top.count > 0 ? btree_splice_row_len(&update->root) : 0);
}

const uint8_t *btree_root_write(const struct btree_update *update, uint8_t *at) {
    struct btree_child top = update->top;
    const uint32_t len = (uint32_t)btree_child_len(&top);
    uint8_t *row = at + sizeof len + len;
    if (top.count > 0) {
        btree_splice_write(&update->root, row);
        top.checksum =
            btree_node_checksum((struct resp_slice){row, btree_splice_row_len(&update->root)});
    }
    bytes_put_le32(at, len);
    btree_child_write(&top, at + sizeof len);
    return row;
}
