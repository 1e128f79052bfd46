/* What a follower tells its user about the findings of a failover watch (failover_watch.h). */
#ifndef RD_TOOLS_IMPORT_FAILOVER_ADVICE_H
#define RD_TOOLS_IMPORT_FAILOVER_ADVICE_H

#include "tools/import/failover_watch.h"
#include "tools/transfer/transfer.h"

#define FAILOVER_ADVICE_BYTES 512

/* What has been said. Zeroed: nothing. */
struct failover_advice {
    bool of_primary, of_replicas, of_sentinels;
};

/* Says, once each, how to stop the writes to a source that has a primary, replicas or Sentinels. */
void failover_advice_give(struct failover_advice *given, const struct failover_watch *watch,
                          struct transfer *transfer, const char *address);

/* Writes what a risk above FAILOVER_UNPROVEN means, to stand behind the source's address. */
void failover_advice_explain(const struct failover_watch *watch, enum failover_risk risk,
                             char out[FAILOVER_ADVICE_BYTES]);

#endif
