/* Loaded before a server (LD_PRELOAD): its clocks are wrong.
 *
 * SKEW_SECONDS: its wall clock is so far ahead. SKEW_FILE: the same, and more, in a file that the
 * test can change while the server runs: three numbers of 8 bytes, how many ms CLOCK_REALTIME,
 * CLOCK_MONOTONIC and CLOCK_BOOTTIME are ahead of what they were. So a machine that is suspended
 * for a second is a process that is stopped for a second, and whose monotonic clock is a second
 * behind from then on. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *shown;

__attribute__((constructor)) static void map_file(void) {
    const char *path = getenv("SKEW_FILE");
    int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *at = fd >= 0 ? mmap(NULL, 3 * sizeof *shown, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;
    if (fd >= 0) {
        close(fd);
    }
    shown = at == MAP_FAILED ? NULL : at;
}

static int64_t ahead_ms(clockid_t id) {
    const char *skew = id == CLOCK_REALTIME ? getenv("SKEW_SECONDS") : NULL;
    int64_t ms = skew != NULL ? strtol(skew, NULL, 10) * 1000 : 0;
    if (shown != NULL) {
        ms += id == CLOCK_REALTIME    ? shown[0]
              : id == CLOCK_MONOTONIC ? shown[1]
              : id == CLOCK_BOOTTIME  ? shown[2]
                                      : 0;
    }
    return ms;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int clock_gettime(clockid_t id, struct timespec *out) {
    long rc;
    int64_t ms;
    do { /* if the process is stopped in between, an old time must not get a new skew */
        ms = ahead_ms(id);
        rc = syscall(SYS_clock_gettime, id, out);
    } while (ms != ahead_ms(id));
    if (rc != 0) {
        return (int)rc;
    }
    int64_t ns = out->tv_nsec + ms % 1000 * 1000000;
    if (ms != 0) {
        out->tv_sec += ms / 1000 + (ns < 0 ? -1 : ns >= 1000000000 ? 1 : 0);
        out->tv_nsec = ns < 0 ? ns + 1000000000 : ns >= 1000000000 ? ns - 1000000000 : ns;
    }
    return 0;
}
