/* See kernel.h. */
#include "sim/servers/kernel/kernel.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

int kernel_error(int number) {
    errno = number;
    return -1;
}

uint64_t kernel_draw(struct kernel *kernel, uint64_t first, uint64_t last) {
    return first + prng_below(&kernel->prng, last - first + 1);
}

bool kernel_chance(struct kernel *kernel, uint64_t of) {
    return prng_below(&kernel->prng, of) == 0;
}

void kernel_trace(const struct kernel *kernel, const char *format, ...) {
    if (!kernel->traces) {
        return;
    }
    va_list args;
    va_start(args, format);
    printf("%10.3f ms  ", (double)kernel->now_us / MS);
    vprintf(format, args);
    va_end(args);
    putchar('\n');
    fflush(stdout); /* the servers' logs go to the same file, and the run may crash */
}

void kernel_cut(struct kernel *kernel, int host, int other, bool is_cut) {
    kernel->hosts[host].is_cut_from[other] = kernel->hosts[other].is_cut_from[host] = is_cut;
}
