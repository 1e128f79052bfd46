/* HOTKEYS. At `port` it is about this node, as in Redis Cluster; at a standalone port, about all.
 *
 * Each subcommand has two rounds. The first adds up the nodes' reports of the newest session, from
 * which it decides as one Redis would. The second has all nodes take the step (hot_session.h).
 * A node that misses either causes no error, since hot keys are most wanted when a node is in
 * trouble: the result counts it under `missing-nodes`. call->number is the step. */
#include <stdlib.h>

#include "base/bounds.h"
#include "server/clients/calls/call.h"
#include "server/clock.h"
#include "server/commands/admin/hot_options.h"
#include "server/commands/admin/hot_session.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/relay.h"

#define US_PER_MS 1000

struct hot_command {
    struct hot_report options; /* of START */
    struct hot_report sum;
};

static void free_command(void *state) {
    struct hot_command *command = state;
    hot_report_free(&command->options);
    hot_report_free(&command->sum);
    free(command);
}

static enum call_progress ask_others(struct call *call, enum relayed_command step,
                                     const struct buf *pairs, reply_fn *then) {
    struct client_request request = {.op = CLIENT_CONFIG,
                                     .config = {.command = step, .pairs = resp_slice_of(pairs)}};
    call->on_reply = then;
    enum rd_err err = call_keep_args(call);
    err = err != RD_OK ? err : call_submit(call, 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

/* ---- the second round ------------------------------------------------------------------------ */

static enum call_progress write_reply(struct call *call) {
    const struct hot_command *command = call->state;
    if (call->number != RELAYED_HOTKEYS_SHOW)
        return call_ok(call);
    hot_report_write(&command->sum, false, call_reply(call));
    return CALL_DONE;
}

static enum call_progress on_step_taken(struct call *call, uint32_t part,
                                        struct client_reply *reply) {
    (void)part;
    return reply->err != RD_OK ? call_fail(call, reply->err, NULL) : write_reply(call);
}

static enum call_progress take_step(struct call *call, struct hot_report *report) {
    const enum relayed_command step = (enum relayed_command)call->number;
    struct buf packed = {0};
    struct buf pairs = {0};
    report->numbers[HOT_IS_LOCAL] = step != RELAYED_HOTKEYS_START && !relay_is_standalone(call);
    enum rd_err err = hot_report_pack(report, &packed);
    report->numbers[HOT_IS_LOCAL] = 0;
    err = err != RD_OK ? err : client_reply_add_key(&pairs, resp_slice_text("report"));
    err = err != RD_OK ? err : client_reply_add_key(&pairs, resp_slice_of(&packed));
    err = err != RD_OK ? err : hot_session_apply(call_server(call), step, resp_slice_of(&packed));
    enum call_progress progress = CALL_DONE;
    if (err != RD_OK)
        call_fail(call, err, NULL);
    else if (relay_reaches_others(call))
        progress = ask_others(call, step, &pairs, on_step_taken);
    else
        write_reply(call);
    buf_free(&packed);
    buf_free(&pairs);
    return progress;
}

static enum call_progress decide(struct call *call) {
    struct hot_command *command = call->state;
    const uint64_t id = command->sum.numbers[HOT_ID];
    const bool is_active = command->sum.numbers[HOT_IS_ACTIVE] != 0;
    if (call->number == RELAYED_HOTKEYS_START) {
        if (is_active)
            return call_error(call, "ERR hotkey tracking session already in progress");
        command->options.numbers[HOT_ID] = most(id + 1, hot_session_next_id(call_server(call)));
        command->options.numbers[HOT_STARTED_MS] = clock_now().wall_us / US_PER_MS;
        return take_step(call, &command->options);
    }
    if (call->number == RELAYED_HOTKEYS_RESET && is_active)
        return call_error(call, "ERR hotkey tracking session in progress, stop tracking first");
    if (call->number == RELAYED_HOTKEYS_RESET && id == 0)
        return call_ok(call);
    if (id == 0 || (call->number == RELAYED_HOTKEYS_STOP && !is_active)) {
        resp_write_null(call_reply(call));
        return CALL_DONE;
    }
    return take_step(call, &command->sum);
}

/* ---- the first round ------------------------------------------------------------------------- */

/* `reports` has those of the other members, and gets this node's. */
static enum call_progress add_up(struct call *call, struct buf *reports) {
    struct hot_command *command = call->state;
    struct buf own = {0};
    enum rd_err err = hot_session_report(call_server(call), &own);
    err = err != RD_OK ? err : client_reply_add_key(reports, resp_slice_of(&own));
    buf_free(&own);
    if (err != RD_OK)
        return call_fail(call, err, NULL);
    struct resp_slice packed;
    uint64_t newest = 0;
    for (size_t at = 0; client_reply_next_key(reports, &at, &packed);)
        newest = most(newest, hot_report_id(packed));
    for (size_t at = 0; client_reply_next_key(reports, &at, &packed);)
        if (hot_report_id(packed) != newest || !hot_report_add(&command->sum, packed))
            command->sum.numbers[HOT_MISSING_NODES]++;
    return decide(call);
}

static enum call_progress on_reports(struct call *call, uint32_t part, struct client_reply *reply) {
    (void)part;
    return reply->err != RD_OK ? call_fail(call, reply->err, NULL) : add_up(call, &reply->keys);
}

static enum call_progress run(struct call *call, enum relayed_command step) {
    struct hot_command *command = calloc(1, sizeof *command);
    struct buf none = {0};
    if (command == NULL)
        return call_fail(call, RD_ENOMEM, NULL);
    call->state = command;
    call->free_state = free_command;
    call->number = step;
    const char *error =
        step == RELAYED_HOTKEYS_START ? hot_options_parse(call, &command->options) : NULL;
    if (error != NULL)
        return call_error(call, error);
    if (relay_reaches_others(call))
        return ask_others(call, RELAYED_HOTKEYS_ASK, &none, on_reports);
    const enum call_progress progress = add_up(call, &none);
    buf_free(&none);
    return progress;
}

enum call_progress cmd_hotkeys_get(struct call *call) {
    return run(call, RELAYED_HOTKEYS_SHOW);
}

enum call_progress cmd_hotkeys_reset(struct call *call) {
    return run(call, RELAYED_HOTKEYS_RESET);
}

enum call_progress cmd_hotkeys_start(struct call *call) {
    return run(call, RELAYED_HOTKEYS_START);
}

enum call_progress cmd_hotkeys_stop(struct call *call) {
    return run(call, RELAYED_HOTKEYS_STOP);
}
