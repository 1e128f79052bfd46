/* How far a pass over files is; see progress.h. */
#include "tools/backup/progress.h"

#include <stdio.h>

#include "store/common/timing.h"

#define EVERY_US 5000000

void progress_show(struct progress_lines *progress, const char *verb, const char *name,
                   double share) {
    const uint64_t now_us = timing_now_us();
    if (progress->shown_us == 0) {
        progress->shown_us = now_us;
    } else if (now_us - progress->shown_us >= EVERY_US) {
        progress->shown_us = now_us;
        fprintf(stderr, "%s %s: %.0f %%\n", verb, name, 100 * share);
    }
}
