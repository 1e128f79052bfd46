/* What `read-leases` means on this machine.
 *
 * A lease is safe only if a clock runs on while its machine is paused. A guest cannot test that, so
 * `auto` goes by what the platform is. doc/internals/read-leases.md has the sources. */
#ifndef RD_SERVER_CONFIG_LEASE_CHOICE_H
#define RD_SERVER_CONFIG_LEASE_CHOICE_H

#include "server/config/config.h"

struct lease_choice {
    bool is_on;
    const char *reason; /* static: a clause for INFO and the log */
};

/* Decides. For `auto` it reads files of /proc and /sys below `root`, which is "" but in tests. */
struct lease_choice lease_choice_make(enum config_leases setting, const char *root);

#endif
