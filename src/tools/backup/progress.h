/* Lines on stderr that show how far a long pass over files is. A short pass prints nothing. */
#ifndef RD_TOOLS_BACKUP_PROGRESS_H
#define RD_TOOLS_BACKUP_PROGRESS_H

#include <stdint.h>

/* Begins zeroed. */
struct progress_lines {
    uint64_t steps, shown_us;
};

/* Counts a step as small as one row. True once in some thousand. */
static inline bool progress_step(struct progress_lines *progress) {
    return progress->steps++ % 4096 == 0;
}

/* Prints a line such as "Checking NAME: 40 %" if the last one is some seconds old. `share`: 0 to
 * 1. */
void progress_show(struct progress_lines *progress, const char *verb, const char *name,
                   double share);

#endif
