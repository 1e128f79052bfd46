/* DYNCLUSTER IMPORT name [database ...]: the connection belongs to an import, which reserves these
 * databases at this node (clients/imports.h).
 * DYNCLUSTER LASTWRITE database: whether it is in use. */
#include <string.h>

#include "base/show.h"
#include "base/text.h"
#include "server/clients/calls/call.h"
#include "server/clients/imports.h"
#include "server/commands/common/commands.h"

enum { NAME_AT = 2, DATABASES_AT = 3 };

static bool read_database(struct resp_slice word, uint64_t *out) {
    return text_u64((const char *)word.data, word.len, out) == RD_OK && *out < DATABASE_MOST;
}

/* A worker that waits in BLPOP would take the elements that the import brings, and a transaction
 * may have queued its writes already. Redis also unblocks its clients when it becomes a replica. */
static void stop_earlier_writes(struct clients *clients) {
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        struct transaction *transaction = &client->transaction;
        const struct call *call = client->alone;
        if (call != NULL && call->row != NULL && command_writes(call->row) &&
            imports_find_holder(client, call->database) != NULL) {
            call_end_wait(client, WAIT_ENDS_ERROR);
        } else if (transaction->open && transaction->count > 0 &&
                   (imports_find_holder(client, transaction->began_in) != NULL ||
                    imports_find_holder(client, transaction->database) != NULL)) {
            transaction_fail(transaction);
        }
    }
}

enum call_progress cmd_dyncluster_import(struct call *call) {
    const struct resp_slice name = call->argv[NAME_AT];
    const uint64_t now_us = call->clients->now_us;
    uint64_t database = 0;
    for (size_t i = DATABASES_AT; i < call->argc; i++) {
        if (!read_database(call->argv[i], &database)) {
            return call_error(call, "ERR DB index is out of range");
        }
    }
    if (call->client == NULL) {
        return call_error(call, "ERR the connection has gone");
    }
    struct import *import = imports_enter(call->client);
    if (import == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    const bool has_held = now_us < import->until_us;
    bool is_wider = !has_held;
    for (size_t i = DATABASES_AT; i < call->argc && read_database(call->argv[i], &database); i++) {
        is_wider |= !import->reserved[database];
    }
    memset(import->reserved, 0, sizeof import->reserved);
    for (size_t i = DATABASES_AT; i < call->argc && read_database(call->argv[i], &database); i++) {
        import->reserved[database] = true;
    }
    show_plainly(import->name, sizeof import->name, name.data, name.len);
    import->until_us = call->argc > DATABASES_AT ? now_us + IMPORT_LEASE_US : 0;
    imports_note_change(call->clients);
    if (is_wider && call->argc > DATABASES_AT) {
        stop_earlier_writes(call->clients);
    }
    resp_write_int(call_reply(call), has_held);
    return CALL_DONE;
}

enum call_progress cmd_dyncluster_lastwrite(struct call *call) {
    uint64_t database = 0;
    if (!read_database(call->argv[2], &database)) {
        return call_error(call, "ERR DB index is out of range");
    }
    if (call->client == NULL) {
        return call_error(call, "ERR the connection has gone");
    }
    const uint64_t now_us = call->clients->now_us;
    const uint64_t written_us = imports_last_write_us(call->client, (uint32_t)database);
    if (written_us == 0) {
        resp_write_null(call_reply(call));
    } else {
        resp_write_int(call_reply(call),
                       written_us < now_us ? (int64_t)((now_us - written_us) / 1000) : 0);
    }
    return CALL_DONE;
}
