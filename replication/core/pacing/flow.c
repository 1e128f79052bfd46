/* A flow of background work: see flow.h. Invariant: FLOW_LEAST_WIDTH <= width <= most. */
#include "replication/core/pacing/flow.h"

#include <assert.h>

#include "replication/core/pacing/distance.h"

/* These parts of the distance are jitter, and a queue. */
#define CALM_SHARE 16
#define QUEUE_SHARE 8

void flow_init(struct flow *flow, uint32_t most) {
    assert(most >= FLOW_LEAST_WIDTH);
    uint32_t first = most < FLOW_FIRST_WIDTH ? most : FLOW_FIRST_WIDTH;
    *flow = (struct flow){.most = most,
                          .width_256 = first * 256,
                          .least_us = UINT64_MAX,
                          .next_least_us = UINT64_MAX};
}

uint32_t flow_width(const struct flow *flow) {
    assert(flow->width_256 >= FLOW_LEAST_WIDTH * 256);
    return flow->width_256 / 256 * distance_scale(flow->distance_us);
}

uint32_t flow_most(const struct flow *flow) {
    return flow->most * distance_scale(flow->distance_us);
}

/* The least time of a while: what is longer ago than two stretches does not count any more. */
static void note_least(struct flow *flow, uint64_t us, uint64_t now_us) {
    if (now_us >= flow->stretch_us) {
        if (flow->next_least_us != UINT64_MAX)
            flow->least_us = flow->next_least_us;
        flow->next_least_us = UINT64_MAX;
        flow->stretch_us = now_us + FLOW_MEMORY_US;
    }
    if (us < flow->least_us)
        flow->least_us = us;
    if (us < flow->next_least_us)
        flow->next_least_us = us;
}

void flow_took(struct flow *flow, uint64_t us, uint64_t now_us) {
    note_least(flow, us, now_us);
    if (flow->samples == 0 || us < flow->fastest_us)
        flow->fastest_us = us;
    const uint32_t samples = FLOW_SAMPLES * distance_scale(flow->distance_us);
    if (++flow->samples < samples)
        return;
    uint64_t longer = flow->fastest_us - flow->least_us;
    if (longer <= FLOW_CALM_US + flow->distance_us / CALM_SHARE) {
        flow->width_256 += samples * 256 / flow_width(flow) + 1;
    } else if (longer > FLOW_QUEUE_US + flow->distance_us / QUEUE_SHARE &&
               flow->shrunk_us + us <= now_us) {
        flow->width_256 -= flow->width_256 / 8;
        flow->shrunk_us = now_us;
    }
    if (flow->width_256 < FLOW_LEAST_WIDTH * 256)
        flow->width_256 = FLOW_LEAST_WIDTH * 256;
    if (flow->width_256 > flow->most * 256)
        flow->width_256 = flow->most * 256;
    flow->samples = 0;
}
