/* sim/bags: see bags.h. */
#include "sim/bags.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/collection.h"
#include "replication/values/position.h"
#include "replication/values/ranks.h"
#include "replication/values/score.h"
#include "sim/mem.h"

struct blob *bags_key(uint32_t i) {
    char key[32];
    int len = snprintf(key, sizeof key, "bag%u", i);
    return mem_blob(key, (size_t)len);
}

enum kind bags_kind(uint32_t i) {
    return (enum kind)(KIND_HASH + i);
}

bool bags_is_order(const struct blob *order) {
    return order->len > 1 && order->bytes[0] == '*';
}

/* Lists a value that goes; of a set's element the name is all there is. */
static void say(struct rmw_output *out, const struct element *element) {
    if (element != NULL) {
        struct resp_slice text = element->value.len > 0 ? element->value : element->name;
        mem_append(&out->reply, text.data, text.len);
        mem_append(&out->reply, ",", 1);
    }
}

static void put(struct elements *elements, struct resp_slice edit, struct rmw_output *out) {
    const uint8_t *sign = memchr(edit.data, '=', edit.len);
    size_t name = sign == NULL ? edit.len : (size_t)(sign - edit.data);
    size_t value = sign == NULL ? edit.len : name + 1;
    say(out, elements_find(elements, (struct resp_slice){edit.data, name}));
    (void)elements_put(elements, (struct resp_slice){edit.data, name},
                       (struct resp_slice){edit.data + value, edit.len - value}, 0);
}

static void push(struct elements *elements, struct resp_slice edit) {
    struct resp_slice after = {0}, before = {0};
    uint32_t count = elements_count(elements);
    uint8_t name[200];
    if (count > 0 && !elements_have_range(elements, edit.data[0] == '>' ? count - 1 : 0, 1)) {
        return;
    }
    if (count > 0 && edit.data[0] == '>') {
        after = elements_at(elements, count - 1)->name;
    } else if (count > 0) {
        before = elements_at(elements, 0)->name;
    }
    if (after.len + before.len + POSITION_PART_BYTES > sizeof name) {
        mem_must(RD_ETOOBIG);
    }
    size_t len = position_between(after, before, elements->unique, name);
    (void)elements_put(elements, elements_keep(elements, name, len),
                       (struct resp_slice){edit.data + 1, edit.len - 1}, 0);
}

static void drop(struct elements *elements, struct resp_slice name, struct rmw_output *out) {
    say(out, elements_find(elements, name));
    (void)elements_remove(elements, name);
}

static void increment(struct elements *elements, struct resp_slice name) {
    const struct element *old = elements_find(elements, name);
    const struct increment one = increment_whole(1);
    const uint8_t digit = (uint8_t)((old != NULL ? old->value.data[0] : '0') + 1);
    (void)elements_increment(elements, name, elements_keep(elements, &digit, 1), 0, &one);
}

static void say_all(const struct elements *elements, struct rmw_output *out) {
    for (uint32_t i = 0; i < elements_count(elements); i++) {
        say(out, elements_at(elements, i));
    }
}

/* False: it is no sorted set with pages, or its order is not at hand. */
static bool have_ranks(const struct elements *elements, struct ranks *out) {
    return elements->source != NULL && elements->source->rank != NULL &&
           elements_have_ranks(elements, out);
}

/* The members of a sorted set by score, to be freed. None, if its order is not at hand. */
static struct zset_member *in_order(const struct elements *elements, uint32_t *count) {
    struct ranks ranks;
    bool ranked = have_ranks(elements, &ranks);
    *count = ranked ? ranks_count(&ranks) : elements->source == NULL ? elements_count(elements) : 0;
    struct zset_member *members = mem_zero(*count * sizeof *members);
    if (ranked) {
        ranks_copy(&ranks, 0, *count, members);
        return members;
    }
    for (uint32_t i = 0; i < *count; i++) {
        const struct element *element = elements_at(elements, i);
        members[i] = zset_member_of(element->name, element->value);
    }
    qsort(members, *count, sizeof *members, zset_member_compare);
    return members;
}

static void say_in_order(const struct elements *elements, struct rmw_output *out) {
    uint32_t count = elements_count(elements);
    if (elements->kind == KIND_LIST) {
        if (elements_have_range(elements, 0, count)) {
            say_all(elements, out);
        }
        return;
    }
    struct zset_member *members = in_order(elements, &count);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t score[SCORE_BYTES];
        score_put(score, members[i].score);
        say(out, &(struct element){.value = {score, sizeof score}});
    }
    free(members);
}

static void check_end(const struct elements *elements, bool last, struct rmw_output *out) {
    struct ranks ranks;
    struct zset_member member;
    if (!have_ranks(elements, &ranks) || ranks_count(&ranks) == 0) {
        return;
    }
    ranks_copy(&ranks, last ? ranks_count(&ranks) - 1 : 0, 1, &member);
    if (ranks_is_doubled(&ranks, member.name)) {
        return;
    }
    const struct element *element = elements_find(elements, member.name);
    if (element == NULL || zset_member_of(element->name, element->value).score != member.score) {
        mem_printf(&out->reply, BAGS_WRONG);
    }
}

static void edit_one(const struct rmw_input *in, struct resp_slice edit, struct rmw_output *out) {
    switch (edit.data[0]) {
    case '-':
        drop(in->elements, (struct resp_slice){edit.data + 1, edit.len - 1}, out);
        return;
    case '+':
        increment(in->elements, (struct resp_slice){edit.data + 1, edit.len - 1});
        return;
    case '$':
        (void)elements_put(in->elements, (struct resp_slice){edit.data + 1, edit.len - 1},
                           resp_slice_text("1"), UINT64_C(9000000000000000));
        return;
    case '#':
        mem_printf(&out->reply, "%u", elements_count(in->elements));
        return;
    case '?':
    case '~':
        say_all(in->elements, out);
        in->elements->examined |= edit.data[0] == '?';
        if (edit.data[0] == '~') {
            elements_clear(in->elements);
        }
        return;
    case '&':
        out->busy_us = 200000;
        return;
    case '^':
        say_in_order(in->elements, out);
        return;
    case '%':
        check_end(in->elements, false, out);
        check_end(in->elements, true, out);
        return;
    case '!':
        if (elements_count(in->elements) > 0 && elements_have_range(in->elements, 0, 1)) {
            drop(in->elements, elements_at(in->elements, 0)->name, out);
        }
        return;
    case '<':
    case '>':
        push(in->elements, edit);
        return;
    case '@':
        out->expires_ms = 0;
        for (size_t i = 1; i < edit.len; i++) {
            out->expires_ms = out->expires_ms * 10 + edit.data[i] - '0';
        }
        return;
    default:
        put(in->elements, edit, out);
    }
}

enum rd_err bags_compute(const struct rmw_input *in, struct rmw_output *out) {
    struct elements *elements = in->elements;
    enum kind kind = (enum kind)(in->order->bytes[1] - '0');
    bool was_there = elements_count(elements) > 0;
    if (in->value != NULL || (was_there && elements->kind != kind)) {
        mem_append(&out->reply, "WRONGTYPE", 9);
        return RD_OK;
    }
    elements->kind = kind;
    out->expires_ms = in->expires_ms;
    out->only_reads = true;
    for (size_t at = 2; at < in->order->len;) {
        const uint8_t *edit = in->order->bytes + at;
        const uint8_t *space = memchr(edit, ' ', in->order->len - at);
        size_t len = space == NULL ? in->order->len - at : (size_t)(space - edit);
        if (edit[0] == '/') {
            return RD_ETOOLARGE;
        }
        out->only_reads &= strchr("?#^%&", edit[0]) != NULL;
        edit_one(in, (struct resp_slice){edit, len}, out);
        at += len + 1;
    }
    bool changed = elements_have_changed(elements) || out->expires_ms != in->expires_ms;
    out->change = changed && (was_there || elements_count(elements) > 0) ? RMW_ELEMENTS : RMW_KEEP;
    return elements_error(elements);
}

struct resp_slice bags_element(void *arg, const struct blob *order) {
    (void)arg;
    if (!bags_is_order(order) || order->len < 3 || strchr("#?~^%!<>@", order->bytes[2]) != NULL) {
        return (struct resp_slice){0};
    }
    const size_t first = strchr("-+$", order->bytes[2]) != NULL ? 3 : 2;
    size_t end = first;
    while (end < order->len && order->bytes[end] != '=' && order->bytes[end] != ' ') {
        end++;
    }
    return (struct resp_slice){order->bytes + first, end - first};
}

void bags_text(const struct object *object, uint64_t wall_ms, struct buf *out) {
    const struct sibling *winner = object_winner(object, wall_ms);
    struct elements elements;
    mem_must(collection_read(object, winner, wall_ms, 0, &elements));
    if (winner != NULL && winner->kind == KIND_STRING) {
        mem_append(out, winner->value->bytes, winner->value->len);
    }
    for (uint32_t i = 0; i < elements_count(&elements); i++) {
        const struct element *at = elements_at(&elements, i);
        mem_append(out, " ", i > 0);
        if (elements.kind != KIND_LIST) {
            mem_append(out, at->name.data, at->name.len);
            mem_append(out, "=", elements.kind != KIND_SET);
        }
        mem_append(out, at->value.data, at->value.len);
    }
    elements_free(&elements);
}
