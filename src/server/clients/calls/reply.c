/* What calls have in common when they reply: errors, and arguments that are numbers. Writes through call_reply only. */
#include "server/clients/calls/call.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/text.h"
#include "server/acl/accounts.h"
#include "server/acl/check.h"
#include "server/clients/quorum_wait.h"

#define ERROR_TEXT_BYTES 1024

enum call_progress call_error(struct call *call, const char *text) {
    struct resp_writer *w = call_reply(call);
    resp_writer_cancel(w);
    resp_write_error(w, text);
    return CALL_DONE;
}

enum call_progress call_errorf(struct call *call, const char *format, ...) {
    char text[ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    return call_error(call, text);
}

enum call_progress call_ok(struct call *call) {
    resp_write_ok(call_reply(call));
    return CALL_DONE;
}

enum call_progress call_wait_ended(struct call *call, enum wait_end why) {
    if (why == WAIT_ENDS_ERROR && call->denied != ACL_ALLOWED) {
        const struct acl_verdict verdict = {(enum acl_reason)call->denied,
                                            resp_slice_text(call->row->name), NULL};
        char text[ACL_REASON_BYTES];
        acl_explain(&verdict, call->account->name, false, text);
        return call_errorf(call, "NOPERM %s", text);
    }
    if (why == WAIT_ENDS_ERROR) {
        return call_error(call, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
    }
    struct resp_writer *reply = call_reply(call);
    if (call->client != NULL &&
        (why == WAIT_ENDS_GONE || (why == WAIT_GOES_ON && call->client->ended))) {
        call->client->last_words = true; /* what it has sent behind this relies on the wait */
    }
    if (why != WAIT_ENDS_STOP) { /* else the connection ends behind its earlier replies */
        resp_write_null_array(reply);
    }
    return CALL_DONE;
}

const char *call_error_code(enum rd_err err) {
    switch (err) {
    case RD_ENOQUORUM:
        return "NOQUORUM";
    case RD_EUNKNOWN:
        return "UNKNOWN";
    case RD_EBADCONTEXT:
        return "BADCONTEXT";
    case RD_ETOOMANYSIBLINGS:
        return "TOOMANYSIBLINGS";
    case RD_ECROWDED:
        return "CROWDED";
    case RD_ETOOLARGE:
        return "TOOLARGE";
    case RD_EFULL:
    case RD_ENOSPACE:
        return "DISKFULL";
    case RD_EMAXMEMORY:
        return "OOM";
    case RD_EOVERLOADED:
        return "OVERLOADED";
    case RD_ECLUSTERDOWN:
        return "CLUSTERDOWN";
    case RD_EREMOVED:
        return "REMOVED";
    case RD_EOLDNODES:
        return "OLDNODES";
    case RD_ELOADING:
        return "LOADING";
    default:
        return "ERR";
    }
}

enum call_progress call_fail(struct call *call, enum rd_err err, const char *text) {
    quorum_wait_on_error(call, err, text);
    return call_errorf(call, "%s %s", call_error_code(err),
                       text != NULL && text[0] != '\0' ? text : rd_err_text(err));
}

bool call_arg_i64(struct call *call, size_t index, int64_t *out) {
    const struct resp_slice *arg = &call->argv[index];
    if (text_i64((const char *)arg->data, arg->len, out) == RD_OK) {
        return true;
    }
    call_error(call, "ERR value is not an integer or out of range");
    return false;
}
