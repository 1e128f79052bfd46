/* See guard.h. It is a seccomp filter, so it also sees the calls that libraries make directly. */
#include "sim/servers/kernel/guard.h"

#include <linux/filter.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define RETURN(verdict) BPF_STMT(BPF_RET | BPF_K, verdict)
#define ALLOW_IF(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, 1), RETURN(SECCOMP_RET_ALLOW)
#define ALLOW(name) ALLOW_IF(SYS_##name)

static const struct sock_filter rules[] = {
    LOAD(nr),
    /* files */
    ALLOW(fchdir), ALLOW(pwrite64), ALLOW(pread64), ALLOW(preadv), ALLOW(read), ALLOW(write),
    ALLOW(openat), ALLOW(close), ALLOW(lseek), ALLOW(fcntl), ALLOW(ftruncate), ALLOW(fadvise64),
    ALLOW(fstat), ALLOW(newfstatat), ALLOW(getdents64), ALLOW(chdir), ALLOW(getcwd),
    ALLOW(faccessat), ALLOW(faccessat2), ALLOW(fchmod), ALLOW(fchmodat), ALLOW(fchown),
    ALLOW(linkat), ALLOW(mkdirat), ALLOW(readlinkat), ALLOW(renameat), ALLOW(unlinkat),
    ALLOW(getuid), ALLOW(geteuid), ALLOW(getgid), ALLOW(getegid),
#ifdef SYS_access /* only older architectures have these */
    ALLOW(access), ALLOW(chmod), ALLOW(link), ALLOW(mkdir), ALLOW(readlink), ALLOW(rename),
    ALLOW(unlink),
#endif
    /* memory; qsort asks how much there is */
    ALLOW(brk), ALLOW(madvise), ALLOW(mmap), ALLOW(mprotect), ALLOW(mremap), ALLOW(munmap),
    ALLOW(sysinfo),
    /* a new fiber, abort and exit */
    ALLOW(rt_sigprocmask), ALLOW(getpid), ALLOW(gettid), ALLOW(tgkill), ALLOW(exit_group),
    /* pthread_once wakes those who wait, of whom there are none */
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_futex, 0, 3), LOAD(args[1]),
    ALLOW_IF(FUTEX_WAKE_PRIVATE), RETURN(SECCOMP_RET_TRAP)};

static void on_forbidden_call(int, siginfo_t *call, void *) {
    char line[100];
    const int len = snprintf(line, sizeof line, "System call %d is not simulated: see %s\n",
                             call->si_syscall, "sim/servers/kernel/guard.c");
    (void)syscall(SYS_write, STDERR_FILENO, line, (size_t)len); /* stdio may make further calls */
    _exit(GUARD_STATUS);
}

bool guard_begin(void) {
    const struct sigaction action = {.sa_sigaction = on_forbidden_call, .sa_flags = SA_SIGINFO};
    const struct sock_fprog program = {.len = sizeof rules / sizeof *rules,
                                       .filter = (struct sock_filter *)rules};
    return sigaction(SIGSYS, &action, NULL) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}
