/* The commands on places on a map: their functions, and at the end their rows. value_geo_search.c
 * has the searches. */
#include "exec/types/geo/geo_commands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/geo/geo_value.h"
#include "exec/types/row_words.h"
#include "exec/types/stream/stream_commands.h"
#include "exec/types/zset/zset_commands.h"
#include "exec/types/zset/zset_range.h"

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

static void value_geoadd(struct value_op *op) {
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
    char (*texts)[24] = calloc(own_count, sizeof *texts);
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

static void value_geopos(struct value_op *op) {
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

static void value_geodist(struct value_op *op) {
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
static void value_geohash(struct value_op *op) {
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

/* ---- rows ------------------------------------------------------------------------------------ */

#define UNIT "<unit: M|KM|FT|MI>"
#define AREA                                                                                       \
    "[from: FROMMEMBER member|FROMLONLAT longitude latitude] <by: BYRADIUS radius " UNIT           \
    "|BYBOX width height " UNIT "|BYPOLYGON num-vertices:integer <vertex: longitude latitude>...>"

static const struct command rows[] = {
    {"geoadd", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM,
     .acl = COMMAND_ACL_GEO, .group = "geo", .since = "3.2.0",
     .complexity = "O(N) where N is the number of members given",
     .summary = "Adds members at longitudes and latitudes, or moves them there.",
     .syntax = "key [condition: NX|XX] [CH] <data: longitude latitude member>...",
     .value = value_geoadd, EVENTS(EVENT("zadd", ZSET, IF_TOUCHED))},
    {"geodist", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_GEO,
     .group = "geo", .since = "3.2.0", .complexity = "O(1)",
     .summary = "Replies how far two members are from each other.",
     .syntax = "key member1 member2 [unit: M|KM|FT|MI]", .value = value_geodist},
    {"geohash", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_GEO,
     .group = "geo", .since = "3.2.0", .complexity = "O(N) where N is the number of members given",
     .summary = "Replies where members are, as geohashes.", .syntax = "key [member...]",
     .value = value_geohash},
    {"geopos", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_GEO,
     .group = "geo", .since = "3.2.0", .complexity = "O(N) where N is the number of members given",
     .summary = "Replies the longitudes and latitudes of members.", .syntax = "key [member...]",
     .value = value_geopos},
    {"georadius", ROUTE(KEYS_TOGETHER), -6, KEYS(1, 1, 1, "RO access"),
     .flags = WRITE | OOM | COMMAND_STORES, .acl = COMMAND_ACL_GEO, .group = "geo",
     .since = "3.2.0", .complexity = "O(log(N)+M) for N members, of which M are near the area",
     .summary = "Replies the members around a place, or stores them.",
     .syntax = "key longitude latitude radius <unit: M|KM|FT|MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[COUNT count] [ANY] [order: ASC|DESC] [store: STORE key|STOREDIST key]",
     .value = value_geosearch, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("georadiusstore", ZSET, IF_POSITIVE))},
    {"georadius_ro", ROUTE(KEYS_TOGETHER), -6, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_GEO, .group = "geo", .since = "3.2.10",
     .complexity = "O(log(N)+M) for N members, of which M are near the area",
     .summary = "Replies the members around a place.",
     .syntax = "key longitude latitude radius <unit: M|KM|FT|MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[COUNT count] [ANY] [order: ASC|DESC]",
     .value = value_geosearch, .joint = VALUE_PLACES},
    {"georadiusbymember", ROUTE(KEYS_TOGETHER), -5, KEYS(1, 1, 1, "RO access"),
     .flags = WRITE | OOM | COMMAND_STORES, .acl = COMMAND_ACL_GEO, .group = "geo",
     .since = "3.2.0", .complexity = "O(log(N)+M) for N members, of which M are near the area",
     .summary = "Replies the members around a member, or stores them.",
     .syntax = "key member radius <unit: M|KM|FT|MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT "
               "count] [ANY] [order: ASC|DESC] [store: STORE key|STOREDIST key]",
     .value = value_geosearch, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("georadiusstore", ZSET, IF_POSITIVE))},
    {"georadiusbymember_ro", ROUTE(KEYS_TOGETHER), -5, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_GEO, .group = "geo", .since = "3.2.10",
     .complexity = "O(log(N)+M) for N members, of which M are near the area",
     .summary = "Replies the members around a member.",
     .syntax = "key member radius <unit: M|KM|FT|MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT "
               "count] [ANY] [order: ASC|DESC]",
     .value = value_geosearch, .joint = VALUE_PLACES},
    {"geosearch", ROUTE(KEYS_TOGETHER), -7, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_GEO, .group = "geo", .since = "6.2.0",
     .complexity = "O(log(N)+M) for N members, of which M are near the area",
     .summary = "Replies the members in a circle, a box or a polygon.",
     .syntax =
         "key " AREA " [order: ASC|DESC] [COUNT count] [ANY] [WITHCOORD] [WITHDIST] [WITHHASH]",
     .value = value_geosearch, .joint = VALUE_PLACES},
    {"geosearchstore", ROUTE(KEYS_TOGETHER), -8, KEYS(1, 2, 1, "OW update"),
     .rest_flags = "RO access", .flags = WRITE | OOM, .acl = COMMAND_ACL_GEO, .group = "geo",
     .since = "6.2.0", .complexity = "O(log(N)+M) for N members, of which M are near the area",
     .summary = "Stores the members in a circle, a box or a polygon; replies how many these are.",
     .syntax = "destination source " AREA " [order: ASC|DESC] [COUNT count] [ANY] [STOREDIST]",
     .value = value_geosearch, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("geosearchstore", ZSET, IF_POSITIVE))},
};

const struct command_table geo_rows = {.rows = rows, .count = COUNT(rows), .next = &stream_rows};
