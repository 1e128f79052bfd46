/* What a follower tells its user about primaries, replicas and Sentinels; see failover_advice.h. */
#include "tools/import/failover_advice.h"

#define STOP_WRITES                                                                                \
    "send CONFIG SET min-replicas-to-write 99 to each replica, and then to the primary"

void failover_advice_give(struct failover_advice *given, const struct failover_watch *watch,
                          struct transfer *transfer, const char *address) {
    if (watch->is_replica && !given->of_primary) {
        given->of_primary = true;
        transfer_say(transfer,
                     "%s is a replica, so stop the writes at its primary. It is safe to switch "
                     "only after the primary's next ping, which can take ten seconds.",
                     address);
    }
    if (watch->has_sentinels && !given->of_sentinels) {
        given->of_sentinels = given->of_replicas = true;
        transfer_say(transfer,
                     "Warning: Sentinel watches %s. Do not use CLIENT PAUSE: Sentinel would fail "
                     "over, and the application would write to a replica. To stop the "
                     "writes, " STOP_WRITES ".",
                     address);
    }
    if (buf_len(&watch->replicas) > 0 && !given->of_replicas) {
        given->of_replicas = true;
        transfer_say(transfer,
                     "Warning: %s has replicas. If one is promoted, its writes do not arrive here. "
                     "To stop the writes on all servers, " STOP_WRITES ".",
                     address);
    }
}

void failover_advice_explain(const struct failover_watch *watch, enum failover_risk risk,
                             char out[FAILOVER_ADVICE_BYTES]) {
    if (risk == FAILOVER_NO_PRIMARY) {
        snprintf(out, FAILOVER_ADVICE_BYTES,
                 "has lost its primary, which may have writes that the cluster lacks. Repair that "
                 "link, or import from the primary");
    } else if (risk == FAILOVER_SENTINELS_BLOCKED) {
        snprintf(out, FAILOVER_ADVICE_BYTES,
                 "holds back the messages of its Sentinels, as in CLIENT PAUSE, so they will fail "
                 "over. End the pause with CLIENT UNPAUSE, and " STOP_WRITES);
    } else if (risk == FAILOVER_PROMOTED) {
        snprintf(out, FAILOVER_ADVICE_BYTES,
                 "is no longer a replica, and its former primary may have writes that the cluster "
                 "lacks. Import from the server that the application writes to. If that is this "
                 "one, let it write for %d more seconds",
                 FAILOVER_SETTLED_MS / 1000);
    } else {
        snprintf(out, FAILOVER_ADVICE_BYTES,
                 "has lost its replica %.200s, which may have been promoted and have writes that "
                 "the cluster lacks. If so, import from there. If it is only down, start it, or "
                 "let the application write for %d more seconds",
                 (const char *)buf_data(&watch->departed), FAILOVER_SETTLED_MS / 1000);
    }
}
