/* See scheduler.h. */
#include "sim/servers/kernel/scheduler.h"

#include "sim/servers/kernel/descriptors.h"
#include "sim/servers/kernel/fibers.h"

void scheduler_init(struct kernel *kernel, uint64_t seed, bool traces) {
    *kernel = (struct kernel){.traces = traces,
                              .fibers = fibers_new(),
                              .tcp = tcp_new(),
                              .descriptors = descriptors_new()};
    prng_seed(&kernel->prng, seed);
}

bool scheduler_run(struct kernel *kernel, const bool *is_over, uint64_t limit_us) {
    while (!*is_over && kernel->now_us < limit_us) {
        uint64_t next_us = tcp_deliver(kernel);
        if (!fibers_run_one(kernel, &next_us)) {
            kernel->now_us = next_us;
        }
    }
    return *is_over;
}

void scheduler_free(struct kernel *kernel) {
    descriptors_free(kernel->descriptors);
    tcp_free(kernel->tcp);
    fibers_free(kernel->fibers);
}
