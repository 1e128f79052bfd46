/* What a world is made of and whom it tells: the types that world.h shares with its parts. */
#ifndef RD_SIM_WORLD_WORLD_CONF_H
#define RD_SIM_WORLD_WORLD_CONF_H

#include "sim/world/history.h"
#include "sim/world/parts/clock.h"
#include "sim/world/parts/disk.h"
#include "sim/world/parts/network.h"

#define WORLD_CLUSTER_PORT 17000

/* Kinds of events from here on belong to the user of the world (workload, faults, stories); see
 * world_at. */
#define WORLD_USER_KIND 1000

#define WORLD_MOST_REGIONS 4
#define WORLD_ANY_REGION WORLD_MOST_REGIONS /* in the place of a region's number: no single one */

struct world_conf {
    uint64_t seed;
    uint32_t nodes;
    bool has_spare; /* there is one machine more: see world_spare */
    uint32_t zones; /* above 1: nodes are spread over so many */
    /* So many machines in a row are in each region, with `zones` each, or one for each machine. All
     * 0: the cluster has no regions. */
    uint32_t region_sizes[WORLD_MOST_REGIONS];
    bool founds_without_regions; /* the machines of the first one have `regions no`, and N=3 */
    bool has_default_quorums;    /* nodes choose R and W as without the directives */
    uint32_t group_size;   /* so many nodes in a row have one replica group; 0: none has any */
    struct node_conf node; /* of each; seeds and meta rows are filled in: every node is a seed */
    /* A bit for each of the first 32 machines that differs from that: */
    uint32_t without_leases;  /* it holds no read leases */
    uint32_t of_last_release; /* it speaks only the oldest protocol */
    struct network_conf network;
    struct disk_conf disk;
    uint64_t turn_us;   /* a turn lasts up to this long */
    uint64_t job_us;    /* each run of a background job takes this long */
    uint64_t script_us; /* and that of a script so much longer. Not 0: all scripts are long */
    bool
        memory; /* nodes find half of their rows in memory (store_peek); else all reads take the disk's time */
    bool resident;        /* with `memory`: they find all of their rows there */
    uint32_t check_every; /* node_check after so many steps, its quick part after each; 0: never */
    uint64_t answer_us;   /* a request without an answer for so long is a fault of the node */
};

/* The region of machine `node`, from 0. */
static inline uint32_t world_conf_region(const struct world_conf *conf, uint32_t node) {
    uint32_t region = 0;
    for (; region + 1 < WORLD_MOST_REGIONS && conf->region_sizes[region + 1] > 0 &&
           node >= conf->region_sizes[region];
         region++)
        node -= conf->region_sizes[region];
    return region;
}

enum world_crash {
    CRASH_PROCESS,    /* killed: the system keeps what it was given and says goodbye to the peers */
    CRASH_POWER,      /* some of what was not durable is lost; nobody is told */
    CRASH_POWER_WORST /* all of it */
};

enum world_node_state { NODE_OFF, NODE_RUNNING, NODE_PAUSED };

/* Who is called when something happens; any may be NULL. None may step the world. */
struct world_hooks {
    void *arg;
    void (*on_answer)(void *arg, struct op *op);
    void (*on_event)(void *arg, const struct sim_event *event); /* kinds from WORLD_USER_KIND */
    void (*on_log)(void *arg, uint32_t node, enum log_level level, const char *text);
    void (*on_row)(void *arg, uint32_t node,
                   const struct effect *put); /* each row a node wants stored */
};

/* What a node has been told for its clients (EFF_NOTICE), over all its lives. */
struct world_notices {
    uint64_t changed, all_changed, expired, fields_expired; /* how many notices of each kind */
    uint64_t heard_keys, heard_fields; /* events of expiries that its subscribers have got */
    uint64_t evicted;                  /* how many keys */
    uint64_t classes;                  /* of the last NOTICE_CLASSES */
    struct {
        uint64_t count, number;
        uint16_t member;
        size_t text_bytes;
    } report; /* how many NOTICE_REPORT, and of the last one */
};

#endif
