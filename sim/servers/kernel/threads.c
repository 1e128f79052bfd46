/* The C library's threads, clocks and random bytes, on fibers (fibers.h). */
#include <errno.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "sim/servers/kernel/clocks.h"
#include "sim/servers/kernel/fibers.h"

/* ---- threads --------------------------------------------------------------------------------- */

/* A pthread_t has the size of a pointer. */
REPLACE(int, pthread_create, struct fiber **thread, const pthread_attr_t *, fiber_fn *run,
        void *arg) {
    *thread = fiber_start(running_kernel, running_kernel->host, run, arg);
    return 0;
}

REPLACE(int, pthread_join, struct fiber *thread, void **result) {
    void *returned = fiber_join(running_kernel, thread);
    if (result != NULL) {
        *result = returned;
    }
    return 0;
}

REPLACE(int, pthread_detach, struct fiber *) {
    return 0;
}

REPLACE(int, pthread_setname_np, struct fiber *, const char *) {
    return 0;
}

/* Only a fiber that waits while it has the lock can be in the way. */
REPLACE(int, pthread_mutex_lock, pthread_mutex_t *mutex) {
    while (pthread_mutex_trylock(mutex) != 0) {
        fiber_sleep(running_kernel, 20);
    }
    return 0;
}

static int await_condition(const void *condition, pthread_mutex_t *mutex, uint64_t deadline_us) {
    (void)pthread_mutex_unlock(mutex);
    fiber_wait(running_kernel, condition, deadline_us);
    (void)replaced_pthread_mutex_lock(mutex);
    return running_kernel->now_us >= deadline_us ? ETIMEDOUT : 0;
}

REPLACE(int, pthread_cond_timedwait, const void *condition, pthread_mutex_t *mutex,
        const struct timespec *until) {
    return await_condition(condition, mutex, clocks_deadline_us(until));
}

REPLACE(int, pthread_cond_wait, const void *condition, pthread_mutex_t *mutex) {
    return await_condition(condition, mutex, KERNEL_NEVER);
}

REPLACE(int, pthread_cond_broadcast, const void *condition) {
    if (running_kernel != NULL) {
        fiber_wake(running_kernel, condition);
    }
    return 0;
}

REPLACE(int, pthread_cond_signal, const void *condition) {
    return replaced_pthread_cond_broadcast(condition);
}

/* ---- clocks ---------------------------------------------------------------------------------- */

/* A look at a clock takes time, so that a loop which waits for the clock ends. One at the coarse
 * clock does not: how often jemalloc reads that depends on addresses. Nothing else asks outside
 * a fiber. */
REPLACE(int, clock_gettime, clockid_t clock, struct timespec *out) {
    struct kernel *kernel = running_kernel;
    if (kernel == NULL) {
        *out = (struct timespec){0};
        return 0;
    }
    kernel->now_us += clock != CLOCK_MONOTONIC_COARSE;
    uint64_t us = kernel->now_us + CLOCKS_MONOTONIC_US;
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) {
        us = kernel->now_us + CLOCKS_WALL_US;
    } else if (clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID) {
        us = fiber_use_processor(kernel, 1);
    }
    *out =
        (struct timespec){.tv_sec = (time_t)(us / SECOND), .tv_nsec = (long)(us % SECOND * 1000)};
    return 0;
}

REPLACE(int, gettimeofday, struct timeval *out, void *) {
    struct timespec now;
    (void)replaced_clock_gettime(CLOCK_REALTIME, &now);
    *out = (struct timeval){.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
    return 0;
}

REPLACE(time_t, time, time_t *out) {
    struct timespec now;
    (void)replaced_clock_gettime(CLOCK_REALTIME, &now);
    if (out != NULL) {
        *out = now.tv_sec;
    }
    return now.tv_sec;
}

REPLACE(int, nanosleep, const struct timespec *span, struct timespec *) {
    fiber_sleep(running_kernel, clocks_span_us(span));
    return 0;
}

REPLACE(int, usleep, useconds_t us) {
    fiber_sleep(running_kernel, us);
    return 0;
}

/* ---- random bytes ---------------------------------------------------------------------------- */

REPLACE(ssize_t, getrandom, void *out, size_t len, unsigned flags) {
    if (running_kernel == NULL) {
        return syscall(SYS_getrandom, out, len, flags);
    }
    prng_fill(&running_kernel->prng, out, len);
    return (ssize_t)len;
}

REPLACE(int, getentropy, void *out, size_t len) {
    return replaced_getrandom(out, len, 0) < 0 ? -1 : 0;
}
