/* Spikes, in one ring for each kind. */
#include "server/telemetry/spikes.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

static const char *const names[] = {[SPIKE_COMMAND] = "command",
                                    [SPIKE_FAST_COMMAND] = "fast-command",
                                    [SPIKE_COMMIT] = "store-commit"};

void spikes_add(struct spikes *spikes, enum spike_kind kind, uint64_t time_s, uint64_t ms) {
    struct spike_history *history = &spikes->kinds[kind];
    struct spike *last =
        history->count == 0 ? NULL : &history->items[(history->count - 1) % SPIKES_KEPT];
    if (ms > history->longest_ms) {
        history->longest_ms = ms;
    }
    if (last != NULL && last->time_s == time_s) {
        last->ms = ms > last->ms ? ms : last->ms;
        return;
    }
    history->items[history->count++ % SPIKES_KEPT] = (struct spike){time_s, ms};
}

size_t spikes_count(const struct spikes *spikes, enum spike_kind kind) {
    size_t count = spikes->kinds[kind].count;
    return count < SPIKES_KEPT ? count : SPIKES_KEPT;
}

struct spike spikes_at(const struct spikes *spikes, enum spike_kind kind, size_t index) {
    const struct spike_history *history = &spikes->kinds[kind];
    size_t kept = spikes_count(spikes, kind);
    assert(index < kept);
    return history->items[(history->count - kept + index) % SPIKES_KEPT];
}

const char *spikes_name(enum spike_kind kind) {
    return names[kind];
}

enum spike_kind spikes_find(struct resp_slice name) {
    enum spike_kind kind = SPIKE_COMMAND;
    while (kind < SPIKE_KINDS &&
           (strlen(names[kind]) != name.len ||
            strncasecmp(names[kind], (const char *)name.data, name.len) != 0)) {
        kind++;
    }
    return kind;
}

unsigned spikes_reset(struct spikes *spikes, enum spike_kind kind) {
    bool any = spikes->kinds[kind].count > 0;
    memset(&spikes->kinds[kind], 0, sizeof(spikes->kinds[kind]));
    return any;
}
