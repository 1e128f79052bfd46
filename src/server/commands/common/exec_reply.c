/* What EXEC replies; see exec_reply.h. */
#include "server/commands/common/exec_reply.h"

#include <string.h>

#include "base/text.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"

/* Moves *at behind the value that begins there. False: there is none. */
static bool skip_value(struct resp_slice reply, size_t *at) {
    for (uint64_t owed = 1; owed > 0; owed--) {
        const uint8_t *line = reply.data + *at;
        const uint8_t *cr = *at < reply.len ? memchr(line, '\r', reply.len - *at) : NULL;
        int64_t count = 0;
        if (cr == NULL) {
            return false;
        }
        *at = (size_t)(cr - reply.data) + 2;
        if (strchr("$=!*~%", line[0]) == NULL) {
            continue;
        }
        if (text_i64((const char *)line + 1, (size_t)(cr - line) - 1, &count) != RD_OK) {
            return false;
        }
        if (strchr("*~%", line[0]) != NULL) {
            owed += count > 0 ? (uint64_t)count << (line[0] == '%') : 0;
        } else if (count >= 0) {
            *at += (size_t)count + 2;
        }
        if (*at > reply.len) {
            return false;
        }
    }
    return true;
}

size_t exec_reply_first(struct resp_slice reply) {
    const uint8_t *lf = reply.len == 0 ? NULL : memchr(reply.data, '\n', reply.len);
    return lf == NULL ? 0 : (size_t)(lf - reply.data) + 1;
}

bool exec_reply_next(struct resp_slice reply, size_t *at, struct resp_slice *out) {
    const size_t from = *at;
    if (!skip_value(reply, at)) {
        return false;
    }
    *out = (struct resp_slice){reply.data + from, *at - from};
    return true;
}

bool exec_reply_is_carried_out(struct resp_slice reply) {
    return reply.len > 1 && reply.data[0] == '*' && reply.data[1] != '-';
}

void exec_reply_write(struct call *call, struct resp_slice reply) {
    if (exec_reply_is_carried_out(reply) && call->client != NULL && call->client->alone == call) {
        call->client->database = call->database;
    }
    resp_write_raw(call_reply(call), reply.data, reply.len);
}
