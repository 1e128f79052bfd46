/* What commands on places share: their arguments and replies. */
#ifndef RD_EXEC_TYPES_GEO_GEO_VALUE_H
#define RD_EXEC_TYPES_GEO_GEO_VALUE_H

#include "exec/types/geo/geo.h"
#include "exec/types/value.h"

/* Parses argument `index` as a unit of length, in metres; the two from `index` on as a place. On
 * failure both write the error and return false. */
bool geo_parse_unit(struct value_op *op, size_t index, double *out);
bool geo_parse_point(struct value_op *op, size_t index, struct geo_point *out);

/* Finds where a member is; false: it is not there. */
bool geo_find(const struct elements *elements, struct resp_slice member, struct geo_point *out);

/* Writes a distance in a unit; a place as longitude and latitude. */
void geo_write_distance(struct value_op *op, double metres, double unit);
void geo_write_point(struct value_op *op, const struct geo_point *point);

#endif
