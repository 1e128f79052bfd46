/* Spikes: what took longer than `latency-monitor-threshold`, by kind of event, for LATENCY.
 *
 * Of each kind the last SPIKES_KEPT seconds that had a spike are kept, with the longest of each, as
 * Redis does.
 */
#ifndef RD_SERVER_TELEMETRY_SPIKES_H
#define RD_SERVER_TELEMETRY_SPIKES_H

#include <stddef.h>
#include <stdint.h>

#include "resp/slice.h"

#define SPIKES_KEPT 160

enum spike_kind {
    SPIKE_COMMAND,      /* "command": a command that Redis does not call fast */
    SPIKE_FAST_COMMAND, /* "fast-command" */
    SPIKE_COMMIT,       /* "store-commit": until the disk had what was to be stored */
    SPIKE_KINDS
};

struct spike {
    uint64_t time_s; /* since 1970 */
    uint64_t ms;
};

struct spike_history {
    struct spike items[SPIKES_KEPT]; /* a ring */
    size_t count;                    /* ever */
    uint64_t longest_ms;
};

/* A zeroed struct has none. */
struct spikes {
    struct spike_history kinds[SPIKE_KINDS];
};

/* Notes a spike of `ms` at `time_s`. */
void spikes_add(struct spikes *spikes, enum spike_kind kind, uint64_t time_s, uint64_t ms);

/* How many are kept of a kind, and spike `index` of them, the oldest first (index < the number). */
size_t spikes_count(const struct spikes *spikes, enum spike_kind kind);
struct spike spikes_at(const struct spikes *spikes, enum spike_kind kind, size_t index);

/* The name of a kind. Static storage. */
const char *spikes_name(enum spike_kind kind);

/* The kind of that name, in any case; SPIKE_KINDS: there is none. */
enum spike_kind spikes_find(struct resp_slice name);

/* Forgets a kind. Returns 1 if there was anything to forget, else 0. */
unsigned spikes_reset(struct spikes *spikes, enum spike_kind kind);

#endif
