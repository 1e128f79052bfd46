/* The plan of a fuzz run: everything that is derived from its seed before it begins.
 *
 * Swarm style: per seed some kinds of faults and of requests are off and others wild, so that a
 * thousand seeds differ more than a thousand runs of one average. A plan can be printed; the seed
 * alone gives it back. */
#ifndef RD_SIM_WORKLOAD_PLAN_H
#define RD_SIM_WORKLOAD_PLAN_H

#include "base/prng.h"
#include "sim/world/world_conf.h"

#define PLAN_BRIEF_STALL_US 6000 /* of a link: no node may take that for a fault */

/* What clients do; weights, relative to each other. X(name, text) */
#define PLAN_REQUESTS(X)                                                                           \
    X(GET, "plain read")                                                                           \
    X(GET_MIXED, "read with an R of its own")                                                      \
    X(GET_MONOTONIC, "monotonic read")                                                             \
    X(SET, "plain write")                                                                          \
    X(DEL, "plain deletion")                                                                       \
    X(DEL_SET, "deletion, and at once a write")                                                    \
    X(PUT_FRESH, "write with the context of a read just made")                                     \
    X(PUT_STALE, "write with an old context")                                                      \
    X(PUT_BLIND, "write with no context, beside what is there")                                    \
    X(REMOVE_FRESH, "deletion with the context of a read just made")                               \
    X(REMOVE_STALE, "deletion with an old context")                                                \
    X(SET_EXPIRING, "write that expires soon")                                                     \
    X(SET_EMPTY, "write of an empty value")                                                        \
    X(RETRY, "the last write of unknown outcome, again")                                           \
    X(REPLICAS, "question what the replicas hold")                                                 \
    X(COUNT, "question how many keys there are")                                                   \
    X(SCAN, "list of all keys, page by page")                                                      \
    X(FLUSH, "deletion of all keys, page by page")

/* The applications (app.h); weights likewise. Those from APP_FIRST_OF_COLLECTIONS on need the newer
 * release. X(name, the same in lower case, text) */
#define PLAN_APPS(X)                                                                               \
    X(BANK, bank, "transfers between accounts")                                                    \
    X(LOCK, lock, "lock")                                                                          \
    X(LOG, log, "logs that are appended to")                                                       \
    X(STATUS, status, "status line that is set and appended to")                                   \
    X(QUEUE, queue, "job queue")                                                                   \
    X(STREAM, stream, "stream with a consumer group")                                              \
    X(RANKING, ranking, "ranking")                                                                 \
    X(CART, cart, "shopping cart")                                                                 \
    X(TAGS, tags, "set of tags")                                                                   \
    X(COUNTERS, counters, "counters")                                                              \
    X(NEWS, news, "pipeline that writes and then announces")                                       \
    X(DOCUMENT, document, "shopping cart as a JSON document")                                      \
    X(SESSION, session, "session that expires or is prolonged")                                    \
    X(FILTER, filter, "Bloom filter")                                                              \
    X(ARCHIVE, archive, "ranges that are trimmed, and keys that are replaced")                     \
    X(VISITS, visits, "trimmed stream, and a HyperLogLog")                                         \
    X(QUOTA, quota, "number that is set, incremented and given expiries")                          \
    X(COMMANDS, commands, "every command of the table")                                            \
    X(ONLINE, online, "set of users who come and go")                                              \
    X(RELAY, relay, "counter and queue that move between two databases")                           \
    X(MAILBOX, mailbox, "key that SET fills and GETDEL empties")
#define APP_FIRST_OF_COLLECTIONS APP_QUEUE
#define APP_FIRST_OF_ONE_MODE APP_ONLINE /* these need the faults or keys of a certain mode */

/* What goes wrong. X(name, text) */
#define PLAN_FAULTS(X)                                                                             \
    X(KILL, "process killed, restarted soon")                                                      \
    X(POWER, "power lost, restarted later")                                                        \
    X(KILL_INSIDE, "process killed between two effects")                                           \
    X(POWER_INSIDE, "power lost between two effects")                                              \
    X(CRASH_LOOP, "a few starts that end at once")                                                 \
    X(PAUSE, "process stands still")                                                               \
    X(PAUSE_INSIDE, "process suspended between two steps")                                         \
    X(SLOW, "slow network of a machine")                                                           \
    X(SLOW_DISK, "slow disk of a machine")                                                         \
    X(CUT, "two nodes cut off from each other, connections broken")                                \
    X(ONE_WAY, "one direction silent, connections kept")                                           \
    X(HELD, "one direction held, its frames arrive late")                                          \
    X(STALL, "connections stand still, for up to minutes, while others are made")                  \
    X(ISOLATE, "one node cut off from all")                                                        \
    X(HALVES, "two sides")                                                                         \
    X(BRIDGE, "two sides, and one node that sees both")                                            \
    X(FLAP, "connections broken, again and again")                                                 \
    X(SWIZZLE, "nodes cut off one by one, back in another order")                                  \
    X(DISK_FULL, "commits refused for a while")                                                    \
    X(DISK_ERROR, "reads and commits fail a few times")                                            \
    X(CLOCK_JUMP, "wall clock jumps ahead")                                                        \
    X(CLOCK_BACK, "wall clock jumps back")                                                         \
    X(CLOCK_DRIFT, "clocks run fast or slow")                                                      \
    X(UNMOUNT, "machine runs elsewhere with an empty disk, until its own comes back")              \
    X(ROW_LOST, "a row vanishes")                                                                  \
    X(ROW_DAMAGED, "a row is damaged")                                                             \
    X(WIPE, "disk emptied of all but the node's name")                                             \
    X(WIPE_BESIDE_CUT, "the same, while another node is cut off")                                  \
    X(RESTORE, "an old copy of a disk comes back")                                                 \
    X(EMPTIED, "disk emptied, the node comes back under another name, each second one elsewhere")  \
    X(WIPE_ALL, "beyond the promise: all disks emptied")                                           \
    X(RESTORE_ALL, "beyond the promise: old copies of all disks come back")                        \
    X(DAMAGE_ALL, "beyond the promise: all copies of some keys damaged")

#define PLAN_ENUM(name, text) REQUEST_##name,
enum plan_request { PLAN_REQUESTS(PLAN_ENUM) REQUEST_KINDS };
#undef PLAN_ENUM
#define PLAN_ENUM(name, lower, text) APP_##name,
enum plan_app { PLAN_APPS(PLAN_ENUM) APP_KINDS };
#undef PLAN_ENUM
#define PLAN_ENUM(name, text) FAULT_##name,
enum plan_fault { PLAN_FAULTS(PLAN_ENUM) FAULT_KINDS };
#undef PLAN_ENUM

/* Kinds from here on destroy data; from PLAN_BEYOND_FAULTS on, more than any promise allows. */
#define PLAN_DESTROYING_FAULTS FAULT_ROW_LOST
#define PLAN_BEYOND_FAULTS FAULT_WIPE_ALL

/* A mode makes all plans of one kind. X(name, option of redynamo-sim, text) */
#define PLAN_MODES(X)                                                                              \
    X(AS_DRAWN, "", "any kind of plan; most have a few short faults")                              \
    X(BEYOND, "--beyond", "all copies of some data are destroyed")                                 \
    X(TIGHT, "--tight", "there is hardly any room for hints")                                      \
    X(TOGETHER, "--together", "nodes die and come back beside read-modify-writes")                 \
    X(REAPING, "--reaping", "tombstones are removed at once, while frames are late")               \
    X(MEMBERS, "--members", "nodes join and leave")                                                \
    X(COUNTING, "--counting", "counters are changed on all sides of partitions")                   \
    X(CONDITIONAL, "--conditional", "many commands on rows in memory, with the usual quorums")     \
    X(CHURN, "--churn", "machines lose their disks while others join and leave")                   \
    X(UNSYNCED, "--unsynced", "disks sync seldom, and the power fails often")                      \
    X(SUSPENDING, "--suspending", "nodes are suspended in the middle of requests")                 \
    X(STRICT, "--strict", "the owners and disks of a strict database fail often")                  \
    X(REGIONS, "--regions", "the cluster is spread over regions, whose links fail")                \
    X(EXPIRING, "--expiring", "keys expire, or are renewed, while replicas are cut off")           \
    X(REMOVING, "--removing", "members of sets or a whole region are removed")                     \
    X(MOVING, "--moving", "keys move between databases while they are written")                    \
    X(RESIZING, "--resizing", "the number of replicas changes, beside other faults")               \
    X(SLIPS, "--slips", "snapshots of disks are put back, and clones started")                     \
    X(SERIAL, "--serial", "no faults; each reply must equal that of a single node")                \
    X(LEASES, "--leases", "all nodes read under leases, beside brief faults and drifting clocks")  \
    X(EACH_IN_TURN, "--all-modes", "each seed has the next of these modes")

#define PLAN_ENUM(name, option, text) PLAN_##name,
enum plan_mode { PLAN_MODES(PLAN_ENUM) };
#undef PLAN_ENUM

/* What is away for hours in the middle of the attack, while hardly anybody asks. X(name, text) */
#define PLAN_NIGHTS(X)                                                                             \
    X(NONE, "nothing")                                                                             \
    X(OFF, "a machine that was killed")                                                            \
    X(POWER, "a machine without power")                                                            \
    X(STILL, "a machine that stands still")                                                        \
    X(CUT, "a machine cut off from all")                                                           \
    X(SILENT, "a machine cut off from all, whose connections nobody ends")

#define PLAN_ENUM(name, text) NIGHT_##name,
enum plan_night { PLAN_NIGHTS(PLAN_ENUM) NIGHT_KINDS };
#undef PLAN_ENUM

/* Applications that are not in it use database 0 or 1. */
/* What a plan of PLAN_REMOVING removes. X(name, text) */
#define PLAN_REMOVALS(X)                                                                           \
    X(NONE, "nothing")                                                                             \
    X(MEMBERS, "fallback replicas take removals, and deliver their hints late")                    \
    X(LIVE_REGION, "the last region leaves, and is added again")                                   \
    X(LOST_REGION, "the last region is destroyed, removed, and added again")

#define PLAN_ENUM(name, text) REMOVAL_##name,
enum plan_removal { PLAN_REMOVALS(PLAN_ENUM) };
#undef PLAN_ENUM

#define PLAN_STRICT_DATABASE 2

struct plan {
    uint64_t seed;
    enum plan_mode mode; /* never PLAN_EACH_IN_TURN */
    bool beyond; /* faults beyond the promise come too: what is acknowledged may be lost, but no
                    node dies or hangs, nothing is invented, and replicas converge */
    bool
        stormy; /* faults overlap, and may be there all the time; else the cluster is mostly healthy */
    bool serial;       /* as PLAN_SERIAL */
    uint64_t birth_us; /* so long the cluster is attacked while it forms; 0: it forms in peace */
    struct world_conf world;
    uint32_t clients, keys;
    uint32_t hot_percent; /* so many requests go to the first key */
    uint32_t ops;         /* requests of all clients together */
    uint64_t attack_us;   /* how long faults come */
    uint64_t think_us;    /* a client's mean pause */
    uint64_t patience_us; /* so long it waits for an answer; 0: for ever */
    uint32_t request_weights[REQUEST_KINDS];
    uint32_t app_weights[APP_KINDS];
    uint32_t app_clients, app_calls; /* of all applications together */
    uint32_t app_database;
    uint64_t prolong_us;      /* as standalone-wait, outside the sharded database; 0: off */
    bool stages_apps;         /* as app.is_staged */
    uint32_t strict_percent;  /* of their steps go to PLAN_STRICT_DATABASE; 0: there is none */
    uint64_t strict_after_us; /* it is made strict so far into the attack; 0: at the founding */
    uint64_t rush_period_us;  /* their clients begin something so often, */
    uint64_t rush_us;         /* all within so long */
    uint32_t fault_weights[FAULT_KINDS]; /* 0: off */
    uint64_t fault_mean_us;              /* between two faults; 0: none at all */
    uint64_t fault_length_us;            /* mean, of those that last */
    uint32_t stop_percent;               /* so many of FAULT_KILL are clean stops */
    enum plan_night night;
    uint64_t night_us;       /* so long; 0: there is none */
    uint32_t late;           /* so many machines, the last ones, join later */
    uint64_t members_us;     /* mean time between two that join or leave; 0: none does */
    bool has_episodes;       /* members change only in these (faults_episodes.c) */
    bool has_slips;          /* the episodes are those of PLAN_SLIPS */
    int64_t skew_us;         /* wall clocks are wrong by up to this */
    uint32_t sticky_percent; /* so many clients stay with one node while it answers */
    uint64_t
        region_fault_us; /* mean length of a fault of the links between regions; 0: none comes */
    bool has_healthy_regions; /* nothing else goes wrong */
    enum plan_removal removal;
    bool goes_low; /* `resizes`, and also to fewer than three replicas */
    bool resizes;  /* as PLAN_RESIZING */
    /* PLAN_LEASES: writes for 100 reads at a node; and how many of the DYNSETs drawn are sent. */
    uint32_t write_percent, dynset_percent;
};

/* Draws the plan of `seed`. */
void plan_draw(struct plan *plan, uint64_t seed, enum plan_mode mode);

/* Appends the plan as readable lines. */
void plan_text(const struct plan *plan, struct buf *out);

/* Makes one of PLAN_MOVING of a plan that is drawn as usual (plan_moving.c). */
void plan_moving_draw(struct plan *plan, struct prng *prng);

/* Makes one of PLAN_REMOVING of a plan that is drawn as usual (plan_removing.c). */
void plan_removing_draw(struct plan *plan, struct prng *prng);

/* Makes one of PLAN_SLIPS of a plan that is drawn as usual (plan_slips.c). */
void plan_slips_draw(struct plan *plan, struct prng *prng);

/* Draws a whole plan of PLAN_LEASES (plan_leases.c). */
void plan_leases_draw(struct plan *plan, struct prng *prng);

/* Draws which nodes of any plan hold read leases. */
void plan_draw_holders(struct plan *plan, struct prng *prng);

/* Appends a line about them. */
void plan_leases_text(const struct plan *plan, struct buf *out);

/* Draws the mode whose plan one of PLAN_RESIZING begins with. */
enum plan_mode plan_resizing_base(struct prng *prng);

/* Makes one of PLAN_RESIZING of such a plan. */
void plan_resizing_draw(struct plan *plan, struct prng *prng);

/* True if the last region goes as a whole. The others keep their members then. */
static inline bool plan_removes_a_region(const struct plan *plan) {
    return plan->removal == REMOVAL_LIVE_REGION || plan->removal == REMOVAL_LOST_REGION;
}

/* ---- plan_regions.c --------------------------------------------------------------------------
 *
 * The functions that ask about a plan take any plan. One without regions has a single one, number
 * 0. Where they take WORLD_ANY_REGION, it stands for the whole cluster. */

/* Draws the mode whose plan one of PLAN_REGIONS begins with. */
enum plan_mode plan_regions_base(struct prng *prng);

/* Spreads a plan of that mode over regions. */
void plan_regions_draw(struct plan *plan, struct prng *prng, enum plan_mode base);

/* Appends a line about them, if there are any. */
void plan_regions_text(const struct plan *plan, struct buf *out);

/* True if the cluster has regions. */
static inline bool plan_has_regions(const struct plan *plan) {
    return plan->world.region_sizes[0] > 0;
}

/* How many there are; at least 1. */
uint32_t plan_region_count(const struct plan *plan);

/* A bit for each machine of the region. */
uint64_t plan_region_machines(const struct plan *plan, uint32_t region);

/* One of them. `drawn` is any number, and chooses it. */
uint32_t plan_region_machine(const struct plan *plan, uint32_t region, uint64_t drawn);

/* The most home replicas that a key ever has in the region. */
uint32_t plan_region_homes(const struct plan *plan, uint32_t region);

/* A bit for each machine that may come to hold one of the W copies of a write in the region. */
uint64_t plan_region_holders(const struct plan *plan, uint32_t region);

#endif
