/* A collection on its way to a cluster; see sender_pieces.h. */
#include "tools/transfer/sender_pieces.h"

#include "replication/values/stream/stream.h"
#include "store/common/timing.h"
#include "tools/transfer/temporary_key.h"

/* What RENAME counts beside names and values. The elements before a stream's entries are mostly
 * pending ones. */
#define ELEMENT_BYTES 64
#define PENDING_BYTES 128

struct build {
    struct sender *sender;
    const struct sender_collection *key;
    uint64_t bytes;                     /* as RENAME counts them */
    uint64_t least_length, most_length; /* without and with the fields that expire */
    bool has_vanished;                  /* the temporary key has expired before it was renamed */
    char error[SENDER_REASON_BYTES];    /* the first one */
};

static void fail_build(struct build *build, const char *error) {
    if (build->error[0] == 0) {
        (void)snprintf(build->error, sizeof build->error, "%s", error);
    }
}

static bool is_building(const struct build *build) {
    return build->error[0] == 0 && transfer_goes_on(&build->sender->transfer);
}

static void measure(struct build *build) {
    const struct elements *elements = build->key->elements;
    const uint64_t bulk_bytes = build->sender->bulk_bytes;
    for (uint32_t i = 0; i < elements_count(elements); i++) {
        const struct element *element = elements_at(elements, i);
        build->bytes += element->name.len + element->value.len + ELEMENT_BYTES;
        build->least_length += element->expires_ms == 0;
        if (element->name.len > bulk_bytes || element->value.len > bulk_bytes) {
            fail_build(build, "a part of it is larger than the server's proto-max-bulk-len");
        }
    }
    build->most_length = elements_count(elements);
    if (elements->kind == KIND_STREAM) {
        build->bytes += (uint64_t)stream_first(elements) * PENDING_BYTES;
        build->least_length = build->most_length = stream_length(elements);
    }
}

/* ---- commands -------------------------------------------------------------------------------- */

static void take_error(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    (void)sender;
    if (reply->type == REPLY_ERROR) {
        fail_build(command->arg, (const char *)reply->text.data);
    }
}

/* `changed`: the key that the sender's note_unknown is told of. */
static void send_write(struct build *build, struct resp_slice changed, sender_reply_fn *take,
                       size_t count, const struct resp_slice *words) {
    const struct sender_command noted = {
        .take = take, .arg = build, .kind = RESTORES_ELEMENT, .words[1] = changed};
    if (is_building(build)) {
        sender_call(build->sender, noted, count, words);
    }
}

static void unlink_key(struct build *build, struct resp_slice name) {
    send_write(build, name, take_error, 2, (struct resp_slice[]){resp_slice_text("UNLINK"), name});
}

/* NULL: the build has ended. */
static const struct reply *ask_about(struct build *build, const char *command,
                                     struct resp_slice name) {
    const struct reply *reply =
        is_building(build) ? sender_ask(build->sender, command, name) : NULL;
    if (reply != NULL && reply->type == REPLY_ERROR) {
        fail_build(build, (const char *)reply->text.data);
    }
    return is_building(build) ? reply : NULL;
}

/* ---- the pieces ------------------------------------------------------------------------------ */

static void send_first(struct build *build, struct pieces *pieces) {
    struct resp_slice words[TRANSFER_MOST_WORDS];
    char time[TRANSFER_NUMBER_BYTES];
    char reason[SENDER_REASON_BYTES];
    struct buf payload = {0};
    const enum rd_err err = pieces_first(pieces, build->sender->bulk_bytes, &payload);
    if (err != RD_OK) {
        fail_build(build, rd_err_text(err));
    } else if (!sender_fits(build->sender, buf_len(&payload), reason)) {
        fail_build(build, reason);
    } else {
        const struct transfer_key first = {.name = pieces->name,
                                           .expires_ms = pieces->expires_ms,
                                           .payload = resp_slice_of(&payload)};
        send_write(build, pieces->name, take_error,
                   transfer_restore_words(&(struct transfer){.replace = true}, &first, time, words),
                   words);
    }
    buf_free(&payload);
}

/* An RPUSH that got -UNKNOWN may have been applied twice, and a key can be evicted halfway. */
static void check_length(struct build *build, struct resp_slice name) {
    const struct reply *reply =
        ask_about(build, pieces_length_command(build->key->elements->kind), name);
    if (reply != NULL && ((uint64_t)reply->integer < build->least_length ||
                          (uint64_t)reply->integer > build->most_length)) {
        fail_build(build, "its pieces have not all arrived exactly once; import it again");
    }
}

static void set_expiry(struct build *build, struct resp_slice name) {
    char time[TRANSFER_NUMBER_BYTES];
    const bool expires = build->key->expires_ms != 0;
    const struct resp_slice words[] = {resp_slice_text(expires ? "PEXPIREAT" : "PERSIST"), name,
                                       transfer_number(time, build->key->expires_ms)};
    send_write(build, name, take_error, expires ? 3 : 2, words);
}

/* Its own expiry comes last, since the key may not last as long as this takes. */
static void build_under(struct build *build, struct resp_slice name) {
    struct pieces pieces = {.name = name,
                            .expires_ms = timing_wall_ms() + TEMPORARY_KEY_LIFE_MS,
                            .elements = build->key->elements};
    if (elements_count(pieces.elements) == 0) {
        unlink_key(build, name);
        return;
    }
    send_first(build, &pieces);
    for (size_t count = 0; is_building(build) && (count = pieces_next(&pieces)) > 0;) {
        send_write(build, name, take_error, count, pieces.words);
    }
    if (pieces.err != RD_OK) {
        fail_build(build, rd_err_text(pieces.err));
    }
    pieces_free(&pieces);
    check_length(build, name);
    set_expiry(build, name);
}

/* ---- the two ways ---------------------------------------------------------------------------- */

static void take_renaming(struct sender *sender, const struct sender_command *command,
                          const struct reply *reply) {
    struct build *build = command->arg;
    const bool is_gone = connection_error_has(reply, "no such key");
    if (is_gone && command->may_be_done) {
        return; /* the earlier try has renamed it */
    }
    if (is_gone && (build->key->expires_ms != 0 || build->least_length == 0)) {
        build->has_vanished = true;
    } else if (reply->type == REPLY_INTEGER && reply->integer == 0) {
        fail_build(build, SENDER_KEY_EXISTS);
    } else {
        take_error(sender, command, reply);
    }
}

static void build_aside(struct build *build) {
    const struct sender_collection *key = build->key;
    const bool replaces = build->sender->transfer.replace;
    const struct resp_slice words[] = {resp_slice_text(replaces ? "RENAME" : "RENAMENX"),
                                       key->temporary, key->name};
    build_under(build, key->temporary);
    send_write(build, key->name, take_renaming, 3, words);
    if (build->has_vanished && replaces) {
        unlink_key(build, key->name);
    }
}

/* The mark stays for as long as a part of the key may be there, which expires like a temporary one.
 */
static void build_in_place(struct build *build) {
    const struct sender_collection *key = build->key;
    char life[TRANSFER_NUMBER_BYTES];
    const struct resp_slice mark[] = {resp_slice_text("PSETEX"), key->temporary,
                                      transfer_number(life, 2 * TEMPORARY_KEY_LIFE_MS), key->name};
    struct build cleaning = {.sender = build->sender};
    send_write(build, key->temporary, take_error, 4, mark);
    if (!is_building(build)) {
        return;
    }
    build_under(build, key->name);
    if (!is_building(build)) {
        unlink_key(&cleaning, key->name);
    }
    unlink_key(&cleaning, key->temporary);
    if (cleaning.error[0] != 0) {
        fail_build(build, cleaning.error);
    }
}

/* Deletes what an interrupted run has left. */
static void remove_remains(struct build *build) {
    const struct reply *type = ask_about(build, "TYPE", build->key->temporary);
    if (type == NULL || resp_slice_equal(type->text, resp_slice_text("none"))) {
        return;
    }
    if (resp_slice_equal(type->text, resp_slice_text("string"))) {
        unlink_key(build, build->key->name);
    }
    unlink_key(build, build->key->temporary);
}

static void check_existing(struct build *build, bool can_be_renamed) {
    const struct reply *exists = ask_about(build, "EXISTS", build->key->name);
    if (exists == NULL || exists->integer == 0) {
        return;
    }
    if (!build->sender->transfer.replace) {
        fail_build(build, SENDER_KEY_EXISTS);
    } else if (!can_be_renamed && !build->key->may_lose_old_value) {
        fail_build(build, "it is too large to replace the existing key in one step; delete that, "
                          "and import again");
    }
}

bool sender_add_pieces(struct sender *sender, const struct sender_collection *collection,
                       char reason[SENDER_REASON_BYTES]) {
    struct build build = {.sender = sender, .key = collection};
    measure(&build);
    const bool can_be_renamed = build.bytes <= collection->most_renamed_bytes;
    sender_flush(sender);
    remove_remains(&build);
    check_existing(&build, can_be_renamed);
    if (is_building(&build) && !can_be_renamed) {
        build_in_place(&build);
    } else if (is_building(&build)) {
        build_aside(&build);
        if (!is_building(&build)) {
            unlink_key(&(struct build){.sender = sender}, collection->temporary);
        }
    }
    memcpy(reason, build.error, sizeof build.error);
    return is_building(&build);
}
