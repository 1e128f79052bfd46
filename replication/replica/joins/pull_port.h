/* How a replica has a collection pulled (pulls.h), of which it knows no more than this. */
#ifndef RD_REPLICATION_REPLICA_JOINS_PULL_PORT_H
#define RD_REPLICATION_REPLICA_JOINS_PULL_PORT_H

#include <stddef.h>
#include <stdint.h>

#include "replication/core/store_port.h"

struct replica_entry;

/* Whom a pull asks, and for what. */
struct pull_source {
    uint16_t member;    /* may be this node, for its hint */
    bool is_hint;       /* what that member keeps for others, and not its own copy */
    bool wants_all;     /* also the leaves that the clock says are equal */
    bool is_background; /* nobody waits, so it heeds handoff-rate */
};

struct pull_port {
    /* Lists the other home replicas that can be asked for what `sender` has sent of a row, and
     * returns how many there are. What a near one has sent never waits for a far one. */
    size_t (*list_homes)(const struct pull_port *port, struct row_name row, uint16_t sender,
                         uint16_t *out);
    /* Begins a pull into a loaded entry of the node's own copies. It ends with replica_on_pulled,
     * in a later step. False: it could not begin. */
    bool (*begin)(struct pull_port *port, struct replica_entry *entry,
                  const struct pull_source *source);
    /* What `sender` has sent has come to wait for the pull into that entry. If it is near, a pull
     * from another region ends at once. */
    void (*hurry)(struct pull_port *port, const struct replica_entry *entry, uint16_t sender);
};

#endif
