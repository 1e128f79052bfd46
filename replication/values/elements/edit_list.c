/* A treap of edits. See edit_list.h. */
#include "replication/values/elements/edit_list.h"

static inline struct edit_sums sums_of(const struct element_edit *subtree) {
    return subtree != NULL ? subtree->sums : (struct edit_sums){0};
}

static inline struct edit_sums add(struct edit_sums a, struct edit_sums b) {
    return (struct edit_sums){a.edits + b.edits, a.puts + b.puts, a.removed + b.removed};
}

static inline struct edit_sums own_sums(const struct element_edit *edit) {
    return (struct edit_sums){1, edit->puts, edit->removed};
}

/* ---- searching ------------------------------------------------------------------------------- */

static inline bool is_before(const struct element_edit *edit, uint32_t rank, bool is_in_base,
                             const struct ordered_element *element) {
    if (edit->rank != rank)
        return edit->rank < rank;
    return edit->removed == 0 && (is_in_base || ordered_element_compare(&edit->put, element) < 0);
}

struct edit_position edit_list_seek_element(const struct edit_list *list, uint32_t rank,
                                            bool is_in_base,
                                            const struct ordered_element *element) {
    struct edit_position position = {0};
    if (list->last != NULL && is_before(list->last, rank, is_in_base, element))
        return (struct edit_position){list->root->sums, list->last, NULL};
    for (struct element_edit *at = list->root; at != NULL;) {
        if (is_before(at, rank, is_in_base, element)) {
            position.before = add(add(position.before, sums_of(at->left)), own_sums(at));
            position.previous = at;
            at = at->right;
        } else {
            position.next = at;
            at = at->left;
        }
    }
    return position;
}

struct edit_position edit_list_seek_index(const struct edit_list *list, uint32_t index,
                                          bool *is_put) {
    struct edit_position position = {0};
    *is_put = false;
    for (struct element_edit *at = list->root; at != NULL;) {
        const struct edit_sums before = add(position.before, sums_of(at->left));
        const uint32_t own_index = at->rank - before.removed + before.puts;
        if (index < own_index + at->puts) {
            *is_put = index == own_index;
            position.next = at;
            at = at->left;
        } else {
            position.before = add(before, own_sums(at));
            position.previous = at;
            at = at->right;
        }
    }
    return position;
}

struct element_edit *edit_list_at(const struct edit_list *list, uint32_t number) {
    struct element_edit *at = list->root;
    assert(at != NULL && number < at->sums.edits);
    for (uint32_t left; number != (left = sums_of(at->left).edits);) {
        at = number < left ? at->left : at->right;
        number -= number < left ? 0 : left + 1;
    }
    return at;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the treap */
static const struct element_edit **flatten(const struct element_edit *subtree,
                                           const struct element_edit **out) {
    for (; subtree != NULL; subtree = subtree->right) {
        out = flatten(subtree->left, out);
        *out++ = subtree;
    }
    return out;
}

void edit_list_flatten(const struct edit_list *list, const struct element_edit **out) {
    (void)flatten(list->root, out);
}

/* ---- changing -------------------------------------------------------------------------------- */

static void recount(struct element_edit *edit) {
    edit->sums = add(add(sums_of(edit->left), own_sums(edit)), sums_of(edit->right));
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the treap */
static void split(struct element_edit *subtree, uint32_t count, struct element_edit **front,
                  struct element_edit **back) {
    if (count == 0 || count == subtree->sums.edits) {
        *front = count > 0 ? subtree : NULL;
        *back = count > 0 ? NULL : subtree;
        return;
    }
    const uint32_t left = sums_of(subtree->left).edits;
    if (count <= left) {
        split(subtree->left, count, front, &subtree->left);
        *back = subtree;
    } else {
        split(subtree->right, count - left - 1, &subtree->right, back);
        *front = subtree;
    }
    recount(subtree);
}

static struct element_edit *concatenate(struct element_edit *front, struct element_edit *back) {
    struct element_edit *root = NULL, **link = &root;
    while (front != NULL && back != NULL) {
        const struct edit_sums both = add(front->sums, back->sums);
        if (front->priority >= back->priority) {
            (*link = front)->sums = both;
            link = &front->right;
            front = front->right;
        } else {
            (*link = back)->sums = both;
            link = &back->left;
            back = back->left;
        }
    }
    *link = front != NULL ? front : back;
    return root;
}

/* Clients cannot know an address, so they cannot choose an order that makes the treap deep. No
 * result depends on its shape. */
static uint32_t priority_of(const struct element_edit *edit) {
    uint64_t bits = (uintptr_t)edit * UINT64_C(0x9e3779b97f4a7c15);
    bits = (bits ^ bits >> 32) * UINT64_C(0xd6e8feb86659fd93);
    return (uint32_t)(bits >> 32);
}

void edit_list_insert(struct edit_list *list, uint32_t number, struct element_edit *edit) {
    struct element_edit **link = &list->root;
    assert(number <= edit_list_sums(list).edits);
    edit->priority = priority_of(edit);
    if (number == edit_list_sums(list).edits)
        list->last = edit;
    for (struct element_edit *at; (at = *link) != NULL && at->priority > edit->priority;) {
        const uint32_t left = sums_of(at->left).edits;
        at->sums = add(at->sums, own_sums(edit));
        link = number <= left ? &at->left : &at->right;
        number -= number <= left ? 0 : left + 1;
    }
    split(*link, number, &edit->left, &edit->right);
    recount(edit);
    *link = edit;
}

void edit_list_erase(struct edit_list *list, uint32_t first, uint32_t end) {
    struct element_edit *front, *erased, *back;
    assert(first <= end && end <= edit_list_sums(list).edits);
    if (first == end)
        return;
    split(list->root, end, &front, &back);
    split(front, first, &front, &erased);
    list->root = concatenate(front, back);
    if (back == NULL)
        list->last = first > 0 ? edit_list_at(list, first - 1) : NULL;
}

/* A balanced tree. Each edit gets about the highest of as many random priorities as it has edits
 * below it, so later insertions find the depths that they expect. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the treap */
static struct element_edit *build(struct element_edit *edits, uint32_t count) {
    if (count == 0)
        return NULL;
    struct element_edit *middle = &edits[count / 2];
    middle->priority = UINT32_MAX - UINT32_MAX / count;
    middle->left = build(edits, count / 2);
    middle->right = build(middle + 1, count - count / 2 - 1);
    recount(middle);
    return middle;
}

void edit_list_build(struct edit_list *list, struct element_edit *edits, uint32_t count) {
    assert(list->root == NULL && count > 0);
    *list = (struct edit_list){build(edits, count), &edits[count - 1]};
}
