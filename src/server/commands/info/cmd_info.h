/* What INFO and LASTSAVE reply, for scripts that call them
 * (exec/table/transactions/node_facts.h). */
#ifndef RD_SERVER_COMMANDS_INFO_CMD_INFO_H
#define RD_SERVER_COMMANDS_INFO_CMD_INFO_H

#include "exec/types/command.h"

/* Appends the text of INFO with these sections, as the call's client sees it. Error: RD_ENOMEM. */
enum rd_err cmd_info_text(struct call *call, const struct resp_slice *names, size_t count,
                          struct buf *out);

/* The reply of LASTSAVE, in seconds since 1970; 0: there was no backup. */
uint64_t cmd_lastsave_s(const struct call *call);

#endif
