/* The steps of import --switch at the source; see cutover.h. */
#include "tools/import/cutover.h"

#include <inttypes.h>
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

/* The commands that the import needs the right for. The first two are for the pause. The others
 * retire a server: as a replica of nobody it is no master, and refuses reads. */
enum { FIRST_TO_RETIRE = 2, FIRST_TO_KILL = 4, COMMAND_COUNT = 6, COMMAND_WORDS = 4 };

static const char *const server_commands[COMMAND_COUNT][COMMAND_WORDS] = {
    {"CLIENT", "PAUSE", "0", "WRITE"},
    {"CLIENT", "UNPAUSE"},
    {"CONFIG", "SET", "replica-serve-stale-data", "no"},
    {"REPLICAOF", "127.0.0.1", "0"},
    {"CLIENT", "KILL", "TYPE", "normal"},
    {"CLIENT", "KILL", "TYPE", "pubsub"}};

/* Sends those from `first` to `end` - 1 in one pipeline. An error stops the transfer. */
static void run_commands(struct connection *server, size_t first, size_t end,
                         struct transfer *transfer) {
    for (size_t i = first; i < end; i++) {
        struct resp_slice words[COMMAND_WORDS];
        size_t count = 0;
        for (; count < COMMAND_WORDS && server_commands[i][count] != NULL; count++) {
            words[count] = resp_slice_text(server_commands[i][count]);
        }
        connection_send(server, count, words);
    }
    for (size_t i = first; i < end; i++) {
        const struct reply *reply = connection_receive(server);
        /* Above its maxmemory Redis queues nothing, but it runs these. */
        if (reply == NULL || (reply->type == REPLY_ERROR && !connection_error_has(reply, "OOM "))) {
            transfer_demand(transfer, server, reply, REPLY_STATUS, server_commands[i][0]);
        }
    }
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
    const size_t end = cutover->options->sentinel.address != NULL ? COMMAND_COUNT : FIRST_TO_RETIRE;
    struct transfer *transfer = cutover->transfer;
    struct connection *trial = open_server(cutover, cutover->options->from.address);
    if (transfer_is_connected(transfer, trial) &&
        transfer_demand(transfer, trial, connection_call(trial, "MULTI", NULL), REPLY_STATUS,
                        "MULTI")) {
        run_commands(trial, 0, end, transfer);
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
        old_sentinels_try(&cutover->sentinels, &master, &cutover->login, transfer);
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
        old_sentinels_find(&cutover->sentinels, options, run_id, transfer) &&
        monitor_login_create(&cutover->login, &options->to, run_id, transfer)) {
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

bool cutover_confirm(struct cutover *cutover) {
    return check_rights(cutover) && old_sentinels_confirm(&cutover->sentinels, cutover->transfer);
}

/* ---- the switch ------------------------------------------------------------------------------ */

/* The clients are closed in the same pipeline, so they get no error. Redis drops the commands that
 * its pause holds, and the clients send them to the cluster. */
static void retire(struct cutover *cutover, const char *address, size_t first) {
    struct transfer attempt = {0};
    struct connection *server = open_server(cutover, address);
    if (transfer_is_connected(&attempt, server)) {
        run_commands(server, first, COMMAND_COUNT, &attempt);
    }
    if (!transfer_goes_on(&attempt) && first == FIRST_TO_RETIRE) {
        transfer_say(cutover->transfer, "Warning: %s. Shut %s down now.", attempt.error, address);
        transfer_fail(cutover->transfer, "the switch is made, but %s may still give old values",
                      address);
    }
    connection_close(&server);
}

static void retire_all(struct cutover *cutover, const struct buf *replicas, size_t first) {
    const char *addresses = (const char *)buf_data(replicas);
    retire(cutover, cutover->options->from.address, first);
    for (size_t at = 0; at < buf_len(replicas); at += strlen(addresses + at) + 1) {
        retire(cutover, addresses + at, first);
    }
}

void cutover_complete(struct cutover *cutover, const struct buf *replicas) {
    const struct import_options *options = cutover->options;
    struct transfer *transfer = cutover->transfer;
    if (!old_sentinels_switch(&cutover->sentinels, transfer)) {
        return;
    }
    cutover->stage = CUTOVER_COMPLETE;
    if (options->sentinel.address == NULL) {
        char numbers[sizeof ", with N added to its database numbers" + TRANSFER_NUMBER_BYTES] = "";
        if (options->to_db != 0) {
            (void)snprintf(numbers, sizeof numbers,
                           ", with %" PRIu64 " added to its database numbers", options->to_db);
        }
        transfer_say(transfer,
                     "Switched: the cluster has every write, and %s stays paused. Point the "
                     "application at the cluster now%s, and then shut that server down.",
                     options->from.address, numbers);
        return;
    }
    retire_all(cutover, replicas, FIRST_TO_RETIRE);
    transfer_say(transfer, "Switched after a pause of %.2f s: the Sentinels name %s as \"%s\".",
                 (double)(cutover_now_ms() - cutover->paused_ms) / MS_PER_S,
                 cutover->sentinels.master.text, cutover->sentinels.name);
    /* A client that had asked a Sentinel just before the switch connects a little later. */
    usleep(LATE_CLIENT_US);
    retire_all(cutover, replicas, FIRST_TO_KILL);
    transfer_say(transfer,
                 "Shut down %s, which refuses reads and writes. The old Sentinels cannot fail over "
                 "to another "
                 "node, so you must still change the application's list of Sentinels to the nodes "
                 "of the cluster.",
                 options->from.address);
    if (cutover->login.user[0] != 0) {
        transfer_say(transfer, "Then shut them down, and remove their login with ACL DELUSER %s.",
                     cutover->login.user);
    }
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
    if (cutover->stage != CUTOVER_COMPLETE) {
        monitor_login_delete(&cutover->login, &cutover->options->to, cutover->transfer);
    }
    connection_close(&cutover->source);
    old_sentinels_free(&cutover->sentinels);
}
