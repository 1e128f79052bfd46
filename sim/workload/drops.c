/* sim/drops: see drops.h. */
#include "sim/workload/drops.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"

struct live_dot {
    struct dot dot;
    uint64_t value_id;
};

struct drops_value {
    uint64_t dropped_us; /* as of drops_first_us */
    struct drops_stamps stamps;
};

struct drops_key {
    struct version seen;   /* owned; of all rows so far, joined */
    struct live_dot *live; /* owned; those that no row has overwritten */
    size_t count, cap;
};

void drops_free(struct drops *drops) {
    for (size_t i = 0; i < drops->key_count; i++) {
        version_free(&drops->keys[i].seen);
        free(drops->keys[i].live);
    }
    free(drops->keys);
    free(drops->values);
    *drops = (struct drops){0};
}

static struct drops_key *key_of(struct drops *drops, uint32_t number) {
    while (drops->key_count <= number) {
        drops->keys =
            mem_grow(drops->keys, &drops->key_cap, drops->key_count + 1, sizeof *drops->keys);
        drops->keys[drops->key_count++] = (struct drops_key){0};
    }
    return &drops->keys[number];
}

static struct drops_value *value_of(struct drops *drops, uint64_t value_id) {
    while (drops->value_count <= value_id) {
        drops->values = mem_grow(drops->values, &drops->value_cap, drops->value_count + 1,
                                 sizeof *drops->values);
        drops->values[drops->value_count++] = (struct drops_value){0};
    }
    return &drops->values[value_id];
}

static void note_stamp(struct drops_stamps *stamps, uint64_t stamp) {
    stamps->lowest = stamps->lowest == 0 ? stamp : least(stamps->lowest, stamp);
    stamps->highest = most(stamps->highest, stamp);
}

/* The second round of a SET writes the same value under a new dot. Other replicas may still
 * overwrite it under the first one. */
static bool has_value(const struct object *row, uint64_t value_id) {
    for (uint32_t i = 0; i < row->count; i++) {
        if (workload_value_id(row->siblings[i].value) == value_id) {
            return true;
        }
    }
    return false;
}

static void note_overwritten(struct drops *drops, struct drops_key *key, const struct object *row,
                             uint64_t now_us) {
    size_t left = 0;
    for (size_t i = 0; i < key->count; i++) {
        const struct live_dot live = key->live[i];
        uint64_t *time_us = &value_of(drops, live.value_id)->dropped_us;
        if (!version_covers(&row->version, &live.dot) || object_has_dot(row, &live.dot) ||
            has_value(row, live.value_id)) {
            key->live[left++] = live;
        } else if (now_us < *time_us) {
            *time_us = now_us;
        }
    }
    key->count = left;
}

void drops_see(struct drops *drops, uint32_t key, const struct object *row, uint64_t now_us) {
    struct drops_key *known = key_of(drops, key);
    note_overwritten(drops, known, row, now_us);
    for (uint32_t i = 0; i < row->count; i++) {
        const struct sibling *sibling = &row->siblings[i];
        const uint64_t value_id = workload_value_id(sibling->value);
        if (value_id == 0) {
            continue;
        }
        struct drops_value *value = value_of(drops, value_id);
        note_stamp(&value->stamps, sibling->stamp);
        if (!version_covers(&known->seen, &sibling->dot)) {
            known->live = mem_grow(known->live, &known->cap, known->count + 1, sizeof *known->live);
            known->live[known->count++] = (struct live_dot){sibling->dot, value_id};
            value->dropped_us = value->dropped_us == 0 ? UINT64_MAX : value->dropped_us;
        }
    }
    mem_must(version_join(&known->seen, &row->version));
}

uint64_t drops_first_us(const struct drops *drops, uint64_t value_id) {
    return value_id < drops->value_count ? drops->values[value_id].dropped_us : 0;
}

struct drops_stamps drops_stamps(const struct drops *drops, uint64_t value_id) {
    return value_id < drops->value_count ? drops->values[value_id].stamps
                                         : (struct drops_stamps){0};
}
