/* Writing a B+tree: one pass from the root down applies all edits. See btree.h.
 *
 * The entries of an edited node go into a *run*. A run that is small takes in its neighbours, and
 * one that is large is cut into several nodes. So inserting, removing, splitting, merging and
 * loading in bulk are the same code. A run's mark is the join of those of all that went into it,
 * and each node that is cut from it gets that mark. */
#include "replication/collection/btree.h"

#include "base/bounds.h"
#include "replication/version/bytes.h"
#include "replication/version/vector.h"

#define SMALL_SHARE 4    /* a run below this share of a node is small */
#define LEAST_CHILDREN 2 /* of an inner node that is cut from a run, so that height is log n; */
#define FEW_CHILDREN 8   /* and however long its marks are, if the shape allows so many */

struct writer {
    const struct btree *tree;
    const struct btree_summarizer *summarizer;
    struct btree_update update;
    struct arena marks;
};

struct edits {
    const struct btree_edit *first;
    size_t count;
};

/* The entries of neighbouring subtrees of one height. */
struct run {
    struct btree_draft draft;
    bool is_open; /* it has taken a subtree */
    struct resp_slice low, mark;
    uint64_t number; /* of a row that it has taken, for the first one that it writes; or 0 */
    struct btree_change change; /* its child has no entries unless the run was made of it alone */
};

void btree_update_free(struct btree_update *update) {
    for (size_t i = 0; i < update->count; i++)
        blob_unref(update->rows[i].row);
    free(update->rows);
    blob_unref(update->root);
    *update = (struct btree_update){0};
}

/* Takes a reference of its own to `row`. Number 0 has no row, and is passed over. */
static enum rd_err note(struct writer *writer, enum btree_fate fate, uint64_t number,
                        struct blob *row) {
    struct btree_update *update = &writer->update;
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
    update->rows[update->count++] =
        (struct btree_row){.fate = fate, .number = number, .row = blob_ref(row)};
    return RD_OK;
}

/* ---- from a run to nodes --------------------------------------------------------------------- */

static uint32_t most_entries(const struct btree_shape *shape, uint32_t height) {
    return (uint32_t)most(shape->node_entries, height > 0 ? 2 * LEAST_CHILDREN - 1 : 1);
}

/* Where the node ends that begins at entry `first`, so that all get about the same size. */
static uint32_t cut(const struct btree_shape *shape, const struct btree_node *all, uint32_t first) {
    const uint64_t count = all->count - first, bytes = btree_node_bytes(all, first, all->count);
    const uint64_t limit = most_entries(shape, all->height);
    if (count <= limit && bytes <= shape->node_bytes)
        return all->count;
    const uint64_t wanted_bytes = bytes / ((bytes - 1) / shape->node_bytes + 1);
    const uint64_t wanted_count = count / ((count - 1) / limit + 1);
    const uint32_t fewest = all->height > 0 ? (uint32_t)least(FEW_CHILDREN, (limit + 1) / 2) : 1;
    if (count < 2 * fewest)
        return all->count;
    uint32_t end = first + fewest;
    while (all->count - end > fewest && end - first < wanted_count &&
           btree_node_bytes(all, first, end) < wanted_bytes &&
           btree_node_bytes(all, first, end + 1) <= shape->node_bytes)
        end++;
    return end;
}

/* The lowest key of the node that begins at entry `first` > 0. Between leaves that is the shortest
 * one that separates them. */
static struct resp_slice separator(const struct btree_node *all, uint32_t first) {
    struct resp_slice key = btree_node_entry(all, first).key;
    if (all->height == 0) {
        const struct resp_slice before = btree_node_entry(all, first - 1).key;
        key.len = bytes_common_len(before.data, key.data, least(before.len, key.len)) + 1;
    }
    return key;
}

/* Of a node that is cut from the run. */
static struct btree_kept kept_in(const struct run *run, const struct btree_node *node) {
    const struct btree_change *change = &run->change;
    return change->child.count > 0 && node->count == run->draft.count
               ? (struct btree_kept){change->child.checksum, change->head, change->tail}
               : (struct btree_kept){0};
}

static size_t summarize(const struct btree_summarizer *summarizer, const struct run *run,
                        const struct btree_node *node, uint8_t out[BTREE_SUMMARY_MAX_BYTES]) {
    const bool is_revised = summarizer->revise != NULL && run->change.child.count > 0 &&
                            node->count == run->draft.count;
    const size_t len =
        is_revised ? summarizer->revise(summarizer->arg, node, &run->change, out) : 0;
    return len > 0 ? len : summarizer->summarize(summarizer->arg, node, out);
}

/* What its parent knows of a node that is cut from the run, but for range, number and checksum. */
static struct btree_child describe(const struct writer *writer, const struct run *run,
                                   const struct btree_node *node,
                                   uint8_t summary[BTREE_SUMMARY_MAX_BYTES]) {
    struct btree_child child = {.count = btree_node_total(node, 0, node->count), .mark = run->mark};
    if (child.count == 0)
        return child;
    child.bytes = (uint32_t)btree_node_bytes(node, 0, node->count);
    if (writer->summarizer != NULL)
        child.summary =
            (struct resp_slice){summary, summarize(writer->summarizer, run, node, summary)};
    return child;
}

static enum rd_err write_node(struct writer *writer, struct run *run, uint32_t first, uint32_t end,
                              struct btree_draft *parent) {
    const struct btree_node all = btree_draft_node(&run->draft);
    const struct resp_slice low = first == 0 ? run->low : separator(&all, first);
    uint8_t summary[BTREE_SUMMARY_MAX_BYTES];
    struct blob *row = NULL;
    if (btree_node_total(&all, first, end) == 0)
        return btree_draft_add_child(parent,
                                     &(struct btree_child){.range.low = low, .mark = run->mark});
    enum rd_err err = btree_node_encode(&all, first, end, &row);
    if (err != RD_OK)
        return err;
    const struct resp_slice bytes = {row->bytes, row->len};
    const struct btree_node node = btree_node_of(bytes);
    struct btree_child child = describe(writer, run, &node, summary);
    child.range.low = low;
    child.checksum = btree_node_checksum(bytes);
    child.number = run->number != 0 ? run->number : ++writer->update.last_number;
    run->number = 0;
    err = note(writer, BTREE_WRITE, child.number, row);
    blob_unref(row);
    if (err != RD_OK)
        return err;
    writer->update.rows[writer->update.count - 1].kept = kept_in(run, &node);
    return btree_draft_add_child(parent, &child);
}

/* Writes the run as one or more children of `parent`. It is empty afterwards. */
static enum rd_err write_run(struct writer *writer, struct run *run, struct btree_draft *parent) {
    const struct btree_node all = btree_draft_node(&run->draft);
    enum rd_err err;
    uint32_t first = 0;
    do {
        const uint32_t end = cut(&writer->tree->shape, &all, first);
        err = write_node(writer, run, first, end, parent);
        first = end;
    } while (err == RD_OK && first < all.count);
    if (err == RD_OK)
        err = note(writer, BTREE_ERASE, run->number, NULL);
    btree_draft_free(&run->draft);
    *run = (struct run){.draft.height = all.height};
    return err;
}

/* ---- from nodes to a run --------------------------------------------------------------------- */

static enum rd_err take(struct writer *writer, struct run *run, const struct btree_child *child,
                        struct edits edits);

static bool is_empty(const struct run *run) {
    const struct btree_node all = btree_draft_node(&run->draft);
    return btree_node_total(&all, 0, all.count) == 0;
}

static bool is_small(const struct btree_shape *shape, const struct run *run) {
    const struct btree_node all = btree_draft_node(&run->draft);
    return btree_node_bytes(&all, 0, all.count) < shape->node_bytes / SMALL_SHARE &&
           all.count <= most_entries(shape, all.height) / 2;
}

/* True if the run is to be merged with a neighbour that has no edits. One that has become empty
 * does not have others read. */
static bool attracts(const struct btree_shape *shape, const struct run *run,
                     const struct btree_child *neighbour) {
    const struct btree_node all = btree_draft_node(&run->draft);
    if (!is_small(shape, run))
        return false;
    return neighbour->count == 0 ||
           (btree_node_bytes(&all, 0, all.count) + neighbour->bytes <= shape->node_bytes &&
            !is_empty(run));
}

/* Puts the entries of the neighbour before the run in front of it. */
static enum rd_err take_left(struct writer *writer, struct run *run,
                             const struct btree_child *left) {
    struct btree_draft right = run->draft;
    const struct btree_node entries = btree_draft_node(&right);
    run->draft = (struct btree_draft){.height = right.height};
    run->low = left->range.low;
    enum rd_err err = take(writer, run, left, (struct edits){0});
    if (err == RD_OK)
        err = btree_draft_copy(&run->draft, &entries, 0, entries.count);
    btree_draft_free(&right);
    return err;
}

/* As btree_node_before_end, of a range that begins at entry `first`. Most have at most one. */
static uint32_t end_of_range(const struct btree_node *leaf, uint32_t first,
                             struct resp_slice high) {
    for (uint32_t end = first; end <= first + 1; end++)
        if (end == leaf->count || !btree_is_below(btree_node_entry(leaf, end).key, high))
            return end;
    return btree_node_before_end(leaf, high);
}

static enum rd_err edit_leaf(struct run *run, struct btree_range range, struct edits edits) {
    const struct btree_node *leaf = &run->change.node;
    struct btree_draft *out = &run->draft;
    enum rd_err err = btree_draft_expect(out, leaf);
    uint32_t at = 0;
    for (size_t i = 0; i < edits.count && err == RD_OK; i++) {
        const struct btree_edit *edit = &edits.first[i];
        size_t count = edit->count;
        const struct btree_entry *entries = btree_entries_within(edit->entries, &count, range);
        const uint32_t first = btree_node_before(leaf, edit->range.low);
        run->change.head = i == 0 ? first : run->change.head;
        err = btree_draft_copy(out, leaf, at, first);
        for (size_t k = 0; k < count && err == RD_OK; k++)
            err = btree_draft_add(out, &entries[k]);
        at = end_of_range(leaf, first, edit->range.high);
    }
    run->change.tail = leaf->count - at;
    return err == RD_OK ? btree_draft_copy(out, leaf, at, leaf->count) : err;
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

/* Makes one run of the child at `*at`, which has edits, and of as many neighbours as it needs, and
 * writes it to `out`. The last `*unchanged` children in `out` are those before `*at`; afterwards
 * that is how many of them the run has left alone. */
static enum rd_err edit_run(struct writer *writer, const struct btree_node *node, uint32_t *at,
                            uint32_t *unchanged, struct edits *edits, struct btree_draft *out) {
    const struct btree_shape *shape = &writer->tree->shape;
    struct run run = {.draft.height = node->height - 1};
    const uint32_t first = *at;
    enum rd_err err = RD_OK;
    do {
        const struct btree_child child = btree_node_child(node, *at);
        const struct edits own = edits_before(edits, child.range.high);
        if (run.is_open && own.count == 0 && !attracts(shape, &run, &child))
            break;
        err = take(writer, &run, &child, own);
    } while (++*at < node->count && err == RD_OK && is_small(shape, &run));
    for (uint32_t i = 1; *unchanged > 0 && err == RD_OK; i++, --*unchanged) {
        const struct btree_child left = btree_node_child(node, first - i);
        if (!attracts(shape, &run, &left))
            break;
        btree_draft_pop(out);
        err = take_left(writer, &run, &left);
    }
    if (err == RD_OK)
        err = write_run(writer, &run, out);
    btree_draft_free(&run.draft);
    return err;
}

static enum rd_err edit_children(struct writer *writer, struct run *run, struct edits edits) {
    const struct btree_node *node = &run->change.node;
    struct btree_draft *out = &run->draft;
    enum rd_err err = btree_draft_expect(out, node);
    uint32_t at = 0;
    while (err == RD_OK && edits.count > 0 && at < node->count) {
        const uint32_t from = at;
        at = (uint32_t)most(at, btree_node_child_for(node, edits.first->range.low));
        uint32_t unchanged = at - from;
        err = btree_draft_copy(out, node, from, at);
        if (err == RD_OK)
            err = edit_run(writer, node, &at, &unchanged, &edits, out);
        run->change.head = from == 0 ? unchanged : run->change.head;
    }
    run->change.tail = node->count - at;
    return err == RD_OK ? btree_draft_copy(out, node, at, node->count) : err;
}

/* Edits an empty subtree above the leaves, as if it had one empty child. */
static enum rd_err edit_empty(struct writer *writer, const struct btree_child *empty,
                              struct edits edits, struct btree_draft *out) {
    struct run run = {.draft.height = out->height - 1};
    enum rd_err err = take(writer, &run, empty, edits);
    if (err == RD_OK)
        err = write_run(writer, &run, out);
    btree_draft_free(&run.draft);
    return err;
}

static enum rd_err raise_mark(struct writer *writer, struct run *run, struct resp_slice mark,
                              struct edits edits) {
    enum rd_err err = vector_join(&writer->marks, mark, run->mark, &run->mark);
    for (size_t i = 0; i < edits.count && err == RD_OK; i++)
        err = vector_join(&writer->marks, edits.first[i].mark, run->mark, &run->mark);
    if (err == RD_OK && writer->summarizer != NULL && writer->summarizer->highest_mark.len > 0)
        err = vector_meet(&writer->marks, run->mark, writer->summarizer->highest_mark, &run->mark);
    return err;
}

/* Appends to the run what the edits, all of which overlap it, make of a subtree. */
static enum rd_err take(struct writer *writer, struct run *run, const struct btree_child *child,
                        struct edits edits) {
    struct btree_child old = *child;
    const bool is_first = !run->is_open;
    run->low = is_first ? old.range.low : run->low;
    run->is_open = true;
    enum rd_err err = raise_mark(writer, run, old.mark, edits);
    if (err == RD_OK && old.number != 0 && edits.count == 1 &&
        btree_range_contains(edits.first->range, old.range)) {
        err = note(writer, old.height > 0 ? BTREE_DROP : BTREE_ERASE, old.number, NULL);
        old.number = old.count = 0;
    }
    if (err == RD_OK)
        err = btree_open(writer->tree, &old, &run->change.node);
    if (err == RD_OK && (run->number != 0 || writer->tree->pager->copies_on_write))
        err = note(writer, BTREE_ERASE, old.number, NULL);
    else
        run->number = old.number;
    if (err != RD_OK)
        return err;
    run->change.child = old;
    run->change.child.count = is_first ? old.count : 0;
    if (run->draft.height == 0)
        return edit_leaf(run, old.range, edits);
    return old.count == 0 ? edit_empty(writer, &old, edits, &run->draft)
                          : edit_children(writer, run, edits);
}

/* ---- the root -------------------------------------------------------------------------------- */

/* Returns a reference to the row that this update writes under `number`, which is erased instead.
 * NULL: it writes none. */
static struct blob *take_back(struct btree_update *update, uint64_t number) {
    for (size_t i = update->count; i-- > 0;) {
        if (update->rows[i].number == number) {
            struct blob *row = update->rows[i].row;
            update->rows[i] = (struct btree_row){.fate = BTREE_ERASE, .number = number};
            return row;
        }
    }
    return NULL;
}

/* Makes the only child of the root the root. */
static enum rd_err lower_root(struct writer *writer, struct run *root) {
    const struct btree_node top = btree_draft_node(&root->draft);
    const struct btree_child child = btree_node_child(&top, 0);
    struct btree_draft lower = {.height = child.height};
    struct blob *written = take_back(&writer->update, child.number);
    struct btree_node node;
    enum rd_err err = RD_OK;
    if (written != NULL)
        node = btree_node_of((struct resp_slice){written->bytes, written->len});
    else if ((err = btree_open(writer->tree, &child, &node)) == RD_OK)
        err = note(writer, BTREE_ERASE, child.number, NULL);
    if (err == RD_OK)
        err = btree_draft_copy(&lower, &node, 0, node.count);
    blob_unref(written);
    btree_draft_free(&root->draft);
    root->draft = lower;
    root->change.child.count = 0;
    return err;
}

/* Cuts the root into the children of a new one. */
static enum rd_err raise_root(struct writer *writer, struct run *root) {
    struct run higher = {.draft.height = root->draft.height + 1, .mark = root->mark};
    if (higher.draft.height > BTREE_MOST_HEIGHT)
        return RD_ETOOBIG;
    const enum rd_err err = write_run(writer, root, &higher.draft);
    *root = higher;
    return err;
}

static bool is_one_node(const struct btree_shape *shape, const struct run *run) {
    const struct btree_node all = btree_draft_node(&run->draft);
    return cut(shape, &all, 0) == all.count;
}

/* See btree.c for the encoding. */
static enum rd_err write_root(struct writer *writer, const struct run *root) {
    const struct btree_node all = btree_draft_node(&root->draft);
    uint8_t summary[BTREE_SUMMARY_MAX_BYTES];
    struct btree_child top = describe(writer, root, &all, summary);
    const uint32_t len = (uint32_t)btree_child_len(&top);
    const size_t row_len = top.count > 0 ? btree_node_row_len(&all, 0, all.count) : 0;
    const enum rd_err err = blob_alloc(sizeof len + len + row_len, &writer->update.root);
    if (err != RD_OK)
        return err;
    uint8_t *bytes = writer->update.root->bytes, *row = bytes + sizeof len + len;
    if (row_len > 0) {
        btree_node_write(&all, 0, all.count, row);
        top.checksum = btree_node_checksum((struct resp_slice){row, row_len});
        writer->update.kept = kept_in(root, &all);
    }
    bytes_put_le32(bytes, len);
    btree_child_write(&top, bytes + sizeof len);
    return RD_OK;
}

enum rd_err btree_apply(const struct btree *tree, const struct btree_edit *edits, size_t count,
                        const struct btree_summarizer *summarizer, struct btree_update *out) {
    struct writer writer = {
        .tree = tree, .summarizer = summarizer, .update.last_number = tree->pager->last_number};
    const struct btree_child top = btree_top(tree);
    struct run root = {.draft.height = top.height};
    enum rd_err err = take(&writer, &root, &top, (struct edits){edits, count});
    while (err == RD_OK && root.draft.height > 0 && root.draft.count == 1 && !is_empty(&root))
        err = lower_root(&writer, &root);
    while (err == RD_OK && !is_one_node(&tree->shape, &root))
        err = raise_root(&writer, &root);
    if (err == RD_OK)
        err = write_root(&writer, &root);
    btree_draft_free(&root.draft);
    arena_free(&writer.marks);
    if (err == RD_OK)
        *out = writer.update;
    else
        btree_update_free(&writer.update);
    return err;
}
