/* Finds the problems of the whole cluster, for the status page and the metrics.
 *
 * In a *round* this node asks each member that is up for its report: the sections of INFO that
 * `redynamo-tools status` reads. Then it runs the same rules as that tool (health/diagnosis.h).
 * There is one round at a time, and only while somebody waits for one. */
#ifndef RD_SERVER_WEB_INQUIRY_H
#define RD_SERVER_WEB_INQUIRY_H

#include "health/diagnosis.h"
#include "replication/core/notice.h"

#define INQUIRY_PATIENCE_MS 1500 /* a member that takes longer counts as not responding */

struct inquiry; /* opaque */
struct server;

/* `diagnosis` is borrowed during the call. NULL: memory is out, or the node is stopping. */
typedef void inquiry_on_end(void *arg, const struct diagnosis *diagnosis);

/* Borrows `server`. Error: RD_ENOMEM. Free with inquiry_free. */
enum rd_err inquiry_new(struct server *server, struct inquiry **out);

/* Calls back all who wait, with NULL. Frees and nulls. */
void inquiry_free(struct inquiry **inquiry);

/* Begins a round, or joins the one that is under way. `on_end` is called once, and never during
 * this call. False: too many wait already, or memory is out; then it is not called. */
bool inquiry_ask(struct inquiry *inquiry, inquiry_on_end *on_end, void *arg);

/* What the last round has found; without members before the first. Borrowed until the next ends. */
const struct cluster_report *inquiry_last_report(const struct inquiry *inquiry);

/* Takes a NOTICE_REPORT. `inquiry` is NULL on a node without metrics-port,
 * which only answers requests. */
void inquiry_on_notice(struct inquiry *inquiry, struct server *server, const struct notice *notice);

#endif
