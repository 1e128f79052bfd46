/* What a node serves on metrics-port: metrics, health checks and the status page. Read only. */
#ifndef RD_SERVER_WEB_WEB_H
#define RD_SERVER_WEB_WEB_H

#include "base/err.h"

struct notice;
struct server;
struct web; /* opaque */

/* Listens on metrics-port, at the addresses of `bind`. `server` is borrowed. Errors as
 * listener_new. Free with web_free, before the server's clients. */
enum rd_err web_new(struct server *server, struct web **out, char reason[256]);

/* Closes the port and its connections, frees and nulls. */
void web_free(struct web **web);

/* Takes a NOTICE_REPORT, also on a node without metrics-port. */
void web_on_report(struct server *server, const struct notice *notice);

#endif
