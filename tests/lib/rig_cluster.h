/* Several rigs (node_rig.h) that are each other's peers: what one sends, the others get.
 *
 * For tests of owners, followers and senders, whose messages are too many to be played by hand.
 * Unlike the simulator it chooses nothing at random, and a test may look into each node, make its
 * allocations fail, and change frames on their way. Node i has the id rig_id(i). */
#ifndef RD_TESTS_RIG_CLUSTER_H
#define RD_TESTS_RIG_CLUSTER_H

#include "tests/lib/node_rig.h"

#define RIG_CLUSTER_NODES 5
#define RIG_CLUSTER_LINKS 64

struct rig_cluster_link {
    uint64_t number; /* at both ends; 0: the entry is free */
    unsigned ends[2];
};

/* Zeroed before its first use. A test may set the fields up to `arg` at any time. */
struct rig_cluster {
    enum rd_err commits_end_with[RIG_CLUSTER_NODES];
    bool is_disk_silent[RIG_CLUSTER_NODES]; /* its commits do not end */
    bool is_cut_off[RIG_CLUSTER_NODES];     /* its links end, and it gets no new ones */
    bool has_liars; /* frames were invented: nodes may disagree, and talk, until time has passed */
    /* Sees each frame before it is delivered; false drops it. May be NULL. */
    bool (*lets_pass)(void *arg, unsigned from, unsigned to, const struct wire_msg *msg);
    void *arg;

    bool has_cold_stores; /* to be set before the start: each row has to be read from the disk */
    unsigned count;
    struct rig nodes[RIG_CLUSTER_NODES]; /* `node` is NULL in one that is down */
    struct rig_cluster_link links[RIG_CLUSTER_LINKS];
    uint64_t links_made, starts;
};

/* Starts `count` nodes of a cluster, and connects them. */
void rig_cluster_start(struct rig_cluster *cluster, const struct node_conf *conf, unsigned count);

/* Frees everything, and zeroes it. */
void rig_cluster_free(struct rig_cluster *cluster);

/* Ends a node as a crash does, and starts it again. */
void rig_cluster_kill(struct rig_cluster *cluster, unsigned node);
void rig_cluster_restart(struct rig_cluster *cluster, unsigned node);

/* One loop iteration of a node: its disk works, and what it has sent arrives. Returns whether there
 * was anything to do. */
bool rig_cluster_iterate(struct rig_cluster *cluster, unsigned node);

/* Iterates until no node has anything to do. No time passes. */
void rig_cluster_settle(struct rig_cluster *cluster);

/* Lets `ms` pass, and settles every few of them. */
void rig_cluster_elapse(struct rig_cluster *cluster, uint64_t ms);

/* Delivers a frame as if `from` had sent it. False: the two have no link. */
bool rig_cluster_say(struct rig_cluster *cluster, unsigned from, unsigned to,
                     const struct wire_msg *msg);

/* The node that is the home replica of `key` with this place, from 0. */
unsigned rig_cluster_home(const struct rig_cluster *cluster, const char *key, unsigned place);

/* ---- commands -------------------------------------------------------------------------------- */

/* What the nodes compute, on each key of a command. The first byte of the order decides:
 *
 *     ?  changes nothing
 *     !  is refused, with RD_EREFUSED
 *     +  adds the order to a set
 *
 * Any other order is appended to the value. The reply is the value that the first key has then. */
enum rd_err rig_compute(void *arg, const struct rmw_input *in, struct rmw_output *out);

/* Submits such an order on `key`, and on `other` unless that is NULL. Further fields come from
 * `request`. Returns the tag. */
uint64_t rig_command(struct rig *rig, struct client_request request, const char *key,
                     const char *other, const char *order);

#endif
