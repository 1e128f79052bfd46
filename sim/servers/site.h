/* A site: whole servers on a simulated kernel, and what their clients have in common.
 *
 * Node N runs on host N. Each run has a process of its own, which ends at the first failure. */
#ifndef RD_SIM_SERVERS_SITE_H
#define RD_SIM_SERVERS_SITE_H

#include "sim/checks/facts.h"
#include "sim/servers/kernel/fibers.h"
#include "sim/servers/site_plan.h"
#include "sim/servers/taps.h"
#include "sim/world/history.h"

enum {
    SITE_MOST_NODES = 7,
    SITE_NEAR_HOST = 0, /* of clients that always reach all nodes */
    SITE_FAR_HOST = 9,  /* of clients that may be cut off from one */
    SITE_PORT = 6379,
    SITE_STANDALONE_PORT = 6380,
    SITE_STANDALONE_DATABASE = 8193, /* what `port` calls database 0 of that */
    SITE_VERDICT_BYTES = 800
};

/* A client that gives up sooner may hang up on a write that is on its way, and will run. */
#define SITE_LEAST_PATIENCE_US (500 * MS)

/* X(name, text): what a run counts beside its faults. */
#define SITE_EVENTS(X)                                                                             \
    X(REPLY, "replies")                                                                            \
    X(SERIAL, "replies that stand in a serial order")                                              \
    X(FRESH, "reads that are fresh")                                                               \
    X(UNKNOWN, "writes of unknown outcome")                                                        \
    X(ERROR, "errors for lack of a quorum")                                                        \
    X(HANG_UP, "hang-ups after a wait")                                                            \
    X(CLOSED, "connections that a node has closed or refused")                                     \
    X(PIPELINE, "pipelines")                                                                       \
    X(RUN, "runs of writes")                                                                       \
    X(REFUSED_RUN, "runs that an owner has refused")                                               \
    X(TRANSACTION, "transactions")                                                                 \
    X(SCRIPT, "scripts")                                                                           \
    X(BLOCKED, "blocking pops")                                                                    \
    X(FLUSH, "flushes")                                                                            \
    X(SPREAD_FLUSH, "flushes of spread keys beside a writer")                                      \
    X(STRICT_FLUSH, "flushes of a strict database beside a writer")                                \
    X(REGIONAL_FLUSH, "flushes with regions beside a writer")                                      \
    X(DBSIZE, "counts of keys")                                                                    \
    X(NOT_READING, "clients that stop reading")                                                    \
    X(HALF_COMMAND, "halves of commands")                                                          \
    X(MESSAGE, "messages to subscribers")                                                          \
    X(NEW_MASTER, "new masters that Sentinel clients have heard of")                               \
    X(SPREAD, "prefixes that were spread or brought back")

#define SITE_EVENTS_ENUM(name, text) SITE_EVENT_##name,
enum site_event { SITE_EVENTS(SITE_EVENTS_ENUM) SITE_EVENT_COUNT };
#undef SITE_EVENTS_ENUM

struct site;

/* A story that takes the place of a seed's plan. The seed still draws all times. */
struct site_scenario {
    const char *name, *promise;
    void (*tell)(struct site *site); /* for a fiber; no node has been started */
};

/* What is to be run. */
struct site_order {
    uint64_t seed;
    const struct site_scenario *scenario; /* borrowed; NULL: the seed's plan */
    enum planted_bug planted;
    bool traces;
    int (*server_main)(int argc, char **argv);
};

/* A plain value, in memory that outlives the run's process. */
struct site_result {
    char verdict[SITE_VERDICT_BYTES]; /* why it has failed; or empty */
    uint64_t hash, simulated_us;
    uint64_t events[SITE_EVENT_COUNT], faults[SITE_FAULT_COUNT];
};

struct site_node {
    struct site *site;
    struct fiber *process; /* NULL: it is off */
    bool is_stopping;
    struct taps taps;
    uint64_t isolated_until_us; /* UINT64_MAX while it is cut off; 0: it never was */
};

struct site {
    struct kernel kernel;
    struct site_order order;
    struct site_plan plan;
    struct site_result *result; /* borrowed */
    int dir_fd;                 /* the folder of the nodes' folders */
    struct site_node nodes[SITE_MOST_NODES + 1];
    int node_count;       /* that have ever been started */
    const char *settings; /* borrowed: further arguments of the servers; or NULL */
    unsigned disk_count;
    bool has_killed; /* so memory has leaked */

    struct history history;    /* of the clients' commands */
    struct commands *commands; /* borrowed: for the model */
    struct facts facts;
    uint64_t connection_count;
    int favourite; /* the node to which a load balancer moves most clients; 0: none */
    int master;    /* as the last +switch-master has said; 0: none has come */
    /* If this is at least SITE_LEAST_PATIENCE_US ahead, clients that begin to wait may give up
     * just then. */
    uint64_t despair_us;
    uint64_t fault_us; /* when the next fault begins, if that is known; else the last one */
    bool clients_end, is_over;
};

/* Counts an event. */
static inline void site_count(const struct site *site, enum site_event event) {
    site->result->events[event]++;
}

/* Ends the run with this verdict. */
[[noreturn, gnu::format(printf, 2, 3)]] void site_fail(const struct site *site, const char *format,
                                                       ...);

/* The same with what a checker has written, unless that is empty. */
void site_fail_if_violated(const struct site *site, const struct buf *violation);

/* A random one of the nodes that have ever been started; not `other`, unless that is 0. */
int site_draw_node(struct site *site, int other);

/* Starts the server of a node that is off, with the files that it had. */
void site_start(struct site *site, int node);

/* Gives a node that is off an empty disk. */
void site_wipe(struct site *site, int node);

/* Ends a server as SIGKILL does. */
void site_kill(struct site *site, int node);

/* Sends it SIGTERM, and waits until it has ended. */
void site_stop(struct site *site, int node);

/* Drops the packets between a node and all other nodes, or lets them pass again. */
void site_isolate(struct site *site, int node, bool is_cut);

/* True once a fallback replica has counted for a reply. From then on the sharded database may show
 * old values. */
bool site_has_been_sloppy(const struct site *site);

#endif
