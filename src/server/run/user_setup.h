/* The users with which a server starts: those of its configuration, and those in its store. */
#ifndef RD_SERVER_RUN_USER_SETUP_H
#define RD_SERVER_RUN_USER_SETUP_H

#include "server/config/config.h"

struct server;

/* Looks whether the users that a configuration names can be read; *no_login: by them a client
 * needs no password. Errors: RD_ECONF, RD_EIO, RD_ENOMEM, each with `reason`. */
enum rd_err user_setup_check(const struct config *config, bool *no_login,
                             char reason[CONFIG_REASON_BYTES]);

/* Puts them in force, once the server has its driver and before it listens. Errors as above. */
enum rd_err user_setup_start(struct server *server, char reason[CONFIG_REASON_BYTES]);

/* Brings the users in line with those of the node. */
void user_setup_follow(struct server *server);

/* Logs each user that is not as the files list it. */
void user_setup_tell_outdone(const struct server *server);

/* Once a turn: puts users in force for which there was no memory when they came. */
void user_setup_retry(struct server *server);

#endif
