/* Regions: sites that are far from each other, in a cluster with `regions yes`.
 *
 * A member's region is the part of its zone before the first slash, or all of a zone without one.
 */
#ifndef RD_REPLICATION_VALUES_RING_REGION_H
#define RD_REPLICATION_VALUES_RING_REGION_H

#include <string.h>

#include "resp/slice.h"

/* The name of the region of `zone`, from which it is borrowed. */
static inline struct resp_slice region_of_zone(const char *zone) {
    return (struct resp_slice){(const uint8_t *)zone, strcspn(zone, "/")};
}

/* Orders two zones by the names of their regions. */
static inline int region_compare(const char *zone, const char *other_zone) {
    return resp_slice_compare(region_of_zone(zone), region_of_zone(other_zone));
}

#endif
