/* Background jobs (core/background.h) that read the trees of collections.
 *
 * A job works on private copies of its objects, and on a snapshot of their nodes. It notes the
 * nodes that it lacks; the node adds these between its other work, and has the job begin again.
 * Most nodes of a large result are stored before the job ends (staging.h).
 *
 *     started --> nodes are added <--> the work runs --> results are staged --> ended
 *
 * Jobs take these steps one after the other, in one queue. The work of a script runs from a second
 * queue, on another thread. Since it is dear to repeat, it first gets all nodes of small trees.
 */
#ifndef RD_REPLICATION_REPLICA_JOINS_TREE_JOB_H
#define RD_REPLICATION_REPLICA_JOINS_TREE_JOB_H

#include "replication/core/background.h"
#include "replication/replica/replica.h"
#include "replication/replica/trees/node_snapshot.h"

/* One object of a job. */
struct job_input {
    struct object object;      /* the private copy; */
    struct tree_access access; /* and how it is read */
    struct collection *result; /* borrowed: the work may name the version that it has made of it */
    /* The rest is private. */
    struct replica_entry *entry; /* pinned */
    struct object original;
    struct node_snapshot snapshot;
};

struct tree_job;

struct tree_job_class {
    /* Runs on any thread, and may be begun again after RD_EAGAIN. */
    enum rd_err (*work)(struct tree_job *job, rmw_fn *rmw, void *rmw_arg);
    /* Is told that `err` is set. It may abandon the job. */
    void (*on_end)(struct tree_job *job);
    /* Frees what the job is part of; its inputs are still there. */
    void (*free)(struct tree_job *job);
};

/* Begins zeroed, but for the first three. */
struct tree_job {
    const struct tree_job_class *class;
    struct replica *replica; /* borrowed: that of its entries */
    bool is_script;
    bool has_ended;
    bool has_all_nodes;       /* of a script: from now on its entries may change */
    struct instant run_at;    /* when its last run began */
    enum rd_err err;          /* of the work; RD_EAGAIN: an entry has changed or is damaged */
    struct job_input *inputs; /* owned */
    size_t input_count;
    struct background_job port; /* the work may read rows with it */
    /* The rest is private. */
    struct tree_job *prev, *next;
    bool is_started, is_abandoned, has_nodes_to_add, wants_all_nodes;
    uint32_t awaited;
    size_t portion_nodes;          /* of the last portion that was staged; 0: none was, */
    uint64_t portion_us;           /* and when it began */
    uint64_t started_us;           /* monotonic */
    uint64_t effort_us, paused_us; /* those of tree_jobs then */
};

/* The jobs of a node. Zeroed: there are none. */
struct tree_jobs {
    struct tree_job *queue;   /* list: only the first one goes on */
    struct tree_job *scripts; /* list: the work of the first one runs */
    uint64_t effort_us;       /* of all runs and fetches so far: see job_progress */
    uint64_t run_us;          /* monotonic: since when one is on its thread; 0: none is */
    uint64_t paused_us;       /* for how long the process has stood still while one was */
};

/* The process has stood still from `from_us` to `to_us`: that is no effort of a job. */
static inline void tree_jobs_paused(struct tree_jobs *jobs, uint64_t from_us, uint64_t to_us) {
    if (jobs->run_us == 0)
        return;
    jobs->run_us += to_us - from_us;
    jobs->paused_us += to_us - from_us;
}

/* Of the job that has waited longest, with those that were before it. */
struct job_progress {
    struct row_name name; /* of its first key; borrowed */
    uint64_t started_us;  /* monotonic, but later by the pauses of the process since */
    /* For how long they have computed since, and what a sound disk takes for the nodes that they
     * have had fetched or staged. Time in which the disk stalls does not count. */
    uint64_t effort_us;
};

/* False: no job is awaited, but for the work of scripts. */
bool tree_jobs_progress(const struct tree_jobs *jobs, struct job_progress *out);

/* True if this node has jobs at all. */
static inline bool tree_jobs_are_possible(const struct replica *replica) {
    return replica->jobs != NULL && replica->core->conf.long_work_nodes != 0;
}

/* Makes room for so many inputs. Error: RD_ENOMEM. */
enum rd_err tree_job_reserve(struct tree_job *job, size_t count);

/* Adds an object that can be read (replica_can_read). Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err tree_job_add(struct tree_job *job, struct replica_entry *entry,
                         const struct object *object);

/* It ends in a later step. */
void tree_job_start(struct tree_job *job);

/* Makes a version that the job has made of an input one that was made of its original. Returns a
 * new reference. */
struct collection *tree_job_bring_back(const struct job_input *input, struct collection *version);

/* Frees the job, at once or when it has stopped running; `on_end` is not called any more. */
void tree_job_abandon(struct tree_job *job);

/* Takes an EV_BACKGROUND_DONE. */
void tree_jobs_on_run(struct tree_jobs *jobs, const struct background_job *port);

/* The replica has answered an ASKER_TREE_JOB, or the commit of a staged portion has ended. */
void tree_jobs_go_on(struct tree_jobs *jobs);

/* Nothing runs any more, and the node is about to be freed: from now on a job is freed when it is
 * abandoned. */
void tree_jobs_stop(struct tree_jobs *jobs);

#endif
