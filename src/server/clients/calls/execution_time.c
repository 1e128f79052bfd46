/* Times the computations of an owner. See execution_time.h. */
#include "server/clients/calls/execution_time.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/show.h"
#include "exec/table/transactions/order_name.h"
#include "exec/types/value.h"
#include "server/clients/client_types.h"
#include "server/compute.h"

static bool is_slow(const struct server *server, uint64_t took_us) {
    return took_us >= (uint64_t)server->config->slowlog_log_slower_than_us && /* -1: never */
           server->clients != NULL;
}

/* Frees `argv`. */
static void log_command(struct server *server, struct peer_order computed, struct resp_slice *argv,
                        size_t argc) {
    char label[RMW_LABEL_BYTES + 1] = "";
    if (computed.client_label != NULL)
        show_plainly(label, sizeof label, computed.client_label->bytes, computed.client_label->len);
    char *space = strrchr(label, ' '); /* the path of a Unix socket may have one, but no name */
    if (space != NULL)
        *space = '\0';
    const struct slowlog_fact fact = {.command = "", /* no order has a password */
                                      .argv = argv,
                                      .argc = argc,
                                      .address = label,
                                      .client_name = space != NULL ? space + 1 : "(another-node)",
                                      .wall_us = clock_now().wall_us,
                                      .took_us = computed.took_us};
    slowlog_add(&server->clients->slowlog, &fact, (size_t)server->config->slowlog_max_len);
    free(argv);
}

void execution_time_log(struct server *server, struct peer_order computed) {
    struct resp_slice *argv = NULL;
    size_t argc = 0;
    if (is_slow(server, computed.took_us) && order_name(computed.order, &argv, &argc) == RD_OK)
        log_command(server, computed, argv, argc);
}

/* The writes of a run (write_run.h) share its time. */
static void log_run(struct server *server, struct peer_order run) {
    const struct resp_slice bytes = {run.order->bytes, run.order->len};
    struct resp_slice *argv = NULL;
    size_t argc = 0;
    size_t at = 0;
    uint64_t count = 0;
    if (!is_slow(server, run.took_us) || order_find_commands(run.order, &at, &count) != RD_OK)
        return;
    run.took_us /= most(count, 1);
    while (is_slow(server, run.took_us) && at < bytes.len &&
           value_take_args(bytes, &at, &argv, &argc) == RD_OK)
        log_command(server, run, argv, argc);
}

uint64_t execution_time_of_walk(const struct server *server, struct walk_meter *meter) {
    const struct walk_meter last = *meter;
    *meter = (struct walk_meter){clock_thread_us(), server->executed_us};
    const uint64_t busy_us = last.thread_us != 0 ? meter->thread_us - last.thread_us : 0;
    return busy_us - least(busy_us, meter->executed_us - last.executed_us);
}

enum rd_err execution_time_compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    struct server *server = arg;
    const uint64_t start = execution_time_start(server);
    const enum rd_err err = server_compute(server, in, out);
    out->executed_us = (uint32_t)least(execution_time_stop(server, start), UINT32_MAX);
    const struct peer_order computed = {in->payload, in->client_label, out->executed_us};
    if (in->is_for_peer && err == RD_OK && !out->wants_job)
        (in->is_divisible ? log_run : execution_time_log)(server, computed);
    return err;
}
