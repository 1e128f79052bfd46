/* Commands about the connection itself, except CLIENT: they change its state at once, for the commands that come behind them. */
#include <string.h>

#include "base/text.h"
#include "replication/node/node.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clients/quorum_wait.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/master_view.h"
#include "server/commands/common/modules.h"
#include "server/commands/info/info_facts.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"

#define WRONGPASS "WRONGPASS invalid username-password pair or user is disabled."

enum call_progress cmd_ping(struct call *call) {
    if (call->argc > 2) {
        return call_error(call, "ERR wrong number of arguments for 'ping' command");
    }
    struct readiness readiness;
    if (quorum_wait_is_unready(call->client, &readiness)) {
        return call_fail(call, readiness.err, readiness.reason);
    }
    if (*node_live(driver_node(call_server(call)->driver))->is_removed) {
        return call_fail(call, RD_EREMOVED, NODE_REMOVED_REASON);
    }
    if (call->client != NULL && listening_only(call->client)) { /* it expects nothing but arrays */
        resp_write_array(call_reply(call), 2);
        resp_write_text(call_reply(call), "pong");
        resp_write_bulk(call_reply(call), call->argc == 2 ? call->argv[1].data : NULL,
                        call->argc == 2 ? call->argv[1].len : 0);
    } else if (call->argc == 2) {
        resp_write_bulk(call_reply(call), call->argv[1].data, call->argv[1].len);
    } else {
        resp_write_simple(call_reply(call), "PONG");
    }
    return CALL_DONE;
}

enum call_progress cmd_echo(struct call *call) {
    resp_write_bulk(call_reply(call), call->argv[1].data, call->argv[1].len);
    return CALL_DONE;
}

enum call_progress cmd_quit(struct call *call) {
    call->client->last_words = true;
    return call_ok(call);
}

enum call_progress cmd_reset(struct call *call) {
    client_reset(call->client);
    call->proto = 2;
    call->muted = false;
    resp_write_simple(call_reply(call), "RESET");
    return CALL_DONE;
}

/* ---- who is it -------------------------------------------------------------------------------------- */

enum call_progress cmd_auth(struct call *call) {
    const struct acl_account *standard = call->clients->access->accounts.standard;
    if (call->argc > 3) {
        return call_error(call, "ERR syntax error");
    }
    if (call->argc == 2 &&
        acl_user_is_nopass(&standard->user, call_server(call)->config->requirepass)) {
        return call_error(
            call,
            "ERR AUTH <password> called without any password configured for the default user. "
            "Are you sure your configuration is correct?");
    }
    const struct resp_slice name = call->argc == 3 ? call->argv[1] : standard->name;
    return access_log_in(call, name, call->argv[call->argc - 1]) ? call_ok(call)
                                                                 : call_error(call, WRONGPASS);
}

/* What HELLO was given. */
struct hello {
    int64_t proto; /* 0: none */
    const struct resp_slice *user, *password, *name;
};

/* Parses HELLO's arguments; writes the error and returns false if they are wrong. */
static bool parse_hello(struct call *call, struct hello *out) {
    *out = (struct hello){0};
    size_t i = 1;
    if (call->argc > 1) {
        if (text_i64((const char *)call->argv[1].data, call->argv[1].len, &out->proto) != RD_OK) {
            call_error(call, "ERR Protocol version is not an integer or out of range");
            return false;
        }
        if (out->proto != 2 && out->proto != 3) {
            call_error(call, "NOPROTO unsupported protocol version");
            return false;
        }
        i = 2;
    }
    for (; i < call->argc; i++) {
        size_t more = call->argc - 1 - i;
        if (call_arg_is(call, i, "auth") && more >= 2) {
            out->user = &call->argv[i + 1];
            out->password = &call->argv[i + 2];
            i += 2;
        } else if (call_arg_is(call, i, "setname") && more >= 1) {
            out->name = &call->argv[i + 1];
            i++;
        } else {
            call_errorf(call, "ERR Syntax error in HELLO option '%.*s'",
                        (int)(call->argv[i].len < 128 ? call->argv[i].len : 128),
                        (const char *)call->argv[i].data);
            return false;
        }
    }
    return true;
}

static enum call_progress say_hello(struct call *call) {
    struct resp_writer *w = call_reply(call);
    bool cluster = config_shows_cluster(call_server(call)->config) && !call->is_mapped;
    const bool sentinel = call->client->at_sentinel_port;
    struct sentinel_replica replica;
    resp_write_map(w, sentinel ? 6 : 7);
    resp_write_text(w, "server");
    resp_write_text(w, "redis");
    resp_write_text(w, "version");
    resp_write_text(w, INFO_REDIS_VERSION);
    resp_write_text(w, "proto");
    resp_write_int(w, call->proto);
    resp_write_text(w, "id");
    resp_write_int(w, (int64_t)call->client->id);
    resp_write_text(w, "mode");
    if (sentinel) {
        resp_write_text(w, "sentinel");
    } else {
        const bool is_replica = master_view_tell_role(call, &replica);
        resp_write_text(w, cluster ? "cluster" : "standalone");
        resp_write_text(w, "role");
        resp_write_text(w, is_replica ? "replica" : info_role(call_server(call)));
    }
    resp_write_text(w, "modules");
    if (sentinel) {
        resp_write_array(w, 0);
    } else {
        modules_write(w);
    }
    return CALL_DONE;
}

enum call_progress cmd_hello(struct call *call) {
    struct hello hello;
    struct client *client = call->client;
    if (!parse_hello(call, &hello)) {
        return CALL_DONE;
    }
    if (hello.password != NULL && !access_log_in(call, *hello.user, *hello.password)) {
        return call_error(call, WRONGPASS);
    }
    if (!client->authenticated) {
        return call_error(call, "NOAUTH HELLO must be called with the client already "
                                "authenticated, otherwise the HELLO <proto> "
                                "AUTH <user> <pass> option can be used to authenticate the client "
                                "and select the RESP protocol "
                                "version at the same time");
    }
    if (hello.name != NULL) {
        if (!client_text_is_plain(hello.name)) {
            return call_error(
                call, "ERR Client names cannot contain spaces, newlines or special characters.");
        }
        enum rd_err err = client_set_name(client, hello.name->data, hello.name->len);
        if (err != RD_OK) {
            return call_fail(call, err, err == RD_ETOOBIG ? CLIENT_TEXT_TOO_LONG : NULL);
        }
    }
    if (hello.proto != 0) {
        client->proto = (int)hello.proto;
        call->proto = (uint8_t)hello.proto;
    }
    return say_hello(call);
}

/* ---- cluster-aware clients say these ----------------------------------------------------------------- */

static enum call_progress accept_in_cluster(struct call *call) {
    if (!config_shows_cluster(call_server(call)->config) || call->is_mapped) {
        return call_error(call, "ERR This instance has cluster support disabled");
    }
    return call_ok(call);
}

enum call_progress cmd_readonly(struct call *call) {
    return accept_in_cluster(call);
}

enum call_progress cmd_readwrite(struct call *call) {
    return accept_in_cluster(call);
}

enum call_progress cmd_asking(struct call *call) {
    return accept_in_cluster(call);
}
