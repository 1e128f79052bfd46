/* Commands on their way to a cluster; see sender.h. */
#include "tools/transfer/sender.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/text.h"
#include "store/common/timing.h"

#define BATCH_BYTES ((size_t)1 << 20)
#define FIRST_PAUSE_MS 20 /* each is twice as long as the one before: 20 s in all */
#define MOST_PAUSES 10
#define IDLE_US 500000 /* half of the shortest timeout that a server can have */
#define DEFAULT_BULK_BYTES ((uint64_t)16 << 20) /* for a user who may not ask CONFIG GET */

bool sender_is_passing(struct resp_slice error) {
    static const char *const codes[] = {"NOQUORUM ", "UNKNOWN ", "OVERLOADED ", "CLUSTERDOWN ",
                                        "TRYAGAIN ", "LOADING ", "DISKFULL ",   "BUSY "};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        if (resp_slice_begins(error, codes[i])) {
            return true;
        }
    }
    return false;
}

bool sender_is_unknown(const struct reply *reply) {
    return reply == NULL ||
           (reply->type == REPLY_ERROR && resp_slice_begins(reply->text, "UNKNOWN "));
}

/* Under standalone-wait, errors that we retry would otherwise close the connection. */
static void ask_for_errors(struct connection *connection) {
    (void)connection_call(connection, "DYNQUORUM", NULL);
}

static void reconnect_if_dropped(struct sender *sender) {
    char number[TRANSFER_NUMBER_BYTES];
    if (sender->reconnect_to == NULL || connection_error(sender->connection) != NULL ||
        !transfer_goes_on(&sender->transfer) || timing_now_us() - sender->used_us < IDLE_US) {
        return;
    }
    if (connection_call(sender->connection, "PING", NULL) == NULL) {
        struct connection *fresh = connection_open(sender->reconnect_to);
        if (fresh == NULL) {
            return;
        }
        connection_close(&sender->connection);
        sender->connection = fresh;
        sender->reconnects++;
        ask_for_errors(fresh);
        (void)transfer_number(number, sender->database);
        if (sender->database != 0 &&
            !transfer_demand(&sender->transfer, fresh,
                             connection_call(fresh, "SELECT", number, NULL), REPLY_STATUS,
                             "SELECT")) {
            sender->count = 0; /* they would go to another database */
        }
    }
    sender->used_us = timing_now_us();
}

/* Sends the batch, and keeps in it what is to be sent again; `error` then says why. */
static void try_batch(struct sender *sender, char error[SENDER_REASON_BYTES]) {
    size_t kept = 0;
    reconnect_if_dropped(sender);
    const uint64_t began_us = timing_now_us();
    for (size_t i = 0; i < sender->count; i++) {
        const struct sender_command *command = &sender->batch[i];
        connection_send(sender->connection, command->count,
                        command->many != NULL ? command->many : command->words);
    }
    for (size_t i = 0; i < sender->count; i++) {
        const struct reply *reply = connection_receive(sender->connection);
        const bool unknown = sender_is_unknown(reply);
        if (unknown && sender->note_unknown != NULL) {
            sender->note_unknown(sender, &sender->batch[i]);
        }
        if (reply != NULL && reply->type == REPLY_ERROR && sender_is_passing(reply->text)) {
            snprintf(error, SENDER_REASON_BYTES, "%s", (const char *)reply->text.data);
            sender->batch[i].may_be_done |= unknown;
            sender->unknowns += unknown;
            sender->batch[kept++] = sender->batch[i];
        } else if (reply != NULL) {
            sender_reply_fn *take = sender->batch[i].take;
            (take != NULL ? take : sender->note_reply)(sender, &sender->batch[i], reply);
        }
    }
    if (sender->count > 0) {
        sender->used_us = began_us;
    }
    sender->count = kept;
}

bool sender_pause(unsigned pauses) {
    if (pauses >= MOST_PAUSES) {
        return false;
    }
    const unsigned ms = (unsigned)FIRST_PAUSE_MS << pauses;
    sleep(ms / 1000);
    usleep(ms % 1000 * 1000);
    return true;
}

const struct reply *sender_ask(struct sender *sender, const char *command, struct resp_slice key) {
    const struct resp_slice words[] = {resp_slice_text(command), key};
    return sender_request(sender, 2, words);
}

const struct reply *sender_request(struct sender *sender, size_t count,
                                   const struct resp_slice *words) {
    for (unsigned pauses = 0;; pauses++) {
        reconnect_if_dropped(sender);
        sender->used_us = timing_now_us();
        connection_send(sender->connection, count, words);
        const struct reply *reply = connection_receive(sender->connection);
        if (!transfer_is_connected(&sender->transfer, sender->connection) || reply == NULL) {
            return NULL;
        }
        if (reply->type != REPLY_ERROR || !sender_is_passing(reply->text)) {
            return reply;
        }
        if (!sender_pause(pauses)) {
            sender->has_given_up = true;
            transfer_fail(&sender->transfer, "%s does not answer %.*s: %s", sender->address,
                          (int)words[0].len, (const char *)words[0].data,
                          (const char *)reply->text.data);
            return NULL;
        }
    }
}

bool sender_select(struct sender *sender, uint32_t database, char reason[SENDER_REASON_BYTES]) {
    char number[TRANSFER_NUMBER_BYTES];
    sender_flush(sender);
    if (database != sender->database && transfer_goes_on(&sender->transfer)) {
        const struct reply *reply = sender_ask(sender, "SELECT", transfer_number(number, database));
        if (reply != NULL && reply->type == REPLY_ERROR) {
            snprintf(reason, SENDER_REASON_BYTES, "cannot select database %s: %s", number,
                     (const char *)reply->text.data);
            return false;
        }
        sender->database = database;
    }
    snprintf(reason, SENDER_REASON_BYTES, "%.*s", SENDER_REASON_BYTES - 1, sender->transfer.error);
    return transfer_goes_on(&sender->transfer);
}

void sender_end_batch(struct sender *sender, uint64_t began_us) {
    if (sender->after_batch != NULL && transfer_goes_on(&sender->transfer)) {
        sender->after_batch(sender, timing_now_us() - began_us);
    }
}

void sender_flush(struct sender *sender) {
    const uint64_t began_us = timing_now_us();
    const bool has_batch = sender->count > 0;
    char error[SENDER_REASON_BYTES] = "";
    try_batch(sender, error);
    for (unsigned pauses = 0; sender->count > 0 && sender_pause(pauses); pauses++) {
        try_batch(sender, error);
    }
    if (transfer_is_connected(&sender->transfer, sender->connection) && sender->count > 0) {
        sender->has_given_up = true;
        transfer_fail(&sender->transfer, "%s does not take writes: %s", sender->address, error);
    }
    sender->count = sender->bytes = 0;
    arena_reset(&sender->words);
    if (has_batch) {
        sender_end_batch(sender, began_us);
    }
}

void sender_add(struct sender *sender, struct sender_command command) {
    if (!transfer_goes_on(&sender->transfer)) {
        return;
    }
    for (size_t i = 0; i < command.count; i++) {
        struct resp_slice *word = &command.words[i];
        word->data = arena_copy(&sender->words, word->data, word->len);
        sender->bytes += word->len;
        if (word->data == NULL) {
            transfer_fail(&sender->transfer, "%s", rd_err_text(RD_ENOMEM));
            return;
        }
    }
    sender->batch[sender->count++] = command;
    if (sender_batch_is_full(sender, sender->count) || sender->bytes >= BATCH_BYTES) {
        sender_flush(sender);
    }
}

void sender_call(struct sender *sender, struct sender_command noted, size_t count,
                 const struct resp_slice *words) {
    if (transfer_goes_on(&sender->transfer)) {
        noted.count = count;
        noted.many = words;
        sender->batch[sender->count++] = noted;
        sender_flush(sender);
    }
}

bool sender_fits(const struct sender *sender, uint64_t bytes, char reason[SENDER_REASON_BYTES]) {
    if (bytes > sender->bulk_bytes) {
        snprintf(reason, SENDER_REASON_BYTES,
                 "it has %" PRIu64 " bytes, and the server's proto-max-bulk-len is %" PRIu64, bytes,
                 sender->bulk_bytes);
    }
    return bytes <= sender->bulk_bytes;
}

static uint64_t ask_bulk_bytes(struct connection *connection) {
    uint64_t bytes = DEFAULT_BULK_BYTES;
    const struct reply *reply =
        connection_call(connection, "CONFIG", "GET", "proto-max-bulk-len", NULL);
    if (reply != NULL && reply->count == 2) {
        (void)text_u64((const char *)reply->items[1].text.data, reply->items[1].text.len, &bytes);
    }
    return bytes;
}

bool sender_open(struct sender *sender, const struct connection_options *to) {
    sender->address = to->address;
    sender->has_given_up = false;
    sender->connection = connection_open(to);
    if (transfer_is_connected(&sender->transfer, sender->connection)) {
        ask_for_errors(sender->connection);
        sender->bulk_bytes = ask_bulk_bytes(sender->connection);
    }
    return transfer_goes_on(&sender->transfer);
}

void sender_close(struct sender *sender) {
    sender_flush(sender);
    connection_close(&sender->connection);
    arena_free(&sender->words);
}
