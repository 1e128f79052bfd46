/* A clock that moves only when it is told to. See stepped_clock.h. */
#include "bench/stepped_clock.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/timerfd.h>

#include "server/clock.h"

#define MOST_TIMERS 16
#define FIRST_MONO_US UINT64_C(1000000000)
#define WALL_AHEAD_US UINT64_C(1790000000000000)

struct timer {
    int fd;
    uint64_t due_us; /* UINT64_MAX: it is not set */
};

struct stepped_clock {
    uint64_t mono_us;
    struct timer timers[MOST_TIMERS];
    size_t count;
};

/* The functions that are replaced here have no argument that could bring it. */
static struct stepped_clock *the_clock(void) {
    static struct stepped_clock clock = {.mono_us = FIRST_MONO_US};
    return &clock;
}

struct instant clock_now(void) {
    const uint64_t mono_us = the_clock()->mono_us;
    return (struct instant){.mono_us = mono_us, .wall_us = mono_us + WALL_AHEAD_US};
}

uint64_t clock_mono_us(void) {
    return the_clock()->mono_us;
}

uint64_t clock_thread_us(void) {
    return the_clock()->mono_us;
}

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker's names */
int __real_timerfd_settime(int fd, int flags, const struct itimerspec *set, struct itimerspec *old);
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *set, struct itimerspec *old);
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *set,
                           struct itimerspec *old) {
    struct stepped_clock *clock = the_clock();
    size_t at = 0;
    assert(flags == TFD_TIMER_ABSTIME && old == NULL);
    while (at < clock->count && clock->timers[at].fd != fd) {
        at++;
    }
    assert(at < MOST_TIMERS);
    clock->count += at == clock->count;
    clock->timers[at] = (struct timer){fd, (uint64_t)set->it_value.tv_sec * 1000000 +
                                               (uint64_t)set->it_value.tv_nsec / 1000};
    return 0;
}

static void fire(struct timer *timer) {
    const struct itimerspec long_ago = {.it_value = {.tv_nsec = 1}};
    struct pollfd readable = {.fd = timer->fd, .events = POLLIN};
    timer->due_us = UINT64_MAX;
    if (__real_timerfd_settime(timer->fd, TFD_TIMER_ABSTIME, &long_ago, NULL) != 0) {
        abort();
    }
    (void)poll(&readable, 1, -1);
}

void stepped_clock_advance(uint64_t us) {
    struct stepped_clock *clock = the_clock();
    clock->mono_us += us;
    for (size_t i = 0; i < clock->count; i++) {
        if (clock->timers[i].due_us <= clock->mono_us) {
            fire(&clock->timers[i]);
        }
    }
}

void stepped_clock_forget_timers(void) {
    the_clock()->count = 0;
}
