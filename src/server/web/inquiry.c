/* Rounds of reports. See inquiry.h.
 *
 * Invariant: while a round is under way, somebody waits and `end` is pending or active. */
#include "server/web/inquiry.h"

#include <event2/event.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "base/show.h"
#include "base/text.h"
#include "server/clock.h"
#include "server/commands/info/info.h"
#include "server/describe.h"
#include "server/driver.h"
#include "server/server.h"
#include "server/web/http.h"
#include "server/web/survey.h"

#define MOST_WAITERS (HTTP_CONNECTIONS + 1) /* and the scrape whose turn it is */

struct waiter {
    inquiry_on_end *on_end;
    void *arg;
};

struct inquiry {
    struct server *server; /* borrowed */
    struct event *end;     /* owned: ends the round */
    struct waiter waiters[MOST_WAITERS];
    size_t waiter_count;
    uint64_t round; /* its number */
    struct cluster_report report;
    struct cluster_report last; /* of the last round that has ended */
    /* By a member's index in the node: its place in the report while it is awaited; else NULL. */
    struct report_member *awaited[RING_MAX_MEMBERS];
    size_t awaited_count;
};

/* ---- this node's report ---------------------------------------------------------------------- */

/* The tool has these figures from DYNCLUSTER TRANSFERS. Error: RD_ENOMEM. */
static enum rd_err write_transfers(struct server *server, struct buf *out) {
    int64_t figures[FIGURE_COUNT] = {0};
    struct survey survey;
    enum rd_err err = survey_take(server, &survey);
    if (err != RD_OK) {
        return err;
    }
    for (size_t i = 0; i < survey.count; i++) {
        const struct survey_transfers *in = &survey.members[i].transfers[SURVEY_IN];
        const struct survey_transfers *given = &survey.members[i].transfers[SURVEY_OUT];
        figures[FIGURE_TRANSFERS_IN] += (int64_t)in->partitions;
        figures[FIGURE_TRANSFERS_OUT] += (int64_t)given->partitions;
        figures[FIGURE_TRANSFER_KEYS] += (int64_t)(in->keys + given->keys);
        figures[FIGURE_TRANSFER_KEYS_DONE] += (int64_t)(in->keys_done + given->keys_done);
    }
    figures[FIGURE_TRANSFER_BYTES_PER_S] = (int64_t)survey.pace.bytes_per_s;
    figures[FIGURE_TRANSFER_ETA_S] = survey.pace.eta_s;
    survey_free(&survey);
    for (enum report_figure i = FIGURE_TRANSFERS_IN; i < FIGURE_COUNT && err == RD_OK; i++) {
        err = buf_printf(out, "%s:%" PRId64 "\r\n", cluster_report_figure_name(i), figures[i]);
    }
    return err;
}

/* Error: RD_ENOMEM. */
static enum rd_err write_report(struct server *server, struct buf *out) {
    struct resp_slice names[REPORT_SECTIONS];
    for (size_t i = 0; i < REPORT_SECTIONS; i++) {
        names[i] = resp_slice_text(cluster_report_section(i));
    }
    const struct info_request request = {
        .names = names, .count = REPORT_SECTIONS, .database = OTHER_DATABASES};
    const enum rd_err err = info_write(server, &request, out);
    return err != RD_OK ? err : write_transfers(server, out);
}

/* Without memory the request stays unanswered. */
static void answer(struct server *server, const struct notice *request) {
    struct notice notice = {
        .kind = NOTICE_REPORT, .member = request->member, .change = request->change};
    if (write_report(server, &notice.keys) == RD_OK) {
        driver_notice(server->driver, &notice);
    }
    buf_free(&notice.keys);
}

/* ---- a round --------------------------------------------------------------------------------- */

static void read_report(struct inquiry *inquiry, struct report_member *member,
                        const struct buf *report) {
    struct buf text = {0};
    member->answered = buf_append(&text, buf_data(report), buf_len(report)) == RD_OK &&
                       buf_append(&text, "", 1) == RD_OK;
    if (member->answered) {
        cluster_report_read_info(&inquiry->report, member, (const char *)buf_data(&text));
    } else {
        (void)snprintf(member->error, sizeof member->error, "%s", rd_err_text(RD_ENOMEM));
    }
    buf_free(&text);
}

static void describe_member(const struct member_view *view, struct report_member *out) {
    *out = (struct report_member){.partitions = view->partitions};
    char address[sizeof out->address];
    (void)snprintf(address, sizeof address, "%s:%u", view->address.host,
                   (unsigned)view->address.port);
    show_plainly(out->address, sizeof out->address, address, strlen(address));
    show_plainly(out->zone, sizeof out->zone, view->zone, strlen(view->zone));
    text_hex(view->id.bytes, NODE_ID_BYTES, out->id);
    (void)snprintf(out->state, sizeof out->state, "%s", describe_state(view->state));
    (void)snprintf(out->status, sizeof out->status, "%s", describe_status(view->status));
    cluster_report_clear_figures(out);
}

/* A removed member that still has partitions is listed until they are taken over. */
static void list_members(struct inquiry *inquiry, const struct node *node, struct instant now) {
    struct cluster_report *report = &inquiry->report;
    for (size_t i = 0; i < *node_live(node)->member_count; i++) {
        struct member_view view;
        node_member(node, i, now, &view);
        if (view.self || (!view.twice && (view.status != MEMBER_REMOVED || view.partitions > 0))) {
            struct report_member *member = &report->members[report->count++];
            describe_member(&view, member);
            if (!view.self && cluster_report_is_up(member)) {
                inquiry->awaited[i] = member;
                inquiry->awaited_count++;
            }
        }
    }
}

/* False: memory is out. */
static bool begin_round(struct inquiry *inquiry) {
    static const struct timeval patience = {INQUIRY_PATIENCE_MS / 1000,
                                            INQUIRY_PATIENCE_MS % 1000 * 1000L};
    struct driver *driver = inquiry->server->driver;
    const struct instant now = driver_read_clock(driver);
    const size_t count = *node_live(driver_node(driver))->member_count;
    struct buf own = {0};
    if (cluster_report_make(count, &inquiry->report) != RD_OK ||
        write_report(inquiry->server, &own) != RD_OK || evtimer_add(inquiry->end, &patience) != 0) {
        cluster_report_free(&inquiry->report);
        buf_free(&own);
        return false;
    }
    list_members(inquiry, driver_node(driver), now);
    read_report(inquiry, &inquiry->report.members[0], &own);
    buf_free(&own);
    /* An answer may still come for an earlier process, which has used lower numbers. */
    inquiry->round = most(now.wall_us, inquiry->round + 1);
    for (size_t i = 0; i < count; i++) {
        const struct notice request = {
            .kind = NOTICE_REPORT, .member = (uint16_t)i, .change = inquiry->round};
        if (inquiry->awaited[i] != NULL) {
            driver_notice(driver, &request);
        }
    }
    if (inquiry->awaited_count == 0) {
        event_active(inquiry->end, EV_TIMEOUT, 0);
    }
    return true;
}

static void tell_waiters(struct inquiry *inquiry, const struct diagnosis *diagnosis) {
    struct waiter waiters[MOST_WAITERS]; /* one of them may begin the next round */
    const size_t count = inquiry->waiter_count;
    memcpy(waiters, inquiry->waiters, sizeof waiters);
    inquiry->waiter_count = 0;
    for (size_t i = 0; i < count; i++) {
        waiters[i].on_end(waiters[i].arg, diagnosis);
    }
}

/* NOLINTNEXTLINE(bugprone-easily-swappable-parameters): libevent's callback */
static void end_round(evutil_socket_t fd, short what, void *arg) {
    struct inquiry *inquiry = arg;
    struct diagnosis diagnosis = {0};
    (void)fd;
    (void)what;
    for (size_t i = 0; i < RING_MAX_MEMBERS; i++) {
        struct report_member *silent = inquiry->awaited[i];
        if (silent != NULL) {
            (void)snprintf(silent->state, sizeof silent->state, "%s",
                           describe_state(MEMBER_SUSPECT));
        }
        inquiry->awaited[i] = NULL;
    }
    inquiry->awaited_count = 0;
    const enum rd_err err = diagnosis_make(&inquiry->report, &diagnosis);
    cluster_report_free(&inquiry->last);
    inquiry->last = inquiry->report;
    inquiry->report = (struct cluster_report){0};
    tell_waiters(inquiry, err == RD_OK ? &diagnosis : NULL);
    diagnosis_free(&diagnosis);
}

bool inquiry_ask(struct inquiry *inquiry, inquiry_on_end *on_end, void *arg) {
    if (inquiry->waiter_count == MOST_WAITERS ||
        (inquiry->waiter_count == 0 && !begin_round(inquiry))) {
        return false;
    }
    inquiry->waiters[inquiry->waiter_count++] = (struct waiter){on_end, arg};
    return true;
}

const struct cluster_report *inquiry_last_report(const struct inquiry *inquiry) {
    return &inquiry->last;
}

void inquiry_on_notice(struct inquiry *inquiry, struct server *server,
                       const struct notice *notice) {
    if (notice->kind == NOTICE_REPORT && buf_len(&notice->keys) == 0) {
        answer(server, notice);
        return;
    }
    if (inquiry == NULL || notice->change != inquiry->round ||
        inquiry->awaited[notice->member] == NULL) {
        return;
    }
    struct report_member *member = inquiry->awaited[notice->member];
    inquiry->awaited[notice->member] = NULL;
    read_report(inquiry, member, &notice->keys);
    if (--inquiry->awaited_count == 0) {
        event_active(inquiry->end, EV_TIMEOUT, 0);
    }
}

enum rd_err inquiry_new(struct server *server, struct inquiry **out) {
    struct inquiry *inquiry = calloc(1, sizeof *inquiry);
    struct event *end = inquiry == NULL ? NULL : evtimer_new(server->base, end_round, inquiry);
    if (end == NULL) {
        free(inquiry);
        return RD_ENOMEM;
    }
    inquiry->server = server;
    inquiry->end = end;
    *out = inquiry;
    return RD_OK;
}

void inquiry_free(struct inquiry **inquiry) {
    if (*inquiry != NULL) {
        tell_waiters(*inquiry, NULL);
        cluster_report_free(&(*inquiry)->report);
        cluster_report_free(&(*inquiry)->last);
        event_free((*inquiry)->end);
        free(*inquiry);
        *inquiry = NULL;
    }
}
