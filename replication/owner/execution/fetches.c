/* Rows that followers read ahead of an entry. See fetches.h. */
#include "replication/owner/execution/fetches.h"

#include <stdlib.h>

#include <utlist.h>

/* Of further keys a follower reads the rows when their entry comes. */
#define MOST_KEYS 256      /* of one command */
#define MOST_FETCHES 16384 /* of a node */

/* For so long an owner believes that a row is being read, and a follower keeps one that has
 * come. */
#define VALID_US (4 * (uint64_t)OWNERS_TICK_US)

struct fetch {
    struct fetch *prev, *next;
    struct working_key *key; /* a reference */
    uint64_t until_us;       /* of one that is loaded */
};

/* ---- at the owner ---------------------------------------------------------------------------- */

void fetches_pack_names(struct packer *packer, const struct command *command) {
    for (uint32_t i = 0; i < least(command->running.key_count, MOST_KEYS); i++)
        pack_bytes(packer, working_key_name(command->running.keys[i]));
}

enum rd_err fetches_on_rows(struct owners *owners, struct partition *partition, uint16_t member,
                            const struct owner_message *message) {
    const uint16_t bit = (uint16_t)(1U << homes_place(&partition->term->homes, member));
    struct unpacker unpacker = {.bytes = message->payload};
    while (unpack_has_more(&unpacker)) {
        const struct resp_slice name = unpack_bytes(&unpacker);
        struct working_key *key =
            unpacker.has_failed ? NULL : working_set_find(&owners->keys, name, false);
        if (key == NULL)
            continue;
        if (key->loading_until_us <= owners_now_us(owners))
            key->loading_places = 0;
        if (message->rows.are_loaded != 0) {
            key->loading_places &= (uint16_t)~bit;
        } else {
            key->loading_places |= bit;
            key->loading_until_us = owners_now_us(owners) + VALID_US;
        }
    }
    if (message->rows.are_loaded != 0 && partition->queue.first != NULL)
        partition_make_due(owners, partition);
    return unpacker.has_failed ? RD_EPROTO : RD_OK;
}

uint32_t fetches_stuck_places(const struct owners *owners, const struct partition *partition) {
    const struct term *term = partition->term;
    uint32_t places = 0;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const struct follower *follower = &term->followers[place];
        if (follower->is_enrolled && follower->accepted < partition->log.commit &&
            owners_now_us(owners) - follower->progress_us >= OWNERS_TICK_US &&
            owners_now_us(owners) - follower->progress_us - OWNERS_TICK_US >=
                liveness_distance_us(&owners->liveness, term->homes.members[place]))
            places |= UINT32_C(1) << place;
    }
    return places;
}

/* ---- at a follower --------------------------------------------------------------------------- */

/* Names the keys from `first` to the end of its list. */
static void tell(struct owners *owners, const struct partition *partition,
                 const struct fetch *first, bool are_loaded) {
    const struct following *following = &partition->following;
    if (first == NULL || following->leader == MEMBER_NONE)
        return;
    struct owner_message message = partition_message(partition, MESSAGE_ROWS, following->promised);
    message.rows.are_loaded = are_loaded;
    struct packer *packer = outbox_open(&owners->outbox, following->leader, &message);
    for (const struct fetch *at = first; at != NULL; at = at->next)
        pack_bytes(packer, working_key_name(at->key));
    outbox_close(&owners->outbox);
}

/* A parked command is asked for in the next tick, and its entry comes a round trip later. */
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

static void begin_fetch(struct wanted *wanted, struct row_name row) {
    struct owners *owners = wanted->owners;
    struct partition *partition = wanted->partition;
    struct fetch *fetch = owners->fetch_count < MOST_FETCHES ? malloc(sizeof(*fetch)) : NULL;
    if (fetch == NULL)
        return;
    fetch->key = working_set_acquire(&owners->keys, row.key, NULL, row.slot, false);
    if (fetch->key == NULL) {
        free(fetch);
        return;
    }
    owners->fetch_count++;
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
                            const struct command *first) {
    struct wanted wanted;
    begin_wanting(&wanted, owners, partition);
    for (const struct command *command = first; command != NULL; command = command->sending.next) {
        struct resp_slice name = {command->key->bytes, command->key->len};
        size_t at = 0;
        if (!command_may_write(command) || command->parked_id != 0)
            continue;
        want(&wanted, command->slot, name);
        for (uint32_t count = 1;
             command->task == TASK_ORDER && at < buf_len(&command->others) && count < MOST_KEYS &&
             client_reply_take_key(&command->others, &at, &name) == RD_OK;
             count++)
            want(&wanted, slot_of_key(owners->core->conf.partitioner, name.data, name.len), name);
    }
    end_wanting(&wanted);
}

void fetches_advance(struct owners *owners, struct partition *partition) {
    const struct fetch *first = NULL;
    for (struct fetch *fetch = partition->loading, *next; fetch != NULL; fetch = next) {
        next = fetch->next;
        if (replica_pin_state(fetch->key->row) == PIN_LOADING)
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
    working_set_release(&owners->keys, fetch->key);
    free(fetch);
    owners->fetch_count--;
}

void fetches_tick(struct owners *owners, struct partition *partition) {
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
