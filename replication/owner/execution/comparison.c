/* Hashes of rows, at the owner. See comparison.h. */
#include "replication/owner/execution/comparison.h"

void comparison_check_acks(const struct owners *owners, struct term *term) {
    const uint64_t hash = partition_hash(owners, term->homes.number);
    for (uint8_t place = 0; hash != 0 && place < term->homes.count; place++) {
        struct follower *follower = &term->followers[place];
        if (follower->is_enrolled && follower->hash == hash) {
            follower->equal = follower->accepted;
            follower->equal_hash = hash;
        }
    }
}

/* While changes are on their way the hashes differ, and their acknowledgements come anyway. */
static bool can_ask(const struct owners *owners, const struct term *term) {
    if (term->homes.is_strict || term->unreleased != NULL)
        return false;
    for (uint8_t place = 0; place < term->homes.count; place++)
        if (term->followers[place].is_enrolled &&
            !peers_reachable(owners->co->peers, term->homes.members[place]))
            return false;
    return true;
}

static bool has_senders_hash(const struct term *term, const struct command *command) {
    return command->hash != 0 && command->running.serial >= term->trust_serial;
}

uint64_t comparison_confirming_sender(const struct owners *owners, const struct term *term,
                                      const struct command *command) {
    return has_senders_hash(term, command) &&
                   command->hash == partition_hash(owners, term->homes.number)
               ? command->sender
               : 0;
}

static bool is_awaited(const struct follower *follower, uint64_t serial, uint64_t sender) {
    return follower->is_enrolled && follower->equal_serial < serial && follower->process != sender;
}

static bool is_worth_waiting(const struct owners *owners, const struct term *term, uint64_t serial,
                             uint64_t sender) {
    uint64_t distance_us = 0;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const struct follower *follower = &term->followers[place];
        if (!is_awaited(follower, serial, sender))
            continue;
        if (follower->answered_serial >= serial)
            return false;
        distance_us =
            most(distance_us, liveness_distance_us(&owners->liveness, term->homes.members[place]));
    }
    return owners_now_us(owners) - term->asked_us < OWNERS_TICK_US + distance_us;
}

bool comparison_ask(struct owners *owners, const struct partition *partition, uint64_t serial,
                    uint64_t sender) {
    struct term *term = partition->term;
    uint32_t places = 0;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const struct follower *follower = &term->followers[place];
        if (is_awaited(follower, serial, sender) && follower->asked_serial < serial)
            places |= UINT32_C(1) << place;
    }
    if (places == 0)
        return is_worth_waiting(owners, term, serial, sender);
    if (!can_ask(owners, term))
        return false;
    struct owner_message question = partition_message(partition, MESSAGE_COMPARE, term->epoch);
    question.compare.serial = ++owners->serial;
    term->asked_us = owners_now_us(owners);
    for (uint8_t place = 0; place < term->homes.count; place++) {
        if ((places >> place & 1) == 0)
            continue;
        term->followers[place].asked_serial = question.compare.serial;
        outbox_send(&owners->outbox, term->homes.members[place], &question);
        liveness_note_asked(&owners->liveness, term->homes.members[place]);
    }
    return true;
}

void comparison_on_hash(struct owners *owners, struct partition *partition, uint16_t member,
                        const struct owner_message *message) {
    struct term *term = partition->term;
    const uint8_t place = homes_place(&term->homes, member);
    const uint64_t serial = message->compare.serial, hash = message->compare.hash;
    if (place == term->homes.count || serial > term->followers[place].asked_serial)
        return;
    struct follower *follower = &term->followers[place];
    if (!follower->is_enrolled || serial <= follower->answered_serial ||
        follower->process != liveness_process(&owners->liveness, member))
        return;
    follower->answered_serial = serial;
    if (hash != 0 && hash == partition_hash(owners, partition->number)) {
        follower->equal_serial = serial;
        follower->equal_hash = hash;
    }
    if (partition->queue.first != NULL)
        partition_make_due(owners, partition);
}

uint8_t comparison_count_confirming(const struct owners *owners, const struct term *term,
                                    const struct command *command) {
    const uint64_t hash = partition_hash(owners, term->homes.number);
    const uint64_t sender =
        has_senders_hash(term, command) && command->hash == hash ? command->sender : 0;
    uint8_t count = 1;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const struct follower *follower = &term->followers[place];
        const bool has_answered = follower->equal >= command->running.index ||
                                  follower->equal_serial >= command->running.serial;
        count += follower->is_enrolled &&
                 (follower->process == sender || (has_answered && follower->equal_hash == hash));
    }
    return count;
}
