/* DYNCLUSTER UPGRADED: no node is to go back to an older release, so the cluster may use all that
 * this one needs (core/level.h). Only DYNCLUSTER SPREAD raises the level further. */
#include "server/clients/calls/call.h"
#include "server/commands/common/commands.h"

static enum call_progress raised(struct call *call, uint32_t part, struct client_reply *reply) {
    (void)part;
    if (reply->err == RD_ENOQUORUM) /* the level rises before the write is sent */
        return call_fail(call, RD_EUNKNOWN,
                         "too few nodes have confirmed it, but the level may have risen: look at "
                         "cluster_level in INFO, and repeat the command when they are back");
    return reply->err == RD_OK ? call_ok(call) : call_fail(call, reply->err, reply->text);
}

/* A write raises the level that it asks for, and founds the cluster if need be. This one is a
 * deletion whose context covers nothing: it changes no key. */
enum call_progress cmd_dyncluster_upgraded(struct call *call) {
    static const char key[] = "upgraded";
    struct client_request request = {.op = CLIENT_WRITE,
                                     .key = key,
                                     .key_len = sizeof key - 1,
                                     .with_context = true,
                                     .level = LEVEL_LOWEST};
    call->on_reply = raised;
    enum rd_err err = call_submit(call, 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}
