/* Places on earth as scores of a sorted set: 26 bits of longitude and 26 of latitude, interleaved,
 * so that near places mostly have near scores. As in Redis, to the last bit. */
#ifndef RD_EXEC_TYPES_GEO_GEO_H
#define RD_EXEC_TYPES_GEO_GEO_H

#include <stddef.h>
#include <stdint.h>

#define GEO_MAX_LONGITUDE 180.0
#define GEO_MAX_LATITUDE 85.05112878 /* of the maps that are squares */

struct geo_point {
    double longitude, latitude; /* degrees */
};

/* The score of a place; `max_latitude`: GEO_MAX_LATITUDE, or 90 for geohashes as others write
 * them. */
uint64_t geo_encode(const struct geo_point *point, double max_latitude);

/* The middle of the places that have that score. */
struct geo_point geo_decode(uint64_t bits);

/* The metres between two places, on a sphere. */
double geo_distance(const struct geo_point *a, const struct geo_point *b);

/* True if `point` lies in a box around `centre`, whose sides are given in metres. */
bool geo_in_box(const struct geo_point *centre, const struct geo_point *point, double width,
                double height);

/* The scores from `first` to before `end`. */
struct geo_scores {
    uint64_t first, end;
};

#define GEO_MOST_RANGES 18

/* Finds the scores of all places in such a box, or in a circle that fits into it, and of some
 * around them. Returns how many ranges these are; they ascend, and do not overlap. */
size_t geo_cover(const struct geo_point *centre, double width, double height,
                 struct geo_scores out[GEO_MOST_RANGES]);

/* The corners of a polygon, at least one. As in Valkey, its sides are straight lines on a map of
 * longitudes and latitudes, and do not cross the 180th meridian. */
struct geo_polygon {
    struct geo_point *corners;
    size_t count;
};

/* The mean of its corners on the sphere, from which distances are measured. */
struct geo_point geo_polygon_centre(const struct geo_polygon *polygon);

/* True if `point` lies in it. */
bool geo_in_polygon(const struct geo_polygon *polygon, const struct geo_point *point);

/* As geo_cover, of the places in it. */
size_t geo_cover_polygon(const struct geo_polygon *polygon, struct geo_scores out[GEO_MOST_RANGES]);

#endif
