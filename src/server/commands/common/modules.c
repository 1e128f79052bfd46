/* The names of the modules that are built in. See modules.h. */
#include "server/commands/common/modules.h"

#define MODULE_VERSION 80400 /* that which comes with Redis 8.4 */

static const char *const names[] = {"ReJSON", "bf"};
enum { MODULE_COUNT = sizeof names / sizeof *names };

void modules_write(struct resp_writer *w) {
    resp_write_array(w, MODULE_COUNT);
    for (size_t i = 0; i < MODULE_COUNT; i++) {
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

enum rd_err modules_put_info(struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < MODULE_COUNT && err == RD_OK; i++)
        err = buf_printf(out,
                         "module:name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                         names[i], MODULE_VERSION);
    return err;
}
