/* The steps of import --switch at the source; see cutover.h. */
#include "tools/import/cutover.h"

#include <unistd.h>

#include "resp/info_text.h"
#include "store/common/timing.h"
#include "tools/import/source_users.h"

#define ANSWER_S 5
#define SHORT_PAUSE_MS "5000"
#define LASTING_PAUSE_MS "315360000000" /* ten years */
#define RENEW_EVERY_MS 500
#define MOST_PAUSE_MS (OLD_SENTINELS_PATIENCE_MS / 2)
#define LATE_CLIENT_US 500000
#define MS_PER_S 1000

static uint64_t cutover_now_ms(void) {
    return timing_now_us() / (1000000 / MS_PER_S);
}

/* Connects to the source or one of its replicas. */
static struct connection *open_server(const struct cutover *cutover, const char *address) {
    struct connection_options options = cutover->options->from;
    options.address = address;
    options.silence_s = ANSWER_S;
    struct connection *connection = connection_open(&options);
    if (connection_error(connection) == NULL) {
        connection_call(connection, "CLIENT", "SETNAME", SOURCE_USERS_OWN_NAME, NULL);
    }
    return connection;
}

static bool pause_for(struct cutover *cutover, const char *ms) {
    const struct reply *reply =
        connection_call(cutover->source, "CLIENT", "PAUSE", ms, "WRITE", NULL);
    return transfer_demand(cutover->transfer, cutover->source, reply, REPLY_STATUS, "CLIENT PAUSE");
}

static bool unpause(struct connection *source, struct transfer *transfer) {
    return transfer_is_connected(transfer, source) &&
           transfer_demand(transfer, source, connection_call(source, "CLIENT", "UNPAUSE", NULL),
                           REPLY_STATUS, "CLIENT UNPAUSE");
}

static bool kill_clients(struct connection *server, const char *type, struct transfer *transfer) {
    return transfer_is_connected(transfer, server) &&
           transfer_demand(transfer, server,
                           connection_call(server, "CLIENT", "KILL", "TYPE", type, NULL),
                           REPLY_INTEGER, "CLIENT KILL");
}

/* ---- preparing ------------------------------------------------------------------------------- */

/* Returns the source's INFO, borrowed. NULL: the transfer has stopped. */
static const char *check_role(struct cutover *cutover) {
    const struct reply *reply = connection_call(cutover->source, "INFO", NULL);
    if (!transfer_demand(cutover->transfer, cutover->source, reply, REPLY_STRING, "INFO")) {
        return NULL;
    }
    const char *info = (const char *)reply->text.data;
    if (!info_text_is(info, "role", "master")) {
        transfer_fail(cutover->transfer,
                      "%s is a replica, so --switch cannot stop the writes there. Import from its "
                      "primary",
                      cutover->options->from.address);
        return NULL;
    }
    return info;
}

/* Redis checks a command when it is queued. These must not run: the source may be paused for good
 * by an earlier switch. */
static bool check_rights(struct cutover *cutover) {
    static const char *const commands[][3] = {
        {"PAUSE", "0", "WRITE"}, {"UNPAUSE", NULL, NULL}, {"KILL", "TYPE", "normal"}};
    const size_t count = cutover->options->sentinel.address != NULL ? 3 : 2;
    struct transfer *transfer = cutover->transfer;
    struct connection *trial = open_server(cutover, cutover->options->from.address);
    if (transfer_is_connected(transfer, trial)) {
        transfer_demand(transfer, trial, connection_call(trial, "MULTI", NULL), REPLY_STATUS,
                        "MULTI");
    }
    for (size_t i = 0; i < count && transfer_goes_on(transfer); i++) {
        const struct reply *reply =
            connection_call(trial, "CLIENT", commands[i][0], commands[i][1], commands[i][2], NULL);
        if (!connection_error_has(reply, "OOM ")) {
            transfer_demand(transfer, trial, reply, REPLY_STATUS, "CLIENT");
        }
    }
    connection_close(&trial);
    return transfer_goes_on(transfer);
}

static bool try_master(struct cutover *cutover) {
    struct transfer *transfer = cutover->transfer;
    struct connection *cluster = connection_open(&cutover->options->to);
    const struct reply *reply =
        transfer_is_connected(transfer, cluster)
            ? connection_call(cluster, "SENTINEL", "GET-MASTER-ADDR-BY-NAME",
                              cutover->sentinels.name, NULL)
            : NULL;
    if (reply != NULL && reply->count == 2 && reply->items[0].type == REPLY_STRING &&
        reply->items[1].type == REPLY_STRING) {
        const struct server_address master = old_sentinels_address(
            (const char *)reply->items[0].text.data, (const char *)reply->items[1].text.data);
        old_sentinels_try(&cutover->sentinels, &master, transfer);
    } else if (transfer_demand(transfer, cluster, reply, REPLY_ARRAY, "SENTINEL")) {
        transfer_fail(transfer, "%s names no master", cutover->options->to.address);
    }
    connection_close(&cluster);
    return transfer_goes_on(transfer);
}

bool cutover_prepare(struct cutover *cutover) {
    const struct import_options *options = cutover->options;
    struct transfer *transfer = cutover->transfer;
    char run_id[OLD_SENTINELS_TEXT_BYTES];
    connection_close(&cutover->source);
    old_sentinels_free(&cutover->sentinels);
    cutover->source = open_server(cutover, options->from.address);
    const char *info =
        transfer_is_connected(transfer, cutover->source) ? check_role(cutover) : NULL;
    if (info == NULL) {
        return false;
    }
    const struct resp_slice id = info_text_value(info, "run_id");
    (void)snprintf(run_id, sizeof run_id, "%.*s", (int)id.len,
                   id.len > 0 ? (const char *)id.data : "");
    if (check_rights(cutover) && options->sentinel.address != NULL &&
        old_sentinels_find(&cutover->sentinels, options, run_id, transfer)) {
        try_master(cutover);
    }
    cutover->prepared_ms = cutover_now_ms();
    return transfer_goes_on(transfer);
}

/* ---- the pause ------------------------------------------------------------------------------- */

static bool begin_pause(struct cutover *cutover) {
    cutover->stage = CUTOVER_PAUSED;
    if (!old_sentinels_calm(&cutover->sentinels, cutover->transfer) ||
        !pause_for(cutover, SHORT_PAUSE_MS)) {
        return false;
    }
    cutover->paused_ms = cutover->renewed_ms = cutover_now_ms();
    transfer_say(cutover->transfer, "Paused the writes to %s.", cutover->options->from.address);
    return true;
}

bool cutover_pause(struct cutover *cutover) {
    const uint64_t now_ms = cutover_now_ms();
    if (cutover->stage == CUTOVER_WAITING) {
        return begin_pause(cutover);
    }
    if (now_ms > cutover->paused_ms + MOST_PAUSE_MS) {
        transfer_fail(cutover->transfer,
                      "the cluster has not caught up within a pause of %d s. Try again with "
                      "--flush when there are fewer writes, or switch by hand",
                      MOST_PAUSE_MS / MS_PER_S);
        return false;
    }
    if (now_ms < cutover->renewed_ms + RENEW_EVERY_MS) {
        return true;
    }
    cutover->renewed_ms = now_ms;
    return pause_for(cutover, SHORT_PAUSE_MS);
}

bool cutover_seal(struct cutover *cutover) {
    return pause_for(cutover, LASTING_PAUSE_MS) && check_role(cutover) != NULL;
}

bool cutover_detach(struct cutover *cutover) {
    return old_sentinels_detach(&cutover->sentinels, cutover->transfer);
}

/* ---- the switch ------------------------------------------------------------------------------ */

/* Redis drops the commands that its pause holds, and the clients send them to the cluster. */
static void close_clients(struct cutover *cutover, struct connection *server) {
    struct transfer attempt = {0};
    if (!kill_clients(server, "normal", &attempt) || !kill_clients(server, "pubsub", &attempt)) {
        transfer_say(cutover->transfer, "Warning: %s. Its clients stay until you shut it down.",
                     attempt.error);
    }
}

static void send_clients_over(struct cutover *cutover, const struct buf *replicas) {
    const char *first = (const char *)buf_data(replicas);
    /* A client that had asked a Sentinel just before the switch connects a little later. */
    usleep(LATE_CLIENT_US);
    close_clients(cutover, cutover->source);
    for (size_t at = 0; at < buf_len(replicas); at += strlen(first + at) + 1) {
        struct connection *replica = open_server(cutover, first + at);
        close_clients(cutover, replica);
        connection_close(&replica);
    }
}

void cutover_complete(struct cutover *cutover, const struct buf *replicas) {
    const struct import_options *options = cutover->options;
    struct transfer *transfer = cutover->transfer;
    cutover->stage = CUTOVER_COMPLETE;
    if (options->sentinel.address == NULL) {
        transfer_say(transfer,
                     "Switched: the cluster has every write, and %s stays paused. Point the "
                     "application at the cluster now, and then shut that server down.",
                     options->from.address);
        return;
    }
    old_sentinels_attach(&cutover->sentinels, transfer);
    close_clients(cutover, cutover->source);
    transfer_say(transfer, "Switched after a pause of %.2f s: the Sentinels name %s as \"%s\".",
                 (double)(cutover_now_ms() - cutover->paused_ms) / MS_PER_S,
                 cutover->sentinels.master.text, cutover->sentinels.name);
    send_clients_over(cutover, replicas);
    transfer_say(transfer,
                 "Shut down %s, which stays paused. The old Sentinels cannot fail over to another "
                 "node, so you must still change the application's list of Sentinels to the nodes "
                 "of the cluster.",
                 options->from.address);
}

/* ---- going back ------------------------------------------------------------------------------ */

static void roll_back(struct cutover *cutover) {
    const char *address = cutover->options->from.address;
    struct transfer attempt = {0};
    connection_close(&cutover->source); /* it may have failed */
    cutover->source = open_server(cutover, address);
    if (unpause(cutover->source, &attempt)) {
        transfer_say(cutover->transfer, "Not switched: %s takes writes again.", address);
    } else {
        transfer_say(cutover->transfer,
                     "Not switched, and the pause could not be ended: %s. If writes still wait, "
                     "send CLIENT UNPAUSE to %s.",
                     attempt.error, address);
    }
    old_sentinels_restore(&cutover->sentinels, cutover->transfer);
}

void cutover_end(struct cutover *cutover) {
    if (cutover->stage == CUTOVER_PAUSED) {
        roll_back(cutover);
    }
    connection_close(&cutover->source);
    old_sentinels_free(&cutover->sentinels);
}
