/* Streams in the simulator. See feeds.h. */
#include "sim/feeds.h"

#include "replication/values/collection.h"
#include "replication/values/stream_group.h"
#include "sim/mem.h"

#define GROUP resp_slice_text("g")

bool feeds_is_order(const struct blob *order) {
    return order->len > 2 && order->bytes[0] == '~';
}

uint64_t feeds_number(struct resp_slice text) {
    uint64_t number = 0;
    for (size_t i = 0; i < text.len && text.data[i] >= '0' && text.data[i] <= '9'; i++) {
        number = number * 10 + (uint64_t)(text.data[i] - '0');
    }
    return number;
}

static struct resp_slice content(const struct element *entry) {
    struct stream_strings strings;
    struct resp_slice text = {0};
    if (!stream_strings_open(entry->value, &strings) || !stream_strings_next(&strings, &text)) {
        mem_must(RD_ECORRUPT);
    }
    return text;
}

static void say(struct rmw_output *out, struct resp_slice text) {
    mem_append(&out->reply, text.data, text.len);
    mem_append(&out->reply, ",", 1);
}

static void deliver(struct stream_group *group, struct resp_slice consumer,
                    struct rmw_output *out) {
    struct stream_pending pending = {.consumer = consumer, .deliveries = 1};
    for (int i = 0; i < FEEDS_BATCH && group_next_due(group, pending.id, &pending.id); i++) {
        say(out, content(stream_find(group->elements, pending.id)));
        group_advance(group, pending.id);
        group_put_pending(group, &pending);
    }
    group_save(group);
}

static void acknowledge(const struct stream_group *group, struct resp_slice number, bool removes,
                        struct rmw_output *out) {
    struct elements *elements = group->elements;
    struct stream_pending pending;
    for (uint32_t i = stream_first(elements); i < elements_count(elements); i++) {
        if (resp_slice_compare(content(elements_at(elements, i)), number) == 0 &&
            group_find_pending(group, stream_id_at(elements, i), &pending)) {
            say(out, pending.consumer);
            group_acknowledge(group, pending.id);
            if (removes) {
                stream_remove(elements, pending.id);
            }
            return;
        }
    }
}

enum rd_err feeds_compute(const struct rmw_input *in, struct rmw_output *out) {
    struct elements *elements = in->elements;
    const struct resp_slice number = {in->order->bytes + 2, in->order->len - 2};
    uint8_t sign = in->order->bytes[1];
    struct stream_group group;
    struct stream_id id = STREAM_NONE;
    elements->kind = KIND_STREAM;
    struct stream_state state = stream_state(elements);
    if (!group_open(elements, &state, GROUP, &group) || sign == '<') {
        group_rewind(&group, &id);
    }
    if (sign == '+' && stream_id_new(elements, state.last, in->now_ms, &id)) {
        stream_add(elements, &state, id, &number, 1);
        stream_set_state(elements, &state);
    } else if (sign == '>') {
        deliver(&group, number, out);
    } else if (sign == '<') {
        group_save(&group);
    } else {
        acknowledge(&group, number, sign == '-', out);
    }
    out->change = elements_change_count(elements) > 0 ? RMW_ELEMENTS : RMW_KEEP;
    return elements_error(elements);
}

struct feed_entry *feeds_entries(const struct object *object, uint32_t *count) {
    struct elements elements;
    struct stream_group group;
    struct stream_pending pending;
    mem_must(collection_read(object, object_winner(object, 0), 0, 0, &elements));
    const struct stream_state state = stream_state(&elements);
    bool grouped = group_open(&elements, &state, GROUP, &group);
    uint32_t first = stream_first(&elements);
    *count = stream_length(&elements);
    struct feed_entry *entries = mem_zero((*count + 1) * sizeof *entries);
    for (uint32_t i = 0; i < *count; i++) {
        struct stream_id id = stream_id_at(&elements, first + i), before = id, next;
        (void)stream_id_previous(&before);
        entries[i].number = feeds_number(content(elements_at(&elements, first + i)));
        entries[i].due =
            !grouped || (group_next_due(&group, before, &next) && stream_id_compare(next, id) == 0);
        if (group_find_pending(&group, id, &pending)) {
            entries[i].consumer = feeds_number(pending.consumer);
        }
    }
    mem_must(elements_error(&elements));
    elements_free(&elements);
    return entries;
}
