/* Keys of pages. See page.h.
 *
 * A key is: the head of DATABASE_SCRIPTS, a zero byte (other keys there begin with text), the kind,
 * the depth, the lowest hash in 8 bytes big-endian, the stored key of the collection. */
#include "replication/values/page.h"

#include <assert.h>
#include <string.h>

#include "base/hash.h"
#include "replication/version/bytes.h"

#define PREFIX_BYTES (DATABASE_HEAD_BYTES + 3 + 8)

uint64_t page_hash(struct resp_slice name) {
    return hash_xxh64(name.len == 0 ? "" : (const char *)name.data, name.len, 0) >>
           (64 - PAGE_HASH_BITS);
}

enum rd_err page_key(struct resp_slice owner, struct page_id id, struct buf *out) {
    uint8_t prefix[PREFIX_BYTES] = {0};
    assert(id.depth <= PAGE_MOST_DEPTH && id.first % page_width(id.depth) == 0);
    database_head(DATABASE_SCRIPTS, prefix);
    prefix[DATABASE_HEAD_BYTES + 1] = id.kind;
    prefix[DATABASE_HEAD_BYTES + 2] = id.depth;
    bytes_put_u64(prefix + DATABASE_HEAD_BYTES + 3, id.first);
    enum rd_err err = buf_append(out, prefix, sizeof prefix);
    return err != RD_OK ? err : buf_append(out, owner.data, owner.len);
}

bool page_parse(struct resp_slice key, struct resp_slice *owner, struct page_id *id) {
    if (key.len < PREFIX_BYTES || database_of(key) != DATABASE_SCRIPTS)
        return false;
    const uint8_t *at = key.data + DATABASE_HEAD_BYTES;
    const struct page_id read = {.kind = at[1], .depth = at[2], .first = bytes_get_u64(at + 3)};
    if (at[0] != 0 || !page_kind_is_paged(read.kind) || read.depth > PAGE_MOST_DEPTH ||
        read.first >= page_width(0) || read.first % page_width(read.depth) != 0)
        return false;
    const struct resp_slice rest = {key.data + PREFIX_BYTES, key.len - PREFIX_BYTES};
    if (database_of(rest) == DATABASE_SCRIPTS)
        return false; /* no key there has pages, least of all a page */
    *id = read;
    *owner = rest;
    return true;
}

static const uint8_t reserved[RESERVED_BYTES] = {
    RESERVED_FIRST_BYTE, 0xff, 0, 'r', 'e', 'd', 'y', 'n', 'a', 'm', 'o', 0, 0xfe, 1, 0xfd, 2};

void reserved_begin(enum reserved what, uint8_t out[RESERVED_BYTES + 1]) {
    memcpy(out, reserved, RESERVED_BYTES);
    out[RESERVED_BYTES] = (uint8_t)what;
}

bool reserved_is(struct resp_slice name) {
    return name.len >= RESERVED_BYTES && name.data[0] == reserved[0] &&
           memcmp(name.data, reserved, RESERVED_BYTES) == 0;
}
