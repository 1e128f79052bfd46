/* The table of the last reads. See read_times.h. */
#include "replication/core/usage/read_times.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "base/prefetch.h"

#define BUCKETS (UINT32_C(1) << READ_TIMES_BITS)
#define NUMBER_BYTES 4
#define FETCHED_AHEAD 32

/* False: there is no memory for the table. */
static bool extend(struct read_times *times, uint32_t bucket, uint64_t lead, uint64_t mono_us) {
    if (times->until == nullptr) {
        times->until = calloc(BUCKETS, sizeof *times->until);
    }
    if (times->until == nullptr) {
        return false;
    }
    times->until[bucket] =
        (uint32_t)most(times->until[bucket], (mono_us >> READ_TIMES_UNIT_SHIFT) + 1 + lead);
    times->last = (uint32_t)most(times->last, times->until[bucket]);
    return true;
}

static void renew_bucket(struct read_times *times, uint32_t bucket, uint64_t mono_us) {
    uint8_t number[NUMBER_BYTES];
    bytes_put_u32(number, bucket);
    if (!extend(times, bucket, times->lead, mono_us) ||
        buf_append(&times->renewed, number, sizeof number) != RD_OK) {
        times->has_missed = true;
    }
}

void read_times_renew(struct read_times *times, uint64_t mono_us) {
    const uint32_t *noted = times->noted;
    const uint32_t count = times->noted_count;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t *until = times->until;
        if (until != nullptr && i + FETCHED_AHEAD < count) {
            prefetch_to_write(&until[noted[i + FETCHED_AHEAD]]);
        }
        if (until == nullptr || until[noted[i]] <= mono_us >> READ_TIMES_UNIT_SHIFT) {
            renew_bucket(times, noted[i], mono_us);
        }
    }
    times->noted_count = 0;
}

bool read_times_make_room(struct read_times *times, uint64_t mono_us) {
    read_times_renew(times, mono_us);
    if (times->noted == nullptr) {
        times->noted = malloc(READ_TIMES_MOST_NOTED * sizeof *times->noted);
    }
    times->has_missed |= times->noted == nullptr;
    return times->noted != nullptr;
}

static bool is_noted(const struct read_times *times, uint32_t bucket) {
    for (uint32_t i = 0; i < times->noted_count; i++) {
        if (times->noted[i] == bucket) {
            return true;
        }
    }
    return false;
}

/* The peer's unit may have begun later than this node's, so its lead counts as one more. */
enum rd_err read_times_merge(struct read_times *times, struct resp_slice renewed, uint64_t lead,
                             uint64_t mono_us) {
    if (renewed.len % NUMBER_BYTES != 0 || lead > READ_TIMES_MOST_LEAD) {
        return RD_EPROTO;
    }
    for (size_t at = 0; at < renewed.len; at += NUMBER_BYTES) {
        const uint32_t bucket = bytes_get_u32(renewed.data + at);
        if (bucket >= BUCKETS) {
            return RD_EPROTO;
        }
        if (!extend(times, bucket, lead + 1, mono_us)) {
            times->all_us = most(times->all_us, mono_us + ((lead + 2) << READ_TIMES_UNIT_SHIFT));
        }
    }
    return RD_OK;
}

uint64_t read_times_idle_ms(const struct read_times *times, uint32_t bucket, uint64_t mono_us) {
    if (times->all_us == 0 || times->has_missed || is_noted(times, bucket)) {
        return 0;
    }
    const uint64_t until = times->until != nullptr ? times->until[bucket] : 0;
    const uint64_t read_us = most(times->all_us, until << READ_TIMES_UNIT_SHIFT);
    return (mono_us - least(mono_us, read_us)) / 1000;
}

void read_times_free(struct read_times *times) {
    free(times->noted);
    free(times->until);
    buf_free(&times->renewed);
    *times = (struct read_times){};
}
