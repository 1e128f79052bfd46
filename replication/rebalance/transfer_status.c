/* When a node that joins has become a member, and when one that leaves has left; see transfer.h.
 *
 * Invariant: a node that may have said that it has left keeps nothing more for others, also after a
 * restart. They would not take it from a node that is gone. */
#include "replication/rebalance/transfer.h"

#include "replication/replica/hints/hints.h"

#define GIVE_UP_US 60000000

static uint64_t now_us(const struct transfer *transfer) {
    return transfer->core->now.mono_us;
}

bool transfer_owns_nothing(const struct transfer *transfer, uint16_t member) {
    enum layout_status status =
        layout_status(&transfer->birth->certificate.layout, &transfer->members->items[member].id);
    return (status == LAYOUT_LEAVING || status == LAYOUT_JOINING) &&
           placement_homes_of(transfer->placement, member) == 0;
}

void transfer_note_same(struct transfer *transfer, uint16_t member) {
    transfer->same[member] = transfer->birth->certificate.layout.hash;
}

bool transfer_all_know(struct transfer *transfer) {
    const struct placement *placement = transfer->placement;
    uint64_t hash = transfer->birth->certificate.layout.hash;
    bool all = true, ask = transfer->asked_us + TRANSFER_AGAIN_US <= now_us(transfer);
    for (size_t i = 0; i < placement->count; i++) {
        uint16_t member = placement->to_member[i];
        bool absent =
            transfer_owns_nothing(transfer, member) &&
            !peers_reachable(transfer->peers, member); /* and nobody needs it to come back */
        if (member == MEMBER_SELF || transfer->same[member] == hash || absent ||
            estate_is(transfer->members, member))
            continue;
        all = false;
        if (ask)
            birth_tell_layout(transfer->birth, member, LAYOUT_ECHO);
    }
    if (ask)
        transfer->asked_us = now_us(transfer);
    return all;
}

/* Tells all where the others are: two that have just come may know that of each other by this node
 * alone. Over every link, since whoever hears over one that this node has left closes them all. */
static void introduce_all(struct transfer *transfer) {
    struct wire_msg msg = {.kind = WIRE_ENTRIES};
    struct buf entries = {0};
    struct blob *frame = NULL;
    enum rd_err err = members_encode_all(transfer->members, &entries);
    msg.entries.entries = resp_slice_of(&entries);
    if (err == RD_OK && wire_encode(&msg, &frame) == RD_OK) {
        peers_send_everywhere(transfer->peers, frame);
        blob_unref(frame);
    }
    buf_free(&entries);
}

static enum layout_status own_status(const struct transfer *transfer) {
    return layout_status(&transfer->birth->certificate.layout, &transfer->core->self);
}

static void close_node(struct transfer *transfer) {
    transfer->closed_us = now_us(transfer) > 0 ? now_us(transfer) : 1;
    transfer->closed_row = birth_store(transfer->birth);
}

/* A comparison from before the record says nothing about a place that is to end now. */
static void follow_record(struct transfer *transfer) {
    const uint64_t hash = replica_record_hash(&transfer->birth->certificate.layout.record);
    const uint32_t old = transfer->width, width = birth_width(transfer->birth);
    if (transfer->record_hash != hash)
        estates_compare_anew(&transfer->estates);
    transfer->record_hash = hash;
    transfer->width = width;
    if (transfer->passing == NULL || old == width)
        return;
    for (uint32_t p = 0; p < transfer->core->conf.partitions; p++)
        transfer->passing[p].place = layout_renumber(transfer->passing[p].place, old, width);
    for (size_t i = 0; i < transfer->ending_count; i++)
        transfer->ending[i] = layout_renumber(transfer->ending[i], old, width);
}

void transfer_resume(struct transfer *transfer) {
    follow_record(transfer);
    if (transfer->resumed || !placement_is_known(transfer->placement))
        return;
    transfer->resumed = true;
    if (own_status(transfer) == LAYOUT_LEAVING && transfer->placement->owned == 0)
        close_node(transfer);
}

/* Closes the node when it has given away all, and then says that it has left. Its disk has to
 * know first that it leaves, for transfer_resume. */
static void go_on_leaving(struct transfer *transfer) {
    if (transfer->placement->owned > 0 || transfer->mirror.giving > 0 ||
        transfer->mirror.taking > 0 || !transfer->hints->ledger.counted ||
        transfer->hints->ledger.bytes > 0 || !transfer_all_know(transfer))
        return;
    if (transfer->closed_us == 0)
        close_node(transfer);
    uint64_t last_us = 2 * core_request_us(transfer->core);
    if (transfer->co->in_flight == 0 && hints_are_none(transfer->hints) &&
        transfer->closed_us + last_us <= now_us(transfer) &&
        transfer->birth->row_durable >= transfer->closed_row &&
        transfer->said_us + TRANSFER_AGAIN_US <= now_us(transfer)) {
        transfer->said_us = now_us(transfer);
        introduce_all(transfer);
        birth_say_left(transfer->birth);
    }
}

/* Says that this node has got its share, or has given all away. */
static void change_status(struct transfer *transfer) {
    const struct node_id *self = &transfer->core->self;
    enum layout_status status = own_status(transfer);
    if (transfer->leaves && status < LAYOUT_LEAVING) {
        estates_compare_anew(&transfer->estates);
        (void)birth_raise(transfer->birth, self, LAYOUT_LEAVING);
    }
    if ((status == LAYOUT_JOINING || status == LAYOUT_TAKING) &&
        transfer->looked == transfer->placement->version && transfer->mirror.taking == 0)
        (void)birth_raise(transfer->birth, self, LAYOUT_MEMBER);
    if (status == LAYOUT_LEAVING)
        go_on_leaving(transfer);
}

/* Who wanted to join and vanished before it got a place is no member: everybody would wait for it
 * for ever. */
static void give_up_joining(struct transfer *transfer) {
    const struct layout *layout = &transfer->birth->certificate.layout;
    for (size_t i = 0; i < layout->member_count; i++) {
        struct node_id id = layout->members[i].id;
        uint16_t member = members_find(transfer->members, &id);
        if (layout->members[i].status != LAYOUT_JOINING || member == MEMBER_SELF ||
            member >= transfer->peers->peer_count ||
            placement_homes_of(transfer->placement, member) > 0 ||
            transfer->peers->peers[member].watch.alive_us + GIVE_UP_US > now_us(transfer))
            continue;
        (void)birth_raise(transfer->birth, &id, LAYOUT_GIVEN_UP);
        return; /* the list has changed */
    }
}

void transfer_tick_status(struct transfer *transfer) {
    change_status(transfer);
    give_up_joining(transfer);
}

enum rd_err transfer_leave(struct transfer *transfer) {
    uint32_t others = 0;
    for (size_t i = 0; i < transfer->placement->count; i++) {
        uint16_t member = transfer->placement->to_member[i];
        others += member != MEMBER_SELF && transfer->placement->wanted_of[member] > 0;
    }
    if (others == 0)
        return RD_EREFUSED;
    transfer->leaves = true;
    return RD_OK;
}
