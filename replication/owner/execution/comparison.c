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
            peers_protocol(owners->co->peers, term->homes.members[place]) < COMPARE_PROTOCOL)
            return false;
    return true;
}

static bool is_worth_waiting(const struct owners *owners, const struct term *term,
                             uint64_t serial) {
    uint64_t distance_us = 0;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const struct follower *follower = &term->followers[place];
        if (!follower->is_enrolled || follower->equal_serial >= serial)
            continue;
        if (follower->answered_serial >= serial)
            return false;
        distance_us =
            most(distance_us, liveness_distance_us(&owners->liveness, term->homes.members[place]));
    }
    return owners_now_us(owners) - term->asked_us < OWNERS_TICK_US + distance_us;
}

bool comparison_ask(struct owners *owners, const struct partition *partition, uint64_t serial) {
    struct term *term = partition->term;
    if (term->asked_serial >= serial)
        return is_worth_waiting(owners, term, serial);
    if (!can_ask(owners, term))
        return false;
    struct owner_message question = partition_message(partition, MESSAGE_COMPARE, term->epoch);
    question.compare.serial = term->asked_serial = ++owners->serial;
    term->asked_us = owners_now_us(owners);
    for (uint8_t place = 0; place < term->homes.count; place++) {
        if (term->followers[place].is_enrolled) {
            outbox_send(&owners->outbox, term->homes.members[place], &question);
            liveness_note_asked(&owners->liveness, term->homes.members[place]);
        }
    }
    return true;
}

void comparison_on_hash(struct owners *owners, struct partition *partition, uint16_t member,
                        const struct owner_message *message) {
    struct term *term = partition->term;
    const uint8_t place = homes_place(&term->homes, member);
    const uint64_t serial = message->compare.serial, hash = message->compare.hash;
    if (place == term->homes.count || serial > term->asked_serial)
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
    uint8_t count = 1;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const struct follower *follower = &term->followers[place];
        count += follower->is_enrolled && follower->equal_hash == hash &&
                 (follower->equal >= command->running.index ||
                  follower->equal_serial >= command->running.serial);
    }
    return count;
}
