/* Changed rows; see change_row.h. */
#include "store/backup/change_row.h"

#include "replication/values/patch/row_patch.h"
#include "replication/version/codec.h"

enum rd_err change_row_append(struct buf *out, const struct change_row *change) {
    uint8_t *to = NULL;
    const enum rd_err err = buf_reserve(out, 1, &to);
    if (err != RD_OK) {
        return err;
    }
    *to = change->is_patched;
    buf_commit(out, 1);
    return backup_row_append(out, &change->row);
}

enum rd_err change_row_take(struct resp_slice *rest, struct change_row *out) {
    if (rest->len == 0) {
        return RD_ENOTFOUND;
    }
    struct resp_slice behind = bytes_from(*rest, 1);
    out->is_patched = rest->data[0] == 1;
    if (rest->data[0] > 1 || backup_row_take(&behind, &out->row) != RD_OK ||
        (out->is_patched && out->row.value == NULL)) {
        return RD_ECORRUPT;
    }
    *rest = behind;
    return RD_OK;
}

enum rd_err change_row_apply(const struct change_row *change, struct blob **value) {
    struct resp_slice rest = {change->row.value, change->row.value_len};
    enum rd_err err = RD_OK;
    if (!change->is_patched) {
        blob_unref(*value);
        *value = NULL;
        return rest.data == NULL ? RD_OK : blob_new(rest.data, rest.len, value);
    }
    while (err == RD_OK && rest.len > 0) {
        struct resp_slice patch;
        struct blob *old = *value;
        if (!take_string(&rest, &patch)) {
            return RD_ECORRUPT;
        }
        if (old != NULL && row_patch_is_of(old, patch)) {
            err = row_patch_apply(old, patch, value);
            blob_unref(err == RD_OK ? old : NULL);
        }
    }
    return err;
}
