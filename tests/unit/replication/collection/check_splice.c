/* Splices (btree_node.h) against a node that is encoded entry by entry, and rows that a write puts
 * together against the plain encoder. Each patch must lead to its row, also without memory. */
#include <stdio.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "base/prng.h"
#include "replication/replica/new_collection.h"
#include "replication/values/patch/row_patch.h"
#include "replication/version/codec.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define MOST_ENTRIES 200
#define LONGEST 300 /* of keys and values: their lengths take one byte or two */

static struct resp_slice bytes_of(const struct blob *blob) {
    return (struct resp_slice){blob->bytes, blob->len};
}

static void must_lead(const struct blob *old, const struct blob *patch, const struct blob *now) {
    struct blob *made = NULL;
    MUST(row_patch_apply(old, bytes_of(patch), &made) == RD_OK);
    MUST(resp_slice_equal(bytes_of(made), bytes_of(now)));
    blob_unref(made);
}

/* ---- one node -------------------------------------------------------------------------------- */

struct entries {
    struct btree_entry items[MOST_ENTRIES];
    uint32_t count;
};

/* Lengths and beginnings repeat, as they do where an element is replaced. */
static void add_random(struct entries *list, struct prng *prng, const uint8_t *noise) {
    const size_t key_len = prng_chance(prng, 1, 20) ? 1 + prng_below(prng, LONGEST) : 9;
    const size_t value_len = prng_chance(prng, 1, 2) ? prng_below(prng, LONGEST / 4) : 20;
    list->items[list->count++] = (struct btree_entry){{noise + prng_below(prng, 2), key_len},
                                                      {noise + prng_below(prng, 9), value_len}};
}

static struct blob *encode_plainly(const struct entries *list) {
    static uint8_t row[BTREE_HEADER_BYTES + MOST_ENTRIES * (2 * LONGEST + 6) + sizeof(uint64_t)];
    uint8_t *const first = row + BTREE_HEADER_BYTES + (size_t)list->count * BTREE_OFFSET_BYTES;
    uint8_t *at = first;
    struct blob *blob = NULL;
    bytes_put_le32(row + 1, list->count);
    for (size_t i = 0; i < list->count; i++) {
        at = put_bytes(put_string(at, list->items[i].key), list->items[i].value);
        bytes_put_le32(row + BTREE_HEADER_BYTES + i * BTREE_OFFSET_BYTES, (uint32_t)(at - first));
    }
    at = put_word(at, hash_xxh64(row, (size_t)(at - row), 0));
    MUST(blob_new(row, (size_t)(at - row), &blob) == RD_OK);
    return blob;
}

/* Makes the same cuts in the splice and in a list. Some touch each other, or either end. */
static void cut_both(struct arena *arena, struct btree_splice *splice, const struct entries *old,
                     struct prng *prng, const uint8_t *noise, struct entries *now) {
    const uint64_t rarity = 2 + prng_below(prng, old->count + 1);
    for (uint32_t at = 0; at <= old->count; at++) {
        for (unsigned cuts = 0; cuts < 2 && prng_chance(prng, 1, rarity); cuts++) {
            const uint32_t gone = (uint32_t)least(prng_below(prng, 3), old->count - at);
            const uint32_t first = now->count;
            for (uint64_t more = prng_below(prng, 3); more > 0 && first < MOST_ENTRIES / 2; more--)
                add_random(now, prng, noise);
            MUST(btree_splice_cut(arena, splice, at, gone, &now->items[first],
                                  now->count - first) == RD_OK);
            at += gone;
        }
        if (at < old->count)
            now->items[now->count++] = old->items[at];
    }
}

/* True if it has got a patch. */
static bool try_splice(struct prng *prng, const uint8_t *noise) {
    struct entries old = {0}, now = {0};
    struct arena arena = {0};
    struct blob *written = NULL, *patch = NULL;
    for (uint64_t count = 1 + prng_below(prng, MOST_ENTRIES / 4); count > 0; count--)
        add_random(&old, prng, noise);
    struct blob *old_row = encode_plainly(&old);
    struct btree_splice splice = {.old = btree_node_of(bytes_of(old_row))};
    splice.old.row = old_row;
    btree_splice_begin(&splice, old.count);
    cut_both(&arena, &splice, &old, prng, noise, &now);
    MUST(splice.count == now.count && splice.total == now.count);
    const struct btree_entry *listed = btree_splice_list(&arena, &splice);
    for (uint32_t i = 0; i < now.count; i++)
        MUST(resp_slice_equal(listed[i].key, now.items[i].key) &&
             resp_slice_equal(listed[i].value, now.items[i].value));
    if (now.count > 0) {
        struct blob *wanted = encode_plainly(&now);
        MUST(blob_alloc(btree_splice_row_len(&splice), &written) == RD_OK);
        btree_splice_write(&splice, written->bytes);
        MUST(resp_slice_equal(bytes_of(written), bytes_of(wanted)));
        patch = btree_splice_patch(&splice, written);
        blob_unref(wanted);
    }
    const bool has_patch = patch != NULL;
    if (has_patch)
        must_lead(old_row, patch, written);
    blob_unref(patch);
    blob_unref(written);
    blob_unref(old_row);
    arena_free(&arena);
    return has_patch;
}

START_TEST(a_splice_is_the_node_of_its_entries) {
    uint8_t noise[LONGEST + 9];
    struct prng prng;
    unsigned patches = 0;
    prng_seed(&prng, (uint64_t)_i);
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (uint8_t)prng_u64(&prng);
    for (unsigned round = 0; round < 2000; round++)
        patches += try_splice(&prng, noise);
    ck_assert_uint_gt(patches, 1000);
}
END_TEST

/* ---- the row of a key ------------------------------------------------------------------------ */

#define STEPS 300

/* A sorted set, so that two trees change. Nothing is settled: its nodes come from its bases. */
struct key {
    struct object object;
    struct blob *row;
    struct prng prng;
    unsigned names;
    uint64_t now_ms;
    unsigned head_patches, node_patches;
};

static enum rd_err try_write(const struct key *key, const struct collection_change *change,
                             struct object *out, struct blob **row) {
    const struct actor actor = {1 + key->now_ms % 2, 0};
    struct dot dot = {actor, version_get(&key->object.version, &actor) + 1};
    struct collection *copy = NULL;
    *out = (struct object){0};
    enum rd_err err = object_copy(&key->object, out);
    if (err == RD_OK)
        err = object_collection(out, &copy);
    if (err == RD_OK)
        err = new_collection_write(out, copy, change, key->now_ms, key->now_ms, &dot);
    if (err == RD_OK)
        err = object_encode_row(out, row);
    collection_unref(copy);
    if (err != RD_OK)
        object_free(out);
    return err;
}

static const struct blob *find_node(const struct collection *version, uint64_t number) {
    for (; version != NULL; version = version->base)
        for (size_t i = 0; i < version->row_count; i++)
            if (version->rows[i].number == number)
                return version->rows[i].row;
    return NULL;
}

/* The decoder counts the summary of a leaf again. */
static void check_written(struct key *key, const struct object *object, const struct blob *row) {
    const struct collection *version = object->collection;
    struct blob *plain = NULL;
    struct object decoded;
    MUST(object_encode_blob(object, &plain) == RD_OK);
    MUST(resp_slice_equal(bytes_of(plain), bytes_of(row)));
    MUST(object_decode(row->bytes, row->len, &decoded) == RD_OK);
    object_free(&decoded);
    blob_unref(plain);
    if (version == NULL)
        return;
    MUST(version->bytes == row);
    if (version->patch != NULL)
        must_lead(key->row, version->patch, row);
    for (size_t i = 0; i < version->row_count; i++) {
        const struct btree_row *at = &version->rows[i];
        const struct blob *old = find_node(version->base, at->number);
        if (at->patch != NULL && row_patch_is_of(old, bytes_of(at->patch)))
            must_lead(old, at->patch, at->row);
        key->node_patches += at->patch != NULL;
    }
}

/* Each allocation fails once. What succeeds all the same has made the same row. */
static void write_without_memory(struct key *key, const struct collection_change *change,
                                 const struct blob *wanted) {
    for (unsigned n = 1, failures = 1; failures > 0; n++) {
        struct object object;
        struct blob *row = NULL;
        oom_fail_at(n);
        const enum rd_err err = try_write(key, change, &object, &row);
        failures = oom_stop();
        MUST(err == RD_OK || (err == RD_ENOMEM && failures > 0));
        if (err != RD_OK)
            continue;
        MUST(object.collection == NULL || object.collection->summary.kinds == 0 ||
             resp_slice_equal(bytes_of(row), bytes_of(wanted)));
        object_free(&object);
        blob_unref(row);
    }
}

/* The set grows, shrinks and grows again. A few members expire, so some writes follow a purge. */
static void write_something(struct key *key, unsigned step) {
    const bool puts = prng_chance(&key->prng, step * 3 / STEPS == 1 ? 1 : 7, 8);
    struct arena arena = {0};
    struct object object;
    struct blob *row = NULL;
    char name[48];
    uint8_t score[SCORE_BYTES];
    (void)snprintf(name, sizeof name, "%040u", (unsigned)prng_below(&key->prng, key->names));
    score_put(score, (double)prng_below(&key->prng, 100));
    key->now_ms++;
    const struct ormap_change one = {
        .kind = puts ? ORMAP_PUT : ORMAP_REMOVE,
        .name = element_key_new(&arena, KIND_ZSET, resp_slice_text(name)),
        .value = {score, sizeof score},
        .expires_ms = prng_chance(&key->prng, 1, 20) ? key->now_ms + 10 : 0};
    const struct collection_change change = {
        .kind = KIND_ZSET,
        .write = {.changes = &one, .count = 1},
        .access = {.shape = {key->names > 30 ? 1024 : 4096, UINT32_MAX}, .unused_id = 1}};
    MUST(try_write(key, &change, &object, &row) == RD_OK);
    check_written(key, &object, row);
    key->head_patches += object.collection != NULL && object.collection->patch != NULL;
    write_without_memory(key, &change, row);
    object_free(&key->object);
    blob_unref(key->row);
    key->object = object;
    key->row = row;
    arena_free(&arena);
}

START_TEST(a_write_makes_the_row_and_its_patches) {
    const bool has_nodes = _i % 2 == 1;
    struct key key = {.names = has_nodes ? 100 : 30};
    prng_seed(&key.prng, (uint64_t)_i);
    for (unsigned step = 0; step < STEPS; step++)
        write_something(&key, step);
    ck_assert(object_has_nodes(&key.object) == has_nodes);
    ck_assert_uint_gt(key.head_patches, STEPS / 2);
    ck_assert(has_nodes ? key.node_patches > STEPS / 2 : key.node_patches == 0);
    object_free(&key.object);
    blob_unref(key.row);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("splice");
    TCase *tcase = tcase_create("splice");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, a_splice_is_the_node_of_its_entries, 0, test_long() ? 100 : 2);
    tcase_add_loop_test(tcase, a_write_makes_the_row_and_its_patches, 0, test_long() ? 100 : 4);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
