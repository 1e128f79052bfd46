/* Who has the turn of a key, who shares it, and who waits for one. See op_rmw.h for the states.
 *
 * Invariants: (1) a key is in the table while it has a head or is on the list of those that are
 * over; (2) the head's kind is REQUEST_CONFIRM, REQUEST_CONDITIONAL, REQUEST_READ or
 * REQUEST_WRITE, that of all others REQUEST_RMW; (3) a batch is answered in op_rmw_settle only, so
 * that whoever walks through the requests loses at most the one it looks at. */
#include "replication/requests/op_rmw.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/requests/coordinator.h"
#include "replication/values/stream.h"

bool op_rmw_takes_turns(const struct write_order *order) {
    return order->rmw != NULL || (order->value == NULL && !order->with_context);
}

enum rd_err op_rmw_make(struct coordinator *co, struct request *request) {
    assert(request->rmw == NULL);
    request->rmw = pool_take(&co->rmw.spare_rmws, sizeof(*request->rmw));
    if (request->rmw == NULL)
        return RD_ENOMEM;
    *request->rmw = (struct rmw){.started_wall_us = co->core->now.wall_us};
    return RD_OK;
}

uint64_t op_rmw_age_us(const struct coordinator *co, const struct request *head) {
    const uint64_t now_us = co->core->now.wall_us, then_us = head->rmw->started_wall_us;
    const bool stood_still = co->peers->failure.late_us >= head->started_us ||
                             co->core->slow_disks.until_us > head->started_us;
    return stood_still && now_us > then_us && !RD_PLANTED(co->core, LATE_WRITE) ? now_us - then_us
                                                                                : 0;
}

void op_rmw_clear(struct rmw *rmw) {
    buf_free(&rmw->reply);
    object_free(&rmw->conditional.next);
    replica_packed_free(&rmw->conditional.packed);
    if (rmw->spent)
        return;
    object_free(&rmw->read);
    object_free(&rmw->basis);
    object_free(&rmw->adopted);
    elements_free(&rmw->elements);
    version_free(&rmw->met);
    blob_unref(rmw->shown);
}

void op_rmw_release(struct coordinator *co, struct request *request) {
    op_rmw_clear(request->rmw);
    pool_give(&co->rmw.spare_rmws, request->rmw);
    request->rmw = NULL;
}

/* ---- turns ----------------------------------------------------------------------------------------- */

static struct rmw_key *find_key(struct coordinator *co, const void *bytes, size_t len) {
    return rmw_table_find(&co->rmw, (struct resp_slice){bytes, len});
}

bool op_rmw_is_out(const struct request *request) {
    const struct rmw *rmw = request->rmw;
    return rmw->multi != NULL ? op_multi_is_out(rmw->multi) : rmw->rounds > 0;
}

/* A transaction shares its turns with nobody. */
static bool can_share(const struct request *request) {
    return !request->order.adopts && request->rmw->multi == NULL && !request->rmw->alone;
}

/* True if one write can do for both. */
static bool may_share(const struct request *one, const struct request *other) {
    const struct write_order *a = &one->order, *b = &other->order;
    return a->r == b->r && a->w == b->w && (a->rmw == NULL) == (b->rmw == NULL) && can_share(one) &&
           can_share(other);
}

/* Begins a turn with the first of those that wait, and with all behind it that can share it. */
static void begin_turn(struct coordinator *co, struct rmw_key *key, bool fresh) {
    struct request *head = key->waiting, *at = head->rmw->next, **end = &key->batch;
    uint32_t count = 1;
    assert(key->head == NULL && key->batch == NULL);
    const uint32_t room = key->most_shared == 0 ? RMW_BATCH : key->most_shared;
    key->most_shared = room < RMW_BATCH ? room + 1 : 0;
    while (at != NULL && count < room && may_share(at, head)) {
        *end = at;
        end = &at->rmw->next;
        at = at->rmw->next;
        count++;
    }
    *end = NULL;
    key->waiting = at;
    if (at == NULL)
        key->last_waiting = NULL;
    head->rmw->next = NULL;
    key->head = head;
    key->at_home = placement_is_home(co->placement, head->partition);
    op_rmw_begin(co, head, fresh);
}

static void announce_delay(struct coordinator *co, struct request *request) {
    const struct multi *multi = request->rmw->multi;
    coordinator_announce_delay(co, multi != NULL ? op_multi_parent(multi) : request);
}

void op_rmw_announce_delay(struct coordinator *co, const struct rmw_key *key) {
    for (struct request *at = key->batch; at != NULL; at = at->rmw->next)
        announce_delay(co, at);
    for (struct request *at = key->waiting; at != NULL; at = at->rmw->next)
        announce_delay(co, at);
}

void op_rmw_start(struct coordinator *co, struct request *request) {
    assert(request->rmw != NULL && request->rmw->key == NULL);
    if (buf_len(&request->order.others) > 0) {
        op_multi_start(co, request);
        return;
    }
    struct rmw_key *key = find_key(co, request->key->bytes, request->key->len);
    bool fresh = key == NULL;
    if (fresh)
        key = rmw_table_add(&co->rmw, request->key);
    if (key == NULL) {
        coordinator_fail(co, request, RD_ENOMEM, "out of memory; nothing was written");
        return;
    }
    request->kind = REQUEST_RMW;
    request->rmw->key = key;
    if (key->waiting == NULL)
        key->waiting = request;
    else
        key->last_waiting->rmw->next = request;
    key->last_waiting = request;
    if (fresh)
        begin_turn(co, key, true);
}

/* Takes a request out of a list it is in; says whether it was. */
static bool unlink_from(struct request **first, const struct request *request) {
    for (struct request **at = first; *at != NULL; at = &(*at)->rmw->next)
        if (*at == request) {
            *at = request->rmw->next;
            return true;
        }
    return false;
}

void op_rmw_wake(struct coordinator *co, const struct request *head) {
    const struct elements *elements = &head->rmw->elements;
    const struct resp_slice key = {head->key->bytes, head->key->len};
    const bool wakes = head->rmw->wakes;
    if (!awaited_any(&co->awaited) || !head->rmw->collects ||
        (!wakes && elements_count(elements) == 0))
        return;
    if (wakes || elements->kind == KIND_LIST || elements->kind == KIND_ZSET)
        awaited_wake(&co->awaited, key);
    else if (elements->kind == KIND_STREAM && stream_has_grown(elements))
        awaited_wake_all(&co->awaited, key);
}

void op_rmw_ended(struct coordinator *co, struct request *request,
                  const struct client_reply *reply) {
    struct rmw_key *key = request->rmw->key;
    if (request->kind == REQUEST_CONDITIONAL)
        op_conditional_ended(co, request);
    if (request->rmw->multi != NULL && request->kind != REQUEST_MULTI)
        op_multi_lost(co, request, reply);
    else if (request->rmw->sweeps != 0)
        op_large_swept(co, request, reply != NULL && reply->err == RD_OK);
    else if (request->rmw->renews && reply != NULL &&
             (reply->err == RD_ENOQUORUM || reply->err == RD_EUNKNOWN))
        renewals_add(&co->core->renewals, request_key(request));
    request->rmw->key = NULL;
    if (key == NULL)
        return;
    if (key->head != request) {
        if (!unlink_from(&key->batch, request) && unlink_from(&key->waiting, request) &&
            key->last_waiting == request) {
            key->last_waiting = key->waiting;
            while (key->last_waiting != NULL && key->last_waiting->rmw->next != NULL)
                key->last_waiting = key->last_waiting->rmw->next;
        }
        return;
    }
    op_rmw_wake(co, request);
    key->head = NULL;
    key->wrote = request->rmw->rounds > 0 || request->order.rmw == NULL;
    key->err = request->rmw->well ? RD_OK : reply == NULL ? RD_EUNKNOWN : reply->err;
    key->stand_ins = reply == NULL ? 0 : reply->stand_ins;
    free(key->text);
    key->text =
        key->err != RD_OK && key->batch != NULL && reply != NULL ? strdup(reply->text) : NULL;
    key->next_over = co->rmw.over;
    co->rmw.over = key;
}

struct client_reply *op_rmw_reply(struct coordinator *co, struct request *request) {
    struct rmw *rmw = request->rmw;
    rmw->well = true;
    struct client_reply *out = coordinator_reply_new(co, rmw->err);
    if (out != NULL)
        out->stand_ins = rmw->stand_ins;
    if (out != NULL && rmw->err == RD_OK) {
        out->reply = rmw->reply;
        rmw->reply = (struct buf){0};
    } else if (out != NULL) {
        snprintf(out->text, sizeof(out->text), "%s; nothing was written",
                 rmw->too_much ? RMW_TOO_MUCH : rd_err_text(rmw->err));
    }
    return out;
}

void op_rmw_finish(struct coordinator *co, struct request *request) {
    struct client_reply *out = op_rmw_reply(co, request);
    if (out != NULL && request->rmw->key->head == NULL)
        out->stand_ins = request->rmw->key->stand_ins;
    coordinator_finish(co, request, out);
}

static void fail_as_turn(struct coordinator *co, struct request *request,
                         const struct rmw_key *key) {
    coordinator_fail(co, request, key->err, "%s",
                     key->text != NULL ? key->text : rd_err_text(key->err));
}

static void end_batch(struct coordinator *co, struct rmw_key *key) {
    while (key->batch != NULL) {
        struct request *request = key->batch;
        if (key->err == RD_OK)
            op_rmw_finish(co, request);
        else
            fail_as_turn(co, request, key);
    }
}

/* ---- a home is back -------------------------------------------------------------------------------- */

bool op_rmw_home_is_back(const struct coordinator *co, const struct request *request) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = coordinator_homes(co, request, homes);
    for (size_t i = 0; i < count; i++)
        if ((request->rmw->passed >> i & 1) == 0 && coordinator_healthy(co, homes[i]) &&
            !coordinator_is_silent(co, request, homes[i]) &&
            !member_is_filling(&co->members->items[homes[i]]))
            return true;
    return false;
}

void op_rmw_hand_over(struct coordinator *co, struct request *request) {
    struct op_forward *op = &request->forward;
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = coordinator_homes(co, request, homes);
    assert(request->rmw->key == NULL && request->rmw->rounds == 0);
    request->kind = REQUEST_FORWARD;
    *op = (struct op_forward){.began_us = co->core->now.mono_us, .checking = true};
    for (size_t i = 0; i < count; i++)
        if ((request->rmw->passed >> i & 1) != 0)
            op->tried[op->tried_count++] = homes[i];
    coordinator_wake_soon(co);
}

/* Those of the batch from `*from` on become the first that wait. Returns whether there were any. */
static bool send_back(struct rmw_key *key, struct request **from) {
    struct request *last = *from;
    if (last == NULL)
        return false;
    while (last->rmw->next != NULL)
        last = last->rmw->next;
    last->rmw->next = key->waiting;
    if (key->waiting == NULL)
        key->last_waiting = last;
    key->waiting = *from;
    *from = NULL;
    return true;
}

bool op_rmw_unshare(struct rmw_key *key) {
    return send_back(key, &key->batch);
}

bool op_rmw_share_less(struct rmw_key *key) {
    struct request **from = &key->batch;
    uint32_t count = 1;
    for (const struct request *at = key->batch; at != NULL; at = at->rmw->next)
        count++;
    key->most_shared = count / 2;
    for (uint32_t kept = 1; kept < key->most_shared && *from != NULL; kept++)
        from = &(*from)->rmw->next;
    return send_back(key, from);
}

bool op_rmw_separate(struct rmw_key *key) {
    for (struct request *at = key->batch; at != NULL; at = at->rmw->next)
        at->rmw->alone = true;
    return op_rmw_unshare(key);
}

static bool blocks_on_one_key(const struct write_order *order) {
    return order->waits_us > 0 && buf_len(&order->others) == 0;
}

bool op_rmw_only_restores(const struct request *request) {
    if (request->rmw == NULL)
        return false;
    const struct multi *multi = request->rmw->multi;
    if (!blocks_on_one_key(multi == NULL ? &request->order : &op_multi_parent(multi)->order))
        return false;
    size_t count;
    const struct request *head = multi == NULL ? request : op_multi_legs(multi, &count)[0];
    for (const struct request *at = head->rmw->key->batch; at != NULL; at = at->rmw->next)
        if (!blocks_on_one_key(&at->order))
            return false;
    return true;
}

void op_rmw_give_up_turn(struct coordinator *co, struct request *head) {
    struct rmw_key *key = head->rmw->key;
    op_write_release(head);
    head->kind = REQUEST_RMW;
    head->rmw->next = key->batch;
    key->batch = head;
    key->head = NULL;
    (void)op_rmw_unshare(key);
    key->next_over = co->rmw.over;
    co->rmw.over = key;
}

/* Hands over those that wait and can go to a home, but for legs: a transaction goes as one. */
static void hand_over_waiting(struct coordinator *co, struct rmw_key *key) {
    struct request **at = &key->waiting;
    key->last_waiting = NULL;
    while (*at != NULL) {
        struct request *request = *at;
        if (request->rmw->multi != NULL || !op_rmw_home_is_back(co, request)) {
            key->last_waiting = request;
            at = &request->rmw->next;
            continue;
        }
        *at = request->rmw->next;
        request->rmw->next = NULL;
        request->rmw->key = NULL;
        if (request->rmw->renews) /* it has no order that could be forwarded */
            coordinator_fail(co, request, RD_EREFUSED, "the key has moved to other replicas");
        else
            op_rmw_hand_over(co, request);
    }
}

static void end_turn(struct coordinator *co, struct rmw_key *key) {
    end_batch(co, key);
    assert(key->head == NULL && key->batch == NULL);
    for (uint32_t i = 0; i < key->deferred_count; i++)
        (void)replica_read(key->at_home ? co->replica : co->hints, key->key,
                           &key->deferred[i]); /* unheard, it asks no more */
    key->deferred_count = 0;
    if (!key->at_home)
        hand_over_waiting(co, key);
    if (key->waiting != NULL)
        begin_turn(co, key, false);
    else
        rmw_table_remove(&co->rmw, key);
}

bool op_rmw_settle(struct coordinator *co) {
    bool any = op_multi_settle(co);
    struct rmw_key *key = co->rmw.over;
    any |= key != NULL;
    co->rmw.over = NULL;
    while (key != NULL) {
        struct rmw_key *next = key->next_over;
        key->next_over = NULL;
        end_turn(co, key);
        key = next;
    }
    return any;
}

bool op_rmw_is_busy(const struct coordinator *co, uint16_t partition) {
    const struct node_conf *conf = &co->core->conf;
    for (const struct rmw_key *key = co->rmw.keys; key != NULL; key = key->next)
        if (node_conf_partition(conf, (struct resp_slice){key->key->bytes, key->key->len}) ==
            partition)
            return true;
    return false;
}

void op_rmw_expired(struct coordinator *co, struct request *request) {
    if (coordinator_waits_on(co, request,
                             true)) /* the request whose turn it is knows whether there is hope */
        return;
    const struct rmw_key *key = request->rmw->key;
    const struct request *head = key->head;
    bool shares = false;
    for (const struct request *at = key->batch; at != NULL; at = at->rmw->next)
        shares |= at == request;
    if (shares &&
        head == NULL) { /* the turn has just ended, and op_rmw_settle has not said so yet */
        if (key->err == RD_OK)
            op_rmw_finish(co, request);
        else
            fail_as_turn(co, request, key);
        return;
    }
    bool out = shares && (op_rmw_is_out(head) || head->kind == REQUEST_CONDITIONAL ||
                          (head->kind == REQUEST_WRITE && head->write.round > head->rmw->round));
    co->core->stats.quorum_failures_write++;
    if (out)
        coordinator_fail(co, request, RD_EUNKNOWN,
                         "the replicas did not answer in time: the write may have happened");
    else
        coordinator_fail(co, request, RD_ENOQUORUM,
                         "request-timeout passed while earlier commands on the same key ran; "
                         "nothing was written");
}

/* ---- peers that take turns too --------------------------------------------------------------------- */

/* True if `member` stands before this node among the homes of the request's key. */
static bool stands_before(const struct coordinator *co, const struct request *request,
                          uint16_t member) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = coordinator_homes(co, request, homes);
    for (size_t i = 0; i < count; i++)
        if (homes[i] == member || homes[i] == MEMBER_SELF)
            return homes[i] == member;
    return false;
}

bool op_rmw_has_turn(struct coordinator *co, struct resp_slice key) {
    return find_key(co, key.data, key.len) != NULL;
}

bool op_rmw_defers(struct coordinator *co, struct resp_slice bytes, const struct asker *asker) {
    struct rmw_key *key = find_key(co, bytes.data, bytes.len);
    if (key == NULL || key->head == NULL)
        return false;
    if (key->head->kind == REQUEST_CONFIRM && !key->head->rmw->rereads &&
        stands_before(co, key->head, asker->member)) {
        op_rmw_read_homes(co, key->head); /* that waits for the asker's turn */
        return false;
    }
    if (key->head->kind == REQUEST_READ && !key->head->rmw->rereads &&
        stands_before(co, key->head, asker->member)) {
        op_read_again(co, key->head, asker->member);
        return false;
    }
    if (key->head->rmw->multi != NULL && key->head->kind == REQUEST_RMW &&
        stands_before(co, key->head, asker->member) && op_multi_gives_way(co, key->head))
        return false;
    if (key->deferred == NULL)
        key->deferred = malloc(RMW_DEFERRED * sizeof(*key->deferred));
    if (key->deferred == NULL || key->deferred_count == RMW_DEFERRED)
        return false;
    key->deferred[key->deferred_count++] = *asker;
    return true;
}

/* ---- invariants ------------------------------------------------------------------------------ */

/* Requests that share a turn, or wait for one. Returns the last. */
static const struct request *check_line(const struct rmw_key *key, const struct request *at) {
    const struct request *last = NULL;
    for (; at != NULL; at = at->rmw->next) {
        assert(at->kind == REQUEST_RMW && at->rmw->key == key && !at->replied);
        assert(at->rmw->rounds == 0);
        last = at;
    }
    return last;
}

void op_rmw_check(const struct coordinator *co) {
    assert(!op_rmw_is_over(&co->rmw)); /* a step settles what it has brought about */
    for (const struct rmw_key *key = co->rmw.keys; key != NULL; key = key->next) {
        const struct request *head = key->head;
        assert(head != NULL && head->rmw->key == key && head->rmw->next == NULL);
        assert(
            head->kind == REQUEST_READ || head->kind == REQUEST_WRITE ||
            head->kind == REQUEST_CONFIRM || head->kind == REQUEST_CONDITIONAL ||
            (head->kind == REQUEST_RMW && head->rmw->multi != NULL)); /* a leg waits for others */
        assert(head->rmw->rounds <= RMW_ROUNDS && head->rmw->looks <= RMW_LOOKS);
        check_line(key, key->batch);
        const struct request *last = check_line(key, key->waiting);
        assert(last == NULL || last == key->last_waiting);
        assert(key->deferred_count <= RMW_DEFERRED);
    }
}
