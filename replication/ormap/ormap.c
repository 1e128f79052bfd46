/* The head of a collection. See ormap.h.
 *
 * Encoding (ormap_bytes.h): the clock's slices as a string; the root of the tree; XXH3 of all
 * before it as a word. */
#include "replication/ormap/ormap.h"

#include "base/hash.h"
#include "replication/ormap/ormap_bytes.h"
#include "replication/ormap/ormap_summary.h"

#define CHECKSUM_BYTES 8

static bool split_head(struct resp_slice head, struct resp_slice *clock, struct resp_slice *root) {
    *clock = *root = (struct resp_slice){0};
    return head.len == 0 || (take_string(&head, clock) && head.len >= CHECKSUM_BYTES &&
                             take_bytes(&head, head.len - CHECKSUM_BYTES, root));
}

bool ormap_head_is_valid(struct resp_slice head) {
    struct resp_slice clock, root;
    if (head.len == 0 || !split_head(head, &clock, &root))
        return false;
    const size_t len = head.len - CHECKSUM_BYTES;
    return bytes_get_u64(head.data + len) == hash_xxh64(head.data, len, 0) &&
           btree_root_is_valid(root);
}

enum rd_err ormap_open(struct arena *arena, struct resp_slice head, struct btree_pager *pager,
                       struct btree_shape shape, struct ormap *out) {
    struct ormap map = {.tree = {.pager = pager, .shape = shape}};
    if (!split_head(head, &map.encoded_clock, &map.tree.root))
        return RD_EPROTO;
    const enum rd_err err = ormap_slices_decode(arena, map.encoded_clock, &map.clock);
    if (err != RD_OK)
        return err;
    for (size_t i = 0; i < map.clock.count; i++) {
        const struct ormap_slice *range = &map.clock.items[i];
        if (range->is_full || !resp_slice_equal(range->mark, range->context.vector))
            return RD_EPROTO;
    }
    *out = map;
    return RD_OK;
}

enum rd_err ormap_encode_head(const struct ormap_slices *clock, struct resp_slice root,
                              struct blob **out) {
    struct buf encoded = {0};
    enum rd_err err = ormap_slices_encode(clock, &encoded);
    if (err == RD_OK)
        err = blob_alloc(VARINT_MAX_BYTES + buf_len(&encoded) + root.len + CHECKSUM_BYTES, out);
    if (err == RD_OK) {
        uint8_t *first = (*out)->bytes;
        uint8_t *at = put_bytes(put_string(first, resp_slice_of(&encoded)), root);
        at = put_word(at, hash_xxh64(first, (size_t)(at - first), 0));
        blob_shorten(*out, (size_t)(at - first));
    }
    buf_free(&encoded);
    return err;
}

uint64_t ormap_digest(const struct ormap *map) {
    const struct btree_child top = btree_top(&map->tree);
    const struct resp_slice clock = map->encoded_clock;
    return clock.len == 0
               ? 0
               : hash_xxh64(clock.data, clock.len, ormap_summary_read(top.summary).digest);
}

uint64_t ormap_expires_ms(const struct ormap *map) {
    const struct btree_child top = btree_top(&map->tree);
    struct ormap_expiry expiry,
        newest = {.expires_ms = ormap_summary_read(top.summary).newest_key_expires_ms};
    for (size_t i = 0; i < map->clock.count; i++) {
        struct resp_slice rest = map->clock.items[i].context.expiries;
        if (ormap_expiry_next(&rest, &expiry) && expiry.stamp >= newest.stamp)
            newest = expiry;
    }
    return newest.expires_ms;
}
