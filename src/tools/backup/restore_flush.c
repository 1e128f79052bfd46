/* Deleting the keys that are about to be restored; see restore_flush.h. */
#include "tools/backup/restore_flush.h"

#include <inttypes.h>

#include "base/arena.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/backup/restore_checks.h"

#define SCAN_COUNT "1000"

struct flush {
    struct sender sender; /* first */
    uint64_t deleted;
};

static void note_reply(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    (void)command;
    if (reply->type == REPLY_ERROR) {
        transfer_fail(&sender->transfer, "%s", (const char *)reply->text.data);
    } else {
        ((struct flush *)sender)->deleted += reply->integer > 0;
    }
}

static void delete_key(struct flush *flush, struct resp_slice name) {
    sender_add(&flush->sender,
               (struct sender_command){.count = 2, .words = {resp_slice_text("UNLINK"), name}});
}

/* The reply is gone with the next one, so the names are copied before any is deleted. */
static void delete_keys(struct flush *flush, const struct reply *names) {
    struct arena arena = {0};
    const size_t count = names->count;
    struct resp_slice *copies = arena_calloc(&arena, count + 1, sizeof *copies);
    bool is_copied = copies != NULL;
    for (size_t i = 0; is_copied && i < count; i++) {
        const struct resp_slice name = names->items[i].text;
        copies[i] = (struct resp_slice){arena_copy(&arena, name.data, name.len), name.len};
        is_copied = copies[i].data != NULL;
    }
    if (!is_copied) {
        transfer_fail(&flush->sender.transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    for (size_t i = 0; is_copied && i < count; i++) {
        delete_key(flush, copies[i]);
    }
    sender_flush(&flush->sender);
    arena_free(&arena);
}

static enum rd_err make_pattern(const char *prefix, struct buf *out) {
    enum rd_err err = RD_OK;
    for (; *prefix != 0 && err == RD_OK; prefix++) {
        err = buf_printf(out, "%s%c", strchr("*?[]\\", *prefix) != NULL ? "\\" : "", *prefix);
    }
    return err == RD_OK ? buf_printf(out, "*") : err;
}

static void delete_prefix(struct flush *flush, const char *prefix) {
    struct transfer *transfer = &flush->sender.transfer;
    struct buf pattern = {0};
    char cursor[64] = "0";
    if (make_pattern(prefix, &pattern) != RD_OK) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    for (bool has_more = true; has_more && transfer_goes_on(transfer);) {
        const struct resp_slice words[] = {resp_slice_text("SCAN"),  resp_slice_text(cursor),
                                           resp_slice_text("MATCH"), resp_slice_of(&pattern),
                                           resp_slice_text("COUNT"), resp_slice_text(SCAN_COUNT)};
        const struct reply *reply = sender_request(&flush->sender, 6, words);
        char status[64];
        if (reply == NULL || reply->count != 2) {
            transfer_fail(transfer, "SCAN has failed: %s",
                          reply != NULL ? (const char *)reply->text.data : "");
            break;
        }
        snprintf(cursor, sizeof cursor, "%s", (const char *)reply->items[0].text.data);
        has_more = strcmp(cursor, "0") != 0;
        delete_keys(flush, &reply->items[1]);
        snprintf(status, sizeof status, "Deleting: %" PRIu64 " keys", flush->deleted);
        transfer_status(transfer, status);
    }
    buf_free(&pattern);
}

static void delete_in_database(struct flush *flush, const struct restore *restore) {
    const char *name = restore->as != NULL ? restore->as : restore->name;
    if (restore->is_prefix) {
        delete_prefix(flush, name);
    } else {
        delete_key(flush, resp_slice_text(name));
        sender_flush(&flush->sender);
    }
}

enum rd_err restore_flush(const struct restore *restore, char reason[STORE_REASON_BYTES]) {
    struct flush flush = {
        .sender = {.transfer.shown_us = timing_now_us(), .note_reply = note_reply}};
    struct sender *sender = &flush.sender;
    struct transfer *transfer = &sender->transfer;
    (void)sender_open(sender, &restore->to);
    if (restore->database == RESTORE_ALL_DATABASES) {
        for (uint64_t db = 0; transfer_select_from(transfer, sender->connection, &db); db++) {
            delete_in_database(&flush, restore);
        }
    } else if (restore_select(sender, restore->database)) {
        delete_in_database(&flush, restore);
    }
    sender_close(sender);
    transfer_say(transfer, "Deleted %" PRIu64 " key%s.", flush.deleted,
                 flush.deleted == 1 ? "" : "s");
    return transfer_goes_on(transfer)
               ? RD_OK
               : disk_say(RD_EREFUSED, reason, "cannot delete the keys: %s", transfer->error);
}
