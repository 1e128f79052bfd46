/* Counters of replies and commands. Rates are sampled by client_list.c. */
#include "server/clients/client_stats.h"

#include <string.h>

#include "exec/table/command_table.h"
#include "server/clients/client_types.h"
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

void client_stats_reset(struct clients *clients) {
    clients->server->counters = (struct server_counters){0};
    memset(clients->command_stats, 0,
           command_total(clients->commands) * sizeof(*clients->command_stats));
    clients->error_count = 0;
    clients->rate_count = 0;
    clients->evicted_count = 0;
    memset(clients->access->denials.totals, 0, sizeof clients->access->denials.totals);
}
