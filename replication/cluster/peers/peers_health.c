/* What a node knows of its peers' health, for routing: who is asked first, who is passed over, and who is found out about first. The rules
 * are in failure.c; links are peers.c's. */
#include "replication/cluster/peers/peers.h"

#define CHECK_US 1000 /* one probe in so long is enough for all who wonder */

static uint64_t now_us(const struct peers *peers) {
    return peers->core->now.mono_us;
}

void peers_missed(struct peers *peers, uint16_t member, uint64_t asked_us) {
    if (member < peers->peer_count)
        watch_missed(&peers->failure, &peers->peers[member].watch, asked_us);
}

void peers_served(struct peers *peers, uint16_t member) {
    if (member >= peers->peer_count)
        return;
    peers->revived |= !peers_answers(peers, member);
    watch_served(&peers->failure, &peers->peers[member].watch);
}

bool peers_answers(const struct peers *peers, uint16_t member) {
    return member < peers->peer_count &&
           watch_answers(&peers->failure, &peers->peers[member].watch);
}

uint64_t peers_far_us(const struct peers *peers, uint16_t member) {
    return member < peers->peer_count ? watch_far_us(&peers->peers[member].watch) : 0;
}

bool peers_silent(const struct peers *peers, uint16_t member, uint64_t since_us) {
    return member < peers->peer_count && peers->peers[member].watch.heard_us <= since_us;
}

bool peers_check_on(struct peers *peers, uint16_t member) {
    struct wire_msg msg = {.kind = WIRE_PROBE};
    if (!peers_reachable(peers, member))
        return false;
    struct peer *peer = &peers->peers[member];
    if (peer->checked_us != 0 && now_us(peers) - peer->checked_us < CHECK_US)
        return true;
    peer->checked_us = now_us(peers);
    msg.probe.sent_us = now_us(peers);
    return peers_say(peers, member, &msg);
}

bool peers_take_turned(struct peers *peers) {
    bool turned = peers->turned;
    peers->turned = false;
    return turned;
}

bool peers_take_revived(struct peers *peers) {
    bool revived = peers->revived;
    peers->revived = false;
    return revived;
}

bool peers_view_is_fresh(const struct peers *peers) {
    return failure_is_fresh(&peers->failure);
}

bool peers_is_awake(const struct peers *peers, uint64_t now_us) {
    return failure_is_awake(&peers->failure, now_us);
}

bool peers_have_been_silent(const struct peers *peers, uint64_t since_us) {
    for (uint16_t i = MEMBER_SELF + 1; i < peers->peer_count; i++) {
        const struct watch *watch = &peers->peers[i].watch;
        if (watch->suspect_us >= since_us || watch->resumed_us >= since_us ||
            watch->up_us >= since_us || watch->overdue_us >= since_us)
            return true;
    }
    return false;
}

bool peers_is_current(const struct peers *peers, uint16_t member) {
    return member < peers->peer_count &&
           watch_is_current(&peers->failure, &peers->peers[member].watch);
}

bool peers_is_proven(const struct peers *peers, uint16_t member) {
    return member < peers->peer_count &&
           watch_is_proven(&peers->failure, &peers->peers[member].watch);
}

bool peers_awaits_proof(const struct peers *peers, uint16_t member) {
    return peers_reachable(peers, member) && peers->peers[member].watch.state == WATCH_UP &&
           !peers_is_proven(peers, member);
}

void peers_served_since(struct peers *peers, uint16_t member, uint64_t asked_us) {
    if (member != MEMBER_SELF && member < peers->peer_count)
        latency_count(&peers->peers[member].times, now_us(peers) - asked_us);
    peers_served(peers, member);
}

void peers_served_at_once(struct peers *peers, uint16_t member, uint64_t asked_us) {
    if (member != MEMBER_SELF && member < peers->peer_count)
        watch_timed(&peers->failure, &peers->peers[member].watch, asked_us);
    peers_served_since(peers, member, asked_us);
}

void peers_answered(struct peers *peers, uint16_t member, uint64_t us) {
    if (member < peers->peer_count)
        latency_add(&peers->peers[member].latency, us);
}

const struct latency *peers_latency(const struct peers *peers, uint16_t member) {
    return member < peers->peer_count ? &peers->peers[member].latency : NULL;
}

bool peers_is_just_back(const struct peers *peers, uint16_t member) {
    enum { JUST_BACK_US = 3000000 };
    if (member == MEMBER_SELF || member >= peers->peer_count)
        return false;
    const struct watch *watch = &peers->peers[member].watch;
    return (watch->times_up != 1 || peers->core->generation != 1) &&
           now_us(peers) - watch->up_us < JUST_BACK_US;
}

uint32_t peers_slowness(const struct peers *peers, uint16_t member) {
    if (member >= peers->peer_count)
        return 0;
    const struct peer *peer = &peers->peers[member];
    uint64_t waiting_us = peer->watch.waiting_us, late_us = peers->failure.late_us;
    if (waiting_us != 0 && waiting_us < late_us)
        waiting_us = late_us; /* this node was late itself */
    uint32_t owes = waiting_us == 0 ? 0 : latency_rank_of(now_us(peers) - waiting_us);
    uint32_t usually = latency_rank(&peer->latency);
    if (peer->slow_parts != 0) /* behind a healthy peer whose answers were late in the past */
        usually += latency_rank_of(UINT32_MAX);
    return owes > usually ? owes : usually;
}

/* ---- for those who choose among peers -------------------------------------------------------- */

bool peers_is_vacant(const struct peers *peers, uint16_t member) {
    return member < peers->peer_count && peers->peers[member].vacant;
}

static struct node_id holder_of(const struct peers *peers, const struct node_id *id) {
    return peers->birth != NULL ? successors_holder(&peers->birth->successors, id) : *id;
}

uint16_t peers_holder(const struct peers *peers, const struct node_id *id) {
    struct node_id holder = holder_of(peers, id);
    return members_find(peers->members, &holder);
}

bool peers_holds(const struct peers *peers, uint16_t member, const struct node_id *id) {
    struct node_id holder = holder_of(peers, id);
    return node_id_compare(&holder, &peers->members->items[member].id) == 0;
}

uint16_t peers_reachable_count(const struct peers *peers) {
    uint16_t count = 0;
    for (uint16_t i = 0; i < peers->peer_count; i++)
        count += peers_reachable(peers, i);
    return count;
}

uint16_t peers_random(struct peers *peers) {
    uint16_t count = peers_reachable_count(peers);
    if (count == 0)
        return MEMBER_NONE;
    uint64_t pick = prng_below(&peers->core->prng, count);
    for (uint16_t i = 0; i < peers->peer_count; i++)
        if (peers_reachable(peers, i) && pick-- == 0)
            return i;
    return MEMBER_NONE;
}
