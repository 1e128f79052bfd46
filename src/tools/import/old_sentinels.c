/* The Sentinels of an import's source; see old_sentinels.h.
 *
 * 1. A Sentinel publishes +switch-master, and calls its client-reconfig-script, only when it takes
 *    a configuration with a higher epoch. So each gets a hello that has one, as after a failover.
 * 2. Sentinels pass that configuration on, and clients follow it. So once one may have taken it,
 *    nothing is undone. All that may fail is tried before.
 * 3. A Sentinel keeps the old master and its replicas as replicas of the new one, and could promote
 *    them. SENTINEL RESET makes it forget them, and the sender of the hello. */
#include "tools/import/old_sentinels.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "store/common/timing.h"

#define ANSWER_S 5
#define TRIAL_US 10000000
#define RECOVERY_US 3000000 /* for a Sentinel to hear from the source again */
#define POLL_US 20000
#define TRIAL_PREFIX "redynamo-trial-"
#define DECIMAL 10
#define HELLO_CHANNEL "__sentinel__:hello"
#define HELLO_SENDER                                                                               \
    "127.0.0.1,0,0000000000000000000000000000000000000000" /* port 0: not dialled */
/* They cannot fail over to another node, so calling this one down would only keep clients away. It
 * looks so when it reports as a replica. A Sentinel's file takes no more than 2^31. */
#define NEVER_DOWN_MS "2000000000"

#define DOWN_AFTER "down-after-milliseconds"

struct sentinel_watch {
    struct sentinel_watch *next;
    char address[sizeof((struct server_address){0}).text];
    struct connection *connection; /* owned */
    char name[OLD_SENTINELS_TEXT_BYTES];
    char trial_name[sizeof TRIAL_PREFIX + OLD_SENTINELS_TEXT_BYTES];
    struct server_address source; /* as this Sentinel knows it */
    char down_after_ms[TRANSFER_NUMBER_BYTES];
    bool is_calmed;     /* or may be: the command has been sent */
    bool has_new_login; /* that of the cluster */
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
    const struct reply *reply =
        connection_call(watch->connection, "SENTINEL", "SET", watch->name, DOWN_AFTER, ms, NULL);
    return transfer_demand(transfer, watch->connection, reply, REPLY_STATUS, "SENTINEL SET");
}

/* Queues a command, whose words end with NULL. */
static void send_texts(const struct sentinel_watch *watch, const char *const *texts) {
    enum { MOST_WORDS = 9 }; /* of send_login */
    struct resp_slice words[MOST_WORDS];
    size_t count = 0;
    for (; texts[count] != NULL; count++) {
        words[count] = resp_slice_text(texts[count]);
    }
    connection_send(watch->connection, count, words);
}

/* An empty user or password removes the one that the Sentinel has. */
static void send_login(const struct sentinel_watch *watch, const char *name,
                       const struct monitor_login *login) {
    send_texts(watch,
               (const char *[]){"SENTINEL", "SET", name, "auth-user", login->user, "auth-pass",
                                login->password, DOWN_AFTER, NEVER_DOWN_MS, NULL});
}

/* True if the next reply is no error. Else the transfer stops. */
static bool receive_answer(const struct sentinel_watch *watch, enum reply_type type,
                           const char *command, struct transfer *transfer) {
    const struct reply *reply = connection_receive(watch->connection);
    transfer_demand(transfer, watch->connection, reply, type, command);
    return reply != NULL && reply->type == type;
}

/* ---- finding them ---------------------------------------------------------------------------- */

/* The description of the source, borrowed. NULL: the transfer has stopped. */
static const struct reply *confirm_source(struct old_sentinels *sentinels,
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
    const uint64_t epoch = strtoull(instance_field(master, "config-epoch"), NULL, DECIMAL);
    sentinels->epoch = epoch > sentinels->epoch ? epoch : sentinels->epoch;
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
    (void)snprintf(watch->down_after_ms, sizeof watch->down_after_ms, "%s",
                   instance_field(master, DOWN_AFTER));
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
    if (buf_printf(&sentinels->names, "%s ", name) != RD_OK) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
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
                          "reaches that address, and that both use TLS or neither",
                          watch->address, sentinels->master.text);
        }
        usleep(POLL_US);
    }
}

static void end_trial(const struct sentinel_watch *watch) {
    connection_call(watch->connection, "SENTINEL", "REMOVE", watch->trial_name, NULL);
}

/* Sends the commands of the switch in forms that change nothing. */
static void check_commands(const struct sentinel_watch *watch, struct transfer *transfer) {
    send_texts(watch, (const char *[]){"PUBLISH", HELLO_CHANNEL, "", NULL});
    send_texts(watch, (const char *[]){"SENTINEL", "RESET", TRIAL_PREFIX, NULL});
    receive_answer(watch, REPLY_INTEGER, "PUBLISH", transfer);
    receive_answer(watch, REPLY_INTEGER, "SENTINEL RESET", transfer);
}

/* Together: Redis 6.2 does not log in again on a link that it has made without the password. */
static bool begin_trial(const struct old_sentinels *sentinels, const struct sentinel_watch *watch,
                        struct transfer *transfer) {
    send_texts(watch, (const char *[]){"SENTINEL", "MONITOR", watch->trial_name,
                                       sentinels->master.host, sentinels->master.port, "1", NULL});
    send_login(watch, watch->trial_name, sentinels->login);
    receive_answer(watch, REPLY_STATUS, "SENTINEL MONITOR", transfer);
    receive_answer(watch, REPLY_STATUS, "SENTINEL SET", transfer);
    return transfer_goes_on(transfer);
}

bool old_sentinels_try(struct old_sentinels *sentinels, const struct server_address *master,
                       const struct monitor_login *login, struct transfer *transfer) {
    sentinels->master = *master;
    sentinels->login = login;
    for (const struct sentinel_watch *watch = sentinels->watches;
         watch != NULL && transfer_goes_on(transfer); watch = watch->next) {
        end_trial(watch); /* of an import that was killed */
        if (begin_trial(sentinels, watch, transfer)) {
            await_trial(sentinels, watch, transfer);
        }
        end_trial(watch);
        check_commands(watch, transfer);
    }
    return transfer_goes_on(transfer);
}

bool old_sentinels_calm(struct old_sentinels *sentinels, struct transfer *transfer) {
    char patience[TRANSFER_NUMBER_BYTES];
    transfer_number(patience, OLD_SENTINELS_PATIENCE_MS);
    for (struct sentinel_watch *watch = sentinels->watches;
         watch != NULL && transfer_goes_on(transfer); watch = watch->next) {
        if (strtoll(watch->down_after_ms, NULL, DECIMAL) < OLD_SENTINELS_PATIENCE_MS) {
            watch->is_calmed = true;
            set_down_after(watch, patience, transfer);
        }
    }
    return transfer_goes_on(transfer);
}

/* ---- the switch ------------------------------------------------------------------------------ */

bool old_sentinels_confirm(struct old_sentinels *sentinels, struct transfer *transfer) {
    for (const struct sentinel_watch *watch = sentinels->watches;
         watch != NULL && transfer_goes_on(transfer); watch = watch->next) {
        confirm_source(sentinels, watch, transfer);
        check_commands(watch, transfer);
    }
    return transfer_goes_on(transfer);
}

/* The pattern that matches only `name`. */
static void write_pattern(const char *name, char out[2 * OLD_SENTINELS_TEXT_BYTES]) {
    for (; *name != 0; name++) {
        if (strchr("*?[\\", *name) != NULL) {
            *out++ = '\\';
        }
        *out++ = *name;
    }
    *out = 0;
}

/* In one pipeline, so that no client learns of the replicas in between. SET comes last, because
 * RESET does not rewrite the Sentinel's file. False: it is known to name the source still. */
static bool switch_watch(const struct old_sentinels *sentinels, struct sentinel_watch *watch,
                         struct transfer *attempt) {
    char hello[4 * OLD_SENTINELS_TEXT_BYTES];
    char pattern[2 * OLD_SENTINELS_TEXT_BYTES];
    const uint64_t epoch = sentinels->epoch + 1;
    (void)snprintf(hello, sizeof hello, HELLO_SENDER ",%" PRIu64 ",%s,%s,%s,%" PRIu64, epoch,
                   watch->name, sentinels->master.host, sentinels->master.port, epoch);
    write_pattern(watch->name, pattern);
    send_texts(watch, (const char *[]){"PUBLISH", HELLO_CHANNEL, hello, NULL});
    send_texts(watch, (const char *[]){"SENTINEL", "RESET", pattern, NULL});
    send_login(watch, watch->name, sentinels->login);
    receive_answer(watch, REPLY_INTEGER, "PUBLISH", attempt);
    receive_answer(watch, REPLY_INTEGER, "SENTINEL RESET", attempt);
    watch->has_new_login = receive_answer(watch, REPLY_STATUS, "SENTINEL SET", attempt);
    const struct reply *master = describe(watch, watch->name);
    transfer_demand(attempt, watch->connection, master, REPLY_ARRAY, "SENTINEL MASTER");
    const struct server_address named = instance_address(master);
    if (strcmp(named.text, watch->source.text) != 0) {
        return true;
    }
    transfer_fail(attempt, "the Sentinel %s still names the source", watch->address);
    return false;
}

bool old_sentinels_switch(struct old_sentinels *sentinels, struct transfer *transfer) {
    bool has_moved = false;
    for (struct sentinel_watch *watch = sentinels->watches; watch != NULL; watch = watch->next) {
        struct transfer attempt = {0};
        has_moved |= switch_watch(sentinels, watch, &attempt);
        if (!has_moved) {
            transfer_fail(transfer, "%s", attempt.error);
            return false;
        }
        if (!transfer_goes_on(&attempt)) {
            transfer_say(transfer,
                         "Warning: %s. Send it SENTINEL REMOVE %s, have it monitor %s under that "
                         "name, and give it the auth-user and auth-pass of the others.",
                         attempt.error, watch->name, sentinels->master.text);
            transfer_fail(transfer, "the switch is made, but not every Sentinel names the cluster");
        }
    }
    return true;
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
    if (transfer_is_connected(&attempt, watch->connection) && watch->has_new_login) {
        send_login(watch, watch->name, &(struct monitor_login){0});
        receive_answer(watch, REPLY_STATUS, "SENTINEL SET", &attempt);
    }
    /* Its old login is not known, and that of --from may allow more than it should have. */
    if (watch->has_new_login && connection_has_login(&sentinels->options->from)) {
        transfer_fail(&attempt, "the Sentinel %s needs its auth-user and auth-pass again",
                      watch->address);
    }
    if (transfer_goes_on(&attempt)) {
        await_recovery(watch);
        set_down_after(watch, watch->down_after_ms, &attempt);
    }
    if (!transfer_goes_on(&attempt)) {
        transfer_say(transfer,
                     "Warning: %s. Check that this Sentinel monitors %s, with " DOWN_AFTER " %s.",
                     attempt.error, watch->name, watch->down_after_ms);
    }
}

void old_sentinels_restore(struct old_sentinels *sentinels, struct transfer *transfer) {
    for (struct sentinel_watch *watch = sentinels->watches; watch != NULL; watch = watch->next) {
        if (watch->is_calmed || watch->has_new_login) {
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
    buf_free(&sentinels->names);
    *sentinels = (struct old_sentinels){0};
}
