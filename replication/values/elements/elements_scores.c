/* Keeps the order of a sorted set in step with its members. See elements_private.h. */
#include "replication/values/elements/elements_private.h"

#include "replication/values/elements/zset_member.h"

uint64_t elements_order_of_score(double score) {
    uint8_t key[SCORE_BYTES];
    return bytes_get_u64(score_key_write(score, (struct resp_slice){0}, key).data);
}

struct ordered_element elements_ranked(const struct element *element) {
    return (struct ordered_element){
        elements_order_of_score(zset_member_of(element->name, element->value).score), *element};
}

/* The two trees disagree. That of the scores is derived, so it is the one to be given up. */
enum rd_err elements_report_mismatch(const struct elements *elements) {
    const struct elements_state *state = elements->state;
    struct tree_source *source = state->collection != NULL ? state->reader->source : NULL;
    if (elements->err == RD_OK && source != NULL && source->on_damage != NULL)
        source->on_damage(source, TREE_SCORES, (struct btree_range){0});
    return RD_ECORRUPT;
}

static enum rd_err take_out(const struct elements *elements, const struct element *element) {
    struct overlay *by_score = elements->state->by_score;
    const struct ordered_element member = elements_ranked(element);
    struct overlay_slot slot;
    const enum rd_err err = overlay_find(by_score, &member, &slot);
    if (err != RD_OK)
        return err;
    return slot.is_there ? overlay_remove(by_score, &slot, &slot)
                         : elements_report_mismatch(elements);
}

static enum rd_err put_in(const struct elements *elements, const struct element *element) {
    struct overlay *by_score = elements->state->by_score;
    const struct ordered_element member = elements_ranked(element);
    struct overlay_slot slot;
    const enum rd_err err = overlay_find(by_score, &member, &slot);
    if (err != RD_OK)
        return err;
    return slot.is_there ? elements_report_mismatch(elements)
                         : overlay_put(by_score, &slot, &member);
}

void elements_move_member(struct elements *elements, const struct overlay_slot *old,
                          const struct element *now) {
    struct ordered_element was;
    if (old->is_there &&
        elements_check(elements, overlay_read(&elements->state->by_name, old, &was)))
        elements_note(elements, take_out(elements, &was.element));
    if (now != NULL)
        elements_note(elements, put_in(elements, now));
}

void elements_repeat_edit(const struct elements *elements, const struct element_edit *edit) {
    struct element_base *base = &elements->state->by_name.base;
    struct ordered_element was;
    for (uint32_t i = 0; i < edit->removed; i++)
        if (elements_check(elements, element_base_at(base, edit->rank + i, &was)))
            elements_note(elements, take_out(elements, &was.element));
    if (edit->puts)
        elements_note(elements, put_in(elements, &edit->put.element));
}
