/* The lines that `setup` appends to a configuration file.
 *
 * Functions append to `out`, and fail only with RD_ENOMEM unless they say more. */
#ifndef RD_TOOLS_SETUP_LINES_H
#define RD_TOOLS_SETUP_LINES_H

#include "server/config/config.h"
#include "tools/setup/reason.h"
#include "tools/setup/token.h"

#define LINES_APP_USER "app"
#define LINES_PASSWORD_BYTES 49 /* with its zero */

/* Paths of a node's PEM files, borrowed. */
struct lines_tls {
    const char *cert, *key, *authority;
};

/* What a new cluster has unless --set says otherwise, behind the lines that made `config`. */
enum rd_err lines_defaults(const struct config *config, bool tls, struct buf *out);

/* Moves `port` away from 6379, where an application that was meant for Redis or standalone-port
 * would find another database 0, and no error. */
enum rd_err lines_leave_redis_port(const struct config *config, struct buf *out);

/* True if the argument of a --set gives `port`. */
bool lines_sets_port(const char *line);

/* The argument of a --set. Error: RD_ECONF with `reason`, unless it is one setting that all nodes
 * can share, and no secret. Its value is not checked. */
enum rd_err lines_setting(const char *line, struct buf *out, char reason[REASON_BYTES]);

/* Turns off each plain port for clients, and gives its number to the TLS port of the same kind if
 * that has none. */
enum rd_err lines_close_plain_ports(const struct config *config, struct buf *out);

/* Turns off the plain ports for clients that `config` opens and `cluster` does not. */
enum rd_err lines_close_other_ports(const struct config *config, const struct config *cluster,
                                    struct buf *out);

/* The token's nodes as seeds, and new random secrets and users. Writes the application's password
 * to `password`. */
enum rd_err lines_new_cluster(const struct config *config, const struct token *token,
                              char password[LINES_PASSWORD_BYTES], struct buf *out);

/* All that `config` says beyond the defaults, except what belongs to one machine. */
enum rd_err lines_shared(const struct config *config, struct buf *out);

/* A text of lines_shared, for the end of the file that made `config`. A command cannot be renamed
 * twice, so a file that has renames keeps only its own. */
enum rd_err lines_adopt(const struct config *config, const char *shared, struct buf *out);

/* What belongs to the machine at `host`. `tls` may be NULL. */
enum rd_err lines_own(const char *host, const struct lines_tls *tls, struct buf *out);

#endif
