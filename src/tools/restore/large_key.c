/* A collection that is built in pieces; see large_key.h. */
#include "tools/restore/large_key.h"

#include "store/common/timing.h"
#include "tools/transfer/pieces.h"
#include "tools/transfer/temporary_key.h"

bool large_key_can_be_renamed(const struct key_value *value) {
    return value->bytes <= TEMPORARY_KEY_MOST_BYTES;
}

static bool goes_on(const struct batch_key *key) {
    return key->outcome == KEY_PENDING && transfer_goes_on(&key->batch->sender->transfer);
}

static void take_reply(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    (void)sender;
    if (reply->type == REPLY_ERROR && command->arg != NULL) {
        key_batch_fail(command->arg, (const char *)reply->text.data);
    }
}

static void call(struct batch_key *key, size_t count, const struct resp_slice *words) {
    struct sender *sender = key->batch->sender;
    char reason[SENDER_REASON_BYTES];
    for (size_t i = 0; i < count; i++) {
        if (!sender_fits(sender, words[i].len, reason)) {
            key_batch_fail(key, reason);
            return;
        }
    }
    sender_call(sender, (struct sender_command){.take = take_reply, .arg = key}, count, words);
}

static enum rd_err send_first(struct batch_key *key, struct pieces *pieces) {
    struct resp_slice words[TRANSFER_MOST_WORDS];
    char time[TRANSFER_NUMBER_BYTES];
    struct buf payload = {0};
    const enum rd_err err = pieces_first(pieces, key->batch->sender->bulk_bytes, &payload);
    if (err == RD_OK) {
        const struct transfer_key first = {.name = pieces->name,
                                           .expires_ms = pieces->expires_ms,
                                           .payload = resp_slice_of(&payload)};
        call(key, transfer_restore_words(&(struct transfer){.replace = true}, &first, time, words),
             words);
    }
    buf_free(&payload);
    return err;
}

static enum rd_err send_part(struct batch_key *key, struct pieces *pieces, bool is_first) {
    const enum rd_err err = is_first ? send_first(key, pieces) : RD_OK;
    for (size_t count; err == RD_OK && goes_on(key) && (count = pieces_next(pieces)) > 0;) {
        call(key, count, pieces->words);
    }
    pieces_free(pieces);
    return err == RD_OK ? pieces->err : err;
}

/* An RPUSH that got -UNKNOWN may have been applied twice, and a key can be evicted halfway. */
static void check_length(struct batch_key *key, const struct key_value *value,
                         struct resp_slice name) {
    const struct reply *reply =
        sender_ask(key->batch->sender, pieces_length_command(key->wanted.kind), name);
    if (reply != NULL && reply->type == REPLY_ERROR) {
        key_batch_fail(key, (const char *)reply->text.data);
    } else if (reply != NULL &&
               ((uint64_t)reply->integer > key->wanted.length ||
                (uint64_t)reply->integer + value->expiring_fields < key->wanted.length)) {
        key_batch_fail(key, "its pieces have not all arrived exactly once; repeat the command");
    }
}

static void build(struct batch_key *key, struct key_value *value, struct resp_slice name,
                  uint64_t expires_ms) {
    for (bool is_first = true; goes_on(key) && element_parts_remain(&value->parts);
         is_first = false) {
        struct elements elements;
        struct pieces pieces = {.name = name, .expires_ms = expires_ms, .elements = &elements};
        enum rd_err err = element_parts_next(&value->parts, &elements);
        err = err == RD_OK ? send_part(key, &pieces, is_first) : err;
        elements_free(&elements);
        if (err != RD_OK) {
            key_batch_fail(key, rd_err_text(err));
        }
    }
    if (goes_on(key)) {
        check_length(key, value, name);
    }
}

void large_key_build_aside(struct batch_key *key, struct key_value *value,
                           const struct spread_rule *rule) {
    key->temporary = temporary_key_name(key->batch->sender, key->name, rule, &key->batch->arena);
    if (key->temporary.len == 0) {
        key_batch_fail(key, rd_err_text(RD_ENOMEM));
    }
    build(key, value, key->temporary, timing_wall_ms() + TEMPORARY_KEY_LIFE_MS);
}

void large_key_clean_up(struct batch_key *key) {
    const struct resp_slice words[] = {resp_slice_text("UNLINK"), key->temporary};
    if (key->temporary.len > 0) {
        sender_call(key->batch->sender, (struct sender_command){.take = take_reply}, 2, words);
    }
}

void large_key_build_in_place(struct batch_key *key, struct key_value *value) {
    build(key, value, key->name, key->wanted.expires_ms);
    key->outcome = goes_on(key) ? KEY_WRITTEN : key->outcome;
}
