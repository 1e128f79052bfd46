/* Both ends of RELAYED_CLIENTS. See remote_clients.h.
 *
 * The first pair of a request has the name ACTION, and one byte as its value. The pairs of the
 * filter follow. */
#include "server/commands/connection/remote_clients.h"

#include "server/clients/calls/call.h"
#include "server/driver.h"
#include "server/server.h"

#define ACTION "action"

enum call_progress remote_clients_ask(struct call *call, enum client_action action,
                                      const struct client_filter *filter, reply_fn *on_reply) {
    const uint8_t number = action;
    struct buf pairs = {};
    call->on_reply = on_reply;
    enum rd_err err = client_reply_add_key(&pairs, resp_slice_text(ACTION));
    err = err != RD_OK ? err : client_reply_add_key(&pairs, (struct resp_slice){&number, 1});
    err = err != RD_OK ? err : client_filter_pack(filter, &pairs);
    struct client_request request = {
        .op = CLIENT_CONFIG,
        .config = {.command = RELAYED_CLIENTS, .pairs = resp_slice_of(&pairs)}};
    err = err != RD_OK ? err : call_keep_args(call);
    err = err != RD_OK ? err : call_submit(call, 0, &request);
    buf_free(&pairs);
    return err != RD_OK ? call_fail(call, err, nullptr) : CALL_WAITS;
}

static enum rd_err act(struct clients *clients, enum client_action action,
                       const struct client_filter *filter, struct notice *answer) {
    if (action == CLIENT_ACTION_LIST || action == CLIENT_ACTION_LIST_MAPPED) {
        return client_filter_list(clients, filter, action == CLIENT_ACTION_LIST_MAPPED,
                                  &answer->keys);
    }
    if (filter->wanted[CLIENT_TEST_ID].text == nullptr &&
        filter->wanted[CLIENT_TEST_ADDR].text == nullptr) {
        return RD_EPROTO;
    }
    answer->killed =
        action == CLIENT_ACTION_KILL
            ? client_filter_kill(clients, filter, nullptr)
            : client_filter_unblock(clients, filter, action == CLIENT_ACTION_INTERRUPT);
    return RD_OK;
}

static enum rd_err take_request(struct clients *clients, const struct buf *pairs,
                                struct notice *answer) {
    struct relayed_filter relayed = {};
    struct resp_slice name;
    struct resp_slice action;
    size_t at = 0;
    if (!client_reply_next_key(pairs, &at, &name) || !client_reply_next_key(pairs, &at, &action) ||
        action.len != 1 || action.data[0] >= CLIENT_ACTIONS) {
        return RD_EPROTO;
    }
    enum rd_err err = client_filter_unpack(pairs, at, &relayed);
    err = err != RD_OK ? err : act(clients, action.data[0], &relayed.filter, answer);
    client_filter_free(&relayed.filter);
    return err;
}

bool remote_clients_answer(struct server *server, const struct notice *notice) {
    if (notice->command != RELAYED_CLIENTS) {
        return false;
    }
    struct notice answer = {
        .kind = NOTICE_CONFIGURED, .member = notice->member, .change = notice->change};
    const enum rd_err err = take_request(server->clients, &notice->keys, &answer);
    answer.refusal = err == RD_OK ? "" : rd_err_text(err);
    driver_notice(server->driver, &answer);
    buf_free(&answer.keys);
    return true;
}
