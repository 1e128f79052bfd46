/* Comparing all slots of a shared log. See slot_check.h, and owners.h for the terms. */
#include "replication/owner/log/slot_check.h"

#include <stdlib.h>
#include <string.h>

#include "replication/owner/waiting/comparison.h"
#include "replication/version/bytes.h"

/* Between two questions, for each slot that differs: a follower that is far behind costs little. */
#define PAUSE_PER_SLOT_US 50

/* Of one question. A longer answer would count as a large value, and extend all deadlines. */
#define MOST_SLOTS (EXTENSION_LEAST_BYTES / 2 / sizeof(uint64_t))

struct slot_check {
    uint8_t rank;
    uint64_t since_us; /* the follower's, when the check began */
    uint64_t serial;   /* of the open question; 0: there is none */
    uint64_t ask_us;   /* when the next one is due */
    size_t count;
    uint8_t slots[][2]; /* that have not been found equal, as in struct hash_question */
};

/* NULL without memory. */
static struct slot_check *begin(const struct owners *owners, const struct term *term,
                                uint8_t rank) {
    size_t count = 0;
    for (uint16_t slot = 0; slot < SLOT_COUNT; slot++)
        count += partition_of_slot(&owners->keys.map, slot) == term->homes.number;
    struct slot_check *check = malloc(sizeof(*check) + count * sizeof(*check->slots));
    if (check == NULL)
        return NULL;
    *check = (struct slot_check){.rank = rank, .since_us = term->followers[rank].since_us};
    for (uint16_t slot = 0; slot < SLOT_COUNT; slot++) {
        if (partition_of_slot(&owners->keys.map, slot) != term->homes.number)
            continue;
        check->slots[check->count][0] = (uint8_t)slot;
        check->slots[check->count++][1] = (uint8_t)(slot >> 8);
    }
    return check;
}

/* A question is about so many slots from the end of the list. */
static size_t count_asked(const struct slot_check *check) {
    return least(check->count, MOST_SLOTS);
}

bool slot_check_advance(struct owners *owners, const struct partition *partition, uint8_t rank) {
    struct term *term = partition->term;
    struct slot_check *check = term->slot_check;
    if (check == NULL || check->rank != rank || check->since_us != term->followers[rank].since_us) {
        free(check);
        check = term->slot_check = begin(owners, term, rank);
    }
    if (check == NULL || check->count == 0 || owners_now_us(owners) < check->ask_us)
        return check != NULL && check->count == 0;
    const size_t asked = count_asked(check);
    check->serial = ++owners->serial;
    check->ask_us = owners_now_us(owners) + OWNERS_TICK_US + asked * PAUSE_PER_SLOT_US +
                    2 * liveness_distance_us(&owners->liveness, term->homes.members[rank]);
    const struct hash_question question = {
        .serial = check->serial,
        .slots = {check->slots[check->count - asked], asked * sizeof(*check->slots)}};
    comparison_send(owners, partition, rank, &question);
    return false;
}

bool slot_check_on_hash(const struct owners *owners, const struct term *term, uint8_t rank,
                        const struct owner_message *message) {
    struct slot_check *check = term->slot_check;
    if (check == NULL || check->rank != rank || check->serial != message->compare.serial ||
        message->payload.len != 8 * count_asked(check))
        return false;
    const size_t first = check->count - count_asked(check);
    size_t kept = first;
    for (size_t i = first; i < check->count; i++) {
        const uint16_t slot = (uint16_t)(check->slots[i][0] | check->slots[i][1] << 8);
        if (bytes_get_u64(message->payload.data + 8 * (i - first)) !=
            owners_slot_hash(owners, slot))
            memmove(check->slots[kept++], check->slots[i], sizeof(*check->slots));
    }
    check->ask_us -= (check->count - kept) * PAUSE_PER_SLOT_US;
    check->count = kept;
    check->serial = 0;
    return kept == 0;
}
