/* Both sides of a place's way from one member to another; see transfer.h.
 *
 * Invariants: (1) mirror.to is set exactly for partitions whose `giving` is not NOT, mirror.from for those whose `taking` is not; (2) until a place is PROMISED whatever goes wrong ends in NOT, and
 * this node goes on as if nothing had been; from then on it is the taker's. */
#include "replication/rebalance/transfer.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/replica/hints/hints.h"
#include "replication/version/bytes.h"

#define OUTBOXES 16 /* members that are spoken to in one tick */

void transfer_init(struct transfer *transfer, const struct cluster *cluster,
                   const struct copies *copies, struct coordinator *co, struct exchange *exchange,
                   struct replace *replace) {
    struct core *core = cluster->core;
    assert(copies->mirror == &transfer->mirror);
    *transfer = (struct transfer){.core = core,
                                  .members = cluster->members,
                                  .peers = cluster->peers,
                                  .placement = cluster->placement,
                                  .exchange = exchange,
                                  .replica = copies->own,
                                  .birth = cluster->birth,
                                  .co = co,
                                  .hints = copies->hints,
                                  .estates = {.replace = replace},
                                  .next_number = core->actors.incarnation & INT32_MAX};
    mirror_init(&transfer->mirror, core, cluster->peers);
    transfer->mirror.placement = cluster->placement;
}

void transfer_free(struct transfer *transfer) {
    mirror_free(&transfer->mirror);
    free(transfer->passing);
    transfer->passing = NULL;
}

static uint64_t now_us(const struct transfer *transfer) {
    return transfer->core->now.mono_us;
}

static enum rd_err have_table(struct transfer *transfer) {
    if (transfer->passing == NULL)
        transfer->passing = calloc(transfer->core->conf.partitions, sizeof(*transfer->passing));
    return transfer->passing == NULL ? RD_ENOMEM : RD_OK;
}

/* ---- what is said ---------------------------------------------------------------------------------- */

/* What is to be said to one member. */
struct outbox {
    uint16_t member;
    enum transfer_step step;
    uint64_t number;
    struct buf partitions;
};

struct outboxes {
    struct outbox items[OUTBOXES];
    size_t count;
};

/* False: there is no room for it now. */
static bool note(struct outboxes *boxes, uint16_t member, enum transfer_step step, uint64_t number,
                 uint16_t partition) {
    const uint8_t bytes[2] = {(uint8_t)(partition >> 8), (uint8_t)partition};
    size_t i = 0;
    while (i < boxes->count && (boxes->items[i].member != member || boxes->items[i].step != step ||
                                boxes->items[i].number != number))
        i++;
    if (i == OUTBOXES)
        return false;
    if (i == boxes->count)
        boxes->items[boxes->count++] =
            (struct outbox){.member = member, .step = step, .number = number};
    return buf_append(&boxes->items[i].partitions, bytes, sizeof(bytes)) == RD_OK;
}

static uint16_t partition_at(struct resp_slice partitions, size_t at) {
    return (uint16_t)((uint32_t)partitions.data[at] << 8 | partitions.data[at + 1]);
}

/* How many keys there are in each of these partitions. Without memory nothing is said of that. */
static void count_keys(const struct transfer *transfer, struct resp_slice partitions,
                       struct buf *out) {
    for (size_t i = 0; i < partitions.len; i += 2) {
        uint8_t bytes[8];
        bytes_put_u64(bytes, core_live_keys(transfer->core, partition_at(partitions, i)));
        if (buf_append(out, bytes, sizeof(bytes)) != RD_OK) {
            buf_free(out);
            return;
        }
    }
}

static void say_all(struct transfer *transfer, struct outboxes *boxes) {
    for (size_t i = 0; i < boxes->count; i++) {
        struct outbox *box = &boxes->items[i];
        struct wire_msg msg = {.kind = WIRE_TRANSFER};
        struct buf keys = {0};
        msg.transfer.step = box->step;
        msg.transfer.number = box->number;
        msg.transfer.partitions = resp_slice_of(&box->partitions);
        if (box->step == TRANSFER_OPEN)
            count_keys(transfer, msg.transfer.partitions, &keys);
        msg.transfer.keys = resp_slice_of(&keys);
        if (buf_len(&box->partitions) > 0)
            peers_say(transfer->peers, box->member, &msg);
        buf_free(&box->partitions);
        buf_free(&keys);
    }
}

static bool find_passage(const struct transfer *transfer, uint16_t partition, uint16_t taker,
                         struct passage *out) {
    const struct placement *placement = transfer->placement;
    if (transfer->passing == NULL)
        return passage_find(placement, transfer->members, partition, taker, out);
    struct passing *passing = &transfer->passing[partition];
    struct cached_passage *cached = taker == MEMBER_SELF ? &passing->to_self : &passing->to_other;
    const uint16_t *places = placement->places + (size_t)partition * placement->n;
    const size_t bytes = placement->n * sizeof(*places);
    if (cached->assignment != transfer->assignment || cached->taker != taker ||
        memcmp(cached->places, places, bytes) != 0) {
        cached->assignment = transfer->assignment;
        cached->taker = taker;
        memcpy(cached->places, places, bytes);
        cached->is_found =
            passage_find(placement, transfer->members, partition, taker, &cached->passage);
    }
    *out = cached->passage;
    return cached->is_found;
}

/* ---- giving ---------------------------------------------------------------------------------------- */

/* Until a place has changed hands all goes on as before it was asked for. */
static void end_giving(struct transfer *transfer, uint16_t partition) {
    struct passing *passing = &transfer->passing[partition];
    bool gone =
        passing->giving >= GIVING_PROMISED && !placement_is_home(transfer->placement, partition);
    if (mirror_is_closing(&transfer->mirror, partition))
        coordinator_wake_soon(transfer->co);
    passing->giving = GIVING_NOT;
    mirror_forget(&transfer->mirror, partition);
    (void)mirror_give(&transfer->mirror, partition, MEMBER_NONE);
    replica_unmirror(transfer->replica, partition, gone);
}

/* The taker cannot be sent to. A place that is its own already, or as good as that, cannot be taken back: nothing is acknowledged for it. */
static void lose_taker(struct transfer *transfer, uint16_t partition) {
    struct passing *passing = &transfer->passing[partition];
    bool stays =
        passing->giving == GIVING_DONE && placement_is_home(transfer->placement, partition);
    if (passing->giving < GIVING_PROMISED || stays) {
        end_giving(transfer, partition);
        return;
    }
    transfer->mirror.flags[partition] &= (uint8_t)~MIRROR_LOST;
    transfer->mirror.flags[partition] |= MIRROR_BROKEN;
    mirror_forget(&transfer->mirror, partition);
    replica_unmirror(transfer->replica, partition, true);
}

/* Where a single replica is to stay, a place can end while the others are offline. */
static bool keeps_several(const struct transfer *transfer, uint16_t partition) {
    uint16_t wanted[PREFLIST_MAX_N];
    return placement_wanted(transfer->placement, partition, wanted) > 1;
}

static bool may_give(struct transfer *transfer, uint16_t partition, uint16_t member) {
    const struct members *members = transfer->members;
    struct passage passage;
    return transfer->core->store_err == RD_OK && transfer->placement->complete &&
           !member_is_filling(&members->items[MEMBER_SELF]) &&
           !member_is_filling(&members->items[member]) &&
           find_passage(transfer, partition, member, &passage) && passage.giver == MEMBER_SELF &&
           (passage.ends || !peers_is_full(transfer->peers, member)) &&
           (!passage.ends || !keeps_several(transfer, partition) ||
            estates_all_covered(&transfer->estates, partition)) &&
           (passage.holder == MEMBER_NONE || !estate_is(members, passage.holder) ||
            estates_covered(&transfer->estates, partition)) &&
           (!passage.adds_home || estates_near_covered(&transfer->estates, partition)) &&
           (transfer->placement->regions == NULL ||
            transfer->passing[partition].taking == TAKING_NOT);
}

/* A new region gets its free places one after the other (passage.h). No quorum rests on the writes
 * that follow such a place, so they may go to the next taker there at once. */
static bool may_give_again(struct transfer *transfer, uint16_t partition, uint16_t member) {
    return transfer->passing[partition].giving == GIVING_DONE &&
           transfer->mirror.flags[partition] == MIRROR_UNAWAITED &&
           placement_same_region(transfer->placement, mirror_to(&transfer->mirror, partition),
                                 member) &&
           may_give(transfer, partition, member);
}

/* `member` wants this node's place: what is stored there follows from now on. */
static void begin_giving(struct transfer *transfer, uint16_t partition, uint16_t member,
                         struct outboxes *boxes) {
    struct passing *passing = &transfer->passing[partition];
    struct passage passage;
    assert(member != MEMBER_SELF);
    if (passing->giving == GIVING_OPEN && mirror_to(&transfer->mirror, partition) == member) {
        passing->is_filled = false; /* it has begun again */
        note(boxes, member, TRANSFER_OPEN, passing->number, partition);
        return;
    }
    if (may_give_again(transfer, partition, member))
        end_giving(transfer, partition);
    if (passing->giving == GIVING_DONE || passing->giving == GIVING_PROMISED)
        return;
    if (passing->giving != GIVING_NOT && mirror_to(&transfer->mirror, partition) == member)
        return;
    if (passing->giving != GIVING_NOT || !may_give(transfer, partition, member) ||
        mirror_give(&transfer->mirror, partition, member) != RD_OK) {
        note(boxes, member, TRANSFER_NO, 0, partition);
        return;
    }
    find_passage(transfer, partition, member, &passage);
    if (passage.holder == MEMBER_NONE && placement_is_far(transfer->placement, member))
        transfer->mirror.flags[partition] |= MIRROR_UNAWAITED;
    if (passage.ends && !RD_PLANTED(transfer->core, PLACE_ENDS_AT_ONE_NODE) &&
        (keeps_several(transfer, partition) || placement_is_far(transfer->placement, member)))
        transfer->mirror.flags[partition] |= MIRROR_TO_ALL;
    passing->giving = GIVING_BEGUN;
    passing->is_filled = false;
    passing->number = transfer->next_number;
    passing->until = transfer->core->flushed;
    passing->place = passage_place_of(transfer->placement, partition, passage.holder);
}

/* What is still sent to this node follows so long. */
static uint64_t grace_us(const struct transfer *transfer) {
    const struct core *core = transfer->core;
    return (uint64_t)core->conf.failure_timeout_ms * 1000 + 2 * core_request_us(core);
}

/* The taker fills itself. Others that are sent the partition's writes are filled by this node. */
static bool are_others_filled(struct transfer *transfer, uint16_t partition) {
    uint16_t targets[MIRROR_MOST_TARGETS];
    const size_t count = mirror_targets(&transfer->mirror, partition, targets);
    return estates_mirrors_covered(&transfer->estates, partition, targets + 1, count - 1);
}

/* The taker has all. The last read-modify-writes end here, so that none runs at two homes that do not ask each other. */
static void close(struct transfer *transfer, uint16_t partition) {
    assert(transfer->passing[partition].giving == GIVING_OPEN);
    transfer->passing[partition].is_filled = true;
    if (!hidden_moves_may_close(&transfer->estates.replace->hidden_moves, partition) ||
        !are_others_filled(transfer, partition) || !transfer_may_give_votes(transfer, partition))
        return;
    transfer->passing[partition].giving = GIVING_CLOSING;
    transfer->passing[partition].until = now_us(transfer) + grace_us(transfer);
    transfer->mirror.flags[partition] |= MIRROR_CLOSING;
}

/* Notes that the place is to be the taker's as soon as that is on disk. */
static void promise(struct transfer *transfer, uint16_t partition) {
    struct passing *passing = &transfer->passing[partition];
    const struct node_conf *conf = &transfer->core->conf;
    uint16_t member = mirror_to(&transfer->mirror, partition);
    struct passage passage;
    assert(passing->giving == GIVING_CLOSING && member != MEMBER_NONE);
    const struct layout *layout = &transfer->birth->certificate.layout;
    if (layout_status(layout, &transfer->members->items[member].id) == LAYOUT_JOINING ||
        !may_give(transfer, partition, member) ||
        !find_passage(transfer, partition, member, &passage) ||
        passing->place != passage_place_of(transfer->placement, partition, passage.holder) ||
        layout_promise(&transfer->birth->certificate.layout, passing->place,
                       conf->partitions * transfer->width,
                       passage.ends ? NULL : &transfer->members->items[member].id) != RD_OK) {
        end_giving(transfer, partition);
        return;
    }
    passing->giving = GIVING_PROMISED;
    passing->until = birth_store(transfer->birth);
}

/* Commands of the partition wait meanwhile, so a taker whose disk does not take the votes is given up. */
static void close_on(struct transfer *transfer, uint16_t partition, struct outboxes *boxes) {
    const bool is_busy = transfer->co->hooks.is_busy(transfer->co->hooks.arg, partition);
    if (!transfer_give_votes(transfer, partition)) {
        if (transfer->passing[partition].until > now_us(transfer))
            return;
        note(boxes, mirror_to(&transfer->mirror, partition), TRANSFER_NO, 0, partition);
        end_giving(transfer, partition);
    } else if (!is_busy) {
        promise(transfer, partition);
    }
}

/* One step of a place that this node gives away. Returns true if it has changed hands just now. */
static bool give_on(struct transfer *transfer, uint16_t partition, struct outboxes *boxes) {
    struct passing *passing = &transfer->passing[partition];
    uint16_t member = mirror_to(&transfer->mirror, partition);
    if (passing->giving < GIVING_PROMISED && !may_give(transfer, partition, member)) {
        note(boxes, member, TRANSFER_NO, 0, partition); /* others have joined or left meanwhile */
        end_giving(transfer, partition);
        return false;
    }
    switch (passing->giving) {
    case GIVING_BEGUN:
        if (transfer->core->stored < passing->until ||
            !note(boxes, member, TRANSFER_OPEN, passing->number, partition))
            return false;
        passing->giving = GIVING_OPEN;
        if ((transfer->mirror.flags[partition] & MIRROR_TO_ALL) != 0)
            estates_note_mirrored(&transfer->estates);
        return false;
    case GIVING_CLOSING:
        close_on(transfer, partition, boxes);
        return false;
    case GIVING_PROMISED:
        if (transfer->birth->row_durable < passing->until)
            return false;
        passing->giving = GIVING_DONE;
        transfer->mirror.flags[partition] &= (uint8_t)~MIRROR_CLOSING;
        passing->until = now_us(transfer) + grace_us(transfer);
        return true;
    case GIVING_DONE:
        if (passing->until <= now_us(transfer))
            end_giving(transfer, partition);
        else if (mirror_is_broken(&transfer->mirror, partition))
            lose_taker(transfer, partition); /* a giver that stays a home replica serves again */
        return false;
    case GIVING_OPEN:
        if (passing->is_filled)
            close(transfer, partition);
        return false;
    case GIVING_NOT:
        return false;
    }
    return false;
}

static int compare_places(const void *a, const void *b) {
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static void give_all_on(struct transfer *transfer, struct outboxes *boxes) {
    uint32_t given[SLOT_COUNT];
    size_t count = 0;
    for (uint32_t p = 0; p < transfer->core->conf.partitions; p++) {
        struct passing *passing = &transfer->passing[p];
        if (passing->giving != GIVING_NOT && give_on(transfer, (uint16_t)p, boxes))
            given[count++] = passing->place;
    }
    if (count == 0)
        return;
    qsort(given, count, sizeof(given[0]), compare_places);
    birth_give(transfer->birth, given, count);
    transfer->core->stats.transfers_given += count;
}

/* ---- estates --------------------------------------------------------------------------------------- */

/* A partition of which nobody is left who had anything (REMOVE ... LOSING) begins anew. That must
 * be at one member alone, so all have to know the same. */
static bool may_begin_anew(struct transfer *transfer) {
    if (transfer->closed_us != 0 || !transfer_all_know(transfer))
        return false;
    for (size_t i = 0; i < transfer->placement->count; i++) {
        uint16_t member = transfer->placement->to_member[i];
        if (member != MEMBER_SELF && !estate_is(transfer->members, member) &&
            !peers_is_aware(transfer->peers, member))
            return false;
    }
    return true;
}

static bool may_change_alone(struct transfer *transfer, uint16_t partition,
                             enum lone_change change) {
    const struct passing *passing = &transfer->passing[partition];
    if (change == LONE_BEGINS)
        return may_begin_anew(transfer);
    return change != LONE_NONE && passing->giving == GIVING_NOT && passing->taking == TAKING_NOT &&
           (change == LONE_SPARE_ENDS || estates_covered(&transfer->estates, partition));
}

/* First on this node's disk, then for everybody, as with places that are given away. */
static void end_estates(struct transfer *transfer) {
    const struct node_conf *conf = &transfer->core->conf;
    struct layout *layout = &transfer->birth->certificate.layout;
    if (transfer->ending_count > 0) {
        if (transfer->birth->row_durable >= transfer->ending_row) {
            birth_give(transfer->birth, transfer->ending, transfer->ending_count);
            transfer->ending_count = 0;
        }
        return;
    }
    for (uint32_t p = 0; p < conf->partitions && transfer->ending_count < TRANSFER_BATCH; p++) {
        if (!transfer->placement->estates &&
            passage_count_places(transfer->placement, (uint16_t)p, MEMBER_SELF) < 2)
            continue;
        uint32_t *place = &transfer->ending[transfer->ending_count];
        const enum lone_change change =
            passage_find_lone(transfer->placement, transfer->members, (uint16_t)p, place);
        const struct node_id *next = change == LONE_BEGINS ? &transfer->core->self : NULL;
        if (may_change_alone(transfer, (uint16_t)p, change) &&
            layout_promise(layout, *place, conf->partitions * transfer->width, next) == RD_OK)
            transfer->ending_count++;
    }
    if (transfer->ending_count > 0)
        transfer->ending_row = birth_store(transfer->birth);
}

/* ---- taking ---------------------------------------------------------------------------------------- */

static void end_taking(struct transfer *transfer, uint16_t partition) {
    if (transfer->passing[partition].taking == TAKING_READY)
        transfer->mirror.filled_us = now_us(transfer);
    transfer->passing[partition].taking = TAKING_NOT;
    (void)mirror_take(&transfer->mirror, partition, MEMBER_NONE);
    transfer->looked = 0;
}

/* True if nothing more is to come. What has been asked for in earnest may still come, though it is not wanted any more: until the giver has said how it went. */
static bool has_got(const struct transfer *transfer, uint16_t partition) {
    const struct passing *passing = &transfer->passing[partition];
    uint16_t homes[PREFLIST_MAX_N], giver = mirror_from(&transfer->mirror, partition);
    struct passage passage;
    if (passing->taking != TAKING_READY)
        return !find_passage(transfer, partition, MEMBER_SELF, &passage) || passage.giver != giver;
    if (certificate_is_gone(&transfer->birth->certificate, &transfer->members->items[giver].id))
        return true; /* it will never say; whoever has its place now is asked anew */
    size_t count = placement_homes(transfer->placement, partition, homes);
    if (passing->held > 0 && !passing->ends) /* the place that it had before does not tell */
        return !find_passage(transfer, partition, MEMBER_SELF, &passage) ||
               passage.giver != giver ||
               passage_count_places(transfer->placement, partition, MEMBER_SELF) > passing->held;
    return preflist_contains(homes, count, MEMBER_SELF) &&
           !(passing->ends && preflist_contains(homes, count, giver));
}

/* Before this node holds its first place all who hear of that must know that it cannot be given up any more. */
static void say_taking(struct transfer *transfer) {
    const struct node_id *self = &transfer->core->self;
    if (layout_status(&transfer->birth->certificate.layout, self) == LAYOUT_JOINING)
        (void)birth_raise(transfer->birth, self, LAYOUT_TAKING);
}

/* Syncs what the filling has brought, and then what has been mirrored meanwhile. */
static bool has_synced(const struct transfer *transfer, struct passing *passing) {
    if (!passing->is_last_sync) {
        if (!core_is_synced(transfer->core, &passing->sync))
            return false;
        passing->is_last_sync = true;
        passing->sync = 0;
    }
    return core_is_synced(transfer->core, &passing->sync);
}

bool transfer_fills_again(struct transfer *transfer, uint16_t partition) {
    if (!transfer_will_sync(transfer, partition))
        return false;
    struct passing *passing = &transfer->passing[partition];
    if (passing->taking == TAKING_OPEN) {
        passing->taken =
            exchange_begun(transfer->exchange, mirror_from(&transfer->mirror, partition)) + 1;
        passing->sync = 0;
    }
    return true;
}

/* One step of a place that this node gets. */
static void take_on(struct transfer *transfer, uint16_t partition, struct outboxes *boxes) {
    struct passing *passing = &transfer->passing[partition];
    uint16_t member = mirror_from(&transfer->mirror, partition);
    bool again = passing->taken + TRANSFER_AGAIN_US <= now_us(transfer);
    if (has_got(transfer, partition)) {
        /* A spare place is passed on first. Two would leave this node a grace time apart. */
        if (passage_count_places(transfer->placement, partition, MEMBER_SELF) > 1)
            passing->rest_us = now_us(transfer) + grace_us(transfer);
        end_taking(transfer, partition);
        return;
    }
    if (passing->taking == TAKING_OPEN) {
        if (exchange_filled(transfer->exchange, member) < passing->taken) {
            exchange_ask_giver(transfer->exchange, member);
            return;
        }
        if (!has_synced(transfer, passing))
            return;
        passing->taking = TAKING_READY;
        again = true;
        say_taking(transfer);
    }
    if (again &&
        note(boxes, member, passing->taking == TAKING_READY ? TRANSFER_FILLED : TRANSFER_TAKE,
             passing->taking == TAKING_READY ? passing->their_number : 0, partition))
        passing->taken = now_us(transfer);
}

/* While the replica counts change, a strict database with few home replicas needs them all. So it
 * gets new ones ahead of the other partitions, and loses them last. */
struct strict_turn {
    bool has_database[SLOT_COUNT]; /* by partition */
    bool others_move;
};

static void find_strict_turn(const struct transfer *transfer, struct strict_turn *out) {
    const struct database_set *strict = &transfer->core->strictness.strict;
    const struct placement *placement = transfer->placement;
    *out = (struct strict_turn){0};
    if (!replica_record_is_open(&transfer->birth->certificate.layout.record))
        return;
    for (uint32_t at = database_set_next(strict, 0); at < DATABASE_MOST;
         at = database_set_next(strict, at + 1))
        out->has_database[slot_partition(strictness_slot(at), placement->partitions)] = true;
    for (uint32_t p = 0; p < placement->partitions && !out->others_move; p++)
        out->others_move = !out->has_database[p] && !placement_has_wanted(placement, (uint16_t)p);
}

/* A partition with next to no keys takes only round trips, which any number of them can share. */
static bool counts_for_batch(const struct transfer *transfer, uint16_t partition) {
    const struct progress_part part = progress_of(&transfer->mirror.progress, partition);
    return transfer->passing[partition].taking != TAKING_NOT &&
           (!part.told || part.expected >= TRANSFER_FEW_KEYS);
}

/* Asks for what is wanted, a batch from each member that can be reached. */
static void begin_taking(struct transfer *transfer, struct outboxes *boxes) {
    uint16_t under_way[RING_MAX_MEMBERS] = {0};
    bool waits = false;
    struct strict_turn turn;
    find_strict_turn(transfer, &turn);
    for (uint32_t p = 0; transfer->mirror.taking > 0 && p < transfer->core->conf.partitions; p++)
        if (counts_for_batch(transfer, (uint16_t)p))
            under_way[mirror_from(&transfer->mirror, (uint16_t)p)]++;
    for (uint32_t p = 0; p < transfer->core->conf.partitions; p++) {
        struct passing *passing = &transfer->passing[p];
        struct passage passage;
        if (passing->taking != TAKING_NOT ||
            !find_passage(transfer, (uint16_t)p, MEMBER_SELF, &passage))
            continue;
        waits = true;
        if (turn.has_database[p] ? passage.ends && turn.others_move
                                 : under_way[passage.giver] >= TRANSFER_BATCH)
            continue;
        if (passage.giver == MEMBER_SELF || passing->rest_us > now_us(transfer) ||
            transfer->mirror.erasing == p + 1 || !peers_healthy(transfer->peers, passage.giver) ||
            passing->giving != GIVING_NOT ||
            mirror_take(&transfer->mirror, (uint16_t)p, passage.giver) != RD_OK)
            continue;
        passing->taking = TAKING_ASKED;
        passing->ends = passage.ends;
        passing->held =
            (uint8_t)passage_count_places(transfer->placement, (uint16_t)p, MEMBER_SELF);
        passing->taken = 0;
        under_way[passage.giver]++;
        take_on(transfer, (uint16_t)p, boxes);
    }
    if (!waits)
        transfer->looked = transfer->placement->version;
}

/* ---- what operators are shown ---------------------------------------------------------------- */

/* True if this node is to get a place in the partition, or to lose one. */
static bool is_to_move(const struct placement *placement, uint16_t partition) {
    uint16_t wanted[PREFLIST_MAX_N];
    size_t count = placement_wanted(placement, partition, wanted);
    return preflist_contains(wanted, count, MEMBER_SELF) != placement_is_home(placement, partition);
}

uint32_t transfer_pending(const struct transfer *transfer) {
    const struct placement *placement = transfer->placement;
    uint32_t pending = 0;
    for (uint32_t p = 0; placement->wanted.preflist != NULL && p < placement->partitions; p++)
        pending += is_to_move(placement, (uint16_t)p);
    return pending;
}

/* What is to come to this node. */
static bool look_at_coming(const struct transfer *transfer, uint16_t partition,
                           struct transfer_state *out) {
    struct passage passage;
    if (!find_passage(transfer, partition, MEMBER_SELF, &passage))
        return false;
    out->comes = true;
    out->member = passage.giver;
    out->counted = out->moved.told;
    out->keys = out->moved.expected;
    if (transfer->passing != NULL && transfer->passing[partition].taking != TAKING_NOT)
        out->phase =
            transfer->passing[partition].taking == TAKING_READY ? PHASE_CLOSING : PHASE_FILLING;
    return true;
}

/* What is to leave it. */
static void look_at_leaving(const struct transfer *transfer, uint16_t partition,
                            struct transfer_state *out) {
    uint16_t wanted[PREFLIST_MAX_N];
    struct passage passage;
    size_t count = placement_wanted(transfer->placement, partition, wanted);
    out->member = wanted[0];
    for (size_t i = 0; i < count; i++)
        if (find_passage(transfer, partition, wanted[i], &passage) && passage.giver == MEMBER_SELF)
            out->member = wanted[i];
    out->counted = true;
    out->keys = core_live_keys(transfer->core, partition);
    if (transfer->passing != NULL && transfer->passing[partition].giving != GIVING_NOT)
        out->phase =
            transfer->passing[partition].giving >= GIVING_CLOSING ? PHASE_CLOSING : PHASE_FILLING;
}

bool transfer_look(const struct transfer *transfer, uint16_t partition,
                   struct transfer_state *out) {
    const struct placement *placement = transfer->placement;
    if (placement->wanted.preflist == NULL || !is_to_move(placement, partition))
        return false;
    *out = (struct transfer_state){.phase = PHASE_WAITING};
    if (mirror_to(&transfer->mirror, partition) != MEMBER_NONE ||
        mirror_from(&transfer->mirror, partition) != MEMBER_NONE)
        out->moved = progress_of(&transfer->mirror.progress, partition);
    if (!placement_is_home(placement, partition))
        return look_at_coming(transfer, partition, out);
    look_at_leaving(transfer, partition, out);
    return true;
}

/* ---- the tick -------------------------------------------------------------------------------- */

/* What is on its way goes on, and what is wanted is asked for. */
static void move_places(struct transfer *transfer) {
    const struct placement *placement = transfer->placement;
    struct outboxes boxes = {0};
    mirror_give_up(&transfer->mirror, core_request_us(transfer->core));
    for (uint32_t p = 0; transfer->mirror.any_lost && p < placement->partitions; p++)
        if ((transfer->mirror.flags[p] & MIRROR_LOST) != 0 &&
            transfer->passing[p].giving != GIVING_NOT)
            lose_taker(transfer, (uint16_t)p);
    transfer->mirror.any_lost = false;
    if ((placement->estates || placement->has_spare || transfer->ending_count > 0) &&
        placement->complete && transfer->core->store_err == RD_OK &&
        !member_is_filling(&transfer->members->items[MEMBER_SELF]))
        end_estates(transfer);
    if (transfer->mirror.giving > 0)
        give_all_on(transfer, &boxes);
    for (uint32_t p = 0; transfer->mirror.taking > 0 && p < placement->partitions; p++)
        if (transfer->passing[p].taking != TAKING_NOT)
            take_on(transfer, (uint16_t)p, &boxes);
    if (placement->complete && transfer->core->store_err == RD_OK &&
        !member_is_filling(&transfer->members->items[MEMBER_SELF]) && transfer->closed_us == 0 &&
        transfer->looked != placement->version)
        begin_taking(transfer, &boxes);
    say_all(transfer, &boxes);
}

void transfer_tick(struct transfer *transfer) {
    const struct placement *placement = transfer->placement;
    if (!placement_is_known(placement) || (placement->wanted.preflist == NULL && !transfer->leaves))
        return;
    if (placement->wanted.preflist != NULL && have_table(transfer) == RD_OK)
        move_places(transfer);
    progress_tick(&transfer->mirror.progress, now_us(transfer));
    transfer_tick_status(transfer);
    estates_close(&transfer->estates);
}

/* ---- messages -------------------------------------------------------------------------------------- */

static void hear(struct transfer *transfer, uint16_t member, uint16_t partition,
                 const struct wire_msg *msg, struct outboxes *boxes) {
    struct passing *passing = &transfer->passing[partition];
    bool gives = mirror_to(&transfer->mirror, partition) == member;
    bool takes = mirror_from(&transfer->mirror, partition) == member;
    switch ((enum transfer_step)msg->transfer.step) {
    case TRANSFER_TAKE:
        begin_giving(transfer, partition, member, boxes);
        break;
    case TRANSFER_OPEN:
        if (!takes || passing->taking != TAKING_ASKED)
            break;
        passing->taking = TAKING_OPEN;
        passing->sync = 0;
        passing->is_last_sync = false;
        passing->taken = exchange_begun(transfer->exchange, member) + 1;
        passing->their_number = msg->transfer.number;
        exchange_ask_giver(transfer->exchange, member);
        break;
    case TRANSFER_FILLED:
        if (gives && passing->giving == GIVING_OPEN && passing->number == msg->transfer.number)
            close(transfer, partition);
        else if (!gives || passing->number != msg->transfer.number)
            note(boxes, member, TRANSFER_NO, 0, partition);
        break;
    case TRANSFER_NO:
        if (takes)
            end_taking(transfer, partition);
        passing->rest_us = now_us(transfer) + TRANSFER_AGAIN_US;
        break;
    }
}

enum rd_err transfer_message(struct transfer *transfer, uint16_t member,
                             const struct wire_msg *msg) {
    struct resp_slice partitions = msg->transfer.partitions;
    struct resp_slice keys = msg->transfer.keys;
    struct outboxes boxes = {0};
    if (msg->transfer.step == TRANSFER_MEMBERS || msg->transfer.step == TRANSFER_MEMBERS_STORED) {
        hidden_moves_on_message(&transfer->estates.replace->hidden_moves, member, msg);
        return RD_OK;
    }
    if (msg->transfer.step > TRANSFER_NO || partitions.len % 2 != 0 ||
        (keys.len > 0 && keys.len != 4 * partitions.len))
        return RD_EPROTO;
    if (!placement_is_known(transfer->placement) || have_table(transfer) != RD_OK)
        return RD_OK; /* it is asked again */
    transfer->next_number++;
    for (size_t i = 0; i < partitions.len; i += 2) {
        uint16_t partition = partition_at(partitions, i);
        if (partition >= transfer->core->conf.partitions)
            return RD_EPROTO;
        if (keys.len > 0 && mirror_from(&transfer->mirror, partition) == member)
            progress_expect(&transfer->mirror.progress, partition,
                            bytes_get_u64(keys.data + 4 * i));
        hear(transfer, member, partition, msg, &boxes);
    }
    say_all(transfer, &boxes);
    return RD_OK;
}

void transfer_mirrored(struct transfer *transfer, uint64_t id, uint16_t member, enum rd_err err) {
    struct mirrored mirrored;
    if (!mirror_answered(&transfer->mirror, id, member, err, &mirrored))
        return;
    if (err == RD_OK)
        replica_mirrored(transfer->replica, mirrored.key, mirrored.batch);
    else
        lose_taker(transfer, mirrored.partition);
    blob_unref(mirrored.key);
}

void transfer_lost(struct transfer *transfer, uint16_t member) {
    for (uint32_t p = 0; transfer->passing != NULL && p < transfer->core->conf.partitions; p++) {
        if (mirror_to(&transfer->mirror, (uint16_t)p) == member)
            lose_taker(transfer, (uint16_t)p);
        if (mirror_from(&transfer->mirror, (uint16_t)p) == member &&
            transfer->passing[p].taking != TAKING_READY) /* else it may be this node's by now */
            end_taking(transfer, (uint16_t)p);
    }
}

static void check_passing(const struct transfer *transfer, uint16_t partition) {
    const struct passing *passing = &transfer->passing[partition];
    const struct mirror *mirror = &transfer->mirror;
    bool closing = passing->giving == GIVING_CLOSING || passing->giving == GIVING_PROMISED;
    assert((passing->giving != GIVING_NOT) == (mirror_to(mirror, partition) != MEMBER_NONE));
    assert((passing->taking != TAKING_NOT) == (mirror_from(mirror, partition) != MEMBER_NONE));
    assert(mirror_to(mirror, partition) != MEMBER_SELF);
    assert(mirror_from(mirror, partition) != MEMBER_SELF);
    assert(mirror_is_closing(mirror, partition) == closing);
    assert(passing->giving == GIVING_NOT ||
           passing->place / transfer->width == partition); /* it is one of the partition's */
    assert(passing->giving != GIVING_PROMISED || passing->until <= transfer->birth->row);
    if (passing->giving != GIVING_NOT && transfer->placement->complete)
        passage_check(transfer->placement, transfer->members, partition,
                      mirror_to(mirror, partition));
}

void transfer_check(const struct transfer *transfer) {
    mirror_check(&transfer->mirror);
    assert(transfer->passing != NULL || transfer->mirror.giving + transfer->mirror.taking == 0);
    for (uint32_t p = 0; transfer->passing != NULL && p < transfer->core->conf.partitions; p++)
        check_passing(transfer, (uint16_t)p);
    assert(transfer->ending_count <= TRANSFER_BATCH);
    assert(transfer->ending_count == 0 || transfer->ending_row <= transfer->birth->row);
    for (size_t i = 1; i < transfer->ending_count; i++)
        assert(transfer->ending[i - 1] < transfer->ending[i]); /* as birth_give wants them */
}
