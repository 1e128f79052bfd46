/* Transactions. See op_multi.h for the states.
 *
 * Invariants: (1) legs are ended in op_multi_settle, op_multi_gathered and op_multi_start only, so that whoever walks through the requests loses at
 * most the one it looks at; (2) a leg knows its transaction exactly as long as that has not ended. */
#include "replication/requests/op_multi.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/replica/new_object.h"
#include "replication/requests/coordinator.h"
#include "replication/values/varint.h"

/* Commands that share a turn read so many pages together at most. */
#define MOST_SHARED_PAGES 1024

/* Head and pages are read so often at most in order to have them as of one moment. */
#define MOST_READINGS 3

enum multi_state { MULTI_TURNS, MULTI_READING, MULTI_GATHERING, MULTI_WRITING };

struct multi {
    struct request *parent;
    struct multi *next_due;
    enum multi_state state;
    bool due;       /* it is in the list of those that op_multi_settle looks at */
    bool out;       /* something was written */
    uint32_t here;  /* so many legs have come to the end of the state */
    uint32_t looks; /* after the last round */
    uint32_t round; /* so many times it was written */
    uint64_t stamp; /* see op_multi_stamp */
    struct buf reply;
    enum rd_err err; /* of a leg that has ended */
    char text[sizeof(((struct client_reply *)0)->text)];
    bool single;           /* the order is about one key: see op_multi_take_over */
    size_t named, count;   /* legs: of the keys of the order; and with pages (op_large.h) */
    bool is_large;         /* a key has pages, or is to get some */
    bool guesses;          /* the own copies tell the pages, before the homes are read */
    uint32_t readings;     /* since pages were last added */
    uint64_t digest;       /* of all that was known before the last one */
    struct request **legs; /* owned array, in the order of the keys; NULL: it has ended */
};

bool op_multi_is_out(const struct multi *multi) {
    return multi->out;
}

uint64_t op_multi_stamp(const struct multi *multi) {
    return multi->stamp;
}

static bool has_pages(const struct multi *multi) {
    return multi->count > multi->named;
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

static void fail(struct coordinator *co, struct multi *multi, enum rd_err err, const char *text) {
    char why[sizeof(multi->text)];
    if (multi->out && err != RD_EUNKNOWN) {
        err = RD_EUNKNOWN;
        text =
            "not enough replicas answered: the transaction may have happened, or may still spread";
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

/* Nothing was written by this round. */
static void fail_clean(struct coordinator *co, struct multi *multi, enum rd_err err) {
    char text[sizeof(multi->text)];
    const char *why = multi->is_large ? op_large_explain(&err) : NULL;
    snprintf(text, sizeof(text), "%s; nothing was written", why != NULL ? why : rd_err_text(err));
    fail(co, multi, err, text);
}

/* Nothing was written, and a home is back: the transaction is computed there. */
static void hand_over(struct coordinator *co, struct multi *multi) {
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

/* Others have written in between: what was written stands beside theirs. */
static void fail_unsure(struct coordinator *co, struct multi *multi) {
    fail(co, multi, RD_EUNKNOWN,
         "other writes came in between: yours is a sibling of theirs, and later commands may or "
         "may not start from it");
}

/* Answers, and lets the legs go. Those that were written in the last round wait for late answers. */
static void succeed(struct coordinator *co, struct multi *multi) {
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
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i] == leg)
            (void)detach(multi, i);
    if (multi->err == RD_OK) {
        multi->err = reply != NULL && reply->err != RD_OK ? reply->err : RD_ENOMEM;
        snprintf(multi->text, sizeof(multi->text), "%s",
                 reply != NULL ? reply->text : "out of memory");
    }
    make_due(co, multi);
}

static void enter(struct multi *multi, enum multi_state state) {
    multi->state = state;
    multi->here = state == MULTI_TURNS ? (uint32_t)multi->count : 0; /* pages are to come */
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i] != NULL)
            multi->legs[i]->rmw->here = i < multi->here;
}

static void read_all(struct coordinator *co, struct multi *multi) {
    enter(multi, MULTI_READING);
    for (size_t i = 0; i < multi->count && multi->err == RD_OK; i++) {
        multi->legs[i]->rmw->rereads = has_pages(multi);
        op_rmw_read_homes(co, multi->legs[i]);
    }
}

bool op_multi_gives_way(struct coordinator *co, struct request *leg) {
    struct multi *multi = leg->rmw->multi;
    if (multi->out || multi->state > MULTI_READING || has_pages(multi))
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
    struct blob *keys[RMW_MOST_KEYS];
    struct asker asker = request_asker(multi->parent, 0);
    enter(multi, MULTI_GATHERING);
    for (size_t i = 0; i < multi->count && multi->err == RD_OK; i++) {
        keys[i] = multi->legs[i]->key;
        op_rmw_open_write(co, multi->legs[i]);
    }
    if (multi->err != RD_OK)
        return;
    struct replica *own = multi->legs[0]->write.standing_in ? co->hints : co->replica;
    if (replica_gather(own, keys, multi->count, &asker) != RD_OK)
        fail_clean(co, multi, RD_ENOMEM);
}

/* ---- starting ------------------------------------------------------------------------------------ */

/* Opens the request of one key. */
static enum rd_err open_leg(struct coordinator *co, struct multi *multi, struct resp_slice key) {
    const struct request *parent = multi->parent;
    const struct requester from = {.kind = FROM_REQUEST};
    struct request *leg;
    if (multi->count == RMW_MOST_KEYS ||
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
    leg->rmw->together = request_id(parent);
    multi->legs[multi->count++] = leg;
    return RD_OK;
}

/* Opens the requests of `first`, unless that is NULL, and of a list of keys. */
static enum rd_err open_legs(struct coordinator *co, struct multi *multi,
                             const struct resp_slice *first, const struct buf *keys) {
    size_t most = multi->count + buf_len(keys) + 1; /* each key takes a byte at least */
    struct resp_slice key;
    most = most < RMW_MOST_KEYS ? most : RMW_MOST_KEYS;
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
        fail_clean(co, multi, err);
    return err == RD_OK ? multi : NULL;
}

void op_multi_start(struct coordinator *co, struct request *parent) {
    struct multi *multi = open_multi(co, parent);
    for (size_t i = 0; multi != NULL && i < multi->count; i++)
        op_rmw_start(co, multi->legs[i]);
}

/* Adds a leg for each of these pages, and lines them up. */
static void add_pages(struct coordinator *co, struct multi *multi, const struct buf *keys) {
    size_t first = multi->count;
    enum rd_err err = open_legs(co, multi, NULL, keys);
    if (err != RD_OK) {
        fail_clean(co, multi, err);
        return;
    }
    for (size_t i = first; i < multi->count; i++)
        op_rmw_start(co, multi->legs[i]);
}

void op_multi_take_over(struct coordinator *co, struct request *head) {
    struct rmw_key *key = head->rmw->key;
    struct buf root = {0};
    op_write_release(head);
    head->kind = REQUEST_RMW;
    if (!key->at_home)
        (void)op_rmw_unshare(key); /* it may yet be handed over, and goes alone then */
    struct multi *multi = open_multi(co, head);
    if (multi == NULL)
        return;
    multi->single = true;
    head->rmw->key = NULL;
    key->head = multi->legs[0];
    key->head->rmw->key = key;
    op_multi_arrived(co, key->head);
    op_large_root(co, head, &root);
    if (buf_len(&root) > 0) {
        take_off(co, multi);
        multi->guesses = true;
        add_pages(co, multi, &root);
    }
    buf_free(&root);
}

/* ---- computing ----------------------------------------------------------------------------------- */

/* What one step works with: a place for each key. Nothing of it outlives the step. */
struct work {
    struct object *views; /* all that is known */
    struct object *next;  /* what is written */
    struct rmw_place *places;
    size_t count;
    bool torn; /* see large_attempt */
    struct large_attempt large;
};

static struct work *work_new(size_t count) {
    struct work *work =
        calloc(1, sizeof(*work) + count * (2 * sizeof(struct object) + sizeof(struct rmw_place)));
    if (work == NULL)
        return NULL;
    work->count = count;
    work->views = (struct object *)(work + 1);
    work->next = work->views + count;
    work->places = (struct rmw_place *)(work->next + count);
    return work;
}

static void work_free(struct work *work) {
    for (size_t i = 0; work != NULL && i < work->count; i++) {
        object_free(&work->views[i]);
        object_free(&work->next[i]);
        blob_unref(work->places[i].value);
    }
    if (work != NULL)
        op_large_free(&work->large);
    free(work);
}

static enum rd_err see(const struct core *core, struct multi *multi, struct replica_entry **entries,
                       struct work *work) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < multi->count && err == RD_OK; i++) {
        struct request *leg = multi->legs[i];
        leg->rmw->writer = new_object_writer(core, leg->write.standing_in ? entries[i] : NULL);
        err = object_copy(replica_held(entries[i]), &work->views[i]);
        if (err == RD_OK)
            err = object_merge(&work->views[i], &multi->legs[i]->write.seen, NULL);
    }
    return err;
}

enum standing {
    STANDS_ALONE, /* nothing is beside what was written, or all of it has been replaced by those who saw it */
    STANDS_BESIDE,  /* something is, and it can be computed again */
    STANDS_SETTLED, /* something is, and it cannot: a part of the transaction has taken effect */
    STANDS_UNSURE   /* it may have taken effect or not */
};

/* How what earlier rounds have written stands. */
static enum standing look(const struct coordinator *co, const struct multi *multi,
                          const struct work *work) {
    bool alone = true, effect = multi->round == RMW_ROUNDS;
    for (size_t i = 0; i < multi->count; i++) {
        const struct rmw *rmw = multi->legs[i]->rmw;
        const struct object *view = &work->views[i];
        if (op_rmw_may_have_taken_effect(co, rmw, view))
            return STANDS_UNSURE;
        /* An increment cannot be taken back: what stands beside other legs stays a sibling. */
        if (rmw->rounds > 0 && op_rmw_counts(rmw))
            return STANDS_ALONE;
        bool replaced = op_rmw_has_taken_effect(co, rmw, view);
        effect |= replaced;
        alone &= replaced || rmw->rounds == 0 || rmw->undoes || op_rmw_stands_alone(rmw, view);
    }
    return alone ? STANDS_ALONE : effect ? STANDS_SETTLED : STANDS_BESIDE;
}

/* Runs the order on the places of its keys. */
static enum rd_err run_order(struct coordinator *co, struct multi *multi, struct work *work) {
    struct core *core = co->core;
    struct rmw_output out = {0};
    const struct rmw_input in = {.order = multi->parent->order.rmw,
                                 .now_ms = core->now.wall_us / 1000,
                                 .places = work->places,
                                 .place_count = multi->named};
    if (multi->parent->rmw->sweeps != 0)
        return RD_OK;
    if (multi->single) {
        const struct elements_source *source =
            work->places->elements->source; /* a command may clear it */
        op_rmw_compute_all(co, multi->parent, multi->legs[0]->rmw->key, work->places);
        if (source != NULL && source->spoiled)
            work->large.again = op_rmw_unshare(multi->legs[0]->rmw->key);
        return RD_OK;
    }
    enum rd_err err = core->rmw(core->rmw_arg, &in, &out);
    buf_free(&multi->reply);
    multi->reply = out.reply;
    return err;
}

/* One attempt to compute the transaction from what the keys held without it. */
static enum rd_err attempt(struct coordinator *co, struct multi *multi, struct work *work) {
    struct large_attempt *large = &work->large;
    for (size_t i = 0; i < multi->count; i++) {
        blob_unref(work->places[i].value);
        enum rd_err err = op_rmw_fill_place(co, multi->legs[i], &work->places[i]);
        if (err != RD_OK)
            return err;
        uint64_t newest = object_newest_stamp(&work->views[i]);
        multi->stamp = newest > multi->stamp ? newest : multi->stamp;
    }
    op_large_free(large);
    *large = (struct large_attempt){.legs = multi->legs,
                                    .places = work->places,
                                    .named = multi->named,
                                    .count = multi->count,
                                    .stamp = multi->stamp,
                                    .sweeps = multi->parent->rmw->sweeps,
                                    .torn = work->torn};
    enum rd_err err = op_large_open(co, large);
    multi->is_large |= large->larges != NULL;
    if (err == RD_OK && !large->again)
        err = op_large_close(co, large, run_order(co, multi, work));
    size_t most = multi->legs[0]->rmw->key->batch != NULL ? MOST_SHARED_PAGES : RMW_MOST_KEYS;
    return err == RD_OK && multi->count + large->key_count > most ? RD_ETOOLARGE : err;
}

/* Attempts until there is a result, or pages have to be read. Where one of those who share the turn
 * is too much, the first goes on alone. */
static enum rd_err attempt_all(struct coordinator *co, struct multi *multi, struct work *work) {
    struct rmw *first = multi->legs[0]->rmw;
    for (;;) {
        enum rd_err err = attempt(co, multi, work);
        if (err != RD_OK && err != RD_ELOADING && op_rmw_unshare(first->key))
            first->large.all = false;
        else if (err != RD_OK || !work->large.again || work->large.key_count > 0)
            return err;
    }
}

/* Computes the transaction. Returns whether anything is to be written; *err: why not. */
static bool compute(struct coordinator *co, struct multi *multi, struct work *work,
                    enum rd_err *err) {
    struct core *core = co->core;
    char why[BIRTH_WHY_BYTES];
    bool writes = false;
    *err = attempt_all(co, multi, work);
    if (work->large.again)
        return false;
    for (size_t i = 0; i < multi->count && *err == RD_OK; i++) {
        struct rmw_place *place = &work->places[i];
        struct request *leg = multi->legs[i];
        if (place->value != NULL && place->value->len > core->conf.max_object_bytes)
            *err = RD_ETOOLARGE;
        else
            *err = op_rmw_take_place(co, leg, place);
        if ((leg->rmw->collects || place->changed) &&
            !birth_use_level(co->birth, op_rmw_level(leg), why))
            *err = RD_EOLDNODES;
        leg->rmw->writes = op_rmw_decide(co, leg, &work->views[i], place->changed);
        writes |= leg->rmw->writes;
    }
    return writes;
}

/* ---- writing ------------------------------------------------------------------------------------- */

/* Makes all objects that are to be written. Nothing has been changed yet. */
static enum rd_err plan(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                        struct work *work) {
    uint64_t bytes = 0;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < multi->count && err == RD_OK; i++) {
        struct request *leg = multi->legs[i];
        if (!leg->rmw->writes)
            continue;
        err = op_write_plan(co, leg, entries[i], &work->next[i]);
        if (err == RD_OK)
            bytes += leg->write.encoded->len;
        if (bytes > co->core->conf.max_object_bytes)
            err = RD_ETOOLARGE; /* they are to travel in one frame */
    }
    return err;
}

/* Makes them the node's own copies, all or none, in one commit. */
static enum rd_err store(struct coordinator *co, struct multi *multi,
                         struct replica_entry **entries, struct work *work) {
    enum rd_err err = RD_OK;
    size_t i = 0;
    for (; i < multi->count && err == RD_OK; i++)
        if (multi->legs[i]->rmw->writes)
            err = op_write_store(co, multi->legs[i], entries[i], &work->next[i]);
    struct replica *own = multi->legs[0]->write.standing_in ? co->hints : co->replica;
    for (i = err != RD_OK ? i - 1 : 0; i > 0; i--) /* without the one that has failed */
        if (multi->legs[i - 1]->rmw->writes)
            replica_take_back(own, entries[i - 1], err);
    if (err == RD_OK)
        replica_bind(own, entries, multi->count);
    return err;
}

static void write_all(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                      struct work *work) {
    uint64_t writer = co->core->actors.incarnation;
    enum rd_err err = plan(co, multi, entries, work);
    if (err == RD_OK && has_pages(multi) && writer != co->core->actors.incarnation) {
        fail(co, multi, RD_ENOQUORUM, /* the elements would not be those of their anchor */
             "this replica has found that its disk lacks writes; nothing was written, try again");
        return;
    }
    if (err == RD_OK)
        err = store(co, multi, entries, work);
    if (err != RD_OK) {
        fail_clean(co, multi, err);
        return;
    }
    multi->out = true;
    multi->round++;
    enter(multi, MULTI_WRITING);
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i]->rmw->writes)
            op_write_send(co, multi->legs[i]);
        else
            op_multi_arrived(co, multi->legs[i]);
}

/* True if the replicas hold all that is known here, durably: else the answer would show a write that is not on disk yet. */
static bool is_durable(const struct multi *multi, const struct work *work) {
    for (size_t i = 0; i < multi->count; i++)
        if (!object_equal(&work->views[i], &multi->legs[i]->write.seen))
            return false;
    return true;
}

/* Reads the homes once more, and keeps what is known. */
static void read_again(struct coordinator *co, struct multi *multi) {
    for (size_t i = 0; i < multi->count; i++)
        op_rmw_keep_seen(multi->legs[i]);
    read_all(co, multi);
}

/* Keeps what is known, and reads the pages that are wanted besides. */
static void read_pages(struct coordinator *co, struct multi *multi,
                       const struct large_attempt *large) {
    multi->guesses = large->descends && !multi->out;
    for (size_t i = 0; i < multi->count; i++) {
        op_rmw_keep_seen(multi->legs[i]);
        multi->legs[i]->kind = REQUEST_RMW;
    }
    multi->readings = 0;
    enter(multi, MULTI_TURNS);
    add_pages(co, multi, &large->keys);
}

/* Notes what is known now. Returns whether that is more than at the last call. */
static bool note_known(struct multi *multi, const struct work *work) {
    uint64_t before = multi->digest;
    multi->digest = 0;
    for (size_t i = 0; i < multi->count; i++)
        multi->digest = multi->digest * 31 + object_digest(&work->views[i]) + 1;
    return multi->digest != before;
}

/* Computes from the own copies, only to see which pages that takes, and reads them all. */
static void guess_pages(struct coordinator *co, struct multi *multi, struct work *work) {
    multi->guesses = false;
    if (attempt_all(co, multi, work) == RD_OK && work->large.again)
        read_pages(co, multi, &work->large);
    else
        read_again(co, multi);
}

/* Computes, and writes or answers, unless more has to be read. */
static void conclude(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                     struct work *work) {
    enum rd_err err;
    bool writes = compute(co, multi, work, &err);
    if (err != RD_OK) {
        fail_clean(co, multi, err);
    } else if (work->large.again) {
        read_pages(co, multi, &work->large);
    } else if (writes) {
        write_all(co, multi, entries, work);
    } else if (is_durable(multi, work)) {
        succeed(co, multi);
    } else {
        read_again(co, multi);
    }
}

static void go_on(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                  struct work *work) {
    enum rd_err err = see(co->core, multi, entries, work);
    enum standing standing = err == RD_OK && multi->out ? look(co, multi, work) : STANDS_BESIDE;
    if (err == RD_OK && standing == STANDS_ALONE && multi->out) {
        succeed(co, multi);
        return;
    }
    if (standing == STANDS_UNSURE || (standing == STANDS_SETTLED && ++multi->looks > RMW_LOOKS)) {
        fail_unsure(co, multi);
        return;
    }
    work->torn = has_pages(multi) && note_known(multi, work) && !multi->guesses;
    if (standing == STANDS_SETTLED || (work->torn && multi->readings++ < MOST_READINGS)) {
        read_again(co, multi);
        return;
    }
    for (size_t i = 0; i < multi->count && err == RD_OK; i++)
        err = op_rmw_widen_basis(multi->legs[i]->rmw, &work->views[i]);
    if (err != RD_OK)
        fail_clean(co, multi, RD_ENOMEM);
    else if (multi->guesses)
        guess_pages(co, multi, work);
    else
        conclude(co, multi, entries, work);
}

void op_multi_gathered(struct coordinator *co, struct request *parent, enum rd_err err,
                       struct replica_entry **entries) {
    struct multi *multi = parent->rmw->multi;
    if (multi->err != RD_OK)
        return; /* op_multi_settle ends it */
    assert(multi->state == MULTI_GATHERING);
    if (parent->rmw->sweeps != 0 && multi->legs[0]->write.standing_in) {
        fail_clean(co, multi, RD_EREFUSED); /* the key has moved, and its new home sweeps it */
        return;
    }
    if (!multi->out && multi->legs[0]->write.standing_in && op_rmw_home_is_back(co, parent)) {
        hand_over(co, multi);
        return;
    }
    struct work *work = err == RD_OK ? work_new(multi->count) : NULL;
    if (err != RD_OK) {
        fail_clean(co, multi, err);
    } else if (work == NULL) {
        fail_clean(co, multi, RD_ENOMEM);
    } else {
        go_on(co, multi, entries, work);
    }
    work_free(work);
}

/* All writes have been acknowledged. */
static void judge(struct coordinator *co, struct multi *multi) {
    bool covered = true;
    assert(multi->state == MULTI_WRITING && multi->out);
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i]->rmw->writes)
            covered &= op_rmw_note_round(multi->legs[i]);
    if (covered) {
        succeed(co, multi);
        return;
    }
    co->core->stats.second_rounds++;
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i]->rmw->writes && op_rmw_note_met(multi->legs[i]) != RD_OK) {
            fail_clean(co, multi, RD_ENOMEM);
            return;
        }
    read_again(co, multi);
}

bool op_multi_settle(struct coordinator *co) {
    bool any = co->rmw.multis != NULL;
    while (co->rmw.multis != NULL) {
        struct multi *multi = co->rmw.multis;
        take_off(co, multi);
        if (multi->err != RD_OK)
            fail(co, multi, multi->err, multi->text);
        else if (multi->state == MULTI_TURNS && !has_pages(multi))
            read_all(co, multi);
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
    assert(multi->count > 0 && multi->count <= RMW_MOST_KEYS);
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
