/* sim/model: see model.h.
 *
 * A state is a row of records. The first is about the key, and has the value of a string. Each of
 * the others is an element. Equal contents have equal bytes. */
#include "sim/checks/model.h"

#include <stdlib.h>
#include <string.h>

#include "replication/collection/element/expiry.h"
#include "replication/values/elements/elements.h"
#include "sim/world/parts/mem.h"

/* The name and the value follow it. */
struct record_head {
    uint64_t expires_ms, name_bytes, value_bytes;
};

static void put_record(struct buf *state, const struct element *record) {
    const struct record_head head = {record->expires_ms, record->name.len, record->value.len};
    mem_append(state, &head, sizeof head);
    mem_append(state, record->name.data, record->name.len);
    mem_append(state, record->value.data, record->value.len);
}

/* False: there is none at `*at`. The record borrows from `state`, which may be NULL. */
static bool next_record(const struct blob *state, size_t *at, struct element *out) {
    struct record_head head;
    if (state == NULL || *at == state->len) {
        return false;
    }
    memcpy(&head, state->bytes + *at, sizeof head);
    const uint8_t *name = state->bytes + *at + sizeof head;
    *out = (struct element){.name = {name, head.name_bytes},
                            .value = {name + head.name_bytes, head.value_bytes},
                            .expires_ms = head.expires_ms};
    *at += sizeof head + head.name_bytes + head.value_bytes;
    return true;
}

static bool may_expire(const struct element *record, struct model_setting setting) {
    return expiry_passed(record->expires_ms, setting.latest_ms) &&
           !expiry_passed(record->expires_ms, setting.now_ms);
}

unsigned model_count_expiring(const struct model_key *keys, size_t count,
                              struct model_setting setting) {
    unsigned expiring = 0;
    struct element record;
    for (size_t i = 0; i < count; i++) {
        for (size_t at = 0; next_record(keys[i].state, &at, &record);) {
            expiring += may_expire(&record, setting);
        }
    }
    return expiring;
}

/* Takes the lowest bit of `*expired` if the record may expire. */
static bool has_expired(const struct element *record, struct model_setting setting,
                        uint64_t *expired) {
    if (!may_expire(record, setting)) {
        return expiry_passed(record->expires_ms, setting.now_ms);
    }
    const bool is_set = (*expired & 1) != 0;
    *expired >>= 1;
    return is_set;
}

/* Fills a place that has empty elements. These borrow from `state`. */
static void load(const struct blob *state, struct model_setting setting, uint64_t *expired,
                 struct rmw_key *place) {
    struct element key, element;
    size_t at = 0;
    if (!next_record(state, &at, &key)) {
        return;
    }
    const bool is_gone = has_expired(&key, setting, expired);
    place->elements->kind = (enum kind)key.name.data[0];
    if (place->elements->kind == KIND_STRING && !is_gone) {
        place->value = mem_blob(key.value.data, key.value.len);
    }
    while (next_record(state, &at, &element)) {
        if (!has_expired(&element, setting, expired) && !is_gone) {
            mem_must(
                elements_put(place->elements, element.name, element.value, element.expires_ms));
        }
    }
    if (place->value != NULL || elements_count(place->elements) > 0) {
        place->expires_ms = key.expires_ms;
        place->version = 1;
    }
}

/* Returns the state of the place: a new blob, or NULL. */
static struct blob *save(const struct rmw_key *place) {
    const uint32_t count = elements_count(place->elements);
    if (place->value == NULL && count == 0) {
        return NULL;
    }
    const uint8_t kind = place->value != NULL ? KIND_STRING : (uint8_t)place->elements->kind;
    struct element key = {.name = {&kind, 1}, .expires_ms = place->expires_ms};
    if (place->value != NULL) {
        key.value = (struct resp_slice){place->value->bytes, place->value->len};
    }
    struct buf bytes = {0};
    put_record(&bytes, &key);
    for (uint32_t i = 0; i < count; i++) {
        put_record(&bytes, elements_at(place->elements, i));
    }
    struct blob *state = mem_blob(buf_data(&bytes), buf_len(&bytes));
    buf_free(&bytes);
    return state;
}

struct blob *model_run(struct commands *commands, const struct op *op, struct model_key *keys,
                       size_t count, struct model_setting setting, uint64_t expired,
                       uint64_t *input_digest) {
    struct rmw_key *places = mem_zero(count * sizeof *places);
    struct elements *elements = mem_zero(count * sizeof *elements);
    for (size_t i = 0; i < count; i++) {
        const struct key_chance chance = setting.chances != NULL && i < HISTORY_NOTED_KEYS
                                             ? setting.chances[i]
                                             : (struct key_chance){.unique = op->tag};
        elements_init(&elements[i], KIND_STRING, chance.unique);
        elements[i].seeds = chance.seeds;
        elements[i].writer = 1;
        elements[i].alone = true;
        places[i] = (struct rmw_key){.key = keys[i].name, .elements = &elements[i]};
        load(keys[i].state, setting, &expired, &places[i]);
    }
    const struct rmw_input input = {
        .payload = op->order, .now_ms = setting.now_ms, .keys = places, .key_count = count};
    *input_digest = commands_input_digest(&input);
    struct blob *reply = commands_run(commands, op, &input);
    /* A key may now borrow elements from another, so none is freed before all are saved. */
    struct blob **states = mem_zero(count * sizeof(struct blob *));
    for (size_t i = 0; i < count; i++) {
        states[i] = save(&places[i]);
    }
    for (size_t i = 0; i < count; i++) {
        blob_unref(places[i].value);
        elements_free(&elements[i]);
        blob_unref(keys[i].state);
        keys[i].state = states[i];
    }
    free((void *)states);
    free(elements);
    free(places);
    return reply;
}
