/* The expiry of a popped key, in replies and orders. See popped_expiry.h. */
#include "exec/table/transactions/popped_expiry.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/types/value.h"
#include "replication/version/bytes.h"

enum rd_err popped_expiry_note(const struct rmw_input *in, uint64_t **out) {
    uint64_t *noted = NULL;
    for (size_t i = 0; i < in->key_count; i++) {
        if (in->keys[i].expires_ms == 0)
            continue;
        noted = noted != NULL ? noted : calloc(in->key_count, sizeof *noted);
        if (noted == NULL)
            return RD_ENOMEM;
        noted[i] = in->keys[i].expires_ms;
    }
    *out = noted;
    return RD_OK;
}

enum rd_err popped_expiry_tell(const struct rmw_input *in, const uint64_t *noted,
                               struct buf *reply) {
    size_t popped = 0;
    while (popped < in->key_count && !in->keys[popped].changed)
        popped++;
    if (popped == in->key_count || noted[popped] == 0)
        return RD_OK;
    struct buf whole = {0};
    enum rd_err err = buf_printf(&whole, ":%" PRIu64 "\r\n", noted[popped]);
    err = err != RD_OK ? err : buf_append(&whole, buf_data(reply), buf_len(reply));
    buf_free(err == RD_OK ? reply : &whole);
    if (err == RD_OK)
        *reply = whole;
    return err;
}

uint64_t popped_expiry_take(struct resp_slice *reply) {
    const uint8_t *end =
        resp_slice_begins(*reply, ":") ? memchr(reply->data, '\n', reply->len) : NULL;
    const size_t len = end != NULL ? (size_t)(end - reply->data) + 1 : 0;
    const size_t frame = strlen(":\r\n");
    int64_t expires_ms = 0;
    if (len <= frame || text_i64((const char *)reply->data + 1, len - frame, &expires_ms) != RD_OK)
        return 0;
    *reply = (struct resp_slice){reply->data + len, reply->len - len};
    return (uint64_t)expires_ms;
}

enum rd_err popped_expiry_pack(const struct resp_slice *argv, size_t argc, uint64_t expires_ms,
                               struct blob **out) {
    struct blob *push = NULL;
    enum rd_err err = value_pack(argv, argc, 2, &push);
    err = err != RD_OK ? err : blob_alloc(push->len + sizeof expires_ms, out);
    if (err == RD_OK) {
        memcpy((*out)->bytes, push->bytes, push->len);
        bytes_put_u64((*out)->bytes + push->len, expires_ms);
    }
    blob_unref(push);
    return err;
}

uint64_t popped_expiry_find(const struct blob *order, size_t at) {
    return order->len - at == sizeof(uint64_t) ? bytes_get_u64(order->bytes + at) : 0;
}
