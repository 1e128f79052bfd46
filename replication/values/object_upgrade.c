/* See object_upgrade.h. */
#include "replication/values/object_upgrade.h"

bool object_has_old_elements(const struct object *object) {
    if (object->bundle != NULL)
        return true;
    for (uint32_t i = 0; i < object->count; i++)
        if (object->siblings[i].kind != KIND_STRING && object->siblings[i].kind != KIND_TTL)
            return true;
    return false;
}

enum rd_err object_upgrade(struct object *object) {
    return object_has_old_elements(object) ? RD_ETOOBIG : RD_OK;
}
