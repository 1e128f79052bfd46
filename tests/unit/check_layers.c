/* replication/values/bundle_layers: a write to a long collection appends to its row. That it makes
 * the same objects as a plain write is in check_collection.c. */
#include "replication/values/bundle.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/prng.h"
#include "replication/values/row_elements.h"
#include "replication/version/hlc.h"
#include "store/row_patch.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

enum { LONG = 5000, SHORT = 6, REMOVE = -1 };

/* A copy of one hash, whose fields are numbers. */
struct hash {
    struct object object;
    struct layering layering;
    uint64_t stamp;
};

/* Gives the fields first..last-1 a value of `len` bytes, or removes them. */
static enum rd_err try_write(struct hash *hash, unsigned first, unsigned last, int len) {
    static const uint8_t value[20000] = {'v'};
    const struct actor actor = {.incarnation = 7};
    const struct dot dot = {actor, version_get(&hash->object.version, &actor) + 1};
    struct elements elements;
    struct dot used;
    enum rd_err err =
        row_elements_read(&hash->object, object_winner(&hash->object, 0), 0, 1, &elements);
    elements.kind = KIND_HASH;
    for (unsigned i = first; i < last && err == RD_OK; i++) {
        char text[16];
        const int name_len = snprintf(text, sizeof text, "%05u", i);
        const struct resp_slice name = elements_keep(&elements, text, (size_t)name_len);
        if (len == REMOVE)
            (void)elements_remove(&elements, name);
        else
            (void)elements_put(&elements, name, (struct resp_slice){value, (size_t)len}, 0);
        err = elements_error(&elements);
    }
    const struct row_change change = {.elements = &elements, .layering = hash->layering};
    hash->stamp += UINT64_C(1) << 20; /* more than a millisecond */
    if (err == RD_OK)
        err = row_elements_write(&hash->object, &change, &dot, hash->stamp, 0, &used);
    elements_free(&elements);
    return err;
}

static void write_one(struct hash *hash, unsigned field, int len) {
    MUST(try_write(hash, field, field + 1, len) == RD_OK);
}

/* Only a hash of LONG fields is long enough for layers by itself. */
static struct hash new_hash(unsigned fields) {
    struct hash hash = {.layering = {UINT64_MAX, fields == LONG ? 0 : 4096}};
    MUST(try_write(&hash, 0, fields, 3) == RD_OK);
    return hash;
}

static struct hash copy_of(const struct hash *hash) {
    struct hash copy = *hash;
    MUST(object_copy(&hash->object, &copy.object) == RD_OK);
    return copy;
}

static struct blob *row_of(const struct hash *hash) {
    return hash->object.bundle->row;
}

static struct resp_slice bytes_of(const struct blob *blob) {
    return (struct resp_slice){blob->bytes, blob->len};
}

/* The same object without layers. */
static struct object plain_of(const struct object *object) {
    struct object spread, plain;
    struct blob *row;
    MUST(object_copy_spread(object, &spread) == RD_OK);
    MUST(object_encode_blob(&spread, &row) == RD_OK);
    MUST(object_decode_blob(row, false, &plain) == RD_OK);
    blob_unref(row);
    object_free(&spread);
    return plain;
}

static void write_some(struct hash *hash, struct prng *prng, unsigned fields) {
    const unsigned first = 1 + (unsigned)prng_below(prng, fields); /* field 0 stays */
    const int len = prng_chance(prng, 1, 3) ? REMOVE : (int)prng_below(prng, 9);
    MUST(try_write(hash, first, first + 1 + prng_chance(prng, 1, 4), len) == RD_OK);
}

/* ---- what it costs --------------------------------------------------------------------------- */

START_TEST(few_writes_copy_the_row_at_any_replica) {
    struct hash hash = new_hash(LONG), replica = copy_of(&hash);
    struct prng prng;
    unsigned copies = 0, copies_of_replica = 0;
    prng_seed(&prng, 1);
    object_free(&replica.object);
    replica.object = plain_of(&hash.object);
    for (int i = 0; i < 1000; i++) {
        struct hash before = copy_of(&hash), replica_before = replica;
        write_some(&hash, &prng, LONG);
        MUST(bundle_patch(&replica_before.object, bytes_of(hash.object.bundle->delta),
                          &replica.object) == RD_OK);
        MUST(resp_slice_compare(bytes_of(row_of(&replica)), bytes_of(row_of(&hash))) == 0);
        MUST(row_of(&hash)->len <= object_bytes(&hash.object) + object_bytes(&hash.object) / 7);
        copies += row_of(&hash)->bytes != row_of(&before)->bytes;
        copies_of_replica += row_of(&replica)->bytes != row_of(&replica_before)->bytes;
        object_free(&before.object);
        object_free(&replica_before.object);
    }
    ck_assert_uint_ge(copies, 20); /* or the layers would be without end */
    ck_assert_uint_le(copies, 40);
    ck_assert_uint_eq(copies_of_replica, copies);
    object_free(&hash.object);
    object_free(&replica.object);
}
END_TEST

START_TEST(much_that_is_removed_does_not_stay_under_a_layer) {
    struct hash hash = new_hash(LONG);
    write_one(&hash, 7, 20000);
    MUST(!bundle_is_layered(hash.object.bundle));
    const uint32_t with_it = row_of(&hash)->len;
    write_one(&hash, 7, REMOVE);
    ck_assert_uint_lt(row_of(&hash)->len, with_it - 20000);
    object_free(&hash.object);
}
END_TEST

START_TEST(layers_do_not_bring_a_row_beyond_the_limit) {
    struct hash hash = new_hash(LONG);
    hash.layering.most_bytes = row_of(&hash)->len + 1000;
    unsigned layered = 0;
    for (unsigned i = 0; i < 50; i++) {
        write_one(&hash, i, 3);
        MUST(row_of(&hash)->len <= hash.layering.most_bytes);
        layered += bundle_is_layered(hash.object.bundle);
    }
    ck_assert_uint_gt(layered, 25);
    object_free(&hash.object);
}
END_TEST

/* A stack is emptied from its newest end. Each plain row has to name the newest element again. */
START_TEST(a_layer_need_not_name_the_newest_element) {
    struct hash hash = new_hash(200);
    unsigned others = 0;
    for (unsigned field = 199; field > 0; field--) {
        write_one(&hash, field, REMOVE);
        object_check(&hash.object);
        const struct sibling *winner = object_winner(&hash.object, 0);
        MUST(object_written_ms(&hash.object, winner) == hlc_wall_ms(hash.stamp));
        others += hash.object.bundle->newest_at != field - 1;
    }
    ck_assert_uint_gt(others, 150);
    object_free(&hash.object);
}
END_TEST

/* ---- shared memory --------------------------------------------------------------------------- */

/* As when a conditional write has been refused, and the next one begins at the same row. */
START_TEST(two_writes_to_one_row_leave_each_other_alone) {
    struct hash old = new_hash(LONG);
    write_one(&old, 1, 1);
    struct hash one = copy_of(&old), two = copy_of(&old);
    write_one(&one, 2, 5);
    write_one(&two, 3, REMOVE);
    MUST(row_of(&one)->bytes == row_of(&old)->bytes);
    struct hash *const all[] = {&old, &one, &two};
    for (size_t i = 0; i < 3; i++) {
        struct object again;
        struct bundle_element second;
        MUST(object_decode(row_of(all[i])->bytes, row_of(all[i])->len, &again) == RD_OK);
        bundle_at(again.bundle, 2, &second);
        ck_assert_uint_eq(second.value.len, all[i] == &one ? 5 : 3);
        ck_assert_uint_eq(again.count, all[i] == &two ? LONG - 1 : LONG);
        object_free(&again);
        object_free(&all[i]->object);
    }
}
END_TEST

START_TEST(without_memory_nothing_changes) {
    struct hash hash = new_hash(SHORT);
    bool failed = true;
    for (unsigned n = 1; failed; n++) {
        const uint64_t digest = object_digest(&hash.object);
        oom_fail_at(n);
        enum rd_err err = try_write(&hash, n, n + 1, 1);
        failed = oom_stop() != 0;
        MUST(err == RD_OK || (err == RD_ENOMEM && object_digest(&hash.object) == digest));
        object_check(&hash.object);
    }
    MUST(bundle_is_layered(hash.object.bundle));
    object_free(&hash.object);
}
END_TEST

/* ---- equal objects, other rows --------------------------------------------------------------- */

START_TEST(who_has_another_row_takes_the_next_one_whole) {
    struct hash hash = new_hash(LONG);
    struct object made;
    write_one(&hash, 1, 1);
    struct object replica = plain_of(&hash.object);
    MUST(object_equal(&replica, &hash.object) && bundle_is_layered(hash.object.bundle));
    MUST(object_digest(&replica) == object_digest(&hash.object));
    MUST(object_bytes(&replica) == object_bytes(&hash.object));
    write_one(&hash, 2, 1);
    MUST(bundle_patch(&replica, bytes_of(hash.object.bundle->delta), &made) == RD_EAGAIN);
    MUST(object_decode(row_of(&hash)->bytes, row_of(&hash)->len, &made) == RD_OK);
    MUST(object_merge(&replica, &made, NULL) == RD_OK);
    object_free(&made);
    write_one(&hash, 3, 1);
    MUST(bundle_patch(&replica, bytes_of(hash.object.bundle->delta), &made) == RD_OK);
    object_free(&made);
    object_free(&replica);
    object_free(&hash.object);
}
END_TEST

static void must_differ_alike(const struct object *old, const struct object *now) {
    struct object plain_old = plain_of(old), plain_now = plain_of(now);
    struct bundle_diff diff = {.old = old->bundle, .now = now->bundle};
    struct bundle_diff plain = {.old = plain_old.bundle, .now = plain_now.bundle};
    struct bundle_difference found, wanted;
    for (bool more = true; more;) {
        more = bundle_diff_next(&diff, &found);
        MUST(more == bundle_diff_next(&plain, &wanted));
        MUST(found.same == wanted.same && found.same_bytes == wanted.same_bytes);
        MUST(found.added_bytes == wanted.added_bytes);
        MUST(found.dropped_bytes == wanted.dropped_bytes);
        MUST(!more || resp_slice_compare(found.name, wanted.name) == 0);
    }
    object_free(&plain_old);
    object_free(&plain_now);
}

START_TEST(layers_make_no_difference) {
    struct hash hash = new_hash(40);
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (int i = 0; i < 40; i++) {
        struct hash before = copy_of(&hash);
        for (uint64_t writes = prng_below(&prng, 6); writes > 0; writes--)
            write_some(&hash, &prng, 40);
        must_differ_alike(&before.object, &hash.object);
        object_free(&before.object);
    }
    object_free(&hash.object);
}
END_TEST

/* ---- bytes ----------------------------------------------------------------------------------- */

START_TEST(keeps_its_format) {
    struct hash hash = new_hash(3);
    const uint32_t base = row_of(&hash)->len;
    write_one(&hash, 1, 1);
    const uint32_t head = (uint32_t)bundle_head(hash.object.bundle).len, element = 20;
    const uint32_t pieces[] = {0, 0, 0, 1, base + head, element, 2, 2, 0};
    const uint32_t end[] = {base, 2 * 22 + element, 3, base, UINT32_MAX};
    const uint8_t *layer = row_of(&hash)->bytes + base, *at = layer + head;
    MUST(layer[0] == BUNDLE_FORMAT && memcmp(at, "\00500001\002v", 8) == 0);
    at += element;
    for (size_t i = 0; i < 9; i++, at += 4)
        ck_assert_uint_eq(bytes_get_le32(at), pieces[i]);
    for (size_t i = 0; i < 5; i++, at += 4)
        ck_assert_uint_eq(bytes_get_le32(at), end[i]);
    ck_assert_uint_eq(bytes_get_u64(at), hash_xxh64(layer - 8, (size_t)(at - layer) + 8, 0));
    MUST(at + 8 == row_of(&hash)->bytes + row_of(&hash)->len);
    object_free(&hash.object);
}
END_TEST

enum { LAYERS = 3 };

/* A hash with so many layers; `ends`: of its base and of each. */
static struct hash layered_hash(struct prng *prng, size_t ends[LAYERS + 1]) {
    struct hash hash = new_hash(SHORT);
    ends[0] = row_of(&hash)->len;
    for (size_t i = 1; i <= LAYERS; i++) {
        write_some(&hash, prng, SHORT);
        ends[i] = row_of(&hash)->len;
        MUST(ends[i] > ends[i - 1]);
    }
    return hash;
}

START_TEST(any_damaged_byte_is_noticed) {
    struct prng prng;
    size_t ends[LAYERS + 1];
    struct object object;
    uint64_t digest;
    prng_seed(&prng, 2);
    struct hash hash = layered_hash(&prng, ends);
    uint8_t *bytes = row_of(&hash)->bytes;
    MUST(object_digest_of_row(bytes, ends[LAYERS], &digest) == RD_OK);
    MUST(digest == object_digest(&hash.object));
    for (size_t at = 0; at < ends[LAYERS] * 8; at++) {
        bytes[at / 8] ^= (uint8_t)(1u << at % 8);
        MUST(object_decode(bytes, ends[LAYERS], &object) == RD_ECORRUPT);
        MUST(object_digest_of_row(bytes, ends[LAYERS], &digest) == RD_ECORRUPT);
        bytes[at / 8] ^= (uint8_t)(1u << at % 8);
    }
    object_free(&hash.object);
}
END_TEST

/* Changes some bytes, mostly of the last layer and by little, and makes the checksums fit. */
static void forge(uint8_t *bytes, const size_t ends[LAYERS + 1], struct prng *prng) {
    for (uint64_t i = 1 + prng_below(prng, 3); i > 0; i--) {
        const size_t from = prng_chance(prng, 2, 3) ? ends[LAYERS - 1] : 0;
        const uint64_t step = prng_chance(prng, 1, 2) ? prng_below(prng, 5) - 2 : prng_u64(prng);
        bytes[from + prng_below(prng, ends[LAYERS] - from)] += (uint8_t)step;
    }
    for (size_t i = 0, from = 0; i <= LAYERS; from = ends[i++] - 8)
        bytes_put_u64(bytes + ends[i] - 8, hash_xxh64(bytes + from, ends[i] - 8 - from, 0));
}

/* What is not refused can be compared, journaled and written like any other. */
START_TEST(a_forged_row_is_refused_or_sound) {
    struct prng prng;
    size_t ends[LAYERS + 1];
    unsigned refused = 0, taken = 0;
    prng_seed(&prng, (uint64_t)_i);
    struct hash hash = layered_hash(&prng, ends);
    for (int i = 0; i < 3000; i++) {
        struct hash forged = {.layering = hash.layering, .stamp = hash.stamp};
        struct blob *row;
        MUST(blob_new(row_of(&hash)->bytes, ends[LAYERS], &row) == RD_OK);
        forge(row->bytes, ends, &prng);
        if (object_decode_blob(row, false, &forged.object) == RD_OK) {
            must_differ_alike(&hash.object, &forged.object);
            blob_unref(row_patch_make(row_of(&hash), row));
            write_some(&forged, &prng, SHORT);
            object_check(&forged.object);
            object_free(&forged.object);
            taken++;
        } else {
            refused++;
        }
        blob_unref(row);
    }
    MUST(refused > 1000 && taken > 100);
    object_free(&hash.object);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("layers");
    TCase *tcase = tcase_create("layers");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, few_writes_copy_the_row_at_any_replica);
    tcase_add_test(tcase, much_that_is_removed_does_not_stay_under_a_layer);
    tcase_add_test(tcase, layers_do_not_bring_a_row_beyond_the_limit);
    tcase_add_test(tcase, a_layer_need_not_name_the_newest_element);
    tcase_add_test(tcase, two_writes_to_one_row_leave_each_other_alone);
    tcase_add_test(tcase, without_memory_nothing_changes);
    tcase_add_test(tcase, who_has_another_row_takes_the_next_one_whole);
    tcase_add_loop_test(tcase, layers_make_no_difference, 0, test_share(10));
    tcase_add_test(tcase, keeps_its_format);
    tcase_add_test(tcase, any_damaged_byte_is_noticed);
    tcase_add_loop_test(tcase, a_forged_row_is_refused_or_sound, 0, test_share(20));
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
