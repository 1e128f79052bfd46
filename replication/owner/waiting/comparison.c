/* Hashes of rows, at the owner. See comparison.h, and owners.h for the terms. */
#include "replication/owner/waiting/comparison.h"

#include "replication/owner/waiting/fetches.h"
#include "replication/version/bytes.h"

#define MOST_QUESTIONS 2 /* about one command */

void comparison_check_acks(const struct owners *owners, struct term *term) {
    const uint64_t hash = partition_hash(owners, term->homes.number);
    for (uint8_t rank = 0; hash != 0 && rank < term->homes.count; rank++) {
        struct follower *follower = &term->followers[rank];
        if (follower->is_enrolled && follower->hash == hash) {
            follower->equal = follower->accepted;
            follower->equal_hash = hash;
        }
    }
}

void comparison_await_acks(const struct owners *owners, struct term *term) {
    const struct oplog *log = &owners->partitions[term->homes.number]->log;
    for (uint8_t rank = 0; log->last >= term->trust_index && rank < term->homes.count; rank++) {
        struct follower *follower = &term->followers[rank];
        if (follower->is_enrolled &&
            (follower->awaited_hash == 0 || follower->stored > follower->awaited_index)) {
            follower->awaited_hash = partition_hash(owners, term->homes.number);
            follower->awaited_index = log->stored;
        }
    }
}

void comparison_on_ack(const struct term *term, struct follower *follower) {
    if (follower->awaited_hash != 0 && follower->hash == follower->awaited_hash &&
        follower->accepted >= term->trust_index && follower->equal < term->trust_index) {
        follower->equal = term->trust_index;
        follower->equal_hash = follower->hash;
    }
}

/* ---- what is known of a command's slot ------------------------------------------------------- */

void comparison_begin(const struct term *term, struct owner_command *command) {
    struct confirmation *known = &command->running.confirmation;
    known->since = command->running.serial;
    known->other_hash = command->hash;
    for (uint8_t rank = 0; command->hash != 0 && rank < term->homes.count; rank++)
        known->other |= (term->followers[rank].process == command->sender) << rank;
}

/* Notes that the followers in `ranks` have `hash`. The owner never loses a write, so it also has
 * all of theirs if that matches its hash at the time of the question. */
static void note_hash(struct confirmation *known, uint16_t ranks, uint64_t hash, uint64_t own) {
    if (hash == own) {
        known->same = (known->same_hash == own ? known->same : 0) | ranks;
        known->same_hash = own;
    }
    if (hash == own || hash == known->asked_hash) {
        known->covered |= ranks;
        known->differing &= ~ranks;
        known->other &= ~ranks;
    } else {
        known->other = (known->other_hash == hash ? known->other : 0) | ranks;
        known->other_hash = hash;
    }
}

/* Returns the hash of the slot. */
static uint64_t update(const struct owners *owners, const struct term *term,
                       struct owner_command *command) {
    struct confirmation *known = &command->running.confirmation;
    const uint64_t since = most(command->running.serial, term->trust_serial);
    const uint64_t own = owners_slot_hash(owners, command->slot);
    if (known->since < since)
        *known = (struct confirmation){.since = since};
    if (known->other != 0)
        note_hash(known, known->other, known->other_hash, own);
    return own;
}

uint32_t comparison_update(const struct owners *owners, const struct term *term,
                           struct owner_command *command) {
    const uint64_t own = update(owners, term, command);
    return command->running.confirmation.same_hash == own ? command->running.confirmation.same : 0;
}

uint8_t comparison_count_confirming(const struct owners *owners, const struct term *term,
                                    struct owner_command *command) {
    const uint32_t same = comparison_update(owners, term, command);
    uint8_t count = 1;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const struct follower *follower = &term->followers[rank];
        count += follower->is_enrolled &&
                 ((same >> rank & 1) != 0 ||
                  (follower->equal >= command->running.index &&
                   follower->equal_hash == partition_hash(owners, term->homes.number)));
    }
    return count;
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* True if a COMPARE is due for the command: the first, or a second once the entries in flight are
 * stored. `stuck`: followers that are not going to store them soon. */
static bool wants_question(const struct partition *partition, const struct confirmation *known,
                           uint32_t stuck) {
    const struct oplog *log = &partition->log;
    if (known->questions == 0)
        return true;
    if (known->questions == MOST_QUESTIONS || known->differing == 0 ||
        log->stored < log->last_change)
        return false;
    for (uint8_t rank = 0; rank < partition->term->homes.count; rank++)
        if (((known->differing & ~stuck) >> rank & 1) != 0 &&
            partition->term->followers[rank].stored < log->last_change)
            return false;
    return true;
}

/* True if the COMPARE should name the keys, for followers to load (fetches.h). A follower that has
 * sent the command does so by itself, which is mostly enough. */
static bool wants_fetch(const struct owners *owners, const struct term *term,
                        const struct owner_command *command, uint32_t stuck) {
    const struct confirmation *known = &command->running.confirmation;
    const uint32_t ready = known->covered & ~stuck & ~fetches_loading_ranks(owners, command);
    return command_may_write(command) &&
           1 + __builtin_popcount(ready) < (int)most(term->homes.majority, command->w);
}

void comparison_send(struct owners *owners, const struct partition *partition, uint8_t rank,
                     const struct hash_question *question) {
    const struct term *term = partition->term;
    struct owner_message message = partition_message(partition, MESSAGE_COMPARE, term->epoch);
    message.compare.serial = question->serial;
    struct packer *packer = outbox_open(&owners->outbox, term->homes.members[rank], &message);
    pack_bytes(packer, question->slots);
    pack_bytes(packer, question->names);
    outbox_close(&owners->outbox);
    liveness_note_asked(&owners->liveness, term->homes.members[rank]);
}

/* Without memory nobody is asked, as if the message were lost. */
static void ask(struct owners *owners, const struct partition *partition,
                struct owner_command *first, uint32_t stuck) {
    const struct term *term = partition->term;
    const uint64_t serial = ++owners->serial;
    struct buf slots = {0}, names = {0};
    struct packer packer = {.out = &names};
    uint32_t last = SLOT_COUNT;
    for (struct owner_command *command = first; command != NULL; command = command->running.next) {
        struct confirmation *known = &command->running.confirmation;
        const uint8_t slot[] = {(uint8_t)command->slot, (uint8_t)(command->slot >> 8)};
        if (!wants_question(partition, known, stuck))
            continue;
        packer.has_failed |= command->slot != last && buf_append(&slots, slot, 2) != RD_OK;
        last = command->slot;
        known->asked_hash = update(owners, term, command);
        if (term->is_shared && known->questions == 0 && wants_fetch(owners, term, command, stuck))
            fetches_pack_names(&packer, command);
        known->question = serial;
        known->asked_us = owners_now_us(owners);
        known->at = (uint32_t)(buf_len(&slots) / 2 - 1);
        known->differing = 0;
        known->questions++;
    }
    const struct hash_question question = {serial, resp_slice_of(&slots), resp_slice_of(&names)};
    for (uint8_t rank = 0; !packer.has_failed && rank < term->homes.count; rank++)
        if (term->followers[rank].is_enrolled)
            comparison_send(owners, partition, rank, &question);
    buf_free(&slots);
    buf_free(&names);
}

enum comparison comparison_ask(struct owners *owners, const struct partition *partition,
                               struct owner_command *command) {
    const struct term *term = partition->term;
    const struct confirmation *known = &command->running.confirmation;
    uint64_t distance_us = 0;
    if (term->homes.is_strict || owners->core->view.sum_of_leaves == NULL)
        return COMPARISON_FAILS;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const uint16_t member = term->homes.members[rank];
        if (!term->followers[rank].is_enrolled)
            continue;
        if (!peers_reachable(owners->co->peers, member))
            return COMPARISON_FAILS;
        distance_us = most(distance_us, liveness_distance_us(&owners->liveness, member));
    }
    const uint32_t stuck = fetches_stuck_ranks(owners, partition);
    if (wants_question(partition, known, stuck) ||
        partition->queue.last->running.confirmation.questions == 0)
        ask(owners, partition, command, stuck);
    if (known->questions == MOST_QUESTIONS && known->differing != 0)
        return COMPARISON_DIFFERS;
    return owners_now_us(owners) - known->asked_us < OWNERS_TICK_US + distance_us
               ? COMPARISON_AWAITED
               : COMPARISON_FAILS;
}

static void take_answer(const struct owners *owners, struct owner_command *command, uint16_t bit,
                        struct resp_slice hashes) {
    struct confirmation *known = &command->running.confirmation;
    const bool follows = known->at < hashes.len / 8;
    if (!follows && known->questions == MOST_QUESTIONS) {
        known->asked_us = 0; /* an entry finds out why */
        return;
    }
    known->differing |= ~known->covered & bit; /* or it has yet to accept the first entry */
    if (follows)
        note_hash(known, bit, bytes_get_u64(hashes.data + 8 * (size_t)known->at),
                  owners_slot_hash(owners, command->slot));
}

void comparison_on_hash(struct owners *owners, struct partition *partition, uint8_t rank,
                        const struct owner_message *message) {
    const uint16_t bit = (uint16_t)(1U << rank);
    bool is_timed = false;
    for (struct owner_command *at = partition->queue.first; at != NULL; at = at->running.next) {
        if (at->running.confirmation.question == message->compare.serial) {
            if (!is_timed)
                peers_served_since(owners->co->peers, partition->term->homes.members[rank],
                                   at->running.confirmation.asked_us);
            is_timed = true;
            take_answer(owners, at, bit, message->payload);
            partition_make_due(owners, partition);
        }
    }
    for (struct owner_command *at = partition->term->parked; at != NULL; at = at->sending.next)
        if (at->running.confirmation.question == message->compare.serial)
            take_answer(owners, at, bit, message->payload);
}
