/* The commands on places on a map, as data like those of exec_rows.c, with the same invariants. */
#include "exec/commands/geo_rows.h"

#include "exec/commands/bitmap_rows.h"
#include "exec/commands/row_words.h"
#include "exec/types/collection_values.h"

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
     EVENTS(EVENT("georadiusstore", ZSET, IF_POSITIVE))},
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
     EVENTS(EVENT("georadiusstore", ZSET, IF_POSITIVE))},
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
     .summary = "Replies the members in a circle or a box.",
     .syntax = "key <from: FROMMEMBER member|FROMLONLAT longitude latitude> <by: BYRADIUS radius "
               "unit|BYBOX width height unit> [order: ASC|DESC] [COUNT count] [ANY] [WITHCOORD] "
               "[WITHDIST] [WITHHASH]",
     .value = value_geosearch, .joint = VALUE_PLACES},
    {"geosearchstore", ROUTE(KEYS_TOGETHER), -8, KEYS(1, 2, 1, "OW update"),
     .rest_flags = "RO access", .flags = WRITE | OOM, .acl = COMMAND_ACL_GEO, .group = "geo",
     .since = "6.2.0", .complexity = "O(log(N)+M) for N members, of which M are near the area",
     .summary = "Stores the members in a circle or a box; replies how many these are.",
     .syntax =
         "destination source <from: FROMMEMBER member|FROMLONLAT longitude latitude> <by: BYRADIUS "
         "radius unit|BYBOX width height unit> [order: ASC|DESC] [COUNT count] [ANY] [STOREDIST]",
     .value = value_geosearch, .joint = VALUE_PLACES,
     EVENTS(EVENT("geosearchstore", ZSET, IF_POSITIVE))},
};

const struct command_table geo_rows = {.rows = rows, .count = COUNT(rows), .next = &bitmap_rows};
