/* See hot_count.h. */
#include "server/clients/pubsub/hot_count.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "exec/table/command_table.h"
#include "replication/values/ring/database.h"
#include "replication/version/codec.h"
#include "server/clients/calls/call.h"
#include "server/clients/common/hot_report.h"
#include "server/server.h"

#define DECIMAL 10
#define LINE_END_BYTES 2

struct hot_call {
    uint64_t input_bytes;
    size_t key_count, selected_count;
    bool is_sampled;
    struct buf names; /* if it is sampled, each selected key and its database (codec.h) */
};

/* Of a line such as "$12\r\n". */
static uint64_t header_bytes(size_t number) {
    uint64_t digits = 1;
    for (; number >= DECIMAL; number /= DECIMAL)
        digits++;
    return 1 + digits + LINE_END_BYTES;
}

static uint64_t input_bytes(const struct call *call) {
    uint64_t bytes = header_bytes(call->argc);
    for (size_t i = 0; i < call->argc; i++) {
        const size_t len = database_shown(call->argv[i]).len;
        bytes += header_bytes(len) + len + LINE_END_BYTES;
    }
    return bytes;
}

static enum partitioner partitioner_of(const struct call *call) {
    return (enum partitioner)call_server(call)->config->partitioner;
}

static enum rd_err note_key(const struct call *call, struct hot_call *hot, struct resp_slice key) {
    const struct hot_report *report = call->clients->hot_keys;
    struct resp_slice name = database_shown(key);
    hot->key_count++;
    if (report->has_slots &&
        !hot_report_selects(report, slot_of_key(partitioner_of(call), key.data, key.len)))
        return RD_OK;
    hot->selected_count++;
    name.len = least(name.len, TOP_KEYS_NAME_BYTES);
    if (!hot->is_sampled)
        return RD_OK;
    const enum rd_err err = append_string(&hot->names, name);
    return err != RD_OK ? err : append_number(&hot->names, database_selected(key));
}

/* An EXEC may have taken its transaction from the connection already (call_take_transaction). */
static enum rd_err note_transaction(const struct call *call, struct hot_call *hot) {
    const struct transaction *transaction = call->state;
    struct transaction_keys keys = {0};
    if (transaction == NULL && call->client != NULL)
        transaction = &call->client->transaction;
    if (transaction == NULL || !transaction->open || transaction->failed)
        return RD_OK;
    enum rd_err err =
        transaction_keys(transaction, call->clients->commands, partitioner_of(call), &keys);
    if (err != RD_OK)
        return err;
    for (size_t i = 0; i < keys.count && err == RD_OK; i++)
        err = note_key(call, hot, keys.items[i]);
    free(keys.items);
    hot->input_bytes += buf_len(&transaction->commands);
    return err;
}

static enum rd_err note_keys(const struct call *call, struct hot_call *hot) {
    if (strcmp(call->row->name, "exec") == 0)
        return note_transaction(call, hot);
    const struct command_keys keys = command_keys(call->row, call->argv, call->argc);
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < keys.count && err == RD_OK; i++)
        err = note_key(call, hot, call->argv[command_key(&keys, i)]);
    return err;
}

/* By chance, since every nth command of a regular workload may be the same one. */
static bool draw(struct hot_report *report) {
    report->draws++;
    return hash_xxh64(&report->draws, sizeof report->draws, report->numbers[HOT_ID]) %
               report->numbers[HOT_RATIO] ==
           0;
}

void hot_count_begin(struct call *call) {
    struct hot_report *report = call->clients->hot_keys;
    if (report == NULL || call->observation.hot != NULL || (call->row->flags & COMMAND_PUBSUB) != 0)
        return;
    struct hot_call *hot = malloc(sizeof *hot);
    if (hot == NULL)
        return;
    *hot = (struct hot_call){.input_bytes = input_bytes(call), .is_sampled = draw(report)};
    call->observation.hot = hot;
    if (note_keys(call, hot) != RD_OK || hot->key_count == 0)
        hot_count_drop(call);
}

/* The shares add up to `amount`, also if that is less than the number of keys. */
static void count_metric(struct hot_report *report, const struct hot_call *hot,
                         enum hot_metric metric, uint64_t amount) {
    const uint64_t selected = amount * hot->selected_count / hot->key_count;
    struct resp_slice rest = resp_slice_of(&hot->names);
    struct resp_slice name;
    uint64_t database = 0;
    report->numbers[HOT_ALL + metric] += amount;
    report->numbers[HOT_SELECTED + metric] += selected;
    report->numbers[HOT_SAMPLED + metric] += hot->is_sampled ? selected : 0;
    for (size_t i = 0; hot_report_tracks(report, metric) && take_string(&rest, &name) &&
                       take_number(&rest, &database);
         i++)
        top_keys_add(&report->keys[metric],
                     (struct top_key){name, (amount + i) / hot->key_count, (uint16_t)database});
}

void hot_count_end(struct call *call) {
    struct hot_report *report = call->clients->hot_keys;
    const struct hot_call *hot = call->observation.hot;
    if (report != NULL && hot != NULL) {
        const size_t output_bytes = call->muted ? 0 : call_written_reply(call).len;
        count_metric(report, hot, HOT_CPU, call->executed_us);
        count_metric(report, hot, HOT_NET, hot->input_bytes + output_bytes);
    }
    hot_count_drop(call);
}

void hot_count_drop(struct call *call) {
    if (call->observation.hot == NULL)
        return;
    buf_free(&call->observation.hot->names);
    free(call->observation.hot);
    call->observation.hot = NULL;
}
