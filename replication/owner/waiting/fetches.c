/* Rows that followers read ahead of an entry. See fetches.h, and owners.h for the terms. */
#include "replication/owner/waiting/fetches.h"

#include <stdlib.h>

#include <utlist.h>

/* Beyond these limits a follower loads a row only when its entry arrives. */
#define MOST_KEYS 256      /* of one command */
#define MOST_FETCHES 16384 /* of a node */

/* For so long an owner believes that a row is being read, and a follower keeps one that has
 * come. */
#define VALID_US (4 * (uint64_t)OWNERS_TICK_US)

/* A read is slow if it is found unfinished in so many ticks. Its disk then counts as slow for so
 * long (rule 3). */
#define SLOW_READ_TICKS 3
#define SLOW_DISK_US 30000000

struct fetch {
    struct fetch *prev, *next;
    struct working_key *key; /* a reference */
    struct object delta;     /* owned: of a dry run, whose nodes are to be read; or empty */
    uint32_t ticks;          /* in which it has waited for the disk */
    uint64_t until_us;       /* a dry run is given up then, and one that is loaded released */
};

/* ---- at the owner ---------------------------------------------------------------------------- */

void fetches_pack_names(struct packer *packer, const struct owner_command *command) {
    for (uint32_t i = 0; i < least(command->running.key_count, MOST_KEYS); i++)
        pack_bytes(packer, working_key_name(command->running.keys[i]));
}

static void note_loading(const struct owners *owners, struct working_key *key, uint32_t ranks) {
    if (key->loading_until_us <= owners_now_us(owners))
        key->loading_ranks = 0;
    key->loading_ranks |= (uint16_t)ranks;
    key->loading_until_us = owners_now_us(owners) + VALID_US;
}

enum rd_err fetches_on_rows(struct owners *owners, struct partition *partition, uint16_t member,
                            const struct owner_message *message) {
    const uint16_t bit = (uint16_t)(1U << homes_rank(&partition->term->homes, member));
    struct unpacker unpacker = {.bytes = message->payload};
    while (unpack_has_more(&unpacker)) {
        const struct resp_slice name = unpack_bytes(&unpacker);
        struct working_key *key =
            unpacker.has_failed ? NULL : working_set_find(&owners->keys, name, false);
        if (key != NULL && message->rows.are_loaded != 0)
            key->loading_ranks &= (uint16_t)~bit;
        else if (key != NULL)
            note_loading(owners, key, bit);
    }
    if (message->rows.is_slow != 0)
        owners->slow_reads_until_us[member] = owners_now_us(owners) + SLOW_DISK_US;
    if (message->rows.are_loaded != 0 && partition->queue.first != NULL)
        partition_make_due(owners, partition);
    return unpacker.has_failed ? RD_EPROTO : RD_OK;
}

uint32_t fetches_stuck_ranks(const struct owners *owners, const struct partition *partition) {
    const struct term *term = partition->term;
    uint32_t ranks = 0;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const struct follower *follower = &term->followers[rank];
        if (follower->is_enrolled && follower->accepted < partition->log.commit &&
            owners_now_us(owners) - follower->progress_us >= OWNERS_TICK_US &&
            owners_now_us(owners) - follower->progress_us - OWNERS_TICK_US >=
                liveness_distance_us(&owners->liveness, term->homes.members[rank]))
            ranks |= UINT32_C(1) << rank;
    }
    return ranks;
}

/* The followers with slow disks, unless the batch can do without them (rule 3). */
static uint32_t find_slow_ranks(const struct command_batch *batch) {
    const struct owners *owners = batch->owners;
    const struct term *term = batch->term;
    uint32_t slow = 0;
    for (uint8_t rank = 0; rank < term->homes.count; rank++)
        if (term->followers[rank].is_enrolled &&
            owners->slow_reads_until_us[term->homes.members[rank]] > owners_now_us(owners))
            slow |= UINT32_C(1) << rank;
    if (slow == 0)
        return 0;
    const int quick = term_count_enrolled(term) -
                      __builtin_popcount(slow | fetches_stuck_ranks(owners, batch->partition));
    return quick < (int)most(term->homes.majority, batch->w) ? slow : 0;
}

/* `count`: how many changes of the entry are deltas. */
static void send_dry_run(const struct command_batch *batch, uint8_t rank, const struct entry *entry,
                         uint32_t count) {
    struct owners *owners = batch->owners;
    const struct owner_message message =
        partition_message(batch->partition, MESSAGE_DRY_RUN, batch->term->epoch);
    struct packer *packer =
        outbox_open(&owners->outbox, batch->term->homes.members[rank], &message);
    pack_bytes(packer, (struct resp_slice){0}); /* no sessions */
    pack_number(packer, count);
    for (const struct key_change *at = entry->changes; at < entry->changes + entry->count; at++) {
        if (at->form != FORM_DELTA)
            continue;
        key_change_pack(packer, at, FORM_DELTA, 0);
        note_loading(owners, at->key, UINT32_C(1) << rank);
    }
    outbox_close(&owners->outbox);
}

/* A background job costs too much to run twice, and has previews instead (preview.h). */
bool fetches_send_dry_run(const struct command_batch *batch, const struct entry *entry) {
    const struct owner_command *leader = batch_leader(batch);
    if (batch->term == NULL || !batch->term->is_shared || leader->running.had_dry_run ||
        leader->running.job != NULL || command_converts(leader))
        return false;
    const uint32_t ranks = find_slow_ranks(batch);
    uint32_t count = 0;
    for (uint32_t i = 0; ranks != 0 && i < entry->count; i++)
        count += entry->changes[i].form == FORM_DELTA;
    if (count == 0)
        return false;
    for (uint8_t rank = 0; rank < batch->term->homes.count; rank++)
        if ((ranks >> rank & 1) != 0)
            send_dry_run(batch, rank, entry, count);
    for (uint32_t i = 0; i < batch->count; i++)
        batch->commands[i]->running.had_dry_run |= !batch->commands[i]->running.is_skipped;
    return true;
}

/* ---- at a follower --------------------------------------------------------------------------- */

/* Sends the owner a ROWS with the keys from `first` to the end of its list. */
static void tell(struct owners *owners, const struct partition *partition,
                 const struct fetch *first, bool are_loaded) {
    const struct following *following = &partition->following;
    const bool is_slow = !are_loaded && (following->reading_ticks >= SLOW_READ_TICKS ||
                                         (first != NULL && first->ticks >= SLOW_READ_TICKS));
    if ((first == NULL && !is_slow) || following->leader == MEMBER_NONE)
        return;
    struct owner_message message = partition_message(partition, MESSAGE_ROWS, following->promised);
    message.rows.are_loaded = are_loaded;
    message.rows.is_slow = is_slow;
    struct packer *packer = outbox_open(&owners->outbox, following->leader, &message);
    for (const struct fetch *at = first; at != NULL; at = at->next)
        pack_bytes(packer, working_key_name(at->key));
    outbox_close(&owners->outbox);
}

/* Keeps a loaded row pinned until its entry is likely to have come: a parked command is retried in
 * the next tick, and the entry takes another round trip. */
static void keep(const struct owners *owners, struct partition *partition, struct fetch *fetch) {
    fetch->until_us = owners_now_us(owners) + VALID_US +
                      2 * liveness_distance_us(&owners->liveness, partition->following.leader);
    DL_APPEND(partition->loaded, fetch);
}

/* Keys whose rows are looked for together. */
struct wanted {
    struct owners *owners;
    struct partition *partition;
    struct fetch *first; /* of those that have been added to `loading`; or NULL */
    size_t count;
    struct row_name rows[ROWS_PREFETCHED];
};

/* Returns one that is in no list yet; NULL without room. */
static struct fetch *new_fetch(struct owners *owners, struct row_name row) {
    struct fetch *fetch = owners->fetch_count < MOST_FETCHES ? calloc(1, sizeof(*fetch)) : NULL;
    if (fetch == NULL)
        return NULL;
    fetch->key = working_set_acquire(&owners->keys, row.key, NULL, row.slot, false);
    if (fetch->key == NULL) {
        free(fetch);
        return NULL;
    }
    owners->fetch_count++;
    return fetch;
}

static void begin_fetch(struct wanted *wanted, struct row_name row) {
    struct owners *owners = wanted->owners;
    struct partition *partition = wanted->partition;
    struct fetch *fetch = new_fetch(owners, row);
    if (fetch == NULL)
        return;
    partition_make_due(owners, partition);
    if (replica_pin_state(fetch->key->row) != PIN_LOADING) {
        keep(owners, partition, fetch);
        return;
    }
    DL_APPEND(partition->loading, fetch);
    wanted->first = wanted->first != NULL ? wanted->first : fetch;
}

static void look_for_rows(struct wanted *wanted) {
    const struct store_view *view = &wanted->owners->core->view;
    working_set_expect(&wanted->owners->keys, wanted->rows, wanted->count);
    for (size_t i = 0; i < wanted->count; i++) {
        const struct row_name row = wanted->rows[i];
        struct peeked_row peeked;
        if (view->peek == NULL || !view->peek(view->arg, row.slot, row.key, &peeked))
            begin_fetch(wanted, row);
    }
    wanted->count = 0;
}

static void begin_wanting(struct wanted *wanted, struct owners *owners,
                          struct partition *partition) {
    wanted->owners = owners;
    wanted->partition = partition;
    wanted->first = NULL;
    wanted->count = 0;
}

static void want(struct wanted *wanted, uint16_t slot, struct resp_slice name) {
    wanted->rows[wanted->count++] = (struct row_name){slot, name};
    if (wanted->count == ROWS_PREFETCHED)
        look_for_rows(wanted);
}

static void end_wanting(struct wanted *wanted) {
    look_for_rows(wanted);
    tell(wanted->owners, wanted->partition, wanted->first, false);
}

enum rd_err fetches_begin_for_names(struct owners *owners, struct partition *partition,
                                    struct resp_slice names) {
    struct unpacker unpacker = {.bytes = names};
    struct wanted wanted;
    begin_wanting(&wanted, owners, partition);
    while (unpack_has_more(&unpacker)) {
        const struct resp_slice name = unpack_bytes(&unpacker);
        if (unpacker.has_failed)
            return RD_EPROTO;
        const uint16_t slot = slot_of_key(owners->core->conf.partitioner, name.data, name.len);
        if (partition_unless_strict(&owners->keys.map, name, slot) != partition->number)
            return RD_EPROTO;
        want(&wanted, slot, name);
    }
    end_wanting(&wanted);
    return RD_OK;
}

void fetches_begin_for_sent(struct owners *owners, struct partition *partition,
                            const struct owner_command *first) {
    struct wanted wanted;
    begin_wanting(&wanted, owners, partition);
    for (const struct owner_command *command = first; command != NULL;
         command = command->sending.next) {
        struct resp_slice name = {command->key->bytes, command->key->len};
        size_t at = 0;
        if (!command_may_write(command) || command->parked_id != 0)
            continue;
        want(&wanted, command->slot, name);
        for (uint32_t count = 1;
             command->task == TASK_COMPUTE && at < buf_len(&command->others) && count < MOST_KEYS &&
             client_reply_take_key(&command->others, &at, &name) == RD_OK;
             count++)
            want(&wanted, slot_of_key(owners->core->conf.partitioner, name.data, name.len), name);
    }
    end_wanting(&wanted);
}

enum rd_err fetches_on_dry_run(struct owners *owners, struct partition *partition, uint16_t member,
                               const struct owner_message *message) {
    struct entry *entry = NULL;
    if (partition->following.leader != member ||
        !partition_follows(owners, partition, message->epoch))
        return RD_OK;
    const enum rd_err err =
        entry_unpack(&owners->keys, partition->number, message->payload, &entry);
    if (err != RD_OK)
        return err == RD_EPROTO ? err : RD_OK;
    for (struct key_change *at = entry->changes; at < entry->changes + entry->count; at++) {
        struct fetch *fetch =
            new_fetch(owners, (struct row_name){at->slot, working_key_name(at->key)});
        if (fetch == NULL)
            break;
        fetch->until_us = owners_now_us(owners) + owners_timeout_us(owners);
        fetch->delta = at->sent;
        at->sent = (struct object){0};
        DL_APPEND(partition->loading, fetch);
    }
    entry_free(&owners->keys, entry);
    partition_make_due(owners, partition);
    return RD_OK;
}

/* Merges the delta of a dry run, to load its tree nodes (rule 2). True while it has to wait.
 * Earlier entries go first, and errors are left to the real entry. */
static bool awaits_nodes(const struct owners *owners, const struct partition *partition,
                         const struct fetch *fetch) {
    struct working_key *key = fetch->key;
    struct replica_join join = {.takes_what_fits = true, .is_in_step = true};
    struct replica_joined joined;
    if (fetch->delta.collection == NULL || fetch->until_us <= owners_now_us(owners) ||
        replica_pin_state(key->row) != PIN_LOADED)
        return false;
    if (partition->following.arrived != NULL || key->overlay != NULL)
        return true;
    const enum rd_err err = replica_join(owners->co->replica, key->row, replica_held(key->row),
                                         &fetch->delta, &join, &joined);
    if (err == RD_OK)
        object_free(&joined.object);
    return replica_lacks_nodes(err) && working_key_await(&owners->keys, key) == RD_OK;
}

void fetches_advance(struct owners *owners, struct partition *partition) {
    const struct fetch *first = NULL;
    for (struct fetch *fetch = partition->loading, *next; fetch != NULL; fetch = next) {
        next = fetch->next;
        if (replica_pin_state(fetch->key->row) == PIN_LOADING ||
            awaits_nodes(owners, partition, fetch))
            continue;
        DL_DELETE(partition->loading, fetch);
        keep(owners, partition, fetch);
        first = first != NULL ? first : fetch;
    }
    tell(owners, partition, first, true);
}

static void release_first(struct owners *owners, struct fetch **list) {
    struct fetch *fetch = *list;
    DL_DELETE(*list, fetch);
    object_free(&fetch->delta);
    working_set_release(&owners->keys, fetch->key);
    free(fetch);
    owners->fetch_count--;
}

static bool reads_nodes(const struct entry *entry) {
    for (uint32_t i = 0; entry != NULL && i < entry->count; i++)
        if (replica_awaits_nodes(entry->changes[i].key->row))
            return true;
    return false;
}

void fetches_tick(struct owners *owners, struct partition *partition) {
    struct following *following = &partition->following;
    const bool is_reading = partition_is_shared(&owners->core->conf, partition->number) &&
                            reads_nodes(following->arrived);
    following->reading_ticks = is_reading ? following->reading_ticks + 1 : 0;
    if (partition->loading != NULL)
        partition->loading->ticks += replica_pin_state(partition->loading->key->row) == PIN_LOADING;
    tell(owners, partition, partition->loading, false);
    while (partition->loaded != NULL && partition->loaded->until_us <= owners_now_us(owners))
        release_first(owners, &partition->loaded);
}

void fetches_free(struct owners *owners, struct partition *partition) {
    while (partition->loading != NULL)
        release_first(owners, &partition->loading);
    while (partition->loaded != NULL)
        release_first(owners, &partition->loaded);
}
