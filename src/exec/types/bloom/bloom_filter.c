/* Layers, and the bits of items. See bloom_filter.h.
 *
 * The description of a layer: its hashing, capacity and expansion as numbers (ormap_bytes.h); the
 * error rate as a score; its number and the three of its shape as numbers. An imported one has its
 * bits and probes in the place of those three. None begins with another. */
#include "exec/types/bloom/bloom_filter.h"

#include "base/bounds.h"
#include "base/digits.h"
#include "base/hash.h"
#include "base/text.h"
#include "exec/types/bloom/bloom_shape.h"
#include "exec/types/murmur.h"
#include "replication/collection/ormap/ormap_bytes.h"

/* Names the way from an item to its bits, which must never change under it. */
enum hashing { HASHING_OWN = 1, HASHING_IMPORTED = 2 };

#define NUMBER_BYTES 4 /* of a chunk, in its name */
#define NAME_MAX_BYTES (7 * VARINT_MAX_BYTES + SCORE_BYTES + NUMBER_BYTES + 1)
#define MOST_LAYERS 1024 /* behind so many the error rate is beyond a double */

#define CHUNK_BITS (UINT64_C(8) * BLOOM_CHUNK_BYTES)
#define MOST_IMPORTED_PROBES 1100 /* enough for the least error rate that a double holds */
#define REDISBLOOM_SEED UINT64_C(0xc6a4a7935bd1e995)

#define PROBE_BITS 10
static_assert(1 << PROBE_BITS == CHUNK_BITS, "a probe names a bit of a chunk");

struct layer {
    struct bloom_settings settings;
    uint64_t number;
    struct bloom_shape shape; /* of an imported one only the probes */
    uint64_t imported_bits;   /* 0: it is one of our own */
    struct resp_slice name;   /* its description; lasts as long as the elements */
};

/* ---- layers ---------------------------------------------------------------------------------- */

static bool is_imported(const struct layer *layer) {
    return layer->imported_bits > 0;
}

static bool take_shape(struct resp_slice *rest, uint64_t hashing, struct layer *out) {
    struct bloom_shape *shape = &out->shape;
    if (hashing == HASHING_IMPORTED)
        return take_number(rest, &out->imported_bits) && take_number(rest, &shape->probes) &&
               out->imported_bits - 1 < BLOOM_MOST_CHUNKS * CHUNK_BITS &&
               shape->probes - 1 < MOST_IMPORTED_PROBES;
    return hashing == HASHING_OWN && take_number(rest, &shape->chunks) &&
           take_number(rest, &shape->parts) && take_number(rest, &shape->probes) &&
           shape->chunks - 1 < BLOOM_MOST_CHUNKS && shape->parts - 1 < BLOOM_MOST_PARTS &&
           shape->probes - 1 < BLOOM_MOST_PROBES;
}

/* `name`: of any of its elements. */
static bool read_layer(struct resp_slice name, struct layer *out) {
    struct bloom_settings *settings = &out->settings;
    struct resp_slice rest = name;
    struct resp_slice rate;
    uint64_t hashing = 0;
    *out = (struct layer){0};
    if (!take_number(&rest, &hashing) || !take_number(&rest, &settings->capacity) ||
        !take_number(&rest, &settings->expansion) || !take_bytes(&rest, SCORE_BYTES, &rate) ||
        !take_number(&rest, &out->number) || !take_shape(&rest, hashing, out))
        return false;
    settings->error_rate = score_get(rate.data);
    out->name = (struct resp_slice){name.data, name.len - rest.len};
    return (rest.len == 0 || rest.len == NUMBER_BYTES) &&
           settings->capacity - 1 < BLOOM_MOST_CAPACITY &&
           settings->expansion <= BLOOM_MOST_EXPANSION && settings->error_rate > 0 &&
           settings->error_rate < 1 && out->number < MOST_LAYERS;
}

static struct resp_slice describe(const struct layer *layer, uint8_t room[NAME_MAX_BYTES]) {
    uint8_t *at = put_number(room, is_imported(layer) ? HASHING_IMPORTED : HASHING_OWN);
    at = put_number(put_number(at, layer->settings.capacity), layer->settings.expansion);
    score_put(at, layer->settings.error_rate);
    at = put_number(at + SCORE_BYTES, layer->number);
    at = is_imported(layer) ? put_number(at, layer->imported_bits)
                            : put_number(put_number(at, layer->shape.chunks), layer->shape.parts);
    return bytes_between(room, put_number(at, layer->shape.probes));
}

static struct resp_slice chunk_name(const struct layer *layer, uint64_t chunk,
                                    uint8_t room[NAME_MAX_BYTES]) {
    uint8_t number[sizeof chunk];
    (void)put_word(number, chunk);
    const struct resp_slice low = {number + sizeof number - NUMBER_BYTES, NUMBER_BYTES};
    return bytes_between(room, put_bytes(put_bytes(room, layer->name), low));
}

static void put_chunk(struct elements *elements, struct resp_slice name,
                      const uint8_t chunk[BLOOM_CHUNK_BYTES]) {
    (void)elements_put(elements, elements_keep(elements, name.data, name.len),
                       elements_keep(elements, chunk, BLOOM_CHUNK_BYTES), 0);
}

bool bloom_filter_is_element(struct resp_slice name, struct resp_slice value) {
    struct layer layer;
    int64_t count = 0;
    return read_layer(name, &layer) &&
           (name.len > layer.name.len
                ? value.len == BLOOM_CHUNK_BYTES
                : text_i64((const char *)value.data, value.len, &count) == RD_OK && count >= 0);
}

static const struct layer *layers_of(const struct bloom_filter *filter, size_t *count) {
    *count = buf_len(&filter->layers) / sizeof(struct layer);
    return (const struct layer *)(const void *)buf_data(&filter->layers);
}

void bloom_filter_open(struct elements *elements, struct bloom_filter *out) {
    uint8_t room[NAME_MAX_BYTES];
    struct layer layer;
    *out = (struct bloom_filter){.elements = elements};
    for (uint32_t at = 0; at < elements_count(elements) && elements_error(elements) == RD_OK;) {
        if (!read_layer(elements_at(elements, at)->name, &layer)) {
            elements_note(elements, RD_ECORRUPT); /* unless it is known why */
            return;
        }
        elements_note(elements, buf_append(&out->layers, &layer, sizeof layer));
        memset(put_bytes(room, layer.name), 0xff, NUMBER_BYTES + 1);
        at = elements_index(elements, (struct resp_slice){room, layer.name.len + NUMBER_BYTES + 1});
    }
}

void bloom_filter_close(struct bloom_filter *filter) {
    buf_free(&filter->layers);
}

/* More than any layer can hold, and less than overflows when all are added up. */
#define BEYOND_ANY_LAYER (UINT64_C(1) << 44)

static uint64_t capacity_of(const struct layer *layer) {
    uint64_t capacity = layer->settings.capacity;
    for (uint64_t i = 0; i < layer->number && layer->settings.expansion > 1; i++)
        capacity = least(capacity * layer->settings.expansion, BEYOND_ANY_LAYER);
    return capacity;
}

static uint64_t count_of(const struct bloom_filter *filter, const struct layer *layer) {
    const struct element *element = elements_find(filter->elements, layer->name);
    uint64_t count = 0;
    if (element != NULL)
        (void)text_u64((const char *)element->value.data, element->value.len, &count);
    return least(count, BEYOND_ANY_LAYER);
}

static void add_to_count(struct bloom_filter *filter, const struct layer *layer, uint64_t count,
                         int64_t step) {
    const struct increment increment = increment_whole(step);
    uint8_t text[DIGITS_MAX];
    const size_t len = (size_t)(digits_put(text, count + (uint64_t)step) - text);
    (void)elements_increment(filter->elements, layer->name,
                             elements_keep(filter->elements, text, len), 0, &increment);
}

/* Gives `*layer` its shape and name. The rates of all layers add up to that of the settings. */
static bool add_layer(struct bloom_filter *filter, struct layer *layer) {
    uint8_t room[NAME_MAX_BYTES];
    double rate = layer->settings.error_rate;
    for (uint64_t i = 0; i <= layer->number && layer->settings.expansion > 0; i++)
        rate /= 2;
    if (!bloom_shape_find((double)capacity_of(layer), rate, &layer->shape))
        return false;
    layer->name = elements_keep(filter->elements, room, describe(layer, room).len);
    elements_note(filter->elements, buf_append(&filter->layers, layer, sizeof *layer));
    return true;
}

/* An increment by 0, since a value would replace the count of a concurrent filter. */
bool bloom_filter_reserve(struct bloom_filter *filter, const struct bloom_settings *settings) {
    struct layer layer = {.settings = *settings};
    if (!add_layer(filter, &layer))
        return false;
    filter->elements->kind = KIND_BLOOM;
    add_to_count(filter, &layer, 0, 0);
    return true;
}

bool bloom_filter_import(struct elements *elements, const struct bloom_settings *settings,
                         const struct bloom_import *import) {
    static const uint8_t zeros[BLOOM_CHUNK_BYTES];
    uint8_t room[NAME_MAX_BYTES];
    uint8_t count[DIGITS_MAX];
    struct layer layer = {.settings = *settings,
                          .number = import->number,
                          .shape.probes = import->probes,
                          .imported_bits = import->bits};
    const struct resp_slice name = describe(&layer, room);
    if (import->bits == 0 || import->bits > 8 * (uint64_t)import->bytes.len ||
        import->items > BEYOND_ANY_LAYER || !read_layer(name, &layer))
        return false;
    layer.name = elements_keep(elements, name.data, name.len);
    const size_t count_len = (size_t)(digits_put(count, import->items) - count);
    (void)elements_put(elements, layer.name, elements_keep(elements, count, count_len), 0);
    for (uint64_t at = 0; 8 * at < import->bits && elements_error(elements) == RD_OK;
         at += BLOOM_CHUNK_BYTES) {
        uint8_t chunk[BLOOM_CHUNK_BYTES] = {0};
        memcpy(chunk, import->bytes.data + at, least(import->bytes.len - at, sizeof chunk));
        if (memcmp(chunk, zeros, sizeof chunk) != 0)
            put_chunk(elements, chunk_name(&layer, at / BLOOM_CHUNK_BYTES, room), chunk);
    }
    return true;
}

/* The names of imported layers come last. */
bool bloom_filter_is_imported(const struct elements *elements) {
    const uint32_t count = elements_count(elements);
    struct layer layer;
    return count > 0 && read_layer(elements_at(elements, count - 1)->name, &layer) &&
           is_imported(&layer);
}

/* (2) A filter that scales is larger than one that does not. */
static bool is_before(const struct layer *a, const struct layer *b) {
    const struct bloom_settings *x = &a->settings;
    const struct bloom_settings *y = &b->settings;
    if ((x->expansion > 0) != (y->expansion > 0))
        return y->expansion > 0;
    if (x->capacity != y->capacity)
        return x->capacity < y->capacity;
    if (x->error_rate != y->error_rate)
        return x->error_rate > y->error_rate;
    if (x->expansion != y->expansion)
        return x->expansion < y->expansion;
    return a->number != b->number ? a->number < b->number : is_imported(a) && !is_imported(b);
}

/* The imported layer whose twin this is, or NULL. */
static const struct layer *imported_twin(const struct bloom_filter *filter,
                                         const struct layer *layer) {
    size_t count = 0;
    const struct layer *all = layers_of(filter, &count);
    for (size_t i = 0; i < count && !is_imported(layer); i++) {
        const struct bloom_settings *settings = &all[i].settings;
        if (is_imported(&all[i]) && all[i].number == layer->number &&
            settings->capacity == layer->settings.capacity &&
            settings->expansion == layer->settings.expansion &&
            settings->error_rate == layer->settings.error_rate)
            return &all[i];
    }
    return NULL;
}

/* The one that takes new items; NULL if there is none. */
static const struct layer *last_layer(const struct bloom_filter *filter) {
    size_t count = 0;
    const struct layer *all = layers_of(filter, &count);
    const struct layer *last = count > 0 ? all : NULL;
    for (size_t i = 1; i < count; i++)
        last = is_before(last, &all[i]) ? &all[i] : last;
    return last;
}

struct bloom_facts bloom_filter_facts(const struct bloom_filter *filter) {
    size_t count = 0;
    const struct layer *all = layers_of(filter, &count);
    struct bloom_facts facts = {0};
    for (size_t i = 0; i < count; i++) {
        const bool is_twin = imported_twin(filter, &all[i]) != NULL;
        facts.layers += !is_twin;
        facts.capacity += is_twin ? 0 : capacity_of(&all[i]);
        facts.bytes += all[i].shape.chunks * BLOOM_CHUNK_BYTES + all[i].imported_bits / 8;
        facts.items += count_of(filter, &all[i]);
    }
    facts.expansion = count > 0 ? last_layer(filter)->settings.expansion : 0;
    return facts;
}

/* ---- items ----------------------------------------------------------------------------------- */

/* Two, since 64 bits alone would collide more often than the least error rates allow. */
struct item_hash {
    uint64_t words[2];
    uint64_t first, stride; /* for imported layers, if there are any */
};

static struct item_hash hash_item(const struct bloom_filter *filter, struct resp_slice item) {
    size_t count = 0;
    const struct layer *all = layers_of(filter, &count);
    struct item_hash hash = {
        .words = {hash_xxh64(item.data, item.len, 0), hash_xxh64(item.data, item.len, 1)}};
    while (count > 0 && !is_imported(&all[count - 1]))
        count--;
    if (count > 0) {
        hash.first = murmur_64a(item, REDISBLOOM_SEED);
        hash.stride = murmur_64a(item, hash.first);
    }
    return hash;
}

/* One part of an item in a layer: its chunk, and its bits. */
struct part {
    uint8_t room[NAME_MAX_BYTES];
    struct resp_slice name;
    uint16_t bits[BLOOM_MOST_PROBES];
    uint64_t bit_count;
};

/* In an imported layer each bit is a part. */
static uint64_t parts_of(const struct layer *layer) {
    return is_imported(layer) ? layer->shape.probes : layer->shape.parts;
}

static uint64_t draw(const struct item_hash *hash, uint64_t *seed) {
    uint8_t bytes[sizeof hash->words];
    (void)put_word(put_word(bytes, hash->words[0]), hash->words[1]);
    return hash_xxh64(bytes, sizeof bytes, (*seed)++);
}

static void find_part(const struct layer *layer, const struct item_hash *hash, uint64_t index,
                      struct part *out) {
    uint64_t seed = layer->number << 32 | index << 8;
    uint64_t word = 0;
    if (is_imported(layer)) {
        const uint64_t bit = (hash->first + index * hash->stride) % layer->imported_bits;
        out->name = chunk_name(layer, bit / CHUNK_BITS, out->room);
        out->bits[0] = (uint16_t)(bit % CHUNK_BITS);
        out->bit_count = 1;
        return;
    }
    out->name = chunk_name(layer, draw(hash, &seed) % layer->shape.chunks, out->room);
    out->bit_count = layer->shape.probes;
    for (uint64_t i = 0; i < layer->shape.probes; i++, word >>= PROBE_BITS) {
        word = i % (64 / PROBE_BITS) == 0 ? draw(hash, &seed) : word;
        out->bits[i] = (uint16_t)(word % (1U << PROBE_BITS));
    }
}

/* NULL: all its bits are 0. */
static const uint8_t *chunk_of(const struct bloom_filter *filter, const struct part *part) {
    const struct element *chunk = elements_find(filter->elements, part->name);
    return chunk != NULL && chunk->value.len == BLOOM_CHUNK_BYTES ? chunk->value.data : NULL;
}

static bool is_in_layer(const struct bloom_filter *filter, const struct layer *layer,
                        const struct item_hash *hash) {
    struct part part;
    for (uint64_t index = 0; index < parts_of(layer); index++) {
        find_part(layer, hash, index, &part);
        const uint8_t *chunk = chunk_of(filter, &part);
        for (uint64_t i = 0; i < part.bit_count; i++)
            if (chunk == NULL || (chunk[part.bits[i] / 8] >> part.bits[i] % 8 & 1) == 0)
                return false;
    }
    return true;
}

static void put_in_layer(struct bloom_filter *filter, const struct layer *layer,
                         const struct item_hash *hash) {
    struct part part;
    for (uint64_t index = 0; index < parts_of(layer); index++) {
        uint8_t chunk[BLOOM_CHUNK_BYTES] = {0};
        find_part(layer, hash, index, &part);
        const uint8_t *old = chunk_of(filter, &part);
        if (old != NULL)
            memcpy(chunk, old, sizeof chunk);
        for (uint64_t i = 0; i < part.bit_count; i++)
            chunk[part.bits[i] / 8] |= (uint8_t)(1U << part.bits[i] % 8);
        put_chunk(filter->elements, part.name, chunk);
    }
}

/* (1) The layer that has the item, or NULL. */
static const struct layer *find_item(const struct bloom_filter *filter,
                                     const struct item_hash *hash) {
    size_t count = 0;
    const struct layer *all = layers_of(filter, &count);
    filter->elements->effort.looks += count;
    while (count > 0 && !is_in_layer(filter, &all[count - 1], hash))
        count--;
    return count > 0 ? &all[count - 1] : NULL;
}

bool bloom_filter_has(const struct bloom_filter *filter, struct resp_slice item) {
    const struct item_hash hash = hash_item(filter, item);
    return find_item(filter, &hash) != NULL;
}

enum bloom_outcome bloom_filter_add(struct bloom_filter *filter, struct resp_slice item) {
    const struct item_hash hash = hash_item(filter, item);
    const struct layer *known = find_item(filter, &hash);
    if (known != NULL && !filter->elements->alone) /* (3) */
        put_in_layer(filter, known, &hash);
    if (known != NULL || elements_error(filter->elements) != RD_OK)
        return BLOOM_KNOWN;
    struct layer layer = *last_layer(filter);
    uint64_t count = count_of(filter, &layer);
    const struct layer *twin = imported_twin(filter, &layer);
    const bool is_full = count + (twin != NULL ? count_of(filter, twin) : 0) >= capacity_of(&layer);
    if (is_full && layer.settings.expansion == 0)
        return BLOOM_FULL;
    if (is_full || is_imported(&layer)) {
        layer = (struct layer){.settings = layer.settings, .number = layer.number + is_full};
        count = 0;
        if (!add_layer(filter, &layer))
            return BLOOM_TOO_LARGE;
    }
    put_in_layer(filter, &layer, &hash);
    add_to_count(filter, &layer, count, 1);
    return BLOOM_ADDED;
}
