/* See hidden_values.h. A question is a hash of the key and the dot. An answer has `existed` if
 * there is such a note, and as its reply the microseconds for which no note is missing. */
#include "replication/owner/execution/hidden_values.h"

#include <string.h>

#include "base/hash.h"
#include "replication/owner/execution/draft.h"
#include "replication/values/counter.h"
#include "replication/values/hll.h"
#include "replication/version/bytes.h"

#define MOST_NOTES 4096 /* each takes a conflict of writes, and is needed for a few round trips */

struct hidden_note {
    uint8_t hash[8];
    uint64_t made_us;
};

static struct hidden_note make_note(struct resp_slice key, const struct dot *dot, uint64_t now_us) {
    const uint64_t hash = hash_xxh64(key.data, key.len, dot_name(dot));
    struct hidden_note note = {.made_us = now_us};
    bytes_put_le64(note.hash, hash);
    return note;
}

static void add_note(struct hidden_values *hidden, struct hidden_note note) {
    struct hidden_note oldest;
    if (buf_len(&hidden->notes) == MOST_NOTES * sizeof note) {
        memcpy(&oldest, buf_data(&hidden->notes), sizeof oldest);
        buf_consume(&hidden->notes, sizeof oldest);
        hidden->since_us = most(hidden->since_us, oldest.made_us);
    }
    if (buf_append(&hidden->notes, &note, sizeof note) != RD_OK)
        hidden->since_us = note.made_us;
}

/* `newest` is the newest value of the draft's basis. Of HyperLogLogs, commands see the union. */
static bool was_seen(const struct key_draft *draft, const struct sibling *newest,
                     const struct sibling *value) {
    if (!draft->was_string && draft->basis.collection != NULL)
        return false;
    if (value == newest)
        return !counter_hides(&draft->basis, value);
    return draft->was_string && newest->value != NULL && value->value != NULL &&
           hll_is(newest->value) && hll_is(value->value);
}

static void note_change(struct hidden_values *hidden, const struct key_change *change,
                        uint64_t now_us) {
    const struct key_draft *draft = change->key->draft;
    const struct sibling *newest = object_newest_value(&draft->basis);
    if (draft->has_put || draft->has_del)
        return; /* these would have done the same if they had seen the value */
    for (uint32_t i = 0; i < draft->basis.count; i++) {
        const struct sibling *at = &draft->basis.siblings[i];
        if (sibling_is_value(at) && !actors_is_logged(&at->dot.actor) &&
            !object_has_dot(&change->object, &at->dot) && !was_seen(draft, newest, at))
            add_note(hidden, make_note(draft->state.key, &at->dot, now_us));
    }
}

void hidden_values_note(struct hidden_values *hidden, const struct entry *entry, uint64_t now_us) {
    for (uint32_t i = 0; i < entry->count; i++) {
        const struct object *basis = &entry->changes[i].key->draft->basis;
        if (basis->count + (basis->collection != NULL) > 1)
            note_change(hidden, &entry->changes[i], now_us);
    }
}

enum rd_err hidden_values_ask(struct resp_slice key, const struct dot *dot, struct blob **out) {
    const struct hidden_note note = make_note(key, dot, 0);
    return blob_new(note.hash, sizeof note.hash, out);
}

void hidden_values_answer(const struct hidden_values *hidden, struct owner_command *command,
                          uint64_t now_us) {
    const struct blob *question = command->payload;
    struct packer packer = {.out = &command->result.bytes};
    struct hidden_note note;
    command_decide(command, VERDICT_DONE, RD_OK);
    if (question == NULL || question->len != sizeof note.hash)
        return;
    for (size_t at = 0; at < buf_len(&hidden->notes); at += sizeof note) {
        memcpy(&note, buf_data(&hidden->notes) + at, sizeof note);
        command->result.existed |= memcmp(note.hash, question->bytes, sizeof note.hash) == 0;
    }
    pack_number(&packer, hidden->since_us != 0 ? now_us - hidden->since_us : UINT64_MAX);
    if (packer.has_failed)
        command_decide(command, VERDICT_DONE, RD_ENOMEM);
}

enum write_removal hidden_values_read_answer(const struct client_reply *reply, uint64_t age_us) {
    struct unpacker unpacker = {.bytes = resp_slice_of(&reply->reply)};
    if (reply->existed)
        return WRITE_REMOVED_UNSEEN;
    if (unpacker.bytes.len == 0)
        return WRITE_REMOVED_SEEN; /* there are no logs, so commands are in no order */
    const uint64_t reach_us = unpack_number(&unpacker, UINT64_MAX);
    return !unpacker.has_failed && reach_us > age_us ? WRITE_REMOVED_SEEN : WRITE_REMOVAL_UNKNOWN;
}
