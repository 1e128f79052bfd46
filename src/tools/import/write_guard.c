/* Reservations of databases at all members of a cluster; see write_guard.h.
 *
 * 1. The node behind --to lists the members, and is guarded through that same connection: its
 *    announced address may be out of reach.
 * 2. A member answers each renewal with whether the reservation has held since the last one. So
 *    only the members' own clocks decide what a gap is. */
#include "tools/import/write_guard.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "replication/values/ring/database.h"
#include "store/common/timing.h"
#include "tools/status/cluster_report.h"
#include "tools/transfer/transfer.h"

#define RENEW_EVERY_US 500000
#define POLL_US 10000
#define ANSWER_S 5
#define DIAL_TIME_SHARE 10 /* a member that is out of reach takes at most 1/10 of the time */

enum { HEAD_WORDS = 3 }; /* DYNCLUSTER IMPORT name */

struct guarded_member {
    struct guarded_member *next;
    char id[sizeof((struct report_member){0}).id];
    char address[REPORT_ADDRESS_BYTES];
    struct connection *connection; /* owned; NULL: closed */
    uint64_t dial_us;              /* monotonic: it is not dialled before */
    bool is_up;
    char error[REPORT_ERROR_BYTES]; /* why it has no reservation; empty: it has one */
};

struct write_guard {
    const struct import_options *options;
    pthread_t thread;
    atomic_bool is_closing;
    pthread_mutex_t state_mutex;
    struct write_guard_state state;
    pthread_mutex_t work_mutex;  /* guards the rest */
    struct guarded_member entry; /* the node behind --to; the others follow it, and are owned */
    bool has_reserved;           /* the first reservations have been made */
    size_t count;                /* of the databases */
    char numbers[DATABASE_MOST][sizeof "16383"];
    struct resp_slice words[HEAD_WORDS + DATABASE_MOST];
};

void write_guard_introduce(struct connection *connection, const struct import_options *options) {
    connection_call(connection, "DYNCLUSTER", "IMPORT", options->name, NULL);
}

/* ---- members --------------------------------------------------------------------------------- */

/* False: its connection has failed, and is closed. */
static bool check_connection(struct guarded_member *member) {
    const char *error = connection_error(member->connection);
    if (error != NULL) {
        (void)snprintf(member->error, sizeof member->error, "%s", error);
        connection_close(&member->connection);
    }
    return member->connection != NULL;
}

static void dial(const struct write_guard *guard, struct guarded_member *member) {
    struct connection_options options = guard->options->to;
    const uint64_t began_us = timing_now_us();
    if (member->connection != NULL || began_us < member->dial_us) {
        return;
    }
    options.address = member->address;
    options.silence_s = ANSWER_S;
    member->connection = connection_open(&options);
    if (!check_connection(member)) {
        member->dial_us = began_us + (timing_now_us() - began_us) * DIAL_TIME_SHARE;
    }
}

/* False: out of memory. */
static bool note_member(struct write_guard *guard, const struct report_member *listed) {
    struct guarded_member **at = &guard->entry.next;
    while (*at != NULL && strcmp((*at)->id, listed->id) != 0) {
        at = &(*at)->next;
    }
    *at = *at != NULL ? *at : calloc(1, sizeof **at);
    struct guarded_member *member = *at;
    if (member == NULL) {
        return false;
    }
    memcpy(member->id, listed->id, sizeof member->id);
    member->is_up = cluster_report_is_up(listed);
    if (member->connection == NULL) {
        (void)cluster_report_address(listed, guard->options->to.tls, member->address);
    }
    return true;
}

/* Connects to those that are up. False: the members are not known, and `error` says why. */
static bool list_members(struct write_guard *guard, char error[REPORT_ERROR_BYTES]) {
    struct cluster_report report = {0};
    dial(guard, &guard->entry);
    if (guard->entry.connection == NULL) {
        memcpy(error, guard->entry.error, REPORT_ERROR_BYTES);
        return false;
    }
    bool is_listed = cluster_report_list(guard->entry.connection, &report, error);
    for (struct guarded_member *member = guard->entry.next; member != NULL; member = member->next) {
        member->is_up &= !is_listed;
    }
    for (size_t i = 1; is_listed && i < report.count; i++) {
        is_listed = note_member(guard, &report.members[i]);
        (void)snprintf(error, REPORT_ERROR_BYTES, "%s", rd_err_text(RD_ENOMEM));
    }
    cluster_report_free(&report);
    for (struct guarded_member *member = guard->entry.next; member != NULL; member = member->next) {
        if (member->is_up) {
            dial(guard, member);
        }
    }
    return is_listed;
}

/* ---- reservations ---------------------------------------------------------------------------- */

/* Returns whether the member has a reservation now, and had none a moment ago. */
static bool receive_answer(struct guarded_member *member) {
    const struct reply *reply = connection_receive(member->connection);
    if (!check_connection(member)) {
        return false;
    }
    member->error[0] = 0;
    if (reply->type != REPLY_INTEGER) {
        (void)snprintf(member->error, sizeof member->error,
                       "%s has answered DYNCLUSTER IMPORT with: %.150s", member->address,
                       (const char *)reply->text.data);
    }
    return reply->type == REPLY_INTEGER && reply->integer == 0;
}

/* Reserves the first `count` databases wherever there is a connection. Returns whether a gap has
 * ended. */
static bool send_to_all(struct write_guard *guard, size_t count) {
    bool has_closed_gap = false;
    for (struct guarded_member *member = &guard->entry; member != NULL; member = member->next) {
        if (member->connection != NULL) {
            connection_send(member->connection, HEAD_WORDS + count, guard->words);
            connection_flush(member->connection);
        }
    }
    for (struct guarded_member *member = &guard->entry; member != NULL; member = member->next) {
        has_closed_gap |= member->connection != NULL && receive_answer(member);
    }
    return has_closed_gap;
}

/* With the work mutex. */
static void renew(struct write_guard *guard) {
    char error[REPORT_ERROR_BYTES];
    if (guard->count == 0) {
        return;
    }
    const char *gap = list_members(guard, error) ? "" : error;
    const bool is_new = send_to_all(guard, guard->count);
    for (struct guarded_member *member = &guard->entry; member != NULL; member = member->next) {
        gap = gap[0] == 0 && member->is_up ? member->error : gap;
    }
    pthread_mutex_lock(&guard->state_mutex);
    guard->state.closed_gaps +=
        (is_new && guard->has_reserved) || (gap[0] == 0 && guard->state.open_gap[0] != 0);
    (void)snprintf(guard->state.open_gap, sizeof guard->state.open_gap, "%s", gap);
    pthread_mutex_unlock(&guard->state_mutex);
    guard->has_reserved = true;
}

void write_guard_renew(struct write_guard *guard) {
    pthread_mutex_lock(&guard->work_mutex);
    renew(guard);
    pthread_mutex_unlock(&guard->work_mutex);
}

void write_guard_reserve(struct write_guard *guard, uint32_t database) {
    char number[TRANSFER_NUMBER_BYTES];
    const struct resp_slice word = transfer_number(number, database);
    pthread_mutex_lock(&guard->work_mutex);
    size_t i = 0;
    while (i < guard->count && !resp_slice_equal(guard->words[HEAD_WORDS + i], word)) {
        i++;
    }
    if (i == guard->count && database < DATABASE_MOST) {
        memcpy(guard->numbers[i], word.data, word.len);
        guard->words[HEAD_WORDS + i] = resp_slice_text(guard->numbers[i]);
        guard->count++;
    }
    renew(guard);
    pthread_mutex_unlock(&guard->work_mutex);
}

struct write_guard_state write_guard_state(struct write_guard *guard) {
    pthread_mutex_lock(&guard->state_mutex);
    const struct write_guard_state state = guard->state;
    pthread_mutex_unlock(&guard->state_mutex);
    return state;
}

/* ---- other writers --------------------------------------------------------------------------- */

static void ask_for_use(struct guarded_member *member, const char *database,
                        struct write_guard_use *use) {
    const struct reply *reply =
        member->connection == NULL
            ? NULL
            : connection_call(member->connection, "DYNCLUSTER", "LASTWRITE", database, NULL);
    if (reply == NULL) {
        if (member->connection != NULL) {
            (void)check_connection(member);
        }
        (void)snprintf(use->error, sizeof use->error, "%s", member->error);
    } else if (reply->type == REPLY_INTEGER && (uint64_t)reply->integer < use->idle_ms) {
        use->idle_ms = (uint64_t)reply->integer;
        memcpy(use->address, member->address, sizeof use->address);
    } else if (reply->type == REPLY_ERROR) {
        (void)snprintf(use->error, sizeof use->error, "%s has answered: %.150s", member->address,
                       (const char *)reply->text.data);
    }
}

void write_guard_find_use(struct write_guard *guard, uint32_t database,
                          struct write_guard_use *use) {
    char number[TRANSFER_NUMBER_BYTES];
    char error[REPORT_ERROR_BYTES];
    (void)transfer_number(number, database);
    pthread_mutex_lock(&guard->work_mutex);
    const bool is_listed = list_members(guard, error);
    if (!is_listed) {
        (void)snprintf(use->error, sizeof use->error, "%s", error);
    }
    for (struct guarded_member *member = &guard->entry; is_listed && member != NULL;
         member = member->next) {
        if (member->is_up) {
            ask_for_use(member, number, use);
        }
    }
    pthread_mutex_unlock(&guard->work_mutex);
}

/* ---- the thread ------------------------------------------------------------------------------ */

static void *keep_renewing(void *argument) {
    struct write_guard *guard = argument;
    for (uint64_t due_us = 0; !atomic_load(&guard->is_closing); usleep(POLL_US)) {
        if (timing_now_us() >= due_us) {
            write_guard_renew(guard);
            due_us = timing_now_us() + RENEW_EVERY_US;
        }
    }
    return NULL;
}

struct write_guard *write_guard_open(const struct import_options *options) {
    struct write_guard *guard = calloc(1, sizeof *guard);
    if (guard == NULL) {
        return NULL;
    }
    guard->options = options;
    guard->entry.is_up = true;
    (void)snprintf(guard->entry.address, sizeof guard->entry.address, "%s", options->to.address);
    guard->words[0] = resp_slice_text("DYNCLUSTER");
    guard->words[1] = resp_slice_text("IMPORT");
    guard->words[2] = resp_slice_text(options->name);
    pthread_mutex_init(&guard->state_mutex, NULL);
    pthread_mutex_init(&guard->work_mutex, NULL);
    if (pthread_create(&guard->thread, NULL, keep_renewing, guard) != 0) {
        free(guard);
        return NULL;
    }
    return guard;
}

void write_guard_close(struct write_guard **guard) {
    if (*guard == NULL) {
        return;
    }
    atomic_store(&(*guard)->is_closing, true);
    pthread_join((*guard)->thread, NULL);
    (void)send_to_all(*guard, 0);
    connection_close(&(*guard)->entry.connection);
    while ((*guard)->entry.next != NULL) {
        struct guarded_member *member = (*guard)->entry.next;
        (*guard)->entry.next = member->next;
        connection_close(&member->connection);
        free(member);
    }
    free(*guard);
    *guard = NULL;
}
