/* Computes the orders of read-modify-writes with what this server has: its commands, its limits,
 * and its engine for scripts. */
#ifndef RD_SERVER_COMPUTE_H
#define RD_SERVER_COMPUTE_H

#include <stdint.h>

#include "base/err.h"
#include "resp/slice.h"

struct command_table;
struct rmw_input;
struct rmw_output;
struct server;

/* As transaction_run (table/transaction.h). */
enum rd_err server_compute(const struct server *server, const struct command_table *commands,
                           const struct rmw_input *in, struct rmw_output *out);

/* The processor time that a script may take, in microseconds. */
uint64_t server_script_limit_us(const struct server *server);

/* redis.log, as script_host has it: `arg` is the server. */
void server_script_log(void *arg, int level, struct resp_slice text);

#endif
