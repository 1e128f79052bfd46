/* The old Sentinels' user in the cluster; see monitor_login.h. */
#include "tools/import/monitor_login.h"

#include "base/hash.h"
#include "base/text.h"

#define PASSWORD_BYTES (MONITOR_LOGIN_TEXT_BYTES / 2)

bool monitor_login_create(struct monitor_login *login, const struct connection_options *to,
                          const char *run_id, struct transfer *transfer) {
    uint8_t random[PASSWORD_BYTES];
    char rule[sizeof ">" + MONITOR_LOGIN_TEXT_BYTES];
    if (login->user[0] != 0 || !connection_has_login(to)) {
        return true;
    }
    hash_random_bytes(random, sizeof random);
    text_hex(random, sizeof random, login->password);
    (void)snprintf(login->user, sizeof login->user, "sentinels-of-%.8s", run_id);
    (void)snprintf(rule, sizeof rule, ">%s", login->password);
    struct connection *cluster = connection_open(to);
    const struct reply *reply =
        transfer_is_connected(transfer, cluster)
            ? connection_call(cluster, "ACL", "SETUSER", login->user, "reset", "on", rule,
                              "resetchannels", "&__sentinel__:hello", "+ping", "+info",
                              "+client|setname", "+subscribe", "+publish", NULL)
            : NULL;
    if (connection_error_has(reply, "NOPERM")) {
        *login = (struct monitor_login){0};
        transfer_fail(transfer, "the user of --user needs +acl, to create a user with which the "
                                "old Sentinels can monitor the cluster");
    }
    transfer_demand(transfer, cluster, reply, REPLY_STATUS, "ACL SETUSER");
    connection_close(&cluster);
    return transfer_goes_on(transfer);
}

void monitor_login_delete(const struct monitor_login *login, const struct connection_options *to,
                          struct transfer *transfer) {
    struct transfer attempt = {0};
    if (login->user[0] == 0) {
        return;
    }
    struct connection *cluster = connection_open(to);
    if (!transfer_is_connected(&attempt, cluster) ||
        !transfer_demand(&attempt, cluster,
                         connection_call(cluster, "ACL", "DELUSER", login->user, NULL),
                         REPLY_INTEGER, "ACL DELUSER")) {
        transfer_say(transfer, "Warning: %s. Send the cluster ACL DELUSER %s.", attempt.error,
                     login->user);
    }
    connection_close(&cluster);
}
