/* Read-modify-writes that are computed for the first home replica. See op_propose.h.
 *
 * While one is proposed, request->write is a round that has been planned, and only its first target
 * has been asked. */
#include "replication/requests/op_propose.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "base/prefetch.h"
#include "replication/requests/coordinator.h"
#include "replication/values/bundle.h"

/* From this size on a write costs so much that it is better to share a turn with others. */
#define SHARED_BYTES 16384

#define REFUSED_US 100000

/* The clocks of two nodes differ by so much at most (node_time.h). */
#define SKEW_MS 2000

static uint64_t *refused_until_us(struct coordinator *co, const struct request *request) {
    return &co->refusals.until_us[request->hash_slot & (REFUSALS_KEPT - 1)];
}

void op_propose_expect(const struct coordinator *co, uint16_t slot) {
    prefetch_to_read(&co->refusals.until_us[slot & (REFUSALS_KEPT - 1)]);
}

static struct write_target *first_home(struct request *request) {
    return &request->write.to.all[0];
}

/* ---- proposing ------------------------------------------------------------------------------- */

static bool is_usual(const struct write_order *order) {
    return order->rmw != NULL && !order->adopts && buf_len(&order->others) == 0 &&
           order->waits_us == 0 && order->behind_us == 0;
}

/* The incarnation of the first home replica; 0: nothing can be proposed to it. */
static uint64_t issuer_for(struct coordinator *co, const struct request *request) {
    if (co->core->conf.commits_sync || request->from.kind != FROM_CLIENT ||
        !is_usual(&request->order) || co->core->now.mono_us < *refused_until_us(co, request))
        return 0;
    const uint16_t first = op_conditional_first_home(co, request);
    return first == MEMBER_NONE || first == MEMBER_SELF ? 0 : co->peers->peers[first].incarnation;
}

/* True if that incarnation would go on as an actor of the object, and not begin a new one. */
static bool is_continued(const struct object *object, uint64_t issuer) {
    const struct version_entry *entry = version_newest_epoch(&object->version, issuer);
    return entry != NULL && entry->counter < VERSION_MAX_COUNTER / 2;
}

/* True if the first home replica's clock may say otherwise of an expiry than this node's. One clock
 * is to decide, or a lock could be taken here that is still held there. */
static bool depends_on_clock(const struct coordinator *co, const struct object *object) {
    const uint64_t soon_ms = co->core->now.wall_us / 1000 + SKEW_MS;
    if (object->bundle != NULL)
        return !bundle_is_alive(object->bundle, soon_ms);
    for (uint32_t i = 0; i < object->count; i++)
        if (expiry_passed(object->siblings[i].expires_ms, soon_ms) ||
            expiry_passed(object->siblings[i].key_expires_ms, soon_ms))
            return true;
    return false;
}

/* Computes the round, whose object is past->object then. False: nothing is to be proposed. */
static bool compute(struct coordinator *co, struct request *request, struct replica_past *past) {
    struct rmw *rmw = request->rmw;
    char why[BIRTH_WHY_BYTES];
    bool writes = false;
    rmw->unasked = rmw->heard_all = true;
    rmw->writer = rmw->issuer;
    rmw->basis_digest = past->digest;
    if (object_copy(&past->object, &rmw->basis) != RD_OK ||
        op_rmw_compute(co, request, &rmw->basis, &writes) != RD_OK || !writes ||
        !birth_use_level(co->birth, op_rmw_level(request), why))
        return false;
    (void)write_targets_start(co, request);
    if (request->order.w > request->write.to.home_count)
        request->order.w = request->write.to.home_count;
    return op_write_plan_on(co, request, past) == RD_OK &&
           request->write.encoded->len < SHARED_BYTES && !depends_on_clock(co, &past->object);
}

static bool send(struct coordinator *co, struct request *request, uint64_t digest) {
    struct write_target *home = first_home(request);
    struct blob *frame;
    if (write_targets_conditional_frame(request, digest ^ request->rmw->issuer, &frame) != RD_OK)
        return false;
    home->asked = peers_send(co->peers, home->member, frame);
    home->asked_us = co->core->now.mono_us;
    blob_unref(frame);
    request->rmw->conditional.link = peers_link_to(co->peers, home->member);
    request->rmw->conditional.turn = co->core->turns;
    return home->asked;
}

/* Makes the request what it was before it was computed. */
static void forget(struct request *request) {
    op_write_release(request);
    memset(&request->write, 0, offsetof(struct op_write, to.all));
    op_rmw_clear(request->rmw);
    *request->rmw = (struct rmw){.started_wall_us = request->rmw->started_wall_us};
    blob_unref(request->order.value);
    request->order.value = NULL;
    request->order.expires_ms = 0;
}

bool op_propose_start(struct coordinator *co, struct request *request) {
    const struct resp_slice key = request_key(request);
    const uint64_t issuer = issuer_for(co, request);
    struct rmw *rmw = request->rmw;
    struct replica_past past;
    if (issuer == 0 || !replica_past_whole(co->replica, key, request->hash_slot, &past))
        return false;
    if (!is_continued(&past.object, issuer) || object_bytes(&past.object) >= SHARED_BYTES ||
        depends_on_clock(co, &past.object)) {
        object_free(&past.object);
        return false;
    }
    rmw->issuer = issuer;
    if (!compute(co, request, &past) || !send(co, request, past.digest)) {
        object_free(&past.object);
        forget(request);
        return false;
    }
    request->kind = REQUEST_PROPOSAL;
    rmw->conditional.next = past.object;
    replica_pack(co->replica, &rmw->basis, past.digest, &rmw->conditional.next,
                 request->write.encoded, &rmw->conditional.packed);
    op_rmw_sent(rmw);
    co->core->stats.proposals++;
    return true;
}

/* ---- how it ends ----------------------------------------------------------------------------- */

static void forward(struct coordinator *co, struct request *request) {
    forget(request);
    coordinator_rename(co, request); /* the first home replica remembers the name */
    request->kind = REQUEST_FORWARD;
    op_forward_start(co, request);
}

static void fail_unknown(struct coordinator *co, struct request *request, const char *what) {
    coordinator_fail(co, request, RD_EUNKNOWN, "%s: it may have been written", what);
}

static enum rd_err store_here(struct coordinator *co, struct request *request) {
    struct conditional *sent = &request->rmw->conditional;
    const struct asker asker = request_asker(request, request->write.round);
    if (sent->packed.row == NULL)
        return replica_take(co->replica, request->key, request->hash_slot, &sent->next,
                            request->write.encoded, &asker);
    const enum rd_err err =
        replica_take_packed(co->replica, request->key, request->hash_slot, &sent->packed, &asker);
    replica_packed_free(&sent->packed);
    return err;
}

/* The first home replica has it on disk: the others get it as any write. */
static void write_on(struct coordinator *co, struct request *request,
                     const struct write_answer *answer) {
    struct op_write *op = &request->write;
    if (!coordinator_is_home(co, request->partition)) {
        fail_unknown(co, request, "the key has moved to other replicas meanwhile");
        return;
    }
    if (store_here(co, request) != RD_OK) {
        fail_unknown(co, request, "out of memory");
        return;
    }
    request->kind = REQUEST_WRITE;
    op->sent = op->taken = true;
    op_write_send(co, request);
    op_write_answer(co, request, answer);
}

void op_propose_answer(struct coordinator *co, struct request *request,
                       const struct write_answer *answer) {
    const struct write_target *home = write_targets_find(request, answer->member, answer->round);
    if (home == NULL) {
        co->core->stats.late_answers++;
        return;
    }
    if (answer->err == RD_OK) {
        write_on(co, request, answer);
        return;
    }
    peers_served_since(co->peers, home->member, home->asked_us);
    if (answer->err != RD_EAGAIN) {
        fail_unknown(co, request, "the replica that handled the write could not store it");
        return;
    }
    co->core->stats.proposals_refused++;
    *refused_until_us(co, request) = co->core->now.mono_us + REFUSED_US;
    forward(co, request);
}

void op_propose_lost(struct coordinator *co, struct request *request, uint16_t member) {
    const struct conditional *sent = &request->rmw->conditional;
    if (member != first_home(request)->member ||
        peers_can_answer(co->peers, sent->link, sent->turn))
        return;
    if (peers_never_left(co->peers, sent->link, sent->turn))
        forward(co, request);
    else
        fail_unknown(co, request,
                     "the connection to the replica that handled the write broke before it "
                     "answered");
}

void op_propose_review(struct coordinator *co, struct request *request) {
    const struct write_target *home = first_home(request);
    if (!peers_healthy(co->peers, home->member) &&
        peers_silent(co->peers, home->member, home->asked_us))
        fail_unknown(co, request, "the replica that handled the write has stopped responding");
}

void op_propose_expired(struct coordinator *co, struct request *request) {
    if (coordinator_waits_on(co, request, write_targets_hope(co, request)))
        return;
    peers_missed(co->peers, first_home(request)->member, request->started_us);
    fail_unknown(co, request, "the replica that handled the write did not answer in time");
}

void op_propose_check(const struct request *request) {
    const struct write_targets *to = &request->write.to;
    assert(request->rmw->issuer != 0 && request->rmw->key == NULL && !request->replied);
    assert(to->count == to->home_count && to->all[0].member != MEMBER_SELF);
    for (uint8_t i = 0; i < to->count; i++)
        assert(to->all[i].asked == (i == 0) && !to->all[i].missed);
}
