/* How much memory there is for files; see spare_memory.h. Both sources are texts of the kernel:
 * proc(5), and the files of control groups. */
#include "store/common/spare_memory.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bounds.h"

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

/* The lowest limit of a group and of those above it. A container may have its own group mounted as
 * the top, though `name` is the path on the host. */
static uint64_t lowest_limit(const char *mount, const char *name, const char *file) {
    char group[TEXT_BYTES];
    snprintf(group, sizeof group, "%s", name);
    uint64_t lowest = UINT64_MAX;
    for (char *end = group + strlen(group); end != NULL; end = strrchr(group, '/')) {
        char text[TEXT_BYTES], path[2 * TEXT_BYTES];
        *end = 0;
        const int len = snprintf(path, sizeof path, "%s%s/%s", mount, group, file);
        const uint64_t bytes = (size_t)len < sizeof path && read_text(path, text)
                                   ? strtoull(text, NULL, 10)
                                   : 0; /* or "max" */
        lowest = bytes != 0 ? least(lowest, bytes) : lowest;
    }
    return lowest;
}

/* A line is "number:controllers:path", without controllers for version 2. */
uint64_t spare_memory_of_groups(const char *list_path, const char *mount) {
    char text[TEXT_BYTES], first_version[TEXT_BYTES];
    uint64_t lowest = UINT64_MAX;
    char *rest = NULL;
    (void)read_text(list_path, text);
    snprintf(first_version, sizeof first_version, "%s/memory", mount);
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        char *memory = strstr(line, ":memory:");
        if (strncmp(line, "0::", 3) == 0) {
            lowest = least(lowest, lowest_limit(mount, line + 3, "memory.max"));
            lowest = least(lowest, lowest_limit(mount, line + 3, "memory.high"));
        } else if (memory != NULL) {
            lowest = least(lowest, lowest_limit(first_version, memory + strlen(":memory:"),
                                                "memory.limit_in_bytes"));
        }
    }
    return lowest;
}

/* What the system says of memory under `name`, if the control group may have so much. */
static uint64_t memory_called(const char *name) {
    char text[TEXT_BYTES];
    uint64_t bytes = read_text("/proc/meminfo", text) ? number_after(text, name) * 1024 : 0;
    return least(bytes, spare_memory_of_groups("/proc/self/cgroup", "/sys/fs/cgroup"));
}

uint64_t spare_memory(void) {
    return memory_called("MemAvailable:");
}

uint64_t spare_memory_total(void) {
    return memory_called("MemTotal:");
}
