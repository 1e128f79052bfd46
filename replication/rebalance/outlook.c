/* Two assignments side by side; see outlook.h. */
#include "replication/rebalance/outlook.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "replication/cluster/placement.h"
#include "replication/core/core.h"

struct tally { /* of what one node gives to another */
    uint32_t partitions;
    uint64_t keys;
};

struct draft {
    uint16_t numbers[RING_MAX_MEMBERS]; /* by member index: its number among the outlook's nodes */
    const struct core *core;
    const struct placement *placement;
    const struct outlook_change *change;
    struct outlook *outlook;
    uint16_t gone;         /* in outlook->nodes; OUTLOOK_NOBODY: nobody goes */
    struct tally *tallies; /* owned: node_count + 1 for each node that gets something */
    uint64_t usual_keys;   /* of a partition of which this node is no home */
    struct assignment
        to_come; /* in indexes of outlook->nodes; zeroed: places stay, but for who has them */
};

void outlook_free(struct outlook *outlook) {
    free(outlook->nodes);
    free(outlook->moves);
    *outlook = (struct outlook){0};
}

static void draft_free(struct draft *draft) {
    assignment_free(&draft->to_come);
    free(draft->tallies);
}

/* An id for a node that has none: any will do, but the same each time. */
static struct node_id invent_id(uint32_t number) {
    struct node_id id = {{0}};
    uint8_t digest[HASH_MD5_BYTES];
    hash_md5(&number, sizeof(number), digest);
    memcpy(id.bytes, digest, sizeof(digest));
    return id;
}

/* The replica group of the fresh node with that number. */
static uint32_t group_of(const struct draft *draft, size_t number) {
    const uint32_t unused = RING_MAX_GROUP + 1 + (uint32_t)(number / draft->placement->n);
    if (draft->core->conf.group == 0)
        return 0;
    return draft->change->group != 0 ? draft->change->group : unused;
}

/* Numbers the members of now as the outlook lists them, and returns how many there are. */
static size_t number_members(struct draft *draft, const struct ring_member **out) {
    size_t all = 0;
    for (const struct assignment *at = placement_assignment(draft->placement); at != NULL;
         at = at->next) {
        size_t count;
        const struct ring_member *members = ring_members(at->ring, &count);
        for (size_t i = 0; i < count; i++) {
            draft->numbers[at->names[i]] = (uint16_t)all;
            out[all++] = &members[i];
        }
    }
    return all;
}

/* Fresh nodes of which only the region is given get a zone each. */
static void name_zone(const struct draft *draft, size_t index, char out[RING_ZONE_BYTES]) {
    const char *zone = draft->change->zone;
    const size_t len = strlen(zone);
    memcpy(out, zone, RING_ZONE_BYTES);
    if (draft->placement->regions != NULL && strchr(zone, '/') == NULL)
        (void)snprintf(out + len, RING_ZONE_BYTES - len, "/new-%zu", index);
}

/* Lists all nodes there are and will be, and of them (by `names`) the members that are to have places. */
static enum rd_err list_nodes(struct draft *draft, const struct node_id *gone,
                              struct ring_member **members, uint16_t **names, size_t *count) {
    const struct outlook_change *change = draft->change;
    const struct ring_member *old[RING_MAX_MEMBERS];
    const size_t old_count = number_members(draft, old);
    uint32_t joining =
        change->kind == OUTLOOK_JOIN ? change->joining : change->kind == OUTLOOK_REPLACE;
    size_t all = old_count + joining;
    if (joining > RING_MAX_MEMBERS || all > RING_MAX_MEMBERS)
        return RD_ECONF;
    draft->outlook->nodes = calloc(all, sizeof(*draft->outlook->nodes));
    *members = calloc(all, sizeof(**members));
    *names = calloc(all, sizeof(**names));
    if (draft->outlook->nodes == NULL || *members == NULL || *names == NULL)
        return RD_ENOMEM;
    draft->outlook->node_count = all;
    for (size_t i = 0; i < all; i++) {
        struct outlook_node *node = &draft->outlook->nodes[i];
        struct ring_member fresh = {.vnodes = change->vnodes};
        fresh.id = fresh.placement = invent_id((uint32_t)i);
        fresh.group = i < old_count ? 0 : group_of(draft, i - old_count);
        name_zone(draft, i, fresh.zone);
        const struct ring_member *member = i < old_count ? old[i] : &fresh;
        *node = (struct outlook_node){.id = member->id, .fresh = i >= old_count};
        if (gone != NULL && node_id_compare(&node->id, gone) == 0) {
            draft->gone = (uint16_t)i;
            continue;
        }
        (*members)[*count] = *member;
        (*names)[(*count)++] = (uint16_t)i;
    }
    return RD_OK;
}

/* Who is a home of the partition when all is done. */
static size_t homes_after(const struct draft *draft, uint16_t partition, const uint16_t *before,
                          size_t count, uint16_t *out) {
    if (draft->to_come.ring == NULL) {
        for (size_t i = 0; i < count; i++)
            out[i] =
                before[i] == draft->gone ? (uint16_t)(draft->outlook->node_count - 1) : before[i];
        return count;
    }
    return assignment_homes(&draft->to_come, partition, out);
}

/* Who gives a place that `holder` has (OUTLOOK_NOBODY: it is one more): the dead give nothing. */
static uint16_t giver_of(const struct draft *draft, uint16_t holder, const uint16_t *before,
                         size_t count) {
    bool dead = draft->change->kind == OUTLOOK_REMOVE || draft->change->kind == OUTLOOK_REPLACE;
    if (holder != OUTLOOK_NOBODY && !(dead && holder == draft->gone))
        return holder;
    for (size_t i = 0; i < count; i++)
        if (!(dead && before[i] == draft->gone))
            return before[i];
    return OUTLOOK_NOBODY;
}

/* What this node has of the sharded database in a partition. */
static uint64_t sharded_keys(const struct core *core, uint16_t partition) {
    const struct store_view *view = &core->view;
    if (database_is_whole(core->conf.partitioner, 0))
        return 0;
    const uint16_t first = slot_first(partition, core->conf.partitions);
    const uint16_t last = (uint16_t)(first + SLOT_COUNT / core->conf.partitions - 1);
    return core_live_keys(core, partition) -
           (view->above_count == NULL ? 0 : view->above_count(view->arg, first, last));
}

static void compare(struct draft *draft, uint16_t partition) {
    struct outlook *outlook = draft->outlook;
    uint16_t before[PREFLIST_MAX_N], after[PREFLIST_MAX_N];
    size_t count = placement_wanted(draft->placement, partition, before), next = 0;
    for (size_t i = 0; i < count; i++)
        before[i] = draft->numbers[before[i]];
    size_t after_count = homes_after(draft, partition, before, count, after);
    uint64_t keys = placement_is_home(draft->placement, partition)
                        ? sharded_keys(draft->core, partition)
                        : draft->usual_keys;
    if (draft->change->whole_keys != NULL)
        keys += draft->change->whole_keys[partition];
    for (size_t i = 0; i < count; i++)
        outlook->nodes[before[i]].before++;
    for (size_t i = 0; i < after_count; i++) {
        assert(after[i] < outlook->node_count);
        outlook->nodes[after[i]].after++;
        if (preflist_contains(before, count, after[i]))
            continue;
        while (next < count && preflist_contains(after, after_count, before[next]))
            next++;
        uint16_t from =
            giver_of(draft, next < count ? before[next] : OUTLOOK_NOBODY, before, count);
        next += next < count;
        assert(from == OUTLOOK_NOBODY || from < outlook->node_count);
        size_t row = from == OUTLOOK_NOBODY ? outlook->node_count : from;
        struct tally *tally = &draft->tallies[after[i] * (outlook->node_count + 1) + row];
        tally->partitions++;
        tally->keys += keys;
    }
}

static void find_usual_keys(struct draft *draft) {
    uint64_t keys = 0;
    for (uint32_t p = 0; p < draft->placement->partitions; p++)
        if (placement_is_home(draft->placement, (uint16_t)p))
            keys += sharded_keys(draft->core, (uint16_t)p);
    if (draft->placement->owned > 0)
        draft->usual_keys = keys / draft->placement->owned;
}

/* Brings together what there is of the tallies. */
static enum rd_err sum_up(struct draft *draft) {
    struct outlook *outlook = draft->outlook;
    size_t rows = outlook->node_count + 1, all = outlook->node_count * rows;
    for (size_t i = 0; i < all; i++)
        outlook->move_count += draft->tallies[i].partitions > 0;
    outlook->moves = calloc(outlook->move_count + 1, sizeof(*outlook->moves));
    if (outlook->moves == NULL)
        return RD_ENOMEM;
    struct outlook_move *next = outlook->moves;
    for (size_t i = 0; i < all; i++) {
        const struct tally *tally = &draft->tallies[i];
        if (tally->partitions == 0)
            continue;
        assert(next < outlook->moves + outlook->move_count);
        *next++ = (struct outlook_move){
            .from = i % rows == outlook->node_count ? OUTLOOK_NOBODY : (uint16_t)(i % rows),
            .to = (uint16_t)(i / rows),
            .partitions = tally->partitions,
            .keys = tally->keys};
        outlook->partitions += tally->partitions;
        outlook->keys += tally->keys;
    }
    return RD_OK;
}

static struct outlook_majority majority_among(uint64_t replicas, uint64_t n) {
    return (struct outlook_majority){(uint32_t)least(replicas, n / 2 + 1), (uint32_t)replicas};
}

static void find_majorities(const struct placement *placement, const struct assignment_rule *rule,
                            struct outlook *out) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = placement_wanted(placement, 0, homes);
    out->before = majority_among(count, placement->most_held);
    out->during = majority_among(least(count, rule->n), most(placement->most_held, rule->n));
    out->after = majority_among(rule->n, rule->n);
    out->is_far = true;
    for (size_t i = 0; i < rule->table.count; i++)
        out->is_far &= rule->table.rows[i].replicas < out->after.needed;
}

enum rd_err outlook_make(const struct core *core, const struct placement *placement,
                         const struct members *members, const struct outlook_change *change,
                         struct outlook *out) {
    struct draft draft = {.core = core,
                          .placement = placement,
                          .change = change,
                          .outlook = out,
                          .gone = OUTLOOK_NOBODY};
    struct ring_member *staying = NULL;
    uint16_t *names = NULL;
    size_t count = 0;
    *out = (struct outlook){0};
    const struct node_id *gone = change->kind == OUTLOOK_JOIN || change->rule != NULL
                                     ? NULL
                                     : &members->items[change->member].id;
    enum rd_err err = list_nodes(&draft, gone, &staying, &names, &count);
    if (err == RD_OK && change->kind != OUTLOOK_REPLACE)
        err =
            assignment_make(staying, names, count, placement->partitions,
                            change->rule != NULL ? change->rule : &placement->rule, &draft.to_come);
    free(staying);
    free(names);
    if (err == RD_OK) {
        draft.tallies = calloc(out->node_count * (out->node_count + 1), sizeof(*draft.tallies));
        err = draft.tallies == NULL ? RD_ENOMEM : RD_OK;
    }
    if (err == RD_OK) {
        find_usual_keys(&draft);
        for (uint32_t p = 0; p < placement->partitions; p++)
            compare(&draft, (uint16_t)p);
        err = sum_up(&draft);
    }
    if (change->rule != NULL)
        find_majorities(placement, change->rule, out);
    draft_free(&draft);
    return err;
}
