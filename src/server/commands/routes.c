/* The function of each route. See routes.h. */
#include "server/commands/routes.h"

#include "server/clients/calls/call.h"
#include "server/commands/common/cmd_value.h"
#include "server/commands/common/commands.h"
#include "server/commands/keys/cmd_sort.h"
#include "server/commands/transactions/cmd_eval.h"

/* One key needs no transaction: it is a plain read. */
static enum call_progress cmd_pfcount(struct call *call) {
    return call->argc == 2 ? cmd_value_read(call) : cmd_value_places(call);
}

static enum call_progress cmd_without_key(struct call *call) {
    struct value_op op = {.argv = call->argv, .argc = call->argc, .name = call->row->name};
    return cmd_value_run(call, &op);
}

command_fn *const command_routes[ROUTE_COUNT] = {
    [ROUTE_READ] = cmd_value_read,
    [ROUTE_CHANGE] = cmd_value_change,
    [ROUTE_KEYS_TOGETHER] = cmd_value_places,
    [ROUTE_NO_KEY] = cmd_without_key,
    [ROUTE_ANY_SLOTS] = cmd_any_slots,
    [ROUTE_BLOCKING] = cmd_blocking,
    [ROUTE_COPY] = cmd_copy,
    [ROUTE_DEL] = cmd_del,
    [ROUTE_ECHO] = cmd_echo,
    [ROUTE_EVAL] = cmd_eval,
    [ROUTE_EVALSHA] = cmd_evalsha,
    [ROUTE_EXISTS] = cmd_exists,
    [ROUTE_FCALL] = cmd_fcall,
    [ROUTE_GET] = cmd_get,
    [ROUTE_KEYS] = cmd_keys,
    [ROUTE_MGET] = cmd_mget,
    [ROUTE_MSET] = cmd_mset,
    [ROUTE_PFCOUNT] = cmd_pfcount,
    [ROUTE_PING] = cmd_ping,
    [ROUTE_PUBLISH] = cmd_publish,
    [ROUTE_RENAME] = cmd_any_slots,
    [ROUTE_RENAMENX] = cmd_any_slots,
    [ROUTE_SCAN] = cmd_scan,
    [ROUTE_SELECT] = cmd_select,
    [ROUTE_SET] = cmd_set,
    [ROUTE_SORT] = cmd_sort,
    [ROUTE_SPUBLISH] = cmd_spublish,
    [ROUTE_STRLEN] = cmd_strlen,
    [ROUTE_TIME] = cmd_time,
    [ROUTE_TOUCH] = cmd_touch,
    [ROUTE_UNLINK] = cmd_unlink,
    [ROUTE_UNWATCH] = cmd_unwatch,
    [ROUTE_XGROUP_HELP] = cmd_xgroup_help,
    [ROUTE_XINFO_HELP] = cmd_xinfo_help,
    [ROUTE_XREAD] = cmd_xread,
};
