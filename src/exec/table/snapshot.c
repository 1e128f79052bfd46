/* Snapshots and changes; see snapshot.h.
 *
 * Both are a record for each key, packed like the arguments of a command: the key, its facts, its
 * string, an increment, and its elements. Those are records too: name, facts, value, increment. A
 * snapshot has all elements, changes have those that were put or removed. */
#include "exec/table/snapshot.h"

#include <stdlib.h>

#include "base/hash.h"
#include "exec/table/transaction.h"
#include "exec/types/value.h"
#include "replication/values/elements_tree.h"
#include "replication/values/stream/stream.h"
#include "replication/version/bytes.h"

enum { PART_NAME, PART_FACTS, PART_VALUE, PART_INCREMENT, PART_ELEMENTS, KEY_PARTS };
#define ELEMENT_PARTS PART_ELEMENTS

/* Where the facts of a record stand. Those of an element end behind the flags. */
enum {
    AT_EXPIRES = 0,
    AT_FLAGS = 8,
    AT_KIND,
    AT_VERSION,
    AT_USED = 18,
    AT_FREQUENCY = 26,
    KEY_FACTS
};
#define ELEMENT_FACTS AT_KIND

enum {
    HAS_VALUE = 1,
    IS_CHANGED = 2,
    IS_REPLACED = 4,
    HAS_FREQUENCY = 8,
    HAS_TREES = 16, /* always set with elements: release 0.3.0 looks for it */
    HAS_GAPS = 32
};

#define INCREMENT_BYTES (2 + AMOUNT_MAX_BYTES + 1) /* the last is there if it `sets_expiry` */

/* A script that has made a change before it was given up will most likely make many more. */
#define CHANGE_COST 1024

struct snapshot_source {
    struct elements elements;
    uint64_t version; /* as it was loaded */
};

/* ---- writing --------------------------------------------------------------------------------- */

static struct resp_slice put_increment(const struct increment *increment,
                                       uint8_t room[INCREMENT_BYTES]) {
    if (increment == NULL) {
        return (struct resp_slice){0};
    }
    room[0] = increment->adds;
    room[1] = (uint8_t)increment->from;
    const size_t len = 2 + amount_write(&increment->step, room + 2);
    room[len] = 1;
    return (struct resp_slice){room, len + increment->sets_expiry};
}

static enum rd_err put_record(struct buf *out, const struct resp_slice *parts, size_t count) {
    return buf_len(out) + value_args_bytes(parts, count) > TRANSACTION_MOST_REPLY
               ? RD_ETOOLARGE
               : value_add_args(out, parts, count);
}

static enum rd_err put_element(const struct element *element, bool has_value, struct buf *out) {
    uint8_t facts[ELEMENT_FACTS], room[INCREMENT_BYTES];
    struct resp_slice parts[ELEMENT_PARTS] = {element->name, {facts, sizeof facts}};
    bytes_put_u64(facts + AT_EXPIRES, has_value ? element->expires_ms : 0);
    facts[AT_FLAGS] = has_value ? HAS_VALUE : 0;
    if (has_value) {
        parts[PART_VALUE] = element->value;
        parts[PART_INCREMENT] = put_increment(element->increment, room);
    }
    return put_record(out, parts, ELEMENT_PARTS);
}

/* A consumer group must not deliver an entry that is behind a gap, and the copy cannot tell. */
static enum rd_err put_all(const struct elements *elements, struct buf *out) {
    const uint32_t count = elements_have_all(elements) ? elements_count(elements) : 0;
    const uint32_t first_entry = elements->kind == KIND_STREAM ? stream_first(elements) : count;
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < count && err == RD_OK; i++) {
        if (i < first_entry || !elements_is_behind_gap(elements, i)) {
            struct element element = *elements_at(elements, i);
            element.increment = NULL;
            err = put_element(&element, true, out);
        }
    }
    return err;
}

/* Elements that were loaded have no removals of ranges. */
static enum rd_err put_changes(const struct elements *elements, struct buf *out) {
    struct arena arena = {0};
    struct ormap_change *changes = NULL;
    size_t count = 0;
    enum rd_err err = elements_list_changes(elements, &arena, &changes, &count);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        const struct element change = {.name = element_key_name(changes[i].name),
                                       .value = changes[i].value,
                                       .expires_ms = changes[i].expires_ms,
                                       .increment = changes[i].increment};
        err = put_element(&change, changes[i].kind != ORMAP_REMOVE, out);
    }
    arena_free(&arena);
    return err;
}

static enum rd_err put_elements(const struct elements *elements, bool changes, struct buf *out) {
    const enum rd_err err = changes ? put_changes(elements, out) : put_all(elements, out);
    return elements_error(elements) != RD_OK ? elements_error(elements) : err;
}

static enum rd_err put_place(const struct rmw_place *place, uint64_t version, bool changes,
                             struct buf *out) {
    const struct elements *elements = place->elements;
    uint8_t facts[KEY_FACTS], room[INCREMENT_BYTES];
    struct resp_slice parts[KEY_PARTS] = {place->key, {facts, sizeof facts}};
    struct buf packed = {0};
    bool has_value = place->value != NULL && (!changes || place->changed);
    bytes_put_u64(facts + AT_EXPIRES, place->expires_ms);
    facts[AT_FLAGS] = (uint8_t)((has_value ? HAS_VALUE : 0) | (place->changed ? IS_CHANGED : 0) |
                                (elements != NULL && elements->replaced ? IS_REPLACED : 0) |
                                (elements != NULL ? HAS_TREES : 0) |
                                (elements != NULL && elements->has_gaps ? HAS_GAPS : 0) |
                                (place->use.has_frequency ? HAS_FREQUENCY : 0));
    facts[AT_KIND] = (uint8_t)(elements != NULL ? elements->kind : KIND_STRING);
    bytes_put_u64(facts + AT_VERSION, version);
    bytes_put_u64(facts + AT_USED, place->use.used_ms);
    facts[AT_FREQUENCY] = place->use.frequency;
    if (has_value) {
        parts[PART_VALUE] = (struct resp_slice){place->value->bytes, place->value->len};
    }
    parts[PART_INCREMENT] = put_increment(&place->increment, room);
    enum rd_err err = elements != NULL ? put_elements(elements, changes, &packed) : RD_OK;
    parts[PART_ELEMENTS] = resp_slice_of(&packed);
    err = err != RD_OK ? err : put_record(out, parts, KEY_PARTS);
    buf_free(&packed);
    return err;
}

uint64_t snapshot_cost(const struct rmw_place *place) {
    if (place->elements == NULL) {
        return 0;
    }
    const struct collection *collection = elements_collection(place->elements);
    return (collection != NULL ? collection_node_bytes(collection) : 0) +
           (uint64_t)CHANGE_COST * elements_change_count(place->elements);
}

enum rd_err snapshot_take(const struct rmw_place *places, size_t count, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = put_place(&places[i], places[i].version, false, out);
    }
    return err;
}

enum rd_err snapshot_changes(const struct snapshot *snapshot, struct buf *out) {
    enum rd_err err = RD_OK;
    bool any = false;
    for (size_t i = 0; i < snapshot->count; i++) {
        any = any || snapshot->places[i].changed;
    }
    for (size_t i = 0; any && i < snapshot->count && err == RD_OK; i++) {
        err = put_place(&snapshot->places[i], snapshot->from[i].version, true, out);
    }
    return err;
}

/* ---- reading --------------------------------------------------------------------------------- */

struct record {
    struct resp_slice name, value, elements;
    const uint8_t *facts;
    struct increment increment;
};

static bool take_increment(struct resp_slice bytes, struct increment *out) {
    size_t at = 2;
    if (bytes.len == 0) {
        return true;
    }
    if (bytes.len < at || bytes.data[1] > INCREMENT_FROM_NOTHING) {
        return false;
    }
    out->adds = bytes.data[0] != 0;
    out->from = (enum increment_from)bytes.data[1];
    const bool is_read = amount_read(bytes, &at, &out->step) == RD_OK;
    out->sets_expiry = is_read && at < bytes.len;
    return is_read;
}

/* Takes the record of a key, or of an element, and moves *at behind it. */
static enum rd_err take_record(struct resp_slice bytes, size_t *at, bool of_key,
                               struct record *out) {
    struct resp_slice *parts;
    size_t count;
    *out = (struct record){0};
    enum rd_err err = value_take_args(bytes, at, &parts, &count);
    if (err != RD_OK) {
        return err;
    }
    bool right = count == (of_key ? KEY_PARTS : ELEMENT_PARTS) &&
                 parts[PART_FACTS].len == (of_key ? KEY_FACTS : ELEMENT_FACTS) &&
                 take_increment(parts[PART_INCREMENT], &out->increment);
    if (right) {
        out->name = parts[PART_NAME];
        out->facts = parts[PART_FACTS].data;
        out->value = parts[PART_VALUE];
    }
    if (right && of_key) {
        out->elements = parts[PART_ELEMENTS];
        right = out->facts[AT_KIND] == KIND_STRING || kind_is_collection(out->facts[AT_KIND]);
        bool is_string = out->facts[AT_KIND] == KIND_STRING || (out->facts[AT_FLAGS] & HAS_VALUE);
        right = right && (!is_string || out->elements.len == 0);
    }
    free(parts);
    return right ? RD_OK : RD_EREFUSED;
}

static enum rd_err take_elements(struct resp_slice bytes, bool changes, struct elements *to) {
    struct record one;
    for (size_t at = 0; at < bytes.len;) {
        enum rd_err err = take_record(bytes, &at, false, &one);
        if (err != RD_OK) {
            return err;
        }
        uint64_t expires_ms = bytes_get_u64(one.facts + AT_EXPIRES);
        if (!changes && elements_find(to, one.name) != NULL) {
            return RD_EREFUSED;
        }
        if (!changes) {
            (void)elements_put(to, one.name, one.value, expires_ms);
        } else if ((one.facts[AT_FLAGS] & HAS_VALUE) != 0) {
            (void)elements_increment(to, one.name, one.value, expires_ms, &one.increment);
        } else {
            (void)elements_remove(to, one.name);
        }
    }
    return elements_error(to);
}

/* True if the changes in `record` leave the place's string as it is, but for its expiry. */
static bool keeps_value(const struct record *record, const struct rmw_place *place) {
    return (record->facts[AT_FLAGS] & HAS_VALUE) != 0 && place->value != NULL &&
           !record->increment.adds && record->increment.from == INCREMENT_FROM_READ &&
           resp_slice_equal(record->value,
                            (struct resp_slice){place->value->bytes, place->value->len});
}

static enum rd_err take_place(const struct record *record, bool changes, struct rmw_place *place) {
    const uint8_t flags = record->facts[AT_FLAGS];
    place->expires_ms = bytes_get_u64(record->facts + AT_EXPIRES);
    place->use = (struct key_use){.used_ms = bytes_get_u64(record->facts + AT_USED),
                                  .has_frequency = (flags & HAS_FREQUENCY) != 0,
                                  .frequency = record->facts[AT_FREQUENCY]};
    if (changes && keeps_value(record, place)) {
        place->changed = true;
        return RD_OK;
    }
    blob_unref(place->value);
    place->value = NULL;
    if (changes) {
        place->increment = record->increment;
        place->changed = true;
    }
    if (changes && (flags & (IS_REPLACED | HAS_VALUE)) != 0) {
        elements_clear(place->elements);
    }
    if (record->elements.len > 0) {
        place->elements->kind = (enum kind)record->facts[AT_KIND];
    }
    return (flags & HAS_VALUE) != 0 ? blob_new(record->value.data, record->value.len, &place->value)
                                    : take_elements(record->elements, changes, place->elements);
}

enum rd_err snapshot_load(struct resp_slice bytes, struct snapshot *out) {
    struct record record;
    enum rd_err err = RD_OK;
    size_t count = 0;
    for (size_t at = 0; at < bytes.len && err == RD_OK; count++) {
        err = count < RMW_MOST_KEYS ? take_record(bytes, &at, true, &record) : RD_EREFUSED;
    }
    if (err != RD_OK || count == 0) {
        return err;
    }
    out->places = calloc(count, sizeof *out->places);
    out->from = calloc(count, sizeof *out->from);
    if (out->places == NULL || out->from == NULL) {
        return RD_ENOMEM;
    }
    for (size_t at = 0; at < bytes.len && err == RD_OK;) {
        struct snapshot_source *source = &out->from[out->count];
        struct rmw_place *place = &out->places[out->count++];
        uint64_t unique;
        if ((err = take_record(bytes, &at, true, &record)) != RD_OK) {
            break;
        }
        hash_random_bytes(&unique, sizeof unique);
        elements_init(&source->elements, KIND_STRING, unique);
        source->elements.has_gaps = (record.facts[AT_FLAGS] & HAS_GAPS) != 0;
        place->key = record.name;
        place->elements = &source->elements;
        place->version = source->version = bytes_get_u64(record.facts + AT_VERSION);
        err = take_place(&record, false, place);
        elements_settle(place->elements);
        err = err != RD_OK ? err : elements_error(place->elements);
    }
    return err;
}

enum rd_err snapshot_apply(struct resp_slice changes, struct rmw_place *places, size_t count,
                           bool *applied) {
    struct record record;
    enum rd_err err = RD_OK;
    *applied = true;
    for (size_t i = 0, at = 0; changes.len > 0 && i < count; i++) {
        if ((err = take_record(changes, &at, true, &record)) != RD_OK) {
            return err;
        }
        if (places[i].elements == NULL || resp_slice_compare(record.name, places[i].key) != 0) {
            return RD_EREFUSED;
        }
        *applied = *applied && places[i].version == bytes_get_u64(record.facts + AT_VERSION);
    }
    for (size_t i = 0, at = 0; *applied && changes.len > 0 && i < count && err == RD_OK; i++) {
        err = take_record(changes, &at, true, &record);
        if (err == RD_OK && (record.facts[AT_FLAGS] & IS_CHANGED) != 0) {
            err = take_place(&record, true, &places[i]);
        }
    }
    return err;
}

void snapshot_free(struct snapshot *snapshot) {
    for (size_t i = 0; i < snapshot->count; i++) {
        blob_unref(snapshot->places[i].value);
        elements_free(&snapshot->from[i].elements);
    }
    free(snapshot->places);
    free(snapshot->from);
    *snapshot = (struct snapshot){0};
}
