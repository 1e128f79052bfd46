/* What a removed member leaves; see estate.h.
 *
 * The ids of estates are high: a node that was given the same places at the same time has them (successors.h). */
#include "replication/rebalance/estate.h"

#include <string.h>

struct node_id estate_of(const struct node_id *gone) {
    struct node_id id = *gone;
    memcpy(id.bytes, NODE_ID_ESTATE, sizeof(NODE_ID_ESTATE) - 1);
    return id;
}

bool estate_is(const struct members *members, uint16_t member) {
    return node_id_is_estate(&members->items[member].id);
}

uint16_t estate_left_by(const struct members *members, uint16_t member) {
    for (uint16_t i = 0; estate_is(members, member) && i < members->count; i++) {
        struct node_id estate = estate_of(&members->items[i].id);
        if (i != member && node_id_compare(&estate, &members->items[member].id) == 0)
            return i;
    }
    return MEMBER_NONE;
}

uint16_t estate_heir(const struct members *members, const uint16_t *homes, size_t count) {
    for (size_t i = 0; i < count; i++)
        if (!estate_is(members, homes[i]))
            return homes[i];
    return MEMBER_NONE;
}

/* True if this node has compared with `member` to the end since that knew who is gone: in an exchange that began later. */
static bool has_passed(struct estates *estates, uint16_t partition, uint16_t member,
                       uint64_t *wanted) {
    if (*wanted == 0 && peers_is_aware(estates->replace->peers, member))
        *wanted = exchange_next_pass(estates->replace->exchange, member);
    return *wanted != 0 &&
           compared_is_done(&estates->replace->compared, partition, member, *wanted);
}

static bool has_compared(struct estates *estates, uint16_t partition, uint16_t member) {
    return has_passed(estates, partition, member, &estates->passes[member]);
}

void estates_compare_anew(struct estates *estates) {
    memset(estates->passes, 0, sizeof(estates->passes));
    estates->epoch = estates->replace->birth->epoch;
}

bool estates_covered(struct estates *estates, uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = placement_homes(estates->replace->placement, partition, homes), others = 0,
           done = 0;
    if (estates->epoch != estates->replace->birth->epoch)
        estates_compare_anew(estates);
    for (size_t i = 0; i < count; i++) {
        if (homes[i] == MEMBER_SELF ||
            member_is_rebuilding(&estates->replace->members->items[homes[i]]))
            continue;
        others++;
        done += has_compared(estates, partition, homes[i]);
    }
    /* With regions the estate's quorums were among some of the homes, and had a W of their own. */
    const bool is_enough = !estates->replace->core->conf.has_regions &&
                           done >= count - replace_w(estates->replace, count);
    return (is_enough || done == others) &&
           hidden_moves_are_none(&estates->replace->hidden_moves, false);
}

bool estates_all_covered(struct estates *estates, uint16_t partition) {
    const struct replace *replace = estates->replace;
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = placement_homes(replace->placement, partition, homes);
    bool all = true;
    if (estates->epoch != replace->birth->epoch)
        estates_compare_anew(estates);
    for (size_t i = 0; i < count; i++) {
        if (homes[i] == MEMBER_SELF || estate_is(replace->members, homes[i]))
            continue;
        const bool keeps_up = peers_healthy(replace->peers, homes[i]) &&
                              !member_is_rebuilding(&replace->members->items[homes[i]]);
        if (!keeps_up)
            estates->passes[homes[i]] = 0;
        all &= keeps_up && has_compared(estates, partition, homes[i]);
    }
    return all;
}

void estates_note_mirrored(struct estates *estates) {
    memset(estates->mirrored_passes, 0, sizeof(estates->mirrored_passes));
}

bool estates_mirrors_covered(struct estates *estates, uint16_t partition, const uint16_t *members,
                             size_t count) {
    bool all = true;
    for (size_t i = 0; i < count; i++)
        all &= has_passed(estates, partition, members[i], &estates->mirrored_passes[members[i]]);
    return all;
}

bool estates_near_covered(struct estates *estates, uint16_t partition) {
    const struct replace *replace = estates->replace;
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = placement_near(replace->placement, partition, homes);
    bool all = true;
    if (estates->epoch != replace->birth->epoch)
        estates_compare_anew(estates);
    for (size_t i = 0; i < count; i++)
        if (homes[i] != MEMBER_SELF && !member_is_rebuilding(&replace->members->items[homes[i]]))
            all &= has_compared(estates, partition, homes[i]);
    return all;
}

void estates_close(struct estates *estates) {
    const struct placement *placement = estates->replace->placement;
    for (size_t i = 0; i < placement->count; i++) {
        uint16_t member = placement->to_member[i];
        const struct node_id *id = &estates->replace->members->items[member].id;
        if (node_id_is_estate(id) && placement_homes_of(placement, member) == 0 &&
            layout_status(&estates->replace->birth->certificate.layout, id) != LAYOUT_LEAVING) {
            (void)birth_raise(estates->replace->birth, id, LAYOUT_LEFT);
            return; /* the list has changed */
        }
    }
}
