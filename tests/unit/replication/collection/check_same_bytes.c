/* Random writes must make the rows, patches and digests that release 0.10.0 makes of them. A
 * follower of that release applies our patches to its own rows, and repair compares our digests.
 *
 * The expected fingerprints come from this file, compiled with the sources of that release. How a
 * large collection is cut into nodes is each replica's own business, so only its digests count. */
#include <stdio.h>

#include "base/hash.h"
#include "base/prng.h"
#include "replication/replica/new_collection.h"
#include "replication/values/elements_tree.h"
#include "replication/values/stream/stream.h"
#include "replication/version/bytes.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

enum { WRITES = 600, FEW = 12, MANY = 400, LONGEST_VALUE = 160, MOST_COMMANDS = 4 };

#define FIRST_MS UINT64_C(1800000000000)
#define MIDDLE (UINT64_C(1) << 40) /* the position of a list's first element */

static const struct history {
    enum kind kind;
    uint32_t most_elements;
    uint64_t fingerprint;
} histories[] = {
    {KIND_HASH, FEW, 0x541f2b2616dc739d},   {KIND_HASH, MANY, 0x77500259f8382272},
    {KIND_SET, FEW, 0xb65130e7d973d7a1},    {KIND_SET, MANY, 0x0d8c025a12ed2c4a},
    {KIND_ZSET, FEW, 0xd8930e63d2f5e1b6},   {KIND_ZSET, MANY, 0x4138f44b3100025e},
    {KIND_LIST, FEW, 0xd6513cf44c3284cc},   {KIND_LIST, MANY, 0xff9f74ea7f1160fc},
    {KIND_STREAM, FEW, 0x522c6abf7f646e75}, {KIND_STREAM, MANY, 0x3de70936dea5fad6},
};

struct key {
    const struct history *history;
    struct object object;
    struct prng prng;
    uint64_t now_ms, lowest, highest; /* the last two: positions that a list has used */
    uint64_t fingerprint;
    unsigned patches, trees; /* how many writes have made one */
};

/* ---- commands -------------------------------------------------------------------------------- */

static struct resp_slice draw_value(struct key *key, struct elements *elements) {
    uint8_t bytes[LONGEST_VALUE];
    if (key->history->kind == KIND_SET)
        return resp_slice_text("");
    if (key->history->kind == KIND_ZSET) {
        score_put(bytes, (double)prng_below(&key->prng, 1000));
        return elements_keep(elements, bytes, SCORE_BYTES);
    }
    memset(bytes, (int)prng_below(&key->prng, 256), sizeof bytes);
    return elements_keep(elements, bytes, prng_below(&key->prng, sizeof bytes));
}

static void change_by_name(struct key *key, struct elements *elements) {
    char text[32];
    const unsigned number = (unsigned)prng_below(&key->prng, key->history->most_elements);
    const int len = snprintf(text, sizeof text, "%024u", number);
    const struct resp_slice name = elements_keep(elements, text, (size_t)len);
    const bool expires = key->history->kind == KIND_HASH && prng_chance(&key->prng, 1, 30);
    if (prng_chance(&key->prng, 1, 4))
        (void)elements_remove(elements, name);
    else
        (void)elements_put(elements, name, draw_value(key, elements),
                           expires ? key->now_ms + 20 : 0);
}

static void push_or_pop(struct key *key, struct elements *elements) {
    const uint32_t count = elements_count(elements);
    const bool is_left = prng_chance(&key->prng, 1, 2);
    uint8_t name[sizeof(uint64_t)];
    if (count == key->history->most_elements || (count > 0 && prng_chance(&key->prng, 1, 3))) {
        elements_remove_range(elements, is_left ? 0 : count - 1, 1);
        return;
    }
    bytes_put_u64(name, is_left ? --key->lowest : ++key->highest);
    const struct resp_slice value = draw_value(key, elements);
    (void)elements_put(elements, elements_keep(elements, name, sizeof name), value, 0);
}

static void add_and_trim(struct key *key, struct elements *elements) {
    const struct resp_slice strings[] = {resp_slice_text("field"), draw_value(key, elements)};
    struct stream_state state = stream_state(elements);
    struct stream_id id;
    MUST(stream_id_new(elements, state.last, key->now_ms, &id));
    stream_add(elements, &state, id, strings, 2);
    stream_set_state(elements, &state);
    if (stream_length(elements) > key->history->most_elements)
        elements_remove_range(elements, stream_first(elements),
                              1 + (uint32_t)prng_below(&key->prng, 3));
}

static void run_commands(struct key *key, struct elements *elements) {
    elements->kind = key->history->kind;
    for (uint64_t left = 1 + prng_below(&key->prng, MOST_COMMANDS); left > 0; left--) {
        if (elements->kind == KIND_STREAM)
            add_and_trim(key, elements);
        else if (elements->kind == KIND_LIST)
            push_or_pop(key, elements);
        else
            change_by_name(key, elements);
    }
    MUST(elements_error(elements) == RD_OK);
}

/* ---- writes ---------------------------------------------------------------------------------- */

static void add_to_fingerprint(struct key *key, const struct blob *bytes) {
    if (bytes != NULL)
        key->fingerprint = hash_xxh64(bytes->bytes, bytes->len, key->fingerprint);
}

static void note_version(struct key *key) {
    const struct collection *version = key->object.collection;
    struct blob *row = NULL;
    uint8_t digest[sizeof(uint64_t)];
    MUST(object_encode_row(&key->object, &row) == RD_OK);
    bytes_put_u64(digest, object_digest(&key->object));
    key->fingerprint = hash_xxh64(digest, sizeof digest, key->fingerprint);
    key->trees += collection_has_nodes(version);
    if (key->trees == 0 && version != NULL) {
        add_to_fingerprint(key, row);
        add_to_fingerprint(key, version->patch);
        key->patches += version->patch != NULL;
    }
    blob_unref(row);
}

/* Nothing is settled: the nodes of a version come from its bases. */
static void write_something(struct key *key) {
    const struct actor actor = {1 + prng_below(&key->prng, 2), 0};
    struct dot dot = {actor, version_get(&key->object.version, &actor) + 1};
    struct collection_change change = {
        .kind = key->history->kind,
        .access = {.shape = {COLLECTION_NODE_BYTES, UINT32_MAX}, .unused_id = 1}};
    struct ormap_change *changes = NULL;
    struct collection *copy = NULL;
    struct elements elements;
    struct arena arena = {0};
    key->now_ms++;
    MUST(elements_open(&key->object, &change.access, key->now_ms, key->now_ms, &elements) == RD_OK);
    elements.writer = actor.incarnation;
    run_commands(key, &elements);
    MUST(elements_list_changes(&elements, &arena, &changes, &change.write.count) == RD_OK);
    change.write.changes = changes;
    MUST(object_collection(&key->object, &copy) == RD_OK);
    MUST(new_collection_write(&key->object, copy, &change, key->now_ms, key->now_ms, &dot) ==
         RD_OK);
    collection_unref(copy);
    elements_free(&elements);
    arena_free(&arena);
    note_version(key);
}

START_TEST(writes_make_what_the_last_release_makes) {
    struct key key = {
        .history = &histories[_i], .now_ms = FIRST_MS, .lowest = MIDDLE, .highest = MIDDLE};
    prng_seed(&key.prng, (uint64_t)_i);
    for (unsigned i = 0; i < WRITES; i++)
        write_something(&key);
    object_free(&key.object);
    if (key.history->most_elements == FEW)
        ck_assert(key.trees == 0 && key.patches > WRITES / 2);
    else
        ck_assert_uint_gt(key.trees, WRITES / 2);
    ck_assert_uint_eq(key.fingerprint, key.history->fingerprint);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("same bytes");
    TCase *tcase = tcase_create("same bytes");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, writes_make_what_the_last_release_makes, 0,
                        sizeof histories / sizeof *histories);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
