/* SELECT and SWAPDB. */
#include "server/commands/keys/cmd_select.h"

#include "exec/table/database_map.h"
#include "exec/types/values.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/master_view.h"
#include "server/config/config.h"
#include "server/server.h"

bool database_of_arg(struct call *call, size_t index, uint32_t *out) {
    uint32_t count = config_databases(call_server(call)->config);
    const char *error =
        value_parse_database(database_map_text_in(call->is_mapped, call->argv[index]), count, out);
    if (error != NULL) {
        call_error(call, error);
    }
    return error == NULL;
}

enum call_progress cmd_select(struct call *call) {
    uint32_t database;
    if (!database_of_arg(call, 1, &database)) {
        return CALL_DONE;
    }
    if (database != 0 && master_view(call) != NULL) {
        return call_error(call, "ERR SELECT is not allowed in cluster mode: connect to 'port', "
                                "where each node serves all databases");
    }
    call->client->database = database;
    return call_ok(call);
}

enum call_progress cmd_swapdb(struct call *call) {
    return call_error(call,
                      "ERR databases cannot be swapped here: each stored key bears the number "
                      "of its database. Have clients connect to the other one, or MOVE keys");
}
