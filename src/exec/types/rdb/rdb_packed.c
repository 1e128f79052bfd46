/* Listpacks, ziplists and intsets. See rdb_packed.h.
 *
 * A listpack: its bytes (4), the number of items (2), the items, 0xff. An item: a first byte that
 * says what it is, a string or a number, and behind it how long it was, for who walks backwards.
 *
 * A ziplist: its bytes (4), where the last item begins (4), the number of items (2), the items,
 * 0xff. An item: how long the one before it was, a first byte that says what it is, a string or a
 * number.
 *
 * An intset: the bytes of each number (4), how many there are (4), the numbers.
 *
 * All numbers have the lowest byte first, but for the lengths of strings. */
#include "exec/types/rdb/rdb_packed.h"

#include <stdio.h>

#define LISTPACK_HEAD 6
#define ZIPLIST_HEAD 10
#define INTSET_HEAD 8
#define END 0xff

enum rd_err rdb_packed_open(struct resp_slice bytes, enum rdb_packing packing,
                            struct rdb_packed *out) {
    static const size_t heads[] = {LISTPACK_HEAD, ZIPLIST_HEAD, INTSET_HEAD};
    *out = (struct rdb_packed){.packing = packing, .r = {bytes.data, bytes.len}};
    const uint8_t *head = rdb_take(&out->r, heads[packing]);
    if (head == NULL)
        return RD_EPROTO;
    if (packing != RDB_INTSET)
        return rdb_get_le(head, 4) == bytes.len ? RD_OK : RD_EPROTO;
    out->width = rdb_get_le(head, 4);
    out->count = rdb_get_le(head + 4, 4);
    bool fits = out->width == 2 || out->width == 4 || out->width == 8;
    return fits && out->r.left == out->count * out->width ? RD_OK : RD_EPROTO;
}

/* A number, as text. */
static enum rd_err give_text(int64_t number, struct elements *keeper, struct resp_slice *out) {
    char text[24];
    int len = snprintf(text, sizeof text, "%lld", (long long)number);
    *out = elements_keep(keeper, text, (size_t)len);
    return elements_error(keeper);
}

/* One that is stored in `size` bytes. */
static enum rd_err give_number(struct rdb_reader *r, size_t size, struct elements *keeper,
                               struct resp_slice *out) {
    const uint8_t *bytes = rdb_take(r, size);
    if (bytes == NULL)
        return RD_EPROTO;
    unsigned unused = 64 - 8 * (unsigned)size; /* the sign goes up to the highest bit */
    return give_text((int64_t)(rdb_get_le(bytes, size) << unused) >> unused, keeper, out);
}

static enum rd_err give_string(struct rdb_reader *r, uint64_t len, struct resp_slice *out) {
    const uint8_t *bytes = rdb_take(r, len);
    *out = (struct resp_slice){bytes, len};
    return bytes == NULL ? RD_EPROTO : RD_OK;
}

/* ---- listpacks ------------------------------------------------------------------------------- */

/* How many bytes behind an item say that it has `bytes`, with seven bits each. Where all their bits
 * are set, Redis 7 puts a zero in front, and Redis 8.8 does not. This counts it. */
static size_t back_bytes(size_t bytes) {
    return bytes <= 127 ? 1 : bytes < 16383 ? 2 : bytes < 2097151 ? 3 : bytes < 268435455 ? 4 : 5;
}

bool rdb_listpack_is_portable(size_t string_bytes) {
    size_t bytes = 5 + string_bytes; /* with the head of a long string */
    return bytes <= 128 || back_bytes(bytes) == back_bytes(bytes - 1);
}

static void put_item(struct rdb_listpack *pack, const uint8_t *head, size_t head_len,
                     struct resp_slice body) {
    size_t bytes = head_len + body.len, back_len = back_bytes(bytes);
    uint8_t back[5];
    for (size_t i = 0; i < back_len; i++) /* the highest bit says that more stands before it */
        back[i] = (uint8_t)((bytes >> (7 * (back_len - 1 - i)) & 0x7f) | (i > 0 ? 0x80 : 0));
    if (pack->err == RD_OK)
        pack->err = buf_append(&pack->items, head, head_len);
    if (pack->err == RD_OK)
        pack->err = buf_append(&pack->items, body.data, body.len);
    if (pack->err == RD_OK)
        pack->err = buf_append(&pack->items, back, back_len);
    pack->count++;
}

void rdb_listpack_number(struct rdb_listpack *pack, uint64_t number) {
    uint8_t head[9] = {number < 0x80 ? (uint8_t)number : 0xf4};
    rdb_put_le(head + 1, number, 8);
    put_item(pack, head, number < 0x80 ? 1 : sizeof head, (struct resp_slice){0});
}

void rdb_listpack_string(struct rdb_listpack *pack, struct resp_slice string) {
    uint8_t head[5] = {string.len < 64 ? (uint8_t)(0x80 | string.len) : 0xf0};
    rdb_put_le(head + 1, string.len, 4);
    put_item(pack, head, string.len < 64 ? 1 : sizeof head, string);
}

enum rd_err rdb_listpack_end(struct rdb_listpack *pack, struct buf *out) {
    static const uint8_t end = END;
    uint8_t head[LISTPACK_HEAD];
    size_t bytes = LISTPACK_HEAD + buf_len(&pack->items) + 1;
    rdb_put_le(head, bytes, 4);
    rdb_put_le(head + 4, pack->count < UINT16_MAX ? pack->count : UINT16_MAX, 2);
    enum rd_err err = pack->err != RD_OK ? pack->err : rdb_put_count(out, bytes);
    err = err != RD_OK ? err : buf_append(out, head, sizeof head);
    err = err != RD_OK ? err : buf_append(out, buf_data(&pack->items), buf_len(&pack->items));
    buf_free(&pack->items);
    return err != RD_OK ? err : buf_append(out, &end, 1);
}

static enum rd_err read_listpack_item(struct rdb_reader *r, uint8_t first, struct elements *keeper,
                                      struct resp_slice *out) {
    static const uint8_t sizes[] = {2, 3, 4, 8}; /* of the numbers 0xf1 to 0xf4 */
    const uint8_t *more;
    if (first < 0x80)
        return give_text(first, keeper, out);
    if (first < 0xc0)
        return give_string(r, first & 0x3f, out);
    if (first >= 0xf1)
        return first <= 0xf4 ? give_number(r, sizes[first - 0xf1], keeper, out) : RD_EPROTO;
    if (first == 0xf0)
        return (more = rdb_take(r, 4)) == NULL ? RD_EPROTO
                                               : give_string(r, rdb_get_le(more, 4), out);
    if ((more = rdb_take(r, 1)) == NULL)
        return RD_EPROTO;
    if (first >= 0xe0)
        return give_string(r, (uint64_t)(first & 0x0f) << 8 | *more, out);
    int number = (first & 0x1f) << 8 | *more; /* 13 bits */
    return give_text(number >= 4096 ? number - 8192 : number, keeper, out);
}

static enum rd_err next_of_listpack(struct rdb_reader *r, struct elements *keeper,
                                    struct resp_slice *out) {
    const uint8_t *first = rdb_take(r, 1);
    if (first == NULL)
        return RD_EPROTO;
    if (*first == END)
        return r->left == 0 ? RD_ENOTFOUND : RD_EPROTO;
    size_t before = r->left + 1;
    enum rd_err err = read_listpack_item(r, *first, keeper, out);
    const size_t bytes = before - r->left;
    size_t back = back_bytes(bytes);
    if (back > 1 && bytes >> 7 * (back - 1) == 0 && r->left > 0 && *r->at != 0)
        back--; /* without the zero */
    return err == RD_OK && rdb_take(r, back) == NULL ? RD_EPROTO : err;
}

/* ---- ziplists -------------------------------------------------------------------------------- */

static enum rd_err read_ziplist_item(struct rdb_reader *r, uint8_t first, struct elements *keeper,
                                     struct resp_slice *out) {
    const uint8_t *more;
    switch (first >> 6) {
    case 0:
        return give_string(r, first, out);
    case 1:
        more = rdb_take(r, 1);
        return more == NULL ? RD_EPROTO
                            : give_string(r, (uint64_t)(first & 0x3f) << 8 | *more, out);
    case 2:
        more = rdb_take(r, 4);
        return more == NULL ? RD_EPROTO
                            : give_string(r,
                                          (uint64_t)more[0] << 24 | (uint64_t)more[1] << 16 |
                                              (uint64_t)more[2] << 8 | more[3],
                                          out);
    default:
        break;
    }
    size_t size = first == 0xc0   ? 2
                  : first == 0xd0 ? 4
                  : first == 0xe0 ? 8
                  : first == 0xf0 ? 3
                  : first == 0xfe ? 1
                                  : 0;
    if (size > 0)
        return give_number(r, size, keeper, out);
    return first > 0xf0 && first < 0xfe ? give_text((first & 0x0f) - 1, keeper, out) : RD_EPROTO;
}

static enum rd_err next_of_ziplist(struct rdb_reader *r, struct elements *keeper,
                                   struct resp_slice *out) {
    const uint8_t *before = rdb_take(r, 1);
    if (before == NULL)
        return RD_EPROTO;
    if (*before == END)
        return r->left == 0 ? RD_ENOTFOUND : RD_EPROTO;
    if (*before == 0xfe && rdb_take(r, 4) == NULL)
        return RD_EPROTO;
    const uint8_t *first = rdb_take(r, 1);
    return first == NULL ? RD_EPROTO : read_ziplist_item(r, *first, keeper, out);
}

/* ---- all ------------------------------------------------------------------------------------- */

enum rd_err rdb_packed_next(struct rdb_packed *packed, struct elements *keeper,
                            struct resp_slice *out) {
    if (packed->packing == RDB_LISTPACK)
        return next_of_listpack(&packed->r, keeper, out);
    if (packed->packing == RDB_ZIPLIST)
        return next_of_ziplist(&packed->r, keeper, out);
    if (packed->count == 0)
        return RD_ENOTFOUND;
    packed->count--;
    return give_number(&packed->r, packed->width, keeper, out);
}

enum rd_err rdb_read_kept(struct rdb_reader *r, uint64_t max_bytes, struct elements *keeper,
                          struct resp_slice *out) {
    struct blob *blob = NULL;
    enum rd_err err = rdb_read_string(r, max_bytes, &blob);
    if (err == RD_OK) {
        *out = elements_keep(keeper, blob->bytes, blob->len);
        err = elements_error(keeper);
    }
    blob_unref(blob);
    return err;
}
