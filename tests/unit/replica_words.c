/* See replica_words.h. */
#include "tests/unit/replica_words.h"

#include <stdlib.h>
#include <string.h>

#include "tests/lib/node_rig.h" /* rig_shape only */
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

struct core core;
struct effects effects;
struct replica replica;
static size_t seen_effects; /* looked at by next_get */

void setup(void) {
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    core = (struct core){.conf = {.partitions = 16}, .effects = &effects};
    core.now = (struct instant){1000, 1700000000000000};
    core.actors.incarnation = 26; /* Z */
    prng_seed(&core.prng, 1);
    effects = (struct effects){.items = calloc(256, sizeof(struct effect)), .cap = 256};
    replica_init(&replica, &core);
    seen_effects = 0;
}

void teardown(void) {
    replica_check(&replica);
    ck_assert_uint_eq(replica.table.count, 0); /* entries go when nobody needs them */
    ck_assert_ptr_null(replica.loading);
    ck_assert_ptr_null(replica.committing);
    replica_free(&replica);
    effects_free(&effects);
}

/* ---- words ----------------------------------------------------------------------------------- */

static const struct asker nobody = {.kind = ASKER_NONE};

struct asker asker(uint64_t id) {
    return (struct asker){.kind = ASKER_REQUEST, .member = MEMBER_SELF, .id = id, .round = 1};
}

struct blob *key_of(const char *name) {
    struct blob *key;
    ck_assert_int_eq(blob_new(name, strlen(name), &key), RD_OK);
    return key;
}

void load(const char *name, uint64_t id) {
    struct asker who = asker(id);
    struct blob *key = key_of(name);
    ck_assert_int_eq(replica_load(&replica, key, &who), RD_OK);
    blob_unref(key);
    replica_check(&replica);
}

void read_key(const char *name, uint64_t id) {
    struct asker who = asker(id);
    struct blob *key = key_of(name);
    ck_assert_int_eq(replica_read(&replica, key, &who), RD_OK);
    blob_unref(key);
    replica_check(&replica);
}

/* id 0: nobody wants to know. */
void merge(const char *name, const char *text, uint64_t id) {
    struct asker who = id == 0 ? nobody : asker(id);
    struct object sent = object_of(text);
    struct blob *key = key_of(name);
    ck_assert_int_eq(replica_merge(&replica, key, &sent, &who), RD_OK);
    ck_assert(object_is_empty(&sent)); /* taken */
    blob_unref(key);
    replica_check(&replica);
}

/* The token of the next store read that was asked for; 0: none. */
uint64_t next_get(void) {
    while (seen_effects < effects.count) {
        const struct effect *effect = &effects.items[seen_effects++];
        if (effect->kind == EFF_STORE_GET)
            return effect->store_get.token;
    }
    return 0;
}

/* Ends the oldest store read: with an object, with RD_ENOTFOUND (NULL), or with `err`. */
void got(const char *text, enum rd_err err) {
    uint64_t token = next_get();
    ck_assert_uint_ne(token, 0);
    struct blob *value = NULL;
    if (err == RD_OK && text == NULL)
        err = RD_ENOTFOUND;
    if (err == RD_OK) {
        struct object object = object_of(text);
        struct buf bytes = {0};
        ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
        ck_assert_int_eq(blob_new(buf_data(&bytes), buf_len(&bytes), &value), RD_OK);
        buf_free(&bytes);
        object_free(&object);
    }
    replica_got(&replica, token, err, value);
    blob_unref(value);
    replica_check(&replica);
}

/* Flushes; returns the number of rows, and checks the last one's shape if `shape` is not NULL. */
size_t flush(uint64_t batch, const char *shape) {
    size_t first = effects.count;
    uint64_t bytes = 0;
    size_t rows = replica_flush(&replica, batch, &bytes), puts = 0;
    replica_check(&replica);
    for (size_t i = first; i < effects.count; i++) {
        const struct effect *effect = &effects.items[i];
        if (effect->kind != EFF_STORE_PUT)
            continue;
        puts++;
        if (shape == NULL)
            continue;
        struct object object;
        char text[RIG_SHAPE_BYTES];
        ck_assert_int_eq(
            object_decode(effect->store_put.value->bytes, effect->store_put.value->len, &object),
            RD_OK);
        ck_assert_str_eq(rig_shape(&object, text), shape);
        ck_assert_uint_eq(effect->store_put.new_digest, object_digest(&object));
        ck_assert_int_eq(effect->store_put.is_live, object.count > 0);
        object_free(&object);
    }
    ck_assert_uint_eq(puts, rows);
    ck_assert(!replica_dirty(&replica));
    return rows;
}

void stored(uint64_t batch, enum rd_err err) {
    replica_stored(&replica, batch, err);
    replica_check(&replica);
}

/* Takes the next answer, which must be this one. Returns its entry, to be used until the next
 * answer is taken. */
struct replica_entry *expect(enum replica_step step, uint64_t id, enum rd_err err) {
    struct replica_answer answer;
    ck_assert_msg(replica_next(&replica, &answer), "no answer for %u", (unsigned)id);
    replica_check(&replica);
    ck_assert_uint_eq(answer.asker.id, id);
    ck_assert_int_eq(answer.step, step);
    ck_assert_int_eq(answer.err, err);
    return answer.entry;
}

void expect_held(enum replica_step step, uint64_t id, const char *shape) {
    char text[RIG_SHAPE_BYTES];
    struct replica_entry *entry = expect(step, id, RD_OK);
    ck_assert_str_eq(rig_shape(replica_held(entry), text), shape);
}

void expect_uncovered(uint64_t id, uint32_t uncovered) {
    struct replica_answer answer;
    ck_assert(replica_next(&replica, &answer));
    ck_assert_uint_eq(answer.asker.id, id);
    ck_assert_int_eq(answer.step, REPLICA_STORED);
    ck_assert_int_eq(answer.err, RD_OK);
    ck_assert_uint_eq(answer.uncovered, uncovered);
}

void expect_nothing(void) {
    struct replica_answer answer;
    ck_assert(!replica_next(&replica, &answer));
    replica_check(&replica);
}

/* A coordinator's write on the entry of the answer just taken. */
void write_value(struct replica_entry *entry, const char *value, uint64_t id) {
    struct object next;
    struct context all;
    struct blob *blob;
    struct asker who = asker(id);
    const struct object *held = replica_held(entry);
    ck_assert_int_eq(object_copy(held, &next), RD_OK);
    ck_assert_int_eq(object_context(&next, &all), RD_OK);
    struct dot dot = actors_next(&core.actors, &core.prng, &next.version);
    uint64_t stamp = hlc_next(&core.hlc, core.now.wall_us);
    ck_assert_int_eq(blob_new(value, strlen(value), &blob), RD_OK);
    ck_assert_int_eq(object_write(&next, &all, &dot, stamp, blob, 0), RD_OK);
    blob_unref(blob);
    context_free(&all);
    ck_assert_int_eq(replica_replace(&replica, entry, &next, NULL, &who), RD_OK);
    ck_assert(object_is_empty(&next));
    replica_check(&replica);
}
