/* See seen_values.h. A question is a hash of the key and the dot, and a note is that hash combined
 * with the epoch. An answer has `existed` if the value is to be written again. */
#include "replication/owner/execution/seen_values.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "replication/owner/execution/draft.h"
#include "replication/values/counter.h"
#include "replication/values/hll.h"
#include "replication/version/bytes.h"

/* A note is needed for a few round trips. It nearly always outlasts 10,000 later ones. */
#define BUCKETS 4096
#define BUCKET_NOTES 16

#define RECENT_MS 600000 /* the SET of an older value has long ended, also by a wrong clock */

struct seen_values {
    uint64_t buckets[BUCKETS][BUCKET_NOTES]; /* the newest note first; 0: none */
};

static uint64_t hash_value(struct resp_slice key, const struct dot *dot) {
    return hash_xxh64(key.data, key.len, dot_name(dot));
}

static bool has_note(const struct seen_values *seen, uint64_t note) {
    for (size_t i = 0; seen != NULL && note != 0 && i < BUCKET_NOTES; i++)
        if (seen->buckets[note % BUCKETS][i] == note)
            return true;
    return false;
}

static void add_note(struct owners *owners, uint64_t note) {
    if (owners->seen_values == NULL)
        owners->seen_values = calloc(1, sizeof(*owners->seen_values));
    if (owners->seen_values == NULL || has_note(owners->seen_values, note))
        return;
    uint64_t *bucket = owners->seen_values->buckets[note % BUCKETS];
    memmove(bucket + 1, bucket, (BUCKET_NOTES - 1) * sizeof(*bucket));
    bucket[0] = note;
}

/* Of HyperLogLogs, commands see the union. */
static bool was_seen(const struct key_draft *draft, const struct sibling *value) {
    const struct sibling *newest = object_newest_value(&draft->basis);
    if (draft->has_put || draft->has_del)
        return true; /* these do the same, whichever value they see */
    if (!draft->was_string && draft->basis.collection != NULL)
        return false;
    if (value == newest)
        return !counter_hides(&draft->basis, value);
    return draft->was_string && newest->value != NULL && value->value != NULL &&
           hll_is(newest->value) && hll_is(value->value);
}

static void note_change(struct owners *owners, uint64_t epoch, const struct key_change *change) {
    const struct key_draft *draft = change->key->draft;
    for (uint32_t i = 0; i < draft->basis.count; i++) {
        const struct sibling *at = &draft->basis.siblings[i];
        if (sibling_is_value(at) && !actors_is_logged(&at->dot.actor) &&
            hlc_wall_ms(at->stamp) + RECENT_MS >= owners->core->now.wall_us / 1000 &&
            was_seen(draft, at))
            add_note(owners, hash_value(draft->state.key, &at->dot) ^ epoch);
    }
}

void seen_values_note(struct owners *owners, uint64_t epoch, const struct entry *entry) {
    for (uint32_t i = 0; i < entry->count; i++)
        note_change(owners, epoch, &entry->changes[i]);
}

enum rd_err seen_values_ask(struct resp_slice key, const struct dot *dot, struct blob **out) {
    uint8_t question[sizeof(uint64_t)];
    bytes_put_le64(question, hash_value(key, dot));
    return blob_new(question, sizeof question, out);
}

void seen_values_answer(const struct owners *owners, uint64_t epoch,
                        struct owner_command *command) {
    const struct blob *question = command->payload;
    command->result.existed =
        question != NULL &&
        (question->len != sizeof(uint64_t) ||
         !has_note(owners->seen_values, bytes_get_le64(question->bytes) ^ epoch));
}

bool seen_values_is_seen(const struct client_reply *reply) {
    return !reply->existed;
}
