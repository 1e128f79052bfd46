/* A small operating system for several whole servers in one process: hosts, threads, time and TCP.
 *
 * The files of this folder replace the C library's functions for these, also for libevent and
 * SQLite. All threads are fibers of one real thread, and a seeded generator says which runs next.
 * Time jumps ahead when all of them wait. Files are real. So a run is a function of its seed. */
#ifndef RD_SIM_SERVERS_KERNEL_KERNEL_H
#define RD_SIM_SERVERS_KERNEL_KERNEL_H

#include <stddef.h>
#include <stdint.h>

#include "base/prng.h"

#define KERNEL_HOSTS 10 /* host N has the address 10.0.0.N */
#define KERNEL_NEVER UINT64_MAX
#define MS UINT64_C(1000)
#define SECOND UINT64_C(1000000)

struct host {
    int dir_fd;      /* its working directory; 0: it has none */
    unsigned starts; /* of its server, so far */
    bool is_paused;  /* its threads stand still, while its TCP goes on */
    bool is_cut_from[KERNEL_HOSTS];
    struct taps *taps; /* borrowed; not the kernel's business */
};

struct kernel {
    uint64_t now_us; /* since the run began */
    struct prng prng;
    uint64_t hash; /* of all packets and their times */
    bool traces;
    uint64_t sync_us; /* so much longer than usual each sync takes */
    int host;         /* of the fiber that runs */
    struct host hosts[KERNEL_HOSTS];
    struct fibers *fibers; /* owned, like the next two */
    struct tcp *tcp;
    struct descriptors *descriptors;
};

/* The kernel while one of its fibers runs, else NULL. The program defines it: the C library's
 * functions have no argument that could carry it. */
extern struct kernel *running_kernel;

/* Begins the definition of a function that takes the place of the C library's function `name`. */
#define REPLACE(type, name, ...)                                                                   \
    type replaced_##name(__VA_ARGS__) __asm__(#name);                                              \
    type replaced_##name(__VA_ARGS__)

/* Sets errno, and returns -1. */
int kernel_error(int number);

/* A random number from `first` to `last`. */
uint64_t kernel_draw(struct kernel *kernel, uint64_t first, uint64_t last);

/* True once in `of` times. */
bool kernel_chance(struct kernel *kernel, uint64_t of);

/* Prints a line with the time, if the run is traced. */
[[gnu::format(printf, 2, 3)]] void kernel_trace(const struct kernel *kernel, const char *format,
                                                ...);

/* Drops the packets between two hosts, in both directions, or lets them pass again. */
void kernel_cut(struct kernel *kernel, int host, int other, bool is_cut);

#endif
