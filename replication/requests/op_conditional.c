/* Both ends of a conditional write. See op_conditional.h.
 *
 * While it is out, request->write is a round that has been planned. A home's `asked` says that its
 * answer is still awaited; the others get the write again if it becomes an ordinary one. */
#include "replication/requests/op_conditional.h"

#include <assert.h>

#include "replication/requests/coordinator.h"
#include "replication/requests/together.h"

/* The sender and the replica that takes its write. */
#define HOMES_HEARD 2

/* Hints begin to arrive within this time after a member is back. */
#define HINTS_BEGIN_US 3000000

/* A backlog of hints is taken to have ended after so long without one: their sender pauses behind
 * large ones, and when it is busy. */
#define HINTS_PAUSE_US 30000000

/* ---- both ends ------------------------------------------------------------------------------- */

static uint16_t first_home(const struct coordinator *co, uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N];
    if (!placement_is_known(co->placement) || placement_homes(co->placement, partition, homes) == 0)
        return MEMBER_NONE;
    return homes[0];
}

void op_conditional_note_turn(struct coordinator *co, uint16_t member, uint16_t partition) {
    if (member != first_home(co, partition))
        co->rmw.contested_us = co->core->now.mono_us;
    if (!coordinator_healthy(co, member))
        co->rmw.doubted_us[partition % RMW_DOUBTED] = co->core->now.mono_us;
}

static bool has_backlog(const struct coordinator *co) {
    return co->rmw.backlog_us != 0 && co->core->now.mono_us - co->rmw.backlog_us < HINTS_PAUSE_US;
}

void op_conditional_note_hint(struct coordinator *co, uint16_t member) {
    const uint64_t now_us = co->core->now.mono_us;
    co->rmw.contested_us = now_us;
    if (has_backlog(co) || now_us - co->peers->peers[member].watch.up_us < HINTS_PAUSE_US)
        co->rmw.backlog_us = now_us;
}

/* True if a request that began at `since_us` may still be running. */
static bool may_still_run(const struct core *core, uint64_t since_us) {
    return core->now.mono_us < since_us + core_timeout_us(core, since_us);
}

static bool may_be_contested(const struct coordinator *co) {
    const bool has_restarted = co->core->generation > 1;
    return (co->rmw.contested_us != 0 && may_still_run(co->core, co->rmw.contested_us)) ||
           (has_restarted && may_still_run(co->core, co->peers->started_us));
}

/* True if this node is a home of the partition, and as far as it knows only the first home takes
 * turns. */
static bool is_calm(const struct coordinator *co, uint16_t partition) {
    return !may_be_contested(co) && co->core->store_err == RD_OK &&
           co->core->disk_state != DISK_FULL && coordinator_is_home(co, partition) &&
           mirror_to(co->mirror, partition) == MEMBER_NONE &&
           mirror_from(co->mirror, partition) == MEMBER_NONE;
}

/* As with a forwarded write, a node that was suspended cannot tell how old a proposal is. Clients
 * that wait for the key are woken by turns. */
static bool takes_proposal(struct coordinator *co, uint16_t member, struct resp_slice key) {
    return peers_is_proven(co->peers, member) && !awaited_has(&co->awaited, key);
}

bool op_conditional_is_first(const struct coordinator *co, uint16_t partition) {
    return first_home(co, partition) == MEMBER_SELF;
}

bool op_conditional_may_overtake(const struct coordinator *co, uint16_t partition) {
    const uint16_t first = first_home(co, partition);
    return first != MEMBER_SELF && first != MEMBER_NONE && peers_healthy(co->peers, first);
}

bool op_conditional_is_proposal(const struct coordinator *co, const struct row_name *name) {
    return op_conditional_is_first(co, slot_partition(name->slot, co->core->conf.partitions));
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

bool op_conditional_doubts_own_copy(const struct coordinator *co, const struct request *head) {
    uint16_t homes[PREFLIST_MAX_N];
    const bool doubts_all = may_be_contested(co) || has_backlog(co);
    for (size_t i = coordinator_homes(co, head, homes); i > 0; i--) {
        const uint16_t home = homes[i - 1];
        if (home == MEMBER_SELF)
            continue;
        if (peers_awaits_proof(co->peers, home) || /* this node has stood still */
            (coordinator_healthy(co, home) && (doubts_all || is_just_back(co, home))))
            return true;
    }
    return false;
}

/* A write that nobody answers has an unknown outcome, so it goes only to those who have just
 * answered something. */
static bool will_answer(const struct coordinator *co, uint16_t member) {
    return peers_stays(co->peers, member) && peers_answers(co->peers, member) &&
           !peers_is_full(co->peers, member) &&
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
    const struct row_name name = request_row_name(head);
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

static bool is_written(const struct request *leg) {
    assert(leg->kind == REQUEST_WRITE && leg->write.round <= 1 && !leg->write.sent);
    return leg->write.round == 1;
}

/* Errors: as wire_encode. */
static enum rd_err make_frame(struct request *const *legs, struct replica_entry *const *entries,
                              size_t count, struct blob **out) {
    struct buf frames = {0};
    enum rd_err err = RD_OK;
    if (count == 1)
        return write_targets_conditional_frame(legs[0], replica_digest(entries[0]), out);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        struct blob *frame = NULL;
        err = write_targets_conditional_frame(legs[i], replica_digest(entries[i]), &frame);
        if (err == RD_OK)
            err = buf_append(&frames, frame->bytes, frame->len);
        blob_unref(frame);
    }
    if (err == RD_OK)
        err = together_frame(resp_slice_of(&frames), out);
    buf_free(&frames);
    return err;
}

/* Makes a leg one that is out, behind `last` in the ring; NULL: it is the first. */
static void put_out(struct coordinator *co, struct request *leg, struct request *last,
                    struct replica_entry *entry, struct object *next) {
    struct write_targets *to = &leg->write.to;
    const struct blob *sent = leg->write.delta != NULL ? leg->write.delta : leg->write.encoded;
    replica_reserve(entry);
    leg->kind = REQUEST_CONDITIONAL;
    leg->rmw->conditional =
        (struct conditional){.entry = entry,
                             .next_leg = last != NULL ? last->rmw->conditional.next_leg : leg,
                             .next = *next,
                             .incarnation = co->core->actors.incarnation};
    *next = (struct object){0};
    if (last != NULL)
        last->rmw->conditional.next_leg = leg;
    if (leg->rmw->together == 0)
        replica_pack(co->replica, replica_held(entry), replica_digest(entry),
                     &leg->rmw->conditional.next, leg->write.encoded,
                     &leg->rmw->conditional.packed);
    for (struct write_target *home = to->all + 1; home < to->all + to->home_count; home++) {
        home->asked = home->conditional = true;
        home->asked_us = co->core->now.mono_us;
        coordinator_carries(co, home->member,
                            core_cargo_of(co->core, leg->write.encoded, sent->len));
    }
}

bool op_conditional_send(struct coordinator *co, struct request *const *legs,
                         struct replica_entry *const *entries, struct object *next, size_t count) {
    struct request *last = NULL;
    struct blob *frame = NULL;
    for (size_t i = 0; i < count; i++)
        if (is_written(legs[i]) &&
            (!all_are_planned(&legs[i]->write.to) || !replica_can_reserve(entries[i])))
            return false;
    if (make_frame(legs, entries, count, &frame) != RD_OK)
        return false;
    for (size_t i = 0; i < count; i++)
        if (is_written(legs[i])) {
            put_out(co, legs[i], last, entries[i], &next[i]);
            last = legs[i];
        }
    assert(last != NULL);
    for (uint8_t i = 1; i < last->write.to.home_count; i++) {
        const bool sent = peers_send(co->peers, last->write.to.all[i].member, frame);
        assert(sent); /* it is healthy, so it has a link */
        (void)sent;
    }
    blob_unref(frame);
    co->core->stats.conditional_writes++;
    return true;
}

/* ---- how it ends ----------------------------------------------------------------------------- */

/* For a walk around the ring that has begun at `head`: the leg behind `leg`, or NULL. */
static struct request *next_leg(const struct request *head, const struct request *leg) {
    struct request *next = leg->rmw->conditional.next_leg;
    return next == head ? NULL : next;
}

/* Leaves the own copies as they are. No answer is awaited any more. */
static void withdraw(struct coordinator *co, struct request *head) {
    for (struct request *leg = head; leg != NULL; leg = next_leg(head, leg)) {
        struct conditional *conditional = &leg->rmw->conditional;
        replica_release(co->replica, conditional->entry);
        conditional->entry = NULL;
        object_free(&conditional->next);
        replica_packed_free(&conditional->packed);
        for (uint8_t i = 0; i < leg->write.to.count; i++)
            leg->write.to.all[i].asked = false;
    }
}

/* A replica may have the dots of the write, which the own copy will never get. */
static void burn_dots(struct coordinator *co, uint64_t incarnation) {
    if (incarnation == co->core->actors.incarnation && !RD_PLANTED(co->core, LOST_TURN_NOT_BURNT))
        core_begin_incarnation(co->core);
}

void op_conditional_ended(struct coordinator *co, struct request *head) {
    if (head->rmw->conditional.entry == NULL)
        return;
    burn_dots(co, head->rmw->conditional.incarnation);
    withdraw(co, head);
    co->core->stats.quorum_failures_write++;
}

static void fail_unknown(struct coordinator *co, struct request *head) {
    coordinator_fail(co, head, RD_EUNKNOWN,
                     "no other replica has acknowledged it, and not all have refused it: the "
                     "write may have happened");
}

static void read_instead(struct coordinator *co, struct request *head) {
    assert(head != NULL);
    withdraw(co, head);
    co->core->stats.conditional_refusals++;
    for (struct request *leg = head; leg != NULL; leg = next_leg(head, leg))
        coordinator_rename(co, leg); /* the next write has the same round */
    if (head->rmw->multi != NULL) {
        op_multi_refused(co, head->rmw->multi);
    } else if (head->rmw->together != 0) {
        fail_unknown(co, head); /* its transaction has said so already */
    } else {
        op_write_release(head);
        op_rmw_read_homes(co, head);
    }
}

/* True if a commit has failed under one of several copies. That one is being read again, so they
 * could not be stored in one step. */
static bool would_be_torn(struct request *head) {
    bool failed = false;
    for (struct request *leg = head; leg != NULL; leg = next_leg(head, leg))
        failed |= replica_has_failed(leg->rmw->conditional.entry);
    return failed && next_leg(head, head) != NULL;
}

static enum rd_err redeem(struct coordinator *co, struct request *leg,
                          struct replica_entry *entry) {
    struct conditional *sent = &leg->rmw->conditional;
    const struct asker asker = request_asker(leg, leg->write.round);
    if (sent->packed.row == NULL)
        return replica_redeem(co->replica, entry, &sent->next, leg->write.encoded, &asker,
                              sent->next_leg != leg);
    const enum rd_err err = replica_redeem_packed(co->replica, entry, &sent->packed, &asker);
    replica_packed_free(&sent->packed);
    return err;
}

/* Makes the legs ordinary writes, and stores all of them here or none. False: out of memory. */
static bool store_here(struct coordinator *co, struct request *head, bool taken) {
    struct replica_entry *stored = NULL;
    bool all = true;
    for (struct request *leg = head; leg != NULL; leg = next_leg(head, leg)) {
        struct replica_entry *entry = leg->rmw->conditional.entry;
        leg->rmw->conditional.entry = NULL;
        leg->kind = REQUEST_WRITE;
        leg->write.sent = true;
        leg->write.taken = taken;
        if (redeem(co, leg, entry) == RD_OK)
            stored = entry;
        else
            all = false;
    }
    if (!all && stored != NULL) /* and with it all that are bound to it */
        replica_take_back(co->replica, stored, RD_ENOMEM);
    return all;
}

/* Stores it here, and goes on as an ordinary write. `taken`: another home has stored it. False: the
 * request has ended. */
static bool make_ordinary(struct coordinator *co, struct request *head, bool taken) {
    if (would_be_torn(head)) {
        coordinator_fail(co, head, RD_EUNKNOWN,
                         "the coordinator could not store it; other replicas may have it");
        return false;
    }
    if (!store_here(co, head, taken)) {
        burn_dots(co, head->rmw->conditional.incarnation);
        coordinator_fail(co, head, RD_EUNKNOWN, "out of memory; the write may have happened");
        return false;
    }
    for (struct request *leg = head; leg != NULL; leg = next_leg(head, leg))
        op_write_send(co, leg);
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
    if (make_ordinary(co, head, false))
        op_write_review(co, head);
}

/* A home will not acknowledge it. `refused`: it has not stored it, and never will. */
static void count_out(struct coordinator *co, struct request *head, struct write_target *home,
                      bool refused) {
    struct conditional *conditional = &head->rmw->conditional;
    const uint8_t others = head->write.to.home_count - 1;
    const ptrdiff_t place = home - head->write.to.all;
    for (struct request *leg = head; leg != NULL; leg = next_leg(head, leg)) {
        assert(leg->write.to.all[place].member == home->member);
        leg->write.to.all[place].asked = leg->write.to.all[place].conditional = false;
        leg->rmw->conditional.refused += refused;
        leg->rmw->conditional.failed += !refused;
    }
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
    } else if (make_ordinary(co, head, true)) {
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
    if (head->rmw->conditional.entry != NULL && may_go_on_unheard(co, head))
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
    assert(!head->replied && to->count == to->home_count);
    if (conditional->entry == NULL) { /* another leg has ended, and so has their transaction */
        assert(awaited == 0 && head->rmw->together != 0 && head->rmw->multi == NULL);
        return;
    }
    assert(conditional->next_leg->kind == REQUEST_CONDITIONAL);
    assert(awaited > 0 && awaited + conditional->refused + conditional->failed == to->count - 1);
}
