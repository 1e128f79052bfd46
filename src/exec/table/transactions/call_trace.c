/* The calls of scripts, packed; see call_trace.h. */
#include "exec/table/transactions/call_trace.h"

#include "exec/types/value.h"
#include "replication/version/bytes.h"

#define DATABASE_BYTES 8

enum rd_err call_trace_add(struct call_trace *trace, uint32_t database,
                           const struct resp_slice *argv, size_t argc) {
    const struct resp_slice remark = resp_slice_text("(further calls are not shown)");
    uint8_t number[DATABASE_BYTES];
    if (trace->is_full) {
        return RD_OK;
    }
    trace->is_full = buf_len(&trace->calls) + value_args_bytes(argv, argc) > CALL_TRACE_MOST_BYTES;
    bytes_put_u64(number, database);
    enum rd_err err = buf_append(&trace->calls, number, sizeof number);
    if (err != RD_OK) {
        return err;
    }
    return trace->is_full ? value_add_args(&trace->calls, &remark, 1)
                          : value_add_args(&trace->calls, argv, argc);
}

bool call_trace_next(struct resp_slice calls, size_t *at, struct traced_call *out) {
    size_t end = *at + DATABASE_BYTES;
    if (end > calls.len || value_take_args(calls, &end, &out->argv, &out->argc) != RD_OK) {
        return false;
    }
    out->database = (uint32_t)bytes_get_u64(calls.data + *at);
    *at = end;
    return true;
}
