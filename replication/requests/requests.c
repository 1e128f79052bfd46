/* The table of the kinds of requests, and those who walk through it.
 *
 * Invariant: a function of a row may end the request that it is called for, and no other one that
 * stands behind it in the list of deadlines: so each walk
 * notes the next request first. */
#include "replication/requests/requests.h"

#include <assert.h>

#include <utlist.h>

#include "replication/requests/common/coordinator.h"
#include "replication/requests/common/far_write.h"
#include "replication/requests/common/hint_search.h"
#include "replication/requests/read/op_differences.h"
#include "replication/requests/read/op_read.h"
#include "replication/requests/read/op_report.h"
#include "replication/requests/read/op_sync.h"
#include "replication/requests/scan/op_count.h"
#include "replication/requests/scan/op_flush.h"
#include "replication/requests/scan/op_scan.h"
#include "replication/requests/write/op_forward.h"
#include "replication/requests/write/op_write.h"
#include "replication/requests/write/write_begin.h"

#define REVIEW_SHARE 4 /* of request-timeout: who has waited so long is looked at again */

/* ---- what the rows have of their own --------------------------------------------------------- */

static void read_start(struct coordinator *co, struct request *request,
                       const struct client_request *client) {
    request->read.ask_all = client->thorough;
    request->read.brief = client->brief && !client->monotonic;
    request->read.by_digest = client->by_digest && client->monotonic;
    if (client->excerpt.count != 0 && !coordinator_is_home(co, request->partition))
        request->read.excerpts.range = client->excerpt;
    request->read.homes_only = client->is_move;
    request->read.with_context = client->with_context;
    op_read_start(co, request, client->r != 0 ? client->r : co->core->conf.r, client->monotonic);
}

static void parked_expired(struct coordinator *co, struct request *request) {
    coordinator_fail(co, request, RD_ECLUSTERDOWN, REQUEST_NOT_FOUNDED);
}

static void read_repaired(struct coordinator *co, struct request *request,
                          const struct write_answer *answer) {
    op_read_repaired(co, request, answer->member, answer->err == RD_OK);
}

static void write_caught_up(struct coordinator *co, struct request *request,
                            const struct read_answer *answer) {
    bool good = answer->err == RD_OK || answer->err == RD_ENOTFOUND;
    op_write_caught_up(co, request, answer->member, good, answer->object);
}

static void write_hedge(struct coordinator *co, struct request *request) {
    co->hooks.review_barrier(co->hooks.arg, request);
}

static void forward_moved(struct coordinator *co, struct request *request) {
    if (request->forward.checking)
        op_forward_review(co, request);
}

/* ---- the table ------------------------------------------------------------------------------- */

static const struct request_row rows[] = {
    [REQUEST_PARKED] = {.expired = parked_expired},
    [REQUEST_READ] = {.start = read_start,
                      .read_answer = op_read_answer,
                      .write_answer = read_repaired,
                      .lost = op_read_lost,
                      .moved = op_read_moved,
                      .review = op_read_review,
                      .hedge = op_read_hedge,
                      .expired = op_read_expired,
                      .release = op_read_release,
                      .check = op_read_check,
                      .sends = true},
    [REQUEST_WRITE] = {.loaded = op_write_loaded,
                       .read_answer = write_caught_up,
                       .write_answer = op_write_answer,
                       .lost = op_write_lost,
                       .gone = op_write_gone,
                       .review = op_write_review,
                       .hedge = write_hedge,
                       .expired = op_write_expired,
                       .make_way = op_write_make_way,
                       .release = op_write_release,
                       .check = op_write_check,
                       .sends = true},
    [REQUEST_FORWARD] = {.lost = op_forward_lost,
                         .moved = forward_moved,
                         .review = op_forward_review,
                         .expired = op_forward_expired,
                         .check = op_forward_check},
    [REQUEST_REPORT] = {.start = op_report_start,
                        .read_answer = op_report_answer,
                        .lost = op_report_lost,
                        .expired = op_report_expired,
                        .release = op_report_release,
                        .check = op_report_check},
    [REQUEST_COUNT] = {.start = op_count_start,
                       .lost = op_count_lost,
                       .expired = op_count_expired,
                       .check = op_count_check},
    [REQUEST_SCAN] = {.start = op_scan_start,
                      .write_answer = op_flush_answer,
                      .scan_answer = op_scan_answer,
                      .lost = op_scan_lost,
                      .moved = op_scan_moved,
                      .hedge = op_scan_hedge,
                      .expired = op_scan_expired,
                      .release = op_scan_release,
                      .check = op_scan_check},
    [REQUEST_SYNC] = {.start = op_sync_start,
                      .read_answer = op_sync_read,
                      .lost = op_sync_lost,
                      .review = op_sync_review,
                      .expired = op_sync_finish,
                      .release = op_sync_release},
    [REQUEST_DIFFERENCES] = {.start = op_differences_start,
                             .scan_answer = op_differences_listed,
                             .lost = op_differences_lost,
                             .moved = op_differences_give_up,
                             .review = op_differences_review,
                             .expired = op_differences_finish,
                             .release = op_differences_release},
    [REQUEST_SEARCH] = {.scan_answer = hint_search_answer,
                        .review = hint_search_give_up,
                        .expired = hint_search_give_up},
    [REQUEST_FAR_WRITE] = {.write_answer = far_write_answer,
                           .lost = far_write_lost,
                           .gone = far_write_lost,
                           .expired = far_write_expired,
                           .make_way = far_write_end,
                           .release = far_write_release,
                           .sends = true},
};

const struct request_row *requests_rows(void) {
    return rows;
}

static const struct request_row *row_of(const struct request *request) {
    assert(request->kind < sizeof(rows) / sizeof(rows[0]));
    return &rows[request->kind];
}

void requests_check(const struct coordinator *co) {
    for (const struct request *at = co->deadlines; at != NULL; at = at->next) {
        assert((at->from.kind == FROM_PEER) == (at->from.member != MEMBER_SELF));
        assert(at->partition == slot_partition(at->hash_slot, co->core->conf.partitions));
        if (row_of(at)->check != NULL)
            row_of(at)->check(at);
    }
}

/* ---- of one request -------------------------------------------------------------------------- */

static enum request_kind kind_of(enum client_op op) {
    return op == CLIENT_READ          ? REQUEST_READ
           : op == CLIENT_REPLICAS    ? REQUEST_REPORT
           : op == CLIENT_COUNT       ? REQUEST_COUNT
           : op == CLIENT_SYNC        ? REQUEST_SYNC
           : op == CLIENT_DIFFERENCES ? REQUEST_DIFFERENCES
                                      : REQUEST_SCAN;
}

void requests_start_for(struct coordinator *co, const struct requester *from,
                        const struct client_request *client, uint64_t since_us) {
    struct request *request;
    enum rd_err err =
        coordinator_open(co, kind_of(client->op), from, client->key, client->key_len, &request);
    if (err != RD_OK) {
        coordinator_turn_away(co, from, err, rd_err_text(err));
        return;
    }
    if (since_us < request->started_us) {
        coordinator_deadline_at(co, request,
                                request->deadline_us - (request->started_us - since_us));
        request->started_us = since_us;
    }
    row_of(request)->start(co, request, client);
}

void requests_start(struct coordinator *co, const struct client_request *client) {
    requests_start_for(co, &(struct requester){.tag = client->tag}, client, co->core->now.mono_us);
}

void requests_loaded(struct coordinator *co, uint64_t id, enum rd_err err,
                     struct replica_entry *entry) {
    struct request *request = coordinator_find(co, id);
    if (request != NULL && row_of(request)->loaded != NULL)
        row_of(request)->loaded(co, request, err, entry);
}

void requests_read_answer(struct coordinator *co, uint64_t id, const struct read_answer *answer) {
    struct request *request = coordinator_find(co, id);
    if (request != NULL && row_of(request)->read_answer != NULL)
        row_of(request)->read_answer(co, request, answer);
}

void requests_write_answer(struct coordinator *co, uint64_t id, const struct write_answer *answer) {
    struct request *request = coordinator_find(co, id);
    if (request != NULL && row_of(request)->write_answer != NULL)
        row_of(request)->write_answer(co, request, answer);
}

void requests_scan_answer(struct coordinator *co, struct scan_answer *answer) {
    struct request *request = coordinator_find(co, answer->id);
    if (request != NULL && row_of(request)->scan_answer != NULL)
        row_of(request)->scan_answer(co, request, answer);
}

/* ---- of all ---------------------------------------------------------------------------------- */

void requests_lost(struct coordinator *co, uint16_t member) {
    struct request *request, *next;
    DL_FOREACH_SAFE(co->deadlines, request, next) {
        if (row_of(request)->lost != NULL)
            row_of(request)->lost(co, request, member);
    }
}

void requests_gone(struct coordinator *co, uint16_t member) {
    struct request *request, *next;
    DL_FOREACH_SAFE(co->deadlines, request, next) {
        if (row_of(request)->gone != NULL)
            row_of(request)->gone(co, request, member);
    }
}

void requests_abandon(struct coordinator *co, const struct abandoned *abandoned) {
    struct request *request, *next;
    DL_FOREACH_SAFE(co->deadlines, request, next) {
        const bool writes = request->kind == REQUEST_WRITE || request->kind == REQUEST_FORWARD ||
                            (request->kind == REQUEST_SCAN && request->scan.flush);
        if (!writes || request->replied || request->from.kind != FROM_CLIENT ||
            !abandoned->has_tag(abandoned->arg, request->from.tag))
            continue;
        coordinator_fail(co, request, RD_EUNKNOWN,
                         "the client has gone: the write may have happened");
    }
}

void requests_moved(struct coordinator *co) {
    struct request *request, *next;
    DL_FOREACH_SAFE(co->deadlines, request, next) {
        if (!request->replied && row_of(request)->moved != NULL)
            row_of(request)->moved(co, request);
    }
}

void requests_review(struct coordinator *co, bool all) {
    struct request *request, *next;
    DL_FOREACH_SAFE(co->deadlines, request, next) {
        if (!all && !coordinator_waited(co, request->started_us, REVIEW_SHARE))
            break;
        if (!request->replied && row_of(request)->review != NULL)
            row_of(request)->review(co, request);
    }
}

bool requests_wake(struct coordinator *co) {
    struct request *request, *next;
    if (!co->checking)
        return false;
    co->checking = co->may_go_on = false;
    DL_FOREACH_SAFE(co->deadlines, request, next) {
        if (request->kind != REQUEST_FORWARD || !request->forward.checking)
            continue;
        co->checking = true;
        op_forward_review(co, request);
    }
    return true;
}

bool requests_depend_on(const struct coordinator *co, uint16_t member) {
    for (struct request *at = co->deadlines; at != NULL; at = at->next) {
        if (at->kind == REQUEST_FORWARD && !at->forward.checking && at->forward.member == member)
            return true;
    }
    return false;
}

bool requests_use_database(const struct coordinator *co, uint32_t database) {
    for (const struct request *at = co->deadlines; at != NULL; at = at->next)
        if (at->kind == REQUEST_SCAN ? op_flush_has_database(&at->scan.deletion, database)
                                     : at->key != NULL && database_of(request_key(at)) == database)
            return true;
    return false;
}

bool requests_may_write_held(const struct coordinator *co, uint64_t until_us) {
    const struct spread_record *record = &co->birth->certificate.spread;
    for (const struct request *at = co->deadlines; at != NULL; at = at->next) {
        const bool writes = at->kind == REQUEST_WRITE || at->kind == REQUEST_FORWARD;
        if (at->started_us <= until_us &&
            (at->kind == REQUEST_SCAN
                 ? at->scan.flush
                 : writes && spread_summarize(record, database_selected(request_key(at))).is_held))
            return true;
    }
    return false;
}

bool requests_are_open_from(const struct coordinator *co, uint64_t since_us) {
    for (const struct request *at = co->deadlines; at != NULL; at = at->next)
        if (!at->replied && at->started_us <= since_us)
            return true;
    return false;
}

uint32_t requests_parked(const struct coordinator *co) {
    uint32_t parked = 0;
    for (const struct request *at = co->deadlines; at != NULL; at = at->next)
        parked += at->kind == REQUEST_PARKED;
    return parked;
}

void requests_tick(struct coordinator *co) {
    uint64_t now = co->core->now.mono_us;
    while (co->deadlines != NULL && co->deadlines->deadline_us <= now)
        row_of(co->deadlines)->expired(co, co->deadlines);
    while (co->hedges != NULL && co->hedges->hedge_us <= now) {
        struct request *request = co->hedges;
        DL_DELETE2(co->hedges, request, hedge_prev, hedge_next);
        request->hedge_us = 0;
        if (row_of(request)->hedge != NULL)
            row_of(request)->hedge(co, request);
    }
}

uint64_t requests_due_us(const struct coordinator *co) {
    uint64_t due = co->deadlines != NULL ? co->deadlines->deadline_us : UINT64_MAX;
    return co->hedges != NULL && co->hedges->hedge_us < due ? co->hedges->hedge_us : due;
}

void requests_touch(struct coordinator *co) {
    co->hooks.touch(co->hooks.arg);
    for (const struct request *at = co->deadlines; at != NULL; at = at->next)
        if (row_of(at)->sends)
            watched_touch(&co->core->watched, at->key);
}
