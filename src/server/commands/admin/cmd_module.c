/* MODULE. No module can be loaded. */
#include "server/clients/calls/call.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/modules.h"

enum call_progress cmd_module_list(struct call *call) {
    modules_write(call_reply(call));
    return CALL_DONE;
}
