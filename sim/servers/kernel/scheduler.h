/* The life of a kernel (kernel.h). */
#ifndef RD_SIM_SERVERS_KERNEL_SCHEDULER_H
#define RD_SIM_SERVERS_KERNEL_SCHEDULER_H

#include "sim/servers/kernel/kernel.h"

/* Makes a kernel without fibers, at time 0. It must not move until scheduler_free. */
void scheduler_init(struct kernel *kernel, uint64_t seed, bool traces);

/* Runs fibers and delivers packets until `*is_over`. False: `limit_us` has come first. */
bool scheduler_run(struct kernel *kernel, const bool *is_over, uint64_t limit_us);

/* Frees what the kernel owns. */
void scheduler_free(struct kernel *kernel);

#endif
