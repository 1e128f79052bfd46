/* Counters of replies and commands. Rates are sampled by client_list.c. */
#include "server/clients/client_stats.h"

#include <string.h>

#include "exec/table/command_table.h"
#include "server/clients/client_types.h"
#include "server/log.h"
#include "server/server.h"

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

void client_stats_log_cross_slot(const struct call *call, struct resp_slice error) {
    struct clients *clients = call->clients;
    if (clients->has_logged_cross_slot || call->database != 0 || call->client == NULL ||
        clients->server->config->partitioner == PARTITIONER_DATABASE ||
        !(resp_slice_begins(error, "-CROSSSLOT ") ||
          resp_slice_begins(error, "-ERR Script attempted to access a non local key"))) {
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
