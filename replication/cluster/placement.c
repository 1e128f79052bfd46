/* Between the ring's own order of members (by id) and the member map's (as met), and between what was and what is to be. */
#include "replication/cluster/placement.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/prefetch.h"

void placement_free(struct placement *placement) {
    assignment_free(&placement->first);
    assignment_free(&placement->wanted);
    free(placement->places);
    free(placement->homes);
    free(placement->to_member);
    free(placement->homes_of);
    free(placement->wanted_of);
    free(placement->regions);
    *placement = (struct placement){0};
}

bool placement_is_known(const struct placement *placement) {
    return placement->places != NULL;
}

/* ---- assignments ----------------------------------------------------------------------------------- */

static struct ring_member ring_member_of(const struct member *from, const struct node_id *holder) {
    struct ring_member member = {
        .id = *holder, .placement = from->id, .vnodes = from->vnodes, .group = from->group};
    memcpy(member.zone, from->zone, sizeof(member.zone));
    return member;
}

/* Those that are to have places. */
struct guests {
    struct ring_member *members; /* owned */
    uint16_t *names;             /* owned: their indexes in the member map */
    size_t count;
};

static enum rd_err guests_init(struct guests *guests, size_t most) {
    *guests = (struct guests){.members = calloc(most + 1, sizeof(*guests->members)),
                              .names = calloc(most + 1, sizeof(*guests->names))};
    return guests->members == NULL || guests->names == NULL ? RD_ENOMEM : RD_OK;
}

static void guests_free(struct guests *guests) {
    free(guests->members);
    free(guests->names);
}

static void invite(struct guests *guests, const struct member *from, const struct node_id *holder,
                   uint16_t index) {
    guests->members[guests->count] = ring_member_of(from, holder);
    guests->names[guests->count++] = index;
}

struct assignment_rule placement_rule_of(const struct replica_record *record,
                                         const struct replica_table *table) {
    struct assignment_rule rule = {.n = replica_table_sum(table),
                                   .has_regions = replica_table_has_regions(table),
                                   .table = *table};
    memcpy(rule.first_region, record->first_region, sizeof(rule.first_region));
    return rule;
}

/* A place that has never moved is where the founding put it, whatever the counts are now. */
static struct assignment_rule founding_rule(const struct node_conf *conf,
                                            const struct replica_record *record) {
    return (struct assignment_rule){.n = record->version != 0 ? record->founded_n : conf->n,
                                    .has_regions =
                                        conf->has_regions && record->first_region[0] == '\0'};
}

static struct assignment_rule present_rule(const struct node_conf *conf,
                                           const struct replica_record *record) {
    if (record->version == 0)
        return founding_rule(conf, record);
    return placement_rule_of(record, record->step == REPLICAS_ANNOUNCED ? &record->old_table
                                                                        : &record->new_table);
}

static enum rd_err seat(const struct placement *placement, const struct guests *guests,
                        const struct assignment_rule *rule, struct assignment *out) {
    return assignment_make(guests->members, guests->names, guests->count, placement->partitions,
                           rule, out);
}

/* ---- regions --------------------------------------------------------------------------------- */

static void name_region(struct placement *made, uint16_t member, const struct member *entry) {
    if (made->regions == NULL)
        return;
    const struct resp_slice name =
        region_of_zone(entry->zone, entry->vnodes != 0 ? made->rule.first_region : "");
    memcpy(made->regions[member].name, name.data, name.len);
    made->regions[member].name[name.len] = '\0';
}

/* By what the members say. The places that they hold may say otherwise (call). */
static enum rd_err begin_regions(struct placement *made, const struct members *known) {
    made->regions = calloc(known->count, sizeof(*made->regions));
    for (uint16_t i = 0; made->regions != NULL && i < known->count; i++) {
        name_region(made, i, &known->items[i]);
        made->regions[i].is_estate = node_id_is_estate(&known->items[i].id);
    }
    return made->regions != NULL ? RD_OK : RD_ENOMEM;
}

static void number_regions(struct placement *made) {
    for (uint16_t i = 0; made->regions != NULL && i < made->known; i++) {
        uint16_t first = 0;
        while (strcmp(made->regions[first].name, made->regions[i].name) != 0)
            first++;
        made->regions[i].number = first;
    }
}

/* A member of the region whose homes are near for `member`. */
static uint16_t find_near_region(const struct placement *placement, const uint16_t *homes,
                                 size_t count, uint16_t member) {
    uint16_t first = MEMBER_NONE;
    for (size_t i = 0; i < count; i++) {
        if (placement->regions[homes[i]].is_estate)
            continue;
        if (placement_same_region(placement, homes[i], member))
            return member;
        first = first == MEMBER_NONE ? homes[i] : first;
    }
    return first != MEMBER_NONE || count == 0 ? first : homes[0];
}

size_t placement_near_for(const struct placement *placement, uint16_t partition, uint16_t member,
                          uint16_t *out) {
    const size_t count = placement_homes(placement, partition, out);
    size_t kept = 0;
    if (placement->regions == NULL)
        return count;
    const uint16_t near = find_near_region(placement, out, count, member);
    for (size_t i = 0; i < count; i++)
        if (placement_same_region(placement, out[i], near))
            out[kept++] = out[i];
    return kept;
}

size_t placement_far(const struct placement *placement, uint16_t partition, uint16_t *out) {
    size_t kept = 0;
    if (placement->regions == NULL)
        return 0;
    const size_t count = placement_homes(placement, partition, out);
    const uint16_t near = find_near_region(placement, out, count, MEMBER_SELF);
    for (size_t i = 0; i < count; i++)
        if (!placement_same_region(placement, out[i], near) &&
            !placement->regions[out[i]].is_estate)
            out[kept++] = out[i];
    return kept;
}

/* ---- members --------------------------------------------------------------------------------- */

static enum rd_err seat_founders(struct placement *made, const struct assignment_rule *rule,
                                 const struct members *founders,
                                 const struct successors *successors, const struct members *known) {
    struct guests guests;
    enum rd_err err = guests_init(&guests, founders->count);
    for (uint16_t i = 0; err == RD_OK && i < founders->count; i++) {
        struct node_id holder = successors_holder(successors, &founders->items[i].id);
        uint16_t index = members_find(known, &holder);
        err = index == MEMBER_NONE ? RD_ENOTFOUND : RD_OK;
        invite(&guests, &founders->items[i], &holder, index);
    }
    if (err == RD_OK)
        err = seat(made, &guests, rule, &made->first);
    guests_free(&guests);
    return err;
}

/* What is asked of all who belong to the cluster now, or did. */
struct roll {
    const struct successors *successors;
    const struct layout *layout;
    const struct members *known;
    struct guests guests;
    bool keeps_leavers; /* nobody else is left */
};

/* Notes one of them, whose places are those of `from`. */
static enum rd_err call(struct placement *made, struct roll *roll, const struct member *from) {
    struct node_id holder = successors_holder(roll->successors, &from->id);
    enum layout_status status = layout_status(roll->layout, &holder);
    uint16_t index = members_find(roll->known, &holder);
    if (layout_is_gone(roll->layout, &holder))
        return RD_OK;
    if (index == MEMBER_NONE)
        return RD_ENOTFOUND;
    made->to_member[made->count++] = index;
    name_region(made, index, from);
    if ((status == LAYOUT_LEAVING && !roll->keeps_leavers) || node_id_is_estate(&holder)) {
        made->leaving = true;
        return RD_OK;
    }
    if (from->vnodes == 0)
        made->complete = false; /* it has not said yet who it is */
    else
        invite(&roll->guests, from, &holder, index);
    return RD_OK;
}

/* The founders, and those that came later, but not for somebody's places. */
static enum rd_err call_all(struct placement *made, struct roll *roll,
                            const struct members *founders) {
    enum rd_err err = RD_OK;
    made->count = 0;
    for (uint16_t i = 0; err == RD_OK && i < founders->count; i++)
        err = call(made, roll, &founders->items[i]);
    for (size_t i = 0; err == RD_OK && i < roll->layout->member_count; i++) {
        const struct node_id *id = &roll->layout->members[i].id;
        if (members_find(founders, id) != MEMBER_NONE || successors_has_come(roll->successors, id))
            continue;
        uint16_t index = members_find(roll->known, id);
        err = index == MEMBER_NONE ? RD_ENOTFOUND : call(made, roll, &roll->known->items[index]);
    }
    return err;
}

/* Moves estates behind all others, which keep their order. */
static void estates_last(struct placement *made, const struct members *known) {
    size_t estates = 0;
    uint16_t *last = made->to_member + made->count; /* there is as much room again */
    for (size_t i = 0; i < made->count; i++) {
        uint16_t member = made->to_member[i];
        if (node_id_is_estate(&known->items[member].id))
            last[estates++] = member;
        else
            made->to_member[made->present++] = member;
    }
    memmove(made->to_member + made->present, last, estates * sizeof(*last));
}

/* Who may hold something now, and where places belong by that. */
static enum rd_err seat_members(struct placement *made, const struct members *founders,
                                const struct successors *successors, const struct layout *layout,
                                const struct members *known) {
    size_t most = founders->count + layout->member_count;
    struct roll roll = {.successors = successors, .layout = layout, .known = known};
    made->complete = true;
    made->to_member = calloc(2 * most + 1, sizeof(*made->to_member));
    enum rd_err err = guests_init(&roll.guests, most);
    if (made->to_member == NULL)
        err = RD_ENOMEM;
    if (err == RD_OK)
        err = call_all(made, &roll, founders);
    roll.keeps_leavers = roll.guests.count == 0;
    if (err == RD_OK && roll.keeps_leavers)
        err = call_all(made, &roll, founders);
    if (err == RD_OK)
        estates_last(made, known);
    number_regions(made);
    if (err == RD_OK && roll.guests.count > 0 &&
        (layout->member_count > 0 || made->leaving || layout->record.version != 0))
        err = seat(made, &roll.guests, &made->rule, &made->wanted);
    guests_free(&roll.guests);
    return err;
}

const struct assignment *placement_assignment(const struct placement *placement) {
    return placement->wanted.preflist != NULL ? &placement->wanted : &placement->first;
}

static void count_wanted(struct placement *made) {
    uint16_t homes[PREFLIST_MAX_N];
    for (uint32_t p = 0; p < made->partitions; p++)
        for (size_t i = placement_wanted(made, (uint16_t)p, homes); i > 0; i--)
            made->wanted_of[homes[i - 1]]++;
}

/* ---- the order of homes ---------------------------------------------------------------------------- */

static void order_homes_of(struct placement *placement, uint16_t partition) {
    uint16_t holders[PREFLIST_MAX_N], wanted[PREFLIST_MAX_N];
    uint16_t *homes = placement->homes + (size_t)partition * placement->n;
    const size_t held = placement_holders(placement, partition, holders);
    const size_t preferred =
        assignment_balanced_homes(placement_assignment(placement), partition, wanted);
    size_t count = 0;
    for (size_t i = 0; i < preferred; i++)
        if (preflist_contains(holders, held, wanted[i]))
            homes[count++] = wanted[i];
    for (size_t i = 0; i < held; i++)
        if (!preflist_contains(homes, count, holders[i]))
            homes[count++] = holders[i];
    while (count < placement->n)
        homes[count++] = MEMBER_NONE;
}

static void order_homes(struct placement *placement) {
    for (uint32_t p = 0; p < placement->partitions; p++)
        order_homes_of(placement, (uint16_t)p);
    placement->order_hash =
        hash_xxh64(placement->homes,
                   (size_t)placement->partitions * placement->n * sizeof(*placement->homes), 0);
}

/* ---- places ---------------------------------------------------------------------------------------- */

struct holders {
    uint16_t members[PREFLIST_MAX_N];
    size_t count;
};

/* Who holds place `i` of a partition. */
static enum rd_err holder_of(const struct placement *placement, uint32_t partition, uint32_t i,
                             const struct holders *at_birth, const struct successors *successors,
                             const struct layout *layout, const struct members *known,
                             uint16_t *out) {
    const struct node_id *id;
    *out = MEMBER_NONE;
    if (layout_holder(layout, partition * placement->n + i, &id)) {
        if (id == NULL)
            return RD_OK;
        struct node_id holder = successors_holder(successors, id);
        *out = members_find(known, &holder);
        return *out == MEMBER_NONE ? RD_ENOTFOUND : RD_OK;
    }
    if (i < at_birth->count)
        *out = at_birth->members[i];
    return RD_OK;
}

enum rd_err placement_move(struct placement *placement, const struct successors *successors,
                           const struct layout *layout, const struct members *known) {
    enum rd_err err = RD_OK;
    memset(placement->homes_of, 0, placement->known * sizeof(*placement->homes_of));
    placement->owned = 0;
    placement->has_spare = false;
    for (uint32_t p = 0; p < placement->partitions; p++) {
        struct holders at_birth;
        at_birth.count = assignment_homes(&placement->first, (uint16_t)p, at_birth.members);
        for (uint32_t i = 0; i < placement->n; i++) {
            uint16_t *holder = &placement->places[p * placement->n + i];
            err = holder_of(placement, p, i, &at_birth, successors, layout, known, holder);
            if (err == RD_OK && *holder != MEMBER_NONE && *holder >= placement->known)
                err = RD_ENOTFOUND;
            if (err != RD_OK)
                return err;
            if (*holder == MEMBER_NONE)
                continue;
            bool again = preflist_contains(holder - i, i, *holder);
            placement->homes_of[*holder] += !again;
            placement->owned += !again && *holder == MEMBER_SELF;
            placement->has_spare |= again && *holder == MEMBER_SELF && placement->regions != NULL;
        }
    }
    placement->estates = false; /* a closed one may turn out to have been given a place */
    for (size_t i = 0; i < placement->known; i++)
        placement->estates |= placement->homes_of[i] > 0 && node_id_is_estate(&known->items[i].id);
    order_homes(placement);
    return RD_OK;
}

enum rd_err placement_compute(struct placement *placement, const struct node_conf *conf,
                              const struct members *founders, const struct successors *successors,
                              const struct layout *layout, const struct members *known) {
    const struct assignment_rule founding = founding_rule(conf, &layout->record);
    struct placement made = {.rule = present_rule(conf, &layout->record),
                             .partitions = conf->partitions,
                             .n = layout_width(layout, conf->n),
                             .most_held = conf->n,
                             .known = known->count};
    enum rd_err err = conf->has_regions ? begin_regions(&made, known) : RD_OK;
    if (err == RD_OK)
        err = seat_founders(&made, &founding, founders, successors, known);
    if (err == RD_OK)
        err = seat_members(&made, founders, successors, layout, known);
    if (err == RD_OK) {
        made.places = calloc((size_t)conf->partitions * made.n, sizeof(*made.places));
        made.homes = calloc((size_t)conf->partitions * made.n, sizeof(*made.homes));
        made.homes_of = calloc(known->count, sizeof(*made.homes_of));
        made.wanted_of = calloc(known->count, sizeof(*made.wanted_of));
        err = made.places == NULL || made.homes == NULL || made.homes_of == NULL ||
                      made.wanted_of == NULL
                  ? RD_ENOMEM
                  : RD_OK;
    }
    if (err == RD_OK)
        err = placement_move(&made, successors, layout, known);
    if (err != RD_OK) {
        placement_free(&made);
        return err;
    }
    count_wanted(&made);
    placement_free(placement);
    *placement = made;
    return RD_OK;
}

/* ---- what is asked of it --------------------------------------------------------------------------- */

size_t placement_holders(const struct placement *placement, uint16_t partition, uint16_t *out) {
    size_t count = 0;
    if (placement->places == NULL)
        return 0;
    const uint16_t *places = placement->places + (size_t)partition * placement->n;
    for (uint32_t i = 0; i < placement->n; i++) {
        out[count] = places[i];
        count += places[i] != MEMBER_NONE;
    }
    return count;
}

size_t placement_homes(const struct placement *placement, uint16_t partition, uint16_t *out) {
    size_t count = 0;
    if (placement->places == NULL)
        return 0;
    const uint16_t *homes = placement->homes + (size_t)partition * placement->n;
    for (; count < placement->n && homes[count] != MEMBER_NONE; count++)
        out[count] = homes[count];
    return count;
}

size_t placement_wanted(const struct placement *placement, uint16_t partition, uint16_t *out) {
    return assignment_homes(placement_assignment(placement), partition, out);
}

bool placement_has_wanted(const struct placement *placement, uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N], wanted[PREFLIST_MAX_N];
    const size_t count = placement_homes(placement, partition, homes);
    bool is_same = placement_wanted(placement, partition, wanted) == count;
    for (size_t i = 0; is_same && i < count; i++)
        is_same = preflist_contains(homes, count, wanted[i]);
    return is_same;
}

bool placement_is_settled(const struct placement *placement) {
    bool is_settled = placement->complete;
    for (uint32_t p = 0; is_settled && p < placement->partitions; p++)
        is_settled = placement_has_wanted(placement, (uint16_t)p);
    return is_settled;
}

void placement_expect(const struct placement *placement, uint16_t partition) {
    if (placement->places != NULL)
        prefetch_to_read(placement->homes + (size_t)partition * placement->n);
}

bool placement_is_home(const struct placement *placement, uint16_t partition) {
    if (placement->places == NULL)
        return false;
    if (placement->owned == placement->partitions)
        return true; /* as in most small clusters: no need to wait for memory */
    return preflist_contains(placement->homes + (size_t)partition * placement->n, placement->n,
                             MEMBER_SELF);
}

/* Who is to be a home comes before other fallbacks. */
size_t placement_list(const struct placement *placement, uint16_t partition, uint16_t *out,
                      size_t max) {
    uint16_t homes[PREFLIST_MAX_N], others[PREFLIST_MAX_N + RING_MAX_MEMBERS];
    size_t home_count = placement_near(placement, partition, homes);
    size_t count = home_count < max ? home_count : max;
    memcpy(out, homes, count * sizeof(*out));
    if (placement->places == NULL || count == max)
        return count;
    const struct assignment *assignment = placement_assignment(placement);
    size_t first = placement_wanted(placement, partition, others), most = max - count;
    for (size_t i = 0; i < home_count; i++)
        most += !preflist_contains(others, first, homes[i]); /* it may be among the fallbacks */
    if (placement->regions != NULL)
        most = RING_MAX_MEMBERS; /* those of other regions may come first */
    size_t other_count =
        first + assignment_fallbacks(assignment, partition, others + first,
                                     most < RING_MAX_MEMBERS ? most : RING_MAX_MEMBERS);
    for (size_t i = 0; i < other_count && count < max; i++)
        if (!preflist_contains(homes, home_count, others[i]) &&
            !placement_is_far(placement, others[i]))
            out[count++] = others[i];
    for (size_t i = 0; placement->leaving && i < placement->count && count < max; i++)
        if (!preflist_contains(out, count, placement->to_member[i]) &&
            !placement_is_far(placement, placement->to_member[i]))
            out[count++] = placement->to_member[i]; /* while they are here they can help out */
    return count;
}

uint32_t placement_homes_of(const struct placement *placement, uint16_t index) {
    return placement->places != NULL && index < placement->known ? placement->homes_of[index] : 0;
}

/* The homes of a partition are distinct, and known. Returns whether the node itself is one. */
static bool check_homes(const struct placement *placement, uint16_t partition, uint32_t *homes_of) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = placement_homes(placement, partition, homes);
    for (size_t i = 0; i < count; i++) {
        assert(homes[i] < placement->known);
        assert(!preflist_contains(homes, i, homes[i]));
        homes_of[homes[i]]++;
    }
    return preflist_contains(homes, count, MEMBER_SELF);
}

void placement_check(const struct placement *placement) {
    uint32_t homes_of[RING_MAX_MEMBERS] = {0}, owned = 0;
    if (placement->places == NULL)
        return;
    assert(placement->n >= 1 && placement->n <= PREFLIST_MAX_N);
    for (uint32_t p = 0; p < placement->partitions; p++)
        owned += check_homes(placement, (uint16_t)p, homes_of);
    assert(owned == placement->owned);
    assert(memcmp(homes_of, placement->homes_of, placement->known * sizeof(*homes_of)) == 0);
    for (size_t i = 0; i < placement->count; i++) /* nobody is called twice */
        assert(!preflist_contains(placement->to_member, i, placement->to_member[i]));
}
