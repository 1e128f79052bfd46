/* Fibers: the threads of servers, and the clients. One runs until it waits, so none is ever
 * interrupted, and data races stay hidden. */
#ifndef RD_SIM_SERVERS_KERNEL_FIBERS_H
#define RD_SIM_SERVERS_KERNEL_FIBERS_H

#include "sim/servers/kernel/kernel.h"

struct fiber;

typedef void *fiber_fn(void *arg);

/* Returns an empty set, for kernel->fibers. */
struct fibers *fibers_new(void);

/* Frees all fibers, ended or not. Not to be called by one of them. */
void fibers_free(struct fibers *fibers);

/* Runs a random one of those that are ready, until it waits or ends. If there is none, returns
 * false, and lowers `*next_us` to the first time at which one will be. */
bool fibers_run_one(struct kernel *kernel, uint64_t *next_us);

/* The other fibers of the host never run again. What they have allocated is not freed. */
void fibers_kill(struct kernel *kernel, int host);

/* Returns a new fiber on `host`, which is valid until fibers_free. */
struct fiber *fiber_start(struct kernel *kernel, int host, fiber_fn *run, void *arg);

/* Waits until fiber_wake is called with `channel`, which is any address, or until `deadline_us`. */
void fiber_wait(struct kernel *kernel, const void *channel, uint64_t deadline_us);
void fiber_wake(struct kernel *kernel, const void *channel);

/* Lets time pass: so much, or a random amount within the bounds. */
void fiber_sleep(struct kernel *kernel, uint64_t us);
void fiber_rest(struct kernel *kernel, uint64_t least_us, uint64_t most_us);

/* Waits until the fiber has ended, and returns what its function has returned. */
void *fiber_join(struct kernel *kernel, struct fiber *fiber);

/* Adds to the processor time of the running fiber, and returns the sum. */
uint64_t fiber_use_processor(struct kernel *kernel, uint64_t us);

#endif
