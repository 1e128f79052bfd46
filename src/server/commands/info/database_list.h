/* The databases that are in use, as one node has them: the section Databases of INFO.
 * `redynamo-tools status` and the status page join these lines of all members. */
#ifndef RD_SERVER_COMMANDS_INFO_DATABASE_LIST_H
#define RD_SERVER_COMMANDS_INFO_DATABASE_LIST_H

#include "base/buf.h"

#define DATABASE_LIST_PREFIX "dbstat_" /* of each line */

struct server;

/* Appends a line for each database that has keys on this node, is strict, has a limit, is that of
 * an open standalone port, or has no replica that is up; then those of the spread prefixes. Looks
 * at no key, but has their sizes measured in the background. Error: RD_ENOMEM. */
enum rd_err database_list_write(struct server *server, struct buf *out);

#endif
