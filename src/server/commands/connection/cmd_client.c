/* CLIENT: what connections are called, and what they look like. */
#include <string.h>

#include "base/text.h"
#include "server/clients/access.h"
#include "server/clients/call.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pause.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"

enum call_progress cmd_client_id(struct call *call) {
    resp_write_int(call_reply(call), (int64_t)call->client->id);
    return CALL_DONE;
}

enum call_progress cmd_client_getname(struct call *call) {
    if (call->client->name == NULL) {
        resp_write_null(call_reply(call));
    } else {
        resp_write_text(call_reply(call), call->client->name);
    }
    return CALL_DONE;
}

static enum call_progress set_text(struct call *call, char **field, const struct resp_slice *text) {
    enum rd_err err = client_set_text(field, text->data, text->len);
    return err == RD_OK ? call_ok(call)
                        : call_fail(call, err, err == RD_ETOOBIG ? CLIENT_TEXT_TOO_LONG : NULL);
}

enum call_progress cmd_client_setname(struct call *call) {
    const struct resp_slice *name = &call->argv[2];
    if (!client_text_is_plain(name)) {
        return call_error(
            call, "ERR Client names cannot contain spaces, newlines or special characters.");
    }
    return set_text(call, &call->client->name, name);
}

enum call_progress cmd_client_no_evict(struct call *call) {
    bool on = call_arg_is(call, 2, "on");
    if (!on && !call_arg_is(call, 2, "off")) {
        return call_error(call, "ERR syntax error");
    }
    if (call->client != NULL) {
        call->client->no_evict = on;
    }
    return call_ok(call);
}

enum call_progress cmd_client_no_touch(struct call *call) {
    bool on = call_arg_is(call, 2, "on");
    if (!on && !call_arg_is(call, 2, "off")) {
        return call_error(call, "ERR syntax error");
    }
    if (call->client != NULL) {
        call->client->no_touch = on;
    }
    return call_ok(call);
}

enum call_progress cmd_client_setinfo(struct call *call) {
    const struct resp_slice *value = &call->argv[3];
    bool is_name = call_arg_is(call, 2, "lib-name");
    if (!is_name && !call_arg_is(call, 2, "lib-ver")) {
        return call_errorf(call, "ERR Unrecognized option '%.*s'",
                           (int)(call->argv[2].len < 128 ? call->argv[2].len : 128),
                           (const char *)call->argv[2].data);
    }
    if (!client_text_is_plain(value)) {
        return call_errorf(call, "ERR %s cannot contain spaces, newlines or special characters.",
                           is_name ? "lib-name" : "lib-ver");
    }
    return set_text(call, is_name ? &call->client->lib_name : &call->client->lib_version, value);
}

enum call_progress cmd_client_reply(struct call *call) {
    struct client *client = call->client;
    if (call_arg_is(call, 2, "on")) {
        client->reply_mode = CLIENT_REPLY_ON;
        client->skip_next = false;
        call->muted = false;
        return call_ok(call);
    }
    if (call_arg_is(call, 2, "off")) {
        client->reply_mode = CLIENT_REPLY_OFF;
    } else if (call_arg_is(call, 2, "skip")) {
        client->skip_next = client->reply_mode == CLIENT_REPLY_ON;
    } else {
        return call_error(call, "ERR syntax error");
    }
    call->muted = true;
    return CALL_DONE;
}

/* ---- LIST and INFO ---------------------------------------------------------------------------------- */

static enum call_progress send_lines(struct call *call, enum rd_err err, struct buf *lines) {
    if (err == RD_OK) {
        resp_write_verbatim(call_reply(call), "txt", buf_data(lines), buf_len(lines));
    } else {
        call_fail(call, err, NULL);
    }
    buf_free(lines);
    return CALL_DONE;
}

static enum rd_err add_line(const struct client *client, struct buf *out) {
    enum rd_err err = client_describe(client, out);
    return err != RD_OK ? err : buf_append(out, "\n", 1);
}

enum call_progress cmd_client_info(struct call *call) {
    struct buf lines = {0};
    enum rd_err err = add_line(call->client, &lines);
    return send_lines(call, err, &lines);
}

#define MOST_LISTED_BYTES ((size_t)64 << 20) /* an id may be named again and again */

/* The connections named by the arguments from `first` on, in their order. */
static enum call_progress list_ids(struct call *call, size_t first) {
    struct buf lines = {0};
    enum rd_err err = RD_OK;
    for (size_t i = first; i < call->argc && err == RD_OK; i++) {
        int64_t id = 0;
        if (text_i64((const char *)call->argv[i].data, call->argv[i].len, &id) != RD_OK) {
            buf_free(&lines);
            return call_error(call, "ERR Invalid client ID");
        }
        for (const struct client *client = call->clients->first; client != NULL && err == RD_OK;
             client = client->next) {
            err = client->id == (uint64_t)id ? add_line(client, &lines) : RD_OK;
        }
        if (buf_len(&lines) > MOST_LISTED_BYTES) {
            buf_free(&lines);
            return call_error(call, "TOOLARGE the reply would be too long: name each id once");
        }
    }
    return send_lines(call, err, &lines);
}

/* Types of connections, of which each has one. */
enum type { TYPE_ANY, TYPE_NORMAL, TYPE_PUBSUB, TYPE_NONE };

static bool has_type(const struct client *client, enum type type) {
    return type == TYPE_ANY || type == (listening_is(client) ? TYPE_PUBSUB : TYPE_NORMAL);
}

/* The type that argument `index` names. Returns false after the error. */
static bool parse_type(struct call *call, size_t index, enum type *out) {
    static const struct {
        const char *name;
        enum type type;
    } types[] = {{"normal", TYPE_NORMAL},
                 {"pubsub", TYPE_PUBSUB},
                 {"master", TYPE_NONE},
                 {"replica", TYPE_NONE},
                 {"slave", TYPE_NONE}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (call_arg_is(call, index, types[i].name)) {
            *out = types[i].type;
            return true;
        }
    }
    const struct resp_slice *type = &call->argv[index];
    call_errorf(call, "ERR Unknown client type '%.*s'", (int)(type->len < 128 ? type->len : 128),
                (const char *)type->data);
    return false;
}

enum call_progress cmd_client_list(struct call *call) {
    enum type type = TYPE_ANY;
    if (call->argc == 4 && call_arg_is(call, 2, "type")) {
        if (!parse_type(call, 3, &type)) {
            return CALL_DONE;
        }
    } else if (call->argc > 3 && call_arg_is(call, 2, "id")) {
        return list_ids(call, 3);
    } else if (call->argc != 2) {
        return call_error(call, "ERR syntax error");
    }
    struct buf lines = {0};
    enum rd_err err = RD_OK;
    for (const struct client *client = call->clients->first; client != NULL && err == RD_OK;
         client = client->next) {
        err = has_type(client, type) ? add_line(client, &lines) : RD_OK;
    }
    return send_lines(call, err, &lines);
}

/* ---- KILL ------------------------------------------------------------------------------------------- */

/* Whom CLIENT KILL means. */
struct victims {
    uint64_t id;                              /* 0: any */
    const struct resp_slice *address, *local; /* NULL: any */
    const struct acl_account *account;        /* NULL: any */
    enum type type;
    bool skip_me;
};

static bool is_text(const struct resp_slice *arg, const char *text) {
    return arg->len == strlen(text) && memcmp(arg->data, text, arg->len) == 0;
}

/* One filter, its value at `index`. Returns false after the error. */
static bool parse_filter(struct call *call, size_t index, struct victims *out) {
    const struct resp_slice *value = &call->argv[index];
    if (call_arg_is(call, index - 1, "id")) {
        int64_t id = 0;
        if (text_i64((const char *)value->data, value->len, &id) != RD_OK || id < 1) {
            call_error(call, "ERR client-id should be greater than 0");
            return false;
        }
        out->id = (uint64_t)id;
    } else if (call_arg_is(call, index - 1, "type")) {
        if (!parse_type(call, index, &out->type)) {
            return false;
        }
    } else if (call_arg_is(call, index - 1, "addr")) {
        out->address = value;
    } else if (call_arg_is(call, index - 1, "laddr")) {
        out->local = value;
    } else if (call_arg_is(call, index - 1, "user")) {
        out->account = acl_accounts_find(&call->clients->access->accounts, *value);
        if (out->account == NULL) {
            call_errorf(call, "ERR No such user '%.*s'", (int)(value->len < 128 ? value->len : 128),
                        (const char *)value->data);
            return false;
        }
    } else if (call_arg_is(call, index - 1, "skipme") &&
               (call_arg_is(call, index, "yes") || call_arg_is(call, index, "no"))) {
        out->skip_me = call_arg_is(call, index, "yes");
    } else {
        call_error(call, "ERR syntax error");
        return false;
    }
    return true;
}

static bool is_meant(const struct victims *victims, const struct client *client) {
    return !client->doomed && has_type(client, victims->type) &&
           (victims->id == 0 || victims->id == client->id) &&
           (victims->account == NULL || victims->account == client->account) &&
           (victims->address == NULL || is_text(victims->address, client->address)) &&
           (victims->local == NULL || is_text(victims->local, client->local_address));
}

/* Closes them at the end of the turn; this connection when it has the reply. Returns how many. */
static int64_t kill_all(struct call *call, const struct victims *victims) {
    int64_t killed = 0;
    for (struct client *client = call->clients->first; client != NULL; client = client->next) {
        if (!is_meant(victims, client) || (client == call->client && victims->skip_me)) {
            continue;
        }
        if (client == call->client) {
            client->last_words = true;
        } else {
            client->doomed = true;
            client_touch(client);
        }
        killed++;
    }
    return killed;
}

enum call_progress cmd_client_kill(struct call *call) {
    if (call->argc == 3) {
        const struct victims one = {.address = &call->argv[2]};
        return kill_all(call, &one) > 0 ? call_ok(call) : call_error(call, "ERR No such client");
    }
    struct victims victims = {.skip_me = true};
    for (size_t i = 2; i < call->argc; i += 2) {
        if (i + 1 == call->argc) {
            return call_error(call, "ERR syntax error");
        }
        if (!parse_filter(call, i + 1, &victims)) {
            return CALL_DONE;
        }
    }
    resp_write_int(call_reply(call), kill_all(call, &victims));
    return CALL_DONE;
}

/* ---- UNBLOCK ------------------------------ */

enum call_progress cmd_client_unblock(struct call *call) {
    struct client *client = call->clients->first;
    int64_t id;
    if (call->argc > 4) {
        return call_errorf(call, "ERR wrong number of arguments for '%s' command", call->row->name);
    }
    bool error = call->argc == 4 && call_arg_is(call, 3, "error");
    if (call->argc == 4 && !error && !call_arg_is(call, 3, "timeout")) {
        return call_error(call, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    }
    if (!call_arg_i64(call, 2, &id)) {
        return CALL_DONE;
    }
    while (client != NULL && client->id != (uint64_t)id) {
        client = client->next;
    }
    bool ended =
        client != NULL && call_end_wait(client, error ? WAIT_ENDS_ERROR : WAIT_ENDS_TIMEOUT);
    resp_write_int(call_reply(call), ended);
    return CALL_DONE;
}

/* ---- PAUSE ------------------------------ */

enum call_progress cmd_client_pause(struct call *call) {
    int64_t ms;
    bool writes = call->argc == 4 && call_arg_is(call, 3, "write");
    if (call->argc > 4) {
        return call_errorf(call, "ERR wrong number of arguments for '%s' command", call->row->name);
    }
    if (call->argc == 4 && !writes && !call_arg_is(call, 3, "all")) {
        return call_error(call, "ERR CLIENT PAUSE mode must be WRITE or ALL");
    }
    if (!timeout_parse(call, 2, &ms)) {
        return CALL_DONE;
    }
    enum rd_err err = pause_begin(call->clients, (uint64_t)ms, !writes);
    return err != RD_OK ? call_fail(call, err, NULL) : call_ok(call);
}

enum call_progress cmd_client_unpause(struct call *call) {
    pause_end(call->clients);
    return call_ok(call);
}
