/* Vitals. Memory is looked at each second and whenever somebody asks, so that the peak is known to
 * a second. */
#include "server/vitals.h"

#include <event2/event.h>
#include <stdlib.h>
#include <unistd.h>

#include "replication/node.h"
#include "server/allocator.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/store.h"

static uint64_t measure(struct vitals *vitals, struct store_stats *store) {
    store_stats(driver_store(vitals->server->driver), store);
    /* Memtables map their own memory, except for shared values. */
    uint64_t used = allocator_bytes() + store->memtable_bytes - store->shared_bytes;
    if (used > vitals->peak_bytes) {
        vitals->peak_bytes = used;
        vitals->peak_wall_us = clock_now().wall_us;
    }
    return used;
}

static void on_tick(evutil_socket_t fd, short what, void *arg) {
    struct store_stats store = {0};
    struct vitals *vitals = arg;
    (void)fd;
    (void)what;
    (void)measure(vitals, &store);
    node_count_expiring(driver_node(vitals->server->driver));
}

enum rd_err vitals_new(struct server *server, size_t command_count, struct vitals **out) {
    static const struct timeval second = {1, 0};
    struct vitals *vitals = calloc(1, sizeof(*vitals));
    if (vitals == NULL) {
        return RD_ENOMEM;
    }
    vitals->server = server;
    vitals->command_count = command_count;
    vitals->commands = calloc(command_count, sizeof(*vitals->commands));
    vitals->tick = event_new(server->base, -1, EV_PERSIST, on_tick, vitals);
    if (vitals->commands == NULL || vitals->tick == NULL || event_add(vitals->tick, &second) != 0) {
        vitals_free(&vitals);
        return RD_ENOMEM;
    }
    *out = vitals;
    return RD_OK;
}

static void forget_commands(struct vitals *vitals) {
    for (size_t i = 0; vitals->commands != NULL && i < vitals->command_count; i++) {
        free(vitals->commands[i]);
        vitals->commands[i] = NULL;
    }
}

void vitals_free(struct vitals **vitals) {
    if (*vitals == NULL) {
        return;
    }
    if ((*vitals)->tick != NULL) {
        event_free((*vitals)->tick);
    }
    forget_commands(*vitals);
    free((*vitals)->commands);
    free(*vitals);
    *vitals = NULL;
}

void vitals_ready(struct vitals *vitals) {
    struct store_stats store = {0};
    vitals->startup_bytes = measure(vitals, &store);
}

void vitals_command(struct vitals *vitals, size_t ordinal, bool fast, uint64_t us) {
    struct histogram **histogram = &vitals->commands[ordinal];
    if (*histogram == NULL) {
        *histogram = calloc(1, sizeof(**histogram)); /* without memory it is not counted */
    }
    if (*histogram != NULL) {
        histogram_add(*histogram, us);
    }
    vitals_spike(vitals, fast ? SPIKE_FAST_COMMAND : SPIKE_COMMAND, us);
}

void vitals_spike(struct vitals *vitals, enum spike_kind kind, uint64_t us) {
    int64_t threshold_ms = vitals->server->config->latency_monitor_threshold_ms;
    if (threshold_ms > 0 && us >= (uint64_t)threshold_ms * 1000) {
        spikes_add(&vitals->spikes, kind, clock_now().wall_us / 1000000, us / 1000);
    }
}

void vitals_reset(struct vitals *vitals) {
    forget_commands(vitals);
}

void vitals_memory(struct vitals *vitals, uint64_t client_bytes, struct memory_figures *out) {
    struct store_stats store = {0};
    struct allocator_figures allocator;
    uint64_t used = measure(vitals, &store);
    uint64_t dataset = store.cache_bytes + store.memtable_bytes;
    dataset = dataset < used ? dataset : used;
    allocator_look(&allocator);
    *out = (struct memory_figures){
        .used = used,
        .startup = vitals->startup_bytes,
        .peak = vitals->peak_bytes,
        .resident = allocator_resident_bytes(),
        .system = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE),
        .dataset = dataset,
        .overhead = used - dataset,
        .clients = client_bytes,
        .allocated = allocator.allocated,
        .active = allocator.active,
        .mapped = allocator.resident,
        .keys = store.live_keys,
        .lua = script_engine_bytes(vitals->server->scripts),
        .scripts = vitals->server->shelf.bytes,
        .script_count = shelf_count(&vitals->server->shelf),
    };
}
