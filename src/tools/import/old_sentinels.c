/* The Sentinels of an import's source; see old_sentinels.h.
 *
 * 1. All forget the source before any learns the new master. Sentinels tell each other their
 *    configurations, and the old one has the higher epoch after a failover.
 * 2. A Sentinel does not tell its auth-pass, so SENTINEL REMOVE cannot be undone exactly. All that
 *    may fail is tried before it. */
#include "tools/import/old_sentinels.h"

#include <stdlib.h>
#include <unistd.h>

#include "store/common/timing.h"

#define ANSWER_S 5
#define TRIAL_US 10000000
#define RECOVERY_US 3000000 /* for a Sentinel to hear from the source again */
#define POLL_US 20000
#define TRIAL_PREFIX "redynamo-trial-"
#define DECIMAL 10

enum setting { QUORUM, DOWN_AFTER, FAILOVER_TIMEOUT, PARALLEL_SYNCS, SETTING_COUNT };

static const char *const setting_names[SETTING_COUNT] = {"quorum", "down-after-milliseconds",
                                                         "failover-timeout", "parallel-syncs"};

struct sentinel_watch {
    struct sentinel_watch *next;
    char address[sizeof((struct server_address){0}).text];
    struct connection *connection; /* owned */
    char name[OLD_SENTINELS_TEXT_BYTES];
    char trial_name[sizeof TRIAL_PREFIX + OLD_SENTINELS_TEXT_BYTES];
    struct server_address source; /* as this Sentinel knows it */
    char settings[SETTING_COUNT][TRANSFER_NUMBER_BYTES];
    bool is_calmed, is_detached; /* or may be: the command has been sent */
};

struct server_address old_sentinels_address(const char *host, const char *port) {
    struct server_address address;
    const bool is_ipv6 = strchr(host, ':') != NULL;
    (void)snprintf(address.host, sizeof address.host, "%s", host);
    (void)snprintf(address.port, sizeof address.port, "%s", port);
    (void)snprintf(address.text, sizeof address.text, is_ipv6 ? "[%.255s]:%.23s" : "%.255s:%.23s",
                   host, port);
    return address;
}

/* ---- commands -------------------------------------------------------------------------------- */

/* A value in the description of an instance, which may be NULL; "" if there is none. */
static const char *instance_field(const struct reply *instance, const char *name) {
    for (size_t i = 0; instance != NULL && i + 1 < instance->count; i += 2) {
        if (resp_slice_equal(instance->items[i].text, resp_slice_text(name)) &&
            instance->items[i + 1].type == REPLY_STRING) {
            return (const char *)instance->items[i + 1].text.data;
        }
    }
    return "";
}

static struct server_address instance_address(const struct reply *instance) {
    return old_sentinels_address(instance_field(instance, "ip"), instance_field(instance, "port"));
}

static const struct reply *describe(const struct sentinel_watch *watch, const char *name) {
    return connection_call(watch->connection, "SENTINEL", "MASTER", name, NULL);
}

static void reopen(const struct old_sentinels *sentinels, struct sentinel_watch *watch) {
    struct connection_options options = sentinels->options->sentinel;
    options.address = watch->address;
    options.silence_s = ANSWER_S;
    connection_close(&watch->connection);
    watch->connection = connection_open(&options);
}

static bool set_down_after(const struct sentinel_watch *watch, const char *ms,
                           struct transfer *transfer) {
    const struct reply *reply = connection_call(watch->connection, "SENTINEL", "SET", watch->name,
                                                setting_names[DOWN_AFTER], ms, NULL);
    return transfer_demand(transfer, watch->connection, reply, REPLY_STATUS, "SENTINEL SET");
}

/* Has the Sentinel monitor a server as `name`, with the source's settings and the given login. */
static bool monitor(const struct sentinel_watch *watch, const char *name,
                    const struct server_address *server, const struct connection_options *login,
                    struct transfer *transfer) {
    const struct resp_slice first[] = {
        resp_slice_text("SENTINEL"),   resp_slice_text("MONITOR"),
        resp_slice_text(name),         resp_slice_text(server->host),
        resp_slice_text(server->port), resp_slice_text(watch->settings[QUORUM])};
    struct resp_slice words[3 + 2 * (SETTING_COUNT + 2)] = {
        resp_slice_text("SENTINEL"), resp_slice_text("SET"), resp_slice_text(name)};
    size_t count = 3;
    for (enum setting setting = DOWN_AFTER; setting < SETTING_COUNT; setting++) {
        words[count++] = resp_slice_text(setting_names[setting]);
        words[count++] = resp_slice_text(watch->settings[setting]);
    }
    if (login->user != NULL) {
        words[count++] = resp_slice_text("auth-user");
        words[count++] = resp_slice_text(login->user);
    }
    if (login->password != NULL && login->password[0] != 0) {
        words[count++] = resp_slice_text("auth-pass");
        words[count++] = resp_slice_text(login->password);
    }
    /* Together: Redis 6.2 does not log in again on a link that it has made without the password. */
    connection_send(watch->connection, sizeof first / sizeof first[0], first);
    connection_send(watch->connection, count, words);
    transfer_demand(transfer, watch->connection, connection_receive(watch->connection),
                    REPLY_STATUS, "SENTINEL MONITOR");
    return transfer_demand(transfer, watch->connection, connection_receive(watch->connection),
                           REPLY_STATUS, "SENTINEL SET");
}

/* ---- finding them ---------------------------------------------------------------------------- */

/* The description of the source, borrowed. NULL: the transfer has stopped. */
static const struct reply *confirm_source(const struct old_sentinels *sentinels,
                                          const struct sentinel_watch *watch,
                                          struct transfer *transfer) {
    const struct reply *master = describe(watch, watch->name);
    if (!transfer_demand(transfer, watch->connection, master, REPLY_ARRAY, "SENTINEL MASTER")) {
        return NULL;
    }
    if (strcmp(instance_field(master, "runid"), sentinels->run_id) != 0 ||
        strstr(instance_field(master, "flags"), "failover_in_progress") != NULL) {
        transfer_fail(transfer,
                      "the Sentinel %s is failing over from %s, or has done so. Import from the "
                      "new master",
                      watch->address, sentinels->options->from.address);
        return NULL;
    }
    return master;
}

/* NULL: the transfer has stopped. */
static struct sentinel_watch *add_watch(struct old_sentinels *sentinels, const char *address,
                                        const char *name, struct transfer *transfer) {
    struct sentinel_watch *watch = calloc(1, sizeof *watch);
    if (watch == NULL) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
        return NULL;
    }
    watch->next = sentinels->watches;
    sentinels->watches = watch;
    (void)snprintf(watch->address, sizeof watch->address, "%s", address);
    (void)snprintf(watch->name, sizeof watch->name, "%s", name);
    (void)snprintf(watch->trial_name, sizeof watch->trial_name, TRIAL_PREFIX "%s", name);
    reopen(sentinels, watch);
    if (connection_error(watch->connection) != NULL) {
        transfer_fail(transfer,
                      "%s. That Sentinel would go on naming the source. If it is gone for good, "
                      "send SENTINEL RESET %s to the others",
                      connection_error(watch->connection), name);
        return NULL;
    }
    const struct reply *master = confirm_source(sentinels, watch, transfer);
    watch->source = instance_address(master);
    for (enum setting setting = 0; setting < SETTING_COUNT; setting++) {
        (void)snprintf(watch->settings[setting], sizeof watch->settings[setting], "%s",
                       instance_field(master, setting_names[setting]));
    }
    return master == NULL ? NULL : watch;
}

static void add_group(struct old_sentinels *sentinels, const char *name,
                      struct transfer *transfer) {
    const struct sentinel_watch *first =
        add_watch(sentinels, sentinels->options->sentinel.address, name, transfer);
    if (first == NULL) {
        return;
    }
    const struct reply *others =
        connection_call(first->connection, "SENTINEL", "SENTINELS", name, NULL);
    transfer_demand(transfer, first->connection, others, REPLY_ARRAY, "SENTINEL SENTINELS");
    for (size_t i = 0; others != NULL && transfer_goes_on(transfer) && i < others->count; i++) {
        const struct server_address address = instance_address(&others->items[i]);
        add_watch(sentinels, address.text, name, transfer);
    }
    if (sentinels->name[0] == 0) {
        memcpy(sentinels->name, first->name, sizeof sentinels->name);
    }
}

bool old_sentinels_find(struct old_sentinels *sentinels, const struct import_options *options,
                        const char *run_id, struct transfer *transfer) {
    struct connection_options first = options->sentinel;
    first.silence_s = ANSWER_S;
    struct connection *connection = connection_open(&first);
    const struct reply *masters = transfer_is_connected(transfer, connection)
                                      ? connection_call(connection, "SENTINEL", "MASTERS", NULL)
                                      : NULL;
    sentinels->options = options;
    (void)snprintf(sentinels->run_id, sizeof sentinels->run_id, "%s", run_id);
    transfer_demand(transfer, connection, masters, REPLY_ARRAY, "SENTINEL MASTERS");
    for (size_t i = 0; masters != NULL && transfer_goes_on(transfer) && i < masters->count; i++) {
        if (strcmp(instance_field(&masters->items[i], "runid"), run_id) == 0) {
            add_group(sentinels, instance_field(&masters->items[i], "name"), transfer);
        }
    }
    if (sentinels->watches == NULL) {
        transfer_fail(transfer,
                      "%s is not a master of the Sentinel %s. Check --from and --sentinel",
                      options->from.address, first.address);
    }
    connection_close(&connection);
    return transfer_goes_on(transfer);
}

/* ---- before the switch ----------------------------------------------------------------------- */

/* A Sentinel learns the run id from INFO, for which it must have connected and logged in. */
static void await_trial(const struct old_sentinels *sentinels, const struct sentinel_watch *watch,
                        struct transfer *transfer) {
    const uint64_t until_us = timing_now_us() + TRIAL_US;
    while (instance_field(describe(watch, watch->trial_name), "runid")[0] == 0 &&
           transfer_is_connected(transfer, watch->connection)) {
        if (timing_now_us() > until_us) {
            transfer_fail(transfer,
                          "the Sentinel %s cannot monitor the cluster's master %s. Check that it "
                          "reaches that address, that both use TLS or neither, and that the user "
                          "of --user may run INFO",
                          watch->address, sentinels->master.text);
        }
        usleep(POLL_US);
    }
}

static void end_trial(const struct sentinel_watch *watch) {
    connection_call(watch->connection, "SENTINEL", "REMOVE", watch->trial_name, NULL);
}

bool old_sentinels_try(struct old_sentinels *sentinels, const struct server_address *master,
                       struct transfer *transfer) {
    sentinels->master = *master;
    for (const struct sentinel_watch *watch = sentinels->watches;
         watch != NULL && transfer_goes_on(transfer); watch = watch->next) {
        end_trial(watch); /* of an import that was killed */
        if (monitor(watch, watch->trial_name, master, &sentinels->options->to, transfer)) {
            await_trial(sentinels, watch, transfer);
        }
        end_trial(watch);
    }
    return transfer_goes_on(transfer);
}

bool old_sentinels_calm(struct old_sentinels *sentinels, struct transfer *transfer) {
    char patience[TRANSFER_NUMBER_BYTES];
    transfer_number(patience, OLD_SENTINELS_PATIENCE_MS);
    for (struct sentinel_watch *watch = sentinels->watches;
         watch != NULL && transfer_goes_on(transfer); watch = watch->next) {
        if (strtoll(watch->settings[DOWN_AFTER], NULL, DECIMAL) < OLD_SENTINELS_PATIENCE_MS) {
            watch->is_calmed = true;
            set_down_after(watch, patience, transfer);
        }
    }
    return transfer_goes_on(transfer);
}

/* ---- the switch ------------------------------------------------------------------------------ */

bool old_sentinels_detach(struct old_sentinels *sentinels, struct transfer *transfer) {
    for (const struct sentinel_watch *watch = sentinels->watches;
         watch != NULL && transfer_goes_on(transfer); watch = watch->next) {
        confirm_source(sentinels, watch, transfer);
    }
    for (struct sentinel_watch *watch = sentinels->watches;
         watch != NULL && transfer_goes_on(transfer); watch = watch->next) {
        const struct reply *reply =
            connection_call(watch->connection, "SENTINEL", "REMOVE", watch->name, NULL);
        watch->is_detached = reply == NULL || reply->type != REPLY_ERROR;
        transfer_demand(transfer, watch->connection, reply, REPLY_STATUS, "SENTINEL REMOVE");
    }
    return transfer_goes_on(transfer);
}

bool old_sentinels_attach(struct old_sentinels *sentinels, struct transfer *transfer) {
    const struct server_address *master = &sentinels->master;
    bool has_failed = false;
    for (const struct sentinel_watch *watch = sentinels->watches; watch != NULL;
         watch = watch->next) {
        struct transfer attempt = {0};
        if (!monitor(watch, watch->name, master, &sentinels->options->to, &attempt)) {
            transfer_say(transfer,
                         "Warning: %s. Send it SENTINEL MONITOR %s %s %s %s, and set its "
                         "auth-pass.",
                         attempt.error, watch->name, master->host, master->port,
                         watch->settings[QUORUM]);
            has_failed = true;
        }
    }
    if (has_failed) {
        transfer_fail(transfer, "the switch is made, but not every Sentinel names the cluster");
    }
    return !has_failed;
}

/* ---- going back ------------------------------------------------------------------------------ */

/* With its usual patience, a Sentinel that still waits for a PING would fail over at once. */
static void await_recovery(const struct sentinel_watch *watch) {
    const uint64_t until_us = timing_now_us() + RECOVERY_US;
    while (strtoll(instance_field(describe(watch, watch->name), "last-ping-sent"), NULL, DECIMAL) >
               0 &&
           timing_now_us() < until_us) {
        usleep(POLL_US);
    }
}

static void restore_watch(const struct old_sentinels *sentinels, struct sentinel_watch *watch,
                          struct transfer *transfer) {
    struct transfer attempt = {0};
    if (connection_error(watch->connection) != NULL) {
        reopen(sentinels, watch);
    }
    const bool is_connected = transfer_is_connected(&attempt, watch->connection);
    if (is_connected && watch->is_detached &&
        connection_error_has(describe(watch, watch->name), "No such master")) {
        if (monitor(watch, watch->name, &watch->source, &sentinels->options->from, &attempt)) {
            transfer_say(transfer,
                         "Warning: the Sentinel %s monitors the source again, but with the login "
                         "of --from, and without scripts. Check its configuration.",
                         watch->address);
        }
    } else if (is_connected) {
        await_recovery(watch);
        set_down_after(watch, watch->settings[DOWN_AFTER], &attempt);
    }
    if (!transfer_goes_on(&attempt)) {
        transfer_say(transfer, "Warning: %s. Check that this Sentinel monitors %s, with %s %s.",
                     attempt.error, watch->name, setting_names[DOWN_AFTER],
                     watch->settings[DOWN_AFTER]);
    }
}

void old_sentinels_restore(struct old_sentinels *sentinels, struct transfer *transfer) {
    for (struct sentinel_watch *watch = sentinels->watches; watch != NULL; watch = watch->next) {
        if (watch->is_calmed || watch->is_detached) {
            restore_watch(sentinels, watch, transfer);
        }
    }
}

void old_sentinels_free(struct old_sentinels *sentinels) {
    while (sentinels->watches != NULL) {
        struct sentinel_watch *watch = sentinels->watches;
        sentinels->watches = watch->next;
        connection_close(&watch->connection);
        free(watch);
    }
    *sentinels = (struct old_sentinels){0};
}
