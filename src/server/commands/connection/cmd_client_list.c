/* CLIENT LIST and CLIENT INFO. At a standalone port the list has the connections of all members
 * (remote_clients.h). */
#include <stdlib.h>

#include "base/text.h"
#include "server/clients/calls/call.h"
#include "server/clients/client_ids.h"
#include "server/clients/client_state.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"
#include "server/commands/common/relay.h"
#include "server/commands/connection/remote_clients.h"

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

/* ---- those of other members ------------------------------------------------------------------ */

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
    if (lines == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    call->state = lines;
    call->free_state = free_lines;
    const enum rd_err err = client_filter_list(call->clients, filter, call->is_mapped, lines);
    const enum client_action action =
        call->is_mapped ? CLIENT_ACTION_LIST_MAPPED : CLIENT_ACTION_LIST;
    return err != RD_OK ? call_fail(call, err, NULL)
                        : remote_clients_ask(call, action, filter, on_lists);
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
    return send_lines(call, client_filter_list(call->clients, filter, call->is_mapped, &lines),
                      &lines);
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
