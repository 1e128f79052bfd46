/* Excerpts of long strings. See excerpt.h. */
#include "replication/values/excerpt.h"

#include "base/bounds.h"

struct excerpt_range excerpt_range_of(int64_t first, int64_t last) {
    if (first < INT32_MIN || first > INT32_MAX)
        return (struct excerpt_range){0};
    if ((first < 0) != (last < 0)) /* how far apart they are depends on the length */
        return (struct excerpt_range){(int32_t)first, UINT32_MAX};
    const uint64_t count = last < first ? 1 : (uint64_t)(last - first) + 1;
    return (struct excerpt_range){(int32_t)first, (uint32_t)least(count, UINT32_MAX)};
}

static uint32_t first_of(struct excerpt_range range, uint32_t whole_len) {
    const int64_t first = range.first < 0 ? (int64_t)whole_len + range.first : range.first;
    return first < 0 ? 0 : (uint32_t)least((uint64_t)first, whole_len);
}

static uint32_t len_of(struct excerpt_range range, uint32_t whole_len) {
    return (uint32_t)least(range.count, whole_len - first_of(range, whole_len));
}

/* False if what a reader sees may be made of several values. `*out`: NULL if there is no value. */
static bool find_only_value(const struct object *object, const struct sibling **out) {
    const struct sibling *found = NULL;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *at = &object->siblings[i];
        if (at->kind != KIND_STRING)
            continue;
        if (found != NULL || at->part)
            return false;
        found = at;
    }
    *out = found != NULL && found->value != NULL ? found : NULL;
    return object->collection == NULL;
}

struct blob *excerpt_encode(const struct object *object, struct excerpt_range range,
                            uint32_t *whole_len) {
    const struct sibling *only = NULL;
    struct blob *cut = NULL, *row = NULL;
    struct object excerpt;
    if (range.count == 0 || !find_only_value(object, &only) || only == NULL)
        return NULL;
    const struct blob *value = only->value;
    const uint32_t len = len_of(range, value->len);
    if (value->len < EXCERPT_LEAST_VALUE_BYTES || len > value->len / 2 ||
        blob_new(value->bytes + first_of(range, value->len), len, &cut) != RD_OK)
        return NULL;
    if (object_copy(object, &excerpt) != RD_OK) {
        blob_unref(cut);
        return NULL;
    }
    struct sibling *changed = &excerpt.siblings[only - object->siblings];
    blob_unref(changed->value);
    changed->value = cut;
    if (object_encode_blob(&excerpt, &row) == RD_OK)
        *whole_len = value->len;
    object_free(&excerpt);
    return row;
}

bool excerpt_note(struct excerpt_tally *tally, const struct object *answer, uint64_t whole_len) {
    const struct sibling *only = NULL;
    if (tally->range.count == 0 || whole_len > BLOB_MAX_BYTES || !find_only_value(answer, &only) ||
        only == NULL || only->value->len >= whole_len ||
        only->value->len != len_of(tally->range, (uint32_t)whole_len))
        return false;
    if (only->stamp >= tally->stamp) {
        tally->stamp = only->stamp;
        tally->name = dot_name(&only->dot);
        tally->whole_len = (uint32_t)whole_len;
    }
    return true;
}

bool excerpt_locate(const struct excerpt_tally *tally, const struct object *merged,
                    struct excerpt_place *out) {
    const struct sibling *only = NULL;
    if (!find_only_value(merged, &only))
        return false;
    const bool is_noted = only != NULL && dot_name(&only->dot) == tally->name;
    if (only != NULL && !is_noted && only->stamp <= tally->stamp)
        return false;
    /* Another replica may have sent the same value whole. */
    const bool is_cut = is_noted && only->value->len < tally->whole_len;
    *out = is_cut
               ? (struct excerpt_place){first_of(tally->range, tally->whole_len), tally->whole_len}
               : (struct excerpt_place){0};
    return true;
}
