/* One run of whole servers, from their start to their stop. */
#ifndef RD_SIM_SERVERS_SITE_RUN_H
#define RD_SIM_SERVERS_SITE_RUN_H

#include "sim/servers/site.h"

/* Runs a seed with its files in the empty folder `dir`, fills in the zeroed `result`, and ends the
 * process, with status 0 if all was right. The trace and the servers' logs go to stdout. */
[[noreturn]] void site_run(const struct site_order *order, const char *dir,
                           struct site_result *result);

#endif
