/* The text formats of metrics: OpenMetrics 1.0, and the older one of Prometheus (0.0.4), which
 * promtool and many agents read. They differ in how counters are declared, and in the last line.
 *
 * A family is declared, then come its samples, each with the labels that were set last. The first
 * error is remembered, and exposition_end returns it.
 */
#ifndef RD_SERVER_WEB_EXPOSITION_H
#define RD_SERVER_WEB_EXPOSITION_H

#include "base/buf.h"
#include "replication/core/pacing/latency.h"

enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_INFO, METRIC_HISTOGRAM };

/* Begins zeroed, but for the first two members. */
struct exposition {
    struct buf *out; /* borrowed */
    bool open_metrics;
    const char *name; /* of the family; borrowed */
    enum metric_type type;
    struct buf labels; /* owned */
    enum rd_err err;
};

/* Declares a family. `name` lacks "_total" and "_info", and is borrowed until the next family.
 * `help` has no quote, backslash or line break. */
void exposition_family(struct exposition *text, const char *name, enum metric_type type,
                       const char *help);

/* Adds a label to the next sample or histogram. The value may have any bytes. */
void exposition_label(struct exposition *text, const char *name, const char *value);

/* Writes one sample, or all samples of one histogram, and forgets the labels. */
void exposition_sample(struct exposition *text, double value);
void exposition_histogram(struct exposition *text, const struct latency_counts *times);

/* Ends the text, and frees what `text` owns. Error: RD_ENOMEM. */
enum rd_err exposition_end(struct exposition *text);

#endif
