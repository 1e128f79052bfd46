/* Arguments and replies of commands on places. See geo_value.h. */
#include "exec/types/geo/geo_value.h"

#include <stdio.h>

#include "exec/types/collections.h"
#include "replication/values/elements/zset_member.h"

bool geo_parse_unit(struct value_op *op, size_t index, double *out) {
    static const struct {
        const char *name;
        double metres;
    } units[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (value_arg_is(op, index, units[i].name)) {
            *out = units[i].metres;
            return true;
        }
    }
    value_error(op, "ERR unsupported unit provided. please use M, KM, FT, MI");
    return false;
}

bool geo_parse_point(struct value_op *op, size_t index, struct geo_point *out) {
    if (!collection_double(op->argv[index], &out->longitude) ||
        !collection_double(op->argv[index + 1], &out->latitude)) {
        value_error(op, "ERR value is not a valid float");
        return false;
    }
    if (out->longitude < -GEO_MAX_LONGITUDE || out->longitude > GEO_MAX_LONGITUDE ||
        out->latitude < -GEO_MAX_LATITUDE || out->latitude > GEO_MAX_LATITUDE) {
        value_errorf(op, "ERR invalid longitude,latitude pair %f,%f", out->longitude,
                     out->latitude);
        return false;
    }
    return true;
}

bool geo_find(const struct elements *elements, struct resp_slice member, struct geo_point *out) {
    const struct element *element = elements_find(elements, member);
    if (element != NULL) {
        *out = geo_decode((uint64_t)zset_score(element));
    }
    return element != NULL;
}

void geo_write_distance(struct value_op *op, double metres, double unit) {
    char text[340];
    int len = snprintf(text, sizeof text, "%.4f", metres / unit);
    resp_write_bulk(&op->w, text, (size_t)len);
}

static void write_coordinate(struct value_op *op, double degrees) {
    char text[AMOUNT_TEXT_BYTES + 4];
    size_t len = amount_print_float(degrees, text + 1);
    if (op->w.proto == 2) {
        resp_write_bulk(&op->w, text + 1, len);
        return;
    }
    text[0] = ',';
    text[1 + len] = '\r';
    text[2 + len] = '\n';
    resp_write_raw(&op->w, text, len + 3);
}

void geo_write_point(struct value_op *op, const struct geo_point *point) {
    resp_write_array(&op->w, 2);
    write_coordinate(op, point->longitude);
    write_coordinate(op, point->latitude);
}
