/* What `read-leases auto` makes of the files of several platforms. */
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/config/lease_choice.h"
#include "tests/lib/run.h"

#define PHYSICAL "processor\t: 0\nflags\t\t: fpu tsc sse2 avx\n"
#define GUEST "processor\t: 0\nflags\t\t: fpu tsc hypervisor avx\n"
#define ARM "processor\t: 0\nFeatures\t: fp asimd\n"

/* NULL: there is no such file. */
static const struct platform {
    const char *vendor, *product, *cpus, *clocks;
    bool is_on;
    const char *reason; /* a part of it */
} platforms[] = {
    {"Dell Inc.\n", "PowerEdge R650\n", PHYSICAL, "tsc hpet acpi_pm\n", true, "physical"},
    {NULL, NULL, PHYSICAL, "tsc\n", true, "physical"},
    {"Amazon EC2\n", "m6i.metal\n", PHYSICAL, "tsc hpet\n", true, "physical"},
    {"Google\n", "Google Compute Engine\n", GUEST, "tsc kvm-clock\n", true, "Compute Engine"},
    {"Google\n", "Google Compute Engine\n", ARM, "arch_sys_counter\n", true, "Compute Engine"},
    {"Amazon EC2\n", "m6i.large\n", GUEST, "tsc kvm-clock\n", false, "virtual machine"},
    {"Amazon EC2\n", "m7g.large\n", ARM, "arch_sys_counter\n", false, "does not tell"},
    {"Microsoft Corporation\n", "Virtual Machine\n", GUEST, "tsc\n", false, "Azure"},
    {"QEMU\n", "Standard PC\n", GUEST, "kvm-clock\n", false, "virtual machine"},
    {NULL, NULL, GUEST, "tsc kvm-clock\n", false, "virtual machine"},
    /* These hide from the processor's flags. */
    {"QEMU\n", "Standard PC\n", PHYSICAL, "tsc hpet\n", false, "virtual machine"},
    {"VMware, Inc.\n", "VMware7,1\n", PHYSICAL, "tsc\n", false, "virtual machine"},
    {"Dell Inc.\n", "PowerEdge R650\n", PHYSICAL, "kvm-clock tsc\n", false, "virtual machine"},
    /* Sandboxes */
    {NULL, NULL, PHYSICAL, NULL, false, "does not tell"},
    {NULL, "Google Compute Engine\n", GUEST, NULL, false, "virtual machine"},
    {NULL, NULL, NULL, NULL, false, "does not tell"},
};

static void write_file(const char *root, const char *name, const char *text) {
    char path[PATH_MAX];
    if (text == NULL) {
        return;
    }
    (void)snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')) != NULL; *at++ = '/') {
        *at = '\0';
        (void)mkdir(path, S_IRWXU);
    }
    FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place) {
    (void)status;
    (void)kind;
    (void)place;
    return remove(path);
}

START_TEST(only_auto_asks_the_platform) {
    const struct platform *platform = &platforms[_i];
    char root[] = "/tmp/redynamo-platform-XXXXXX";
    ck_assert_ptr_nonnull(mkdtemp(root));
    write_file(root, "sys/class/dmi/id/sys_vendor", platform->vendor);
    write_file(root, "sys/class/dmi/id/product_name", platform->product);
    write_file(root, "proc/cpuinfo", platform->cpus);
    write_file(root, "sys/devices/system/clocksource/clocksource0/available_clocksource",
               platform->clocks);
    const struct lease_choice choice = lease_choice_make(READ_LEASES_AUTO, root);
    const bool obeys = lease_choice_make(READ_LEASES_YES, root).is_on &&
                       !lease_choice_make(READ_LEASES_NO, root).is_on;
    ck_assert_int_eq(nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
    ck_assert(obeys);
    ck_assert_int_eq(choice.is_on, platform->is_on);
    ck_assert_msg(strstr(choice.reason, platform->reason) != NULL, "%s", choice.reason);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("lease_choice");
    TCase *group = tcase_create("lease_choice");
    tcase_add_loop_test(group, only_auto_asks_the_platform, 0,
                        (int)(sizeof platforms / sizeof *platforms));
    suite_add_tcase(suite, group);
    return test_run(suite);
}
