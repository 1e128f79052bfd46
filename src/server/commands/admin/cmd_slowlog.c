/* SLOWLOG. What is in it comes from call_count.c. */
#include "base/text.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/common/commands.h"

#define SHOWN_ENTRIES 10 /* where no number is given */

enum call_progress cmd_slowlog_get(struct call *call) {
    int64_t most = SHOWN_ENTRIES;
    if (call->argc > 3) {
        return call_errorf(call,
                           "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try "
                           "SLOWLOG HELP.",
                           (int)call->argv[1].len, (const char *)call->argv[1].data);
    }
    if (call->argc == 3 &&
        (text_i64((const char *)call->argv[2].data, call->argv[2].len, &most) != RD_OK ||
         most < -1)) {
        return call_error(call, "ERR count should be greater than or equal to -1");
    }
    slowlog_write(&call->clients->slowlog, most < 0 ? SIZE_MAX : (size_t)most, call_reply(call));
    return CALL_DONE;
}

enum call_progress cmd_slowlog_len(struct call *call) {
    resp_write_int(call_reply(call), (int64_t)call->clients->slowlog.count);
    return CALL_DONE;
}

enum call_progress cmd_slowlog_reset(struct call *call) {
    slowlog_clear(&call->clients->slowlog);
    return call_ok(call);
}
