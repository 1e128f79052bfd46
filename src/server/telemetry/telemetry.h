/* Telemetry: what a server measures of itself over time, for INFO, LATENCY and MEMORY. */
#ifndef RD_SERVER_TELEMETRY_TELEMETRY_H
#define RD_SERVER_TELEMETRY_TELEMETRY_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "server/telemetry/histogram.h"
#include "server/telemetry/spikes.h"

struct event;
struct server;

struct telemetry {
    struct server *server;  /* borrowed */
    struct event *tick;     /* owned: each second */
    uint64_t startup_bytes; /* in use when the server was ready */
    uint64_t peak_bytes, peak_wall_us;
    struct histogram **commands; /* owned, by ordinal; NULL: never called */
    size_t command_count;
    struct spikes spikes;
};

/* Memory, in bytes. */
struct memory_figures {
    uint64_t used;             /* by the allocator, and by the store beside it */
    uint64_t startup;          /* of that, when the server was ready */
    uint64_t peak;             /* the most there ever was */
    uint64_t resident, system; /* of the process; of the machine */
    uint64_t
        /* rows in memory, with all that they need: the cache, and what waits for a merge */
        dataset;
    uint64_t overhead; /* all else that is in use */
    uint64_t clients;  /* of the overhead: connections and what they have sent or are to get */
    uint64_t allocated, active,
        mapped;    /* the allocator's own figures: given out, in pages in use, resident */
    uint64_t keys; /* that this node has */
    uint64_t lua, scripts, script_count; /* of the overhead: scripts that run; their texts */
};

/* Makes telemetry that measures from now on. `command_count`: how many commands the table has.
 * `server` is borrowed. Error: RD_ENOMEM. Free with telemetry_free. */
enum rd_err telemetry_new(struct server *server, size_t command_count, struct telemetry **out);

/* Stops, frees and nulls. */
void telemetry_free(struct telemetry **telemetry);

/* The server is ready: what is in use now is what it needs without any data. */
void telemetry_ready(struct telemetry *telemetry);

/* Notes that a command took so long; `fast`: it is one of those that Redis calls so. */
void telemetry_command(struct telemetry *telemetry, size_t ordinal, bool fast, uint64_t us);

/* Notes something that took so long, if that is a spike. */
void telemetry_spike(struct telemetry *telemetry, enum spike_kind kind, uint64_t us);

/* Forgets how long commands took (CONFIG RESETSTAT). */
void telemetry_reset(struct telemetry *telemetry);

/* Measures memory. `client_bytes`: what all connections have of it. */
void telemetry_memory(struct telemetry *telemetry, uint64_t client_bytes,
                      struct memory_figures *out);

#endif
