/* A hash table for each kind of name. See subscriber_counts.h. */
#define HASH_NONFATAL_OOM 1
#include "replication/cluster/broadcast/subscriber_counts.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/hash.h"
#include "replication/version/bytes.h"

enum { AT_KIND = 0, AT_COUNT = 1, AT_LENGTH = 5, AT_NAME = 9 }; /* in a packed count */

struct counted_name {
    UT_hash_handle hh;
    uint64_t count;
    uint8_t name[];
};

static unsigned hash_of(const struct subscriber_counts *counts, struct resp_slice name) {
    return (unsigned)hash_xxh64(name.data, name.len, counts->seed);
}

static struct counted_name *find(const struct subscriber_counts *counts, enum channel_kind kind,
                                 struct resp_slice name) {
    struct counted_name *entry = NULL;
    const void *bytes = name.len > 0 ? (const void *)name.data : "";
    if (counts->names[kind] != NULL)
        HASH_FIND_BYHASHVALUE(hh, counts->names[kind], bytes, name.len, hash_of(counts, name),
                              entry);
    return entry;
}

void subscriber_counts_clear(struct subscriber_counts *counts) {
    for (size_t kind = 0; kind < CHANNEL_KINDS; kind++) {
        struct counted_name *entry = counts->names[kind];
        HASH_CLEAR(hh, counts->names[kind]);
        while (entry != NULL) {
            struct counted_name *next = entry->hh.next;
            free(entry);
            entry = next;
        }
    }
}

uint64_t subscriber_counts_get(const struct subscriber_counts *counts, enum channel_kind kind,
                               struct resp_slice name) {
    const struct counted_name *entry = find(counts, kind, name);
    return entry != NULL ? entry->count : 0;
}

static enum rd_err add(struct subscriber_counts *counts, const struct subscriber_count *count) {
    const struct resp_slice name = count->name;
    struct counted_name *entry = calloc(1, sizeof(*entry) + name.len);
    if (entry == NULL)
        return RD_ENOMEM;
    entry->count = count->count;
    if (name.len > 0)
        memcpy(entry->name, name.data, name.len);
    HASH_ADD_KEYPTR_BYHASHVALUE(hh, counts->names[count->kind], entry->name, name.len,
                                hash_of(counts, name), entry);
    if (entry->hh.tbl != NULL)
        return RD_OK;
    free(entry);
    return RD_ENOMEM;
}

enum rd_err subscriber_counts_set(struct subscriber_counts *counts,
                                  const struct subscriber_count *count) {
    struct counted_name *entry = find(counts, count->kind, count->name);
    if (entry == NULL)
        return count->count > 0 ? add(counts, count) : RD_OK;
    entry->count = count->count;
    if (entry->count == 0) {
        HASH_DELETE(hh, counts->names[count->kind], entry);
        free(entry);
    }
    return RD_OK;
}

void subscriber_counts_each(const struct subscriber_counts *counts, enum channel_kind kind,
                            void (*fn)(void *arg, const struct subscriber_count *count),
                            void *arg) {
    for (const struct counted_name *at = counts->names[kind]; at != NULL; at = at->hh.next)
        fn(arg, &(struct subscriber_count){kind, {at->name, at->hh.keylen}, at->count});
}

enum rd_err subscriber_count_pack(const struct subscriber_count *count, struct buf *out) {
    uint8_t *to = NULL;
    assert(count->name.len <= SUBSCRIBER_NAME_BYTES && count->count <= UINT32_MAX);
    enum rd_err err = buf_reserve(out, AT_NAME + count->name.len, &to);
    if (err != RD_OK)
        return err;
    to[AT_KIND] = (uint8_t)count->kind;
    bytes_put_le32(to + AT_COUNT, (uint32_t)count->count);
    bytes_put_le32(to + AT_LENGTH, (uint32_t)count->name.len);
    if (count->name.len > 0)
        memcpy(to + AT_NAME, count->name.data, count->name.len);
    buf_commit(out, AT_NAME + count->name.len);
    return RD_OK;
}

enum rd_err subscriber_count_unpack(struct resp_slice *packed, struct subscriber_count *out) {
    const uint8_t *from = packed->data;
    if (packed->len < AT_NAME || from[AT_KIND] >= CHANNEL_KINDS)
        return RD_EPROTO;
    const size_t len = bytes_get_le32(from + AT_LENGTH);
    if (len > SUBSCRIBER_NAME_BYTES || len > packed->len - AT_NAME)
        return RD_EPROTO;
    *out = (struct subscriber_count){.kind = (enum channel_kind)from[AT_KIND],
                                     .name = {from + AT_NAME, len},
                                     .count = bytes_get_le32(from + AT_COUNT)};
    *packed = (struct resp_slice){from + AT_NAME + len, packed->len - AT_NAME - len};
    return RD_OK;
}
