/* What looks at every element of a bundle: checking it, and taking it apart. See bundle.h. */
#include <stdlib.h>

#include "replication/values/bundle_tally.h"
#include "replication/values/floors.h"
#include "replication/values/packed.h"

/* ---- a closer look --------------------------------------------------------------------------- */

/* Dots that have been met, by dot_name. */
struct met {
    uint64_t *names;
    uint32_t mask;
};

/* Notes a dot; false if it was met before. */
static bool meet(struct met *met, const struct dot *dot) {
    uint64_t name = dot_name(dot);
    uint32_t at = (uint32_t)name & met->mask;
    for (; met->names[at] != 0; at = (at + 1) & met->mask)
        if (met->names[at] == name)
            return false;
    met->names[at] = name;
    return true;
}

static enum rd_err check_ttls(const struct bundle *bundle, struct met *met) {
    for (uint32_t i = 0; i < bundle->ttl_count; i++) {
        enum rd_err err = floors_check(bundle->ttls[i].value);
        if (err != RD_OK)
            return err;
        if (!meet(met, &bundle->ttls[i].dot) ||
            (i > 0 && sibling_compare(&bundle->ttls[i - 1], &bundle->ttls[i]) >= 0))
            return RD_EPROTO;
    }
    return RD_OK;
}

/* True if the pieces are in order, so that each element is in one, and if the base is sound also
 * where it is not used any more: rows are compared by their bases. */
static bool are_layers_sound(const struct object *object) {
    const struct bundle *bundle = object->bundle;
    struct bundle base = *bundle;
    struct bundle_element element;
    bool good = true;
    for (uint32_t i = 0; good && i < bundle->layers.piece_count; i++) {
        const struct piece_of_row piece =
            layers_piece(bundle->row->bytes, &bundle->layers, bundle->count, i);
        good = piece.first < piece.end && (i > 0 || piece.first == 0);
    }
    bundle_outline_base(&base);
    for (uint32_t i = 0; good && i < base.count; i++)
        good = bundle_read(&base, &object->version, i, &element) == RD_OK;
    return good;
}

static enum rd_err check_elements(const struct object *object, const struct lifetimes *ttls,
                                  struct met *met, struct tally *tally) {
    const struct bundle *bundle = object->bundle;
    struct bundle_element element;
    struct sibling before = {.stamp = 0};
    if (bundle_offset(bundle, 0) != 0 || (bundle_is_layered(bundle) && !are_layers_sound(object)))
        return RD_EPROTO;
    for (uint32_t i = 0; i < bundle->count; i++) {
        if (bundle_read(bundle, &object->version, i, &element) != RD_OK)
            return RD_EPROTO;
        struct sibling sibling = bundle_sibling(bundle, &object->version, &element);
        int order = i == 0 ? -1 : resp_slice_compare(tally->name, element.name);
        if (order > 0 || (order == 0 && sibling_compare(&before, &sibling) >= 0) ||
            !meet(met, &sibling.dot))
            return RD_EPROTO;
        tally_element(tally, ttls, element.name, &sibling);
        before = sibling;
    }
    return bundle_bytes(bundle, 0, bundle->count) == bundle_all_bytes(bundle) ? RD_OK : RD_EPROTO;
}

enum rd_err bundle_check(const struct object *object) {
    const struct bundle *bundle = object->bundle;
    struct lifetimes ttls = lifetimes_of(object);
    struct tally tally = {.head.count = 0};
    struct met met = {.mask = 15};
    while (met.mask < 2 * object->count)
        met.mask = 2 * met.mask + 1;
    met.names = calloc((size_t)met.mask + 1, sizeof(*met.names));
    if (met.names == NULL)
        return RD_ENOMEM;
    enum rd_err err = check_ttls(bundle, &met);
    if (err == RD_OK)
        err = check_elements(object, &ttls, &met, &tally);
    free(met.names);
    if (err != RD_OK)
        return err;
    tally_ttls(&tally.head, &ttls);
    const struct head *head = &tally.head;
    const bool any_will_do = bundle_is_layered(bundle) && head->own == 0 &&
                             head->first_ms == head->last_ms &&
                             tally.newest.stamp < object->deleted_stamp;
    return head->names == bundle->names && head->own == bundle->own &&
                   (head->newest_at == bundle->newest_at || any_will_do) &&
                   head->first_ms == bundle->first_ms && head->last_ms == bundle->last_ms &&
                   head->digest == bundle->digest
               ? RD_OK
               : RD_EPROTO;
}

/* ---- apart again ----------------------------------------------------------------------------- */

static int by_order(const void *a, const void *b) {
    return sibling_compare(a, b);
}

enum rd_err bundle_spread_some(struct object *object, uint32_t first, uint32_t wanted) {
    struct bundle *bundle = object->bundle;
    struct sibling *siblings = malloc(((size_t)wanted + bundle->ttl_count) * sizeof(*siblings));
    enum rd_err err = siblings == NULL ? RD_ENOMEM : RD_OK;
    uint32_t count = 0;
    for (; count < wanted && err == RD_OK; count++) {
        struct bundle_element element;
        bundle_at(bundle, first + count, &element);
        siblings[count] = bundle_sibling(bundle, &object->version, &element);
        err = packed_new(element.name, element.value, &siblings[count].value);
        if (err != RD_OK)
            break;
    }
    if (err != RD_OK) {
        while (count > 0)
            blob_unref(siblings[--count].value);
        free(siblings);
        return err;
    }
    for (uint32_t i = 0; i < bundle->ttl_count; i++) {
        siblings[count] = bundle->ttls[i];
        blob_ref(siblings[count++].value);
    }
    qsort(siblings, count, sizeof(*siblings), by_order);
    bundle_unref(bundle);
    object->bundle = NULL;
    object->siblings = siblings;
    object->count = object->cap = count;
    return RD_OK;
}

enum rd_err bundle_spread(struct object *object) {
    return bundle_spread_some(object, 0, object->bundle->count);
}
