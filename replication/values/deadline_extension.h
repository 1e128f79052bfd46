/* Extends deadlines while large values are on their way.
 *
 * request-timeout is for requests that cost next to nothing. A value of 10 MB has to be moved by
 * links, disks and processors, and what comes behind it waits. So every large piece that a node
 * takes in, sends or stores is added here, and passes at EXTENSION_BYTES_PER_S, which any network
 * and disk that is fit for large values manages. Until all has passed nobody's time is over: a
 * deadline counts from the moment at which the way is free. Usually the pieces pass much faster,
 * and then the extension is shortened (owner/work_left.h). It is at most EXTENSION_MOST_US.
 *
 * A steady stream above that rate would extend deadlines more and more, and so delay a failover,
 * although its pieces passed long ago. So pieces of a *stream* do not add up, unless they are very
 * large: each counts from its own moment. A stream is whatever shows its progress piece by piece,
 * as the frames of a log and the rows of a store do.
 *
 * Where a link is slower than that, or nobody knew that a value is on its way (who reads knows its
 * size when it is there), the driver says that a large frame moves (EV_MOVES).
 *
 * Values only. A node has one for itself and one for each of its peers (failure.h). Small frames
 * and rows count for nothing, and cost one comparison. */
#ifndef RD_REPLICATION_VALUES_DEADLINE_EXTENSION_H
#define RD_REPLICATION_VALUES_DEADLINE_EXTENSION_H

#include <stdint.h>

#define EXTENSION_LEAST_BYTES (64u * 1024)
#define EXTENSION_STREAM_BYTES (2u << 20) /* larger pieces add up; a batch of commands is smaller */
#define EXTENSION_BYTES_PER_S (UINT64_C(10) * 1024 * 1024)
#define EXTENSION_MOST_US (UINT64_C(30) * 1000000)

/* A row is copied within one machine so many times while it would be sent or stored once. */
#define EXTENSION_COPIES 16

struct deadline_extension {
    uint64_t until_us; /* monotonic: by then all that was added should have passed; 0: nothing */
};

/* Adds `bytes` that are on their way from `now_us` on, behind those that are already. */
static inline void extension_add(struct deadline_extension *extension, uint64_t now_us,
                                 uint64_t bytes) {
    if (bytes < EXTENSION_LEAST_BYTES)
        return;
    uint64_t from_us = extension->until_us > now_us ? extension->until_us : now_us;
    uint64_t until_us = from_us + bytes * 1000000 / EXTENSION_BYTES_PER_S;
    extension->until_us =
        until_us < now_us + EXTENSION_MOST_US ? until_us : now_us + EXTENSION_MOST_US;
}

/* Work that is known by its time, not its bytes, takes `for_us` from `now_us` on. Saying so again
 * does not add up. */
static inline void extension_allow(struct deadline_extension *extension, uint64_t now_us,
                                   uint64_t for_us) {
    uint64_t until_us = now_us + (for_us < EXTENSION_MOST_US ? for_us : EXTENSION_MOST_US);
    extension->until_us = extension->until_us > until_us ? extension->until_us : until_us;
}

/* As extension_add, of a piece of a stream. */
static inline void extension_stream(struct deadline_extension *extension, uint64_t now_us,
                                    uint64_t bytes) {
    if (bytes < EXTENSION_LEAST_BYTES)
        return;
    if (bytes > EXTENSION_STREAM_BYTES)
        extension_add(extension, now_us, bytes);
    else
        extension_allow(extension, now_us, bytes * 1000000 / EXTENSION_BYTES_PER_S);
}

/* Some of it has just moved, however slowly: whoever waits has patience from now on, as if he had
 * asked anew. */
static inline void extension_restart(struct deadline_extension *extension, uint64_t now_us) {
    extension_allow(extension, now_us, 0);
}

/* All that was added is known to have passed by `end_us`. */
static inline void extension_shorten(struct deadline_extension *extension, uint64_t end_us) {
    extension->until_us = extension->until_us < end_us ? extension->until_us : end_us;
}

/* How much longer what was asked at `since_us` may take: from then until all has passed. */
static inline uint64_t extension_delay_us(const struct deadline_extension *extension,
                                          uint64_t since_us) {
    uint64_t delay_us = extension->until_us > since_us ? extension->until_us - since_us : 0;
    return delay_us < EXTENSION_MOST_US ? delay_us : EXTENSION_MOST_US;
}

#endif
