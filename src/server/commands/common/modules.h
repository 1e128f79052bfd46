/* The modules of Redis whose types are built in. MODULE LIST, HELLO and INFO name them, since tools
 * look for them there. */
#ifndef RD_SERVER_COMMANDS_COMMON_MODULES_H
#define RD_SERVER_COMMANDS_COMMON_MODULES_H

#include "base/buf.h"
#include "resp/writer.h"

/* Writes the reply of MODULE LIST. */
void modules_write(struct resp_writer *w);

/* Appends the lines of INFO. Error: RD_ENOMEM. */
enum rd_err modules_put_info(struct buf *out);

#endif
