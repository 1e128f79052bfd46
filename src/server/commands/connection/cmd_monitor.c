/* MONITOR (clients/pubsub/monitor.h), and LOLWUT. */
#include <stdio.h>
#include <string.h>

#include "config.h"
#include "server/clients/calls/call.h"
#include "server/clients/pubsub/monitor.h"
#include "server/clients/pubsub/observers.h"
#include "server/commands/common/commands.h"
#include "server/commands/info/info_facts.h"

enum call_progress cmd_monitor(struct call *call) {
    if (call->client != NULL) {
        monitor_start(call->client);
        observers_update(call->clients);
    }
    return call_ok(call);
}

/* Redis draws a picture for some of its versions, and for all others only names the version. */
enum call_progress cmd_lolwut(struct call *call) {
    char text[128];
    int64_t version = 0;
    if (call->argc >= 3 && call_arg_is(call, 1, "version") && !call_arg_i64(call, 2, &version)) {
        return CALL_DONE;
    }
    (void)snprintf(text, sizeof text, "Redynamo %s, compatible with Redis ver. %s\n",
                   PACKAGE_VERSION, INFO_REDIS_VERSION);
    resp_write_verbatim(call_reply(call), "txt", text, strlen(text));
    return CALL_DONE;
}
