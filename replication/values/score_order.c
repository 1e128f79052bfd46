/* Sorted sets in the order of their scores. See score_order.h.
 *
 * A member is an entry without a value. Its key is its score, in 8 bytes that sort as the numbers
 * do, and then its name. */
#define HASH_NONFATAL_OOM 1

#include "replication/values/score_order.h"

#include <uthash.h>
#include <utlist.h>

#include "base/hash.h"
#include "replication/collection/btree_memory.h"
#include "replication/values/bundle.h"
#include "replication/values/counter.h"
#include "replication/values/rank_changes.h"

#define NODE_BYTES 2048
#define MEMBERS_PER_CHANGE 8 /* with more changes it is quicker to sort all members */
#define SHORT_KEY_BYTES 128  /* such a key is searched for without allocating */
#define SIGN_BIT (UINT64_C(1) << 63)

struct score_order {
    uint64_t key_hash;
    struct bundle *bundle; /* a reference. NULL: there is no tree */
    uint64_t floor_sum;    /* of the parts that have floors, none of which is in the bundle */
    struct blob *root;     /* a reference */
    struct btree_memory nodes;
    struct btree_cursor cursor;
    size_t bytes; /* its share of score_orders.bytes */
    struct score_order *prev, *next;
    UT_hash_handle hh;
};

double zset_score(const struct element *element) {
    return zset_member_of(element->name, element->value).score;
}

int zset_item_compare(const void *a, const void *b) {
    return zset_item_before(a, b) ? -1 : 1;
}

/* ---- members as keys ------------------------------------------------------------------------- */

/* Writes the key at `at`, which has room for SCORE_BYTES and the name. */
static struct resp_slice write_key(const struct zset_member *member, uint8_t *at) {
    score_put(at, member->score + 0.0); /* makes 0 of -0 */
    const uint64_t bits = bytes_get_u64(at);
    bytes_put_u64(at, bits & SIGN_BIT ? ~bits : bits | SIGN_BIT);
    if (member->name.len > 0)
        memcpy(at + SCORE_BYTES, member->name.data, member->name.len);
    return (struct resp_slice){at, SCORE_BYTES + member->name.len};
}

static struct zset_member read_key(struct resp_slice key) {
    const uint64_t bits = bytes_get_u64(key.data);
    uint8_t score[SCORE_BYTES];
    bytes_put_u64(score, bits & SIGN_BIT ? bits & ~SIGN_BIT : ~bits);
    return (struct zset_member){{key.data + SCORE_BYTES, key.len - SCORE_BYTES}, score_get(score)};
}

/* A zero byte follows the key, for the end of its range. Error: RD_ENOMEM. */
static enum rd_err make_entry(struct arena *arena, const struct zset_member *member,
                              struct btree_entry *out) {
    uint8_t *bytes = arena_alloc(arena, SCORE_BYTES + member->name.len + 1);
    if (bytes == NULL)
        return RD_ENOMEM;
    *out = (struct btree_entry){.key = write_key(member, bytes)};
    bytes[out->key.len] = 0;
    return RD_OK;
}

/* The member of that name in a bundle; it borrows `name`. Errors: RD_ENOTFOUND, RD_ENOMEM. */
static enum rd_err find_member(struct bundle *bundle, struct resp_slice name,
                               struct zset_member *out) {
    struct elements members;
    elements_init(&members, KIND_ZSET, 0);
    elements_borrow(&members, bundle, true);
    const struct element *found = elements_find(&members, name);
    const enum rd_err err = found != NULL ? elements_error(&members) : RD_ENOTFOUND;
    if (err == RD_OK)
        *out = zset_member_of(name, found->value);
    elements_free(&members);
    return err;
}

/* ---- one order ------------------------------------------------------------------------------- */

static struct btree tree_of(const struct score_order *order) {
    const struct blob *root = order->root;
    return (struct btree){.root = root != NULL ? (struct resp_slice){root->bytes, root->len}
                                               : (struct resp_slice){0},
                          .pager = (struct btree_pager *)&order->nodes.pager,
                          .shape = {NODE_BYTES, UINT32_MAX}};
}

static void forget(struct score_order *order) {
    bundle_unref(order->bundle);
    blob_unref(order->root);
    btree_memory_free(&order->nodes);
    order->bundle = NULL;
    order->root = NULL;
}

static enum rd_err apply(struct score_order *order, const struct btree_edit *edits, size_t count) {
    const struct btree tree = tree_of(order);
    struct btree_update update = {0};
    enum rd_err err = btree_apply(&tree, edits, count, NULL, &update);
    if (err == RD_OK)
        err = btree_memory_commit(&order->nodes, &update);
    if (err == RD_OK) {
        blob_unref(order->root);
        order->root = blob_ref(update.root);
        order->cursor = (struct btree_cursor){0};
    }
    btree_update_free(&update);
    return err;
}

/* Makes `*out` the entries of all members, in their order. */
static enum rd_err sort_members(struct arena *arena, const struct elements *members,
                                struct btree_edit *out) {
    const uint32_t count = elements_count(members);
    struct zset_item *items = arena_calloc(arena, count, sizeof *items);
    struct btree_entry *entries = arena_calloc(arena, count, sizeof *entries);
    if (items == NULL || entries == NULL)
        return RD_ENOMEM;
    for (uint32_t i = 0; i < count; i++)
        items[i] = (struct zset_item){zset_score(elements_at(members, i)), i};
    qsort(items, count, sizeof *items, zset_item_compare);
    enum rd_err err = elements_error(members);
    for (uint32_t i = 0; i < count && err == RD_OK; i++) {
        const struct resp_slice name = elements_at(members, items[i].index)->name;
        err = make_entry(arena, &(struct zset_member){name, items[i].score}, &entries[i]);
    }
    *out = (struct btree_edit){.entries = entries, .count = count};
    return err;
}

/* Replaces all of the tree by the members of `bundle`. */
static enum rd_err rebuild(struct score_order *order, struct bundle *bundle) {
    struct arena arena = {0};
    struct elements members;
    struct btree_edit all;
    elements_init(&members, KIND_ZSET, 0);
    elements_borrow(&members, bundle, true);
    enum rd_err err = sort_members(&arena, &members, &all);
    elements_free(&members);
    if (err == RD_OK)
        err = apply(order, &all, 1);
    arena_free(&arena);
    return err;
}

/* True if a floor changes the score of an element from `first` to before `end`. Most floors are of
 * members that have been removed for good. */
static bool has_floored_part(const struct bundle *bundle, const struct floors *floors,
                             uint32_t first, uint32_t end) {
    struct bundle_element element;
    struct part part;
    for (uint32_t i = first; floors->count > 0 && i < end; i++) {
        bundle_pair(bundle, i, &element);
        if (element.part && part_read(element.value, &part) && floors_find(floors, part.id) != NULL)
            return true;
    }
    return false;
}

static bool name_is_floored(const struct bundle *bundle, const struct floors *floors,
                            struct resp_slice name) {
    bool found = false;
    const uint32_t at = floors->count > 0 ? bundle_index(bundle, name, &found) : 0;
    return found && has_floored_part(bundle, floors, at, bundle_behind_name(bundle, at));
}

/* The edits that make the order of one bundle that of another. */
struct moves {
    struct arena arena;
    struct buf edits; /* struct btree_edit, in any order */
    bool is_floored;  /* a floor changes the score of a member that has moved */
};

static enum rd_err add_edit(struct moves *moves, const struct zset_member *member, bool is_there) {
    struct btree_entry *entry = arena_alloc(&moves->arena, sizeof *entry);
    if (entry == NULL || make_entry(&moves->arena, member, entry) != RD_OK)
        return RD_ENOMEM;
    const struct btree_edit edit = {.range = {entry->key, {entry->key.data, entry->key.len + 1}},
                                    .entries = entry,
                                    .count = is_there};
    return buf_append(&moves->edits, &edit, sizeof edit);
}

static enum rd_err add_move(struct moves *moves, struct bundle *from, struct bundle *to,
                            struct resp_slice name) {
    struct zset_member old = {0}, now = {0};
    const enum rd_err was = find_member(from, name, &old), is = find_member(to, name, &now);
    if (was == RD_ENOMEM || is == RD_ENOMEM)
        return RD_ENOMEM;
    if (was == is && old.score == now.score)
        return RD_OK;
    const enum rd_err err = was == RD_OK ? add_edit(moves, &old, false) : RD_OK;
    return err == RD_OK && is == RD_OK ? add_edit(moves, &now, true) : err;
}

/* Errors: RD_ENOMEM; RD_ETOOBIG: too many members differ. */
static enum rd_err find_moves(struct moves *moves, struct bundle *from, struct bundle *to,
                              const struct floors *floors) {
    struct bundle_diff diff = {.old = from, .now = to};
    struct bundle_difference found;
    struct resp_slice last = {0};
    uint32_t names_left = from->names / MEMBERS_PER_CHANGE;
    enum rd_err err = RD_OK;
    while (err == RD_OK && bundle_diff_next(&diff, &found)) {
        if (last.data == NULL || !resp_slice_equal(last, found.name)) {
            err = names_left-- > 0 ? add_move(moves, from, to, found.name) : RD_ETOOBIG;
            moves->is_floored |= name_is_floored(to, floors, found.name);
        }
        last = found.name;
    }
    return err;
}

static int edit_compare(const void *a, const void *b) {
    const struct btree_edit *left = a, *right = b;
    return resp_slice_compare(left->range.low, right->range.low);
}

/* Moves the members that differ in `bundle`. False: the tree is as it was, since they are too many,
 * a floor changes the score of one, or memory has run out. */
static bool move_members(struct score_order *order, struct bundle *bundle,
                         const struct floors *floors) {
    struct moves moves = {0};
    bool is_done = find_moves(&moves, order->bundle, bundle, floors) == RD_OK && !moves.is_floored;
    const size_t count = buf_len(&moves.edits) / sizeof(struct btree_edit);
    if (is_done && count > 0) {
        struct btree_edit *edits = (struct btree_edit *)(void *)moves.edits.base;
        qsort(edits, count, sizeof *edits, edit_compare);
        is_done = apply(order, edits, count) == RD_OK;
    }
    buf_free(&moves.edits);
    arena_free(&moves.arena);
    return is_done;
}

static uint64_t sum_of(const struct floors *floors) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < floors->count; i++)
        sum += floors->items[i].part;
    return sum;
}

static bool is_same(const struct bundle *a, const struct bundle *b) {
    return bundle_sum(a) == bundle_sum(b) && a->row->len == b->row->len && a->names == b->names;
}

/* Makes the order that of `bundle`. There is none afterwards without memory, or if the scores
 * depend on `floors`. */
static void bring_up_to_date(struct score_order *order, struct bundle *bundle,
                             const struct floors *floors) {
    const uint64_t floor_sum = sum_of(floors);
    const bool has_same_floors = order->bundle != NULL && order->floor_sum == floor_sum;
    if (has_same_floors && is_same(order->bundle, bundle))
        return;
    const bool has_moved =
        order->bundle != NULL &&
        (has_same_floors || !has_floored_part(bundle, floors, 0, bundle->count)) &&
        move_members(order, bundle, floors);
    if (!has_moved &&
        (has_floored_part(bundle, floors, 0, bundle->count) || rebuild(order, bundle) != RD_OK)) {
        forget(order);
        return;
    }
    bundle->refs++;
    bundle_unref(order->bundle);
    order->bundle = bundle;
    order->floor_sum = floor_sum;
}

/* ---- all orders ------------------------------------------------------------------------------ */

static void drop(struct score_orders *orders, struct score_order *order) {
    HASH_DEL(orders->table, order);
    DL_DELETE(orders->by_use, order);
    orders->bytes -= order->bytes;
    forget(order);
    free(order);
}

void score_orders_free(struct score_orders *orders) {
    while (orders->by_use != NULL)
        drop(orders, orders->by_use);
}

void score_orders_offer(struct score_orders *orders, struct resp_slice key,
                        struct elements *elements) {
    if (elements->kind != KIND_ZSET || elements_count(elements) < SCORE_ORDER_LEAST_MEMBERS ||
        !elements_are_those_of_bundle(elements))
        return;
    elements->orders = orders;
    elements->key_hash = hash_xxh64(key.data, key.len, 0);
}

/* Counts what the newest order takes, and drops those that were used longest ago until the others
 * fit. One without a tree counts as if that were as long as its row. So a set that is asked for too
 * seldom to keep its tree is dropped before it gets one. */
static void make_room(struct score_orders *orders, struct score_order *newest,
                      const struct bundle *bundle) {
    orders->bytes -= newest->bytes;
    newest->bytes =
        sizeof *newest + bundle->row->len +
        (newest->root != NULL ? newest->root->len + newest->nodes.bytes : bundle->row->len);
    orders->bytes += newest->bytes;
    while (orders->bytes > SCORE_ORDERS_MOST_BYTES && orders->by_use != newest)
        drop(orders, orders->by_use);
}

/* Makes it the newest one. NULL: there is none. */
static struct score_order *find(struct score_orders *orders, uint64_t key_hash) {
    struct score_order *order = NULL;
    HASH_FIND(hh, orders->table, &key_hash, sizeof key_hash, order);
    if (order != NULL) {
        DL_DELETE(orders->by_use, order);
        DL_APPEND(orders->by_use, order);
    }
    return order;
}

/* Adds one without a tree. NULL: no memory. */
static struct score_order *add(struct score_orders *orders, uint64_t key_hash) {
    struct score_order *order = calloc(1, sizeof *order);
    if (order == NULL)
        return NULL;
    order->key_hash = key_hash;
    btree_memory_init(&order->nodes);
    HASH_ADD(hh, orders->table, key_hash, sizeof key_hash, order);
    if (order->hh.tbl == NULL) {
        free(order);
        return NULL;
    }
    DL_APPEND(orders->by_use, order);
    return order;
}

/* ---- for commands ---------------------------------------------------------------------------- */

static enum rd_err list_once(struct rank_list *list, const struct zset_member *member) {
    return rank_list_find(list, member) != NULL ? RD_OK : rank_list_add(list, member);
}

/* Notes in elements->reordered what has become of that name. */
static enum rd_err note_change(const struct score_order *order, const struct elements *elements,
                               struct resp_slice name) {
    struct zset_member member;
    enum rd_err err = find_member(order->bundle, name, &member);
    if (err == RD_OK)
        err = list_once(&elements->reordered->hidden, &member);
    if (err != RD_OK && err != RD_ENOTFOUND)
        return err;
    const struct element *now = elements_find(elements, name);
    if (now == NULL)
        return RD_OK;
    member = zset_member_of(name, now->value);
    return list_once(&elements->reordered->added, &member);
}

/* Makes elements->reordered if anything has changed. Errors are kept in `elements`. */
static void find_changes(const struct score_order *order, const struct elements *elements) {
    for (uint32_t i = 0; i < elements_change_count(elements); i++) {
        const struct resp_slice name = elements_change_at(elements, i)->name;
        if (elements->reordered == NULL && !elements_follow_order(elements))
            return;
        elements_note(elements, note_change(order, elements, name));
    }
}

static const struct floors *floors_with(const struct elements *elements) {
    static const struct floors none;
    return elements->floors != NULL ? elements->floors : &none;
}

/* A set gets its tree when it is asked for again: sorting all members does not pay for one
 * command. */
struct score_order *score_order_of(const struct elements *elements) {
    struct score_orders *orders = elements->orders;
    if (orders == NULL)
        return NULL;
    struct score_order *order = find(orders, elements->key_hash);
    if (order != NULL)
        bring_up_to_date(order, elements->bundle, floors_with(elements));
    else if ((order = add(orders, elements->key_hash)) == NULL)
        return NULL;
    make_room(orders, order, elements->bundle);
    if (order->bundle != NULL && elements->reordered == NULL)
        find_changes(order, elements);
    return order->bundle != NULL && elements_error(elements) == RD_OK ? order : NULL;
}

uint32_t score_order_count(const struct score_order *order) {
    return order->bundle->names;
}

uint32_t score_order_before(const struct score_order *order, const struct elements *elements,
                            const struct zset_member *member) {
    const struct btree tree = tree_of(order);
    uint8_t room[SHORT_KEY_BYTES];
    const size_t len = SCORE_BYTES + member->name.len;
    uint8_t *key = len <= sizeof room ? room : malloc(len);
    uint64_t rank = 0;
    elements_note(elements,
                  key != NULL ? btree_rank(&tree, write_key(member, key), &rank) : RD_ENOMEM);
    if (key != room)
        free(key);
    return (uint32_t)rank;
}

/* The leaf may be replaced or dropped before the elements are freed, so they hold it. */
struct zset_member score_order_at(struct score_order *order, const struct elements *elements,
                                  uint32_t rank) {
    const struct btree tree = tree_of(order);
    struct btree_entry entry;
    const enum rd_err err = btree_at(&tree, &order->cursor, rank, &entry);
    assert(err == RD_OK); /* all nodes are in memory */
    struct blob *leaf = order->cursor.leaf.row;
    elements_note(elements, elements_hold(elements, leaf != NULL ? leaf : order->root));
    return read_key(entry.key);
}
