/* Users at the start; see user_setup.h. */
#include "server/run/user_setup.h"

#include <stdio.h>
#include <sys/stat.h>

#include "replication/node/node.h"
#include "replication/values/lww_map.h"
#include "server/acl/describe.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/command_rows.h"
#include "server/commands/connection/user_sources.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"

enum rd_err user_setup_check(const struct config *config, bool *no_login,
                             char reason[CONFIG_REASON_BYTES]) {
    struct acl_accounts accounts;
    snprintf(reason, CONFIG_REASON_BYTES, "%s", rd_err_text(RD_ENOMEM));
    enum rd_err err = acl_accounts_init(&accounts, command_rows());
    buf_truncate(&accounts.configured, 0);
    if (err == RD_OK) {
        err = user_sources_read(config, command_rows(), &accounts.configured, reason);
    }
    err = err != RD_OK ? err : acl_accounts_follow(&accounts, (struct resp_slice){0});
    *no_login = err == RD_OK && acl_accounts_need_no_login(&accounts, config->requirepass);
    acl_accounts_free(&accounts);
    return err;
}

void user_setup_follow(struct server *server) {
    const struct node_status status = driver_status(server->driver);
    access_on_users(server->clients, &status.users);
}

static bool differs_only_in_passwords(const struct server *server, struct resp_slice line,
                                      const struct acl_account *account) {
    const struct resp_slice in_force = resp_slice_of(&account->packed);
    struct buf merged = {0};
    const bool is_same =
        acl_pack_with_passwords(server->clients->commands, line, in_force, &merged) == RD_OK &&
        resp_slice_equal(resp_slice_of(&merged), in_force);
    buf_free(&merged);
    return is_same;
}

/* Who reads a file takes it for what is in force. */
void user_setup_tell_outdone(const struct server *server) {
    const struct acl_accounts *accounts = &server->clients->access->accounts;
    struct lww_map_entry entry;
    for (size_t at = 0; lww_map_next(resp_slice_of(&accounts->configured), &at, &entry);) {
        const struct acl_account *account = acl_accounts_find(accounts, entry.name);
        bool listed = resp_slice_compare(entry.text, resp_slice_text(ACL_FIRST_DEFAULT)) != 0;
        if (!listed ||
            (account != NULL && resp_slice_equal(entry.text, resp_slice_of(&account->packed)))) {
            continue;
        }
        const bool has_rights =
            account != NULL && differs_only_in_passwords(server, entry.text, account);
        log_line(server->log, LOG_WARNING,
                 "The %s of user '%.*s' %s ignored, because a later change has %s that user for "
                 "the whole cluster. %s",
                 has_rights ? "configured passwords" : "configuration", (int)entry.name.len,
                 (const char *)entry.name.data, has_rights ? "are" : "is",
                 account == NULL ? "deleted" : "set",
                 server->config->aclfile[0] != '\0'
                     ? "ACL LOAD puts the file in force, ACL SAVE updates it"
                     : "CONFIG REWRITE updates the 'user' line; a new password in it puts it in "
                       "force at the next start");
    }
}

enum rd_err user_setup_start(struct server *server, char reason[CONFIG_REASON_BYTES]) {
    struct access *access = server->clients->access;
    struct stat file;
    if (stat(server->config->aclfile, &file) == 0) {
        access->accounts.file_us =
            1 + (uint64_t)file.st_mtim.tv_sec * 1000000 + (uint64_t)file.st_mtim.tv_nsec / 1000;
    }
    buf_truncate(&access->accounts.configured, 0);
    enum rd_err err = user_sources_read(server->config, server->clients->commands,
                                        &access->accounts.configured, reason);
    if (err != RD_OK) {
        return err;
    }
    user_setup_follow(server);
    if (access->starved) {
        snprintf(reason, CONFIG_REASON_BYTES, "%s", rd_err_text(RD_ENOMEM));
        return RD_ENOMEM;
    }
    return RD_OK;
}

void user_setup_retry(struct server *server) {
    if (server->clients->access->starved) {
        user_setup_follow(server);
    }
}
