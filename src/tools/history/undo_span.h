/* The cuts of a history (cut.h) that enclose a span of time. */
#ifndef RD_TOOLS_HISTORY_UNDO_SPAN_H
#define RD_TOOLS_HISTORY_UNDO_SPAN_H

#include "tools/history/history_find.h"

#define UNDO_SPAN_CUTS 4

/* One end of a span, between two cuts. If it is the time of a cut, both are that one. */
struct span_end {
    uint64_t time_ms;
    size_t before; /* the index of the last cut that has no write which began after that time */
    size_t after;  /* and of the first that has each one which was acknowledged by then */
};

/* Begins zeroed but for the times. `until` may be HISTORY_LATEST. */
struct undo_span {
    struct span_end since, until;
    struct found_cut cuts[UNDO_SPAN_CUTS]; /* complete ones, the oldest first */
    size_t count;
};

/* Finds the cuts, and replaces HISTORY_LATEST by its time. Waits some seconds if the last one is
 * about to be written. Errors, with a sentence in `reason`: RD_ENOTFOUND (the span is empty, has a
 * gap, or reaches beyond the history), and as history_find. */
enum rd_err undo_span_find(struct undo_span *span, const char *folder,
                           char reason[STORE_REASON_BYTES]);

/* Frees its cuts. */
void undo_span_free(struct undo_span *span);

#endif
