/* The records of XADD ... IDMP. See stream_producers.h.
 *
 * The notes belong to no group. A producer is written as its length (4 bytes) and its name.
 *
 *     type            the rest of the name             value
 *     NOTE_IDMP       unique                           generation, duration, maxsize, the counters
 *     NOTE_IID        producer, iid                    the entry's id
 *     NOTE_IID_BY_AGE producer, 0, the entry's id, iid nothing */
#include "replication/values/stream/stream_producers.h"

#include <string.h>
#include <sys/uio.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/version/bytes.h"

#define NO_GROUP ((struct resp_slice){0})
#define LENGTH_BYTES 4
#define NUMBER_BYTES ((size_t)8)
#define MS_PER_S 1000

/* A write adds one record and looks at so many others, of any producer, to remove them if they have
 * expired. So those of producers that have gone do not pile up. */
#define SWEPT_PER_WRITE 3

enum { AT_GENERATION, AT_DURATION, AT_MAXSIZE, AT_ADDED, AT_DUPLICATES, NUMBERS };

/* ---- settings and counters ------------------------------------------------------------------- */

static void merge_numbers(struct stream_producers *producers, struct resp_slice value) {
    uint64_t numbers[NUMBERS];
    for (size_t i = 0; i < NUMBERS; i++)
        numbers[i] = bytes_get_u64(value.data + i * NUMBER_BYTES);
    if (numbers[AT_GENERATION] >= producers->generation) {
        producers->generation = numbers[AT_GENERATION];
        producers->settings =
            (struct idmp_settings){(uint32_t)numbers[AT_DURATION], (uint32_t)numbers[AT_MAXSIZE]};
    }
    producers->added = most(producers->added, numbers[AT_ADDED]);
    producers->duplicates = most(producers->duplicates, numbers[AT_DUPLICATES]);
}

bool producers_open(struct elements *elements, const struct idmp_settings *defaults,
                    struct stream_producers *out) {
    const struct stream_span notes = stream_notes(elements, NO_GROUP, NOTE_IDMP);
    *out = (struct stream_producers){.elements = elements,
                                     .settings = {IDMP_DEFAULT_DURATION_S, IDMP_DEFAULT_MAXSIZE}};
    if (defaults != NULL && defaults->duration_s != 0)
        out->settings = *defaults;
    for (uint32_t i = notes.first; i < notes.end; i++) {
        const struct resp_slice value = elements_at(elements, i)->value;
        if (value.len >= NUMBERS * NUMBER_BYTES)
            merge_numbers(out, value);
    }
    return notes.first < notes.end;
}

void producers_save(const struct stream_producers *producers) {
    const uint64_t numbers[NUMBERS] = {producers->generation, producers->settings.duration_s,
                                       producers->settings.maxsize, producers->added,
                                       producers->duplicates};
    uint8_t *value = stream_room(producers->elements, sizeof numbers);
    if (value == NULL)
        return;
    for (size_t i = 0; i < NUMBERS; i++)
        bytes_put_u64(value + i * NUMBER_BYTES, numbers[i]);
    stream_replace_notes(producers->elements, NO_GROUP, NOTE_IDMP,
                         (struct resp_slice){value, sizeof numbers});
}

static void remove_records(struct elements *elements) {
    stream_remove_span(elements, stream_notes(elements, NO_GROUP, NOTE_IID_BY_AGE));
    stream_remove_span(elements, stream_notes(elements, NO_GROUP, NOTE_IID));
}

void producers_configure(struct stream_producers *producers, struct idmp_settings settings) {
    if (settings.duration_s == producers->settings.duration_s &&
        settings.maxsize == producers->settings.maxsize)
        return;
    producers->generation++;
    producers->settings = settings;
    remove_records(producers->elements);
}

void producers_remove(struct elements *elements) {
    remove_records(elements);
    stream_remove_span(elements, stream_notes(elements, NO_GROUP, NOTE_IDMP));
}

/* ---- the names of notes ---------------------------------------------------------------------- */

static struct resp_slice note_name(struct elements *elements, enum stream_note type,
                                   struct resp_slice producer, struct resp_slice middle,
                                   struct resp_slice iid) {
    const struct resp_slice parts[] = {producer, middle, iid};
    uint8_t *rest = stream_room(elements, LENGTH_BYTES + producer.len + middle.len + iid.len);
    size_t len = LENGTH_BYTES;
    if (rest == NULL)
        return (struct resp_slice){0};
    bytes_put_le32(rest, (uint32_t)producer.len);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; len += parts[i++].len)
        if (parts[i].len > 0)
            memcpy(rest + len, parts[i].data, parts[i].len);
    return stream_note_name(elements, NO_GROUP, type, (struct resp_slice){rest, len});
}

static struct resp_slice name_by_iid(struct elements *elements, const struct idmp_record *record) {
    return note_name(elements, NOTE_IID, record->producer, (struct resp_slice){0}, record->iid);
}

static struct resp_slice name_by_age(struct elements *elements, const struct idmp_record *record) {
    uint8_t middle[1 + STREAM_ID_BYTES] = {0};
    stream_id_put(middle + 1, record->id);
    return note_name(elements, NOTE_IID_BY_AGE, record->producer,
                     (struct resp_slice){middle, sizeof middle}, record->iid);
}

/* ---- reading records ------------------------------------------------------------------------- */

/* Records of entries below this id have expired. */
static struct stream_id oldest_kept(const struct stream_producers *producers, uint64_t now_ms) {
    const uint64_t duration_ms = (uint64_t)producers->settings.duration_s * MS_PER_S;
    return (struct stream_id){.ms = now_ms >= duration_ms ? now_ms - duration_ms + 1 : 0};
}

static bool has_expired(const struct stream_producers *producers, uint64_t now_ms,
                        struct stream_id id) {
    return id.ms < oldest_kept(producers, now_ms).ms;
}

static bool find_id(struct elements *elements, const struct idmp_record *record,
                    struct stream_id *out) {
    const struct element *note = elements_find(elements, name_by_iid(elements, record));
    return note != NULL && stream_id_of(note->value, out);
}

bool producers_find(const struct stream_producers *producers, uint64_t now_ms,
                    struct idmp_record *record) {
    struct stream_id id;
    if (!find_id(producers->elements, record, &id) || has_expired(producers, now_ms, id))
        return false;
    record->id = id;
    return true;
}

struct stream_span producers_records(const struct stream_producers *producers) {
    return stream_notes(producers->elements, NO_GROUP, NOTE_IID_BY_AGE);
}

struct idmp_record producers_record_at(const struct stream_producers *producers, uint32_t index) {
    const size_t fixed = LENGTH_BYTES + 1 + STREAM_ID_BYTES;
    struct resp_slice group;
    struct resp_slice rest;
    if (!stream_note_parse(elements_at(producers->elements, index)->name, &group, &rest) ||
        rest.len < fixed || bytes_get_le32(rest.data) > rest.len - fixed)
        return (struct idmp_record){0};
    const size_t len = bytes_get_le32(rest.data);
    return (struct idmp_record){.producer = {rest.data + LENGTH_BYTES, len},
                                .iid = {rest.data + fixed + len, rest.len - fixed - len},
                                .id = stream_id_get(rest.data + LENGTH_BYTES + len + 1)};
}

static struct stream_span records_from(struct elements *elements, struct resp_slice producer,
                                       struct stream_id from) {
    const struct idmp_record first = {.producer = producer, .id = from};
    const struct resp_slice behind = note_name(elements, NOTE_IID_BY_AGE, producer,
                                               resp_slice_text("\1"), (struct resp_slice){0});
    const struct stream_span span = {elements_index(elements, name_by_age(elements, &first)),
                                     elements_index(elements, behind)};
    return elements_error(elements) == RD_OK ? span : (struct stream_span){0};
}

struct stream_span producers_records_of(const struct stream_producers *producers,
                                        struct resp_slice producer) {
    return records_from(producers->elements, producer, STREAM_NONE);
}

uint64_t producers_count(const struct stream_producers *producers, uint64_t now_ms,
                         uint64_t *producer_count) {
    struct elements *elements = producers->elements;
    const struct stream_span all = producers_records(producers);
    uint64_t count = 0;
    *producer_count = 0;
    for (uint32_t at = all.first; at < all.end && elements_error(elements) == RD_OK;) {
        const struct stream_span kept = records_from(
            elements, producers_record_at(producers, at).producer, oldest_kept(producers, now_ms));
        count += kept.end - kept.first;
        *producer_count += kept.end > kept.first;
        at = (uint32_t)most(kept.end, at + 1);
    }
    return count;
}

/* ---- writing records ------------------------------------------------------------------------- */

/* After a partition the iid may stand for another entry, whose record stays. */
static void remove_record(const struct stream_producers *producers, uint32_t index) {
    struct elements *elements = producers->elements;
    const struct idmp_record record = producers_record_at(producers, index);
    struct stream_id id;
    elements_remove_range(elements, index, 1);
    if (find_id(elements, &record, &id) && stream_id_compare(id, record.id) == 0)
        (void)elements_remove(elements, name_by_iid(elements, &record));
}

/* The positions follow from the counter, so a command that is computed again needs the same
 * nodes. */
static void sweep(const struct stream_producers *producers, uint64_t now_ms) {
    for (uint64_t i = 0; i < SWEPT_PER_WRITE; i++) {
        const struct stream_span all = producers_records(producers);
        if (all.first == all.end)
            return;
        const uint64_t chance = hash_xxh64(&producers->added, sizeof producers->added, i);
        const uint32_t index = all.first + (uint32_t)(chance % (all.end - all.first));
        if (has_expired(producers, now_ms, producers_record_at(producers, index).id))
            remove_record(producers, index);
    }
}

static void make_room(const struct stream_producers *producers, struct resp_slice producer) {
    struct stream_span own = producers_records_of(producers, producer);
    while (own.first < own.end && own.end - own.first >= producers->settings.maxsize) {
        remove_record(producers, own.first);
        own = producers_records_of(producers, producer);
    }
}

void producers_add(struct stream_producers *producers, uint64_t now_ms,
                   const struct idmp_record *record) {
    struct elements *elements = producers->elements;
    struct idmp_record expired = *record;
    if (find_id(elements, record, &expired.id))
        (void)elements_remove(elements, name_by_age(elements, &expired));
    sweep(producers, now_ms);
    make_room(producers, record->producer);
    uint8_t *id = stream_room(elements, STREAM_ID_BYTES);
    if (id == NULL)
        return;
    stream_id_put(id, record->id);
    (void)elements_put(elements, name_by_iid(elements, record),
                       (struct resp_slice){id, STREAM_ID_BYTES}, 0);
    (void)elements_put(elements, name_by_age(elements, record), resp_slice_text(""), 0);
    producers->added++;
}

/* ---- IDMPAUTO -------------------------------------------------------------------------------- */

void producers_auto_iid(const struct resp_slice *strings, size_t count,
                        uint8_t out[PRODUCERS_AUTO_IID_BYTES]) {
    uint64_t sums[2] = {0};
    uint64_t xors[2] = {0};
    for (size_t i = 0; i + 1 < count; i += 2) {
        uint8_t len[NUMBER_BYTES];
        uint64_t hash[2];
        bytes_put_le64(len, strings[i].len);
        const struct iovec parts[] = {{(void *)strings[i].data, strings[i].len},
                                      {len, sizeof len},
                                      {(void *)strings[i + 1].data, strings[i + 1].len}};
        hash_xxh128_parts(parts, sizeof parts / sizeof parts[0], hash);
        for (size_t half = 0; half < 2; half++) {
            sums[half] += hash[half];
            xors[half] ^= hash[half];
        }
    }
    for (size_t half = 0; half < 2; half++) {
        const uint64_t other = xors[1 - half];
        bytes_put_le64(out + half * NUMBER_BYTES, sums[half] ^ (other << 1 | other >> 63));
    }
}
