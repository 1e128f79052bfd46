/* The questions of a scan; see scan_key_private.h. */
#include <stdio.h>
#include <string.h>

#include "tools/transfer/scan_key_private.h"
#include "tools/transfer/transfer.h"

bool scan_fail(struct scan *scan, const char *reason) {
    snprintf(scan->reason, SCAN_KEY_REASON_BYTES, "%s", reason);
    return false;
}

bool scan_may_ask_for_less(struct scan *scan) {
    if (scan->step == 1 || strncmp(scan->reason, "TOOLARGE ", strlen("TOOLARGE ")) != 0) {
        return false;
    }
    scan->step = (scan->step + 3) / 4;
    scan->reason[0] = '\0';
    return true;
}

const struct reply *scan_ask(struct scan *scan, size_t count, const struct resp_slice *words,
                             size_t items) {
    connection_send(scan->connection, count, words);
    const struct reply *reply = connection_receive(scan->connection);
    if (reply == NULL || reply->type != REPLY_ARRAY ||
        (items != ANY_COUNT && reply->count != items)) {
        scan_fail(scan, reply == NULL                ? connection_error(scan->connection)
                        : reply->type == REPLY_ERROR ? (const char *)reply->text.data
                                                     : "the server sent a reply of the wrong type");
        return NULL;
    }
    return reply;
}

struct resp_slice scan_keep(struct scan *scan, const struct reply *item) {
    return elements_keep(&scan->elements, item->text.data, item->text.len);
}
