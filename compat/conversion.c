/* Planning a step. See conversion.h. */
#include "compat/conversion.h"

#include "compat/hidden.h"
#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/version/hlc.h"

/* A step takes no further page once it moves so many bytes. */
#define ENOUGH_BYTES ((size_t)1 << 20)

/* A leaf with more entries than this, and twice the bytes of a node, is sure to be split. */
#define MOST_LEAF_ENTRIES 128

#define ROOT_PATIENCE_MS (UINT64_C(24) * 3600 * 1000)

#define ALL_CHILDREN ((1U << PAGE_FAN) - 1)

/* A page on the way down. */
struct visit {
    struct page_id id;
    struct conversion_object *object;
    struct page page;
    bool *is_shared;   /* for each living entry: a page below has its name too */
    unsigned children; /* a bit for each that is still to be visited */
};

struct planner {
    struct arena *arena;
    const struct conversion_step *step;
    struct page_id target;
    struct page_markers markers;
    struct visit path[PAGE_MOST_DEPTH + 1];
    size_t depth;                /* of `path` */
    struct conversion_edit head; /* so far: in no order, and a key may be there several times */
    size_t moved_bytes;
    bool has_edits, is_final;
    bool retires; /* the head has markers of this kind, which go with the last step */
};

bool conversion_should_split(const struct collection *collection) {
    return collection != NULL && collection->form == COLLECTION_COPY &&
           !collection_has_nodes(collection) &&
           collection->summary.bytes > UINT64_C(2) * COLLECTION_NODE_BYTES &&
           btree_top(&(const struct btree){.root = collection->roots[TREE_ELEMENTS]}).count >
               MOST_LEAF_ENTRIES;
}

static bool has_entries(const struct collection *page) {
    return page != NULL && page->form == COLLECTION_COPY && page->summary.kinds != 0;
}

bool conversion_is_needed(struct resp_slice key, const struct collection *collection) {
    return page_is_key(key)
               ? has_entries(collection)
               : collection_has_markers(collection) || conversion_should_split(collection);
}

/* Notes an error of reading the object's nodes. */
static enum rd_err blame(struct conversion_object *object, enum rd_err err) {
    object->err = err != RD_OK ? err : object->err;
    return err;
}

/* ---- edits ----------------------------------------------------------------------------------- */

static enum rd_err add_change(struct arena *arena, struct conversion_edit *edit,
                              struct conversion_change change) {
    struct conversion_change *changes =
        array_with_room(arena, edit->changes, edit->count, sizeof change);
    if (changes == NULL || change.key.data == NULL)
        return RD_ENOMEM;
    changes[edit->count++] = change;
    edit->changes = changes;
    return RD_OK;
}

/* Of one key, a change that adds something comes first. */
static int by_key(const void *left, const void *right) {
    const struct conversion_change *a = left, *b = right;
    const int order = resp_slice_compare(a->key, b->key);
    return order != 0 ? order : resp_slice_compare(b->added, a->added);
}

static void sort_changes(struct conversion_edit *edit) {
    if (edit->count > 1)
        qsort(edit->changes, edit->count, sizeof *edit->changes, by_key);
}

static enum rd_err give_edit(struct planner *planner, struct conversion_object *object,
                             const struct conversion_edit *edit) {
    object->edit = arena_copy(planner->arena, edit, sizeof *edit);
    planner->has_edits = true;
    return object->edit != NULL ? RD_OK : RD_ENOMEM;
}

/* ---- what stays in a page -------------------------------------------------------------------- */

static enum rd_err add_hidden(struct arena *arena, struct conversion_edit *edit,
                              struct btree_entry entry) {
    const struct ormap_sibling sibling = {.dot.counter = 1, .value = entry.value};
    struct conversion_change change = {.key = entry.key};
    const enum rd_err err = ormap_siblings_encode(arena, &sibling, 1, &change.added);
    return err == RD_OK ? add_change(arena, edit, change) : err;
}

static enum rd_err add_note(const struct planner *planner, struct conversion_edit *edit,
                            enum hidden_tag tag, struct resp_slice rest) {
    const struct resp_slice key = hidden_key_new(planner->arena, planner->markers.kind, tag, rest);
    return add_hidden(planner->arena, edit, (struct btree_entry){.key = key});
}

static enum rd_err retire_markers(const struct planner *planner, struct conversion_edit *edit) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < planner->markers.count && err == RD_OK; i++) {
        const struct page_marker *marker = &planner->markers.items[i];
        uint8_t words[3 * sizeof(uint64_t)];
        (void)put_word(put_word(put_word(words, marker->writer), marker->since),
                       marker->expires_ms);
        err = add_note(planner, edit, HIDDEN_RETIRED, (struct resp_slice){words, sizeof words});
    }
    return err;
}

/* A root that has nothing but retired markers was made by a conversion. */
static bool has_root_arrived(const struct visit *root) {
    return root->page.links != 0 || root->page.had_links ||
           (!root->object->is_absent && !has_entries(root->object->collection));
}

static enum rd_err leave_behind(const struct planner *planner, const struct visit *visit,
                                struct conversion_edit *edit) {
    const struct page *page = &visit->page;
    enum rd_err err = visit->id.depth == 0 ? retire_markers(planner, edit) : RD_OK;
    if (err == RD_OK && (visit->id.depth == 0 ? has_root_arrived(visit) : page->links != 0))
        err = add_note(planner, edit, HIDDEN_PARENT, (struct resp_slice){0});
    for (size_t i = 0; i < page->floors.count && err == RD_OK; i++)
        err = add_hidden(planner->arena, edit, page->floors.items[i]);
    for (size_t i = 0; i < page->rest.count && err == RD_OK; i++) {
        const struct btree_entry *entry = &page->rest.items[i];
        err = add_change(planner->arena, edit,
                         (struct conversion_change){.key = entry->key, .kept = entry->value});
    }
    size_t count = 0;
    sort_changes(edit);
    for (size_t i = 0; i < edit->count; i++)
        if (count == 0 || !resp_slice_equal(edit->changes[count - 1].key, edit->changes[i].key))
            edit->changes[count++] = edit->changes[i];
    edit->count = count;
    return err;
}

/* ---- what goes into the head ----------------------------------------------------------------- */

/* True if a page above has the name too. That one is told so. */
static bool share_with_ancestors(struct planner *planner, struct resp_slice key) {
    bool is_shared = false;
    for (struct visit *above = planner->path; above < planner->path + planner->depth; above++) {
        const struct btree_entry *all = above->page.living.items;
        size_t count = above->page.living.count;
        const struct btree_entry *first =
            count > 0 ? btree_entries_within(all, &count, (struct btree_range){.low = key}) : NULL;
        if (count > 0 && resp_slice_equal(first->key, key))
            is_shared = above->is_shared[first - all] = true;
    }
    return is_shared;
}

/* The one value that the siblings show, as their newest one. It may borrow `room`. */
static struct ormap_sibling add_up(struct btree_entry entry, uint8_t room[AMOUNT_TEXT_BYTES],
                                   bool *has_increments) {
    struct ormap_sibling sibling, newest = {0};
    *has_increments = false;
    for (struct resp_slice rest = entry.value; ormap_sibling_next(&rest, &sibling);) {
        newest = sibling.stamp >= newest.stamp ? sibling : newest;
        *has_increments |= sibling.increments > 0;
    }
    newest.increments = 0;
    newest.value = ormap_siblings_value(entry.value, (enum kind)entry.key.data[0], room);
    return newest;
}

static bool has_value(struct resp_slice siblings, const struct ormap_sibling *value) {
    struct ormap_sibling sibling;
    while (ormap_sibling_next(&siblings, &sibling))
        if (sibling.increments == 0 && sibling.stamp == value->stamp &&
            resp_slice_equal(sibling.value, value->value))
            return true;
    return false;
}

/* An owner that fails may leave a step with too few replicas, and that is made again. A value that
 * is moved twice is still the same, so a counter is moved as its sum unless the name has siblings
 * elsewhere, to which it must add. */
static enum rd_err move_element(struct planner *planner, struct btree_entry entry,
                                struct resp_slice kept, bool is_shared) {
    struct conversion_change change = {entry.key, kept, entry.value};
    uint8_t room[AMOUNT_TEXT_BYTES];
    bool has_increments = false;
    const struct ormap_sibling sum = add_up(entry, room, &has_increments);
    enum rd_err err = RD_OK;
    if (has_value(kept, &sum))
        return RD_OK;
    is_shared |= share_with_ancestors(planner, entry.key);
    if (has_increments && kept.len == 0 && !is_shared)
        err = ormap_siblings_encode(planner->arena, &sum, 1, &change.added);
    planner->moved_bytes += change.key.len + change.added.len;
    return err == RD_OK ? add_change(planner->arena, &planner->head, change) : err;
}

/* Goes on after RD_EAGAIN, so that one attempt asks for all nodes. */
static enum rd_err move_elements(struct planner *planner, const struct visit *visit) {
    const struct page_entries *living = &visit->page.living;
    struct conversion_object *head = planner->step->head;
    struct collection_reader reader;
    enum rd_err err = RD_OK;
    if (has_entries(head->collection))
        collection_read(head->collection, &head->access, &reader);
    for (size_t i = 0; i < living->count && err == RD_OK; i++) {
        struct resp_slice kept = {0};
        if (has_entries(head->collection))
            err = btree_find(&reader.trees[TREE_ELEMENTS], living->items[i].key, &kept);
        err = blame(head, err == RD_ENOTFOUND ? RD_OK : err);
        if (err == RD_OK || err == RD_EAGAIN)
            err = move_element(planner, living->items[i], kept, visit->is_shared[i]);
    }
    return err;
}

/* Makes one change of those that several pages have for a name. */
static enum rd_err join_changes(struct arena *arena, struct conversion_edit *edit) {
    size_t count = 0;
    sort_changes(edit);
    for (size_t i = 0; i < edit->count; i++) {
        const struct conversion_change next = edit->changes[i];
        if (count == 0 || !resp_slice_equal(edit->changes[count - 1].key, next.key)) {
            edit->changes[count++] = next;
            continue;
        }
        struct resp_slice *added = &edit->changes[count - 1].added;
        uint8_t *both = arena_alloc(arena, added->len + next.added.len);
        if (both == NULL)
            return RD_ENOMEM;
        *added = bytes_between(both, put_bytes(put_bytes(both, *added), next.added));
    }
    edit->count = count;
    return RD_OK;
}

/* ---- the walk -------------------------------------------------------------------------------- */

static struct page_id child_of(struct page_id id, unsigned branch) {
    id.depth++;
    id.first += branch * page_width(id.depth);
    return id;
}

/* The children of the root are visited in any case: an old disk may bring them without it. */
static unsigned children_of(const struct planner *planner, const struct visit *visit) {
    const struct page_id id = visit->id, target = planner->target;
    if (id.depth == PAGE_MOST_DEPTH)
        return 0;
    if (id.depth == 0 || (planner->is_final && visit->page.had_links))
        return ALL_CHILDREN;
    const bool leads_to_target =
        id.depth < target.depth && target.first - id.first < page_width(id.depth);
    return visit->page.links | (leads_to_target ? 1U << page_branch(target.first, id.depth) : 0);
}

static bool awaits_root(const struct planner *planner, const struct visit *root) {
    const struct collection *retired = root->object->collection;
    return planner->markers.count > 0 && !has_root_arrived(root) &&
           (!has_entries(retired) ||
            hlc_wall_ms(retired->summary.newest_stamp) + ROOT_PATIENCE_MS > planner->step->now_ms);
}

/* Reads a page, and asks for all its children at once. */
static enum rd_err enter(struct planner *planner, struct page_id id) {
    const struct conversion_step *step = planner->step;
    struct conversion_object *object = step->find_page(step->arg, id);
    struct visit *visit = &planner->path[planner->depth++];
    if (object == NULL)
        return RD_ENOTFOUND;
    *visit = (struct visit){.id = id, .object = object};
    enum rd_err err = id.depth == 0 ? page_markers_add(planner->arena, object->collection,
                                                       &object->access, &planner->markers)
                                    : RD_OK;
    if (err == RD_OK)
        err = page_read(planner->arena, object->collection, &object->access, &planner->markers,
                        &visit->page);
    if (blame(object, err) != RD_OK)
        return err;
    visit->is_shared = arena_calloc(planner->arena, visit->page.living.count, sizeof(bool));
    if (visit->is_shared == NULL)
        return RD_ENOMEM;
    planner->is_final &= id.depth > 0 || !awaits_root(planner, visit);
    visit->children = children_of(planner, visit);
    for (unsigned branch = 0; branch < PAGE_FAN; branch++)
        if ((visit->children >> branch & 1) != 0 &&
            step->find_page(step->arg, child_of(id, branch)) == NULL)
            err = RD_ENOTFOUND;
    return err;
}

/* Moves the last page of the path, whose children are done. */
static enum rd_err leave(struct planner *planner) {
    const struct visit *visit = &planner->path[--planner->depth];
    const bool is_final = planner->is_final;
    struct conversion_edit edit = {.replaces_all = true};
    const bool has_work = is_final ? has_entries(visit->object->collection)
                                   : visit->page.living.count > 0 || visit->page.links != 0 ||
                                         (visit->id.depth == 0 && planner->retires);
    if (!has_work)
        return RD_OK;
    enum rd_err err = move_elements(planner, visit);
    if (err == RD_OK && !is_final)
        err = leave_behind(planner, visit, &edit);
    return err == RD_OK ? give_edit(planner, visit->object, &edit) : err;
}

/* Ends early when it has moved enough, or something and lacks further pages. */
static enum rd_err walk(struct planner *planner, bool *has_ended) {
    enum rd_err err = enter(planner, (struct page_id){.kind = planner->target.kind});
    while (err == RD_OK && planner->depth > 0 && planner->moved_bytes < ENOUGH_BYTES) {
        struct visit *last = &planner->path[planner->depth - 1];
        if (last->children == 0) {
            err = leave(planner);
            continue;
        }
        const unsigned branch = (unsigned)__builtin_ctz(last->children);
        last->children &= last->children - 1;
        err = enter(planner, child_of(last->id, branch));
    }
    *has_ended = err == RD_OK && planner->depth == 0;
    return err == RD_ENOTFOUND && planner->has_edits ? RD_OK : err;
}

enum rd_err conversion_plan(struct arena *arena, const struct conversion_step *step) {
    struct conversion_object *head = step->head;
    struct planner planner = {
        .arena = arena, .step = step, .target = step->target, .is_final = step->is_final};
    enum kind marked = KIND_STRING;
    bool has_ended = true;
    if (conversion_should_split(head->collection))
        return give_edit(&planner, head, &planner.head); /* any write does that */
    enum rd_err err = page_marked_kind(head->collection, &head->access, &marked);
    if (planner.target.kind == KIND_STRING)
        planner.target.kind = (uint8_t)marked;
    planner.markers = (struct page_markers){.kind = planner.target.kind, .now_ms = step->now_ms};
    planner.retires = marked != KIND_STRING && marked == planner.target.kind;
    if (err == RD_OK)
        err = page_markers_add(arena, head->collection, &head->access, &planner.markers);
    if (blame(head, err) == RD_OK && page_kind_is_paged(planner.target.kind))
        err = walk(&planner, &has_ended);
    planner.head.unhidden = has_ended && planner.retires ? marked : KIND_STRING;
    if (err == RD_OK)
        err = head->err != RD_OK ? head->err : join_changes(arena, &planner.head);
    if (err == RD_OK && (planner.head.count > 0 || planner.head.unhidden != KIND_STRING))
        err = give_edit(&planner, head, &planner.head);
    return err;
}
