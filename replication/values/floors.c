/* Parts and floors. See floors.h.
 *
 * Encoding of a floor: the part's id, 8 bytes big-endian; its actor and its writes, as a dot; the
 * sum. */
#include "replication/values/floors.h"

#include <stdlib.h>
#include <string.h>

#include "replication/version/bytes.h"
#include "replication/version/varint.h"

/* The value of a part: what it shows; its id and `total`, 8 bytes big-endian each; its writes as a
 * varint; its sum; and in one byte the length of all behind what it shows. */
size_t part_write(const struct part *part, uint8_t *at) {
    uint8_t *tail = at + part->shown.len;
    size_t n = 16;
    if (part->shown.len > 0)
        memcpy(at, part->shown.data, part->shown.len);
    bytes_put_u64(tail, part->id);
    bytes_put_u64(tail + 8, part->total);
    n += varint_write(tail + n, part->writes);
    n += amount_write(&part->sum, tail + n);
    tail[n] = (uint8_t)(n + 1);
    return part->shown.len + n + 1;
}

bool part_read(struct resp_slice value, struct part *out) {
    size_t len = value.len == 0 ? 0 : value.data[value.len - 1], at = 16;
    if (len <= at || len > value.len)
        return false;
    const struct resp_slice tail = {value.data + value.len - len, len - 1};
    out->shown = (struct resp_slice){value.data, value.len - len};
    out->id = bytes_get_u64(tail.data);
    out->total = bytes_get_u64(tail.data + 8);
    return varint_get(tail.data, tail.len, &at, &out->writes) == RD_OK && out->writes > 0 &&
           out->writes < VERSION_MAX_COUNTER && amount_read(tail, &at, &out->sum) == RD_OK &&
           at == tail.len;
}

#define FLOOR_MAX_BYTES (8 + DOT_MAX_BYTES + AMOUNT_MAX_BYTES)

void floors_free(struct floors *floors) {
    if (floors->items != NULL) /* mostly there are none, and free is slow to find that out */
        free(floors->items);
    *floors = (struct floors){0};
}

static int by_part(const void *left, const void *right) {
    const struct floor *a = left, *b = right;
    return (a->part > b->part) - (a->part < b->part);
}

struct floor *floors_find(const struct floors *floors, uint64_t part) {
    const struct floor wanted = {.part = part};
    if (floors->count == 0)
        return NULL;
    return bsearch(&wanted, floors->items, floors->count, sizeof wanted, by_part);
}

enum rd_err floors_add(struct floors *floors, const struct floor *floor) {
    if (floors->count == floors->cap) {
        uint32_t cap = floors->cap == 0 ? 4 : 2 * floors->cap;
        struct floor *items = realloc(floors->items, cap * sizeof *items);
        if (items == NULL)
            return RD_ENOMEM;
        floors->items = items;
        floors->cap = cap;
    }
    floors->items[floors->count++] = *floor;
    return RD_OK;
}

void floors_sort(struct floors *floors) {
    uint32_t last = 0;
    if (floors->count < 2)
        return;
    qsort(floors->items, floors->count, sizeof *floors->items, by_part);
    for (uint32_t i = 1; i < floors->count; i++) {
        const struct floor *floor = &floors->items[i];
        if (floor->part != floors->items[last].part)
            floors->items[++last] = *floor;
        else if (floor->writes > floors->items[last].writes)
            floors->items[last] = *floor;
    }
    floors->count = last + 1;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

enum rd_err floors_encode(const struct version *version, const struct floors *floors,
                          struct blob **out) {
    struct blob *blob;
    enum rd_err err =
        blob_alloc(version_write_max(version) + (size_t)floors->count * FLOOR_MAX_BYTES, &blob);
    if (err != RD_OK)
        return err;
    size_t n = version_write(version, blob->bytes);
    for (uint32_t i = 0; i < floors->count; i++) {
        const struct floor *floor = &floors->items[i];
        bytes_put_u64(blob->bytes + n, floor->part);
        n += 8;
        n += dot_write(&(struct dot){floor->actor, floor->writes}, blob->bytes + n);
        n += amount_write(&floor->sum, blob->bytes + n);
    }
    blob_shorten(blob, n);
    *out = blob;
    return RD_OK;
}

/* Reads the floor at *at. Error: RD_EPROTO. */
static enum rd_err read_floor(const struct blob *value, size_t *at, struct floor *out) {
    struct dot dot;
    if (value->len - *at < 8)
        return RD_EPROTO;
    *out = (struct floor){.part = bytes_get_u64(value->bytes + *at)};
    *at += 8;
    if (dot_read(value->bytes, value->len, at, &dot) != RD_OK)
        return RD_EPROTO;
    out->actor = dot.actor;
    out->writes = dot.counter;
    return amount_read((struct resp_slice){value->bytes, value->len}, at, &out->sum);
}

enum rd_err floors_check(const struct blob *value) {
    struct version version;
    struct floor floor;
    size_t at = 0;
    enum rd_err err = version_decode(value->bytes, value->len, &version, &at);
    if (err == RD_OK)
        version_free(&version);
    while (err == RD_OK && at < value->len)
        err = read_floor(value, &at, &floor);
    return err;
}

enum rd_err floors_add_encoded(const struct blob *value, struct floors *floors) {
    struct floor floor;
    struct dot entry;
    uint64_t entries = 0;
    size_t at = 0;
    enum rd_err err = varint_get(value->bytes, value->len, &at, &entries);
    for (uint64_t i = 0; err == RD_OK && i < entries; i++)
        err = dot_read(value->bytes, value->len, &at, &entry);
    while (err == RD_OK && read_floor(value, &at, &floor) == RD_OK)
        err = floors_add(floors, &floor);
    return err == RD_ENOMEM ? err : RD_OK;
}
