/* See elements_fill.h. */
#include "replication/values/elements/elements_fill.h"

#include "base/sort.h"
#include "replication/values/elements/elements_private.h"

bool elements_expect_copies(const struct elements *from, uint64_t count) {
    const struct elements_state *state = from->state;
    struct tree_source *source =
        state != NULL && state->collection != NULL ? state->reader->source : NULL;
    return source == NULL || source->expect_changes == NULL ||
           elements_check(from, source->expect_changes(source, count));
}

static uint64_t order_of(const void *edit) {
    return ((const struct element_edit *)edit)->put.order;
}

static int by_key(const void *a, const void *b) {
    return ordered_element_compare(&((const struct element_edit *)a)->put,
                                   &((const struct element_edit *)b)->put);
}

/* False without memory. */
static bool keep_bytes(struct elements *elements, struct element *element) {
    const struct resp_slice name = element->name, value = element->value;
    uint8_t *bytes = arena_alloc(&elements->bytes, name.len + value.len);
    if (bytes == NULL)
        return false;
    if (name.len > 0)
        memcpy(bytes, name.data, name.len);
    if (value.len > 0)
        memcpy(bytes + name.len, value.data, value.len);
    element->name.data = bytes;
    element->value.data = bytes + name.len;
    elements->effort.bytes += name.len + value.len;
    return true;
}

static enum rd_err fill(struct elements *elements, uint32_t count, elements_source_fn *source,
                        void *arg) {
    static const struct sort_order order = {sizeof(struct element_edit), order_of, by_key};
    struct elements_state *state = elements_need_state(elements);
    struct element_edit *edits = arena_alloc(&elements->bytes, count * sizeof *edits);
    if (state == NULL || edits == NULL)
        return RD_ENOMEM;
    assert(state->by_name.base.count == 0 && elements_change_count(elements) == 0);
    state->kind = elements->kind;
    state->has_scores = false;
    for (uint32_t i = 0; i < count; i++) {
        struct element element = source(arg, i);
        if (!keep_bytes(elements, &element))
            return RD_ENOMEM;
        element.increment = NULL;
        edits[i] = (struct element_edit){
            .puts = true, .put = {elements_key_of(state, element.name).order, element}};
        state->first_expiry_ms = lifetime_earlier(state->first_expiry_ms, element.expires_ms);
    }
    sort_items(edits, count, &order);
    for (uint32_t i = 1; i < count; i++)
        if (by_key(&edits[i - 1], &edits[i]) == 0)
            return RD_ECORRUPT;
    edit_list_build(&state->by_name.edits, edits, count);
    return RD_OK;
}

enum rd_err elements_fill(struct elements *elements, uint32_t count, elements_source_fn *source,
                          void *arg) {
    if (count > 0)
        elements_note(elements,
                      count > ELEMENTS_MOST ? RD_ETOOBIG : fill(elements, count, source, arg));
    return elements_error(elements);
}

const struct element **elements_list(struct elements *made) {
    const uint32_t count = elements_count(made);
    const struct element_edit **edits =
        arena_alloc(&made->bytes, count * sizeof(struct element_edit *));
    const struct element **list = arena_alloc(&made->bytes, count * sizeof(struct element *));
    if (edits == NULL || list == NULL)
        return NULL;
    assert(count == elements_change_count(made));
    if (count > 0)
        edit_list_flatten(&made->state->by_name.edits, edits);
    for (uint32_t i = 0; i < count; i++)
        list[i] = &edits[i]->put.element;
    return list;
}
