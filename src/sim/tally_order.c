/* sim/tally_order: see tally_order.h. */
#include "sim/tally_order.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "replication/values/collection.h"
#include "replication/values/counter.h"
#include "sim/mem.h"

int64_t tally_number(struct resp_slice text) {
    int64_t number = 0;
    if (text.len > 0) {
        (void)text_i64((const char *)text.data, text.len, &number);
    }
    return number;
}

struct tally_order tally_order_read(const struct blob *order) {
    size_t at = 1;
    while (at + 1 < order->len && strchr("+=!@?", order->bytes[at]) == NULL) {
        at++;
    }
    return (struct tally_order){
        .field = {order->bytes + 1, at - 1},
        .sign = order->bytes[at],
        .number = tally_number((struct resp_slice){order->bytes + at + 1, order->len - at - 1})};
}

bool tallies_is_order(const struct blob *order) {
    return order->len > 1 && order->bytes[0] == '#';
}

struct resp_slice tally_value_before(const struct rmw_input *in, const struct tally_order *order) {
    const struct element *element = elements_find(in->elements, order->field);
    if (in->value != NULL) {
        return (struct resp_slice){in->value->bytes, in->value->len};
    }
    return element != NULL ? element->value : (struct resp_slice){0};
}

enum rd_err tallies_compute(const struct rmw_input *in, struct rmw_output *out) {
    const struct tally_order order = tally_order_read(in->order);
    const struct resp_slice before = tally_value_before(in, &order);
    const struct increment increment =
        order.sign == '+' ? increment_whole(order.number) : (struct increment){.adds = false};
    char text[24];
    size_t len = (size_t)snprintf(text, sizeof text, "%" PRId64,
                                  order.number + (increment.adds ? tally_number(before) : 0));
    if (before.len > 0) {
        mem_append(&out->reply, before.data, before.len);
    }
    out->only_reads = order.sign == '?';
    if (order.sign == '?' || (before.len == 0 && (order.sign == '!' || order.sign == '@'))) {
        return RD_OK;
    }
    out->expires_ms = order.sign == '@' ? (uint64_t)order.number : in->expires_ms;
    if (order.field.len == 0) {
        out->change = order.sign == '!' ? RMW_DELETE : RMW_SET;
        out->increment = increment;
        if (order.sign != '!') {
            out->value = order.sign == '@' ? blob_ref(in->value) : mem_blob(text, len);
        }
        return RD_OK;
    }
    out->change = RMW_ELEMENTS;
    in->elements->kind = KIND_HASH;
    if (order.sign == '!') {
        (void)elements_remove(in->elements, order.field);
    } else if (order.sign != '@') {
        (void)elements_increment(in->elements, order.field, elements_keep(in->elements, text, len),
                                 0, &increment);
    }
    return elements_error(in->elements);
}
