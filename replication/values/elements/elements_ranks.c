/* The order of a sorted set, as a second overlay. See elements_ranks.h. */
#include "replication/values/elements/elements_ranks.h"

#include "replication/values/elements/elements_private.h"

#define READ_AT_ONCE 32 /* elements, on the stack */

/* Only a value can be -0, which the result of a union shows. */
static struct zset_member member_of(const struct ordered_element *at) {
    uint8_t key[SCORE_BYTES];
    if (at->element.value.len == SCORE_BYTES)
        return zset_member_of(at->element.name, at->element.value);
    bytes_put_u64(key, at->order);
    const double score = score_key_score((struct resp_slice){key, sizeof key});
    return (struct zset_member){at->element.name, isnan(score) ? 0 : score};
}

/* ---- making the order ------------------------------------------------------------------------ */

static void sort_members(const struct elements *elements) {
    struct elements_state *state = elements->state;
    const uint32_t count = overlay_count(&state->by_name);
    if (!elements_have_all(elements))
        return;
    struct ordered_element *all = arena_alloc(state->by_score->base.arena, count * sizeof *all);
    if (!elements_check(elements, all != NULL ? RD_OK : RD_ENOMEM))
        return;
    if (!elements_check(elements, overlay_read_range(&state->by_name, 0, count, all)))
        return;
    elements_mutable(elements)->effort.looks += count;
    for (uint32_t i = 0; i < count; i++)
        all[i].order = elements_order_of_score(zset_score(&all[i].element));
    ordered_elements_sort(all, count);
    state->by_score->base.array = all;
    state->by_score->base.count = count;
}

static bool has_tree_of_scores(const struct elements_state *state) {
    const struct element_base *base = &state->by_name.base;
    return base->count > 0 && base->array == NULL &&
           btree_top(&state->reader->trees[TREE_SCORES]).count == base->count;
}

/* NULL: there is no memory, which is noted. */
static struct overlay *need_order(const struct elements *elements) {
    struct elements_state *state = elements_state(elements);
    if (state->has_scores)
        return state->by_score;
    if (state->by_score == NULL)
        state->by_score = arena_calloc(state->by_name.base.arena, 1, sizeof *state->by_score);
    struct overlay *by_score = state->by_score;
    if (!elements_check(elements, by_score != NULL ? RD_OK : RD_ENOMEM))
        return NULL;
    state->has_scores = true;
    by_score->base.arena = state->by_name.base.arena;
    by_score->edits = (struct edit_list){0};
    by_score->base.array = NULL;
    by_score->base.count = 0;
    if (!has_tree_of_scores(state)) {
        sort_members(elements);
        return by_score;
    }
    by_score->base.tree = &state->reader->trees[TREE_SCORES];
    by_score->base.count = state->by_name.base.count;
    for (uint32_t i = 0; i < edit_list_sums(&state->by_name.edits).edits; i++)
        elements_repeat_edit(elements, edit_list_at(&state->by_name.edits, i));
    return by_score;
}

/* ---- ranks ----------------------------------------------------------------------------------- */

uint32_t elements_rank(const struct elements *elements, const struct zset_member *member) {
    const struct ordered_element wanted = {elements_order_of_score(member->score),
                                           {.name = member->name}};
    const uint32_t count = elements_count(elements);
    struct overlay *by_score = count > 0 ? need_order(elements) : NULL;
    struct overlay_slot slot;
    if (by_score == NULL || !elements_check(elements, overlay_find(by_score, &wanted, &slot)))
        return 0;
    return slot.index < count ? slot.index : count;
}

/* The order, if it has these `count` > 0 members in memory; else NULL. After an error the range may
 * be far too wide. */
static struct overlay *load_ranks(const struct elements *elements, uint32_t first, uint32_t count) {
    struct overlay *by_score = need_order(elements);
    if (by_score == NULL || elements->err != RD_OK)
        return NULL;
    return elements_check(elements, overlay_load(by_score, first, count)) ? by_score : NULL;
}

static bool read_rank(const struct elements *elements, struct overlay *by_score, uint32_t rank,
                      struct ordered_element *out) {
    const struct overlay_slot slot = overlay_slot_at(by_score, rank);
    elements_mutable(elements)->effort.looks++;
    return elements_check(elements, overlay_read(by_score, &slot, out));
}

void elements_copy_ranks(const struct elements *elements, uint32_t first, uint32_t count,
                         struct zset_member *out) {
    struct overlay *by_score = count > 0 ? load_ranks(elements, first, count) : NULL;
    struct ordered_element some[READ_AT_ONCE];
    for (uint32_t done = 0, run = 0; done < count; done += run) {
        run = count - done < READ_AT_ONCE ? count - done : READ_AT_ONCE;
        const bool is_read =
            by_score != NULL &&
            elements_check(elements, overlay_read_range(by_score, first + done, run, some));
        for (uint32_t i = 0; i < run; i++)
            out[done + i] =
                is_read ? member_of(&some[i]) : (struct zset_member){resp_slice_text(""), 0};
        elements_mutable(elements)->effort.looks += is_read ? run : 0;
    }
}

/* In the order of their keys, so that each leaf is visited once. */
static void remove_names(struct elements *elements, struct ordered_element *names, uint32_t count) {
    struct overlay *by_name = &elements->state->by_name;
    struct overlay_slot slot;
    ordered_elements_sort(names, count);
    for (uint32_t i = 0; i < count; i++)
        if (elements_check(elements, overlay_find(by_name, &names[i], &slot)))
            elements_note(elements, slot.is_there ? overlay_remove(by_name, &slot, &slot)
                                                  : elements_report_mismatch(elements));
}

void elements_remove_ranks(struct elements *elements, uint32_t first, uint32_t count) {
    if (count == 0 || count == elements_count(elements)) {
        elements_remove_range(elements, 0, count);
        return;
    }
    struct overlay *by_score = load_ranks(elements, first, count);
    if (by_score == NULL)
        return;
    struct ordered_element *names = malloc(count * sizeof *names), at;
    if (!elements_check(elements, names != NULL ? RD_OK : RD_ENOMEM))
        return;
    uint32_t read = 0;
    for (; read < count && read_rank(elements, by_score, first + read, &at); read++)
        names[read] = elements_key_of(elements->state, at.element.name);
    const struct overlay_slot from = overlay_slot_at(by_score, first);
    const struct overlay_slot to = overlay_slot_at(by_score, first + count - 1);
    elements_note(elements, overlay_remove(by_score, &from, &to));
    remove_names(elements, names, read);
    free(names);
}
