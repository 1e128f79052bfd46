/* How much memory there is for files; see spare_memory.h. Both sources are texts of the kernel: proc(5), and memory.max of control groups, version 2. */
#include "store/common/spare_memory.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TEXT_BYTES = 4096 };

static bool read_text(const char *path, char text[TEXT_BYTES]) {
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? -1 : read(fd, text, TEXT_BYTES - 1);
    if (fd >= 0) {
        close(fd);
    }
    text[len < 0 ? 0 : len] = 0;
    return len > 0;
}

/* The number behind `name`, 0 if there is none. */
static uint64_t number_after(const char *text, const char *name) {
    const char *at = strstr(text, name);
    return at == NULL ? 0 : strtoull(at + strlen(name), NULL, 10);
}

/* UINT64_MAX: as much as there is. */
static uint64_t allowed(void) {
    char text[TEXT_BYTES], path[TEXT_BYTES + 40];
    if (!read_text("/proc/self/cgroup", text) || strncmp(text, "0::", 3) != 0) {
        return UINT64_MAX;
    }
    text[strcspn(text, "\n")] = 0;
    snprintf(path, sizeof path, "/sys/fs/cgroup%s/memory.max", text + 3);
    uint64_t bytes = read_text(path, text) ? strtoull(text, NULL, 10) : 0; /* or "max" */
    return bytes == 0 ? UINT64_MAX : bytes;
}

/* What the system says of memory under `name`, if the control group may have so much. */
static uint64_t memory_called(const char *name) {
    char text[TEXT_BYTES];
    uint64_t bytes = read_text("/proc/meminfo", text) ? number_after(text, name) * 1024 : 0;
    uint64_t most = allowed();
    return bytes < most ? bytes : most;
}

uint64_t spare_memory(void) {
    return memory_called("MemAvailable:");
}

uint64_t spare_memory_total(void) {
    return memory_called("MemTotal:");
}
