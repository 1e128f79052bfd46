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

static void preload(struct job_input *input) {
    struct collection_reader reader;
    uint32_t height = 0;
    if (input->snapshot.used_count < MANY_NODES)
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
    for (size_t i = 0; i < job->input_count && !job->has_nodes_to_add; i++)
        preload(&job->inputs[i]);
    job->err = wants_nodes(job) ? RD_EAGAIN : job->class->work(job, rmw, rmw_arg);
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

static void hand_over(struct tree_job *job) {
    struct core *core = job->replica->core;
    job->awaited++;
    job->replica->jobs->run_us = core->now.mono_us;
    effects_push(core->effects, EFF_BACKGROUND)->background = &job->port;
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

/* False: it has ended. */
static bool advance(struct tree_job *job) {
    if (job->portion_nodes > 0)
        return stage_next(job);
    const bool has_run = job->is_started && job->err != RD_EAGAIN;
    const bool wanted_nodes = !job->is_started || wants_nodes(job);
    size_t budget = NODES_IN_A_STEP;
    enum rd_err err = RD_OK;
    job->is_started = true;
    for (size_t i = 0; i < job->input_count && err == RD_OK; i++)
        err = add_nodes(job, &job->inputs[i], &budget);
    if (err == RD_EAGAIN)
        return true;
    if (err != RD_OK && err != RD_EINCOMPLETE) {
        job->err = err == RD_EREFUSED ? RD_EAGAIN : err;
        return false;
    }
    if (!wanted_nodes && (has_run || job->err == RD_EAGAIN))
        return job->err == RD_OK && stage_next(job);
    job->has_nodes_to_add = err == RD_EINCOMPLETE;
    hand_over(job);
    return true;
}

/* Until the first job waits for something. */
static void advance_first(struct tree_jobs *jobs) {
    struct tree_job *job;
    while ((job = jobs->queue) != NULL && job->awaited == 0 &&
           (job->is_abandoned || !advance(job))) {
        DL_DELETE(jobs->queue, job);
        job->has_ended = true;
        if (job->is_abandoned)
            free_job(job);
        else
            job->class->on_end(job);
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

/* Its first run only finds out which nodes it wants, so it need not be looked at before. */
void tree_job_start(struct tree_job *job) {
    struct tree_jobs *jobs = job->replica->jobs;
    job->port.run = run;
    job->started_us = job->replica->core->now.mono_us;
    job->effort_us = effort_until(jobs, job->started_us);
    job->paused_us = jobs->paused_us;
    DL_APPEND(jobs->queue, job);
    if (jobs->queue != job)
        return;
    job->is_started = true;
    hand_over(job);
}

void tree_job_abandon(struct tree_job *job) {
    job->is_abandoned = true;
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

void tree_jobs_stop(struct tree_jobs *jobs) {
    while (jobs->queue != NULL) {
        struct tree_job *job = jobs->queue;
        DL_DELETE(jobs->queue, job);
        job->has_ended = true;
        if (job->is_abandoned)
            free_job(job);
    }
}
