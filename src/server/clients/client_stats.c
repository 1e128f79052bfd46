/* Counters of replies and commands. Rates are sampled by client_list.c. */
#include "server/clients/client_stats.h"

#include <stdio.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "health/spread_text.h"
#include "replication/values/ring/database_name.h"
#include "server/clients/client_types.h"
#include "server/log.h"
#include "server/server.h"

#define REFUSAL_SHOWN_US (UINT64_C(5) * 60 * 1000000)

/* Takes the first word of an error. A script can make that any text, and it becomes part of a name
 * in INFO and of a metric's label: so what would confuse their parsers is replaced. */
static void take_code(const char *text, size_t len, char code[ERROR_CODE_BYTES]) {
    for (size_t used = 0;
         used < len && used < ERROR_CODE_BYTES - 1 && text[used] != ' ' && text[used] != '\r';
         used++) {
        const bool is_safe = text[used] > ' ' && text[used] <= '~' && !strchr(":#", text[used]);
        code[used] = is_safe ? text[used] : '_';
        code[used + 1] = '\0';
    }
}

void client_stats_count_error(struct clients *clients, const char *text, size_t len) {
    clients->server->counters.errors_replied++;
    char code[ERROR_CODE_BYTES] = "ERR";
    take_code(text, len, code);
    for (size_t i = 0; i < clients->error_count; i++) {
        if (strcmp(clients->errors[i].code, code) == 0) {
            clients->errors[i].count++;
            return;
        }
    }
    /* Texts of scripts, which may each be new, must leave room for codes such as NOQUORUM. */
    const bool is_usual = code[strspn(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")] == '\0';
    if (clients->error_count < (is_usual ? ERROR_CODES_MAX : ERROR_CODES_MAX / 2)) {
        struct error_stats *stats = &clients->errors[clients->error_count++];
        memcpy(stats->code, code, sizeof(code));
        stats->count = 1;
    }
}

static bool is_cross_slot(struct resp_slice error) {
    return resp_slice_begins(error, "-CROSSSLOT Keys") ||
           resp_slice_begins(error, "-ERR Script attempted to access a non local key") ||
           resp_slice_begins(error, "-ERR BY option of SORT denied in cluster mode") ||
           resp_slice_begins(error, "-ERR GET option of SORT denied in cluster mode");
}

/* The rule of a key that the call names, or else the only one of its database; or NULL. */
static const struct spread_rule *find_culprit(const struct call *call, uint32_t *rule_count) {
    const struct spread_record *record = call->clients->spread.record;
    const struct spread_rule *last = NULL;
    for (uint32_t i = 0; i < record->count; i++) {
        if (record->rules[i].database == call->database && spread_rule_is_out(&record->rules[i])) {
            last = &record->rules[i];
            ++*rule_count;
        }
    }
    const struct command_keys keys = call->args_gone || last == NULL
                                         ? (struct command_keys){0}
                                         : command_keys(call->row, call->argv, call->argc);
    for (size_t i = 0; i < keys.count; i++) {
        const struct spread_rule *rule =
            spread_rule_of_key(record, call->argv[command_key(&keys, i)]);
        if (spread_rule_is_out(rule)) {
            return rule;
        }
    }
    return *rule_count == 1 ? last : NULL;
}

static void count_spread_refusal(const struct call *call) {
    struct server_counters *counters = &call->clients->server->counters;
    uint32_t rule_count = 0;
    const struct spread_rule *rule = find_culprit(call, &rule_count);
    if (rule_count > 0) {
        counters->spread_refusals++;
        counters->spread_refused_us = call->clients->now_us;
        counters->spread_refused =
            rule != NULL ? *rule : (struct spread_rule){.database = call->database};
    }
}

void client_stats_spread_refused(const struct clients *clients,
                                 char out[CLIENT_STATS_REFUSED_BYTES]) {
    const struct server_counters *counters = &clients->server->counters;
    const struct spread_rule *refused = &counters->spread_refused;
    const struct spread_record *record = clients->spread.record;
    const bool is_named = spread_rule_is_out(refused);
    char prefix[SPREAD_TEXT_PREFIX_BYTES];
    bool is_spread = false;
    out[0] = '\0';
    if (counters->spread_refusals == 0 ||
        clients->now_us >= counters->spread_refused_us + REFUSAL_SHOWN_US) {
        return;
    }
    for (const struct spread_rule *at = record->rules; at < record->rules + record->count; at++) {
        is_spread |=
            at->database == refused->database && spread_rule_is_out(at) &&
            (!is_named || resp_slice_equal(spread_rule_prefix(at), spread_rule_prefix(refused)));
    }
    if (is_spread && is_named) {
        (void)snprintf(out, CLIENT_STATS_REFUSED_BYTES, "the prefix \"%s\" of database %s",
                       spread_text_prefix(refused, prefix), database_name(refused->database).text);
    } else if (is_spread) {
        (void)snprintf(out, CLIENT_STATS_REFUSED_BYTES, "a prefix of database %s",
                       database_name(refused->database).text);
    }
}

void client_stats_note_cross_slot(const struct call *call, struct resp_slice error) {
    struct clients *clients = call->clients;
    if (call->row == NULL || !is_cross_slot(error)) {
        return;
    }
    if (clients->spread.has_rules) {
        count_spread_refusal(call);
    }
    if (clients->has_logged_cross_slot || call->database != 0 || call->client == NULL ||
        database_is_whole(clients->server->config->partitioner, 0)) {
        return;
    }
    clients->has_logged_cross_slot = true;
    log_line(clients->server->log, LOG_WARNING,
             "Refused a command of %s because its keys are in different slots (CROSSSLOT). If that "
             "program is written for one Redis server, connect it to standalone-port, which has a "
             "database 0 of its own. Otherwise give the keys one hash tag. This is logged once",
             call->client->address);
}

void client_stats_reset(struct clients *clients) {
    clients->server->counters = (struct server_counters){0};
    memset(clients->command_stats, 0,
           command_total(clients->commands) * sizeof(*clients->command_stats));
    clients->error_count = 0;
    clients->rate_count = 0;
    clients->evicted_count = 0;
    memset(clients->access->denials.totals, 0, sizeof clients->access->denials.totals);
}
