/* One machine of the world: a node, its clock, its disk, and how they are driven. For world.c and
 * machine*.c only. */
#ifndef RD_SIM_WORLD_MACHINE_H
#define RD_SIM_WORLD_MACHINE_H

#include "replication/core/background.h"
#include "resp/command.h"
#include "sim/world/commands.h"
#include "sim/world/trace.h"
#include "sim/world/world_conf.h"

enum world_kind { WORLD_TURN = 300, WORLD_TIMER, WORLD_CLIENT, WORLD_JOB };

struct outgoing {
    uint64_t link;
    struct blob *frame; /* NULL: close */
};

struct machine {
    struct world *world; /* that it is part of */
    enum world_node_state state;
    uint64_t life;     /* counts starts */
    struct node *node; /* NULL: off */
    struct node_conf conf;
    struct clock clock;
    struct disk disk;
    struct effects effects;
    struct background_job *jobs[BACKGROUND_THREADS]; /* borrowed: a WORLD_JOB is under way */
    uint64_t job_runs;                               /* over all its lives */
    uint64_t work_began_us; /* of the last runs of jobs, with only reads of the disk in between, */
    uint64_t work_ends_us;  /* and when the last of these runs or reads ends */
    bool was_paused_at_work;
    struct outgoing *out; /* frames and closes of this turn */
    size_t out_count, out_cap;
    bool turn_open;        /* a WORLD_TURN is under way */
    struct op *in_round;   /* list, borrowed: reads that wait for a read round */
    uint64_t ended_rounds; /* node_ended_rounds, at the end of the last turn */
    bool commit_asked;
    bool commit_syncs;
    uint64_t commit_token;
    uint64_t commit_began_us; /* of the one under way; 0: there is none */
    uint64_t timer_us;        /* true time of the WORLD_TIMER that counts; UINT64_MAX: none */
    uint64_t born_life;       /* the last life in which its node knew a founded cluster, plus one */
    uint64_t resumed_us;      /* when it was started, or went on after a pause */
    uint64_t far_more_us;   /* the most by which far peers have lengthened its node's deadlines, */
    uint64_t far_until_us;  /* and when they last did */
    uint64_t told_until_us; /* until then news of long work that came late may move deadlines */
    bool stops;             /* its node has been told to: see world_stop */
    uint64_t steps;
    uint64_t filled; /* so often was it told that a key has elements (EFF_FILLED) */
    struct world_notices notices;
    uint64_t crash_after; /* effects; 0: not planned */
    enum world_crash crash_how;
    uint64_t pause_after; /* steps; see world_pause_after */
    bool pause_awaits_reading;
    struct sim_event *backlog; /* what came while it was paused */
    size_t backlog_count, backlog_cap;
    char start_reason[256];
};

struct world {
    struct world_conf conf;
    struct node_address *seeds;
    struct queue queue;
    uint64_t now_us;
    struct prng prng; /* seeds and turns of nodes */
    struct network *network;
    struct machine *machines;
    struct history history;
    struct database_set strict;       /* see world_is_strict */
    struct database_set asked_strict; /* by a CLIENT_STRICT, whatever its outcome */
    struct commands commands;
    size_t first_open; /* all ops before it have been answered */
    struct trace trace;
    struct world_hooks hooks;
    struct resp_limits limits;
    uint64_t steps, died_unready, clean_stops;
    uint64_t slow_until_us;  /* as machine_slow_until_us, of the commits that have ended */
    uint64_t slowest_us;     /* that one of those has taken */
    uint64_t long_work_us;   /* as slowest_us, of jobs, */
    uint64_t work_until_us;  /* and as slow_until_us */
    uint64_t job_ends_us;    /* of the last run on any machine */
    int64_t latest_ms;       /* the latest time that a node has been seen to go by */
    struct node_stats ended; /* counters of lives that have ended */
};

/* Starts the process; see world_start. */
enum rd_err machine_start(struct world *world, uint32_t i);

/* Ends it; see world_crash. */
void machine_crash(struct world *world, uint32_t i, enum world_crash how);

/* Until when nodes may hold the time of requests for the commit under way (node_disk.c): for as
 * long again as it has taken, if that is slow. Else 0. */
uint64_t machine_slow_until_us(const struct world *world, uint32_t i);

/* The commit under way has ended, or its process has. */
void machine_end_commit(struct world *world, uint32_t i);

/* See world_stop. */
void machine_stop(struct world *world, uint32_t i);

/* Nothing reaches it any more, until machine_resume. */
void machine_pause(struct world *world, uint32_t i);
void machine_resume(struct world *world, uint32_t i);

/* Keeps an event (taken) for when the paused machine goes on. */
void machine_postpone(struct world *world, uint32_t i, struct sim_event *event);

/* Adds the counters of a node. */
void machine_add_stats(struct node_stats *sum, const struct node *node);

/* Moves world->first_open on. */
void machine_skip_answered(struct world *world);

/* Notes how many homes the op's key has, if that is less than was noted before: as node `i` sees it,
 * or, if it does not read, one of those homes, to which it may be forwarded and which may know
 * better. */
void machine_note_homes(struct world *world, uint32_t i, struct op *op);

/* Notes in a write or a read-modify-write by what times the nodes go now. */
void machine_note_times(struct world *world, struct op *op);

/* Steps a running node and carries out what it wants; a turn begins if none is open. */
void machine_step(struct world *world, uint32_t i, const struct event *event);

/* The op reaches its node next. */
void machine_submit(struct world *world, const struct op *op);

/* True if the read waits for a read round, as in a server. It is then submitted again. */
bool machine_await_round(struct world *world, struct op *op, struct client_request *request);

/* Answers a read at once if the running node can (node_read_local, node_open_collection); else false: it is to be stepped. */
bool machine_glance(struct world *world, uint32_t i, struct client_request *request);

/* Ends the node's turn: EV_TURN_END, frames, commit, timer. */
void machine_end_turn(struct world *world, uint32_t i);

/* Sets a timer for the node's deadline, unless one comes before it anyway. */
void machine_set_timer(struct world *world, uint32_t i);

/* A timer that was set for `set_for_us` has come. */
void machine_timer(struct world *world, uint32_t i, uint64_t set_for_us);

/* A frame has arrived: parsed as the real driver would, then stepped. */
void machine_frame(struct world *world, uint32_t i, const struct network_arrival *arrival);

/* A disk operation has finished. */
void machine_completion(struct world *world, uint32_t i, enum disk_lane lane);

/* Runs the node's job on that thread, and tells the node. */
void machine_run_job(struct world *world, uint32_t i, enum background_thread thread);

#endif
