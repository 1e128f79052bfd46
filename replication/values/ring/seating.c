/* A ring, its preference lists, and who is who; see seating.h. */
#include "replication/values/ring/seating.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/ring/first_homes.h"

void seating_free(struct seating *seating) {
    preflist_free(&seating->preflist);
    ring_free(&seating->ring);
    free(seating->names);
    free(seating->firsts);
    *seating = (struct seating){0};
}

/* The ring has sorted the members: finds each again by its placement id, which no two share. */
static void name_all(struct seating *made, const struct ring_member *members, const uint16_t *names,
                     size_t count) {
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

enum rd_err seating_make(const struct ring_member *members, const uint16_t *names, size_t count,
                         uint32_t partitions, uint32_t n, struct seating *out) {
    struct seating made = {0};
    enum rd_err err = ring_new(members, count, &made.ring);
    if (err == RD_OK)
        err = preflist_new(made.ring, partitions, n, &made.preflist);
    if (err == RD_OK && (made.names = calloc(count, sizeof(*made.names))) == NULL)
        err = RD_ENOMEM;
    if (err == RD_OK && (made.firsts = malloc(partitions)) == NULL)
        err = RD_ENOMEM;
    if (err != RD_OK) {
        seating_free(&made);
        return err;
    }
    name_all(&made, members, names, count);
    first_homes_choose(made.ring, made.preflist, partitions, made.firsts);
    *out = made;
    return RD_OK;
}

static void rename_all(const struct seating *seating, uint16_t *list, size_t count) {
    for (size_t i = 0; i < count; i++)
        list[i] = seating->names[list[i]];
}

size_t seating_homes(const struct seating *seating, uint16_t partition, uint16_t *out) {
    size_t count = preflist_n(seating->preflist);
    memcpy(out, preflist_homes(seating->preflist, partition), count * sizeof(*out));
    rename_all(seating, out, count);
    return count;
}

size_t seating_balanced_homes(const struct seating *seating, uint16_t partition, uint16_t *out) {
    const size_t count = seating_homes(seating, partition, out);
    const uint16_t first = out[seating->firsts[partition]];
    memmove(out + 1, out, seating->firsts[partition] * sizeof(*out));
    out[0] = first;
    return count;
}

size_t seating_fallbacks(const struct seating *seating, uint16_t partition, uint16_t *out,
                         size_t max) {
    size_t count = preflist_fallbacks(seating->preflist, partition, out, max);
    rename_all(seating, out, count);
    return count;
}
