/* Both ends of a conditional write. See op_conditional.h.
 *
 * While it is out, request->write is a round that has been planned. A home's `asked` says that its
 * answer is still awaited; the others get the write again if it becomes an ordinary one. */
#include "replication/requests/op_conditional.h"

#include <assert.h>

#include "replication/requests/coordinator.h"

/* The sender and the replica that takes its write. */
#define HOMES_HEARD 2

/* Hints begin to arrive within this time after a member is back. */
#define HINTS_BEGIN_US 3000000

static uint64_t timeout_us(const struct coordinator *co) {
    return (uint64_t)co->core->conf.request_timeout_ms * 1000;
}

/* ---- both ends ------------------------------------------------------------------------------- */

static uint16_t first_home(const struct coordinator *co, uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N];
    if (!placement_is_known(co->placement) || placement_homes(co->placement, partition, homes) == 0)
        return MEMBER_NONE;
    return homes[0];
}

void op_conditional_note_turn(struct coordinator *co, uint16_t member, uint16_t partition) {
    if (member != first_home(co, partition))
        co->rmw.contested_us = co->core->now.mono_us + timeout_us(co);
}

void op_conditional_note_hint(struct coordinator *co) {
    co->rmw.contested_us = co->core->now.mono_us + timeout_us(co);
}

static bool may_be_contested(const struct coordinator *co) {
    const uint64_t now_us = co->core->now.mono_us;
    const bool has_restarted = co->core->generation > 1;
    return now_us < co->rmw.contested_us ||
           (has_restarted && now_us < co->peers->started_us + timeout_us(co));
}

/* True if this node is a home of the partition, and as far as it knows only the first home takes
 * turns. */
static bool is_calm(const struct coordinator *co, uint16_t partition) {
    return !may_be_contested(co) && co->core->store_err == RD_OK &&
           coordinator_is_home(co, partition) && mirror_to(co->mirror, partition) == MEMBER_NONE &&
           mirror_from(co->mirror, partition) == MEMBER_NONE;
}

/* As with a forwarded write, a node that was suspended cannot tell how old a proposal is. Clients
 * that wait for the key are woken by turns. */
static bool takes_proposal(struct coordinator *co, uint16_t member, struct resp_slice key) {
    return peers_is_proven(co->peers, member) && !awaited_has(&co->awaited, key);
}

bool op_conditional_holds(struct coordinator *co, const struct asker *asker,
                          const struct row_name *name, uint64_t digest) {
    const uint16_t partition = slot_partition(name->slot, co->core->conf.partitions);
    const uint16_t first = first_home(co, partition);
    if (!is_calm(co, partition) || op_rmw_has_turn(co, name->key))
        return false;
    if (first != MEMBER_SELF)
        return asker->member == first && asker->digest == digest;
    return asker->digest == (digest ^ co->core->actors.incarnation) &&
           takes_proposal(co, asker->member, name->key);
}

/* ---- sending --------------------------------------------------------------------------------- */

static bool is_just_back(const struct coordinator *co, uint16_t member) {
    const struct watch *watch = &co->peers->peers[member].watch;
    const bool has_just_met = watch->times_up == 1 && co->core->generation == 1;
    return !has_just_met && co->core->now.mono_us - watch->up_us < HINTS_BEGIN_US;
}

/* A write that nobody answers has an unknown outcome, so it goes only to those who have just
 * answered something. */
static bool will_answer(const struct coordinator *co, uint16_t member) {
    return peers_healthy(co->peers, member) && peers_answers(co->peers, member) &&
           peers_protocol(co->peers, member) >= CONDITIONS_SINCE &&
           !member_is_filling(&co->members->items[member]);
}

static bool quorums_fit(const struct coordinator *co, const struct write_order *order,
                        size_t homes) {
    const struct node_conf *conf = &co->core->conf;
    const uint32_t w = order->w < conf->w ? order->w : conf->w;
    return homes > 1 && w > 1 && w + HOMES_HEARD > homes &&
           (order->r != 0 ? order->r : conf->r) <= HOMES_HEARD;
}

uint16_t op_conditional_first_home(const struct coordinator *co, const struct request *request) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = coordinator_homes(co, request, homes);
    if (!quorums_fit(co, &request->order, count) || !is_calm(co, request->partition))
        return MEMBER_NONE;
    for (size_t i = 0; i < count; i++)
        if (homes[i] != MEMBER_SELF && (!will_answer(co, homes[i]) || is_just_back(co, homes[i])))
            return MEMBER_NONE;
    return homes[0];
}

bool op_conditional_may_try(const struct coordinator *co, const struct request *head) {
    const struct row_name name = {head->hash_slot, {head->key->bytes, head->key->len}};
    /* What is not in this node's memory is hardly in theirs, and they would refuse. */
    return op_conditional_first_home(co, head) == MEMBER_SELF &&
           replica_has_at_hand(co->replica, &name);
}

static bool all_are_planned(const struct write_targets *to) {
    for (uint8_t i = 0; i < to->home_count; i++)
        if (to->all[i].missed)
            return false;
    return to->home_count > 1 && to->all[0].member == MEMBER_SELF;
}

bool op_conditional_send(struct coordinator *co, struct request *head, struct replica_entry *entry,
                         struct object *next) {
    struct write_targets *to = &head->write.to;
    struct blob *frame = NULL;
    assert(head->kind == REQUEST_WRITE && head->write.round == 1 && !head->write.sent);
    if (!all_are_planned(to) ||
        write_targets_conditional_frame(head, replica_digest(entry), &frame) != RD_OK ||
        !replica_reserve(entry)) {
        blob_unref(frame);
        object_free(next);
        return false;
    }
    head->kind = REQUEST_CONDITIONAL;
    head->rmw->conditional = (struct conditional){
        .entry = entry, .next = *next, .incarnation = co->core->actors.incarnation};
    *next = (struct object){0};
    for (uint8_t i = 1; i < to->home_count; i++) {
        struct write_target *home = &to->all[i];
        home->asked = peers_send(co->peers, home->member, frame);
        assert(home->asked); /* it is healthy, so it has a link */
        home->asked_us = co->core->now.mono_us;
        coordinator_carries(co, home->member,
                            core_cargo_of(co->core, head->write.encoded, frame->len));
    }
    blob_unref(frame);
    co->core->stats.conditional_writes++;
    return true;
}

/* ---- how it ends ----------------------------------------------------------------------------- */

/* Leaves the own copy as it is. */
static void withdraw(struct coordinator *co, struct request *head) {
    struct conditional *conditional = &head->rmw->conditional;
    replica_release(co->replica, conditional->entry);
    object_free(&conditional->next);
    *conditional = (struct conditional){0};
}

/* A replica may have the dots of the write, which the own copy will never get. */
static void burn_dots(struct coordinator *co, uint64_t incarnation) {
    if (incarnation == co->core->actors.incarnation && !RD_PLANTED(co->core, LOST_TURN_NOT_BURNT))
        core_begin_incarnation(co->core);
}

static void fail_unknown(struct coordinator *co, struct request *head) {
    burn_dots(co, head->rmw->conditional.incarnation);
    withdraw(co, head);
    co->core->stats.quorum_failures_write++;
    coordinator_fail(co, head, RD_EUNKNOWN,
                     "no other replica has acknowledged it, and not all have refused it: the "
                     "write may have happened");
}

static void read_instead(struct coordinator *co, struct request *head) {
    withdraw(co, head);
    co->core->stats.conditional_refusals++;
    coordinator_rename(co, head); /* the next write has the same round */
    op_write_release(head);
    op_rmw_read_homes(co, head);
}

/* Stores it here, and goes on as an ordinary write. False: the request has ended. */
static bool make_ordinary(struct coordinator *co, struct request *head) {
    struct conditional *conditional = &head->rmw->conditional;
    const struct asker asker = request_asker(head, head->write.round);
    enum rd_err err = replica_redeem(co->replica, conditional->entry, &conditional->next,
                                     head->write.encoded, &asker);
    conditional->entry = NULL;
    head->kind = REQUEST_WRITE;
    head->write.sent = true;
    if (err != RD_OK) {
        burn_dots(co, conditional->incarnation);
        coordinator_fail(co, head, RD_EUNKNOWN, "out of memory; the write may have happened");
        return false;
    }
    op_write_send(co, head);
    return true;
}

/* With nobody contradicting, the own copy is as good as what a turn could read now. Fallback
 * replicas hardly have hints for this node: none has come lately. */
static bool may_go_on_unheard(const struct coordinator *co, const struct request *head) {
    uint16_t fallback;
    return head->rmw->conditional.refused == 0 &&
           coordinator_fallbacks(co, head->partition, &fallback, 1) > 0;
}

static void go_on_unheard(struct coordinator *co, struct request *head) {
    if (make_ordinary(co, head))
        op_write_review(co, head);
}

/* A home will not acknowledge it. `refused`: it has not stored it, and never will. */
static void count_out(struct coordinator *co, struct request *head, struct write_target *home,
                      bool refused) {
    struct conditional *conditional = &head->rmw->conditional;
    const uint8_t others = head->write.to.home_count - 1;
    home->asked = false;
    conditional->refused += refused;
    conditional->failed += !refused;
    if (conditional->refused + conditional->failed < others)
        return;
    if (conditional->failed == 0)
        read_instead(co, head);
    else if (may_go_on_unheard(co, head))
        go_on_unheard(co, head);
    else
        fail_unknown(co, head);
}

void op_conditional_answer(struct coordinator *co, struct request *head,
                           const struct write_answer *answer) {
    struct write_target *home = write_targets_find(head, answer->member, answer->round);
    if (home == NULL) {
        co->core->stats.late_answers++;
    } else if (answer->err != RD_OK) {
        peers_served_since(co->peers, home->member, home->asked_us);
        count_out(co, head, home, answer->err == RD_EAGAIN);
    } else if (make_ordinary(co, head)) {
        head->write.taken = true;
        op_write_answer(co, head, answer);
    }
}

void op_conditional_lost(struct coordinator *co, struct request *head, uint16_t member) {
    struct write_target *home = write_targets_find(head, member, head->write.round);
    if (home != NULL)
        count_out(co, head, home, false);
}

void op_conditional_review(struct coordinator *co, struct request *head) {
    const struct write_targets *to = &head->write.to;
    for (uint8_t i = 1; i < to->home_count; i++)
        if (to->all[i].asked &&
            !coordinator_holds_up(co, head, to->all[i].member, true, to->all[i].asked_us))
            return;
    if (may_go_on_unheard(co, head))
        go_on_unheard(co, head);
}

void op_conditional_expired(struct coordinator *co, struct request *head) {
    if (coordinator_waits_on(co, head, write_targets_hope(co, head)))
        return;
    write_targets_finish(co, head, true);
    fail_unknown(co, head);
}

void op_conditional_check(const struct request *head) {
    const struct conditional *conditional = &head->rmw->conditional;
    const struct write_targets *to = &head->write.to;
    uint8_t awaited = 0;
    for (uint8_t i = 0; i < to->count; i++)
        awaited += to->all[i].asked;
    assert(conditional->entry != NULL && !head->replied && to->count == to->home_count);
    assert(awaited > 0 && awaited + conditional->refused + conditional->failed == to->count - 1);
}
