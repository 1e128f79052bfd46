/* Comparing all slots of a shared log. See slot_check.h. */
#include "replication/owner/log/slot_check.h"

#include <stdlib.h>
#include <string.h>

#include "replication/owner/execution/comparison.h"
#include "replication/version/bytes.h"

#define PAUSE_PER_SLOT_US                                                                          \
    50 /* between two questions, so a follower that is far behind costs little */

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

bool slot_check_advance(struct owners *owners, const struct partition *partition, uint8_t rank) {
    struct term *term = partition->term;
    struct slot_check *check = term->slot_check;
    if (check == NULL || check->rank != rank || check->since_us != term->followers[rank].since_us) {
        free(check);
        check = term->slot_check = begin(owners, term, rank);
    }
    if (check == NULL || check->count == 0 || owners_now_us(owners) < check->ask_us)
        return check != NULL && check->count == 0;
    check->serial = ++owners->serial;
    check->ask_us = owners_now_us(owners) + OWNERS_TICK_US + check->count * PAUSE_PER_SLOT_US +
                    2 * liveness_distance_us(&owners->liveness, term->homes.members[rank]);
    const struct hash_question question = {
        .serial = check->serial, .slots = {check->slots[0], check->count * sizeof(*check->slots)}};
    comparison_send(owners, partition, rank, &question);
    return false;
}

bool slot_check_on_hash(const struct owners *owners, const struct term *term, uint8_t rank,
                        const struct owner_message *message) {
    struct slot_check *check = term->slot_check;
    size_t kept = 0;
    if (check == NULL || check->rank != rank || check->serial != message->compare.serial ||
        message->payload.len != 8 * check->count)
        return false;
    for (size_t i = 0; i < check->count; i++) {
        const uint16_t slot = (uint16_t)(check->slots[i][0] | check->slots[i][1] << 8);
        if (bytes_get_u64(message->payload.data + 8 * i) != owners_slot_hash(owners, slot))
            memmove(check->slots[kept++], check->slots[i], sizeof(*check->slots));
    }
    check->count = kept;
    check->serial = 0;
    return kept == 0;
}
