/* BGREWRITEAOF. See cmd_compact.h. */
#include "server/commands/admin/cmd_compact.h"

#include "server/clients/calls/call.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/store.h"

enum call_progress cmd_bgrewriteaof(struct call *call) {
    if (!store_compact(driver_store(call_server(call)->driver))) {
        return call_error(
            call,
            "ERR with storage-engine sqlite, free space stays inside the file and is used again. "
            "To give it back, stop this node and run 'sqlite3 data.db VACUUM' in its dir");
    }
    resp_write_simple(call_reply(call), "Background append only file rewriting started");
    return CALL_DONE;
}
