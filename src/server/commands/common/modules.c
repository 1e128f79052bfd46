/* The names of the modules that are built in. See modules.h. */
#include "server/commands/common/modules.h"

#include "exec/types/value.h"
#include "replication/node.h"
#include "server/driver.h"
#include "server/server.h"

#define MODULE_VERSION 80400 /* that which comes with Redis 8.4 */

static const char *const names[] = {"ReJSON", "bf"};

static size_t usable_count(const struct server *server) {
    const bool is_usable = !node_lacks_level(driver_node(server->driver), VALUE_LEVEL_EXTENDED);
    return is_usable ? sizeof names / sizeof *names : 0;
}

void modules_write(const struct server *server, struct resp_writer *w) {
    const size_t count = usable_count(server);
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
}

enum rd_err modules_put_info(const struct server *server, struct buf *out) {
    const size_t count = usable_count(server);
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++)
        err = buf_printf(out,
                         "module:name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                         names[i], MODULE_VERSION);
    return err;
}
