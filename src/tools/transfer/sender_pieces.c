/* A collection on its way to a cluster; see sender_pieces.h. */
#include "tools/transfer/sender_pieces.h"

/* A RESTORE that was repeated may find its own key in the way. That must not pass for a key that
 * was there before, since it has only the first elements. */
static enum rd_err make_key(struct sender *sender, const struct sender_command *restore,
                            enum pieces_state *state) {
    const struct transfer *transfer = &sender->transfer;
    const struct reply *reply = sender_ask(sender, "EXISTS", restore->words[1]);
    bool existed = reply != NULL && reply->integer == 1;
    uint64_t written = transfer->keys;
    uint64_t left_out = transfer->left_out;
    sender_add(sender, *restore);
    sender_flush(sender);
    if (transfer->keys > written) {
        *state = PIECES_WRITTEN;
    }
    return existed || *state == PIECES_WRITTEN || transfer->left_out > left_out ? RD_OK
                                                                                : RD_EUNKNOWN;
}

static enum rd_err send_first(struct sender *sender, struct pieces *pieces,
                              enum pieces_state *state) {
    char time[TRANSFER_NUMBER_BYTES];
    struct buf payload = {0};
    struct sender_command command = {.kind = RESTORES_KEY};
    enum rd_err err = pieces_first(pieces, sender->bulk_bytes, &payload);
    *state = PIECES_REFUSED;
    if (err == RD_OK && buf_len(&payload) > sender->bulk_bytes) {
        err = RD_ETOOLARGE;
    }
    if (err == RD_OK) {
        const struct transfer_key dumped = {.name = pieces->name,
                                            .expires_ms = pieces->expires_ms,
                                            .payload = resp_slice_of(&payload)};
        command.count = transfer_restore_words(&sender->transfer, &dumped, time, command.words);
        err = make_key(sender, &command, state);
    }
    buf_free(&payload);
    return err;
}

/* False: the key stays incomplete. */
static bool send_rest(struct sender *sender, struct pieces *pieces) {
    const struct transfer *transfer = &sender->transfer;
    struct sender_command command = {.kind = RESTORES_ELEMENT, .words[1] = pieces->name};
    uint64_t left_out = transfer->left_out;
    bool is_fine = true;
    for (size_t count; is_fine && (count = pieces_next(pieces)) > 0;) {
        sender_call(sender, command, count, pieces->words);
        is_fine = transfer_goes_on(transfer) && transfer->left_out == left_out;
    }
    return is_fine && pieces->err == RD_OK;
}

/* RPUSH is not safe to repeat, and the sender repeats what has got -UNKNOWN. */
static bool has_its_length(struct sender *sender, const struct pieces *pieces) {
    const struct reply *reply = sender_ask(sender, "LLEN", pieces->name);
    return reply != NULL &&
           reply->integer == (int64_t)(pieces->sent_before + elements_count(pieces->elements));
}

enum rd_err sender_add_pieces(struct sender *sender, struct pieces *pieces,
                              enum pieces_state *state) {
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < elements_count(pieces->elements); i++) {
        const struct element *element = elements_at(pieces->elements, i);
        if (element->name.len > sender->bulk_bytes || element->value.len > sender->bulk_bytes) {
            return RD_ETOOLARGE;
        }
    }
    sender_flush(sender); /* what is counted from here on is of this key */
    const uint64_t unknowns = sender->unknowns;
    if (*state == PIECES_UNSENT && elements_count(pieces->elements) > 0) {
        err = send_first(sender, pieces, state);
    }
    bool fails = *state == PIECES_WRITTEN && !send_rest(sender, pieces);
    if (!fails && *state == PIECES_WRITTEN && pieces->elements->kind == KIND_LIST &&
        sender->unknowns > unknowns && !has_its_length(sender, pieces)) {
        fails = true;
        err = RD_EUNKNOWN;
    }
    if (fails) {
        err = err != RD_OK ? err : pieces->err;
        *state = PIECES_REFUSED;
        sender->transfer.keys--;
        sender_add(sender,
                   (struct sender_command){.kind = RESTORES_ELEMENT,
                                           .count = 2,
                                           .words = {resp_slice_text("DEL"), pieces->name}});
    }
    return err;
}
