/* /metrics: the counters and gauges of INFO (commands/info_fields.h), and metrics with labels for
 * each command, error, database and member. */
#ifndef RD_SERVER_WEB_METRICS_H
#define RD_SERVER_WEB_METRICS_H

struct visitor;

/* Answers a scrape, if the visitor may run INFO: in OpenMetrics if the request accepts that, else
 * in the text format of Prometheus. The work does not depend on the number of keys. */
void metrics_answer(const struct visitor *visitor);

#endif
