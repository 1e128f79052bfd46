/* GEOADD, GEOPOS, GEODIST, GEOHASH: places of one sorted set. Not here: what looks for places near
 * another one (value_geo_search.c). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/types/collection_values.h"
#include "exec/types/collections.h"
#include "exec/types/geo/geo_value.h"
#include "exec/types/zset/zset_range.h"

/* ---- what all of them share ------------------------------------------------------------------ */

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

/* ---- GEOADD ---------------------------------------------------------------------------------- */

/* The same command as a ZADD, whose scores are written at `texts`. Wrong places write the error. */
static size_t make_zadd(struct value_op *op, size_t first, struct resp_slice *argv,
                        char (*texts)[24]) {
    size_t argc = first;
    memcpy(argv, op->argv, first * sizeof *argv);
    for (size_t i = first; i < op->argc; i += 3, texts++) {
        struct geo_point point;
        if (!geo_parse_point(op, i, &point)) {
            return 0;
        }
        int len = snprintf(*texts, sizeof *texts, "%llu",
                           (unsigned long long)geo_encode(&point, GEO_MAX_LATITUDE));
        argv[argc++] = (struct resp_slice){(const uint8_t *)*texts, (size_t)len};
        argv[argc++] = op->argv[i + 2];
    }
    return argc;
}

void value_geoadd(struct value_op *op) {
    size_t first = 2;
    bool nx = false, xx = false;
    while (value_arg_is(op, first, "nx") || value_arg_is(op, first, "xx") ||
           value_arg_is(op, first, "ch")) {
        nx = nx || value_arg_is(op, first, "nx");
        xx = xx || value_arg_is(op, first, "xx");
        first++;
    }
    if ((op->argc - first) % 3 != 0 || (nx && xx)) {
        value_error(op, "ERR syntax error");
        return;
    }
    const struct resp_slice *own = op->argv;
    size_t own_count = op->argc;
    struct resp_slice *argv = calloc(own_count, sizeof *argv);
    char(*texts)[24] = calloc(own_count, sizeof *texts);
    op->err = argv == NULL || texts == NULL ? RD_ENOMEM : RD_OK;
    size_t argc = op->err == RD_OK ? make_zadd(op, first, argv, texts) : 0;
    if (argc > 0) {
        op->argv = argv;
        op->argc = argc;
        value_zadd(op);
        op->argv = own;
        op->argc = own_count;
    }
    free(argv);
    free(texts);
}

/* ---- showing --------------------------------------------------------------------------------- */

void value_geopos(struct value_op *op) {
    struct geo_point point;
    if (value_checked(op) || !collection_is(op, KIND_ZSET)) {
        return;
    }
    resp_write_array(&op->w, op->argc - 2);
    for (size_t i = 2; i < op->argc; i++) {
        if (geo_find(op->elements, op->argv[i], &point)) {
            geo_write_point(op, &point);
        } else {
            resp_write_null_array(&op->w);
        }
    }
}

void value_geodist(struct value_op *op) {
    struct geo_point from, to;
    double unit = 1;
    if (op->argc > 5) {
        value_error(op, "ERR syntax error");
    } else if (op->argc == 5 && !geo_parse_unit(op, 4, &unit)) {
        return;
    }
    if (value_checked(op) || !collection_is(op, KIND_ZSET)) {
        return;
    }
    if (geo_find(op->elements, op->argv[2], &from) && geo_find(op->elements, op->argv[3], &to)) {
        geo_write_distance(op, geo_distance(&from, &to), unit);
    } else {
        resp_write_null(&op->w);
    }
}

/* Of eleven letters, the last stands for two bits only, and Redis always writes 0 there. */
void value_geohash(struct value_op *op) {
    static const char letters[] = "0123456789bcdefghjkmnpqrstuvwxyz";
    struct geo_point point;
    if (value_checked(op) || !collection_is(op, KIND_ZSET)) {
        return;
    }
    resp_write_array(&op->w, op->argc - 2);
    for (size_t i = 2; i < op->argc; i++) {
        if (!geo_find(op->elements, op->argv[i], &point)) {
            resp_write_null(&op->w);
            continue;
        }
        uint64_t bits = geo_encode(&point, 90);
        char text[11];
        for (int k = 0; k < 10; k++) {
            text[k] = letters[bits >> (52 - 5 * (k + 1)) & 31];
        }
        text[10] = letters[0];
        resp_write_bulk(&op->w, text, sizeof text);
    }
}
