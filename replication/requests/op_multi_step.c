/* The step in which a transaction has its own copies at hand: it is computed from them, and written
 * or answered. See op_multi.h. */
#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "replication/replica/new_object.h"
#include "replication/requests/op_multi_private.h"

/* Commands that share a turn read so many pages together at most. */
#define MOST_SHARED_PAGES 1024

/* An attempt that takes so long counts as bulk. */
#define LONG_ATTEMPT_US 16000

/* Head and pages are read so often at most in order to have them as of one moment. */
#define MOST_READINGS 3

/* The objects that are written may have to travel whole, in one frame. Together they can have so
 * many times max-object-size, but no more bytes than its highest setting. */
#define MOST_OBJECTS_WRITTEN 3
#define MOST_BYTES_WRITTEN (UINT64_C(512) << 20)

#define TOO_MUCH_WRITTEN                                                                           \
    "a key would have too many elements or exceed max-object-size, or the changed keys together "  \
    "would exceed three times that size"

/* ---- computing ------------------------------------------------------------------------------- */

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
    STANDS_ALONE,   /* nothing is beside what was written, or those who saw it have replaced it */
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
        work->large.again =
            !op_rmw_compute_all(co, multi->parent, multi->legs[0]->rmw->key, work->places);
        if (source != NULL && source->spoiled)
            work->large.again |= op_rmw_unshare(multi->legs[0]->rmw->key);
        return RD_OK;
    }
    enum rd_err err = core->rmw(core->rmw_arg, &in, &out);
    buf_free(&multi->reply);
    multi->reply = out.reply;
    multi->why = err == RD_ETOOLARGE ? RMW_TOO_MUCH : NULL;
    work->places->busy_us = out.busy_us;
    work->places->means_to_write = !out.only_reads || multi->parent->order.monotonic;
    const size_t awaited = multi->parent->order.awaited_at;
    if (awaited > 0 && awaited <= multi->named)
        op_rmw_note_waiter(co, multi->parent, multi->legs[awaited - 1]->key,
                           err == RD_OK && work->places[awaited - 1].changed);
    return err;
}

static bool may_be_hinted(const struct coordinator *co, const struct multi *multi) {
    const enum hints_found found = multi->parent->rmw->hints;
    return found == HINTS_UNASKED ? multi->unasked || hint_search_is_needed(co, multi->parent)
                                  : found != HINTS_NONE;
}

/* As multi_allow_time, when it has its turns: commands of other nodes may be waiting for them. */
static void allow_time(struct coordinator *co, const struct multi *multi, size_t objects) {
    if (!multi_allow_time(co, multi, objects))
        return;
    for (size_t i = 0; i < multi->named; i++)
        op_rmw_announce_delay(co, multi->legs[i]->rmw->key);
}

/* Keeps a transaction from running out of time by its own computing. Cargo delays all requests of
 * the node, so this begins only when a quarter of the time is gone. */
static void allow_for_computing(struct coordinator *co, struct multi *multi, uint64_t busy_us) {
    struct core *core = co->core;
    const struct request *leg = multi->legs[0];
    const uint64_t used_us = core->now.mono_us - leg->started_us + busy_us;
    if (busy_us < LONG_ATTEMPT_US)
        return;
    multi->is_bulk = true;
    if (used_us >= (uint64_t)core->conf.request_timeout_ms * 1000 / 4 &&
        !op_conditional_may_overtake(co, leg->partition))
        cargo_lasts(&core->cargo, core->now.mono_us, 2 * busy_us);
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
    multi->why = NULL;
    *large = (struct large_attempt){.legs = multi->legs,
                                    .places = work->places,
                                    .named = multi->named,
                                    .count = multi->count,
                                    .stamp = multi->stamp,
                                    .sweeps = multi->parent->rmw->sweeps,
                                    .hinted = may_be_hinted(co, multi),
                                    .torn = work->torn,
                                    .unasked = multi->unasked,
                                    .may_trust = multi->may_trust};
    enum rd_err err = op_large_open(co, large);
    multi->is_large |= large->larges != NULL;
    if (err == RD_OK && !large->again)
        err = op_large_close(co, large, run_order(co, multi, work));
    multi->is_bulk |= op_large_count_bulk(co, large);
    allow_for_computing(co, multi, op_large_busy_us(large));
    const bool is_shared = multi->legs[0]->rmw->key->batch != NULL;
    if (multi->count + large->key_count > (is_shared ? MOST_SHARED_PAGES : RMW_MOST_OBJECTS) ||
        op_large_is_overladen(co, large, is_shared))
        return err == RD_OK ? RD_ETOOLARGE : err;
    allow_time(co, multi, multi->count + large->key_count);
    return err;
}

/* Attempts until there is a result, or pages have to be read. Where those who share the turn are
 * too much together, fewer go on. */
static enum rd_err attempt_all(struct coordinator *co, struct multi *multi, struct work *work) {
    struct rmw *first = multi->legs[0]->rmw;
    for (;;) {
        enum rd_err err = attempt(co, multi, work);
        if (err != RD_OK && err != RD_ELOADING && op_rmw_share_less(first->key))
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

/* ---- writing --------------------------------------------------------------------------------- */

/* Makes all objects that are to be written. Nothing has been changed yet. */
static enum rd_err plan(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                        struct work *work) {
    const uint64_t one = co->core->conf.max_object_bytes;
    const uint64_t all = least(MOST_OBJECTS_WRITTEN * one, MOST_BYTES_WRITTEN);
    uint64_t bytes = 0, string_bytes = 0;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < multi->count && err == RD_OK; i++) {
        struct request *leg = multi->legs[i];
        if (!leg->rmw->writes)
            continue;
        err = op_write_plan(co, leg, entries[i], &work->next[i]);
        const uint64_t planned = err == RD_OK ? leg->write.encoded->len : 0;
        bytes += planned + leg->key->len;
        string_bytes += leg->rmw->collects ? 0 : planned;
        if (bytes > all || string_bytes > one)
            err = RD_ETOOLARGE;
    }
    multi->why = err == RD_ETOOLARGE && multi->is_large ? TOO_MUCH_WRITTEN : NULL;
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

static void enter_writing(struct multi *multi) {
    multi->out = true;
    multi->may_trust = false;
    multi->round++;
    multi_enter(multi, MULTI_WRITING);
}

static void write_all(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                      struct work *work) {
    uint64_t writer = co->core->actors.incarnation;
    enum rd_err err = plan(co, multi, entries, work);
    /* With a new incarnation the elements would not be those of their anchor. */
    const bool is_stale =
        err == RD_OK && multi_has_pages(multi) && writer != co->core->actors.incarnation;
    if (is_stale && multi->out) {
        multi_fail_clean(co, multi, RD_ENOQUORUM);
        return;
    }
    if (is_stale || ((err == RD_ETOOLARGE || err == RD_ENOSPACE) && !multi->out &&
                     op_rmw_separate(multi->legs[0]->rmw->key))) {
        multi_read_again(co, multi);
        return;
    }
    if (err == RD_OK)
        err = store(co, multi, entries, work);
    if (err != RD_OK) {
        multi_fail_clean(co, multi, err);
        return;
    }
    enter_writing(multi);
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i]->rmw->writes)
            op_write_send(co, multi->legs[i]);
        else
            op_multi_arrived(co, multi->legs[i]);
}

/* False: it cannot be, and nothing has been changed or sent. */
static bool write_conditionally(struct coordinator *co, struct multi *multi,
                                struct replica_entry **entries, struct work *work) {
    const uint64_t writer = co->core->actors.incarnation;
    if (op_conditional_first_home(co, multi->parent) != MEMBER_SELF ||
        plan(co, multi, entries, work) != RD_OK || writer != co->core->actors.incarnation ||
        !op_conditional_send(co, multi->legs, entries, work->next, multi->count))
        return false;
    enter_writing(multi);
    for (size_t i = 0; i < multi->count; i++)
        if (!multi->legs[i]->rmw->writes)
            op_multi_arrived(co, multi->legs[i]);
    return true;
}

/* ---- what comes next ------------------------------------------------------------------------- */

/* True if the replicas hold all that is known here, durably: else the answer would show a write
 * that is not on disk yet. */
static bool is_durable(const struct multi *multi, const struct work *work) {
    for (size_t i = 0; i < multi->count; i++)
        if (!multi->legs[i]->rmw->confirmed &&
            !object_equal(&work->views[i], &multi->legs[i]->write.seen))
            return false;
    return true;
}

/* True if an own copy has changed since the other homes were asked to confirm it. */
static bool has_changed_since(const struct multi *multi, struct replica_entry **entries) {
    for (size_t i = 0; i < multi->count; i++)
        if (multi->legs[i]->rmw->confirmed &&
            !op_rmw_is_still_confirmed(multi->legs[i], entries[i]))
            return true;
    return false;
}

/* Keeps what is known, and lets the legs wait. */
static void pause_in(struct multi *multi, enum multi_state state) {
    for (size_t i = 0; i < multi->count; i++) {
        op_rmw_keep_seen(multi->legs[i]);
        multi->legs[i]->kind = REQUEST_RMW;
    }
    multi->readings = 0;
    multi_enter(multi, state);
}

/* Keeps what is known, and reads the pages that are wanted besides. */
static void read_pages(struct coordinator *co, struct multi *multi,
                       const struct large_attempt *large) {
    multi->unasked &= !multi->is_bulk;
    multi->guesses = multi->unasked || (large->descends && !multi->out && !multi->is_bulk);
    multi->foreseen = false;
    pause_in(multi, MULTI_TURNS);
    multi_add_pages(co, multi, &large->keys);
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
    if (!multi->foreseen && attempt_all(co, multi, work) == RD_OK && work->large.again)
        read_pages(co, multi, &work->large);
    else
        multi_read_again(co, multi);
}

/* Computes from the own copies, and asks the other homes only where a conditional write will not
 * do. A reply without a write is kept until they have confirmed those copies. */
static void go_unasked(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                       struct work *work) {
    enum rd_err err;
    for (size_t i = 0; i < multi->count; i++)
        multi->legs[i]->rmw->unasked = multi->legs[i]->rmw->heard_all = true;
    const bool writes = compute(co, multi, work, &err);
    const bool is_sure = err == RD_OK && !work->large.needs_homes;
    multi->guesses = false;
    multi->unasked = multi->may_trust = is_sure;
    if (err == RD_OK && work->large.again) {
        read_pages(co, multi, &work->large);
        return;
    }
    if (is_sure && writes && write_conditionally(co, multi, entries, work))
        return;
    for (size_t i = 0; is_sure && !writes && i < multi->count; i++) {
        multi->legs[i]->rmw->answered = true;
        multi->legs[i]->rmw->digest = replica_digest(entries[i]);
    }
    multi_read_again(co, multi);
}

/* False: it has been tried, or some member cannot be asked. */
static bool begins_search(struct coordinator *co, struct multi *multi) {
    struct rmw *rmw = multi->parent->rmw;
    if (rmw->hints == HINTS_UNASKED && !multi->out)
        rmw->hints = (uint8_t)hint_search_begin(co, multi->parent);
    return rmw->hints == HINTS_AWAITED;
}

/* Has unchanged keys and pages written back (op_rmw.h), up to max-object-size together, and returns
 * whether there are any. */
static bool write_back(const struct coordinator *co, struct multi *multi, const struct work *work) {
    uint64_t room = co->core->conf.max_object_bytes;
    bool any = false;
    for (size_t i = 0; i < multi->count; i++) {
        struct request *leg = multi->legs[i];
        const struct object *view = &work->views[i];
        if (leg->rmw->writes || !op_rmw_needs_write_back(leg, view, work->places->means_to_write) ||
            object_bytes(view) > room)
            continue;
        room -= object_bytes(view);
        any = leg->rmw->writes = leg->rmw->writes_back = true;
    }
    return any;
}

/* A read writes only to tidy pages up. That can wait until the disk takes writes again. */
static bool may_write(const struct coordinator *co, const struct multi *multi,
                      const struct work *work) {
    return co->core->store_err == RD_OK || multi->out || work->places->means_to_write ||
           !multi->parent->order.only_reads;
}

/* Computes, and writes or answers, unless more has to be read. */
static void conclude(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                     struct work *work) {
    enum rd_err err;
    bool writes = compute(co, multi, work, &err);
    if (err != RD_OK) {
        multi_fail_clean(co, multi, err);
    } else if (work->large.again) {
        read_pages(co, multi, &work->large);
    } else if (work->large.fears_hints && begins_search(co, multi)) {
        pause_in(multi, MULTI_SEARCHING);
    } else if (may_write(co, multi, work) && (write_back(co, multi, work) || writes)) {
        write_all(co, multi, entries, work);
    } else if (is_durable(multi, work)) {
        multi_succeed(co, multi);
    } else {
        for (size_t i = 0; i < multi->count; i++)
            multi->legs[i]->rmw->was_outrun = multi->parent->rmw->sweeps == 0;
        multi_read_again(co, multi);
    }
}

/* Others have written in between: what was written stands beside theirs. */
static void fail_unsure(struct coordinator *co, struct multi *multi) {
    multi_fail(
        co, multi, RD_EUNKNOWN,
        "other writes came in between: yours is a sibling of theirs, and later commands may or "
        "may not start from it");
}

static void go_on(struct coordinator *co, struct multi *multi, struct replica_entry **entries,
                  struct work *work) {
    enum rd_err err = see(co->core, multi, entries, work);
    enum standing standing = err == RD_OK && multi->out ? look(co, multi, work) : STANDS_BESIDE;
    if (err == RD_OK && standing == STANDS_ALONE && multi->out) {
        multi_succeed(co, multi);
        return;
    }
    if (standing == STANDS_UNSURE || (standing == STANDS_SETTLED && ++multi->looks > RMW_LOOKS)) {
        fail_unsure(co, multi);
        return;
    }
    work->torn = multi_has_pages(multi) && note_known(multi, work) && !multi->guesses;
    multi->may_trust &= !work->torn;
    if (standing == STANDS_SETTLED || has_changed_since(multi, entries) ||
        (work->torn && multi->readings++ < MOST_READINGS)) {
        multi_read_again(co, multi);
        return;
    }
    for (size_t i = 0; i < multi->count && err == RD_OK; i++)
        err = op_rmw_widen_basis(multi->legs[i]->rmw, &work->views[i]);
    if (err != RD_OK)
        multi_fail_clean(co, multi, RD_ENOMEM);
    else if (multi->unasked)
        go_unasked(co, multi, entries, work);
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
    if (coordinator_is_overdue(co, parent) && !RD_PLANTED(co->core, LATE_WRITE)) {
        multi_fail(co, multi, RD_ENOQUORUM,
                   "the replicas did not answer in time; nothing was written");
        co->core->stats.quorum_failures_write++;
        return;
    }
    if (parent->rmw->sweeps != 0 && multi->legs[0]->write.standing_in) {
        multi_fail_clean(co, multi,
                         RD_EREFUSED); /* the key has moved, and its new home sweeps it */
        return;
    }
    if (!multi->out && multi->legs[0]->write.standing_in && op_rmw_home_is_back(co, parent)) {
        multi_hand_over(co, multi);
        return;
    }
    struct work *work = err == RD_OK ? work_new(multi->count) : NULL;
    if (err != RD_OK) {
        multi_fail_clean(co, multi, err);
    } else if (work == NULL) {
        multi_fail_clean(co, multi, RD_ENOMEM);
    } else {
        go_on(co, multi, entries, work);
    }
    work_free(work);
}
