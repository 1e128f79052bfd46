/* Asks the node to pass a command on, and writes the reply. See relay.h. */
#include "server/commands/common/relay.h"

#include <ctype.h>

#include "server/clients/calls/call.h"
#include "server/driver.h"
#include "server/server.h"

#define NAME_BYTES 32

bool relay_is_standalone(const struct call *call) {
    return call->is_mapped || (call->client != NULL && call->client->at_standalone_port);
}

bool relay_reaches_others(const struct call *call) {
    return relay_is_standalone(call) &&
           *node_live(driver_node(call_server(call)->driver))->member_count > 1;
}

/* The list of members may be too long for call_errorf. */
static enum call_progress name_missed(struct call *call, struct resp_slice missed) {
    char name[NAME_BYTES] = "";
    struct buf text = {0};
    for (size_t i = 0; i + 1 < sizeof name && call->row->name[i] != '\0'; i++)
        name[i] = (char)(call->row->name[i] == '|' ? ' ' : toupper(call->row->name[i]));
    const enum rd_err err = buf_printf(&text, "ERR %s has missed %.*s. It was done on all others%c",
                                       name, (int)missed.len, (const char *)missed.data, '\0');
    if (err == RD_OK)
        call_error(call, (const char *)buf_data(&text));
    else
        call_fail(call, err, NULL);
    buf_free(&text);
    return CALL_DONE;
}

/* `part` is the command. */
static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    if (reply->err != RD_OK)
        return call_fail(call, reply->err, NULL);
    if (buf_len(&reply->reply) > 0)
        return name_missed(call, resp_slice_of(&reply->reply));
    if (part != RELAYED_KILL)
        return call_ok(call);
    resp_write_int(call_reply(call), (int64_t)(call->number + reply->number));
    return CALL_DONE;
}

/* The slow log hides passwords only in arguments that were kept. */
enum call_progress relay_submit(struct call *call, enum relayed_command command,
                                struct resp_slice pairs, uint64_t pause_ms) {
    struct client_request request = {.op = CLIENT_CONFIG, .config = {command, pairs, pause_ms}};
    call->on_reply = on_reply;
    (void)driver_read_clock(call_server(call)->driver); /* hashing a password may have taken long */
    enum rd_err err = call_keep_args(call);
    err = err != RD_OK ? err : call_submit(call, command, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}
