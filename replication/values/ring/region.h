/* Regions: sites that are far from each other.
 *
 * A member's region is the part of its zone before the first slash. A cluster that was founded
 * without regions can be given a *first region*, to which all zones without a slash belong.
 */
#ifndef RD_REPLICATION_VALUES_RING_REGION_H
#define RD_REPLICATION_VALUES_RING_REGION_H

#include <ctype.h>
#include <string.h>

#include "replication/values/ring/ring.h"
#include "resp/slice.h"

/* The name of the region of `zone`, borrowed from one of the two. `first_region` may be empty. */
static inline struct resp_slice region_of_zone(const char *zone, const char *first_region) {
    const size_t len = strcspn(zone, "/");
    return zone[len] == '\0' && first_region[0] != '\0'
               ? resp_slice_text(first_region)
               : (struct resp_slice){(const uint8_t *)zone, len};
}

/* Orders two zones by the names of their regions. */
static inline int region_compare(const char *zone, const char *other_zone,
                                 const char *first_region) {
    return resp_slice_compare(region_of_zone(zone, first_region),
                              region_of_zone(other_zone, first_region));
}

/* True if a region may be called so. */
static inline bool region_is_name(struct resp_slice name) {
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.data[i];
        if (isalnum(c) == 0 && c != '.' && c != '-' && c != '_') {
            return false;
        }
    }
    return name.len > 0 && name.len + sizeof "/1" <= RING_ZONE_BYTES;
}

#endif
