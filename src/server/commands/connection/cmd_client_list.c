/* Describes connections, also those of other members. See cmd_client_list.h. */
#include "server/commands/connection/cmd_client_list.h"

#include <stdlib.h>

#include "base/text.h"
#include "server/clients/calls/call.h"
#include "server/clients/client_ids.h"
#include "server/clients/client_state.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"
#include "server/commands/common/relay.h"
#include "server/commands/connection/client_filter.h"
#include "server/driver.h"
#include "server/server.h"

/* The first pair of a request has this name. Its value is empty unless the client is mapped
 * (database_map.h). The pairs of the filter follow. */
#define MAPPED "mapped"

/* ---- this node's connections ----------------------------------------------------------------- */

static enum call_progress send_lines(struct call *call, enum rd_err err, struct buf *lines) {
    if (err == RD_OK) {
        resp_write_verbatim(call_reply(call), "txt", buf_data(lines), buf_len(lines));
    } else {
        call_fail(call, err, NULL);
    }
    buf_free(lines);
    return CALL_DONE;
}

static enum rd_err add_line(const struct client *client, bool is_mapped, struct buf *out) {
    enum rd_err err = client_describe(client, is_mapped, out);
    return err != RD_OK ? err : buf_append(out, "\n", 1);
}

enum call_progress cmd_client_info(struct call *call) {
    struct buf lines = {0};
    enum rd_err err = add_line(call->client, call->is_mapped, &lines);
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
        if (!client_filter_check_id(call, id)) {
            buf_free(&lines);
            return CALL_DONE;
        }
        for (const struct client *client = call->clients->first; client != NULL && err == RD_OK;
             client = client->next) {
            err = client->id == (uint64_t)id ? add_line(client, call->is_mapped, &lines) : RD_OK;
        }
        if (buf_len(&lines) > MOST_LISTED_BYTES) {
            buf_free(&lines);
            return call_error(call, "TOOLARGE the reply would be too long: name each id once");
        }
    }
    return send_lines(call, err, &lines);
}

/* True of Redis's form with ids, which lists them in the order of the arguments. */
static bool has_only_ids(const struct call *call) {
    bool only_ids = call->argc > 3 && call_arg_is(call, 2, "id");
    for (size_t i = 4; i < call->argc && only_ids; i++) {
        only_ids = !client_filter_is_named(call, i);
    }
    return only_ids;
}

static enum rd_err add_lines(const struct clients *clients, const struct client_filter *filter,
                             bool is_mapped, struct buf *out) {
    enum rd_err err = RD_OK;
    for (const struct client *at = clients->first; at != NULL && err == RD_OK; at = at->next) {
        err = client_filter_passes(filter, at) ? add_line(at, is_mapped, out) : RD_OK;
    }
    return err;
}

/* ---- those of other members ------------------------------------------------------------------ */

static enum rd_err list_for_member(const struct clients *clients, const struct buf *pairs,
                                   struct buf *out) {
    struct relayed_filter relayed = {0};
    struct resp_slice name;
    struct resp_slice mapped;
    size_t at = 0;
    if (!client_reply_next_key(pairs, &at, &name) || !client_reply_next_key(pairs, &at, &mapped)) {
        return RD_EPROTO;
    }
    enum rd_err err = client_filter_unpack(pairs, at, &relayed);
    err = err != RD_OK ? err : add_lines(clients, &relayed.filter, mapped.len > 0, out);
    client_filter_free(&relayed.filter);
    return err;
}

bool cmd_client_list_answer(struct server *server, const struct notice *notice) {
    if (notice->command != RELAYED_LIST) {
        return false;
    }
    struct notice answer = {
        .kind = NOTICE_CONFIGURED, .member = notice->member, .change = notice->change};
    const enum rd_err err = list_for_member(server->clients, &notice->keys, &answer.keys);
    answer.refusal = err == RD_OK ? "" : rd_err_text(err);
    driver_notice(server->driver, &answer);
    buf_free(&answer.keys);
    return true;
}

static void free_lines(void *lines) {
    buf_free(lines);
    free(lines);
}

static enum call_progress on_lists(struct call *call, uint32_t part, struct client_reply *reply) {
    struct buf *lines = call->state;
    struct resp_slice list;
    enum rd_err err = reply->err;
    (void)part;
    for (size_t at = 0; err == RD_OK && client_reply_next_key(&reply->keys, &at, &list);) {
        err = buf_append(lines, list.data, list.len);
    }
    return send_lines(call, err, lines);
}

static enum call_progress list_all(struct call *call, const struct client_filter *filter) {
    struct buf *lines = calloc(1, sizeof *lines);
    struct buf pairs = {0};
    if (lines == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    call->state = lines;
    call->free_state = free_lines;
    call->on_reply = on_lists;
    enum rd_err err = add_lines(call->clients, filter, call->is_mapped, lines);
    err = err != RD_OK ? err : client_reply_add_key(&pairs, resp_slice_text(MAPPED));
    err = err != RD_OK ? err
                       : client_reply_add_key(&pairs, resp_slice_text(call->is_mapped ? "1" : ""));
    err = err != RD_OK ? err : client_filter_pack(filter, &pairs);
    struct client_request request = {
        .op = CLIENT_CONFIG, .config = {.command = RELAYED_LIST, .pairs = resp_slice_of(&pairs)}};
    err = err != RD_OK ? err : call_keep_args(call);
    err = err != RD_OK ? err : call_submit(call, 0, &request);
    buf_free(&pairs);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

/* ---- the command ----------------------------------------------------------------------------- */

static bool names_id_elsewhere(const struct call *call) {
    struct member_view member;
    int64_t id = 0;
    for (size_t i = 3; i < call->argc; i++) {
        if (text_i64((const char *)call->argv[i].data, call->argv[i].len, &id) == RD_OK && id > 0 &&
            client_ids_find_elsewhere(call->clients, (uint64_t)id, &member)) {
            return true;
        }
    }
    return false;
}

static enum call_progress list_filtered(struct call *call, const struct client_filter *filter) {
    struct buf lines = {0};
    if (relay_reaches_others(call)) {
        return list_all(call, filter);
    }
    if (!client_filter_check_ids(call, filter)) {
        return CALL_DONE;
    }
    return send_lines(call, add_lines(call->clients, filter, call->is_mapped, &lines), &lines);
}

enum call_progress cmd_client_list(struct call *call) {
    if (has_only_ids(call) && !(relay_reaches_others(call) && names_id_elsewhere(call))) {
        return list_ids(call, 3);
    }
    struct client_filter filter = {0};
    const enum call_progress progress =
        client_filter_parse(call, &filter) ? list_filtered(call, &filter) : CALL_DONE;
    client_filter_free(&filter);
    return progress;
}
