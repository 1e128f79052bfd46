/* Collections in the layout of commit 6fab61a5, whose elements are siblings of their object. */
#ifndef RD_REPLICATION_VALUES_OBJECT_UPGRADE_H
#define RD_REPLICATION_VALUES_OBJECT_UPGRADE_H

#include "replication/values/object.h"

/* True if it has such elements. */
bool object_has_old_elements(const struct object *object);

/* Makes a collection of them, with the same dots. Any other object stays as it is. Errors:
 * RD_ENOMEM, RD_ETOOBIG, nothing changed. */
enum rd_err object_upgrade(struct object *object);

#endif
