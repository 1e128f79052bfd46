/* Reading a document. See document.h. */
#include "exec/types/json/document.h"

#include <stdlib.h>

#include "base/bounds.h"

#define SHORT_STRING_BYTES 8 /* DOCUMENT_STEPS_PER_VALUE pay for a search in so many */
#define FIRST_BUCKETS 64

void document_open(struct elements *elements, struct document *out) {
    const uint64_t steps = (uint64_t)DOCUMENT_STEPS_PER_VALUE * elements_count(elements);
    *out = (struct document){
        .elements = elements, .steps_left = DOCUMENT_FREE_STEPS + steps, .has_search_steps = true};
}

void document_close(struct document *document) {
    hash_table_free(&document->searched);
    arena_free(&document->arena);
    buf_free(&document->scratch);
}

bool document_spend(struct document *document, uint64_t steps) {
    document->is_exhausted |= steps > document->steps_left;
    document->steps_left -= document->is_exhausted ? 0 : steps;
    return !document->is_exhausted;
}

/* No two addresses have the same hash: both steps can be undone. */
void document_allow_search(struct document *document, struct resp_slice text) {
    const uint64_t product = (uintptr_t)text.data * UINT64_C(0x9e3779b97f4a7c15);
    const uint64_t hash = product ^ product >> 32;
    if (!document->has_search_steps || text.len <= SHORT_STRING_BYTES ||
        hash_table_find(&document->searched, hash) != NULL)
        return;
    struct hash_node *node = arena_alloc(&document->arena, sizeof *node);
    if (node == NULL || !hash_table_make_room(&document->searched, FIRST_BUCKETS)) {
        elements_note(document->elements, RD_ENOMEM);
        return;
    }
    node->hash = hash;
    hash_table_add(&document->searched, node);
    document->search_steps_left += text.len * DOCUMENT_SEARCH_STEPS_PER_BYTE;
}

bool document_spend_on_search(struct document *document, uint64_t steps) {
    const uint64_t allowed = least(steps, document->search_steps_left);
    document->search_steps_left -= allowed;
    document->search_steps_spent += allowed;
    return document_spend(document, steps - allowed);
}

void *document_alloc(struct document *document, size_t len) {
    void *bytes = arena_alloc(&document->arena, len);
    elements_note(document->elements, bytes != NULL ? RD_OK : RD_ENOMEM);
    return bytes;
}

/* ---- single values --------------------------------------------------------------------------- */

static bool show(const struct element *element, uint32_t depth, bool is_member,
                 struct document_node *out) {
    if (element != NULL)
        *out = (struct document_node){element->name, json_element_read(element->value), depth,
                                      is_member};
    return element != NULL;
}

bool document_root(const struct document *document, struct document_node *out) {
    static const struct element none = {
        {(const uint8_t *)"", 0}, {(const uint8_t *)"", 0}, 0, NULL};
    const struct elements *elements = document->elements;
    const struct element *first = elements_count(elements) > 0 ? elements_at(elements, 0) : NULL;
    const bool is_root = first != NULL && first->name.len == 0;
    (void)show(is_root ? first : &none, 0, false, out);
    return is_root;
}

struct resp_slice document_name(struct document *document, uint64_t id, struct resp_slice child) {
    static const uint8_t no_memory[JSON_ID_BYTES];
    uint8_t *at = NULL;
    if (buf_reserve(&document->scratch, JSON_ID_BYTES + child.len, &at) == RD_OK)
        return bytes_between(at, put_bytes(put_word(at, id), child));
    elements_note(document->elements, RD_ENOMEM);
    return (struct resp_slice){no_memory, sizeof no_memory};
}

bool document_member(struct document *document, const struct document_node *object,
                     struct resp_slice name, struct document_node *out) {
    return object->value.type == JSON_OBJECT &&
           show(elements_find(document->elements,
                              document_name(document, document_id(&object->value), name)),
                object->depth + 1, true, out);
}

bool document_refresh(const struct document *document, struct document_node *node) {
    return show(elements_find(document->elements, node->name), node->depth, node->is_member, node);
}

static uint32_t index_of_id(const struct document *document, uint64_t id) {
    uint8_t name[JSON_ID_BYTES];
    return elements_index(document->elements, bytes_between(name, put_word(name, id)));
}

/* A walk meets the containers of one write in the order of their ids. */
struct document_range document_range(struct document *document, uint64_t id) {
    const bool is_known = id == document->found_id && id != 0 && !document->has_changed;
    const uint32_t first = is_known ? document->found_index : index_of_id(document, id);
    const uint32_t end = index_of_id(document, id + 1);
    document->found_id = id + 1;
    document->found_index = end;
    return (struct document_range){first, end > first ? end - first : 0};
}

bool document_child(const struct document *document, const struct document_node *container,
                    uint32_t index, struct document_node *out) {
    const struct element *element = elements_at(document->elements, index);
    if (element->name.len >= JSON_ID_BYTES &&
        memcmp(element->name.data, container->value.body.data, JSON_ID_BYTES) == 0)
        return show(element, container->depth + 1, container->value.type == JSON_OBJECT, out);
    elements_note(document->elements, RD_ECORRUPT); /* unless it is known why */
    return false;
}

/* ---- walks ----------------------------------------------------------------------------------- */

static int by_order(const void *left, const void *right) {
    const struct document_node *a = *(const struct document_node *const *)left;
    const struct document_node *b = *(const struct document_node *const *)right;
    const int order = json_order_compare(a->value.order, b->value.order);
    return order != 0 ? order : resp_slice_compare(a->name, b->name);
}

/* The members of an object that is as it was written know their places. */
static void sort_members(const struct document_node *nodes, uint32_t count,
                         const struct document_node **out) {
    uint32_t placed = 0;
    memset((void *)out, 0, count * sizeof(struct document_node *));
    for (; placed < count; placed++) {
        const struct json_order order = nodes[placed].value.order;
        if (order.stamp != 0 || order.number >= count || out[order.number] != NULL)
            break;
        out[order.number] = &nodes[placed];
    }
    if (placed == count)
        return;
    for (uint32_t i = 0; i < count; i++)
        out[i] = &nodes[i];
    qsort((void *)out, count, sizeof(struct document_node *), by_order);
}

/* Returns how many could be read. */
static uint32_t read_members(struct document_walk *walk) {
    walk->members = (const struct document_node **)malloc(
        walk->count * (sizeof(struct document_node *) + sizeof(struct document_node)));
    if (walk->members == NULL) {
        elements_note(walk->document->elements, RD_ENOMEM);
        return 0;
    }
    struct document_node *nodes = (struct document_node *)(walk->members + walk->count);
    uint32_t count = 0;
    while (count < walk->count &&
           document_child(walk->document, walk->container, walk->first + count, &nodes[count]))
        count++;
    sort_members(nodes, count, walk->members);
    return count;
}

/* Ids can collide, so a container may seem to be inside itself. */
void document_walk_begin(struct document *document, const struct document_node *container,
                         struct document_walk *out) {
    *out = (struct document_walk){.document = document, .container = container};
    if (!json_is_container(container->value.type))
        return;
    document->is_exhausted |= container->depth >= JSON_MOST_DEPTH;
    const struct document_range range = document_range(document, document_id(&container->value));
    const bool is_whole = elements_error(document->elements) == RD_OK; /* else it may be too wide */
    if (!document_spend(document, is_whole ? range.count : 1) || range.count == 0)
        return;
    (void)elements_have_range(document->elements, range.first, range.count);
    out->first = range.first;
    out->count = range.count;
    if (container->value.type == JSON_OBJECT)
        out->count = read_members(out);
}

const struct document_node *document_walk_next(struct document_walk *walk) {
    if (walk->next == walk->count || walk->document->is_exhausted)
        return NULL;
    const uint32_t index = walk->next++;
    if (walk->members != NULL)
        return walk->members[index];
    return document_child(walk->document, walk->container, walk->first + index, &walk->item)
               ? &walk->item
               : NULL;
}

void document_walk_end(struct document_walk *walk) {
    free((void *)walk->members);
}

bool document_equal(struct document *left, const struct document_node *a, struct document *right,
                    const struct document_node *b) {
    if (a->value.type != b->value.type || a->value.body.len != b->value.body.len)
        return false;
    if (!json_is_container(a->value.type))
        return document_spend(left, a->value.body.len / DOCUMENT_STEP_BYTES) &&
               resp_slice_equal(a->value.body, b->value.body);
    const struct document_range range = document_range(right, document_id(&b->value));
    if (range.count != document_range(left, document_id(&a->value)).count)
        return false;
    struct document_walk walk;
    struct document_node other;
    const struct document_node *child = NULL;
    bool is_equal = true;
    document_walk_begin(left, a, &walk);
    for (uint32_t i = 0; is_equal && (child = document_walk_next(&walk)) != NULL; i++) {
        is_equal = a->value.type == JSON_OBJECT
                       ? document_member(right, b, document_member_name(child), &other)
                       : document_child(right, b, range.first + i, &other);
        is_equal = is_equal && document_equal(left, child, right, &other);
    }
    document_walk_end(&walk);
    return is_equal;
}
