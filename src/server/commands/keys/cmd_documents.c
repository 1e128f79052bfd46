/* JSON.MGET and JSON.MSET. Keys of one slot are one step. Otherwise each key gets a command of its
 * own, as with MGET and MSET. */
#include "exec/table/command_table.h"
#include "exec/table/transaction.h"
#include "server/clients/call.h"
#include "server/clients/call_order.h"
#include "server/commands/common/cmd_value.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/gather.h"
#include "server/commands/transactions/cmd_multi.h"

static enum rd_err send_one(struct call *call, size_t index) {
    const bool writes = command_writes(call->row);
    const struct resp_slice *key = &call->argv[1 + index * (size_t)call->row->key_step];
    const struct resp_slice argv[] = {call->argv[0], key[0],
                                      writes ? key[1] : call->argv[call->argc - 1],
                                      writes ? key[2] : key[0]};
    struct client_request request = {0};
    return cmd_value_send(call, (uint32_t)index, argv, writes ? 4 : 3, &request);
}

/* Keeps the reply about one key, without the array that JSON.MGET has around it. `*number` counts
 * those that are no errors; it is below 0 if memory has run out. */
static void keep_reply(struct call *call, size_t index, struct client_reply *reply, int64_t *number,
                       struct blob **values) {
    const struct resp_slice own = cmd_value_reply(reply);
    const size_t head = resp_slice_begins(own, "*1\r\n") ? strlen("*1\r\n") : 0;
    (void)call;
    *number += !resp_slice_begins(own, "-");
    if (own.len <= head || blob_new(own.data + head, own.len - head, &values[index]) != RD_OK)
        *number = INT64_MIN / 2;
}

static void write_values(struct call *call, int64_t number, struct blob **values, size_t count) {
    if (number < 0) {
        (void)call_fail(call, RD_ENOMEM, NULL);
        return;
    }
    resp_write_array(call_reply(call), count);
    for (size_t i = 0; i < count; i++)
        resp_write_raw(call_reply(call), values[i]->bytes, values[i]->len);
}

static void write_outcome(struct call *call, int64_t number, struct blob **values, size_t count) {
    size_t refused = 0;
    if (number < 0) {
        (void)call_fail(call, RD_EUNKNOWN, "memory ran out; keys may have been written");
        return;
    }
    while (refused < count && values[refused]->bytes[0] != '-')
        refused++;
    if (refused == count) {
        (void)call_ok(call);
        return;
    }
    const int len = (int)(values[refused]->len - strlen("-\r\n"));
    const char *error = (const char *)values[refused]->bytes + 1;
    if (number == 0)
        (void)call_errorf(call, "%.*s", len, error);
    else
        (void)call_errorf(call,
                          "%.*s (the keys are of different slots, and %lld of the %zu "
                          "writes were made)",
                          len, error, (long long)number, count);
}

static bool is_one_step(const struct call *call) {
    const struct command_keys keys = command_keys(call->row, call->argv, call->argc);
    for (size_t i = 1; i < keys.count; i++)
        if (!cmd_value_one_slot(call, &call->argv[1], &call->argv[command_key(&keys, i)]))
            return false;
    return command_writes(call->row) || keys.count <= TRANSACTION_FEW_KEYS ||
           call_is_of_strict_database(call);
}

enum call_progress cmd_each_document(struct call *call) {
    static const struct gather_plan reads = {
        .send = send_one, .answer = keep_reply, .finish = write_values};
    static const struct gather_plan writes = {
        .send = send_one, .answer = keep_reply, .finish = write_outcome};
    if (!cmd_value_check(call))
        return CALL_DONE;
    return is_one_step(call) ? multi_alone(call)
                             : gather(call, command_writes(call->row) ? &writes : &reads);
}
