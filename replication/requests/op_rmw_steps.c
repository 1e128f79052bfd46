/* The steps of one turn: asking the homes, computing, writing. See op_rmw.h for the states. */
#include <assert.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/requests/coordinator.h"
#include "replication/requests/op_rmw.h"
#include "replication/values/adoption.h"
#include "replication/values/hll.h"
#include "replication/values/lifetime.h"

/* ---- beginning ------------------------------------------------------------------------------- */

static void read_homes(struct coordinator *co, struct request *head, uint32_t r) {
    head->kind = REQUEST_READ;
    head->rmw->confirmed = head->rmw->unasked = head->rmw->spent = false;
    memset(&head->write, 0, sizeof(head->write));
    memset(&head->read, 0, sizeof(head->read));
    op_read_start(co, head, r, false);
}

/* Reads the homes: at the beginning of a turn, and after a round that met something unknown. */
void op_rmw_read_homes(struct coordinator *co, struct request *head) {
    read_homes(co, head, head->order.r != 0 ? head->order.r : co->core->conf.r);
}

/* True if reads are sure to meet all acknowledged writes, but a write is not: R=3 and W=1. */
static bool only_reads_meet_writes(const struct node_conf *conf) {
    return conf->r + conf->w > conf->n && 2 * conf->w <= conf->n;
}

/* A DEL counts the key by the own copy, so the homes are read first if that may be outdated. A turn
 * asks all of them whatever R is, and a DEL goes on without those that are slow to answer. */
static void begin_deletion(struct coordinator *co, struct request *head) {
    if (head->rmw->key->at_home &&
        (only_reads_meet_writes(&co->core->conf) || op_conditional_doubts_own_copy(co, head))) {
        read_homes(co, head, 1);
        return;
    }
    head->kind = REQUEST_WRITE;
    memset(&head->write, 0, sizeof(head->write));
    op_write_start(co, head);
}

/* True if this is the key's first home, and its copy has pages. That is the basis then. */
static bool finds_pages(struct coordinator *co, struct request *head) {
    struct rmw *rmw = head->rmw;
    uint16_t homes[PREFLIST_MAX_N];
    if (rmw->multi != NULL || rmw->tried || coordinator_homes(co, head, homes) == 0 ||
        homes[0] != MEMBER_SELF)
        return false;
    object_free(&rmw->basis);
    return replica_at_hand(co->replica, request_key(head), &rmw->basis) &&
           op_large_is_there(co, head);
}

void op_rmw_read_first(struct coordinator *co, struct request *head) {
    if (!finds_pages(co, head)) {
        op_rmw_read_homes(co, head);
        return;
    }
    memset(&head->write, 0, sizeof(head->write));
    head->rmw->unannounced = true;
    op_multi_take_over(co, head);
}

/* Leaves the turn to op_confirm_run, or reads the homes. Just after a write a replica is likely
 * to be storing yet, and would not confirm. */
static void list_or_read(struct coordinator *co, struct request *head) {
    if (head->rmw->follows || co->rmw.listed_count == RMW_LISTED) {
        op_rmw_read_first(co, head);
        return;
    }
    head->kind = REQUEST_CONFIRM;
    co->rmw.listed[co->rmw.listed_count++] = request_id(head);
}

void op_rmw_begin(struct coordinator *co, struct request *head, bool fresh) {
    head->rmw->follows = !fresh && head->rmw->key->wrote;
    op_conditional_note_turn(co, MEMBER_SELF, head->partition);
    if (head->rmw->multi != NULL) {
        op_multi_arrived(co, head);
    } else if (head->order.rmw == NULL) {
        begin_deletion(co, head);
    } else if (head->order.adopts || head->rmw->renews || !head->rmw->key->at_home ||
               co->core->view.peek == NULL) {
        op_rmw_read_homes(co, head);
    } else if ((!fresh || head->from.kind == FROM_CLIENT) && op_conditional_may_try(co, head)) {
        /* memory has brought its row already */
        op_rmw_try_unasked(co, head);
    } else {
        list_or_read(co, head);
    }
}

/* ---- computing ------------------------------------------------------------------------------- */

void op_rmw_note_waiter(struct coordinator *co, const struct request *request,
                        const struct blob *key, bool got) {
    const struct requester *from = &request->from;
    uint64_t waits_us = got ? request->order.behind_us : request->order.waits_us;
    if (waits_us > 0 && from->kind != FROM_REQUEST)
        awaited_add(&co->awaited, (struct resp_slice){key->bytes, key->len}, from->member,
                    waits_us - 1);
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
                                 .version = place->version,
                                 .history = place->history,
                                 .lapsed_ms = place->lapsed_ms};
    rmw->err = core->rmw(core->rmw_arg, &in, &out);
    rmw->too_much = rmw->err == RD_ETOOLARGE;
    if (rmw->err == RD_OK && out.change == RMW_SET && out.value->len > core->conf.max_object_bytes)
        rmw->err = RD_ETOOLARGE;
    buf_free(&rmw->reply);
    rmw->reply = out.reply;
    place->busy_us += out.busy_us;
    place->means_to_write |= rmw->err == RD_OK && (!out.only_reads || request->order.monotonic);
    op_rmw_note_waiter(co, request, request->key, rmw->err == RD_OK && out.change != RMW_KEEP);
    if (rmw->err != RD_OK || out.change == RMW_KEEP) {
        blob_unref(out.value);
        return;
    }
    assert((out.change == RMW_SET) == (out.value != NULL));
    rmw_place_change(place, &out, in.now_ms);
}

/* True if it has failed, and may have changed elements first. Where pages were missing (RD_EAGAIN)
 * all is computed again in any case. */
static bool has_spoiled(const struct request *request, const struct elements *elements) {
    return request->rmw->err != RD_OK && request->rmw->err != RD_EAGAIN &&
           elements_have_changed(elements);
}

bool op_rmw_compute_all(struct coordinator *co, struct request *first, struct rmw_key *key,
                        struct rmw_place *place) {
    compute_one(co, first, place);
    if (key == NULL || key->batch == NULL)
        return true;
    bool spoiled = has_spoiled(first, place->elements);
    for (struct request *at = key->batch; at != NULL; at = at->rmw->next) {
        compute_one(co, at, place);
        spoiled |= has_spoiled(at, place->elements);
    }
    return !spoiled || op_rmw_is_out(first) || !op_rmw_share_less(key);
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
    if (!rmw->heard_all && !op_rmw_is_out(head)) { /* the others may know of a deletion */
        rmw->err = RD_ENOQUORUM;
        return RD_OK;
    }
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

/* Computes a renewal as an EXPIRE from the earliest time of an element to the latest. Error:
 * RD_ENOMEM. */
static enum rd_err compute_renewal(struct coordinator *co, struct request *head, bool *writes) {
    struct rmw *rmw = head->rmw;
    const uint64_t early_ms = lifetime_early_ms(&rmw->basis, co->core->now.wall_us / 1000);
    struct rmw_place place;
    rmw->err = rmw->heard_all || early_ms == 0 ? RD_OK : RD_ENOQUORUM;
    if (rmw->err != RD_OK || early_ms == 0)
        return RD_OK;
    enum rd_err err = op_rmw_fill_place(co, head, &place);
    if (err != RD_OK)
        return err;
    rmw->change.was_ms = early_ms;
    place.expires_ms = lifetime_last_ms(&rmw->basis);
    place.changed = true;
    err = op_rmw_take_place(co, head, &place);
    *writes = err == RD_OK && rmw->collects;
    return err;
}

/* Computes the renewal of a HyperLogLog: its siblings become one. Like any write of a string that
 * may take a second round. Error: RD_ENOMEM. */
static enum rd_err compute_union(struct coordinator *co, struct request *head,
                                 const struct object *view, bool *writes) {
    struct rmw *rmw = head->rmw;
    struct rmw_place place;
    rmw->err = rmw->heard_all || rmw->rounds > 0 ? RD_OK : RD_ENOQUORUM;
    if (rmw->err != RD_OK)
        return RD_OK;
    enum rd_err err = op_rmw_fill_place(co, head, &place);
    if (err != RD_OK)
        return err;
    place.changed = place.value != NULL && hll_is(place.value);
    rmw_place_forget(&place, place.value);
    err = op_rmw_take_place(co, head, &place);
    *writes = err == RD_OK && op_rmw_decide(co, head, view, place.changed);
    return err;
}

bool op_rmw_needs_write_back(const struct request *head, const struct object *view,
                             bool means_to_write) {
    const struct rmw *rmw = head->rmw;
    const bool is_needed = (means_to_write && rmw->is_scarce) ||
                           (rmw->was_outrun && !object_equal(view, &head->write.seen));
    return is_needed && !op_rmw_is_out(head) && !head->write.standing_in;
}

enum rd_err op_rmw_compute(struct coordinator *co, struct request *head, const struct object *view,
                           bool *writes) {
    struct rmw_place place;
    if (head->order.adopts)
        return judge_adoption(co, head, view, writes);
    bool first = head->rmw->rounds == 0;
    if (head->rmw->renews)
        return first && !hll_expires_in_part(&head->rmw->basis, co->core->now.wall_us / 1000)
                   ? compute_renewal(co, head, writes)
                   : compute_union(co, head, view, writes);
    if (first && !object_is_plain(&head->rmw->basis) && op_large_is_there(co, head))
        return RD_EAGAIN;
    enum rd_err err;
    while ((err = op_rmw_fill_place(co, head, &place)) == RD_OK &&
           !op_rmw_compute_all(co, head, head->rmw->key, &place))
        blob_unref(place.value);
    if (err != RD_OK)
        return err;
    if (first && place.value == NULL && op_large_is_needed(co, head))
        return RD_EAGAIN;
    err = op_rmw_take_place(co, head, &place);
    *writes = err == RD_OK && op_rmw_decide(co, head, view, place.changed);
    if (err == RD_OK && !*writes)
        *writes = head->rmw->writes_back =
            op_rmw_needs_write_back(head, view, place.means_to_write);
    return err;
}

static void fail_memory(struct coordinator *co, struct request *head) {
    if (op_rmw_is_out(head))
        coordinator_fail(co, head, RD_EUNKNOWN, "out of memory; the write may have happened");
    else
        coordinator_fail(co, head, RD_ENOMEM, "out of memory; nothing was written");
}

/* ---- the rounds ------------------------------------------------------------------------------ */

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

/* True if fewer than W replicas have all that was read, and some that have answered lack it. */
static bool is_scarce(const struct request *head) {
    const struct op_read *read = &head->read;
    const uint64_t digest = object_digest(&head->rmw->read);
    uint32_t heard = 0, have = 0;
    for (uint8_t i = 0; i < read->count; i++) {
        const struct read_home *home = &read->homes[i];
        const bool counts = home->answered && home->good;
        heard += counts;
        have += counts && home->digest == digest;
    }
    return have < least(heard, head->order.w);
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
    rmw->is_scarce = !rmw->agreed && is_scarce(head);
    if (rmw->multi == NULL) {
        begin_write(head);
        op_write_start(co, head);
        return;
    }
    head->kind = REQUEST_RMW;
    op_multi_arrived(co, head);
}

void op_rmw_confirmed(struct coordinator *co, struct request *head) {
    struct rmw *rmw = head->rmw;
    rmw->confirmed = rmw->heard_all = rmw->agreed = true;
    rmw->is_scarce = false;
    if (rmw->multi != NULL) {
        head->kind = REQUEST_RMW;
        op_multi_arrived(co, head);
    } else if (rmw->answered) {
        op_rmw_finish(co, head);
    } else {
        begin_write(head);
        op_write_start(co, head);
    }
}

bool op_rmw_is_still_confirmed(const struct request *head, const struct replica_entry *entry) {
    assert(head->kind == REQUEST_WRITE && head->rmw->confirmed);
    return replica_is_stored(entry) &&
           (head->write.to.home_count == 1 || replica_digest(entry) == head->rmw->digest);
}

void op_rmw_try_unasked(struct coordinator *co, struct request *head) {
    head->rmw->unasked = head->rmw->heard_all = true;
    begin_write(head);
    op_write_start(co, head);
}

void op_rmw_ask_after_all(struct coordinator *co, struct request *head) {
    op_write_release(head);
    head->rmw->unasked = false;
    head->rmw->tried = true;
    list_or_read(co, head);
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

/* What is written comes to every node and every disk in the end: ends the request if not all can
 * read it. */
static bool may_collect(struct coordinator *co, struct request *head) {
    char why[BIRTH_WHY_BYTES];
    if (birth_use_level(co->birth, op_rmw_level(head), why))
        return true;
    coordinator_fail(co, head, RD_EOLDNODES, "%s; nothing was written", why);
    return false;
}

/* Drops what has been computed, and what it was computed from. */
static void read_again(struct coordinator *co, struct request *head) {
    op_write_release(head);
    op_rmw_read_homes(co, head);
}

bool op_rmw_try_alone(struct coordinator *co, struct request *head) {
    if (op_rmw_is_out(head) || !op_rmw_separate(head->rmw->key))
        return false;
    read_again(co, head);
    return true;
}

/* There is nothing to write, if the other homes have `view` too. */
static void write_nothing(struct coordinator *co, struct request *head, const struct object *view) {
    struct rmw *rmw = head->rmw;
    if (rmw->unasked) {
        rmw->answered = true;
        op_rmw_ask_after_all(co, head);
    } else if (rmw->confirmed || object_equal(view, &head->write.seen)) {
        op_rmw_finish(co, head);
    } else { /* the answer would rest on something that may not be on the replicas' disks */
        rmw->was_outrun = true;
        read_again(co, head);
    }
}

/* As op_rmw_prepare; `view` is all that is known of the key. */
static bool prepare_on(struct coordinator *co, struct request *head, const struct object *view) {
    struct rmw *rmw = head->rmw;
    bool changes = false;
    enum rd_err err;
    if (op_rmw_has_taken_effect(co, rmw, view))
        op_rmw_finish(co, head);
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
    else
        write_nothing(co, head, view);
    return false;
}

bool op_rmw_prepare(struct coordinator *co, struct request *head,
                    const struct replica_entry *entry) {
    struct rmw *rmw = head->rmw;
    struct object view = {0};
    bool writes = false;
    assert(rmw->key != NULL && rmw->key->head == head);
    if (rmw->unasked)
        rmw->digest = replica_digest(entry);
    if (!rmw->key->at_home && rmw->rounds == 0 && op_rmw_home_is_back(co, head))
        op_rmw_give_up_turn(co, head);
    else if (rmw->unasked || (rmw->confirmed && op_rmw_is_still_confirmed(head, entry)))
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
    rmw->round = op->round;
    if (rmw->writes_back)
        return true; /* it has changed nothing that a second round would have to know */
    bool has_dot = head->order.value != NULL || rmw->collects;
    rmw->own[rmw->rounds++] = has_dot ? op->dot : (struct dot){0};
    /* What stands beside a second deletion has come after it. No look could show more: a deletion
     * has no dot that others would replace. */
    return rmw->undoes || rmw->collects || rmw->counter || rmw->issuer != 0 ||
           (!has_dot && rmw->rounds == RMW_ROUNDS) || op_write_is_covered(head);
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
