/* Stops a transfer if its destination evicts keys. Every write has succeeded then, so only the
 * counters of the members tell. Each counts the evictions that it began, so all are asked, at the
 * addresses that they announce; but only while one of them has a limit and a policy that evicts. */
#ifndef RD_TOOLS_TRANSFER_EVICTION_WATCH_H
#define RD_TOOLS_TRANSFER_EVICTION_WATCH_H

#include "replication/values/ring/database_set.h"
#include "tools/transfer/sender.h"

/* Begins zeroed, but for the first four fields; the pointers are borrowed. */
struct eviction_watch {
    struct sender *sender; /* its transfer is the one that is stopped */
    const struct connection_options *to;
    /* Those that the transfer fills, as the sender's port numbers them; NULL: any. Evictions at a
     * member do not count while none of these has such a limit there. */
    const struct database_set *databases;
    bool only_lists; /* evictions are listed as something left out, and the transfer goes on */
    /* The rest is private. */
    struct buf counts; /* of each member, when the watch began */
    uint64_t due_ms;   /* monotonic time of the next poll */
    bool is_beginning, has_listed, has_warned_of_policy, has_warned_of_silence;
};

/* Before the first write: warns if a member may evict. Earlier evictions do not count. May be
 * called again, when the destination has been emptied. */
void eviction_watch_begin(struct eviction_watch *watch);

/* Between writes, as often as is convenient: asks the members now and then. */
void eviction_watch_poll(struct eviction_watch *watch);

/* After the last write: flushes the sender, and asks the members. False: the transfer has stopped,
 * for instance because one of them has evicted keys, or is about to. */
bool eviction_watch_confirm(struct eviction_watch *watch);

/* Frees what it owns. */
void eviction_watch_free(struct eviction_watch *watch);

#endif
