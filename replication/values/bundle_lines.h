/* Writes the head and the new elements of a bundle with a pen; bundle.c has the encoding. Private
 * to bundle_make.c and bundle_one.c. */
#ifndef RD_REPLICATION_VALUES_BUNDLE_LINES_H
#define RD_REPLICATION_VALUES_BUNDLE_LINES_H

#include "replication/values/bundle_pen.h"
#include "replication/values/bundle_tally.h"
#include "replication/version/varint.h"

#define SHORTEST_WITH_DELTA 256
#define HEAD_BYTES (1 + 1 + 8 + 8 * VARINT_MAX_BYTES) /* all but the vector and the EXPIREs */

/* An element as it is written. */
struct line {
    struct resp_slice name, value;
    uint32_t actor; /* its place in the vector */
    const struct sibling *sibling;
};

/* The sibling of an old element, without its value. `version`: the vector of that bundle. */
static inline struct sibling sibling_at(const struct bundle *bundle, const struct version *version,
                                        uint32_t at) {
    struct bundle_element element;
    bundle_at(bundle, at, &element);
    return bundle_sibling(bundle, version, &element);
}

/* How many bytes varint_write takes. */
static inline size_t varint_len(uint64_t value) {
    return value < 0x80 ? 1 : (size_t)(63 - __builtin_clzll(value)) / 7 + 1;
}

/* How many bytes write_line takes. */
static inline size_t line_bytes(const struct line *line) {
    const struct sibling *sibling = line->sibling;
    return varint_len(line->name.len) + line->name.len + varint_len(2 * (uint64_t)line->value.len) +
           line->value.len + varint_len(line->actor) + varint_len(sibling->dot.counter) + 8 +
           varint_len(sibling->expires_ms) + varint_len(sibling->key_expires_ms);
}

/* Writes a length and the bytes; returns what that took, like the next two. */
static inline size_t write_slice(uint8_t *at, struct resp_slice slice) {
    size_t n = varint_write(at, slice.len);
    if (slice.len > 0)
        memcpy(at + n, slice.data, slice.len);
    return n + slice.len;
}

/* Writes a dot and a stamp. */
static inline size_t write_name(uint8_t *at, uint32_t actor, const struct sibling *sibling) {
    size_t n = varint_write(at, actor);
    n += varint_write(at + n, sibling->dot.counter);
    bytes_put_u64(at + n, sibling->stamp);
    return n + 8;
}

/* Writes the EXPIREs. */
static inline size_t write_ttls(uint8_t *at, const struct version *version,
                                const struct lifetimes *ttls) {
    size_t n = 0;
    for (uint32_t i = 0; i < ttls->count; i++) {
        const struct sibling *ttl = ttls->ttls[i];
        uint32_t actor = 0;
        bool found = version_find(version, &ttl->dot.actor, &actor);
        assert(found);
        (void)found;
        n += write_name(at + n, actor, ttl);
        n += varint_write(at + n, ttl->key_expires_ms);
        n += write_slice(at + n, (struct resp_slice){ttl->value->bytes, ttl->value->len});
    }
    return n;
}

/* At least as many bytes as write_head takes. */
static inline size_t head_room(const struct version *version, const struct lifetimes *ttls) {
    size_t room = HEAD_BYTES + version_write_max(version);
    for (uint32_t i = 0; i < ttls->count; i++)
        room += DOT_MAX_BYTES + 8 + (size_t)2 * VARINT_MAX_BYTES + ttls->ttls[i]->value->len;
    return room;
}

/* Writes all that stands before the elements. */
static inline void write_head(struct bundle_pen *pen, const struct version *version,
                              uint64_t deleted_stamp, uint8_t kind, const struct head *head,
                              const struct lifetimes *ttls) {
    uint8_t *at = pen->head;
    size_t n = 0;
    at[n++] = BUNDLE_FORMAT;
    n += version_write(version, at + n);
    n += varint_write(at + n, deleted_stamp);
    at[n++] = kind;
    const uint64_t numbers[] = {head->count,    head->count - head->names,
                                ttls->count,    head->own,
                                head->first_ms, head->last_ms,
                                head->newest_at};
#pragma GCC unroll 7
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        n += varint_write(at + n, numbers[i]);
    bytes_put_u64(at + n, head->digest);
    n += 8;
    n += write_ttls(at + n, version, ttls);
    pen_begin(pen, n);
}

/* Writes the next element, and returns its bytes in the row. */
static inline struct resp_slice write_line(struct bundle_pen *pen, const struct line *line) {
    uint8_t *at = pen_next(pen);
    size_t n = write_slice(at, line->name);
    n += varint_write(at + n, 2 * (uint64_t)line->value.len + line->sibling->part);
    if (line->value.len > 0)
        memcpy(at + n, line->value.data, line->value.len);
    n += line->value.len;
    n += write_name(at + n, line->actor, line->sibling);
    n += varint_write(at + n, line->sibling->expires_ms);
    n += varint_write(at + n, line->sibling->key_expires_ms);
    pen_wrote(pen, n);
    return (struct resp_slice){at, n};
}

#endif
