/* Partitions, and the lists in which they wait. See state.h. */
#include "replication/owner/common/state.h"

#include <stdio.h>
#include <stdlib.h>

#define LEAVES_AT_ONCE 256

static enum rd_err add_vote(struct owners *owners, struct partition *partition) {
    struct vote *vote = calloc(1, sizeof(*vote));
    char name[sizeof("vote.4294967295")];
    if (vote == NULL)
        return RD_ENOMEM;
    vote->database = partition_database(&owners->core->conf, partition->number);
    const int len = snprintf(name, sizeof(name), "vote.%u", vote->database);
    if (blob_new(name, (size_t)len, &vote->name) != RD_OK) {
        free(vote);
        return RD_ENOMEM;
    }
    vote->partition = partition;
    owners->liveness.rosters[vote->database] = &vote->roster.decided;
    vote->next = owners->votes.all;
    owners->votes.all = partition->vote = vote;
    owners->votes.count++;
    return RD_OK;
}

struct partition *partition_open(struct owners *owners, uint16_t number) {
    struct partition *partition = owners->partitions[number];
    if (partition != NULL)
        return partition;
    partition = calloc(1, sizeof(*partition));
    if (partition == NULL)
        return NULL;
    partition->number = number;
    partition->following.leader = MEMBER_NONE;
    if (partition_is_strict(&owners->core->conf, number) && add_vote(owners, partition) != RD_OK) {
        free(partition);
        return NULL;
    }
    owners->partitions[number] = partition;
    return partition;
}

void partition_make_due(struct owners *owners, struct partition *partition) {
    if (partition->is_due)
        return;
    partition->is_due = true;
    partition->next_due = NULL;
    if (owners->due == NULL)
        owners->due = partition;
    else
        owners->last_due->next_due = partition;
    owners->last_due = partition;
    if (partition->is_awaited)
        return;
    partition->is_awaited = partition->is_new = true;
    partition->next_awaited = owners->awaited;
    owners->awaited = partition;
    owners->tick_us = least(owners->tick_us, owners_now_us(owners) + OWNERS_TICK_US);
}

void partition_make_untidy(struct owners *owners, struct partition *partition) {
    if (partition->is_untidy)
        return;
    partition->is_untidy = true;
    partition->next_untidy = owners->untidy;
    owners->untidy = partition;
    owners->sweep_us = least(owners->sweep_us, owners_now_us(owners) + OWNERS_SWEEP_US);
}

bool partition_has_log(const struct owners *owners, const struct homes *homes) {
    return !owners->core->conf.has_no_owners || homes->is_strict ||
           (homes->count == 1 && homes->members[0] == MEMBER_SELF);
}

uint64_t partition_hash(const struct owners *owners, uint16_t number) {
    const struct store_view *view = &owners->core->view;
    const struct node_conf *conf = &owners->core->conf;
    const bool is_strict = partition_is_strict(conf, number);
    uint64_t leaves[LEAVES_AT_ONCE];
    uint64_t hash = 0;
    if (view->leaves == NULL || view->leaves_per_slot > LEAVES_AT_ONCE)
        return 0;
    const uint32_t first = is_strict ? strictness_slot(partition_database(conf, number))
                                     : slot_first(number, conf->partitions);
    const uint32_t end = first + (is_strict ? 1 : SLOT_COUNT / conf->partitions);
    const uint32_t step = LEAVES_AT_ONCE / view->leaves_per_slot;
    for (uint32_t slot = first; slot < end; slot += step) {
        if (end - slot > step && view->next_leafy != NULL)
            slot = view->next_leafy(view->arg, (uint16_t)slot, (uint16_t)(end - 1));
        const uint32_t count = (uint32_t)least(step, end - slot);
        if (count > 0)
            view->leaves(view->arg, (uint16_t)slot, (uint16_t)(slot + count - 1), leaves);
        for (uint32_t i = 0; i < count * view->leaves_per_slot; i++)
            hash += leaves[i];
    }
    return hash | 1;
}
