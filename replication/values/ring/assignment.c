/* A ring, its preference lists, and who is who; see assignment.h. */
#include "replication/values/ring/assignment.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/ring/first_homes.h"
#include "replication/values/ring/region.h"

static void free_region(struct assignment *assignment) {
    preflist_free(&assignment->preflist);
    ring_free(&assignment->ring);
    free(assignment->names);
    free(assignment->firsts);
}

void assignment_free(struct assignment *assignment) {
    for (struct assignment *at = assignment->next, *next; at != NULL; at = next) {
        next = at->next;
        free_region(at);
        free(at);
    }
    free_region(assignment);
    *assignment = (struct assignment){0};
}

/* The ring has sorted the members: finds each again by its placement id, which no two share. */
static void name_all(struct assignment *made, const struct ring_member *members,
                     const uint16_t *names, size_t count) {
    size_t sorted_count;
    const struct ring_member *sorted = ring_members(made->ring, &sorted_count);
    assert(sorted_count == count);
    for (size_t i = 0; i < count; i++) {
        size_t at = 0;
        while (node_id_compare(&members[at].placement, &sorted[i].placement) != 0)
            at++;
        made->names[i] = names[at];
    }
}

/* Fills a zeroed `*out`, which is to be freed after an error too. */
static enum rd_err seat(const struct ring_member *members, const uint16_t *names, size_t count,
                        uint32_t partitions, uint32_t n, struct assignment *out) {
    enum rd_err err = ring_new(members, count, &out->ring);
    if (err == RD_OK && (out->names = calloc(count, sizeof(*out->names))) == NULL)
        err = RD_ENOMEM;
    if (err != RD_OK)
        return err;
    name_all(out, members, names, count);
    if (n == 0)
        return RD_OK;
    err = preflist_new(out->ring, partitions, n, &out->preflist);
    if (err == RD_OK && (out->firsts = malloc(partitions)) == NULL)
        err = RD_ENOMEM;
    if (err == RD_OK)
        first_homes_choose(out->ring, out->preflist, partitions, out->firsts);
    return err;
}

static enum rd_err conclude(enum rd_err err, struct assignment *made, struct assignment *out) {
    if (err == RD_OK)
        *out = *made;
    else
        assignment_free(made);
    return err;
}

/* ---- regions --------------------------------------------------------------------------------- */

/* Members that stand together in a list that is sorted by region. */
struct region {
    size_t first, count;
    uint32_t zones, replicas;
};

/* Copies the members and their names, sorted by region. */
static void sort_by_region(const struct ring_member *members, const uint16_t *names, size_t count,
                           const char *first_region, struct ring_member *sorted,
                           uint16_t *sorted_names) {
    for (size_t i = 0; i < count; i++) {
        size_t at = i;
        for (; at > 0 && region_compare(sorted[at - 1].zone, members[i].zone, first_region) > 0;
             at--) {
            sorted[at] = sorted[at - 1];
            sorted_names[at] = sorted_names[at - 1];
        }
        sorted[at] = members[i];
        sorted_names[at] = names[i];
    }
}

/* Fills zeroed `regions`, and returns how many there are. */
static size_t find_regions(const struct ring_member *sorted, size_t count, const char *first_region,
                           struct region *regions) {
    size_t found = 0;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || region_compare(sorted[i - 1].zone, sorted[i].zone, first_region) != 0)
            regions[found++].first = i;
        struct region *region = &regions[found - 1];
        size_t mate = region->first;
        while (strcmp(sorted[mate].zone, sorted[i].zone) != 0)
            mate++;
        region->zones += mate == i || sorted[i].zone[0] == '\0';
        region->count++;
    }
    return found;
}

static void share_replicas(struct region *regions, size_t count, uint32_t n) {
    for (uint32_t round = 0; round < PREFLIST_MAX_N; round++)
        for (size_t i = 0; i < count && n > 0; i++)
            if (regions[i].zones > round) {
                regions[i].replicas++;
                n--;
            }
}

static void count_replicas(const struct ring_member *sorted, struct region *regions, size_t count,
                           const struct assignment_rule *rule) {
    uint32_t sum = 0;
    for (size_t i = 0; i < count; i++) {
        const char *zone = sorted[regions[i].first].zone;
        regions[i].replicas =
            replica_table_get(&rule->table, region_of_zone(zone, rule->first_region));
        sum += regions[i].replicas;
    }
    if (sum == 0)
        share_replicas(regions, count, rule->n);
}

/* Regions without a replica come last. */
static int compare_regions(const void *a, const void *b) {
    const struct region *x = a, *y = b;
    const int by_use = (x->replicas == 0) - (y->replicas == 0);
    return by_use != 0 ? by_use : (x->first > y->first) - (x->first < y->first);
}

enum rd_err assignment_make(const struct ring_member *members, const uint16_t *names, size_t count,
                            uint32_t partitions, const struct assignment_rule *rule,
                            struct assignment *out) {
    struct assignment made = {0}, *at = &made;
    if (count == 0 || rule->n == 0 || rule->n > PREFLIST_MAX_N)
        return RD_ECONF;
    if (!rule->has_regions)
        return conclude(seat(members, names, count, partitions, rule->n, &made), &made, out);
    struct ring_member *sorted = calloc(count, sizeof(*sorted));
    uint16_t *sorted_names = calloc(count, sizeof(*sorted_names));
    struct region *regions = calloc(count, sizeof(*regions));
    enum rd_err err = sorted == NULL || sorted_names == NULL || regions == NULL ? RD_ENOMEM : RD_OK;
    size_t region_count = 0;
    if (err == RD_OK) {
        sort_by_region(members, names, count, rule->first_region, sorted, sorted_names);
        region_count = find_regions(sorted, count, rule->first_region, regions);
        count_replicas(sorted, regions, region_count, rule);
        qsort(regions, region_count, sizeof(*regions), compare_regions);
    }
    for (size_t i = 0; err == RD_OK && i < region_count; i++) {
        const struct region *region = &regions[i];
        if (i > 0) {
            at->next = calloc(1, sizeof(*at));
            at = at->next;
        }
        err = at == NULL ? RD_ENOMEM
                         : seat(sorted + region->first, sorted_names + region->first, region->count,
                                partitions, region->replicas, at);
    }
    free(sorted);
    free(sorted_names);
    free(regions);
    return conclude(err, &made, out);
}

/* ---- lists ----------------------------------------------------------------------------------- */

static void rename_all(const struct assignment *assignment, uint16_t *list, size_t count) {
    for (size_t i = 0; i < count; i++)
        list[i] = assignment->names[list[i]];
}

static size_t list_homes(const struct assignment *assignment, uint16_t partition, bool is_balanced,
                         uint16_t *out) {
    size_t count = 0;
    for (const struct assignment *at = assignment; at != NULL && at->preflist != NULL;
         at = at->next) {
        const size_t n = preflist_n(at->preflist), first = is_balanced ? at->firsts[partition] : 0;
        const uint16_t *homes = preflist_homes(at->preflist, partition);
        out[count++] = at->names[homes[first]];
        for (size_t i = 0; i < n; i++)
            if (i != first)
                out[count++] = at->names[homes[i]];
    }
    return count;
}

size_t assignment_homes(const struct assignment *assignment, uint16_t partition, uint16_t *out) {
    return list_homes(assignment, partition, false, out);
}

size_t assignment_balanced_homes(const struct assignment *assignment, uint16_t partition,
                                 uint16_t *out) {
    return list_homes(assignment, partition, true, out);
}

size_t assignment_fallbacks(const struct assignment *assignment, uint16_t partition, uint16_t *out,
                            size_t max) {
    size_t count = 0;
    for (const struct assignment *at = assignment; at != NULL && at->preflist != NULL;
         at = at->next) {
        const size_t more = preflist_fallbacks(at->preflist, partition, out + count, max - count);
        rename_all(at, out + count, more);
        count += more;
    }
    return count;
}
