/* See elements_tree.h. */
#include "replication/values/elements_tree.h"

enum rd_err elements_open(const struct object *object, const struct tree_access *access,
                          uint64_t now_ms, uint64_t unique, struct elements *out) {
    (void)access, (void)now_ms;
    elements_init(out, KIND_STRING, unique);
    return object->collection == NULL ? RD_OK : RD_EREFUSED;
}

const struct collection *elements_collection(const struct elements *elements) {
    (void)elements;
    return NULL;
}

enum rd_err elements_list_changes(const struct elements *elements, struct arena *arena,
                                  struct ormap_change **changes, size_t *count) {
    (void)elements, (void)arena, (void)changes, (void)count;
    return RD_EREFUSED;
}
