/* Passes over the head and the watched keys of an order. See order_name.h. */
#include "exec/table/transactions/order_name.h"

#include <stdlib.h>

#include "exec/table/key_events.h"
#include "exec/table/transactions/transaction_private.h"
#include "exec/types/value.h"
#include "replication/version/bytes.h"

static enum rd_err skip_lists(struct resp_slice order, size_t *at, uint64_t count) {
    for (uint64_t i = 0; i < count; i++) {
        struct resp_slice *parts = NULL;
        size_t part_count = 0;
        const enum rd_err err = value_take_args(order, at, &parts, &part_count);
        if (err != RD_OK)
            return err;
        free(parts);
    }
    return RD_OK;
}

static enum rd_err take_count(struct resp_slice order, size_t *at, uint64_t *out) {
    if (order.len - *at < sizeof *out)
        return RD_EREFUSED;
    *out = bytes_get_u64(order.data + *at);
    *at += sizeof *out;
    return RD_OK;
}

/* Moves `at` to the first command of a transaction. */
static enum rd_err count_commands(struct resp_slice order, bool has_head, size_t *at,
                                  uint64_t *out) {
    uint64_t watched = 0;
    enum rd_err err = skip_lists(order, at, has_head ? 1 : 0);
    err = err != RD_OK ? err : take_count(order, at, &watched);
    err = err != RD_OK ? err : skip_lists(order, at, watched);
    return err != RD_OK ? err : take_count(order, at, out);
}

enum rd_err order_find_commands(const struct blob *order, size_t *at, uint64_t *count) {
    const struct resp_slice bytes = {order->bytes, order->len};
    if (bytes.len == 0)
        return RD_EREFUSED;
    const unsigned mark = bytes.data[0] & ~(unsigned)(KEY_EVENTS_WANTED | TRANSACTION_BRIEFLY);
    *count = *at = 1;
    return mark < TRANSACTION_MARK
               ? RD_OK
               : count_commands(bytes, mark >= TRANSACTION_SCRIPTED_MARK, at, count);
}

enum rd_err order_name(const struct blob *order, struct resp_slice **argv, size_t *argc) {
    uint64_t count = 0;
    size_t at = 0;
    const enum rd_err err = order_find_commands(order, &at, &count);
    if (err != RD_OK)
        return err;
    if (count == 1)
        return value_take_args((struct resp_slice){order->bytes, order->len}, &at, argv, argc);
    struct resp_slice *exec = malloc(sizeof *exec);
    if (exec == NULL)
        return RD_ENOMEM;
    *exec = resp_slice_text("EXEC");
    *argv = exec;
    *argc = 1;
    return RD_OK;
}
