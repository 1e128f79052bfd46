/* Telemetry. Memory is looked at each second and whenever somebody asks, so that the peak is known
 * to a second. */
#include "server/telemetry/telemetry.h"

#include <event2/event.h>
#include <stdlib.h>
#include <unistd.h>

#include "replication/node/node.h"
#include "server/allocator.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/store.h"

static uint64_t measure(struct telemetry *telemetry, struct store_stats *store) {
    store_stats(driver_store(telemetry->server->driver), store);
    /* The store maps most of its memory itself. */
    uint64_t used =
        allocator_bytes() + store->memtable_bytes + store->cache_bytes - store->shared_bytes;
    if (used > telemetry->peak_bytes) {
        telemetry->peak_bytes = used;
        telemetry->peak_wall_us = clock_now().wall_us;
    }
    return used;
}

static void on_tick(evutil_socket_t fd, short what, void *arg) {
    struct store_stats store = {0};
    struct telemetry *telemetry = arg;
    (void)fd;
    (void)what;
    (void)measure(telemetry, &store);
    node_count_expiring(driver_node(telemetry->server->driver));
}

enum rd_err telemetry_new(struct server *server, size_t command_count, struct telemetry **out) {
    static const struct timeval second = {1, 0};
    struct telemetry *telemetry = calloc(1, sizeof(*telemetry));
    if (telemetry == NULL) {
        return RD_ENOMEM;
    }
    telemetry->server = server;
    telemetry->command_count = command_count;
    telemetry->commands = calloc(command_count, sizeof(*telemetry->commands));
    telemetry->tick = event_new(server->base, -1, EV_PERSIST, on_tick, telemetry);
    if (telemetry->commands == NULL || telemetry->tick == NULL ||
        event_add(telemetry->tick, &second) != 0) {
        telemetry_free(&telemetry);
        return RD_ENOMEM;
    }
    *out = telemetry;
    return RD_OK;
}

static void forget_commands(struct telemetry *telemetry) {
    for (size_t i = 0; telemetry->commands != NULL && i < telemetry->command_count; i++) {
        free(telemetry->commands[i]);
        telemetry->commands[i] = NULL;
    }
}

void telemetry_free(struct telemetry **telemetry) {
    if (*telemetry == NULL) {
        return;
    }
    if ((*telemetry)->tick != NULL) {
        event_free((*telemetry)->tick);
    }
    forget_commands(*telemetry);
    free((*telemetry)->commands);
    free(*telemetry);
    *telemetry = NULL;
}

void telemetry_ready(struct telemetry *telemetry) {
    struct store_stats store = {0};
    telemetry->startup_bytes = measure(telemetry, &store);
}

void telemetry_command(struct telemetry *telemetry, size_t ordinal, bool fast, uint64_t us) {
    struct histogram **histogram = &telemetry->commands[ordinal];
    if (*histogram == NULL) {
        *histogram = calloc(1, sizeof(**histogram)); /* without memory it is not counted */
    }
    if (*histogram != NULL) {
        histogram_add(*histogram, us);
    }
    telemetry_spike(telemetry, fast ? SPIKE_FAST_COMMAND : SPIKE_COMMAND, us);
}

void telemetry_spike(struct telemetry *telemetry, enum spike_kind kind, uint64_t us) {
    int64_t threshold_ms = telemetry->server->config->latency_monitor_threshold_ms;
    if (threshold_ms > 0 && us >= (uint64_t)threshold_ms * 1000) {
        spikes_add(&telemetry->spikes, kind, clock_now().wall_us / 1000000, us / 1000);
    }
}

void telemetry_reset(struct telemetry *telemetry) {
    forget_commands(telemetry);
}

void telemetry_memory(struct telemetry *telemetry, uint64_t client_bytes,
                      struct memory_figures *out) {
    struct store_stats store = {0};
    struct allocator_figures allocator;
    uint64_t used = measure(telemetry, &store);
    uint64_t dataset = store.cache_bytes + store.memtable_bytes;
    dataset = dataset < used ? dataset : used;
    allocator_look(&allocator);
    *out = (struct memory_figures){
        .used = used,
        .startup = telemetry->startup_bytes,
        .peak = telemetry->peak_bytes,
        .resident = allocator_resident_bytes(),
        .system = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE),
        .dataset = dataset,
        .overhead = used - dataset,
        .clients = client_bytes,
        .allocated = allocator.allocated,
        .active = allocator.active,
        .mapped = allocator.resident,
        .keys = store.live_keys,
        .lua = script_engine_bytes(telemetry->server->scripts),
        .scripts = telemetry->server->script_cache.bytes,
        .script_count = script_cache_count(&telemetry->server->script_cache),
    };
}
