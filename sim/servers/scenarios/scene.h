/* The stage of the scenarios: six whole servers with their rows in memory, and one database.
 *
 * A scenario is a fiber that sends commands at `port`, makes faults, and says what it expects. The
 * first thing that is not so ends the run. Nothing of a scene is freed. */
#ifndef RD_SIM_SERVERS_SCENARIOS_SCENE_H
#define RD_SIM_SERVERS_SCENARIOS_SCENE_H

#include "sim/servers/caller.h"

enum {
    SCENE_NODES = 6,
    SCENE_DATABASE = 1,
    SCENE_NOTICE_MS = 6000 /* until a death is known */
};

/* Zeroed: the usual. */
struct scene_conf {
    const char *settings; /* further arguments of the servers */
    bool syncs_rarely;    /* only when a node asks for it, and at scene_sync */
};

struct scene {
    struct site *site;
    int database; /* of its commands: SCENE_DATABASE, unless a scenario changes it */
    int a, b, c;  /* the home replicas of the database; A is its owner at first */
    int d, e, f;  /* the others */
};

/* A command, on a connection of its own. */
struct scene_call {
    struct site *site;
    int node, database;
    struct blob *command;
    bool has_ended;
    bool is_ok;         /* it has a reply that is no error */
    bool may_have_run;  /* it was sent, and not refused for lack of a quorum */
    const char *reply;  /* as reply_text writes it; empty: there is none */
    uint64_t waited_us; /* from its sending to its end */
};

/* Founds a new cluster, with the key `q` in the database. Node 7 stays off. */
struct scene scene_begin(struct site *site, struct scene_conf conf);

/* Fails the run unless `holds`. */
void scene_expect_true(const struct scene *scene, bool holds, const char *what);

/* Lets time pass. */
void scene_elapse_ms(const struct scene *scene, uint64_t ms);

/* ---- commands -------------------------------------------------------------------------------- */

/* A new client sends a command to `node`, and waits for ever. */
[[gnu::format(printf, 3, 4)]] struct scene_call *scene_send(const struct scene *scene, int node,
                                                            const char *format, ...);

/* Waits until the call has ended, and returns it. Expects that within a minute. */
struct scene_call *scene_await(const struct scene *scene, struct scene_call *call);

/* Expects that the call ends with `reply`. If that begins with '-', an error need only have the
 * rest of it somewhere. */
void scene_expect(const struct scene *scene, struct scene_call *call, const char *reply);

/* Sends a command, and expects the same. */
void scene_ask(const struct scene *scene, int node, const char *command, const char *reply);

/* ---- nodes ----------------------------------------------------------------------------------- */

/* The taps of a node. */
struct taps *scene_taps(const struct scene *scene, int node);

/* True if its server has started, and has a node. */
bool scene_runs(const struct scene *scene, int node);

/* Kills it, unless it is off. Of its unsynced commits the first `kept_count` stay. */
void scene_crash(const struct scene *scene, int node, size_t kept_count);

/* Starts a node that is off, and waits until it runs. */
void scene_restart(const struct scene *scene, int node);

/* Starts those that are off, and waits until each sees all others up. */
void scene_form(const struct scene *scene);

/* Ends all cuts. */
void scene_heal(const struct scene *scene);

/* Gives all nodes this filter. */
void scene_filter_frames(const struct scene *scene, struct frame_filter filter);

/* Brings all commits to the disks. */
void scene_sync(const struct scene *scene);

/* Runs anti-entropy between all replicas, until it has nothing more to do. */
void scene_repair(const struct scene *scene);

/* Writes the id of a running node. */
void scene_name_node(const struct scene *scene, int node, char out[NODE_ID_HEX + 1]);

/* ---- keys ------------------------------------------------------------------------------------ */

/* The stored key of `name`, whole or spread, to be freed. */
struct buf scene_key(const char *name, bool is_spread);

/* How many disks have a value under that stored key. */
unsigned scene_copies(const struct scene *scene, const char *name, bool is_spread);

/* Writes the three home replicas of that stored key. */
void scene_homes(const struct scene *scene, const char *name, bool is_spread, int homes[3]);

#endif
