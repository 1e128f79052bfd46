/* replication/adoption: what becomes of an old disk's object, and orders that come back whole. */
#include "replication/values/adoption.h"

#include "replication/values/hint.h"
#include "replication/values/object_elements.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

/* Objects as text: the letters are actors, each write is the next dot of its actor and replaces all
 * before; '-' deletes, '/' forgets all entries but those of what is there. */
static struct object made_of(const char *history) {
    struct object object = {0};
    struct blob *value;
    MUST(blob_new("v", 1, &value) == RD_OK);
    for (uint64_t stamp = 1; *history != 0; history++, stamp++) {
        struct context all;
        struct dot dot = {{(uint64_t)*history, 1}, 0};
        MUST(object_context(&object, &all) == RD_OK);
        if (*history == '-') {
            MUST(object_remove(&object, &all, stamp, NULL) == RD_OK);
        } else if (*history == '/') {
            object.version.count = 0;
            for (uint32_t i = 0; i < object.count; i++) {
                MUST(version_advance(&object.version, &object.siblings[i].dot) == RD_OK);
            }
        } else {
            dot.counter = version_get(&object.version, &dot.actor) + 1;
            MUST(object_overwrite(&object, &dot, stamp, value, 0) == RD_OK);
        }
        context_free(&all);
    }
    blob_unref(value);
    return object;
}

static const struct {
    const char *known, *old;
    enum adoption forgetful,
        remembers; /* the answers of a cluster that has forgotten, or has not */
} cases[] = {
    {"", "", ADOPTION_KNOWN, ADOPTION_KNOWN},
    {"", "a", ADOPTION_UNSURE, ADOPTION_TAKEN},
    {"", "a-", ADOPTION_KNOWN, ADOPTION_TAKEN}, /* another old disk may have the value */
    {"a", "a", ADOPTION_KNOWN, ADOPTION_KNOWN},
    {"ab", "a", ADOPTION_KNOWN, ADOPTION_KNOWN},
    {"a-", "a", ADOPTION_KNOWN, ADOPTION_KNOWN},
    {"a", "ab", ADOPTION_TAKEN, ADOPTION_TAKEN}, /* what is there is older */
    {"a", "a-", ADOPTION_TAKEN, ADOPTION_TAKEN},
    {"c", "a", ADOPTION_LATER, ADOPTION_LATER}, /* nobody knew of the old value */
    {"c-", "a", ADOPTION_LATER, ADOPTION_LATER},
    {"c", "a-", ADOPTION_KNOWN, ADOPTION_KNOWN},
    {"abc/", "a", ADOPTION_LATER, ADOPTION_LATER}, /* and if one did, its vector does not say so */
    {"abc/", "ab", ADOPTION_LATER, ADOPTION_LATER},
};

START_TEST(what_is_known_decides) {
    struct object known = made_of(cases[_i].known);
    struct adoption_args order = {.object = made_of(cases[_i].old)};
    ck_assert_int_eq(adoption_judge(&known, &order, false), cases[_i].forgetful);
    ck_assert_int_eq(adoption_judge(&known, &order, true), cases[_i].remembers);
    order.wanted = true;
    ck_assert_int_eq(adoption_judge(&known, &order, false), cases[_i].remembers);
    object_free(&known);
    object_free(&order.object);
}
END_TEST

/* One of two siblings was deleted, and the vector says nothing of it any more. */
START_TEST(a_deletion_is_known_by_its_time) {
    struct adoption_args order = {.object = made_of("a")};
    struct object other = made_of("b"), known = {0};
    MUST(object_merge(&order.object, &other, NULL) == RD_OK);
    MUST(object_copy(&other, &known) == RD_OK);
    known.deleted_stamp = 9;
    ck_assert_int_eq(adoption_judge(&known, &order, true), ADOPTION_LATER);
    object_free(&order.object);
    object_free(&other);
    object_free(&known);
}
END_TEST

/* Of a collection that was made anew old elements may be missed: who names the key gets them. */
START_TEST(a_changed_collection_is_told) {
    struct adoption_args order = {.object = made_of("a")};
    struct object known = made_of("c");
    order.object.siblings[0].kind = KIND_HASH;
    ck_assert_int_eq(adoption_judge(&known, &order, true), ADOPTION_LATER); /* a string by now */
    known.siblings[0].kind = KIND_HASH;
    ck_assert_int_eq(adoption_judge(&known, &order, true), ADOPTION_CHANGED);
    order.wanted = true;
    ck_assert_int_eq(adoption_judge(&known, &order, true), ADOPTION_TAKEN);
    object_free(&order.object);
    object_free(&known);
}
END_TEST

START_TEST(orders_come_back) {
    const struct node_id from = {{1, 2, 3}};
    struct object object = made_of("ab");
    struct hint_owed owed = {.born_ms = 7};
    struct adoption_args order;
    struct buf packed = {0};
    struct blob *row;
    bool hint = _i != 0;
    MUST(hint_owe(&owed, &from) == RD_OK);
    MUST((hint ? hint_encode_blob(&owed, &object, &row) : object_encode_blob(&object, &row)) ==
         RD_OK);
    ck_assert_int_eq(adoption_pack(&from, hint, hint, row, &packed), RD_OK);
    struct resp_slice text = resp_slice_of(&packed);
    ck_assert_int_eq(adoption_unpack(text, &order), RD_OK);
    ck_assert_int_eq(node_id_compare(&order.from, &from), 0);
    ck_assert(order.wanted == hint && object_equal(&order.object, &object));
    object_free(&order.object);
    for (; text.len > 0; text.len--) { /* cut off anywhere it is none */
        struct resp_slice less = {text.data, text.len - 1};
        MUST(adoption_unpack(less, &order) != RD_OK);
    }
    blob_unref(row);
    buf_free(&packed);
    object_free(&object);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("adoption");
    TCase *tcase = tcase_create("adoption");
    tcase_add_loop_test(tcase, what_is_known_decides, 0, sizeof cases / sizeof *cases);
    tcase_add_test(tcase, a_deletion_is_known_by_its_time);
    tcase_add_test(tcase, a_changed_collection_is_told);
    tcase_add_loop_test(tcase, orders_come_back, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
