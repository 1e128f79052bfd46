/* See seen_values.h. A question is a hash of the key and the dot, and a note is that hash combined
 * with the epoch. One that is passed on is the hash alone, in eight bytes. An answer has `existed`
 * if the value is to be written again. */
#include "replication/owner/execution/seen_values.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/owner/execution/draft.h"
#include "replication/values/counter.h"
#include "replication/values/hll.h"
#include "replication/version/bytes.h"

/* A note is needed for a few round trips. It nearly always outlasts 10,000 later ones. */
#define BUCKETS 4096
#define BUCKET_NOTES 16
#define LATEST_NOTES 8192 /* of all partitions: so many can be passed on */

#define RECENT_MS 600000 /* the SET of an older value has long ended, also by a wrong clock */

struct seen_values {
    uint64_t buckets[BUCKETS][BUCKET_NOTES]; /* the newest note first; 0: none */
    uint64_t count;                          /* of all that have been in the ring */
    uint64_t latest[LATEST_NOTES];           /* a ring of hashes, */
    uint16_t partitions[LATEST_NOTES];       /* and the partition of each */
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

/* False: it is there already, or there is no memory. */
static bool add_note(struct owners *owners, uint64_t note) {
    if (owners->seen_values == NULL)
        owners->seen_values = calloc(1, sizeof(*owners->seen_values));
    if (owners->seen_values == NULL || has_note(owners->seen_values, note))
        return false;
    uint64_t *bucket = owners->seen_values->buckets[note % BUCKETS];
    memmove(bucket + 1, bucket, (BUCKET_NOTES - 1) * sizeof(*bucket));
    bucket[0] = note;
    return true;
}

static void add_to_ring(struct seen_values *seen, struct partition *partition, uint64_t hash) {
    seen->latest[seen->count % LATEST_NOTES] = hash;
    seen->partitions[seen->count % LATEST_NOTES] = partition->number;
    seen->count++;
    partition->notes++;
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

static void note_change(struct owners *owners, struct partition *partition,
                        const struct key_change *change) {
    const struct key_draft *draft = change->key->draft;
    for (uint32_t i = 0; i < draft->basis.count; i++) {
        const struct sibling *at = &draft->basis.siblings[i];
        if (!sibling_is_value(at) || actors_is_logged(&at->dot.actor) ||
            hlc_wall_ms(at->stamp) + RECENT_MS < owners->core->now.wall_us / 1000 ||
            !was_seen(draft, at))
            continue;
        const uint64_t hash = hash_value(draft->state.key, &at->dot);
        if (add_note(owners, hash ^ partition->term->epoch))
            add_to_ring(owners->seen_values, partition, hash);
    }
}

void seen_values_note(struct owners *owners, struct partition *partition,
                      const struct entry *entry) {
    for (uint32_t i = 0; i < entry->count; i++)
        note_change(owners, partition, &entry->changes[i]);
}

/* The newest goes first. The partition's older ones may be of commands that were discarded. */
void seen_values_pass_on(struct owners *owners, const struct partition *partition,
                         uint16_t member) {
    const struct seen_values *seen = owners->seen_values;
    if (partition->notes == 0 ||
        (member != MEMBER_SELF && peers_protocol(owners->co->peers, member) == 0))
        return;
    const struct owner_message message = partition_message(partition, MESSAGE_SEEN, 0);
    struct packer *packer = outbox_open(&owners->outbox, member, &message);
    for (uint64_t age = 1, left = partition->notes; left > 0 && age <= LATEST_NOTES; age++) {
        const size_t at = (seen->count - age) % LATEST_NOTES;
        uint8_t note[sizeof(uint64_t)];
        if (seen->partitions[at] != partition->number)
            continue;
        bytes_put_le64(note, seen->latest[at]);
        pack_raw(packer, (struct resp_slice){note, sizeof note});
        left--;
    }
    outbox_close(&owners->outbox);
}

void seen_values_end_term(struct owners *owners, struct partition *partition) {
    const struct term *term = partition->term;
    for (uint8_t rank = 0; term->unreleased == NULL && rank < term->homes.count; rank++)
        if (rank == term->rank || term->followers[rank].is_enrolled)
            seen_values_pass_on(owners, partition, term->homes.members[rank]);
    partition->notes = 0;
}

/* The newest is added last, so that it stays longest. */
void seen_values_on_message(struct owners *owners, struct partition *partition,
                            const struct owner_message *message) {
    const struct resp_slice notes = message->payload;
    for (size_t i = least(notes.len / sizeof(uint64_t), LATEST_NOTES); i > 0; i--) {
        const uint64_t hash = bytes_get_le64(notes.data + ((i - 1) * sizeof(uint64_t)));
        if (add_note(owners, hash) && partition->term == NULL)
            add_to_ring(owners->seen_values, partition, hash);
    }
}

enum rd_err seen_values_ask(struct resp_slice key, const struct dot *dot, struct blob **out) {
    uint8_t question[sizeof(uint64_t)];
    bytes_put_le64(question, hash_value(key, dot));
    return blob_new(question, sizeof question, out);
}

void seen_values_answer(const struct owners *owners, uint64_t epoch,
                        struct owner_command *command) {
    const struct blob *question = command->payload;
    command->result.existed = question != NULL;
    if (question != NULL && question->len == sizeof(uint64_t)) {
        const uint64_t hash = bytes_get_le64(question->bytes);
        command->result.existed =
            !has_note(owners->seen_values, hash ^ epoch) && !has_note(owners->seen_values, hash);
    }
}

bool seen_values_is_seen(const struct client_reply *reply) {
    return !reply->existed;
}
