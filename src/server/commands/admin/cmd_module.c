/* MODULE. No module can be loaded. The built-in types that are modules in Redis are listed as such,
 * since tools look for them there. */
#include "replication/node.h"
#include "server/clients/call.h"
#include "server/commands/common/commands.h"
#include "server/driver.h"
#include "server/server.h"

#define MODULE_VERSION 80400 /* that which comes with Redis 8.4 */

enum call_progress cmd_module_list(struct call *call) {
    static const char *const names[] = {"ReJSON", "bf"};
    const bool is_usable =
        !node_lacks_level(driver_node(call_server(call)->driver), VALUE_LEVEL_EXTENDED);
    const size_t count = is_usable ? sizeof names / sizeof *names : 0;
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        resp_write_map(w, 4);
        resp_write_text(w, "name");
        resp_write_text(w, names[i]);
        resp_write_text(w, "ver");
        resp_write_int(w, MODULE_VERSION);
        resp_write_text(w, "path");
        resp_write_text(w, "");
        resp_write_text(w, "args");
        resp_write_array(w, 0);
    }
    return CALL_DONE;
}
