/* Keys of each type, and fields of a hash, with TTLs of a few milliseconds.
 *
 * A worker writes its value and reads it until it has gone. Each read shows either the whole value
 * or nothing, and a field without a TTL stays. When the value goes is not judged: after a crash a
 * node's time may be a second ahead, and a busy machine may hold up any read. */
#include <stdio.h>

#include "redis-tests/lib/proc.h"
#include "redis-tests/lib/show.h"
#include "redis-tests/stress/worker.h"

#define FOR_20_MS(write) "MULTI\n" write "\nPEXPIRE ttl:@ 20\nEXEC"

static const struct variant {
    const char *write, *read;
    const char *whole, *gone; /* patterns for the reply of `read` */
} variants[] = {
    {"HSETEX ttl:fields PX 20 FIELDS 1 @ v", "HMGET ttl:fields stays @", "[\"s\", \"v\"]",
     "[\"s\", nil]"},
    {"MULTI\nHSET ttl:fields @ v\nHPEXPIRE ttl:fields 20 FIELDS 1 @\nEXEC",
     "HMGET ttl:fields stays @", "[\"s\", \"v\"]", "[\"s\", nil]"},
    {"SET ttl:@ abc PX 20", "STRLEN ttl:@", ":3", ":0"},
    {FOR_20_MS("HSET ttl:@ a 1 b 2 c 3"), "HLEN ttl:@", ":3", ":0"},
    {FOR_20_MS("RPUSH ttl:@ a b c\nLTRIM ttl:@ -3 -1"), "LLEN ttl:@", ":3", ":0"},
    {FOR_20_MS("SADD ttl:@ a b c"), "SCARD ttl:@", ":3", ":0"},
    {FOR_20_MS("ZADD ttl:@ 1 a 2 b 3 c"), "ZCARD ttl:@", ":3", ":0"},
    {FOR_20_MS("XADD ttl:@ MAXLEN 1 * f v"), "XLEN ttl:@", ":1", ":0"},
    {FOR_20_MS("JSON.SET ttl:@ $ [1,2,3]"), "JSON.GET ttl:@", "\"[1,2,3]\"", "nil"},
    {FOR_20_MS("PFADD ttl:@ a b c"), "PFCOUNT ttl:@", ":3", ":0"},
};
#define VARIANTS (sizeof variants / sizeof variants[0])

/* A write with an unknown outcome may still arrive, so after any failure the worker takes another
 * name. A new owner whose time is behind may still see the last value, so each variant has its own
 * name, and a write gives the same value if it finds that one. */
static bool step(struct worker *worker, int variant) {
    const struct variant *v = &variants[variant];
    struct connection *connection = &worker->connection;
    char name[64];
    snprintf(name, sizeof name, "%d-%d-%ld", variant, worker->number, worker->failures);
    if (worker_call_on(worker, connection, v->write, name) != OUTCOME_DONE) {
        return false;
    }
    const uint64_t began_ms = proc_now_ms();
    while (worker_call_on(worker, connection, v->read, name) == OUTCOME_DONE) {
        if (show_matches(v->gone, connection->text)) {
            return true;
        }
        const bool is_overdue = proc_now_ms() - began_ms > WAIT_SECONDS * 1000;
        if (!worker_demand(worker, show_matches(v->whole, connection->text) && !is_overdue,
                           "%s got %s for %s%s", v->read, connection->text, name,
                           is_overdue ? ", which never expires" : "")) {
            return false;
        }
        proc_pause_in_wait(began_ms);
    }
    return false;
}

const struct workload expiry_workload = {
    .name = "expiry",
    .workers = 3,
    .variants = VARIANTS,
    .setup = "HSET ttl:fields stays s",
    .step = step,
};
