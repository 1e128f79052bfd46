/* Reads the arguments of HOTKEYS START, with Redis's limits and errors. */
#ifndef RD_SERVER_COMMANDS_ADMIN_HOT_OPTIONS_H
#define RD_SERVER_COMMANDS_ADMIN_HOT_OPTIONS_H

#include "server/clients/common/hot_report.h"

struct call;

/* Sets the options of `out`, which is zeroed, but for its id and start. Returns NULL, or the text
 * of the error, which is static. */
const char *hot_options_parse(const struct call *call, struct hot_report *out);

#endif
