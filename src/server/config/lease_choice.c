/* Recognizes the platform. See lease_choice.h. */
#include "server/config/lease_choice.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define HEAD_BYTES 8192 /* of a file: /proc/cpuinfo has its first processor in that many */

#define VENDOR "/sys/class/dmi/id/sys_vendor"
#define PRODUCT "/sys/class/dmi/id/product_name"
#define CPUS "/proc/cpuinfo"
#define CLOCKS "/sys/devices/system/clocksource/clocksource0/available_clocksource"

#define VIRTUAL "this is a virtual machine, whose clocks may stop while it is paused or migrated"
#define AT_AZURE "Azure and Hyper-V stop the clocks of a virtual machine that they pause"

/* The first row counts whose file has its text. A hypervisor may hide from the processor's flags,
 * so its firmware and its clocks count too. Only x86 has a line of `flags`. */
static const struct {
    const char *file, *text;
    struct lease_choice choice;
} signs[] = {
    {PRODUCT, "Google Compute Engine", {true, "Compute Engine advances clocks over a migration"}},
    {PRODUCT, "Virtual Machine", {false, AT_AZURE}},
    {CLOCKS, "hyperv", {false, AT_AZURE}},
    {CPUS, " hypervisor", {false, VIRTUAL}},
    {CLOCKS, "kvm-clock", {false, VIRTUAL}},
    {CLOCKS, "xen", {false, VIRTUAL}},
    {VENDOR, "QEMU", {false, VIRTUAL}},
    {VENDOR, "VMware", {false, VIRTUAL}},
    {VENDOR, "Xen", {false, VIRTUAL}},
    {VENDOR, "innotek", {false, VIRTUAL}},
    {VENDOR, "Parallels", {false, VIRTUAL}},
    {CPUS, "\nflags", {true, "this is a physical x86 machine"}},
};

static bool has_text(const char *root, const char *file, const char *text) {
    char path[PATH_MAX], head[HEAD_BYTES];
    (void)snprintf(path, sizeof path, "%s%s", root, file);
    FILE *stream = fopen(path, "re");
    if (stream == NULL) {
        return false;
    }
    head[fread(head, 1, sizeof head - 1, stream)] = '\0';
    (void)fclose(stream);
    return strstr(head, text) != NULL;
}

struct lease_choice lease_choice_make(enum config_leases setting, const char *root) {
    if (setting != READ_LEASES_AUTO) {
        return setting == READ_LEASES_YES ? (struct lease_choice){true, "read-leases is yes"}
                                          : (struct lease_choice){false, "read-leases is no"};
    }
    const bool has_clocks = has_text(root, CLOCKS, ""); /* a sandbox has none, and made-up flags */
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        if ((has_clocks || !signs[i].choice.is_on) &&
            has_text(root, signs[i].file, signs[i].text)) {
            return signs[i].choice;
        }
    }
    return (struct lease_choice){false, "this machine does not tell whether it is a virtual one, "
                                        "whose clocks may stop while it is paused"};
}
