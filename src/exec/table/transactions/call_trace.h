/* The commands that the scripts of a transaction have called, for MONITOR and CLIENT TRACKING. The
 * node that runs the scripts records them, and they go to the client's node with the reply. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_CALL_TRACE_H
#define RD_EXEC_TABLE_TRANSACTIONS_CALL_TRACE_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "resp/slice.h"

/* The calls of a trace have so many bytes at most, so that it never makes a reply too large. */
#define CALL_TRACE_MOST_BYTES (4u << 20)

/* Zeroed: it is empty. */
struct call_trace {
    struct buf calls; /* owned; of each the database, in 8 bytes, and the packed arguments */
    bool is_full;
};

/* Copies a call. In place of the first one that does not fit it records a remark, and nothing after
 * that. Error: RD_ENOMEM; the trace is then only to be freed. */
enum rd_err call_trace_add(struct call_trace *trace, uint32_t database,
                           const struct resp_slice *argv, size_t argc);

struct traced_call {
    uint32_t database;
    struct resp_slice *argv; /* to be freed; its bytes are borrowed from the trace */
    size_t argc;
};

/* Takes the call at *at (0 at first) of a trace's bytes, and moves *at behind it. False: there is
 * none left, the rest is malformed, or there is no memory. */
bool call_trace_next(struct resp_slice calls, size_t *at, struct traced_call *out);

#endif
