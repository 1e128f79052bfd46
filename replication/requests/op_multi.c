/* Transactions. See op_multi.h for the states.
 *
 * Invariants: (1) legs are ended in op_multi_settle, op_multi_gathered and op_multi_start only, so that whoever walks through the requests loses at
 * most the one it looks at; (2) a leg knows its transaction exactly as long as that has not ended. */
#include "replication/requests/op_multi.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/requests/first_pages.h"
#include "replication/requests/op_multi_private.h"
#include "replication/values/varint.h"

/* From so many keys and pages on each one adds to the deadline: what reading it from the disk and
 * writing it take on a slow machine. */
#define MANY_OBJECTS 256
#define OBJECT_US 200

bool op_multi_is_out(const struct multi *multi) {
    return multi->out;
}

bool op_multi_has_failed(const struct multi *multi) {
    return multi->err != RD_OK;
}

uint64_t op_multi_stamp(const struct multi *multi) {
    return multi->stamp;
}

struct request *op_multi_parent(const struct multi *multi) {
    return multi->parent;
}

struct request *const *op_multi_legs(const struct multi *multi, size_t *count) {
    *count = multi->count;
    return multi->legs;
}

static void multi_free(struct multi *multi) {
    buf_free(&multi->reply);
    free(multi->legs);
    free(multi);
}

void op_multi_release(struct request *parent) {
    if (parent->rmw->multi != NULL)
        multi_free(parent->rmw->multi);
    parent->rmw->multi = NULL;
}

/* ---- the end ------------------------------------------------------------------------------------- */

/* Takes a leg out of the transaction; NULL: it has ended already. */
static struct request *detach(struct multi *multi, size_t i) {
    struct request *leg = multi->legs[i];
    multi->legs[i] = NULL;
    if (leg != NULL)
        leg->rmw->multi = NULL;
    return leg;
}

static void take_off(struct coordinator *co, struct multi *multi) {
    struct multi **at = &co->rmw.multis;
    while (multi->due && *at != multi)
        at = &(*at)->next_due;
    if (multi->due)
        *at = multi->next_due;
    multi->due = false;
}

#define MAY_HAVE_HAPPENED ": the transaction may have happened, or may still spread"

void multi_fail(struct coordinator *co, struct multi *multi, enum rd_err err, const char *text) {
    char why[sizeof(multi->text)];
    if (multi->out && err != RD_EUNKNOWN) {
        err = RD_EUNKNOWN;
        text = co->core->store_err != RD_OK ? "the disk rejects writes" MAY_HAVE_HAPPENED
                                            : "not enough replicas answered" MAY_HAVE_HAPPENED;
    }
    snprintf(why, sizeof(why), "%s", text);
    take_off(co, multi);
    for (size_t i = 0; i < multi->count; i++) {
        struct request *leg = detach(multi, i);
        if (leg != NULL)
            coordinator_fail(co, leg, err, "%s", why);
    }
    coordinator_fail(co, multi->parent, err, "%s", why);
}

void multi_fail_clean(struct coordinator *co, struct multi *multi, enum rd_err err) {
    char text[sizeof(multi->text)];
    const char *why = err == RD_ETOOLARGE ? multi->why : NULL;
    if (why == NULL && multi->is_large)
        why = op_large_explain(&err);
    snprintf(text, sizeof(text), "%s; nothing was written", why != NULL ? why : rd_err_text(err));
    multi_fail(co, multi, err, text);
}

void multi_hand_over(struct coordinator *co, struct multi *multi) {
    struct request *parent = multi->parent;
    take_off(co, multi);
    for (size_t i = 0; i < multi->count; i++) {
        struct request *leg = detach(multi, i);
        if (leg != NULL)
            coordinator_finish(co, leg, coordinator_reply_new(co, RD_OK));
    }
    op_multi_release(parent);
    op_rmw_hand_over(co, parent);
}

void multi_succeed(struct coordinator *co, struct multi *multi) {
    struct client_reply *reply =
        multi->single ? op_rmw_reply(co, multi->parent) : coordinator_reply_new(co, RD_OK);
    uint32_t stand_ins = 0;
    take_off(co, multi);
    for (size_t i = 0; i < multi->count; i++) {
        bool written = multi->state == MULTI_WRITING && multi->legs[i]->rmw->writes;
        struct request *leg = detach(multi, i);
        assert(leg != NULL); /* else op_multi_settle has ended it */
        stand_ins = leg->rmw->stand_ins > stand_ins ? leg->rmw->stand_ins : stand_ins;
        if (written)
            op_write_reply(co, leg);
        else
            coordinator_finish(co, leg, coordinator_reply_new(co, RD_OK));
    }
    if (reply != NULL && !multi->single) {
        reply->reply = multi->reply;
        multi->reply = (struct buf){0};
    }
    if (reply != NULL)
        reply->stand_ins = stand_ins;
    coordinator_finish(co, multi->parent, reply);
}

void op_multi_expired(struct coordinator *co, struct request *parent) {
    if (coordinator_waits_on(co, parent, true)) /* its legs know whether there is hope */
        return;
    struct multi *multi = parent->rmw->multi;
    take_off(co, multi);
    for (size_t i = 0; i < multi->count; i++)
        (void)detach(multi, i);
    co->core->stats.quorum_failures_write++;
    if (multi->out)
        coordinator_fail(co, parent, RD_EUNKNOWN,
                         "the replicas did not answer in time: the transaction may have happened, "
                         "or may still spread");
    else
        coordinator_fail(co, parent, RD_ENOQUORUM,
                         "the replicas did not answer in time; nothing was written");
}

/* ---- waiting for each other ---------------------------------------------------------------------- */

static void make_due(struct coordinator *co, struct multi *multi) {
    if (multi->due)
        return;
    multi->due = true;
    multi->next_due = co->rmw.multis;
    co->rmw.multis = multi;
}

void op_multi_arrived(struct coordinator *co, struct request *leg) {
    struct multi *multi = leg->rmw->multi;
    assert(multi->here < multi->count || leg->rmw->here);
    if (leg->rmw->here)
        return;
    leg->rmw->here = true;
    if (++multi->here == multi->count)
        make_due(co, multi);
}

void op_multi_lost(struct coordinator *co, struct request *leg, const struct client_reply *reply) {
    struct multi *multi = leg->rmw->multi;
    assert(multi->legs[leg->rmw->leg] == leg);
    (void)detach(multi, leg->rmw->leg);
    if (multi->err == RD_OK) {
        multi->err = reply != NULL && reply->err != RD_OK ? reply->err : RD_ENOMEM;
        snprintf(multi->text, sizeof(multi->text), "%s",
                 reply != NULL ? reply->text : "out of memory");
    }
    make_due(co, multi);
}

void multi_enter(struct multi *multi, enum multi_state state) {
    multi->state = state;
    multi->here = state == MULTI_TURNS ? (uint32_t)multi->count : 0; /* pages are to come */
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i] != NULL)
            multi->legs[i]->rmw->here = i < multi->here;
}

/* True if a replica is likely to be storing a write of the turn before. */
static bool follows_a_write(const struct multi *multi) {
    bool follows = false;
    for (size_t i = 0; i < multi->named; i++)
        follows |= multi->legs[i]->rmw->follows;
    return follows;
}

/* The first time the other homes only have to confirm the own copies: op_confirm_run asks them. */
static void read_all(struct coordinator *co, struct multi *multi) {
    const bool confirms = !multi->has_asked && !follows_a_write(multi) &&
                          co->core->view.peek != NULL && co->rmw.listed_count < RMW_LISTED;
    const bool announces = multi->unannounced;
    multi->has_asked = true;
    multi->unasked = multi->unannounced = false;
    multi_enter(multi, MULTI_READING);
    if (confirms)
        co->rmw.listed[co->rmw.listed_count++] = request_id(multi->parent);
    for (size_t i = 0; i < multi->count && multi->err == RD_OK; i++) {
        struct request *leg = multi->legs[i];
        leg->rmw->rereads = multi_has_pages(multi) && !(i == 0 && announces);
        leg->rmw->unasked = false;
        if (confirms)
            leg->kind = REQUEST_CONFIRM;
        else
            op_rmw_read_homes(co, leg);
    }
}

void multi_read_again(struct coordinator *co, struct multi *multi) {
    for (size_t i = 0; i < multi->count; i++)
        op_rmw_keep_seen(multi->legs[i]);
    read_all(co, multi);
}

static void note_search(struct coordinator *co, struct request *parent, enum hints_found found) {
    assert(parent->rmw->multi->state == MULTI_SEARCHING);
    parent->rmw->hints = (uint8_t)found;
    if (found != HINTS_AWAITED)
        make_due(co, parent->rmw->multi);
}

void op_multi_searched(struct coordinator *co, struct request *parent, struct scan_answer *answer) {
    if (parent->rmw->hints == HINTS_AWAITED)
        note_search(co, parent, hint_search_answer(co, parent, answer));
}

void op_multi_review(struct coordinator *co, struct request *parent) {
    if (parent->rmw->hints != HINTS_AWAITED)
        return;
    const uint64_t timeout_us = core_timeout_us(co->core, parent->started_us);
    const bool is_late = co->core->now.mono_us - parent->started_us >= timeout_us - timeout_us / 4;
    if (is_late || coordinator_waited(co, parent->search.begun_us, 4))
        note_search(co, parent, HINTS_MAYBE);
}

void op_multi_refused(struct coordinator *co, struct multi *multi) {
    assert(multi->round == 1 && multi->err == RD_OK);
    multi->out = multi->may_trust = false;
    multi->round = 0;
    multi->has_asked = true; /* they would not confirm either */
    multi_read_again(co, multi);
}

/* True if the reply has been computed already, from copies that all homes have confirmed since. */
static bool is_answered(const struct multi *multi) {
    bool answered = multi->state == MULTI_READING;
    for (size_t i = 0; i < multi->count && answered; i++)
        answered = multi->legs[i]->rmw->confirmed && multi->legs[i]->rmw->answered;
    return answered;
}

bool op_multi_gives_way(struct coordinator *co, struct request *leg) {
    struct multi *multi = leg->rmw->multi;
    if (multi->out || multi->state > MULTI_READING || multi_has_pages(multi))
        return false;
    if (multi->state == MULTI_READING && leg->rmw->here) {
        leg->rmw->here = false;
        multi->here--;
        op_rmw_read_homes(co, leg);
    }
    return true;
}

/* All have read what the homes hold: now the own copies. */
static void gather(struct coordinator *co, struct multi *multi) {
    struct blob *keys[RMW_MOST_OBJECTS];
    struct asker asker = request_asker(multi->parent, 0);
    multi_enter(multi, MULTI_GATHERING);
    for (size_t i = 0; i < multi->count && multi->err == RD_OK; i++) {
        keys[i] = multi->legs[i]->key;
        op_rmw_open_write(co, multi->legs[i]);
    }
    if (multi->err != RD_OK)
        return;
    struct replica *own = multi->legs[0]->write.standing_in ? co->hints : co->replica;
    if (replica_gather(own, keys, multi->count, &asker) != RD_OK)
        multi_fail_clean(co, multi, RD_ENOMEM);
}

/* ---- starting ------------------------------------------------------------------------------------ */

static_assert(RMW_MOST_OBJECTS <= UINT16_MAX, "the index of a leg has 16 bits");

/* Opens the request of one key. */
static enum rd_err open_leg(struct coordinator *co, struct multi *multi, struct resp_slice key) {
    const struct request *parent = multi->parent;
    const struct requester from = {.kind = FROM_REQUEST};
    struct request *leg;
    if (multi->count == RMW_MOST_OBJECTS ||
        slot_of_key(co->core->conf.partitioner, key.data, key.len) != parent->hash_slot)
        return RD_EREFUSED;
    if (multi->count > 0 && multi->named == 0) {
        const struct blob *last = multi->legs[multi->count - 1]->key;
        if (resp_slice_compare((struct resp_slice){last->bytes, last->len}, key) >= 0)
            return RD_EREFUSED; /* none may be there twice */
    }
    enum rd_err err = coordinator_open(co, REQUEST_RMW, &from, key.data, key.len, &leg);
    if (err != RD_OK)
        return err;
    leg->order.rmw = blob_ref(parent->order.rmw);
    leg->order.r = parent->order.r;
    leg->order.w = parent->order.w;
    leg->started_us = parent->started_us;
    leg->silent = multi->count > 0 ? multi->legs[0]->silent : parent->silent;
    coordinator_deadline_at(co, leg, parent->deadline_us);
    err = op_rmw_make(co, leg);
    if (err != RD_OK) {
        coordinator_finish(co, leg, NULL);
        return err;
    }
    leg->rmw->multi = multi;
    leg->rmw->started_wall_us = parent->rmw->started_wall_us;
    leg->rmw->together = request_id(parent);
    leg->rmw->leg = (uint16_t)multi->count;
    multi->legs[multi->count++] = leg;
    return RD_OK;
}

/* Opens the requests of `first`, unless that is NULL, and of a list of keys. */
static enum rd_err open_legs(struct coordinator *co, struct multi *multi,
                             const struct resp_slice *first, const struct buf *keys) {
    size_t most = multi->count + buf_len(keys) + 1; /* each key takes a byte at least */
    struct resp_slice key;
    most = most < RMW_MOST_OBJECTS ? most : RMW_MOST_OBJECTS;
    struct request **legs = realloc(multi->legs, most * sizeof(struct request *));
    if (legs == NULL)
        return RD_ENOMEM;
    multi->legs = legs;
    enum rd_err err = first != NULL ? open_leg(co, multi, *first) : RD_OK;
    for (size_t at = 0; err == RD_OK;) {
        err = client_reply_take_key(keys, &at, &key);
        if (err == RD_OK)
            err = open_leg(co, multi, key);
    }
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* Makes the transaction of `parent`, with a leg for each key of its order. NULL: that has failed,
 * and the request has ended. */
static struct multi *open_multi(struct coordinator *co, struct request *parent) {
    const struct resp_slice key = {parent->key->bytes, parent->key->len};
    assert(parent->rmw != NULL && parent->rmw->multi == NULL);
    struct multi *multi = calloc(1, sizeof(*multi));
    if (multi == NULL) {
        coordinator_fail(co, parent, RD_ENOMEM, "out of memory; nothing was written");
        return NULL;
    }
    parent->kind = REQUEST_MULTI;
    parent->rmw->multi = multi;
    multi->parent = parent;
    enum rd_err err = open_legs(co, multi, &key, &parent->order.others);
    multi->named = multi->count;
    if (err != RD_OK)
        multi_fail_clean(co, multi, err);
    return err == RD_OK ? multi : NULL;
}

bool multi_allow_time(struct coordinator *co, const struct multi *multi, size_t objects) {
    if (objects < MANY_OBJECTS && !multi->is_bulk)
        return false;
    if (op_conditional_is_first(co, multi->legs[0]->partition))
        cargo_lasts(&co->core->cargo, co->core->now.mono_us, objects * OBJECT_US);
    coordinator_announce_delay(co, multi->parent);
    return true;
}

void op_multi_start(struct coordinator *co, struct request *parent) {
    struct multi *multi = open_multi(co, parent);
    if (multi == NULL)
        return;
    (void)multi_allow_time(co, multi, multi->count);
    for (size_t i = 0; i < multi->count; i++)
        op_rmw_start(co, multi->legs[i]);
}

void multi_add_pages(struct coordinator *co, struct multi *multi, const struct buf *keys) {
    size_t first = multi->count;
    enum rd_err err = open_legs(co, multi, NULL, keys);
    if (err != RD_OK) {
        multi_fail_clean(co, multi, err);
        return;
    }
    for (size_t i = first; i < multi->count; i++)
        op_rmw_start(co, multi->legs[i]);
}

void op_multi_take_over(struct coordinator *co, struct request *head) {
    struct rmw_key *key = head->rmw->key;
    struct buf pages = {0};
    op_write_release(head);
    head->kind = REQUEST_RMW;
    if (!key->at_home)
        (void)op_rmw_unshare(key); /* it may yet be handed over, and goes alone then */
    struct multi *multi = open_multi(co, head);
    if (multi == NULL)
        return;
    multi->single = multi->may_trust = true;
    multi->unannounced = head->rmw->unannounced;
    head->rmw->key = NULL;
    key->head = multi->legs[0];
    key->head->rmw->key = key;
    key->head->rmw->follows = head->rmw->follows;
    op_multi_arrived(co, key->head);
    multi->foreseen = first_pages_find(co, head, key->batch, &pages);
    if (buf_len(&pages) > 0) {
        take_off(co, multi);
        multi->guesses = true;
        /* Only reads repair a replica that is behind: it would get the whole head each time. */
        multi->unasked = head->rmw->unasked && co->core->now.mono_us >= co->rmw.catching_up_us;
        multi_add_pages(co, multi, &pages);
    }
    buf_free(&pages);
}

/* ---- going on -------------------------------------------------------------------------------- */

/* All writes have been acknowledged. */
static void judge(struct coordinator *co, struct multi *multi) {
    bool covered = true;
    assert(multi->state == MULTI_WRITING && multi->out);
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i]->rmw->writes)
            covered &= op_rmw_note_round(multi->legs[i]);
    if (covered) {
        multi_succeed(co, multi);
        return;
    }
    co->core->stats.second_rounds++;
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i]->rmw->writes && op_rmw_note_met(multi->legs[i]) != RD_OK) {
            multi_fail_clean(co, multi, RD_ENOMEM);
            return;
        }
    multi_read_again(co, multi);
}

bool op_multi_settle(struct coordinator *co) {
    bool any = co->rmw.multis != NULL;
    while (co->rmw.multis != NULL) {
        struct multi *multi = co->rmw.multis;
        take_off(co, multi);
        if (multi->err != RD_OK)
            multi_fail(co, multi, multi->err, multi->text);
        else if (multi->state == MULTI_SEARCHING ||
                 (multi->state == MULTI_TURNS && !multi_has_pages(multi)))
            read_all(co, multi);
        else if (is_answered(multi))
            multi_succeed(co, multi);
        else if (multi->state <= MULTI_READING)
            gather(co, multi);
        else
            judge(co, multi);
    }
    return any;
}

void op_multi_check(const struct request *parent) {
    const struct multi *multi = parent->rmw->multi;
    size_t here = 0;
    assert(multi != NULL && multi->parent == parent && multi->err == RD_OK && !multi->due);
    assert(multi->count > 0 && multi->count <= RMW_MOST_OBJECTS);
    for (size_t i = 0; i < multi->count; i++) {
        const struct request *leg = multi->legs[i];
        assert(leg != NULL && leg->rmw->multi == multi && leg->from.kind == FROM_REQUEST);
        assert(leg->hash_slot == parent->hash_slot && !leg->replied);
        here += leg->rmw->here;
    }
    assert(here == multi->here && here < multi->count); /* else it would go on */
    assert(multi->out == (multi->round > 0) && multi->round <= RMW_ROUNDS);
    assert(multi->state != MULTI_WRITING || multi->out);
}
