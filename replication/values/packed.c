/* Names and values in one blob. See packed.h. */
#include "replication/values/packed.h"

#include <string.h>

#include "replication/values/elements.h"
#include "replication/version/varint.h"

enum rd_err packed_new(struct resp_slice name, struct resp_slice value, struct blob **out) {
    struct blob *blob;
    if (name.len > BLOB_MAX_BYTES || value.len > BLOB_MAX_BYTES)
        return RD_ETOOBIG;
    enum rd_err err = blob_alloc(VARINT_MAX_BYTES + name.len + value.len, &blob);
    if (err != RD_OK)
        return err;
    size_t at = varint_write(blob->bytes, name.len);
    if (name.len > 0)
        memcpy(blob->bytes + at, name.data, name.len);
    if (value.len > 0)
        memcpy(blob->bytes + at + name.len, value.data, value.len);
    blob_shorten(blob, at + name.len + value.len);
    *out = blob;
    return RD_OK;
}

enum rd_err packed_read(const struct blob *blob, struct packed *out) {
    size_t at = 0;
    uint64_t len;
    if (varint_get(blob->bytes, blob->len, &at, &len) != RD_OK || len > blob->len - at)
        return RD_EPROTO;
    out->name = (struct resp_slice){blob->bytes + at, (size_t)len};
    out->value = (struct resp_slice){out->name.data + len, blob->len - at - (size_t)len};
    return RD_OK;
}

enum rd_err packed_new_kind(uint8_t kind, struct resp_slice name, struct resp_slice value,
                            struct blob **out) {
    return kind == KIND_STRING ? blob_new(value.data, value.len, out)
                               : packed_new(name, value, out);
}

enum rd_err packed_read_kind(uint8_t kind, const struct blob *blob, struct packed *out) {
    if (kind != KIND_STRING)
        return packed_read(blob, out);
    *out = (struct packed){{blob->bytes, 0}, {blob->bytes, blob->len}};
    return RD_OK;
}
