/* See tree_job.h. */
#include "replication/replica/joins/tree_job.h"

#include <utlist.h>

#include "replication/replica/trees/staging.h"
#include "replication/values/object_elements.h"

#define NODES_IN_A_STEP 1024
#define FETCH_US 200 /* of one node, on a slow machine */

/* Once the work has asked for many nodes, the upper levels of its trees are read whole, as far as
 * they have up to so many bytes. That is cheaper than doing long work again for each level. */
#define MANY_NODES 32
#define PRELOADED_BYTES (UINT64_C(256) << 20)
#define CHILDREN 32 /* of an inner node, about */

#define SMALL_TREES_BYTES (UINT64_C(4) << 20) /* of all inputs of a script */

/* Ordinary writes count nodes from 1, and SQLite needs numbers below 2^63. */
#define LEAST_FIRST_NUMBER (UINT64_C(1) << 61)

/* ---- inputs ---------------------------------------------------------------------------------- */

enum rd_err tree_job_reserve(struct tree_job *job, size_t count) {
    job->inputs = calloc(count, sizeof *job->inputs);
    return job->inputs != NULL ? RD_OK : RD_ENOMEM;
}

enum rd_err tree_job_add(struct tree_job *job, struct replica_entry *entry,
                         const struct object *object) {
    struct job_input *input = &job->inputs[job->input_count++];
    struct buf encoded = {0};
    input->entry = entry;
    replica_pin_again(entry);
    node_snapshot_init(&input->snapshot);
    input->access = replica_tree_access(job->replica, entry);
    input->access.source = &input->snapshot.source;
    input->access.first_number = LEAST_FIRST_NUMBER | input->access.unused_id >> 2;
    enum rd_err err = object_copy(object, &input->original);
    if (err == RD_OK && !object_is_empty(object) &&
        (err = object_encode(object, &encoded)) == RD_OK)
        err = object_decode_whole(buf_data(&encoded), buf_len(&encoded), &input->object);
    buf_free(&encoded);
    return err;
}

struct collection *tree_job_bring_back(const struct job_input *input, struct collection *version) {
    struct collection *copy = input->object.collection, *original = input->original.collection;
    if (version == copy)
        return collection_ref(original);
    for (struct collection *at = version; at != NULL && copy != NULL; at = at->base) {
        if (at->base == copy) {
            at->base = collection_ref(original);
            collection_unref(copy);
            break;
        }
    }
    return collection_ref(version);
}

static void free_job(struct tree_job *job) {
    struct job_input *inputs = job->inputs;
    struct replica *replica = job->replica;
    const size_t count = job->input_count;
    job->class->free(job);
    for (size_t i = 0; i < count; i++) {
        object_free(&inputs[i].object);
        object_free(&inputs[i].original);
        node_snapshot_free(&inputs[i].snapshot);
        replica_unpin(replica, inputs[i].entry);
    }
    free(inputs);
}

/* ---- on the other thread --------------------------------------------------------------------- */

static bool wants_nodes(const struct tree_job *job) {
    for (size_t i = 0; i < job->input_count; i++)
        if (job->inputs[i].snapshot.wanted_count > 0)
            return true;
    return false;
}

static void preload(const struct tree_job *job, struct job_input *input) {
    struct collection_reader reader;
    uint32_t height = 0;
    if (job->wants_all_nodes ? !object_has_nodes(&input->object)
                             : input->snapshot.used_count < MANY_NODES)
        return;
    for (uint64_t bytes = object_node_bytes(&input->object); bytes > PRELOADED_BYTES; height++)
        bytes /= CHILDREN;
    collection_read(input->object.collection, &input->access, &reader);
    collection_load_ahead(&reader, height, UINT64_MAX);
}

/* Between two portions of nodes it does nothing: that lets the node serve others. */
static void run(struct background_job *port, rmw_fn *rmw, void *rmw_arg) {
    struct tree_job *job =
        (struct tree_job *)(void *)((char *)port - offsetof(struct tree_job, port));
    const bool is_for_trees = port->thread == BACKGROUND_TREES;
    for (size_t i = 0; i < job->input_count && is_for_trees && !job->has_nodes_to_add; i++)
        preload(job, &job->inputs[i]);
    job->err = wants_nodes(job) || (job->is_script && is_for_trees)
                   ? RD_EAGAIN
                   : job->class->work(job, rmw, rmw_arg);
}

/* ---- on the node's thread -------------------------------------------------------------------- */

/* Errors: as of node_snapshot_fill; RD_EREFUSED: the entry has changed, or is damaged. */
static enum rd_err add_nodes(struct tree_job *job, struct job_input *input, size_t *budget) {
    const struct tree_damage *damage = &input->snapshot.damage;
    struct collection_reader reader;
    if (!replica_is_loaded(input->entry) || !replica_can_read(input->entry, &input->original))
        return RD_EREFUSED;
    const struct tree_access access = replica_tree_access(job->replica, input->entry);
    if (damage->is_found && access.source != NULL)
        access.source->on_damage(access.source, damage->tree, tree_damage_range(damage));
    if (damage->is_found || input->snapshot.wanted_count == 0)
        return damage->is_found ? RD_EREFUSED : RD_OK;
    collection_read(input->original.collection, &access, &reader);
    const enum rd_err err =
        node_snapshot_fill(&input->snapshot, reader.trees[TREE_ELEMENTS].pager, budget);
    if (err != RD_EAGAIN)
        return err;
    if (replica_await(job->replica, input->entry, &(const struct asker){.kind = ASKER_TREE_JOB}) !=
        RD_OK)
        return RD_ENOMEM;
    job->awaited++;
    job->replica->jobs->effort_us += input->snapshot.wanted_count * FETCH_US;
    return RD_EAGAIN;
}

static void hand_over(struct tree_job *job, enum background_thread thread) {
    struct core *core = job->replica->core;
    job->awaited++;
    job->run_at = core->now;
    job->port.thread = thread;
    if (thread == BACKGROUND_TREES)
        job->replica->jobs->run_us = core->now.mono_us;
    effects_push(core->effects, EFF_BACKGROUND)->background = &job->port;
}

static void queue_script(struct tree_jobs *jobs, struct tree_job *job) {
    job->is_started = true;
    job->has_all_nodes = job->wants_all_nodes;
    DL_APPEND(jobs->scripts, job);
    if (jobs->scripts == job)
        hand_over(job, BACKGROUND_SCRIPTS);
}

static void end(struct tree_job *job) {
    job->has_ended = true;
    if (job->is_abandoned)
        free_job(job);
    else
        job->class->on_end(job);
}

/* False: no portion is left. */
static bool stage_next(struct tree_job *job) {
    struct replica *replica = job->replica;
    const uint64_t now_us = replica->core->now.mono_us;
    replica->jobs->effort_us += least(now_us - job->portion_us, job->portion_nodes * FETCH_US);
    job->portion_us = now_us;
    for (size_t i = 0; i < job->input_count; i++) {
        const struct job_input *input = &job->inputs[i];
        for (struct collection *version = input->result;
             collection_has_nodes(version) && version != input->object.collection;
             version = version->base) {
            job->portion_nodes =
                staging_begin_portion(replica->staging, version, replica_name(input->entry).slot);
            job->awaited = job->portion_nodes > 0;
            if (job->portion_nodes > 0)
                return true;
        }
    }
    return false;
}

enum job_step { JOB_WAITS, JOB_RUNS_SCRIPT, JOB_ENDS };

static enum job_step advance(struct tree_job *job) {
    if (job->portion_nodes > 0)
        return stage_next(job) ? JOB_WAITS : JOB_ENDS;
    const bool wanted_nodes = !job->is_started || wants_nodes(job);
    size_t budget = NODES_IN_A_STEP;
    enum rd_err err = RD_OK;
    job->is_started = true;
    for (size_t i = 0; i < job->input_count && err == RD_OK; i++)
        err = add_nodes(job, &job->inputs[i], &budget);
    if (err == RD_EAGAIN)
        return JOB_WAITS;
    if (err != RD_OK && err != RD_EINCOMPLETE) {
        job->err = err == RD_EREFUSED ? RD_EAGAIN : err;
        return JOB_ENDS;
    }
    if (!wanted_nodes && job->is_script && job->port.thread == BACKGROUND_TREES)
        return JOB_RUNS_SCRIPT;
    if (!wanted_nodes)
        return job->err == RD_OK && stage_next(job) ? JOB_WAITS : JOB_ENDS;
    job->has_nodes_to_add = err == RD_EINCOMPLETE;
    hand_over(job, BACKGROUND_TREES);
    return JOB_WAITS;
}

/* Until the first job waits for something. */
static void advance_first(struct tree_jobs *jobs) {
    struct tree_job *job;
    while ((job = jobs->queue) != NULL && job->awaited == 0) {
        const enum job_step step = job->is_abandoned ? JOB_ENDS : advance(job);
        if (step == JOB_WAITS)
            return;
        DL_DELETE(jobs->queue, job);
        if (step == JOB_RUNS_SCRIPT)
            queue_script(jobs, job);
        else
            end(job);
    }
}

static uint64_t effort_until(const struct tree_jobs *jobs, uint64_t now_us) {
    return jobs->effort_us + (jobs->run_us != 0 ? now_us - jobs->run_us : 0);
}

bool tree_jobs_progress(const struct tree_jobs *jobs, struct job_progress *out) {
    const struct tree_job *job = jobs->queue;
    while (job != NULL && job->is_abandoned)
        job = job->next;
    if (job == NULL)
        return false;
    *out = (struct job_progress){.name = replica_name(job->inputs->entry),
                                 .started_us = job->started_us + (jobs->paused_us - job->paused_us),
                                 .effort_us = effort_until(jobs, job->replica->core->now.mono_us) -
                                              job->effort_us};
    return true;
}

static void queue_for_trees(struct tree_jobs *jobs, struct tree_job *job) {
    job->started_us = job->replica->core->now.mono_us;
    job->effort_us = effort_until(jobs, job->started_us);
    job->paused_us = jobs->paused_us;
    DL_APPEND(jobs->queue, job);
}

/* Its first run only finds out which nodes it wants, so it need not be looked at before. */
void tree_job_start(struct tree_job *job) {
    struct tree_jobs *jobs = job->replica->jobs;
    uint64_t node_bytes = 0;
    for (size_t i = 0; i < job->input_count; i++)
        node_bytes += object_node_bytes(&job->inputs[i].original);
    job->port.run = run;
    job->wants_all_nodes = job->is_script && node_bytes <= SMALL_TREES_BYTES;
    if (job->is_script && node_bytes == 0) {
        queue_script(jobs, job);
        return;
    }
    queue_for_trees(jobs, job);
    if (jobs->queue != job)
        return;
    job->is_started = true;
    hand_over(job, BACKGROUND_TREES);
}

void tree_job_abandon(struct tree_job *job) {
    job->is_abandoned = true;
    atomic_store(&job->port.is_cancelled, true);
    if (job->has_ended || job->port.run == NULL)
        free_job(job);
}

void tree_jobs_go_on(struct tree_jobs *jobs) {
    assert(jobs->queue != NULL && jobs->queue->awaited == 1);
    jobs->effort_us = effort_until(jobs, jobs->queue->replica->core->now.mono_us);
    jobs->run_us = 0;
    jobs->queue->awaited = 0;
    advance_first(jobs);
}

/* True if its work has left nodes to add, to repair or to stage. */
static bool needs_trees(const struct tree_job *job) {
    for (size_t i = 0; i < job->input_count; i++)
        if (job->inputs[i].snapshot.damage.is_found || collection_has_nodes(job->inputs[i].result))
            return true;
    return wants_nodes(job);
}

void tree_jobs_on_run(struct tree_jobs *jobs, const struct background_job *port) {
    if (port->thread == BACKGROUND_TREES) {
        tree_jobs_go_on(jobs);
        return;
    }
    struct tree_job *job = jobs->scripts;
    assert(port == &job->port && job->awaited == 1);
    job->awaited = 0;
    DL_DELETE(jobs->scripts, job);
    if (jobs->scripts != NULL)
        hand_over(jobs->scripts, BACKGROUND_SCRIPTS);
    if (job->is_abandoned || !needs_trees(job)) {
        end(job);
        return;
    }
    queue_for_trees(jobs, job);
    advance_first(jobs);
}

void tree_jobs_stop(struct tree_jobs *jobs) {
    DL_CONCAT(jobs->queue, jobs->scripts);
    jobs->scripts = NULL;
    while (jobs->queue != NULL) {
        struct tree_job *job = jobs->queue;
        DL_DELETE(jobs->queue, job);
        job->has_ended = true;
        if (job->is_abandoned)
            free_job(job);
    }
}
