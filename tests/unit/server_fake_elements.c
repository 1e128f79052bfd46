/* The fake server (server_fake.h) keeps each collection in one leaf. */
#include <check.h>

#include "replication/replica/new_collection.h"
#include "replication/values/elements_tree.h"
#include "tests/unit/server_fake.h"

static void remove_strings(struct object *object, uint64_t stamp) {
    struct context all = {0};
    ck_assert_int_eq(object_context(object, &all), RD_OK);
    ck_assert_int_eq(object_remove(object, &all, stamp, NULL), RD_OK);
    context_free(&all);
}

uint64_t fake_write_elements(struct object *object, const struct rmw_key *place, struct dot dot,
                             uint64_t now_ms) {
    const struct elements *elements = place->elements;
    const struct collection *shown = elements_collection(elements);
    const uint64_t stamp = dot.counter << 16;
    struct collection_change change = {.kind = elements->kind, .access = TREE_ACCESS_ONE_LEAF};
    struct ormap_write *write = &change.write;
    struct ormap_change *changes = NULL;
    struct collection *copy = NULL;
    struct arena arena = {0};
    ck_assert_int_eq(elements_list_changes(elements, &arena, &changes, &write->count), RD_OK);
    write->changes = changes;
    write->clears = elements->replaced || shown == NULL;
    write->key_expires_ms = place->expires_ms;
    write->sets_expiry = !write->clears && place->expires_ms != collection_expires_ms(shown);
    ck_assert_int_eq(object_collection(object, &copy), RD_OK);
    collection_unref(object->collection);
    object->collection = NULL;
    if (object->count > 0)
        remove_strings(object, stamp);
    ck_assert_int_eq(new_collection_write(object, copy, &change, stamp, now_ms, &dot), RD_OK);
    collection_unref(copy);
    arena_free(&arena);
    return dot.counter;
}
