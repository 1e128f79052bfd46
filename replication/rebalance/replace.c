/* Who may take whose places, and when such a node has been filled. See replace.h. */
#include "replication/rebalance/replace.h"

#include <assert.h>
#include <stdio.h>

#include "base/text.h"
#include "replication/values/ring/database_name.h"

#define LOOK_US 250000

void replace_init(struct replace *replace, const struct cluster *cluster,
                  struct exchange *exchange) {
    *replace = (struct replace){
        .core = cluster->core,
        .members = cluster->members,
        .peers = cluster->peers,
        .placement = cluster->placement,
        .exchange = exchange,
        .birth = cluster->birth,
        .compared = {.birth = cluster->birth, .exchange = exchange},
        .hidden_moves = {.birth = cluster->birth, .placement = cluster->placement}};
}

/* ---- may it? --------------------------------------------------------------------------------------- */

static bool is_rebuilding(const struct replace *replace, uint16_t member) {
    return member_is_rebuilding(&replace->members->items[member]);
}

static bool is_here(const struct replace *replace, uint16_t member) {
    return member == MEMBER_SELF || peers_reachable(replace->peers, member);
}

/* A member other than `gone` that holds places and is being filled; MEMBER_NONE: there is none. */
static uint16_t being_filled(const struct replace *replace, uint16_t gone) {
    for (size_t i = 0; i < replace->placement->count; i++) {
        uint16_t member = replace->placement->to_member[i];
        if (member != gone && is_rebuilding(replace, member) &&
            !node_id_is_estate(&replace->members->items[member].id))
            return member;
    }
    return MEMBER_NONE;
}

/* So many synced homes have to be in reach of `count`. W, so that clients notice nothing, or all
 * others if W is all of them. Where nobody comes, enough to have all that was acknowledged will
 * do. */
static uint32_t least_homes(uint32_t w, uint32_t count, enum replace_for by) {
    assert(w >= 1 && w <= count);
    uint32_t all = count - w + 1;
    if (by == REPLACE_LOSING)
        return 0;
    if (by == REPLACE_FORCED)
        return 1;
    if (by != REPLACE_BY_NOBODY)
        return w < count || count == 1 ? w : count - 1;
    return all < count ? all : count - 1;
}

static size_t list_mates(const struct replace *replace, uint16_t partition, uint16_t member,
                         uint16_t *homes) {
    return RD_PLANTED(replace->core, REBUILT_FROM_FAR_HOMES)
               ? placement_homes(replace->placement, partition, homes)
               : hidden_moves_list_mates(replace->placement, partition, member, homes);
}

/* True if `member` is the only home of the partition in its region, and other regions have more.
 * Then it acknowledges writes by itself. */
static bool is_only_one_of_region(const struct replace *replace, uint16_t partition,
                                  uint16_t member) {
    uint16_t homes[PREFLIST_MAX_N];
    return placement_near_for(replace->placement, partition, member, homes) == 1 &&
           homes[0] == member && placement_homes(replace->placement, partition, homes) > 1;
}

const char *replace_why_alone(const struct replace *replace, uint16_t member) {
    for (uint32_t p = 0; p < replace->core->conf.partitions; p++) {
        uint16_t homes[PREFLIST_MAX_N];
        if (is_only_one_of_region(replace, (uint16_t)p, member))
            return "has its region's only replica of some keys";
        /* In a region with one replica W is 1 whatever the other regions have. */
        if (replace->core->conf.w == 1 &&
            placement_near(replace->placement, (uint16_t)p, homes) > 1 &&
            preflist_contains(homes, placement_homes(replace->placement, (uint16_t)p, homes),
                              member))
            return "acknowledges writes by itself (W=1)";
    }
    return NULL;
}

/* Counts the homes of a partition that would be left: synced, and in reach. False: it is no home. */
static bool count_kept(const struct replace *replace, uint32_t partition, uint16_t gone,
                       enum replace_for by, size_t *count, uint32_t *kept) {
    uint16_t homes[PREFLIST_MAX_N];
    *count = by < REPLACE_FORCED ? list_mates(replace, (uint16_t)partition, gone, homes)
                                 : placement_homes(replace->placement, (uint16_t)partition, homes);
    *kept = 0;
    for (size_t i = 0; i < *count; i++)
        *kept += homes[i] != gone && !is_rebuilding(replace, homes[i]) &&
                 is_here(replace, homes[i]) &&
                 !(by == REPLACE_BY_ITSELF && homes[i] != MEMBER_SELF &&
                   replace->peers->peers[homes[i]].old_copy);
    return preflist_contains(homes, *count, gone);
}

struct replace_loss replace_loss(const struct replace *replace, uint16_t gone) {
    const struct node_conf *conf = &replace->core->conf;
    struct replace_loss loss = {0};
    uint64_t own = 0, own_keys = 0;
    for (uint32_t p = 0; placement_is_known(replace->placement) && p < conf->partitions; p++) {
        size_t count;
        uint32_t kept;
        if (placement_is_home(replace->placement, (uint16_t)p)) {
            own++;
            own_keys += core_live_keys(replace->core, (uint16_t)p);
        }
        if (!count_kept(replace, p, gone, REPLACE_LOSING, &count, &kept) || kept > 0)
            continue;
        if (loss.partitions < REPLACE_LOSS_NAMED)
            loss.named[loss.partitions] = p;
        loss.partitions++;
    }
    loss.keys = own == 0 ? 0 : (uint32_t)((loss.partitions * own_keys + own / 2) / own);
    return loss;
}

/* Looks for a strict database of `gone` that would have no majority to elect other voters. Where
 * nobody has a vote, as after a restore, the replicas that are online will get one. */
static bool find_outvoted(const struct replace *replace, uint16_t gone, uint32_t *database,
                          struct vote_count *count) {
    const struct database_set *marked = &replace->core->strictness.marked;
    for (uint32_t at = database_set_next(marked, 0); at < DATABASE_MOST;
         at = database_set_next(marked, at + 1)) {
        uint16_t homes[PREFLIST_MAX_N];
        const uint16_t partition =
            slot_partition(strictness_slot(at), replace->core->conf.partitions);
        if (!preflist_contains(homes, placement_homes(replace->placement, partition, homes), gone))
            continue;
        *database = at;
        *count = owners_count_votes(replace->owners, at, gone);
        count->votes = count->has_voters ? count->votes : count->replicas;
        if (count->votes < count->needed)
            return true;
    }
    return false;
}

/* Looks for a partition of `gone` that would keep too few of them. */
static bool find_short(const struct replace *replace, uint16_t gone, enum replace_for by,
                       uint32_t *partition, uint32_t *kept, uint32_t *needed) {
    const struct node_conf *conf = &replace->core->conf;
    for (uint32_t p = 0; p < conf->partitions; p++) {
        size_t count;
        uint32_t here;
        if (!count_kept(replace, p, gone, by, &count, &here))
            continue;
        *needed = least_homes(replace_w(replace, count), (uint32_t)count, by);
        if (is_only_one_of_region(replace, (uint16_t)p, gone))
            *needed = (uint32_t)least(*needed, 1); /* no quorum of another region has counted it */
        *kept = here;
        *partition = p;
        if (here < *needed)
            return true;
    }
    return false;
}

bool replace_may(const struct replace *replace, uint16_t gone, enum replace_for by,
                 char reason[REPLACE_REASON_BYTES]) {
    const struct member *member = &replace->members->items[gone];
    uint32_t partition, kept, needed;
    char hex[NODE_ID_HEX + 1];
    text_hex(member->id.bytes, NODE_ID_BYTES, hex);
    reason[0] = 0;
    if (replace->birth->state != BIRTH_BORN || !placement_is_known(replace->placement) ||
        !certificate_has_holder(&replace->birth->certificate, &member->id)) {
        snprintf(reason, REPLACE_REASON_BYTES, "node %.8s has no partitions", hex);
        return false;
    }
    if (peers_reachable(replace->peers, gone)) {
        snprintf(reason, REPLACE_REASON_BYTES, "node %.8s itself is still connected", hex);
        return false;
    }
    if (by == REPLACE_BY_EMPTY && member->vnodes == 0 && member->came == 0) {
        snprintf(reason, REPLACE_REASON_BYTES,
                 "node %.8s had only begun to join: remove it, and let the new node join", hex);
        return false;
    }
    /* Nobody who was ever a member is forgotten. With one name too many no node could say any more who holds which place, not even after a restart. */
    if (replace->members->count >= REPLACE_MOST_NAMES) {
        snprintf(reason, REPLACE_REASON_BYTES, "the cluster's list of replaced members is full");
        return false;
    }
    /* A rebuild may be waiting for `gone`, so a removal cannot wait for the rebuild. */
    const bool is_rebuilt = by == REPLACE_BY_EMPTY || by == REPLACE_BY_ITSELF;
    uint16_t other = is_rebuilt ? being_filled(replace, gone) : MEMBER_NONE;
    if (other != MEMBER_NONE) {
        text_hex(replace->members->items[other].id.bytes, NODE_ID_BYTES, hex);
        snprintf(reason, REPLACE_REASON_BYTES,
                 "only one node can be rebuilt at a time, and node %.8s still is", hex);
        return false;
    }
    if (find_short(replace, gone, by, &partition, &kept, &needed)) {
        snprintf(reason, REPLACE_REASON_BYTES,
                 "without node %.8s partition %u has %u complete replicas online, %u are needed%s",
                 hex, partition, kept, needed,
                 by == REPLACE_BY_NOBODY && kept > 0 ? " (FORCE removes it nevertheless)" : "");
        return false;
    }
    const char *alone = by == REPLACE_BY_NOBODY ? replace_why_alone(replace, gone) : NULL;
    if (alone != NULL) {
        snprintf(reason, REPLACE_REASON_BYTES,
                 "node %.8s %s, so writes that it has not passed on would be lost. If it is gone "
                 "for good, add FORCE",
                 hex, alone);
        return false;
    }
    struct vote_count count;
    uint32_t database;
    if (by < REPLACE_FORCED && find_outvoted(replace, gone, &database, &count)) {
        snprintf(reason, REPLACE_REASON_BYTES,
                 "without node %.8s strict database %s has %u votes online, %u are needed. If the "
                 "node is off for good: DYNCLUSTER REMOVE %.8s FORCE",
                 hex, database_name(database).text, count.votes, count.needed, hex);
        return false;
    }
    return true;
}

/* ---- being filled ---------------------------------------------------------------------------------- */

/* True if what `member` has counts. One that is behind may still have more than this node. */
static bool is_source(const struct replace *replace, uint16_t member) {
    return member != MEMBER_SELF && !is_rebuilding(replace, member) &&
           !peers_is_vacant(replace->peers, member);
}

/* True if all sources of a partition have been asked to the end, or `needed` that lack nothing. */
static bool has_asked(struct replace *replace, uint16_t partition, const uint16_t *homes,
                      size_t count, size_t needed) {
    size_t open = 0, complete = 0;
    for (size_t i = 0; i < count; i++) {
        if (!is_source(replace, homes[i]))
            continue;
        if (compared_is_done(&replace->compared, partition, homes[i],
                             replace->stale_passes[homes[i]] + 1))
            complete += !replace->members->items[homes[i]].is_behind;
        else
            open++;
    }
    return open == 0 || complete >= needed;
}

/* True if the partition's homes are not those that it is to have. */
static bool is_to_move(const struct replace *replace, uint16_t partition, const uint16_t *homes,
                       size_t count) {
    uint16_t wanted[PREFLIST_MAX_N];
    for (size_t i = placement_wanted(replace->placement, partition, wanted); i > 0; i--)
        if (!preflist_contains(homes, count, wanted[i - 1]))
            return true;
    return false;
}

/* True if enough homes of each own partition have given all they have. */
static bool has_enough(struct replace *replace) {
    bool enough = true, is_moving = false;
    const struct node_conf *conf = &replace->core->conf;
    for (uint32_t p = 0; p < conf->partitions; p++) {
        uint16_t homes[PREFLIST_MAX_N];
        size_t count = placement_homes(replace->placement, (uint16_t)p, homes);
        if (!preflist_contains(homes, count, MEMBER_SELF))
            continue;
        is_moving |= is_to_move(replace, (uint16_t)p, homes, count);
        count = list_mates(replace, (uint16_t)p, MEMBER_SELF, homes);
        const size_t needed = is_only_one_of_region(replace, (uint16_t)p, MEMBER_SELF)
                                  ? count
                                  : count - replace_w(replace, count) + 1;
        /* goes on, so that all are asked at once */
        enough &= has_asked(replace, (uint16_t)p, homes, count, needed);
    }
    return hidden_moves_are_none(&replace->hidden_moves, is_moving) && enough;
}

bool replace_tick(struct replace *replace) {
    uint64_t now_us = replace->core->now.mono_us;
    bool waits = false;
    if (!member_is_filling(&replace->members->items[MEMBER_SELF]) || replace->next_us > now_us ||
        !placement_is_known(replace->placement))
        return false;
    if (replace->peers->outdated) /* it begins anew: what it was given was for other places */
        return false;
    replace->next_us = now_us + LOOK_US;
    for (size_t i = 0; i < replace->placement->count; i++) {
        uint16_t member = replace->placement->to_member[i];
        if (!is_source(replace, member) ||
            exchange_passes(replace->exchange, member) > replace->stale_passes[member] ||
            !is_here(replace, member) || placement_is_far(replace->placement, member))
            continue;
        waits |= !compared_prepare(&replace->compared, member) ||
                 exchange_ask(replace->exchange, member);
    }
    if (waits || !has_enough(replace)) {
        replace->sync = 0;
        return false;
    }
    return core_is_synced(replace->core, &replace->sync);
}

void replace_compare_anew(struct replace *replace) {
    replace->sync = 0;
    for (uint16_t i = 0; i < replace->members->count; i++)
        replace->stale_passes[i] = exchange_next_pass(replace->exchange, i) - 1;
}
