/* Finds the positions of new elements. See list_edit.h. */
#include "exec/types/list/list_edit.h"

#include "replication/values/elements/position.h"

enum rd_err list_insert(struct elements *elements, uint32_t at, struct resp_slice value) {
    struct resp_slice after = {0}, before = {0};
    uint32_t count = elements_count(elements);
    if (!elements_have_range(elements, at - (at > 0), (uint32_t)(at > 0) + (at < count))) {
        return RD_OK;
    }
    if (at > 0) {
        after = elements_at(elements, at - 1)->name;
    }
    if (at < count) {
        before = elements_at(elements, at)->name;
    }
    uint8_t *name = arena_alloc(&elements->bytes, after.len + before.len + POSITION_PART_BYTES);
    if (name == NULL) {
        return RD_ENOMEM;
    }
    size_t len = position_between(after, before, elements->unique, name);
    return len == 0 ? RD_ECORRUPT
                    : elements_put(elements, (struct resp_slice){name, len}, value, 0);
}

enum rd_err list_push(struct elements *elements, bool left, struct resp_slice value) {
    return list_insert(elements, left ? 0 : elements_count(elements), value);
}

struct resp_slice list_pop(struct elements *elements, bool left) {
    if (!list_have_end(elements, left, 1)) {
        return resp_slice_text("");
    }
    const uint32_t index = left ? 0 : elements_count(elements) - 1;
    const struct resp_slice value = elements_at(elements, index)->value;
    elements_remove_range(elements, index, 1);
    return value;
}

bool list_have_end(const struct elements *elements, bool left, uint32_t count) {
    return elements_have_range(elements, left ? 0 : elements_count(elements) - count, count);
}
