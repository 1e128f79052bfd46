/* Giving way to the application; see pace.h. */
#include "tools/restore/pace.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/bounds.h"
#include "resp/info_text.h"
#include "store/common/timing.h"

#define QUIET_RATE 100    /* commands a second: health checks, and a few users */
#define RATE_PER_REST 500 /* so many more make a rest as long as its batch */
#define LONGEST_REST 2    /* in lengths of the batch: it ends under any load */
#define LONGEST_REST_US 200000
#define SILENCE_S 1
#define RETRY_US 30000000 /* for a member that has not answered */

/* Its answer is read at the next look, so that a distant member holds nothing up. */
struct pace_member {
    struct connection *connection; /* NULL, or it has been asked */
    uint64_t asked_us;
    struct pace_count count;
};

static void ask(struct connection *connection) {
    const struct resp_slice words[] = {resp_slice_text("INFO"), resp_slice_text("stats")};
    connection_send(connection, 2, words);
    (void)connection_flush(connection);
}

/* Receives the answer, and returns the rate of other clients' commands since the last one. */
static uint64_t receive_rate(struct connection *connection, uint64_t asked_us,
                             struct pace_count *count) {
    const struct reply *reply = connection_receive(connection);
    const struct pace_count before = *count;
    const int64_t all =
        reply != NULL && reply->type == REPLY_STRING
            ? info_text_number((const char *)reply->text.data, "total_commands_processed")
            : -1;
    *count =
        (struct pace_count){all - (int64_t)connection_sent(connection), all < 0 ? 0 : asked_us};
    if (before.at_us == 0 || count->at_us <= before.at_us || count->commands < before.commands) {
        return 0;
    }
    return (uint64_t)(count->commands - before.commands) * 1000000 / (asked_us - before.at_us);
}

static uint64_t look_at_member(const struct pace *pace, size_t index, uint64_t now_us) {
    struct pace_member *member = &pace->others[index];
    uint64_t rate = 0;
    if (member->connection != NULL) {
        rate = receive_rate(member->connection, member->asked_us, &member->count);
    } else if (member->asked_us == 0 || now_us - member->asked_us >= RETRY_US) {
        struct connection_options options = *pace->to;
        options.address = pace->members.items[index].address;
        options.silence_s = SILENCE_S;
        member->connection = connection_open(&options);
    } else {
        return 0;
    }
    member->asked_us = now_us;
    if (connection_error(member->connection) == NULL) {
        ask(member->connection);
    } else {
        connection_close(&member->connection);
    }
    return rate;
}

static void list_members(struct pace *pace, struct connection *named) {
    const struct reply *reply = connection_call(named, "DYNCLUSTER", "NODES", NULL);
    if (reply != NULL && cluster_members_read(&pace->members, reply, pace->to->tls) == RD_OK) {
        pace->others = calloc(pace->members.count, sizeof *pace->others);
    }
}

/* A restore that has ended by the second look makes no further connection. */
static void look(struct pace *pace, struct sender *sender, uint64_t now_us) {
    if (pace->reconnects != sender->reconnects) {
        pace->reconnects = sender->reconnects;
        pace->named.at_us = 0;
    }
    ask(sender->connection);
    pace->rate = receive_rate(sender->connection, now_us, &pace->named);
    if (++pace->looks == 2) {
        list_members(pace, sender->connection);
    }
    for (size_t i = 1; pace->others != NULL && i < pace->members.count; i++) {
        const struct cluster_member *member = &pace->members.items[i];
        if (member->role < ROLE_ORPHANED && member->address[0] != '\0') {
            pace->rate += look_at_member(pace, i, now_us);
        }
    }
    pace->looked_us = now_us;
}

uint64_t pace_after_batch(struct pace *pace, struct sender *sender, uint64_t now_us,
                          uint64_t work_us) {
    if (pace->looks == 0 || now_us - pace->looked_us >= PACE_LOOK_US) {
        look(pace, sender, now_us);
    }
    const uint64_t rate = pace->looks < PACE_FIRST_LOOKS ? UINT64_MAX : pace->rate;
    const uint64_t load =
        least(rate - least(rate, QUIET_RATE), (uint64_t)LONGEST_REST * RATE_PER_REST);
    sender->batch_commands =
        (uint64_t)SENDER_BATCH_COMMANDS * RATE_PER_REST / (RATE_PER_REST + 3 * load / 2);
    return least(work_us * load / RATE_PER_REST, LONGEST_REST_US);
}

static void rest(struct sender *sender, uint64_t work_us) {
    const uint64_t rest_us = pace_after_batch(sender->pace, sender, timing_now_us(), work_us);
    if (rest_us > 0) {
        usleep((useconds_t)rest_us);
    }
}

void pace_begin(struct pace *pace, struct sender *sender, const struct connection_options *to) {
    pace->to = to;
    sender->pace = pace;
    sender->after_batch = rest;
}

void pace_free(struct pace *pace) {
    for (size_t i = 0; pace->others != NULL && i < pace->members.count; i++) {
        connection_close(&pace->others[i].connection);
    }
    free(pace->others);
    cluster_members_free(&pace->members);
}
