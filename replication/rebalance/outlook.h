/* What a change of members would move, told before anybody decides for it (DYNCLUSTER PLAN).
 *
 * Compared is where places belong now, by the members there are, with where they would belong (preflist.h). What is on its way just now is taken for arrived. Nodes that are to
 * join have no ids yet, on which their places depend: with real ones other partitions move, though about as many.
 */
#ifndef RD_REPLICATION_REBALANCE_OUTLOOK_H
#define RD_REPLICATION_REBALANCE_OUTLOOK_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "replication/values/ring/node_id.h"
#include "replication/values/ring/ring.h"

struct core;
struct members;
struct placement;
struct assignment_rule;

#define OUTLOOK_REASON_BYTES 200 /* of a sentence that says why there is none */

enum outlook_kind {
    OUTLOOK_JOIN,    /* some fresh nodes come */
    OUTLOOK_LEAVE,   /* a member gives its places to the others */
    OUTLOOK_REMOVE,  /* the same, of one that is dead: others have to give what it had */
    OUTLOOK_REPLACE, /* a fresh node takes the places of one that is dead */
    OUTLOOK_REPLICAS /* the members stay, and get other counts of replicas */
};

struct outlook_change {
    enum outlook_kind kind;
    uint16_t member;                    /* who goes, if anybody does */
    const struct assignment_rule *rule; /* REPLICAS: the new one; borrowed */
    uint32_t joining, vnodes;
    uint32_t group; /* that they join, if the cluster has replica groups; 0: new ones of N each */
    char zone[RING_ZONE_BYTES];

    /* By partition, borrowed: the keys of whole databases, which cannot be estimated from other
 * partitions. NULL: there are none. */
    const uint64_t *whole_keys;
};

struct outlook_node {
    struct node_id id;
    bool fresh;             /* it has no id yet */
    uint32_t before, after; /* partitions that it is a home of */
};

#define OUTLOOK_NOBODY UINT16_MAX

struct outlook_move {
    uint16_t from, to; /* in `nodes`; from OUTLOOK_NOBODY: the only home is dead */
    uint32_t partitions;
    uint64_t keys; /* about */
};

/* So many of its replicas a strict database needs online. */
struct outlook_majority {
    uint32_t needed, replicas;
};

struct outlook { /* zeroed: an empty one */
    struct outlook_node
        *nodes; /* owned; the members of now in the order of their ids, then fresh ones */
    size_t node_count;
    struct outlook_move *moves; /* owned */
    size_t move_count;
    uint32_t partitions; /* all that move, each as often as it does */
    uint64_t keys;
    struct outlook_majority before, during, after; /* REPLICAS; `during`: at the worst moment */
    bool is_far; /* REPLICAS: afterwards no region has a majority by itself */
};

/* Tells it of a placement that is known. To be freed with outlook_free, also on error. Errors: RD_ENOMEM; RD_ECONF: nobody would be left, or too many; or `vnodes`. */
enum rd_err outlook_make(const struct core *core, const struct placement *placement,
                         const struct members *members, const struct outlook_change *change,
                         struct outlook *out);

/* Frees all; zeroed again. */
void outlook_free(struct outlook *outlook);

#endif
