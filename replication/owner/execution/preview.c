/* Changes that followers join ahead of their entry. See preview.h. */
#include "replication/owner/execution/preview.h"

#include <utlist.h>

#define ANSWER_SHARE 2 /* of request-timeout: by then a follower has answered, or said it is busy */
#define MOST_PREVIEWS 16 /* that a follower keeps of one partition */

/* ---- the owner ------------------------------------------------------------------------------- */

struct preview preview_send(struct owners *owners, struct partition *partition,
                            const struct entry *entry) {
    struct term *term = partition->term;
    struct preview preview = {.serial = ++owners->serial, .sent_us = owners_now_us(owners)};
    struct owner_message message = partition_message(partition, MESSAGE_PREVIEW, term->epoch);
    message.preview.serial = preview.serial;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const uint16_t member = term->homes.members[place];
        const uint64_t protocol = peers_protocol(owners->co->peers, member);
        if (!term->followers[place].is_enrolled || protocol < PARKING_PROTOCOL)
            continue;
        entry_pack(outbox_open(&owners->outbox, member, &message), entry, protocol, 0, 0);
        outbox_close(&owners->outbox);
        term->followers[place].preview_sent = preview.serial;
        preview.places |= UINT32_C(1) << place;
    }
    return preview;
}

static bool is_at_work(const struct owners *owners, uint16_t member, uint64_t sent_us) {
    const struct liveness *liveness = &owners->liveness;
    return !liveness_is_silent(liveness, member) &&
           owners_now_us(owners) - sent_us < owners_timeout_us(owners) / ANSWER_SHARE +
                                                 liveness_delay_us(liveness, member, sent_us);
}

/* The log has to keep all entries for a follower that is behind, and has little room. So the owner
 * waits for it too, but only as long again as the majority took: then their results expire. */
bool preview_is_awaited(const struct owners *owners, const struct partition *partition,
                        const struct preview *preview) {
    const struct term *term = partition->term;
    uint64_t last_us = preview->sent_us;
    uint8_t done = 1, at_work = 0;
    for (uint8_t place = 0; term != NULL && place < term->homes.count; place++) {
        const struct follower *follower = &term->followers[place];
        if ((preview->places >> place & 1) == 0 || !follower->is_enrolled)
            continue;
        if (follower->previewed >= preview->serial) {
            done++;
            last_us = most(last_us, follower->previewed_us);
        } else {
            at_work += is_at_work(owners, term->homes.members[place], preview->sent_us);
        }
    }
    return at_work > 0 && (done < term->homes.majority ||
                           owners_now_us(owners) - last_us < last_us - preview->sent_us);
}

static void on_previewed(struct owners *owners, struct partition *partition, uint16_t member,
                         const struct owner_message *message) {
    struct term *term = partition->term;
    if (term == NULL || term->epoch != message->epoch)
        return;
    const uint8_t place = homes_place(&term->homes, member);
    if (place == term->homes.count)
        return;
    term->followers[place].previewed =
        most(term->followers[place].previewed, message->preview.serial);
    term->followers[place].previewed_us = owners_now_us(owners);
    partition_make_due(owners, partition);
}

/* ---- a follower ------------------------------------------------------------------------------ */

static enum rd_err on_preview(struct owners *owners, struct partition *partition, uint16_t member,
                              const struct owner_message *message) {
    struct following *following = &partition->following;
    struct entry *entry;
    unsigned count;
    DL_COUNT(following->previews, entry, count);
    if (following->promised != message->epoch || following->leader != member ||
        count == MOST_PREVIEWS)
        return RD_OK;
    const enum rd_err err =
        entry_unpack(&owners->keys, partition->number, message->payload, &entry);
    if (err != RD_OK)
        return err == RD_EPROTO ? err : RD_OK;
    entry->index = message->preview.serial;
    DL_APPEND(following->previews, entry);
    partition_make_due(owners, partition);
    return RD_OK;
}

enum rd_err preview_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                               const struct owner_message *message) {
    if (message->kind == MESSAGE_PREVIEW)
        return on_preview(owners, partition, member, message);
    on_previewed(owners, partition, member, message);
    return RD_OK;
}

/* NULL: there is none. */
static struct key_change *find_change(const struct following *following,
                                      const struct key_change *wanted) {
    for (struct entry *preview = following->previews; preview != NULL; preview = preview->next)
        for (uint32_t i = 0; preview->index == wanted->preview && i < preview->count; i++)
            if (preview->changes[i].key == wanted->key && preview->changes[i].form == FORM_DELTA)
                return &preview->changes[i];
    return NULL;
}

/* Each change is exchanged for the one that names it, so both keep a reference to the key. */
bool previews_complete(struct partition *partition, struct entry *entry) {
    for (uint32_t i = 0; i < entry->count; i++) {
        const struct key_change named = entry->changes[i];
        if (named.form != FORM_PREVIEWED)
            continue;
        struct key_change *sent = find_change(&partition->following, &named);
        if (sent == NULL)
            return false;
        entry->changes[i] = *sent;
        entry->bytes += sent->delta->len;
        *sent = named;
    }
    return true;
}

/* False: it waits for rows or a job. The changes may have been made of entries that have arrived,
 * so these go first. */
static bool join_preview(struct owners *owners, struct partition *partition,
                         struct entry *preview) {
    const struct following *following = &partition->following;
    const enum pin_state state = entry_pin_state(preview);
    uint64_t whole = 0;
    if (following->arrived != NULL || state == PIN_LOADING ||
        (state == PIN_LOADED &&
         entry_resolve(&owners->keys, preview, following->leader, &whole) == RD_ELOADING))
        return false;
    for (uint32_t i = 0; i < preview->count; i++) /* one that has failed begins anew in its entry */
        preview->changes[i].join = (struct replica_join){0};
    struct owner_message answer =
        partition_message(partition, MESSAGE_PREVIEWED, following->promised);
    answer.preview.serial = preview->index;
    outbox_send(&owners->outbox, following->leader, &answer);
    preview->stored_us = owners_now_us(owners);
    return true;
}

/* True if its entry has come, or is not going to. */
static bool is_spent(const struct owners *owners, const struct entry *preview) {
    const uint64_t joined_us = preview->stored_us;
    return preview->count == 0 || preview->changes[0].form == FORM_PREVIEWED ||
           (joined_us != 0 &&
            owners_now_us(owners) - joined_us >= core_timeout_us(owners->core, joined_us));
}

void previews_advance(struct owners *owners, struct partition *partition) {
    struct following *following = &partition->following;
    bool goes_on = true;
    for (struct entry *preview = following->previews, *next; preview != NULL; preview = next) {
        next = preview->next;
        if (is_spent(owners, preview)) {
            DL_DELETE(following->previews, preview);
            entry_free(&owners->keys, preview);
        } else if (goes_on && preview->stored_us == 0) {
            goes_on = join_preview(owners, partition, preview);
        }
    }
}
