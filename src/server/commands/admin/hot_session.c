/* See hot_session.h.
 *
 * Invariant: clients->hot_keys points to `report` exactly while that is active. */
#include "server/commands/admin/hot_session.h"

#include <event2/event.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "base/bounds.h"
#include "replication/core/client_op.h"
#include "server/clients/client_types.h"
#include "server/clients/common/hot_report.h"
#include "server/clients/pubsub/observers.h"
#include "server/clock.h"
#include "server/driver.h"
#include "server/server.h"

#define THOUSAND 1000

struct usage {
    uint64_t mono_ms, user_ms, system_ms;
};

struct hot_session {
    struct hot_report report;
    uint64_t last_id;   /* no session up to this one begins any more */
    struct usage start; /* of the process */
    struct event *end;  /* owned: DURATION */
    struct buf result;
};

static uint64_t ms_of(struct timeval time) {
    return (uint64_t)time.tv_sec * THOUSAND + (uint64_t)time.tv_usec / THOUSAND;
}

static struct usage read_usage(void) {
    struct rusage usage = {0};
    (void)getrusage(RUSAGE_SELF, &usage);
    return (struct usage){clock_mono_us() / THOUSAND, ms_of(usage.ru_utime), ms_of(usage.ru_stime)};
}

static void update_times(struct hot_session *session) {
    uint64_t *numbers = session->report.numbers;
    if (numbers[HOT_IS_ACTIVE] == 0)
        return;
    const struct usage now = read_usage();
    numbers[HOT_ELAPSED_MS] = now.mono_ms - session->start.mono_ms;
    numbers[HOT_USER_MS] = now.user_ms - session->start.user_ms;
    numbers[HOT_SYSTEM_MS] = now.system_ms - session->start.system_ms;
}

static void set_active(struct server *server, bool is_active) {
    struct hot_session *session = server->hot_session;
    update_times(session);
    (void)evtimer_del(session->end);
    session->report.numbers[HOT_IS_ACTIVE] = is_active;
    server->clients->hot_keys = is_active ? &session->report : NULL;
    observers_update(server->clients);
}

static void on_duration_end(evutil_socket_t fd, short what, void *arg) {
    (void)fd;
    (void)what;
    set_active(arg, false);
}

static enum rd_err open_session(struct server *server) {
    if (server->hot_session != NULL)
        return RD_OK;
    struct hot_session *session = calloc(1, sizeof *session);
    if (session == NULL)
        return RD_ENOMEM;
    session->end = evtimer_new(server->base, on_duration_end, server);
    if (session->end == NULL) {
        free(session);
        return RD_ENOMEM;
    }
    server->hot_session = session;
    return RD_OK;
}

static void clear(struct server *server) {
    set_active(server, false);
    hot_report_free(&server->hot_session->report);
    buf_free(&server->hot_session->result);
}

static enum rd_err start(struct server *server, struct resp_slice options) {
    struct hot_session *session = server->hot_session;
    clear(server);
    (void)hot_report_add(&session->report, options);
    session->start = read_usage();
    set_active(server, true);
    const struct timeval duration = {.tv_sec = (time_t)session->report.numbers[HOT_SECONDS]};
    if (duration.tv_sec == 0 || evtimer_add(session->end, &duration) == 0)
        return RD_OK;
    clear(server);
    return RD_ENOMEM;
}

/* Without memory there is none. */
static void keep_result(struct hot_session *session, struct resp_slice packed, bool has_stopped) {
    struct hot_report result = {0};
    struct resp_writer writer;
    (void)hot_report_add(&result, packed);
    if (has_stopped)
        result.numbers[HOT_IS_ACTIVE] = 0;
    buf_free(&session->result);
    resp_writer_init(&writer, &session->result, 3);
    hot_report_write(&result, true, &writer);
    if (resp_writer_end(&writer) != RD_OK)
        buf_free(&session->result);
    hot_report_free(&result);
}

enum rd_err hot_session_apply(struct server *server, enum relayed_command step,
                              struct resp_slice packed) {
    const uint64_t id = hot_report_id(packed);
    const enum rd_err err = id == 0 ? RD_EPROTO : open_session(server);
    if (err != RD_OK)
        return err;
    struct hot_session *session = server->hot_session;
    if (id < session->last_id || (id == session->last_id && step == RELAYED_HOTKEYS_START))
        return RD_OK;
    session->last_id = id;
    if (step == RELAYED_HOTKEYS_START)
        return start(server, packed);
    if (step == RELAYED_HOTKEYS_RESET || session->report.numbers[HOT_ID] != id)
        clear(server);
    if (step == RELAYED_HOTKEYS_STOP)
        set_active(server, false);
    if (step != RELAYED_HOTKEYS_RESET)
        keep_result(session, packed, step == RELAYED_HOTKEYS_STOP);
    return RD_OK;
}

bool hot_session_exists(const struct server *server) {
    return server->hot_session != NULL && server->hot_session->report.numbers[HOT_ID] != 0;
}

enum rd_err hot_session_report(struct server *server, struct buf *out) {
    struct hot_session *session = server->hot_session;
    if (!hot_session_exists(server))
        return RD_OK;
    update_times(session);
    return hot_report_pack(&session->report, out);
}

uint64_t hot_session_next_id(const struct server *server) {
    const struct hot_session *session = server->hot_session;
    return most(clock_now().wall_us, session != NULL ? session->last_id + 1 : 1);
}

bool hot_session_take(struct server *server, const struct notice *notice) {
    if (notice->command < RELAYED_HOTKEYS_ASK || notice->command > RELAYED_HOTKEYS_RESET)
        return false;
    struct notice answer = {
        .kind = NOTICE_CONFIGURED, .member = notice->member, .change = notice->change};
    struct resp_slice name;
    struct resp_slice packed;
    size_t at = 0;
    enum rd_err err = RD_EPROTO;
    if (notice->command == RELAYED_HOTKEYS_ASK)
        err = hot_session_report(server, &answer.keys);
    else if (client_reply_next_key(&notice->keys, &at, &name) &&
             client_reply_next_key(&notice->keys, &at, &packed))
        err = hot_session_apply(server, notice->command, packed);
    answer.refusal = err == RD_OK ? "" : rd_err_text(err);
    driver_notice(server->driver, &answer);
    buf_free(&answer.keys);
    return true;
}

struct resp_slice hot_session_result(const struct server *server) {
    return server->hot_session != NULL ? resp_slice_of(&server->hot_session->result)
                                       : resp_slice_text("");
}

void hot_session_free(struct hot_session **session) {
    if (*session == NULL)
        return;
    event_free((*session)->end);
    hot_report_free(&(*session)->report);
    buf_free(&(*session)->result);
    free(*session);
    *session = NULL;
}
