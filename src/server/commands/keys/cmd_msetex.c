/* MSETEX. On keys of one slot it is one step at their owner. Keys of several slots are looked at
 * for NX or XX, and then set one by one, as those of MSETNX are. */
#include "exec/table/command_table.h"
#include "exec/table/transaction.h"
#include "exec/types/values.h"
#include "server/clients/call.h"
#include "server/clients/call_order.h"
#include "server/commands/common/cmd_value.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/gather.h"
#include "server/commands/common/reading.h"
#include "server/commands/transactions/cmd_multi.h"

#define FIRST_KEY 2

/* The arguments have been checked at the time call->number, so all keys get the same expiry. */
static struct msetex options_of(const struct call *call) {
    struct value_op op = {
        .argv = call->argv, .argc = call->argc, .name = call->row->name, .now_ms = call->number};
    struct msetex how = {0};
    (void)value_parse_msetex(&op, &how);
    return how;
}

/* ---- setting --------------------------------------------------------------------------------- */

static enum rd_err request_set(struct call *call, size_t index, struct client_request *request) {
    const struct resp_slice *pair = &call->argv[FIRST_KEY + 2 * index];
    const struct msetex how = options_of(call);
    if (how.keepttl) {
        const struct resp_slice argv[] = {resp_slice_text("set"), pair[0], pair[1],
                                          resp_slice_text("keepttl")};
        request->op = CLIENT_RMW;
        return value_pack(argv, sizeof argv / sizeof argv[0], 2, &request->value);
    }
    request->op = CLIENT_WRITE;
    request->expires_ms = how.expires_ms;
    return blob_new(pair[1].data, pair[1].len, &request->value);
}

static void count_set(struct call *call, size_t index, struct client_reply *reply, int64_t *number,
                      struct blob **values) {
    (void)call;
    (void)index;
    (void)reply;
    (void)values;
    ++*number;
}

static void reply_set(struct call *call, int64_t number, struct blob **values, size_t count) {
    (void)values;
    (void)count;
    resp_write_int(call_reply(call), number > 0);
}

static enum call_progress set_each(struct call *call) {
    static const struct gather_plan plan = {.request = request_set,
                                            .answer = count_set,
                                            .finish = reply_set,
                                            .repeated = GATHER_LAST_OF_EACH};
    return gather(call, &plan);
}

/* ---- NX and XX ------------------------------------------------------------------------------- */

static void count_existing(struct call *call, size_t index, struct client_reply *reply,
                           int64_t *number, struct blob **values) {
    (void)index;
    (void)values;
    *number += reading_winner(call, reply) != NULL;
}

static enum call_progress set_if_met(struct call *call, int64_t found, struct blob *const *values,
                                     size_t count) {
    (void)values;
    if (found == (options_of(call).nx ? 0 : (int64_t)count))
        return set_each(call);
    resp_write_int(call_reply(call), 0);
    return CALL_DONE;
}

/* ---- the command ----------------------------------------------------------------------------- */

static bool is_one_step(const struct call *call) {
    const struct command_keys keys = command_keys(call->row, call->argv, call->argc);
    if (call_is_of_whole_database(call))
        return multi_is_better(call);
    for (size_t i = 1; i < keys.count; i++)
        if (!cmd_value_one_slot(call, &call->argv[FIRST_KEY], &call->argv[command_key(&keys, i)]))
            return false;
    return keys.count <= TRANSACTION_FEW_KEYS;
}

enum call_progress cmd_msetex(struct call *call) {
    static const struct gather_plan look = {.request = gather_request_read,
                                            .answer = count_existing,
                                            .then = set_if_met,
                                            .only_counts_collections = true};
    call->number = call_time_ms(call);
    if (!cmd_value_check(call))
        return CALL_DONE;
    if (is_one_step(call))
        return multi_alone(call);
    if (call_keep_args(call) != RD_OK)
        return call_fail(call, RD_ENOMEM, NULL);
    const struct msetex how = options_of(call);
    return how.nx || how.xx ? gather(call, &look) : set_each(call);
}
