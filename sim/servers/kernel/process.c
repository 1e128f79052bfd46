/* What else a server learns of its process and its machine, made the same in each run. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "sim/servers/kernel/kernel.h"

enum { FIRST_PID = 1000, PROCESSORS = 2, MEMORY_PAGES = 1 << 20, USED_BYTES = 16 << 20 };

/* The C library has these under two names. */
long real_sysconf(int name) __asm__("__sysconf");
int real_sigaction(int number, const struct sigaction *action,
                   struct sigaction *old) __asm__("__sigaction");

/* The server then makes its calls one by one. */
REPLACE(int, io_uring_queue_init, unsigned, void *, unsigned) {
    return -ENOSYS;
}

/* jemalloc gets no thread, and its figures would be those of all hosts together. */
REPLACE(int, mallctl, const char *, void *old, const size_t *old_len, void *, size_t) {
    if (old != NULL && *old_len == sizeof(size_t)) {
        *(size_t *)old = USED_BYTES;
    }
    return 0;
}

REPLACE(int, mincore, void *, size_t, unsigned char *) {
    return kernel_error(ENOSYS);
}

REPLACE(long, sysconf, int name) {
    if (running_kernel != NULL && (name == _SC_NPROCESSORS_ONLN || name == _SC_NPROCESSORS_CONF)) {
        return PROCESSORS;
    }
    return running_kernel != NULL && name == _SC_PHYS_PAGES ? MEMORY_PAGES : real_sysconf(name);
}

REPLACE(int, uname, struct utsname *out) {
    *out = (struct utsname){.sysname = "Linux", .release = "0", .machine = "simulated"};
    return 0;
}

/* A real signal ends the run. For a server's, see descriptors_signal. */
REPLACE(int, sigaction, int number, const struct sigaction *action, struct sigaction *old) {
    if (running_kernel == NULL) {
        return real_sigaction(number, action, old);
    }
    if (old != NULL) {
        *old = (struct sigaction){.sa_handler = SIG_DFL};
    }
    return 0;
}

REPLACE(int, pthread_sigmask, int, const sigset_t *, sigset_t *) {
    return 0;
}

REPLACE(pid_t, getpid, void) {
    return running_kernel == NULL ? (pid_t)syscall(SYS_getpid) : FIRST_PID + running_kernel->host;
}

REPLACE(int, getpriority, int, id_t) {
    return 0;
}

REPLACE(int, setpriority, int, id_t, int) {
    return 0;
}

REPLACE(int, getrusage, int, struct rusage *out) {
    *out = (struct rusage){0};
    return 0;
}

REPLACE(int, getrlimit64, int, struct rlimit *out) {
    *out = (struct rlimit){.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
    return 0;
}
