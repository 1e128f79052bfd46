/* MEMORY: figures of this node's memory. MEMORY USAGE is about a value: value_objects.c. */
#include "base/buf.h"
#include "server/allocator.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/common/commands.h"
#include "server/server.h"
#include "server/telemetry/telemetry.h"

static double ratio(uint64_t a, uint64_t b) {
    return b == 0 ? 0 : (double)a / (double)b;
}

static void put_int(struct resp_writer *w, const char *name, uint64_t value) {
    resp_write_text(w, name);
    resp_write_int(w, (int64_t)value);
}

static void put_double(struct resp_writer *w, const char *name, double value) {
    resp_write_text(w, name);
    resp_write_double(w, value);
}

/* A ratio and the difference that goes with it. */
static void put_pair(struct resp_writer *w, const char *ratio_name, const char *bytes_name,
                     uint64_t a, uint64_t b) {
    put_double(w, ratio_name, ratio(a, b));
    resp_write_text(w, bytes_name);
    resp_write_int(w, (int64_t)(a - b));
}

/* The names are Redis's. What this server does not have takes no memory: replicas of a primary,
 * a table of keys. Functions and links to peers are not counted apart from the overhead. */
enum call_progress cmd_memory_stats(struct call *call) {
    struct memory_figures m;
    struct resp_writer *w = call_reply(call);
    telemetry_memory(call_server(call)->telemetry, call->clients->memory_bytes, &m);
    uint64_t data = m.used > m.startup ? m.used - m.startup : 0;
    resp_write_map(w, 28);
    put_int(w, "peak.allocated", m.peak);
    put_int(w, "total.allocated", m.used);
    put_int(w, "startup.allocated", m.startup);
    put_int(w, "replication.backlog", 0);
    put_int(w, "clients.slaves", 0);
    put_int(w, "clients.normal", m.clients);
    put_int(w, "cluster.links", 0);
    put_int(w, "aof.buffer", 0);
    put_int(w, "lua.caches", m.scripts);
    put_int(w, "functions.caches", 0);
    resp_write_text(w, "db.0");
    resp_write_map(w, 3);
    put_int(w, "overhead.hashtable.main", 0);
    put_int(w, "overhead.hashtable.expires", 0);
    put_int(w, "overhead.hashtable.slot-to-keys", 0);
    put_int(w, "overhead.total", m.overhead);
    put_int(w, "keys.count", m.keys);
    put_int(w, "keys.bytes-per-key", m.keys == 0 ? 0 : data / m.keys);
    put_int(w, "dataset.bytes", m.dataset);
    put_double(w, "dataset.percentage", 100 * ratio(m.dataset < data ? m.dataset : data, data));
    put_double(w, "peak.percentage", 100 * ratio(m.used, m.peak));
    put_int(w, "allocator.allocated", m.allocated);
    put_int(w, "allocator.active", m.active);
    put_int(w, "allocator.resident", m.mapped);
    put_pair(w, "allocator-fragmentation.ratio", "allocator-fragmentation.bytes", m.active,
             m.allocated);
    put_pair(w, "allocator-rss.ratio", "allocator-rss.bytes", m.mapped, m.active);
    put_pair(w, "rss-overhead.ratio", "rss-overhead.bytes", m.resident, m.mapped);
    put_pair(w, "fragmentation", "fragmentation.bytes", m.resident, m.used);
    return CALL_DONE;
}

enum call_progress cmd_memory_purge(struct call *call) {
    allocator_purge();
    return call_ok(call);
}

enum call_progress cmd_memory_malloc_stats(struct call *call) {
    struct buf text = {0};
    allocator_describe(&text);
    if (buf_len(&text) > 0) {
        resp_write_verbatim(call_reply(call), "txt", buf_data(&text), buf_len(&text));
    } else {
        resp_write_text(call_reply(call), "Stats not supported for the current allocator");
    }
    buf_free(&text);
    return CALL_DONE;
}

#define MEGABYTE ((uint64_t)1024 * 1024)

enum call_progress cmd_memory_doctor(struct call *call) {
    struct memory_figures m;
    struct buf text = {0};
    enum rd_err err = RD_OK;
    telemetry_memory(call_server(call)->telemetry, call->clients->memory_bytes, &m);
    if (m.peak > m.used + m.used / 2 && m.peak > 64 * MEGABYTE) {
        err = buf_printf(&text,
                         "Peak: %llu MB were in use once, %llu MB are now. The system may not have "
                         "got all of it back; MEMORY PURGE gives back what is free.\n",
                         (unsigned long long)(m.peak / MEGABYTE),
                         (unsigned long long)(m.used / MEGABYTE));
    }
    if (err == RD_OK && m.resident > m.used + m.used / 2 && m.resident - m.used > 64 * MEGABYTE) {
        err = buf_printf(
            &text,
            "Fragmentation: the process holds %llu MB for %llu MB in use. It is packed "
            "in the background; if it stays so, restart the node.\n",
            (unsigned long long)(m.resident / MEGABYTE), (unsigned long long)(m.used / MEGABYTE));
    }
    if (err == RD_OK && m.clients > 64 * MEGABYTE) {
        err = buf_printf(&text,
                         "Connections: they hold %llu MB. CLIENT LIST shows which (qbuf, omem): "
                         "they send long pipelines, or do not read their replies.\n",
                         (unsigned long long)(m.clients / MEGABYTE));
    }
    if (err == RD_OK && m.resident > m.system / 10 * 9) {
        err = buf_printf(&text, "The machine: this process alone takes nine tenths of its memory. "
                                "Make cache-size smaller.\n");
    }
    if (err == RD_OK && buf_len(&text) == 0) {
        err = buf_printf(&text, "Nothing is wrong with the memory of this node.\n");
    }
    if (err == RD_OK) {
        resp_write_verbatim(call_reply(call), "txt", buf_data(&text), buf_len(&text));
    } else {
        call_fail(call, err, NULL);
    }
    buf_free(&text);
    return CALL_DONE;
}
