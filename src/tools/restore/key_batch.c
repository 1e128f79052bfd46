/* Some keys on their way to a cluster; see key_batch.h. */
#include "tools/restore/key_batch.h"

#include "tools/transfer/pieces.h"
#include <inttypes.h>

#define BATCH_BYTES ((uint64_t)512 << 10)
#define DESCRIPTION_BYTES 64

bool key_batch_is_full(const struct key_batch *batch, uint32_t database,
                       const struct key_value *value) {
    return batch->count > 0 &&
           (batch->count == KEY_BATCH_KEYS || sender_batch_is_full(batch->sender, batch->count) ||
            batch->database != database || batch->bytes + value->bytes > BATCH_BYTES);
}

static struct resp_slice copy(struct key_batch *batch, struct resp_slice bytes) {
    return (struct resp_slice){arena_copy(&batch->arena, bytes.data, bytes.len), bytes.len};
}

struct batch_key *key_batch_add(struct key_batch *batch, uint32_t database, struct resp_slice name,
                                const struct key_value *value) {
    assert(!key_batch_is_full(batch, database, value));
    struct batch_key *key = &batch->keys[batch->count];
    *key = (struct batch_key){.batch = batch,
                              .name = copy(batch, name),
                              .wanted = value->summary,
                              .payload = copy(batch, resp_slice_of(&value->payload))};
    if (key->name.data == NULL || key->payload.data == NULL) {
        return NULL;
    }
    batch->database = database;
    batch->count++;
    batch->bytes += name.len + value->bytes;
    return key;
}

size_t key_batch_count(const struct key_batch *batch, enum key_outcome outcome) {
    size_t count = 0;
    for (size_t i = 0; i < batch->count; i++) {
        count += batch->keys[i].outcome == outcome;
    }
    return count;
}

void key_batch_fail(struct batch_key *key, const char *error) {
    struct transfer *transfer = &key->batch->sender->transfer;
    if (resp_slice_begins(resp_slice_text(error), "NOPERM ") && strstr(error, " to run ") != NULL) {
        transfer_fail(transfer, "%s", error);
    }
    if (key->outcome != KEY_FAILED && transfer_goes_on(transfer)) {
        transfer_leave_key(transfer, key->batch->database, key->name, error);
    }
    key->outcome = KEY_FAILED;
}

void key_batch_fail_all(struct key_batch *batch, enum key_outcome outcome, const char *error) {
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->keys[i].outcome == outcome) {
            key_batch_fail(&batch->keys[i], error);
        }
    }
}

void key_batch_ask(struct batch_key *key, const char *command, sender_reply_fn *take) {
    sender_add(
        key->batch->sender,
        (struct sender_command){
            .take = take, .arg = key, .count = 2, .words = {resp_slice_text(command), key->name}});
}

/* ---- comparing ------------------------------------------------------------------------------- */

static void take_type(struct sender *sender, const struct sender_command *command,
                      const struct reply *reply) {
    struct batch_key *key = command->arg;
    (void)sender;
    for (unsigned kind = KIND_STRING; kind <= KIND_LAST; kind++) {
        if ((kind == KIND_STRING || kind_is_collection(kind)) &&
            resp_slice_equal(reply->text, resp_slice_text(kind_name((enum kind)kind)))) {
            key->found = (struct key_summary){.exists = true, .kind = (enum kind)kind};
        }
    }
    key->is_unreadable = reply->type != REPLY_STATUS;
}

static void take_length(struct sender *sender, const struct sender_command *command,
                        const struct reply *reply) {
    struct batch_key *key = command->arg;
    (void)sender;
    key->found.length = (uint64_t)reply->integer;
    key->is_unreadable |= reply->type != REPLY_INTEGER;
}

static void take_expiry(struct sender *sender, const struct sender_command *command,
                        const struct reply *reply) {
    struct batch_key *key = command->arg;
    (void)sender;
    key->found.expires_ms = reply->integer > 0 ? (uint64_t)reply->integer : 0;
    key->is_unreadable |= reply->type != REPLY_INTEGER;
}

static void take_dump(struct sender *sender, const struct sender_command *command,
                      const struct reply *reply) {
    struct batch_key *key = command->arg;
    (void)sender;
    key->is_unreadable |=
        reply->type != REPLY_STRING ||
        key_value_checksum(key->found.kind, reply->text, &key->found.checksum) != RD_OK;
}

static void ask_type(struct batch_key *key) {
    key_batch_ask(key, "TYPE", take_type);
}

static void ask_length_and_expiry(struct batch_key *key) {
    const char *length = pieces_length_command(key->found.kind);
    if (key->found.exists && length != NULL) {
        key_batch_ask(key, length, take_length);
    }
    if (key->found.exists) {
        key_batch_ask(key, "PEXPIRETIME", take_expiry);
    }
}

/* The content is fetched only if nothing else differs. */
static void ask_content(struct batch_key *key) {
    struct key_summary hoped = key->found;
    hoped.checksum = key->wanted.checksum;
    if (key->found.exists && key_value_equal(&hoped, &key->wanted)) {
        key_batch_ask(key, "DUMP", take_dump);
    }
}

static void ask_of_kept(struct key_batch *batch, void (*ask)(struct batch_key *key)) {
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->keys[i].outcome == KEY_KEPT) {
            ask(&batch->keys[i]);
        }
    }
    sender_flush(batch->sender);
}

/* ---- reporting ------------------------------------------------------------------------------- */

static const char *describe(const struct key_summary *summary, char text[DESCRIPTION_BYTES]) {
    if (!summary->exists) {
        return "no key";
    }
    if (pieces_length_command(summary->kind) == NULL) {
        return summary->kind == KIND_JSON ? "a JSON document" : "a Bloom filter";
    }
    snprintf(text, DESCRIPTION_BYTES, "a %s of %" PRIu64 " %s%s", kind_name(summary->kind),
             summary->length, summary->kind == KIND_STRING ? "byte" : "element",
             summary->length == 1 ? "" : "s");
    return text;
}

static void report_kept(struct key_batch *batch, const struct batch_key *key) {
    struct transfer *transfer = &batch->sender->transfer;
    char now[DESCRIPTION_BYTES];
    char then[DESCRIPTION_BYTES];
    char reason[SENDER_REASON_BYTES];
    if (!key->is_unreadable && key_value_equal(&key->found, &key->wanted)) {
        batch->equal++;
        return;
    }
    snprintf(reason, sizeof reason, "%s: now %s, before %s", batch->why_kept,
             key->is_unreadable ? "a value that cannot be compared" : describe(&key->found, now),
             describe(&key->wanted, then));
    transfer_list_key(transfer, batch->database, key->name, reason);
    transfer->skipped++;
}

void key_batch_end(struct key_batch *batch) {
    struct transfer *transfer = &batch->sender->transfer;
    char error[SENDER_REASON_BYTES];
    if (key_batch_count(batch, KEY_KEPT) > 0) {
        if (!sender_select(batch->sender, batch->database, error)) {
            key_batch_fail_all(batch, KEY_KEPT, error);
        }
        ask_of_kept(batch, ask_type);
        ask_of_kept(batch, ask_length_and_expiry);
        ask_of_kept(batch, ask_content);
    }
    for (const struct batch_key *key = batch->keys; key < batch->keys + batch->count; key++) {
        if (key->outcome == KEY_WRITTEN) {
            *(key->wanted.exists ? &transfer->keys : &batch->deleted) += 1;
        } else if (key->outcome == KEY_KEPT && transfer_goes_on(transfer)) {
            report_kept(batch, key);
        }
    }
    batch->count = batch->bytes = 0;
    arena_reset(&batch->arena);
}

void key_batch_free(struct key_batch *batch) {
    arena_free(&batch->arena);
}
