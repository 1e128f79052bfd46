/* The modules of Redis whose types are built in. MODULE LIST, HELLO and INFO name them, since tools
 * look for them there, but only while all members of the cluster have these types. */
#ifndef RD_SERVER_COMMANDS_COMMON_MODULES_H
#define RD_SERVER_COMMANDS_COMMON_MODULES_H

#include "base/buf.h"
#include "resp/writer.h"

struct server;

/* Writes the reply of MODULE LIST. */
void modules_write(const struct server *server, struct resp_writer *w);

/* Appends the lines of INFO. Error: RD_ENOMEM. */
enum rd_err modules_put_info(const struct server *server, struct buf *out);

#endif
