/* The part of a replay (replay.h) for libraries of functions, and for scripts. All databases of the
 * cluster share them, so other imports and their applications may have some there too. */
#include "tools/import/replay_private.h"
#include "tools/import/source/aof_reader.h"

#define LIBRARY_RECORD 245 /* begins each library in the payload of FUNCTION DUMP */

/* The name in replay->libraries; NULL: the library is not its own. */
static char *find_own(struct replay *replay, struct resp_slice name) {
    char *names = (char *)replay->libraries.base;
    for (size_t at = 0; at < buf_len(&replay->libraries); at += strlen(names + at) + 1) {
        if (name.len > 0 && resp_slice_equal(resp_slice_text(names + at), name)) {
            return names + at;
        }
    }
    return NULL;
}

bool replay_check_library(struct replay *replay, struct resp_slice code) {
    const struct resp_slice name = importer_library_name(code);
    replay->wants_libraries = true;
    if (find_own(replay, name) != NULL) {
        return true;
    }
    const enum importer_library found = importer_find_library(&replay->importer, code);
    if (found == IMPORTER_LIBRARY_OTHER && !replay->flushes) {
        transfer_fail(replay_transfer(replay),
                      "%s has another library of functions called %.*s, and all databases share "
                      "them. If it is not needed, --flush replaces it",
                      replay->options->to.address, (int)name.len, (const char *)name.data);
    }
    return found != IMPORTER_LIBRARY_SAME && transfer_goes_on(replay_transfer(replay));
}

void replay_take_library(struct transfer *transfer, struct resp_slice code) {
    struct replay *replay = (struct replay *)transfer;
    const struct resp_slice name = importer_library_name(code);
    if (!replay_check_library(replay, code)) {
        transfer->libraries += transfer_goes_on(transfer);
        return;
    }
    if (find_own(replay, name) == NULL && buf_printf(&replay->libraries, "%.*s%c", (int)name.len,
                                                     (const char *)name.data, 0) != RD_OK) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    importer_take_library(transfer, code);
}

/* `name` is in replay->libraries. The cluster may lack it after a timeout or a failed load. */
static void drop_library(struct replay *replay, char *name) {
    struct sender *sender = &replay->importer.sender;
    const struct resp_slice words[] = {resp_slice_text("FUNCTION"), resp_slice_text("DELETE"),
                                       resp_slice_text(name)};
    const struct reply *reply = sender_request(sender, sizeof words / sizeof words[0], words);
    if (reply != NULL && (connection_error_has(reply, "Library not found") ||
                          transfer_demand(&sender->transfer, sender->connection, reply,
                                          REPLY_STATUS, "FUNCTION DELETE"))) {
        memset(name, 0, strlen(name));
    }
}

void replay_drop_libraries(struct replay *replay) {
    char *names = (char *)replay->libraries.base;
    for (size_t at = 0;
         at < buf_len(&replay->libraries) && transfer_goes_on(replay_transfer(replay)); at++) {
        if (names[at] != 0) {
            drop_library(replay, names + at);
        }
    }
}

/* The payload of FUNCTION RESTORE ends with its version and a checksum. */
static void take_payload(struct replay *replay, struct resp_slice payload) {
    enum { FOOTER_BYTES = 10 };
    struct transfer *transfer = replay_transfer(replay);
    struct rdb_reader rest = {payload.data, payload.len};
    while (rest.left > FOOTER_BYTES && transfer_goes_on(transfer)) {
        struct blob *code = NULL;
        const bool is_library = rest.at[0] == LIBRARY_RECORD;
        rest = (struct rdb_reader){rest.at + 1, rest.left - 1};
        if (is_library && rdb_read_string(&rest, TRANSFER_MOST_STRING_BYTES, &code) == RD_OK) {
            replay_take_library(transfer, (struct resp_slice){code->bytes, code->len});
        } else {
            transfer_fail(transfer, "the payload of FUNCTION RESTORE cannot be read");
        }
        blob_unref(code);
    }
}

void replay_function(struct replay *replay, const struct source_command *command) {
    struct transfer *transfer = replay_transfer(replay);
    const struct resp_slice action = command->argv[command->argc > 1];
    const struct resp_slice last = command->argv[command->argc - 1];
    const uint64_t left_out = transfer->left_out;
    const bool restores = aof_reader_is(action, "restore") && command->argc > 2;
    if (aof_reader_is(action, "flush") || (restores && aof_reader_is(last, "flush"))) {
        replay_drop_libraries(replay);
    }
    if (restores) {
        take_payload(replay, command->argv[2]);
    } else if (aof_reader_is(action, "load")) {
        replay_take_library(transfer, last);
    } else if (aof_reader_is(action, "delete") && find_own(replay, last) != NULL) {
        drop_library(replay, find_own(replay, last));
    }
    sender_flush(&replay->importer.sender);
    if (transfer->left_out > left_out) {
        transfer_fail(transfer, "the cluster has refused the library of functions that is listed "
                                "on the standard output");
    }
}

void replay_script(struct replay *replay, struct resp_slice text) {
    struct sender *sender = &replay->importer.sender;
    const struct resp_slice words[] = {resp_slice_text("SCRIPT"), resp_slice_text("LOAD"), text};
    char reason[SENDER_REASON_BYTES];
    const struct reply *reply = sender_fits(sender, text.len, reason)
                                    ? sender_request(sender, sizeof words / sizeof words[0], words)
                                    : NULL;
    replay->scripts += reply != NULL && reply->type == REPLY_STRING;
}
