/* Loaded before a server (LD_PRELOAD): while its working directory has a file "slow-syncs", or the
 * one that SLOW_SYNC_FILE names, each sync takes 200 ms longer. So does each write that syncs. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYNC_US 200000

static void delay(void) {
    const char *path = getenv("SLOW_SYNC_FILE");
    if (access(path != NULL ? path : "slow-syncs", F_OK) == 0) {
        (void)usleep(SYNC_US);
    }
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int fsync(int fd) {
    delay();
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    delay();
    return (int)syscall(SYS_fdatasync, fd);
}

ssize_t pwrite64(int fd, const void *bytes, size_t len, off_t at) {
    if ((fcntl(fd, F_GETFL) & O_DSYNC) != 0) {
        delay();
    }
    return syscall(SYS_pwrite64, fd, bytes, len, at);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
