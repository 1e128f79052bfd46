/* From the users to a secret for peers. See join_secret.h. */
#include "server/run/join_secret.h"

#include <string.h>

#include "replication/values/lww_map.h"
#include "server/acl/check.h"
#include "server/clients/client_types.h"
#include "server/config/peer_secrets.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"

#define OF_USERS "users"

static bool has_password(const struct acl_accounts *accounts) {
    for (size_t i = 0; i < accounts->count; i++)
        if (buf_len(&accounts->items[i]->user.passwords) > 0)
            return true;
    return false;
}

/* A default user without a password may be allowed less than those who have one. */
static bool keeps_somebody_out(const struct acl_accounts *accounts) {
    return !acl_accounts_need_no_login(accounts, "") ||
           (!acl_allows_all(&accounts->standard->user) && has_password(accounts));
}

static bool are_as_listed(const struct acl_accounts *accounts) {
    struct lww_map_entry line;
    size_t at = 0;
    for (size_t i = 0; i < accounts->count; i++) {
        const struct acl_account *account = accounts->items[i];
        if (acl_account_exists(account) &&
            (!lww_map_next(resp_slice_of(&accounts->configured), &at, &line) ||
             !resp_slice_equal(line.name, account->name) ||
             !resp_slice_equal(line.text, resp_slice_of(&account->packed))))
            return false;
    }
    return at == buf_len(&accounts->configured);
}

/* A backup has the hashes of the users that have been changed for the cluster. */
static bool is_a_hash_only_in_files(const struct server *server) {
    const struct acl_accounts *accounts = &server->clients->access->accounts;
    const struct resp_slice changed = driver_status(server->driver).users.map;
    struct lww_map_entry entry;
    for (size_t i = 0; i < accounts->count; i++)
        if (buf_len(&accounts->items[i]->user.passwords) > 0 &&
            !lww_map_find(changed, accounts->items[i]->name, &entry))
            return true;
    return false;
}

void join_secret_make(const struct server *server, const char before[NODE_SECRET_BYTES],
                      char out[NODE_SECRET_BYTES]) {
    const struct acl_accounts *accounts = &server->clients->access->accounts;
    if (!keeps_somebody_out(accounts))
        return;
    const bool is_of_users = are_as_listed(accounts) && is_a_hash_only_in_files(server);
    const char *kind = is_of_users ? OF_USERS "/" : PEER_SECRETS_UNKNOWN "/";
    if (strncmp(before, kind, strlen(kind)) == 0) {
        memcpy(out, before, NODE_SECRET_BYTES);
    } else if (is_of_users) {
        peer_secrets_derive(server->config, OF_USERS, resp_slice_of(&accounts->configured), out);
    } else {
        peer_secrets_make_unknown(out);
        log_line(server->log, LOG_NOTICE,
                 "Only ACL rules keep clients out, so no new node can join. To add or replace one, "
                 "set cluster-secret first: see doc/operate/security.md");
    }
}
