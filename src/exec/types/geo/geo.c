/* Places on earth. See geo.h. */
#include "exec/types/geo/geo.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#define STEPS 26 /* bits of each coordinate */
#define CELLS (UINT64_C(1) << STEPS)
#define EARTH_RADIUS 6372797.560856 /* metres, as Redis has it */

/* Puts a zero between all bits. */
static uint64_t spread(uint32_t number) {
    uint64_t out = 0;
    for (int i = 0; i < 32; i++) {
        out |= (uint64_t)(number >> i & 1) << (2 * i);
    }
    return out;
}

static uint32_t gather(uint64_t bits) {
    uint32_t out = 0;
    for (int i = 0; i < 32; i++) {
        out |= (uint32_t)(bits >> (2 * i) & 1) << i;
    }
    return out;
}

static uint32_t cell_of(double value, double max) {
    return (uint32_t)((value + max) / (2 * max) * (double)CELLS);
}

uint64_t geo_encode(const struct geo_point *point, double max_latitude) {
    return spread(cell_of(point->latitude, max_latitude)) |
           spread(cell_of(point->longitude, GEO_MAX_LONGITUDE)) << 1;
}

static double middle_of(uint32_t cell, double max) {
    double from = -max + cell * 1.0 / (double)CELLS * (2 * max);
    double to = -max + (cell + 1) * 1.0 / (double)CELLS * (2 * max);
    double middle = (from + to) / 2;
    return middle > max ? max : middle < -max ? -max : middle;
}

struct geo_point geo_decode(uint64_t bits) {
    return (struct geo_point){.longitude = middle_of(gather(bits >> 1), GEO_MAX_LONGITUDE),
                              .latitude = middle_of(gather(bits), GEO_MAX_LATITUDE)};
}

static double radians(double degrees) {
    return degrees * (M_PI / 180.0);
}

static double latitude_distance(double a, double b) {
    return EARTH_RADIUS * fabs(radians(a) - radians(b));
}

double geo_distance(const struct geo_point *a, const struct geo_point *b) {
    double v = sin((radians(b->longitude) - radians(a->longitude)) / 2);
    if (v == 0.0) {
        return latitude_distance(a->latitude, b->latitude);
    }
    double from = radians(a->latitude), to = radians(b->latitude);
    double u = sin((to - from) / 2);
    return 2.0 * EARTH_RADIUS * asin(sqrt(u * u + cos(from) * cos(to) * v * v));
}

bool geo_in_box(const struct geo_point *centre, const struct geo_point *point, double width,
                double height) {
    const struct geo_point beside = {centre->longitude, point->latitude};
    return latitude_distance(point->latitude, centre->latitude) <= height / 2 &&
           geo_distance(point, &beside) <= width / 2;
}

/* ---- the scores of an area ------------------------------------------------------------------- */

/* A *tile* is 2^n by 2^n cells, whose scores follow each other. An area has so many along a
 * side. */
#define SIDE_TILES 3
#define MARGIN 1e-5 /* degrees; more than a cell, and than any rounding */

/* The cells first..last along one coordinate. The greatest coordinate has a cell of its own. */
struct side {
    uint32_t first, last;
};

static double degrees(double angle) {
    return angle * (180.0 / M_PI);
}

static struct side side_of(double from, double to, double max) {
    return (struct side){cell_of(fmax(from, -max), max), cell_of(fmin(to, max), max)};
}

/* How many degrees east or west a place can be that is `metres` away, if neither is nearer to a
 * pole than `latitude`. It follows from the formula of geo_distance. */
static double longitude_reach(double latitude, double metres) {
    const double sine = sin(fmin(metres / EARTH_RADIUS, M_PI) / 2) / cos(radians(latitude));
    return sine < 1 ? degrees(2 * asin(sine)) + MARGIN : GEO_MAX_LONGITUDE;
}

/* Returns how many sides that takes: two where the area crosses the 180th meridian. */
static size_t longitude_sides(double longitude, double reach, struct side out[2]) {
    const double max = GEO_MAX_LONGITUDE, beyond = longitude - copysign(2 * max, longitude);
    out[0] = side_of(longitude - reach, longitude + reach, max);
    if (fabs(beyond) - reach > max) {
        return 1;
    }
    out[1] = side_of(beyond - reach, beyond + reach, max);
    return 2;
}

static bool is_too_long(struct side side, unsigned bits) {
    return (side.last >> bits) - (side.first >> bits) >= SIDE_TILES;
}

static size_t add_tiles(struct side longitudes, struct side latitudes, struct geo_scores *out) {
    size_t count = 0;
    unsigned bits = 0;
    while (is_too_long(longitudes, bits) || is_too_long(latitudes, bits)) {
        bits++;
    }
    for (uint32_t x = longitudes.first >> bits; x <= longitudes.last >> bits; x++) {
        for (uint32_t y = latitudes.first >> bits; y <= latitudes.last >> bits; y++) {
            const uint64_t tile = spread(y) | spread(x) << 1;
            out[count++] = (struct geo_scores){tile << 2 * bits, (tile + 1) << 2 * bits};
        }
    }
    return count;
}

static int by_first(const void *left, const void *right) {
    const struct geo_scores *a = left, *b = right;
    return (a->first > b->first) - (a->first < b->first);
}

/* Sorts the ranges, and joins those that touch. Returns how many are left. */
static size_t join_ranges(struct geo_scores *ranges, size_t count) {
    struct geo_scores *last = ranges;
    assert(count > 0 && count <= GEO_MOST_RANGES);
    qsort(ranges, count, sizeof *ranges, by_first);
    for (const struct geo_scores *at = ranges + 1; at < ranges + count; at++) {
        if (at->first > last->end) {
            *++last = *at;
        } else if (at->end > last->end) {
            last->end = at->end;
        }
    }
    return (size_t)(last - ranges) + 1;
}

size_t geo_cover(const struct geo_point *centre, double width, double height,
                 struct geo_scores out[GEO_MOST_RANGES]) {
    const double north = degrees(height / 2 / EARTH_RADIUS) + MARGIN;
    const double east =
        longitude_reach(fmin(fabs(centre->latitude) + north, GEO_MAX_LATITUDE), width / 2);
    const struct side latitudes =
        side_of(centre->latitude - north, centre->latitude + north, GEO_MAX_LATITUDE);
    struct side longitudes[2];
    size_t count = 0;
    for (size_t i = longitude_sides(centre->longitude, east, longitudes); i > 0; i--) {
        count += add_tiles(longitudes[i - 1], latitudes, out + count);
    }
    return join_ranges(out, count);
}

/* ---- polygons -------------------------------------------------------------------------------- */

struct geo_point geo_polygon_centre(const struct geo_polygon *polygon) {
    double x = 0, y = 0, z = 0;
    for (size_t i = 0; i < polygon->count; i++) {
        const double longitude = radians(polygon->corners[i].longitude);
        const double latitude = radians(polygon->corners[i].latitude);
        x += cos(latitude) * cos(longitude);
        y += cos(latitude) * sin(longitude);
        z += sin(latitude);
    }
    return (struct geo_point){degrees(atan2(y, x)), degrees(atan2(z, hypot(x, y)))};
}

/* A line from the point to the east crosses an odd number of sides. */
bool geo_in_polygon(const struct geo_polygon *polygon, const struct geo_point *point) {
    const struct geo_point *from = &polygon->corners[polygon->count - 1];
    bool is_inside = false;
    for (const struct geo_point *to = polygon->corners; to < polygon->corners + polygon->count;
         from = to++) {
        if ((from->latitude > point->latitude) != (to->latitude > point->latitude)) {
            const double share = (point->latitude - to->latitude) / (from->latitude - to->latitude);
            is_inside ^=
                point->longitude < to->longitude + share * (from->longitude - to->longitude);
        }
    }
    return is_inside;
}

size_t geo_cover_polygon(const struct geo_polygon *polygon,
                         struct geo_scores out[GEO_MOST_RANGES]) {
    struct geo_point low = polygon->corners[0], high = low;
    for (const struct geo_point *at = polygon->corners; at < polygon->corners + polygon->count;
         at++) {
        low = (struct geo_point){fmin(low.longitude, at->longitude),
                                 fmin(low.latitude, at->latitude)};
        high = (struct geo_point){fmax(high.longitude, at->longitude),
                                  fmax(high.latitude, at->latitude)};
    }
    const struct side longitudes =
        side_of(low.longitude - MARGIN, high.longitude + MARGIN, GEO_MAX_LONGITUDE);
    const struct side latitudes =
        side_of(low.latitude - MARGIN, high.latitude + MARGIN, GEO_MAX_LATITUDE);
    return join_ranges(out, add_tiles(longitudes, latitudes, out));
}
