/* See object_upgrade.h. */
#include "replication/values/object_upgrade.h"

#include "compat/translate.h"

bool object_has_old_elements(const struct object *object) {
    if (object->bundle != NULL)
        return true;
    for (uint32_t i = 0; i < object->count; i++)
        if (kind_is_collection(object->siblings[i].kind))
            return true;
    return false;
}

enum rd_err object_upgrade(struct object *object) {
    struct blob *old = NULL, *row = NULL;
    struct object upgraded;
    if (!object_has_old_elements(object))
        return RD_OK;
    enum rd_err err = object_encode_blob(object, &old);
    if (err == RD_OK)
        err = old_row_translate((struct resp_slice){old->bytes, old->len}, &row);
    if (err == RD_OK)
        err = object_decode_blob(row, true, &upgraded);
    if (err == RD_OK) {
        object_free(object);
        *object = upgraded;
    }
    blob_unref(old);
    blob_unref(row);
    return err;
}
