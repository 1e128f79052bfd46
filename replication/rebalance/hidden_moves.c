/* Who must know of a move, and who must be asked for one. See hidden_moves.h. */
#include "replication/rebalance/hidden_moves.h"

#include "base/text.h"

#define ASK_AGAIN_US (2 * PEERS_TICK_US)
#define WARN_FIRST_US 10000000
#define WARN_AGAIN_US 60000000

static const struct layout *layout_of(const struct hidden_moves *moves) {
    return &moves->birth->certificate.layout;
}

static const struct node_id *id_of(const struct hidden_moves *moves, uint16_t member) {
    return &moves->birth->members->items[member].id;
}

static void say(struct hidden_moves *moves, uint16_t member, unsigned step) {
    struct wire_msg msg = {.kind = WIRE_TRANSFER};
    msg.transfer.step = step;
    msg.transfer.number = layout_of(moves)->member_hash;
    peers_say(moves->birth->peers, member, &msg);
}

/* ---- before a place closes ------------------------------------------------------------------- */

static bool has_stored_members(struct hidden_moves *moves, uint16_t member) {
    struct hidden_moves_member *other = &moves->members[member];
    const uint64_t now_us = moves->birth->core->now.mono_us;
    if (other->stored_hash == layout_of(moves)->member_hash)
        return true;
    if (peers_reachable(moves->birth->peers, member) && other->ask_us <= now_us) {
        other->ask_us = now_us + ASK_AGAIN_US;
        say(moves, member, TRANSFER_MEMBERS);
    }
    return false;
}

size_t hidden_moves_list_mates(const struct placement *placement, uint16_t partition,
                               uint16_t member, uint16_t *out) {
    const size_t count = placement_near_for(placement, partition, member, out);
    return count > 1 ? count : placement_homes(placement, partition, out);
}

bool hidden_moves_may_close(struct hidden_moves *moves, uint16_t partition) {
    const struct core *core = moves->birth->core;
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count =
        RD_PLANTED(core, WITNESS_FROM_AFAR)
            ? placement_homes(moves->placement, partition, homes)
            : hidden_moves_list_mates(moves->placement, partition, MEMBER_SELF, homes);
    uint32_t others = 0;
    uint32_t stored = 0;
    for (size_t i = 0; i < count; i++) {
        if (homes[i] == MEMBER_SELF || node_id_is_estate(id_of(moves, homes[i])))
            continue;
        others++;
        stored += has_stored_members(moves, homes[i]);
    }
    return stored >= least(others, most(core->conf.w - 1, 1));
}

void hidden_moves_on_message(struct hidden_moves *moves, uint16_t member,
                             const struct wire_msg *msg) {
    struct birth *birth = moves->birth;
    const uint64_t hash = layout_of(moves)->member_hash;
    if (msg->transfer.step == TRANSFER_MEMBERS_STORED) {
        moves->members[member].stored_hash = msg->transfer.number;
        return;
    }
    if (msg->transfer.number != hash) {
        birth_ask_layout(birth, member, &moves->members[member].hear_us);
        return;
    }
    if (moves->stored_hash != hash) {
        moves->stored_hash = hash;
        moves->stored_row = birth_store(birth);
    }
    if (birth->row_durable >= moves->stored_row)
        say(moves, member, TRANSFER_MEMBERS_STORED);
}

/* ---- before a successor counts --------------------------------------------------------------- */

void hidden_moves_note_same(struct hidden_moves *moves, uint16_t member) {
    if (peers_is_aware(moves->birth->peers, member))
        moves->members[member].heard_epoch = moves->birth->epoch;
}

/* The last status of a member that is gone counts until its places have been made up for. */
static bool is_changing(const struct hidden_moves *moves, const struct layout_member *member) {
    const struct certificate *certificate = &moves->birth->certificate;
    const struct members *members = moves->birth->members;
    if ((member->status != LAYOUT_TAKING && member->status != LAYOUT_LEAVING) ||
        node_id_is_estate(&member->id))
        return false;
    if (!successors_is_gone(&certificate->successors, &member->id))
        return true;
    const struct node_id id = successors_holder(&certificate->successors, &member->id);
    const uint16_t holder = members_find(members, &id);
    return holder != MEMBER_NONE && placement_homes_of(moves->placement, holder) > 0 &&
           member_is_rebuilding(&members->items[holder]);
}

/* One that has no place yet, or none any more, may stay away for good. So does one whose disk is
 * lost. */
static bool is_awaited(const struct hidden_moves *moves, uint16_t member) {
    const enum layout_status status = layout_status(layout_of(moves), id_of(moves, member));
    return member != MEMBER_SELF && !node_id_is_estate(id_of(moves, member)) &&
           moves->members[member].heard_epoch != moves->birth->epoch && status != LAYOUT_JOINING &&
           (status != LAYOUT_LEAVING || placement_homes_of(moves->placement, member) > 0) &&
           !peers_is_vacant(moves->birth->peers, member);
}

static void warn(struct hidden_moves *moves, uint16_t member) {
    const struct core *core = moves->birth->core;
    char hex[NODE_ID_HEX + 1];
    if (moves->warn_us == 0)
        moves->warn_us = core->now.mono_us + WARN_FIRST_US;
    if (moves->warn_us > core->now.mono_us)
        return;
    moves->warn_us = core->now.mono_us + WARN_AGAIN_US;
    text_hex(id_of(moves, member)->bytes, NODE_ID_BYTES, hex);
    effects_log(core->effects, LOG_WARNING,
                "Taking over the partitions of a lost node waits for node %.8s: members were "
                "changing, so it may have been given some of them. Start it, or remove it",
                hex);
}

bool hidden_moves_are_none(struct hidden_moves *moves, bool is_moving) {
    const struct layout *layout = layout_of(moves);
    uint16_t awaited = MEMBER_NONE;
    if (RD_PLANTED(moves->birth->core, TWO_HOLDERS_FOR_ONE_PLACE))
        return true;
    is_moving |= replica_record_is_open(&layout->record);
    for (size_t i = 0; i < layout->member_count && !is_moving; i++)
        is_moving = is_changing(moves, &layout->members[i]);
    is_moving = is_moving && !RD_PLANTED(moves->birth->core, TWO_VOTERS_FOR_ONE_PLACE);
    for (size_t i = 0; is_moving && i < moves->placement->count; i++) {
        const uint16_t member = moves->placement->to_member[i];
        if (!is_awaited(moves, member))
            continue;
        awaited = member;
        birth_ask_layout(moves->birth, member, &moves->members[member].hear_us);
    }
    if (awaited == MEMBER_NONE)
        moves->warn_us = 0;
    else
        warn(moves, awaited);
    return awaited == MEMBER_NONE;
}
