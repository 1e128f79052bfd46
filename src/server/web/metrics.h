/* /metrics: the counters and gauges of INFO (commands/info/info_fields.h), and metrics with labels
 * for each command, error, database, member and problem. */
#ifndef RD_SERVER_WEB_METRICS_H
#define RD_SERVER_WEB_METRICS_H

#include "base/err.h"

struct scrapes; /* opaque: those that are under way */
struct inquiry;
struct server;
struct visitor;

/* Borrows the server and the inquiry. Error: RD_ENOMEM. Free with scrapes_free. */
enum rd_err scrapes_new(struct server *server, struct inquiry *inquiry, struct scrapes **out);

/* Answers all that are under way with an error, frees and nulls. NULL is fine. */
void scrapes_free(struct scrapes **scrapes);

/* Answers a scrape, if the visitor may run INFO: in OpenMetrics if the request accepts that, else
 * in the text format of Prometheus. The text is written later, a slice in each turn of the event
 * loop, and for one scrape after the other. The work does not depend on the number of keys. */
void scrapes_answer(struct scrapes *scrapes, const struct visitor *visitor);

#endif
