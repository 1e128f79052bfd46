/* The login with which the old Sentinels monitor the cluster after a cutover.
 *
 * A Sentinel stores its password in a file that anybody may read, and that of Redis 6.2 publishes
 * it. So they get a user of their own, which can neither read keys nor change anything. */
#ifndef RD_TOOLS_IMPORT_MONITOR_LOGIN_H
#define RD_TOOLS_IMPORT_MONITOR_LOGIN_H

#include "tools/transfer/transfer.h"

#define MONITOR_LOGIN_TEXT_BYTES 65

/* Zeroed: there is none. */
struct monitor_login {
    char user[MONITOR_LOGIN_TEXT_BYTES], password[MONITOR_LOGIN_TEXT_BYTES];
};

/* Creates the user in the cluster `to`, unless that has been done, or it needs no login. It is
 * named after the source's `run_id`, so the next import replaces one that a killed import has left.
 * False: the transfer has stopped. */
bool monitor_login_create(struct monitor_login *login, const struct connection_options *to,
                          const char *run_id, struct transfer *transfer);

/* Deletes the user, if there is one. Says on stderr if that fails. */
void monitor_login_delete(const struct monitor_login *login, const struct connection_options *to,
                          struct transfer *transfer);

#endif
