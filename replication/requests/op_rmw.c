/* Read-modify-writes. See op_rmw.h for the states.
 *
 * Invariants: (1) a key is in the table while it has a head or is on the list of those that are
 * over; (2) the head's kind is REQUEST_CONFIRM, REQUEST_READ or REQUEST_WRITE, that of all others
 * REQUEST_RMW; (3) a batch is answered in op_rmw_settle only, so that whoever walks through the
 * requests loses at most the one it looks at. */
#include "replication/requests/op_rmw.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "base/hash.h"
#include "replication/requests/coordinator.h"
#include "replication/values/adoption.h"
#include "replication/values/stream.h"

bool op_rmw_takes_turns(const struct write_order *order) {
    return order->rmw != NULL || (order->value == NULL && !order->with_context);
}

enum rd_err op_rmw_make(struct coordinator *co, struct request *request) {
    assert(request->rmw == NULL);
    request->rmw = pool_take(&co->rmw.spare_rmws, sizeof(*request->rmw));
    if (request->rmw == NULL)
        return RD_ENOMEM;
    *request->rmw = (struct rmw){0};
    return RD_OK;
}

void op_rmw_clear(struct rmw *rmw) {
    buf_free(&rmw->reply);
    object_free(&rmw->read);
    object_free(&rmw->basis);
    object_free(&rmw->adopted);
    elements_free(&rmw->elements);
    version_free(&rmw->met);
    blob_unref(rmw->shown);
}

void op_rmw_release(struct coordinator *co, struct request *request) {
    if (request->rmw == NULL)
        return;
    op_rmw_clear(request->rmw);
    pool_give(&co->rmw.spare_rmws, request->rmw);
    request->rmw = NULL;
}

static void key_free(struct coordinator *co, struct rmw_key *key) {
    LL_DELETE2(co->rmw.buckets[key->hash % RMW_BUCKETS], key, next_in_bucket);
    DL_DELETE(co->rmw.keys, key);
    free(key->deferred);
    free(key->text);
    blob_unref(key->key);
    pool_give(&co->rmw.spare_keys, key);
}

void op_rmw_table_free(struct coordinator *co) {
    while (co->rmw.keys != NULL)
        key_free(co, co->rmw.keys);
    free(co->rmw.buckets);
    pool_free(&co->rmw.spare_rmws);
    pool_free(&co->rmw.spare_keys);
    co->rmw = (struct rmw_table){0};
}

/* ---- turns ----------------------------------------------------------------------------------------- */

/* Clients choose the keys, so the hash has a secret. */
static uint64_t hash_of(const struct coordinator *co, const void *bytes, size_t len) {
    return hash_xxh64(bytes, len, co->core->conf.hash_secret + 5);
}

static struct rmw_key *find_key(struct coordinator *co, const void *bytes, size_t len) {
    if (co->rmw.keys == NULL)
        return NULL;
    uint64_t hash = hash_of(co, bytes, len);
    struct rmw_key *key = co->rmw.buckets[hash % RMW_BUCKETS];
    while (key != NULL && (key->hash != hash || key->key->len != len ||
                           (len > 0 && memcmp(key->key->bytes, bytes, len) != 0)))
        key = key->next_in_bucket;
    return key;
}

bool op_rmw_is_out(const struct request *request) {
    const struct rmw *rmw = request->rmw;
    return rmw->multi != NULL ? op_multi_is_out(rmw->multi) : rmw->rounds > 0;
}

/* Reads the homes: at the beginning of a turn, and after a round that met something unknown. */
void op_rmw_read_homes(struct coordinator *co, struct request *head) {
    head->kind = REQUEST_READ;
    head->rmw->confirmed = false;
    memset(&head->write, 0, sizeof(head->write));
    memset(&head->read, 0, sizeof(head->read));
    op_read_start(co, head, head->order.r != 0 ? head->order.r : co->core->conf.r, false);
}

/* `fresh`: no turn of the key has just ended. After one, a replica is likely to be storing yet. */
static void begin_work(struct coordinator *co, struct request *head, bool fresh) {
    if (head->rmw->multi != NULL) {
        op_multi_arrived(co, head);
        return;
    }
    if (head->order.rmw != NULL && !head->order.adopts && fresh && head->rmw->key->at_home &&
        co->core->view.peek != NULL && co->rmw.listed_count < RMW_LISTED) {
        head->kind = REQUEST_CONFIRM;
        co->rmw.listed[co->rmw.listed_count++] = request_id(head);
        return;
    }
    if (head->order.rmw != NULL) {
        op_rmw_read_homes(co, head);
        return;
    }
    head->kind = REQUEST_WRITE;
    memset(&head->write, 0, sizeof(head->write));
    op_write_start(co, head);
}

/* True if one write can do for both. A transaction shares its turns with nobody. */
static bool may_share(const struct request *one, const struct request *other) {
    const struct write_order *a = &one->order, *b = &other->order;
    return a->r == b->r && a->w == b->w && (a->rmw == NULL) == (b->rmw == NULL) && !a->adopts &&
           !b->adopts && one->rmw->multi == NULL && other->rmw->multi == NULL;
}

/* Begins a turn with the first of those that wait, and with all behind it that can share it. */
static void begin_turn(struct coordinator *co, struct rmw_key *key, bool fresh) {
    struct request *head = key->waiting, *at = head->rmw->next, **end = &key->batch;
    uint32_t count = 1;
    assert(key->head == NULL && key->batch == NULL);
    while (at != NULL && count < RMW_BATCH && may_share(at, head)) {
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
    begin_work(co, head, fresh);
}

static struct rmw_key *new_key(struct coordinator *co, struct request *request) {
    struct rmw_table *table = &co->rmw;
    if (table->buckets == NULL)
        table->buckets = calloc(RMW_BUCKETS, sizeof(*table->buckets));
    struct rmw_key *key =
        table->buckets == NULL ? NULL : pool_take(&table->spare_keys, sizeof(*key));
    if (key == NULL)
        return NULL;
    *key = (struct rmw_key){.key = blob_ref(request->key),
                            .hash = hash_of(co, request->key->bytes, request->key->len)};
    LL_PREPEND2(table->buckets[key->hash % RMW_BUCKETS], key, next_in_bucket);
    DL_APPEND(table->keys, key);
    return key;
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
        key = new_key(co, request);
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
    if (request->rmw->multi != NULL && request->kind != REQUEST_MULTI)
        op_multi_lost(co, request, reply);
    else if (request->rmw->sweeps != 0)
        op_large_swept(co, request, reply != NULL && reply->err == RD_OK);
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
        snprintf(out->text, sizeof(out->text), "%s; nothing was written", rd_err_text(rmw->err));
    }
    return out;
}

/* Ends a request whose turn went well. */
static void reply(struct coordinator *co, struct request *request) {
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
            reply(co, request);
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
    co->checking = co->handed_over = true;
}

bool op_rmw_unshare(struct rmw_key *key) {
    struct request *last = key->batch;
    if (last == NULL)
        return false;
    while (last->rmw->next != NULL)
        last = last->rmw->next;
    last->rmw->next = key->waiting;
    if (key->waiting == NULL)
        key->last_waiting = last;
    key->waiting = key->batch;
    key->batch = NULL;
    return true;
}

/* Ends a turn in which nothing has been written: whose it was, and who shared it, are the first of those that wait. */
static void give_up_turn(struct coordinator *co, struct request *head) {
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
        key_free(co, key);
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
            reply(co, request);
        else
            fail_as_turn(co, request, key);
        return;
    }
    bool out = shares && (op_rmw_is_out(head) ||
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
    if (key->head->kind == REQUEST_CONFIRM && stands_before(co, key->head, asker->member)) {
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

/* ---- computing ------------------------------------------------------------------------------------- */

/* The request's client waits for elements, and has got some or not. */
static void note_waiter(struct coordinator *co, const struct request *request, bool got) {
    const struct requester *from = &request->from;
    uint64_t waits_us = got ? request->order.behind_us : request->order.waits_us;
    if (waits_us > 0 && from->kind != FROM_REQUEST)
        awaited_add(&co->awaited, (struct resp_slice){request->key->bytes, request->key->len},
                    from->member, waits_us - 1);
}

/* Runs one request's computation on what the one before it has left. */
static void compute_one(struct coordinator *co, struct request *request, struct rmw_place *place) {
    struct core *core = co->core;
    struct rmw *rmw = request->rmw;
    struct rmw_output out = {0};
    const struct rmw_input in = {.order = request->order.rmw,
                                 .now_ms = core->now.wall_us / 1000,
                                 .value = place->value,
                                 .elements = place->elements,
                                 .expires_ms = place->expires_ms,
                                 .written_ms = place->written_ms,
                                 .version = place->version};
    rmw->err = core->rmw(core->rmw_arg, &in, &out);
    if (rmw->err == RD_OK && out.change == RMW_SET && out.value->len > core->conf.max_object_bytes)
        rmw->err = RD_ETOOLARGE;
    buf_free(&rmw->reply);
    rmw->reply = out.reply;
    note_waiter(co, request, rmw->err == RD_OK && out.change != RMW_KEEP);
    if (rmw->err != RD_OK || out.change == RMW_KEEP) {
        blob_unref(out.value);
        return;
    }
    assert((out.change == RMW_SET) == (out.value != NULL));
    rmw_place_change(place, &out, in.now_ms);
}

void op_rmw_compute_all(struct coordinator *co, struct request *first, const struct rmw_key *key,
                        struct rmw_place *place) {
    compute_one(co, first, place);
    for (struct request *at = key != NULL ? key->batch : NULL; at != NULL; at = at->rmw->next)
        compute_one(co, at, place);
}

bool op_rmw_decide(const struct coordinator *co, struct request *head, const struct object *view,
                   bool changed) {
    struct rmw *rmw = head->rmw;
    if (rmw->rounds == 0)
        return rmw->collects || (changed && (head->order.value != NULL || view->count > 0));
    const struct sibling *winner = object_winner(&rmw->basis, co->core->now.wall_us / 1000);
    rmw->undoes = !changed && winner != NULL && object_has_dot(view, &winner->dot);
    if (!rmw->undoes)
        return true; /* what the first round wrote must go */
    blob_unref(
        head->order.value); /* written anew it would outlive those who replace or delete it now */
    head->order.value = NULL;
    return rmw->own[0].counter > 0;
}

/* Decides what becomes of an old disk's object, where the replicas have `view`. `*writes`: it is to
 * be merged. Error: RD_ENOMEM. */
static enum rd_err judge_adoption(struct coordinator *co, struct request *head,
                                  const struct object *view, bool *writes) {
    struct rmw *rmw = head->rmw;
    const struct blob *packed = head->order.rmw;
    struct adoption_order order;
    rmw->err = adoption_unpack((struct resp_slice){packed->bytes, packed->len}, &order);
    if (rmw->err != RD_OK)
        return rmw->err == RD_ENOMEM ? RD_ENOMEM : RD_OK;
    bool remembers = certificate_awaits(&co->birth->certificate, &order.from);
    uint8_t answer = (uint8_t)adoption_judge(view, &order, remembers);
    object_free(&rmw->adopted);
    rmw->adopted = order.object;
    op_large_adopts(co, head);
    *writes = rmw->adopts = rmw->collects = answer == ADOPTION_TAKEN;
    buf_reset(&rmw->reply, 0);
    return buf_append(&rmw->reply, &answer, 1);
}

enum rd_err op_rmw_compute(struct coordinator *co, struct request *head, const struct object *view,
                           bool *writes) {
    struct rmw_place place;
    if (head->order.adopts)
        return judge_adoption(co, head, view, writes);
    bool first = head->rmw->rounds == 0;
    if (first && !object_is_plain(&head->rmw->basis) && op_large_is_there(co, head))
        return RD_EAGAIN;
    enum rd_err err = op_rmw_fill_place(co, head, &place);
    if (err != RD_OK)
        return err;
    op_rmw_compute_all(co, head, head->rmw->key, &place);
    if (first && place.value == NULL && op_large_is_needed(co, head))
        return RD_EAGAIN;
    err = op_rmw_take_place(co, head, &place);
    *writes = err == RD_OK && op_rmw_decide(co, head, view, place.changed);
    return err;
}

static void fail_memory(struct coordinator *co, struct request *head) {
    if (op_rmw_is_out(head))
        coordinator_fail(co, head, RD_EUNKNOWN, "out of memory; the write may have happened");
    else
        coordinator_fail(co, head, RD_ENOMEM, "out of memory; nothing was written");
}

/* ---- the rounds ------------------------------------------------------------------------------------ */

/* What the homes have said is what the write has seen. */
static void begin_write(struct request *head) {
    struct rmw *rmw = head->rmw;
    head->kind = REQUEST_WRITE;
    memset(&head->write, 0, offsetof(struct op_write, to.all));
    head->write.round = rmw->round;
    head->write.sent = op_rmw_is_out(head);
    head->write.seen = rmw->read;
    rmw->read = (struct object){0};
}

static void note_homes(struct request *head) {
    struct rmw *rmw = head->rmw;
    const struct op_read *read = &head->read;
    rmw->heard_all = rmw->agreed = true;
    rmw->missing = 0;
    for (uint8_t i = 0; i < read->home_count; i++) {
        const struct read_home *home = &read->homes[i];
        if (!home->answered || !home->good || home->filling) {
            rmw->heard_all = false;
            rmw->missing |= UINT32_C(1) << home->member % 32;
        }
        rmw->agreed &= rmw->heard_all && home->digest == read->homes[0].digest;
    }
}

void op_rmw_read(struct coordinator *co, struct request *head, struct object *merged) {
    struct rmw *rmw = head->rmw;
    assert(rmw != NULL && head->kind == REQUEST_READ);
    note_homes(head);
    enum rd_err err = object_merge(&rmw->read, merged, NULL);
    object_free(merged);
    if (err != RD_OK) {
        fail_memory(co, head);
        return;
    }
    if (rmw->multi == NULL) {
        begin_write(head);
        op_write_start(co, head);
        return;
    }
    head->kind = REQUEST_RMW;
    op_multi_arrived(co, head);
}

void op_rmw_confirmed(struct coordinator *co, struct request *head) {
    head->rmw->confirmed = head->rmw->heard_all = head->rmw->agreed = true;
    begin_write(head);
    op_write_start(co, head);
}

void op_rmw_open_write(struct coordinator *co, struct request *head) {
    begin_write(head);
    (void)op_write_open(co, head);
}

void op_rmw_keep_seen(struct request *head) {
    object_free(&head->rmw->read);
    head->rmw->read = head->write.seen;
    head->write.seen = (struct object){0};
    op_write_release(head);
}

/* What was written twice still stands beside something else. */
static void look_again(struct coordinator *co, struct request *head) {
    if (++head->rmw->looks > RMW_LOOKS) {
        coordinator_fail(co, head, RD_EUNKNOWN,
                         "other writes kept coming in between: yours is a sibling of theirs, and "
                         "later commands may or may not start from it");
        return;
    }
    op_rmw_keep_seen(head);
    op_rmw_read_homes(co, head);
}

enum level op_rmw_level(const struct request *request) {
    const struct blob *key = request->key;
    const struct rmw *rmw = request->rmw;
    bool plain = rmw->adopts ? object_is_plain(&rmw->adopted) : !rmw->collects;
    return plain ? level_of_key((struct resp_slice){key->bytes, key->len}) : LEVEL_ELEMENTS;
}

/* What is written comes to every node and every disk in the end: ends the request if not all can read
 * it. */
static bool may_collect(struct coordinator *co, struct request *head) {
    char why[BIRTH_WHY_BYTES];
    if (birth_use_level(co->birth, op_rmw_level(head), why))
        return true;
    coordinator_fail(co, head, RD_EOLDNODES, "%s; nothing was written", why);
    return false;
}

/* The answer would rest on something that is not known to be on the replicas' disks. */
static void read_again(struct coordinator *co, struct request *head) {
    op_write_release(head);
    op_rmw_read_homes(co, head);
}

/* As op_rmw_prepare; `view` is all that is known of the key. */
static bool prepare_on(struct coordinator *co, struct request *head, const struct object *view) {
    struct rmw *rmw = head->rmw;
    bool changes = false;
    enum rd_err err;
    if (op_rmw_has_taken_effect(co, rmw, view))
        reply(co, head);
    else if (op_rmw_may_have_taken_effect(co, rmw, view))
        coordinator_fail(
            co, head, RD_EUNKNOWN,
            "another write came in between: later commands may or may not start from yours");
    else if (rmw->rounds == RMW_ROUNDS)
        look_again(co, head);
    else if ((err = op_rmw_widen_basis(rmw, view)) != RD_OK ||
             (err = op_rmw_compute(co, head, view, &changes)) != RD_OK)
        (err == RD_EAGAIN ? op_multi_take_over : fail_memory)(co, head);
    else if (changes)
        return may_collect(co, head);
    else if (rmw->confirmed || object_equal(view, &head->write.seen))
        reply(co, head);
    else
        read_again(co, head);
    return false;
}

bool op_rmw_prepare(struct coordinator *co, struct request *head,
                    const struct replica_entry *entry) {
    struct rmw *rmw = head->rmw;
    struct object view = {0};
    bool writes = false;
    assert(rmw->key != NULL && rmw->key->head == head);
    if (!rmw->key->at_home && rmw->rounds == 0 && op_rmw_home_is_back(co, head))
        give_up_turn(co, head);
    else if (rmw->confirmed && replica_is_stored(entry) &&
             (head->write.to.home_count == 1 || replica_digest(entry) == rmw->digest))
        writes = prepare_on(co, head, replica_held(entry));
    else if (rmw->confirmed)
        read_again(co, head);
    else if (object_copy(replica_held(entry), &view) == RD_OK &&
             object_merge(&view, &head->write.seen, NULL) == RD_OK)
        writes = prepare_on(co, head, &view);
    else
        fail_memory(co, head);
    object_free(&view);
    return writes;
}

bool op_rmw_note_round(struct request *head) {
    struct rmw *rmw = head->rmw;
    const struct op_write *op = &head->write;
    uint32_t stand_ins = quorum_stand_ins(&op->quorum);
    assert(rmw->rounds < RMW_ROUNDS);
    rmw->stand_ins = stand_ins > rmw->stand_ins ? stand_ins : rmw->stand_ins;
    bool has_dot = head->order.value != NULL || rmw->collects;
    rmw->own[rmw->rounds++] = has_dot ? op->dot : (struct dot){0};
    rmw->round = op->round;
    return rmw->undoes || rmw->collects || rmw->counter || op_write_is_covered(head);
}

enum rd_err op_rmw_note_met(struct request *head) {
    return version_join(&head->rmw->met, &head->write.met.version);
}

bool op_rmw_written(struct coordinator *co, struct request *head) {
    if (head->rmw->multi != NULL) {
        op_multi_arrived(co, head);
        return false;
    }
    if (op_rmw_note_round(head))
        return true;
    co->core->stats.second_rounds++;
    if (op_rmw_note_met(head) != RD_OK) {
        fail_memory(co, head);
        return false;
    }
    op_rmw_keep_seen(head);
    op_rmw_read_homes(co, head);
    return false;
}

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
            head->kind == REQUEST_CONFIRM ||
            (head->kind == REQUEST_RMW && head->rmw->multi != NULL)); /* a leg waits for others */
        assert(head->rmw->rounds <= RMW_ROUNDS && head->rmw->looks <= RMW_LOOKS);
        check_line(key, key->batch);
        const struct request *last = check_line(key, key->waiting);
        assert(last == NULL || last == key->last_waiting);
        assert(key->deferred_count <= RMW_DEFERRED);
    }
}
