/* Taps: places inside a server at which a run can look and interfere. The linker's --wrap puts them
 * around some of the server's functions, so the product has no code for them.
 *
 * A random run uses them only to wake a planted bug, and to have owners refuse runs of writes.
 * Scenarios also hold back frames and the requests of a mover, and keep the rows in memory, where a
 * disk can fail or lose power. */
#ifndef RD_SIM_SERVERS_TAPS_H
#define RD_SIM_SERVERS_TAPS_H

#include "exec/table/spread/mover.h"
#include "replication/core/wire.h"
#include "replication/node/node.h"
#include "sim/store/store_mem.h"

#define TAPS_ALL UINT32_MAX

/* What is known of a server's process, and is kept back from it. Zeroed when that ends, without
 * freeing. */
struct tapped_process {
    struct node *node; /* borrowed, like the next; NULL: it has none yet */
    struct mover *mover;
    struct mover_port port;            /* the server's own */
    uint32_t passing;                  /* so many more requests of the mover reach the node */
    struct delayed *requests;          /* the others, as a list */
    struct delayed *frames, *injected; /* lists of what the node is yet to get */
};

/* Frames that do not reach their node. Zeroed: all do. */
struct frame_filter {
    bool (*matches)(const struct wire_msg *frame);
    bool keeps; /* they come when the filter is off; else they are lost */
};

/* Those of one host. */
struct taps {
    enum planted_bug planted;
    struct store *disk; /* owned: of store_mem.h; NULL: the server has its files */
    struct frame_filter frames;
    bool stops_sweep; /* the sweep gets no keys listed, so only commands move keys */
    uint64_t mover_reads, mover_changes; /* CLIENT_READ and CLIENT_RMW that its movers have made */
    uint64_t large_copies;               /* their requests with the value of a large key */
    uint64_t runs, refused_runs;         /* of writes (write_run.h), that it was to compute */
    bool has_been_sloppy;                /* a fallback replica has counted for one of its replies */
    struct tapped_process process;
};

/* The node gets this request before its next event, and nobody gets the reply. Copies its key, and
 * takes a reference to its value. */
void taps_inject(struct taps *taps, const struct client_request *request);

#endif
