/* See descriptors.h. The calls that real files have too go to the system for those. */
#include "sim/servers/kernel/descriptors.h"

#include <assert.h>
#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/bounds.h"
#include "sim/servers/kernel/clocks.h"
#include "sim/servers/kernel/fibers.h"
#include "sim/world/parts/mem.h"

enum { FIRST_FD = 2048 /* lower ones are real */, MOST_FDS = 4096 };

enum descriptor_kind { FD_FREE, FD_SOCKET, FD_EPOLL, FD_COUNTER, FD_TIMER, FD_SIGNALS };

struct interest {
    int fd;
    struct epoll_event event;
};

struct descriptor {
    enum descriptor_kind kind;
    int host;
    struct tcp_socket *socket;
    uint64_t count;             /* of a counter; of signals, the one that is pending */
    uint64_t due_us;            /* of a timer */
    struct interest *interests; /* of epoll; owned */
    size_t interest_count, interest_cap;
};

struct descriptors {
    struct descriptor items[MOST_FDS];
    int end; /* no item from here on has been used */
};

struct descriptors *descriptors_new(void) {
    return mem_zero(sizeof(struct descriptors));
}

void descriptors_free(struct descriptors *descriptors) {
    for (int i = 0; i < descriptors->end; i++) {
        free(descriptors->items[i].interests);
    }
    free(descriptors);
}

/* NULL: it is a real one. */
static struct descriptor *find(int fd) {
    if (running_kernel == NULL || fd < FIRST_FD) {
        return NULL;
    }
    assert(fd < FIRST_FD + MOST_FDS);
    struct descriptor *item = &running_kernel->descriptors->items[fd - FIRST_FD];
    /* A server has used a descriptor that it had closed. */
    assert(item->kind != FD_FREE && item->host == running_kernel->host);
    return item;
}

static int add(struct kernel *kernel, struct descriptor item) {
    struct descriptors *all = kernel->descriptors;
    int i = 0;
    while (all->items[i].kind != FD_FREE) {
        i++;
        assert(i < MOST_FDS);
    }
    item.host = kernel->host;
    item.due_us = KERNEL_NEVER;
    all->items[i] = item;
    all->end = i >= all->end ? i + 1 : all->end;
    return FIRST_FD + i;
}

int descriptors_add_socket(struct kernel *kernel, struct tcp_socket *socket) {
    socket->channel = &kernel->hosts[kernel->host];
    return add(kernel, (struct descriptor){.kind = FD_SOCKET, .socket = socket});
}

struct tcp_socket *descriptors_socket(int fd) {
    const struct descriptor *item = find(fd);
    return item != NULL ? item->socket : NULL;
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* Returns those of the `wanted` events that hold; poll and epoll have the same bits. Lowers
 * `*next_us` to the time at which a timer will add one. */
static unsigned find_events(int fd, unsigned wanted, uint64_t *next_us) {
    const struct descriptor *item = find(fd);
    unsigned events = 0;
    assert(item != NULL); /* no server waits for a real file */
    if (item->kind == FD_SOCKET) {
        events = tcp_events(item->socket);
    } else if (item->count > 0 || item->due_us <= running_kernel->now_us) {
        events = POLLIN;
    }
    for (size_t i = 0; i < item->interest_count && events == 0; i++) {
        const struct interest *interest = &item->interests[i];
        events = find_events(interest->fd, interest->event.events, next_us) != 0 ? POLLIN : 0;
    }
    *next_us = least(*next_us, item->due_us);
    return events & (wanted | POLLHUP | POLLERR);
}

static uint64_t deadline_after(int timeout_ms) {
    return timeout_ms < 0 ? KERNEL_NEVER : running_kernel->now_us + (uint64_t)timeout_ms * MS;
}

REPLACE(int, poll, struct pollfd *fds, nfds_t count, int timeout_ms) {
    struct kernel *kernel = running_kernel;
    for (const uint64_t end_us = deadline_after(timeout_ms);;) {
        uint64_t next_us = end_us;
        int ready = 0;
        for (nfds_t i = 0; i < count; i++) {
            const unsigned wanted = (unsigned short)fds[i].events;
            fds[i].revents = (short)(fds[i].fd < 0 ? 0 : find_events(fds[i].fd, wanted, &next_us));
            ready += fds[i].revents != 0;
        }
        if (ready > 0 || kernel->now_us >= end_us) {
            return ready;
        }
        fiber_wait(kernel, &kernel->hosts[kernel->host], next_us);
    }
}

/* Each iteration of an event loop takes some time, in which others run. */
REPLACE(int, epoll_wait, int fd, struct epoll_event *events, int most_events, int timeout_ms) {
    struct kernel *kernel = running_kernel;
    const struct descriptor *epoll = find(fd);
    const uint64_t end_us = deadline_after(timeout_ms);
    for (fiber_rest(kernel, 2, 30);;) {
        uint64_t next_us = end_us;
        int count = 0;
        for (size_t i = 0; i < epoll->interest_count && count < most_events; i++) {
            const struct interest *interest = &epoll->interests[i];
            events[count] = interest->event;
            events[count].events = find_events(interest->fd, interest->event.events, &next_us);
            count += events[count].events != 0;
        }
        if (count > 0 || kernel->now_us >= end_us) {
            return count;
        }
        fiber_wait(kernel, &kernel->hosts[kernel->host], next_us);
    }
}

REPLACE(int, epoll_create1, int) {
    return add(running_kernel, (struct descriptor){.kind = FD_EPOLL});
}

/* False: the epoll descriptor had none for `fd`. */
static bool remove_interest(struct descriptor *epoll, int fd) {
    for (size_t i = 0; i < epoll->interest_count; i++) {
        if (epoll->interests[i].fd == fd) {
            epoll->interests[i] = epoll->interests[--epoll->interest_count];
            return true;
        }
    }
    return false;
}

REPLACE(int, epoll_ctl, int epoll_fd, int operation, int fd, const struct epoll_event *event) {
    struct descriptor *epoll = find(epoll_fd);
    const bool was_there = remove_interest(epoll, fd);
    assert(!was_there || operation != EPOLL_CTL_ADD);
    if (!was_there && operation != EPOLL_CTL_ADD) {
        return kernel_error(ENOENT);
    }
    if (operation != EPOLL_CTL_DEL) {
        assert((event->events & (EPOLLET | EPOLLONESHOT)) == 0);
        epoll->interests = mem_grow(epoll->interests, &epoll->interest_cap,
                                    epoll->interest_count + 1, sizeof *epoll->interests);
        epoll->interests[epoll->interest_count++] = (struct interest){fd, *event};
    }
    return 0;
}

/* ---- counters, timers and signals ------------------------------------------------------------ */

REPLACE(int, eventfd, unsigned count, int) {
    return add(running_kernel, (struct descriptor){.kind = FD_COUNTER, .count = count});
}

/* It also reads a timer. */
REPLACE(int, eventfd_read, int fd, uint64_t *out) {
    struct descriptor *item = find(fd);
    const bool is_due = item->due_us <= running_kernel->now_us;
    *out = item->count + is_due;
    item->count = 0;
    item->due_us = is_due ? KERNEL_NEVER : item->due_us;
    return *out > 0 ? 0 : kernel_error(EAGAIN);
}

REPLACE(int, eventfd_write, int fd, uint64_t count) {
    find(fd)->count += count;
    fiber_wake(running_kernel, &running_kernel->hosts[running_kernel->host]);
    return 0;
}

REPLACE(int, timerfd_create, clockid_t, int) {
    return add(running_kernel, (struct descriptor){.kind = FD_TIMER});
}

REPLACE(int, timerfd_settime, int fd, int flags, const struct itimerspec *when,
        struct itimerspec *) {
    const uint64_t span_us = clocks_span_us(&when->it_value);
    const uint64_t due_us = (flags & TFD_TIMER_ABSTIME) != 0 ? clocks_deadline_us(&when->it_value)
                                                             : running_kernel->now_us + span_us;
    assert(clocks_span_us(&when->it_interval) == 0);
    find(fd)->due_us = span_us == 0 ? KERNEL_NEVER : due_us;
    return 0;
}

/* The server has one only while it opens its store, and gets no signal then. */
REPLACE(int, signalfd, int, const void *, int flags) {
    return replaced_eventfd(0, flags);
}

/* libevent's signal handler writes the signal's number into a pipe of the event loop. It knows
 * only one loop of the process, so descriptors_signal does that in its place. */
REPLACE(int, pipe2, int ends[2], int flags) {
    ends[0] = add(running_kernel, (struct descriptor){.kind = FD_SIGNALS});
    ends[1] = replaced_eventfd(0, flags);
    return 0;
}

bool descriptors_signal(struct kernel *kernel, int host, int number) {
    for (int i = 0; i < kernel->descriptors->end; i++) {
        struct descriptor *item = &kernel->descriptors->items[i];
        if (item->kind == FD_SIGNALS && item->host == host) {
            item->count = (uint64_t)number;
            fiber_wake(kernel, &kernel->hosts[host]);
            return true;
        }
    }
    return false;
}

/* ---- calls that real files have too ---------------------------------------------------------- */

REPLACE(ssize_t, read, int fd, void *out, size_t len) {
    const struct descriptor *item = find(fd);
    uint64_t count;
    if (item == NULL) {
        return syscall(SYS_read, fd, out, len);
    }
    if (item->kind == FD_SOCKET) {
        return tcp_receive(running_kernel, item->socket, out, len, false);
    }
    if (replaced_eventfd_read(fd, &count) != 0) {
        return -1;
    }
    if (item->kind == FD_SIGNALS) {
        *(uint8_t *)out = (uint8_t)count;
        return 1;
    }
    memcpy(out, &count, sizeof count);
    return sizeof count;
}

REPLACE(ssize_t, write, int fd, const void *bytes, size_t len) {
    const struct descriptor *item = find(fd);
    uint64_t count;
    if (item == NULL) {
        return syscall(SYS_write, fd, bytes, len);
    }
    if (item->kind == FD_SOCKET) {
        return tcp_send(running_kernel, item->socket, bytes, len);
    }
    memcpy(&count, bytes, sizeof count);
    (void)replaced_eventfd_write(fd, count);
    return sizeof count;
}

/* What _FORTIFY_SOURCE makes of some calls. */
REPLACE(ssize_t, __read_chk, int fd, void *out, size_t len, size_t) {
    return replaced_read(fd, out, len);
}

REPLACE(int, __poll_chk, struct pollfd *fds, nfds_t count, int timeout_ms, size_t) {
    return replaced_poll(fds, count, timeout_ms);
}

REPLACE(int, fcntl64, int fd, int command, ...) {
    va_list args;
    va_start(args, command);
    void *arg = va_arg(args, void *);
    va_end(args);
    return find(fd) != NULL ? 0 : (int)syscall(SYS_fcntl, fd, command, arg);
}

REPLACE(int, ioctl, int fd, unsigned long request, ...) {
    const struct tcp_socket *socket = descriptors_socket(fd);
    va_list args;
    va_start(args, request);
    int *out = va_arg(args, int *);
    va_end(args);
    if (socket == NULL) {
        return (int)syscall(SYS_ioctl, fd, request, out);
    }
    *out = (int)(request == SIOCOUTQ ? socket->out.bytes : socket->in.bytes);
    return 0;
}

static void close_item(struct kernel *kernel, int index) {
    struct descriptor *items = kernel->descriptors->items;
    if (items[index].kind == FD_SOCKET) {
        tcp_close(kernel, items[index].socket);
    }
    for (int i = 0; i < kernel->descriptors->end; i++) {
        (void)remove_interest(&items[i], FIRST_FD + index);
    }
    free(items[index].interests);
    items[index] = (struct descriptor){.kind = FD_FREE};
}

REPLACE(int, close, int fd) {
    if (find(fd) == NULL) {
        return (int)syscall(SYS_close, fd);
    }
    close_item(running_kernel, fd - FIRST_FD);
    return 0;
}

void descriptors_close_all(struct kernel *kernel, int host) {
    for (int i = 0; i < kernel->descriptors->end; i++) {
        const struct descriptor *item = &kernel->descriptors->items[i];
        if (item->kind != FD_FREE && item->host == host) {
            close_item(kernel, i);
        }
    }
}
