/* replication/values: rankings against a sorted array, also with memory that runs out; and the
 * pages of lists. */
#include "replication/values/ranking.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/prng.h"
#include "replication/values/list_pages.h"
#include "replication/values/ranks.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define NAMES 3000
#define DEPTHS 3 /* a name may be in the pages of so many depths at once */
#define ADDED 20

/* The score of each name at each depth; 0: it is not there. */
struct model {
    char names[NAMES][8];
    double scores[NAMES][DEPTHS];
    struct zset_member sorted[NAMES * DEPTHS + ADDED];
    struct rankings rankings;
    struct ranking *ranking;
};

static struct model *model_new(void) {
    struct model *model = calloc(1, sizeof *model);
    MUST(model != NULL);
    for (unsigned i = 0; i < NAMES; i++) {
        snprintf(model->names[i], sizeof model->names[i], "%04u", i);
    }
    model->ranking = rankings_find(&model->rankings, resp_slice_text("key"), true);
    MUST(model->ranking != NULL);
    return model;
}

static void model_free(struct model *model) {
    rankings_trim(&model->rankings, 0);
    MUST(model->rankings.table == NULL && model->rankings.bytes == 0);
    free(model);
}

static struct ranking_page *page_of(struct model *model, unsigned name, unsigned depth) {
    const uint64_t hash = page_hash(resp_slice_text(model->names[name]));
    return ranking_page(model->ranking, (struct page_id){KIND_ZSET, (uint8_t)depth,
                                                         hash - hash % page_width(depth)});
}

/* Fills `sorted`, checks the digest, and returns the count. */
static uint32_t sort_model(struct model *model) {
    uint32_t count = 0;
    uint64_t digest = 0;
    for (unsigned i = 0; i < NAMES * DEPTHS; i++) {
        const struct zset_member member = {resp_slice_text(model->names[i / DEPTHS]),
                                           model->scores[i / DEPTHS][i % DEPTHS]};
        if (member.score != 0) {
            model->sorted[count++] = member;
            digest += ranking_digest(&member);
        }
    }
    MUST(model->ranking->root.total == count && model->ranking->root.digest == digest);
    qsort(model->sorted, count, sizeof *model->sorted, zset_member_compare);
    return count;
}

/* Hides some members and adds others, as a command does, and compares all ranks. */
static void check_ranks(struct model *model, struct prng *prng) {
    struct zset_member got[3], *sorted = model->sorted;
    struct rank_changes changes = {0};
    struct ranks ranks = {.ranking = model->ranking, .changes = &changes};
    const uint64_t hidden_tenths = prng_below(prng, 11);
    uint32_t count = 0;
    for (uint32_t i = 0, all = sort_model(model); i < all; i++) {
        if (prng_chance(prng, hidden_tenths, 10)) {
            MUST(rank_list_add(&changes.hidden, &sorted[i]) == RD_OK);
        } else {
            sorted[count++] = sorted[i];
        }
    }
    for (uint64_t i = prng_below(prng, ADDED); i > 0; i--) {
        sorted[count] = (struct zset_member){resp_slice_text(model->names[prng_below(prng, NAMES)]),
                                             (double)prng_below(prng, 52)};
        MUST(rank_list_add(&changes.added, &sorted[count++]) == RD_OK);
    }
    qsort(sorted, count, sizeof *sorted, zset_member_compare);
    MUST(ranks_count(&ranks) == count);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t some = count - i < 3 ? count - i : 3;
        ranks_copy(&ranks, i, some, got);
        MUST(zset_member_compare(got, &sorted[i]) == 0);
        MUST(zset_member_compare(&got[some - 1], &sorted[i + some - 1]) == 0);
        MUST(ranks_before(&ranks, &sorted[i]) == zset_members_before(sorted, count, &sorted[i]));
    }
    rank_changes_free(&changes);
}

/* It grows, and then shrinks to next to nothing. Few scores make for equal members. */
START_TEST(ranks_are_those_of_a_sorted_array) {
    struct model *model = model_new();
    struct zset_member found[PAGE_MOST_DEPTH + 2];
    struct prng prng;
    prng_seed(&prng, 1);
    for (unsigned step = 0; step < 40000; step++) {
        const unsigned name = (unsigned)prng_below(&prng, NAMES), depth = step % DEPTHS;
        const struct zset_member member = {resp_slice_text(model->names[name]),
                                           1 + (double)prng_below(&prng, 50)};
        double *scores = model->scores[name];
        scores[depth] = prng_chance(&prng, step < 8000 ? 90 : 1, 100) ? member.score : 0;
        if (scores[depth] != 0) {
            MUST(ranking_put(model->ranking, page_of(model, name, depth), &member) == RD_OK);
        } else {
            ranking_remove(model->ranking, page_of(model, name, depth), member.name);
        }
        MUST(ranking_find(model->ranking, member.name, found) ==
             0u + (scores[0] != 0) + (scores[1] != 0) + (scores[2] != 0));
        if (step % 8000 == 0 || step == 39999) {
            check_ranks(model, &prng);
        }
    }
    ranking_clear(model->ranking, &model->ranking->root);
    ck_assert_uint_eq(model->ranking->list.count + model->ranking->page_bytes, 0);
    model_free(model);
}
END_TEST

/* What a filling has left undone shows in the digest, and the next one completes it. */
START_TEST(a_page_is_filled_anew) {
    struct model *model = model_new();
    struct ranking_page *root = &model->ranking->root;
    struct zset_member members[600];
    struct prng prng;
    prng_seed(&prng, 2);
    for (unsigned round = 0; round < 20; round++) {
        uint32_t count = 0;
        uint64_t digest = 0;
        for (unsigned i = 0; i < 600; i++) {
            model->scores[i][0] = (double)prng_below(&prng, 3);
            members[count] =
                (struct zset_member){resp_slice_text(model->names[i]), model->scores[i][0]};
            digest += members[count].score != 0 ? ranking_digest(&members[count++]) : 0;
        }
        oom_fail_at(1 + round * round);
        enum rd_err err = ranking_fill(model->ranking, root, members, count, count);
        MUST(err == (oom_stop() ? RD_ENOMEM : RD_OK) && (err == RD_OK) == (root->digest == digest));
        const uint32_t some = count - root->count < 5 ? count : root->count + 5;
        MUST(ranking_fill(model->ranking, root, members, count, 5) == RD_OK && root->count == some);
        MUST(ranking_fill(model->ranking, root, members, count, count) == RD_OK);
        check_ranks(model, &prng);
    }
    model_free(model);
}
END_TEST

START_TEST(the_ranking_used_longest_ago_goes_first) {
    struct rankings rankings = {0};
    const struct resp_slice a = resp_slice_text("a"), b = resp_slice_text("b");
    ck_assert_ptr_null(rankings_find(&rankings, a, false));
    const struct ranking *first = rankings_find(&rankings, a, true);
    ck_assert_ptr_nonnull(rankings_find(&rankings, b, true));
    ck_assert_ptr_eq(rankings_find(&rankings, a, false), first);
    rankings_trim(&rankings, rankings.bytes - 1);
    ck_assert_ptr_null(rankings_find(&rankings, b, false));
    ck_assert_ptr_eq(rankings_find(&rankings, a, false), first);
    rankings_drop(&rankings, a);
    ck_assert_uint_eq(rankings.bytes, 0);
}
END_TEST

/* ---- lists ----------------------------------------------------------------------------------- */

static uint64_t place_of(int64_t number) {
    uint8_t room[POSITION_PART_BYTES], other[POSITION_PART_BYTES];
    const struct resp_slice name = {room, position_least(number, room)};
    struct page_id leaf = {KIND_LIST, 0, list_pages_place(name)};
    while (!list_pages_is_leaf(leaf)) {
        leaf.depth++;
    }
    MUST(leaf.depth <= PAGE_MOST_DEPTH && leaf.first % page_width(leaf.depth) == 0);
    MUST(resp_slice_compare(list_pages_bound(leaf.first, other), name) <= 0);
    MUST(resp_slice_compare(list_pages_bound(leaf.first + page_width(leaf.depth), other), name) >
         0);
    return leaf.first;
}

/* The places are part of the data format. */
START_TEST(leaves_are_in_the_order_of_positions) {
    for (int64_t number = -70000; number < 70000; number += 3) {
        MUST(place_of(number) <= place_of(number + 3));
    }
    for (int64_t number = 1; number < INT64_MAX / 2; number += number / 3 + 1) {
        MUST(place_of(-number - number / 3) <= place_of(-number));
        MUST(place_of(number) <= place_of(number + number / 3));
    }
    ck_assert_uint_eq(place_of(INT64_MIN), 0);
    ck_assert_uint_eq(place_of(-1), 0x7f0000000000);
    ck_assert_uint_eq(place_of(0), 0x800000000000);
    ck_assert_uint_eq(place_of(1000000), 0xbe31 * page_width(4));
    ck_assert_uint_eq(place_of(INT64_MAX), page_width(0) - 1);
    ck_assert_uint_eq(list_pages_place(resp_slice_text("no position")), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("ranking");
    TCase *tcase = tcase_create("ranking");
    tcase_add_test(tcase, ranks_are_those_of_a_sorted_array);
    tcase_add_test(tcase, a_page_is_filled_anew);
    tcase_add_test(tcase, the_ranking_used_longest_ago_goes_first);
    tcase_add_test(tcase, leaves_are_in_the_order_of_positions);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
