/* See huge_work.h, and owners.h for the terms. */
#include "replication/owner/common/huge_work.h"

#define RENEWAL_US (HUGE_WORK_US / 2) /* work is announced again when its end has moved so far */
#define SLOW_SHARE                                                                                 \
    4 /* of failure-timeout: a transfer that lasts so long is announced at any size */

static void tell_peers(struct owners *owners, uint16_t number, enum huge_scope scope,
                       uint64_t for_us) {
    const struct peers *peers = owners->co->peers;
    const struct owner_message message = {
        .kind = MESSAGE_HUGE, .partition = number, .huge = {.ms = for_us / 1000, .scope = scope}};
    for (uint16_t member = MEMBER_SELF + 1; member < peers->peer_count; member++) {
        if (peers_protocol(peers, member) != 0) {
            outbox_send(&owners->outbox, member, &message);
        }
    }
}

/* The usual signs of life of the partition are held up, so this counts as one of `member`. */
static void note_heard(const struct owners *owners, struct partition *partition, uint16_t member) {
    const uint64_t now_us = owners_now_us(owners);
    if (partition->route.sent != NULL && partition->route.via == member) {
        partition->route.heard_us = now_us;
    }
    if (partition->following.leader == member) {
        partition->following.heard_us = now_us;
    }
}

/* Restarts the timeouts of the partition's commands, and excuses its home replicas. */
static void allow_for(struct owners *owners, struct partition *partition, const struct homes *homes,
                      enum huge_scope scope, uint64_t for_us) {
    partition->route.busy_us = owners_now_us(owners);
    for (uint8_t rank = 0; scope == HUGE_TRANSFER && rank < homes->count; rank++) {
        liveness_excuse(&owners->liveness, homes->members[rank], for_us);
    }
}

uint64_t huge_work_of_log_us(const struct oplog *log) {
    uint64_t work_us = 0;
    for (const struct entry *entry = log->entries; entry != NULL; entry = entry->next) {
        work_us = most(work_us, huge_work_us(entry->count, entry->bytes));
    }
    return work_us;
}

bool huge_work_announce(struct owners *owners, struct partition *partition, enum huge_scope scope,
                        uint64_t work_us) {
    uint64_t *told_us =
        scope == HUGE_TRANSFER ? &partition->transfer_until_us : &partition->huge_until_us;
    const uint64_t now_us = owners_now_us(owners);
    const uint64_t for_us = least(work_us, EXTENSION_MOST_US);
    if (work_us < HUGE_WORK_US || now_us + for_us < *told_us + RENEWAL_US) {
        return false;
    }
    const bool is_news = *told_us < now_us + (for_us / 4);
    struct homes homes;
    homes_find(&owners->liveness, partition->number, &homes);
    *told_us = now_us + for_us;
    extension_allow(&owners->core->extension, now_us, for_us);
    allow_for(owners, partition, &homes, scope, for_us);
    tell_peers(owners, partition->number, scope, for_us);
    return is_news && owners->co->members->count > 1;
}

bool huge_work_has_owner(const struct owners *owners, const struct partition *partition) {
    return partition->term != NULL
               ? !partition->term->is_draining
               : owners_now_us(owners) - partition->following.heard_us < RENEWAL_US;
}

void huge_work_renew(struct owners *owners, struct partition *partition) {
    if (huge_work_has_owner(owners, partition)) {
        (void)huge_work_announce(owners, partition, HUGE_COMMAND,
                                 huge_work_of_log_us(&partition->log));
    }
}

void huge_work_announce_input(struct owners *owners, uint64_t work_us) {
    tell_peers(owners, 0, HUGE_INPUT, least(work_us, EXTENSION_MOST_US));
}

/* A slow transfer must be announced before its frame would count as late (watch_dated). */
void huge_work_on_moves(struct owners *owners, struct partition *partition,
                        const struct bulk_lane *lane) {
    const bool is_slow = owners_now_us(owners) - lane->since_us >=
                         owners->co->peers->failure.timeout_us / SLOW_SHARE;
    note_heard(owners, partition, lane->member);
    (void)huge_work_announce(owners, partition, HUGE_TRANSFER,
                             most(huge_work_us(0, lane->bytes), is_slow ? HUGE_WORK_US : 0));
}

void huge_work_on_message(struct owners *owners, uint16_t member,
                          const struct owner_message *message) {
    const uint64_t for_us = least(message->huge.ms, EXTENSION_MOST_US / 1000) * 1000;
    struct partition *partition = owners->partitions[message->partition];
    liveness_excuse(&owners->liveness, member, for_us);
    /* Any partition may need the silent nodes, if only to find its owner. */
    extension_allow(&owners->core->extension, owners_now_us(owners), for_us);
    if (message->huge.scope == HUGE_INPUT || partition == NULL) {
        return;
    }
    struct homes homes;
    homes_find(&owners->liveness, partition->number, &homes);
    note_heard(owners, partition, member);
    if (!homes_are_elsewhere(&owners->liveness, &homes, member) ||
        (partition->route.sent != NULL && partition->route.via == member)) {
        allow_for(owners, partition, &homes,
                  message->huge.scope == HUGE_TRANSFER ? HUGE_TRANSFER : HUGE_COMMAND, for_us);
    }
}
