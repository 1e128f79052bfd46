/* The computation of read-modify-writes, with this server's limits. */
#include "server/compute.h"

#include "server/log.h"
#include "server/server.h"
#include "server/table/transaction.h"

#define SHOWN_BYTES 1024

/* The levels are those of the configuration. */
void server_script_log(void *arg, int level, struct resp_slice text) {
    static const enum log_level levels[] = {LOG_DEBUG, LOG_VERBOSE, LOG_NOTICE, LOG_WARNING};
    const struct server *server = arg;
    int len = (int)(text.len < SHOWN_BYTES ? text.len : SHOWN_BYTES);
    log_line(server->log, levels[level], "A script says: %.*s", len, (const char *)text.data);
}

enum rd_err server_compute(const struct server *server, const struct command_table *commands,
                           const struct rmw_input *in, struct rmw_output *out) {
    const struct transaction_tools tools = {
        .commands = commands,
        .max_bytes = server->config->proto_max_bulk_bytes,
        .engine = server->scripts,
        .partitioner = (enum partitioner)server->config->partitioner,
        .most_script_us = (uint64_t)server->config->script_time_limit_ms * 1000,
        .log = server_script_log,
        .log_arg = (void *)server,
    };
    return transaction_run(&tools, in, out);
}
