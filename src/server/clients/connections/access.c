/* Logging in, checking calls, and what a change of users does to connections. See access.h. */
#include "server/clients/connections/access.h"

#include <stdlib.h>

#include "replication/node/node.h"
#include "server/clients/calls/call.h"
#include "server/clients/client_state.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/log.h"
#include "server/server.h"

enum rd_err access_new(const struct command_table *commands, struct access **out) {
    struct access *access = calloc(1, sizeof *access);
    if (access == NULL || acl_accounts_init(&access->accounts, commands) != RD_OK) {
        access_free(&access);
        return RD_ENOMEM;
    }
    *out = access;
    return RD_OK;
}

void access_free(struct access **access) {
    if (*access != NULL) {
        acl_accounts_free(&(*access)->accounts);
        acl_denials_keep(&(*access)->denials, 0);
        free(*access);
        *access = NULL;
    }
}

/* ---- logging in ------------------------------------------------------------------------------ */

static void note(const struct call *call, const struct acl_verdict *verdict, const char *context,
                 struct resp_slice user) {
    struct buf line = {0};
    if (call->client != NULL) {
        (void)client_describe(call->client, call->is_mapped,
                              &line); /* without memory the entry lacks it */
    }
    const struct acl_denial denial = {.verdict = *verdict,
                                      .context = context,
                                      .user = user,
                                      .client = resp_slice_of(&line),
                                      .now_ms = clock_now().wall_us / 1000};
    acl_denials_add(&call->clients->access->denials, &denial,
                    (size_t)call->clients->server->config->acllog_max_len);
    buf_free(&line);
}

void access_note(const struct call *call, const struct acl_verdict *verdict, const char *context) {
    note(call, verdict, context, call->account->name);
}

struct acl_account *access_find_user(const struct clients *clients, struct resp_slice name,
                                     struct resp_slice password) {
    static const struct acl_user
        nobody; /* so that a wrong name takes as long as a wrong password */
    struct acl_account *account = acl_accounts_find(&clients->access->accounts, name);
    bool admitted = acl_user_admits(account != NULL ? &account->user : &nobody,
                                    clients->server->config->requirepass, password);
    return admitted ? account : NULL;
}

bool access_log_in(struct call *call, struct resp_slice name, struct resp_slice password) {
    const struct server *server = call->clients->server;
    struct acl_account *account = access_find_user(call->clients, name, password);
    if (account != NULL) {
        client_assign(call->client, account, true);
        return true;
    }
    note(call, &(struct acl_verdict){ACL_DENIED_AUTH, call->argv[0], NULL}, "toplevel", name);
    log_refused(server->log, REFUSED_PASSWORD, call->client->address);
    return false;
}

/* ---- calls ----------------------------------------------------------------------------------- */

struct acl_call access_stored_call(const struct call *call) {
    return (struct acl_call){.row = call->row,
                             .argv = call->argv,
                             .argc = call->argc,
                             .stored_names = true,
                             .database = call->database,
                             .is_mapped = call->is_mapped};
}

static bool is_denied(struct call *call) {
    struct transaction *transaction = &call->client->transaction;
    const struct acl_call asked = {.row = call->row,
                                   .argv = call->argv,
                                   .argc = call->argc,
                                   .database =
                                       transaction->open ? transaction->database : call->database,
                                   .is_mapped = call->is_mapped};
    const struct acl_verdict verdict = acl_check(&call->account->user, &asked);
    char why[ACL_REASON_BYTES];
    if (verdict.reason == ACL_ALLOWED) {
        return false;
    }
    call->client->last_command = call->row; /* for the line in ACL LOG */
    access_note(call, &verdict, transaction->open ? "multi" : "toplevel");
    acl_explain(&verdict, call->account->name, false, why);
    if (strcmp(call->row->name, "exec") == 0) {
        transaction_free(transaction);
        call_errorf(call, "EXECABORT Transaction discarded because of: NOPERM %s", why);
    } else {
        call_errorf(call, "%s %s", verdict.sort_option != NULL ? "ERR" : "NOPERM", why);
    }
    return true;
}

/* The commands of operators are left, so that they can find out what has happened. */
static bool is_of_application(const struct call *call) {
    const uint32_t flags = COMMAND_WRITE | COMMAND_READONLY | COMMAND_MAY_WRITE | COMMAND_PUBSUB;
    return call->client->at_standalone_port && !call->client->at_sentinel_port &&
           (call->row->flags & COMMAND_ADMIN) == 0 &&
           ((call->row->flags & flags) != 0 || (call->row->acl & COMMAND_ACL_SCRIPTING) != 0 ||
            strcmp(call->row->name, "ping") == 0);
}

bool access_refuses(struct call *call) {
    const struct client *client = call->client;
    if (call->clients->access->loading && strcmp(call->row->name, "quit") != 0) {
        call_error(call, ACCESS_LOADING);
        return true;
    }
    if (!client->authenticated && (call->row->flags & COMMAND_NO_AUTH) == 0) {
        call_error(call, "NOAUTH Authentication required.");
        return true;
    }
    if (call->clients->access->yields && is_of_application(call)) {
        /* PING answers as at any node that is not ready, which the tools put up with. */
        const bool is_ping = strcmp(call->row->name, "ping") == 0;
        call_errorf(call, "%s %s", is_ping ? "LOADING" : "CLUSTERDOWN", NODE_YIELDS_REASON);
        return true;
    }
    call->account = client->account;
    return is_denied(call);
}

/* ---- when users change ----------------------------------------------------------------------- */

/* A command that is under way, such as the one that has deleted the user, gets its reply first. */
static void close_connection(struct client *client) {
    const struct call *call = client->alone;
    bool finishes =
        call != NULL && call->end_wait == NULL && (call->row->flags & COMMAND_ADMIN) != 0;
    client_stop_listening(client);
    client->last_words = true;
    client->doomed = client->doomed || !finishes;
    client_touch(client);
}

static bool may_hear(void *arg, enum channel_kind kind, struct resp_slice name) {
    const struct acl_account *account = arg;
    return acl_allows_channel(&account->user, name, kind == CHANNEL_PATTERN);
}

/* A call that waits for elements, or to be subscribed, was allowed by the rights of before. */
static void check_waiting(struct client *client) {
    struct call *call = client->alone;
    if (call == NULL || call->kept == NULL) {
        return;
    }
    const struct acl_call asked = access_stored_call(call);
    const struct acl_verdict verdict = acl_check(&client->account->user, &asked);
    call->account = client->account;
    if (verdict.reason != ACL_ALLOWED && call->end_wait != NULL) {
        access_note(call, &verdict, "toplevel");
        call->denied = (uint8_t)verdict.reason;
        (void)call_end_wait(client, WAIT_ENDS_ERROR);
    } else if (verdict.reason == ACL_DENIED_CHANNEL) {
        close_connection(client);
    }
}

/* Scripts that have been taken from a pipeline, and wait, are to run with the new rights. */
static void restrict_scripts(struct client *client) {
    for (struct call *call = client->first_call; call != NULL; call = call->next) {
        call->account = call->account != NULL ? call->account : client->account;
    }
}

/* `missed`: the change was made before this node started, so the connection may have logged in as
 * it should not have. */
static void revisit(struct client *client, bool missed) {
    struct acl_account *account = client->account;
    client_assign(client, account, client->authenticated);
    if (!account->changed || !client->authenticated || client->doomed) {
        return;
    }
    if (missed || !acl_account_exists(account) ||
        !channels_all(&client->listener, may_hear, account)) {
        close_connection(client);
    } else {
        check_waiting(client);
        restrict_scripts(client);
    }
}

static void tell_changes(const struct clients *clients) {
    const struct acl_accounts *accounts = &clients->access->accounts;
    const struct server *server = clients->server;
    const struct acl_user *standard = &accounts->standard->user;
    for (size_t i = 0; i < accounts->count; i++) {
        const struct acl_account *account = accounts->items[i];
        if (account->changed && account->unreadable) {
            log_line(server->log, LOG_WARNING,
                     "The rules of user '%.*s' cannot be read here, so this node keeps the user "
                     "out. Upgrade this node, or set the user again with ACL SETUSER",
                     (int)account->name.len, (const char *)account->name.data);
        }
    }
    if (accounts->standard->changed && standard->enabled && standard->nopass &&
        (server->config->requirepass[0] != '\0' || !server->config->protected_mode)) {
        log_line(server->log, LOG_WARNING,
                 "The default user has the rule nopass: clients need no password, whatever "
                 "requirepass says. ACL SETUSER default >PASSWORD gives it one");
    }
}

void access_on_users(void *arg, const struct users_view *users) {
    struct clients *clients = arg;
    struct access *access = clients->access;
    bool missed = users->catch_ups != access->catch_ups;
    access->starved = acl_accounts_follow(&access->accounts, users->map) != RD_OK;
    access->loading = users->behind || access->starved;
    access->version = users->version;
    if (!access->starved) {
        access->catch_ups = users->catch_ups;
    }
    tell_changes(clients);
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        revisit(client, missed);
    }
}

void access_on_missed_password(struct clients *clients) {
    const struct acl_account *standard = clients->access->accounts.standard;
    if (!standard->user.by_requirepass || clients->server->config->requirepass[0] == '\0') {
        return;
    }
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        if (client->account == standard && client->authenticated && !client->doomed) {
            close_connection(client);
        }
    }
}

void access_close_standalone_ports(struct clients *clients) {
    if (clients->access->yields) {
        return;
    }
    clients->access->yields = true;
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        client_assign(client, client->account, client->authenticated);
        if (client->at_standalone_port && !client->at_sentinel_port && !client->doomed) {
            close_connection(client);
        }
    }
}
