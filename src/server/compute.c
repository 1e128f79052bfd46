/* The computation of read-modify-writes, with this server's limits. */
#include "server/compute.h"

#include "server/log.h"
#include "server/server.h"
#include "server/table/transaction.h"

#define SHOWN_BYTES 1024
#define MOST_SCRIPT_MS 60000

uint64_t server_script_limit_us(const struct server *server) {
    int64_t ms = server->config->busy_reply_threshold_ms;
    ms = ms < MOST_SCRIPT_MS ? ms : MOST_SCRIPT_MS;
    ms = ms > server->config->script_time_limit_ms ? ms : server->config->script_time_limit_ms;
    return (uint64_t)ms * 1000;
}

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
        .most_script_us = server_script_limit_us(server),
        .log = server_script_log,
        .log_arg = (void *)server,
    };
    return transaction_run(&tools, in, out);
}
