/* Loads the TLS certificates and keys again: on SIGHUP, and every tls-auto-reload-interval if their
 * files have changed. Files that cannot be used, such as a pair of which only one half has been
 * written yet, are logged, and the old ones stay in use. */
#ifndef RD_SERVER_RUN_TLS_RELOAD_H
#define RD_SERVER_RUN_TLS_RELOAD_H

#include "base/err.h"

struct server;
struct tls_reload; /* opaque */

/* Borrows `server`. Call it before the files are first loaded, so that no change is missed. Error:
 * RD_ENOMEM. Free with tls_reload_free. */
enum rd_err tls_reload_new(struct server *server, struct tls_reload **out);

/* Checks the files if the interval is over. Call it at least once a second. */
void tls_reload_tick(struct tls_reload *reload);

/* The files are about to be loaded by CONFIG SET, so the next check must not rely on the last. */
void tls_reload_forget(struct tls_reload *reload);

/* Frees and nulls; NULL in it is fine. */
void tls_reload_free(struct tls_reload **reload);

#endif
