/* Logging in over HTTP. See visitor.h. */
#include "server/web/visitor.h"

#include <assert.h>
#include <stdio.h>
#include <strings.h>

#include "exec/table/command_table.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clock.h"
#include "server/log.h"
#include "server/server.h"
#include "server/web/http.h"

/* True if the Host header is missing, an address, or localhost. Any other name may be that of a
 * foreign web site which has made it point to this machine (DNS rebinding), so that the operator's
 * own browser reads the data for it. */
static bool names_no_site(const char *header) {
    char host[NET_ADDRESS_TEXT];
    struct net_address address;
    bool bracketed = header[0] == '[';
    header += bracketed;
    snprintf(host, sizeof host, "%.*s", (int)strcspn(header, bracketed ? "]" : ":"), header);
    return host[0] == '\0' || strcasecmp(host, "localhost") == 0 ||
           net_address_parse(host, 0, &address);
}

bool visitor_pass_protected_mode(const struct server *server, struct evhttp_request *request) {
    if (client_denial(server->clients, http_socket(request)) != NULL ||
        (server->config->protected_mode && clients_need_no_login(server->clients) &&
         !names_no_site(http_header(request, "Host")))) {
        http_refuse(
            request, HTTP_STATUS_FORBIDDEN,
            "The node is in protected mode because no password is set: it only answers "
            "requests from its own machine to localhost or an IP address. Set requirepass.");
        return false;
    }
    return true;
}

static void note_wrong_password(const struct visitor *visitor, struct resp_slice user) {
    const struct server *server = visitor->server;
    char line[NET_ADDRESS_TEXT + 32];
    snprintf(line, sizeof line, "addr=%s name=metrics-port", visitor->address);
    const struct acl_denial denial = {.verdict = {ACL_DENIED_AUTH, resp_slice_text("AUTH"), NULL},
                                      .context = "toplevel",
                                      .user = user,
                                      .client = resp_slice_text(line),
                                      .now_ms = clock_now().wall_us / 1000};
    acl_denials_add(&server->clients->access->denials, &denial,
                    (size_t)server->config->acllog_max_len);
    log_refused(server->log, REFUSED_PASSWORD, visitor->address);
}

/* The user whom the request proves to be; NULL: none. */
static struct acl_account *log_in(const struct visitor *visitor) {
    const struct clients *clients = visitor->server->clients;
    struct acl_account *standard = clients->access->accounts.standard, *account;
    struct buf room = {0};
    struct resp_slice user, password;
    if (http_read_basic(http_header(visitor->request, "Authorization"), &room, &user, &password)) {
        user = user.len > 0 ? user : standard->name;
        account = access_find_user(clients, user, password);
        if (account == NULL) {
            note_wrong_password(visitor, user);
        }
    } else {
        account = clients_need_no_login(clients) ? standard : NULL;
    }
    buf_free(&room);
    return account;
}

bool visitor_admit(struct server *server, struct evhttp_request *request, struct visitor *out) {
    struct net_address peer;
    *out = (struct visitor){.server = server, .request = request, .address = "?:0"};
    if (net_address_peer(http_socket(request), &peer)) {
        net_address_text(&peer, out->address);
    }
    if (server->clients->access->loading) {
        http_refuse(request, HTTP_SERVUNAVAIL, ACCESS_LOADING);
        return false;
    }
    out->account = log_in(out);
    if (out->account == NULL) {
        /* On a challenge the browser shows a dialog, and hides the refusal from the page. */
        if (http_header(request, "X-Requested-With")[0] == '\0') {
            http_add_header(request, "WWW-Authenticate",
                            "Basic realm=\"Redynamo\", charset=\"UTF-8\"");
        }
        http_refuse(request, HTTP_STATUS_UNAUTHORIZED,
                    "Log in with a user name and its password. For requirepass the user is "
                    "'default'.");
    }
    return out->account != NULL;
}

bool visitor_may(const struct visitor *visitor, const char *command, char why[ACL_REASON_BYTES]) {
    const char *bar = strchr(command, '|');
    const struct resp_slice argv[] = {{(const uint8_t *)command, strcspn(command, "|")},
                                      resp_slice_text(bar != NULL ? bar + 1 : "")};
    const struct acl_call call = {
        .row = command_find_full(visitor->server->clients->commands, command, strlen(command)),
        .argv = argv,
        .argc = bar != NULL ? 2 : 1};
    assert(call.row != NULL);
    const struct acl_verdict verdict = acl_check(&visitor->account->user, &call);
    if (verdict.reason != ACL_ALLOWED) {
        acl_explain(&verdict, visitor->account->name, false, why);
    }
    return verdict.reason == ACL_ALLOWED;
}
