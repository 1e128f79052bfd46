/* Counts what goes over; see progress.h. */
#include "replication/core/progress.h"

#include <assert.h>
#include <stdlib.h>

#define WINDOW_US 5000000

void progress_free(struct progress *progress) {
    free(progress->parts);
    *progress = (struct progress){0};
}

static struct progress_mark mark(const struct progress *progress, uint64_t now_us) {
    return (struct progress_mark){now_us, progress->keys, progress->bytes};
}

void progress_start(struct progress *progress, uint64_t now_us) {
    bool goes_on =
        progress->keys > progress->marks[0].keys && now_us < progress->marks[1].us + 2 * WINDOW_US;
    if (!goes_on)
        progress->marks[0] = progress->marks[1] = mark(progress, now_us);
}

void progress_begin(struct progress *progress, uint32_t partitions, uint16_t partition) {
    assert(partition < partitions);
    if (progress->parts == NULL)
        progress->parts = calloc(partitions, sizeof(*progress->parts));
    if (progress->parts != NULL)
        progress->parts[partition] = (struct progress_part){0};
}

void progress_expect(struct progress *progress, uint16_t partition, uint64_t keys) {
    if (progress->parts == NULL)
        return;
    progress->parts[partition].expected = keys;
    progress->parts[partition].told = true;
}

void progress_add(struct progress *progress, uint16_t partition, uint64_t bytes) {
    if (progress->parts == NULL)
        return;
    progress->parts[partition].keys++;
    progress->parts[partition].bytes += bytes;
    progress->keys++;
    progress->bytes += bytes;
}

void progress_tick(struct progress *progress, uint64_t now_us) {
    if (progress->marks[1].us + WINDOW_US > now_us)
        return;
    progress->marks[0] = progress->marks[1];
    progress->marks[1] = mark(progress, now_us);
}

struct progress_part progress_of(const struct progress *progress, uint16_t partition) {
    return progress->parts == NULL ? (struct progress_part){0} : progress->parts[partition];
}

void progress_rate(const struct progress *progress, uint64_t now_us, uint64_t *keys,
                   uint64_t *bytes) {
    const struct progress_mark *since = &progress->marks[0];
    uint64_t us = now_us > since->us ? now_us - since->us : 1;
    *keys = (progress->keys - since->keys) * 1000000 / us;
    *bytes = (progress->bytes - since->bytes) * 1000000 / us;
}
