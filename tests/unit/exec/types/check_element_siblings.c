/* exec/types/element_siblings: a list that comes from a peer may be anything. */
#include "exec/types/keys/element_siblings.h"

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "tests/lib/run.h"

#define FIELDS 3
#define ROUNDS 5000

static void list_fields(struct buf *out) {
    const struct tree_access access = TREE_ACCESS_ONE_LEAF;
    struct collection *collection = NULL;
    struct collection_reader reader;
    struct arena arena = {0};
    ck_assert_int_eq(collection_new_blank((struct resp_slice){0}, &collection), RD_OK);
    for (uint64_t i = 1; i <= FIELDS; i++) {
        const struct ormap_change change = {
            .kind = ORMAP_PUT,
            .name = element_key_new(&arena, KIND_HASH, (struct resp_slice){(uint8_t *)&i, i}),
            .value = resp_slice_text("value")};
        const struct ormap_write write = {
            .dot = {{1, 1}, i}, .stamp = i, .changes = &change, .count = 1};
        struct collection *next = NULL;
        ck_assert_int_eq(collection_write(collection, KIND_HASH, &write, &access, &next), RD_OK);
        collection_unref(collection);
        collection = next;
    }
    collection_read(collection, &access, &reader);
    ck_assert_int_eq(element_siblings_list(&reader, NULL, out), RD_OK);
    collection_unref(collection);
    arena_free(&arena);
}

static bool lies_in(struct resp_slice part, struct resp_slice all) {
    return part.data >= all.data && part.len <= all.len &&
           (size_t)(part.data - all.data) <= all.len - part.len;
}

/* Returns how many there are before the first that is refused. */
static unsigned read_all(struct resp_slice list) {
    struct element_sibling sibling;
    unsigned count = 0;
    for (size_t at = 0, before = 0; element_siblings_next(list, &at, &sibling); count++) {
        if (at <= before || at > list.len || !kind_is_collection(sibling.kind) ||
            !lies_in(sibling.name, list) || !lies_in(sibling.value, list))
            ck_abort_msg("the sibling at %zu is wrong", before);
        before = at;
    }
    return count;
}

/* `_i`: the seed. Each copy ends where its allocation does, for the sanitizer. */
START_TEST(a_damaged_list_is_read_within_its_bytes) {
    struct buf list = {0};
    struct prng prng;
    unsigned refused = 0;
    prng_seed(&prng, (uint64_t)_i);
    list_fields(&list);
    ck_assert_uint_eq(read_all(resp_slice_of(&list)), FIELDS);
    for (int round = 0; round < ROUNDS; round++) {
        const size_t len = round % 2 == 0 ? buf_len(&list) : 1 + prng_below(&prng, buf_len(&list));
        uint8_t *copy = memcpy(malloc(len), buf_data(&list), len);
        for (uint64_t i = prng_below(&prng, 4); i > 0; i--)
            copy[prng_below(&prng, len)] = (uint8_t)prng_below(&prng, round % 3 == 0 ? 9 : 256);
        refused += read_all((struct resp_slice){copy, len}) < FIELDS;
        free(copy);
    }
    ck_assert(refused > 0 && refused < ROUNDS);
    buf_free(&list);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("element_siblings");
    TCase *all = tcase_create("all");
    tcase_add_loop_test(all, a_damaged_list_is_read_within_its_bytes, 0, 4);
    suite_add_tcase(suite, all);
    return test_run(suite);
}
