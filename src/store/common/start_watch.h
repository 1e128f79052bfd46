/* Who waits for a store that takes long to open or to close: an operator, or systemd, which would
 * end it.
 */
#ifndef RD_STORE_COMMON_START_WATCH_H
#define RD_STORE_COMMON_START_WATCH_H

#include <stddef.h>

/* A zeroed one is nobody. */
struct start_watch {
    /* Called every few milliseconds, unless the disk is slow. `what` is at hand, such as "reading
     * the journals"; `share` of it, from 0 to 1, is done. False: leave it as it is; the next start
     * goes on there. */
    bool (*go_on)(void *arg, const char *what, double share);
    void *arg;
};

/* Tells `watch`, which may be NULL, and returns its answer. */
static inline bool start_goes_on(const struct start_watch *watch, const char *what, double share) {
    return watch == NULL || watch->go_on == NULL || watch->go_on(watch->arg, what, share);
}

#endif
