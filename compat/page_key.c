/* Keys of pages. See page_key.h.
 *
 * A key is: the head of the database of scripts; a zero byte, with which no other key there begins;
 * the kind and the depth, a byte each; `first` in 8 bytes, big-endian; the collection's key. */
#include "compat/page_key.h"

#include <assert.h>
#include <string.h>

#include "replication/version/bytes.h"

enum { AT_ZERO = 16, AT_KIND, AT_DEPTH, AT_FIRST, PREFIX_BYTES = AT_FIRST + 8 };

static const uint8_t scripts_head[AT_ZERO] = {'{', 0,   0xff, 'r',  'e', 'd',  'y',  'n',
                                              'a', 'm', 'o',  0xff, 0,   0xff, 0xff, '}'};

static bool is_among_scripts(struct resp_slice key) {
    return key.len >= sizeof scripts_head &&
           memcmp(key.data, scripts_head, sizeof scripts_head) == 0;
}

enum rd_err page_key(struct resp_slice owner, struct page_id id, struct buf *out) {
    uint8_t prefix[PREFIX_BYTES] = {[AT_KIND] = id.kind, [AT_DEPTH] = id.depth};
    assert(id.depth <= PAGE_MOST_DEPTH && id.first % page_width(id.depth) == 0);
    memcpy(prefix, scripts_head, sizeof scripts_head);
    bytes_put_u64(prefix + AT_FIRST, id.first);
    const enum rd_err err = buf_append(out, prefix, sizeof prefix);
    return err != RD_OK ? err : buf_append(out, owner.data, owner.len);
}

bool page_parse(struct resp_slice key, struct resp_slice *owner, struct page_id *id) {
    if (key.len < PREFIX_BYTES || !is_among_scripts(key) || key.data[AT_ZERO] != 0)
        return false;
    const struct page_id read = {key.data[AT_KIND], key.data[AT_DEPTH],
                                 bytes_get_u64(key.data + AT_FIRST)};
    const struct resp_slice rest = {key.data + PREFIX_BYTES, key.len - PREFIX_BYTES};
    if (!page_kind_is_paged(read.kind) || read.depth > PAGE_MOST_DEPTH ||
        read.first >= page_width(0) || read.first % page_width(read.depth) != 0 ||
        is_among_scripts(rest))
        return false;
    *id = read;
    *owner = rest;
    return true;
}
