/* See long_join.h. */
#include "replication/replica/joins/long_join.h"

#include "replication/replica/replica_private.h"
#include "replication/values/object_elements.h"

struct long_join {
    struct tree_job job; /* first */
    struct replica_entry *entry;
    uint64_t base_digest;
    struct collection *delta;  /* a reference, which the job does not touch */
    struct resp_slice encoded; /* of that */
    enum gap_policy policy;
    struct collection *result; /* a reference; or NULL */
    enum collection_lack lack;
    bool is_done_with; /* it has been taken, or given up */
};

static enum rd_err work(struct tree_job *job, rmw_fn *rmw, void *rmw_arg) {
    struct long_join *join = (struct long_join *)job;
    const struct job_input *input = job->inputs;
    struct blob lent = {.refs = 1};
    struct collection *into = NULL, *delta = NULL;
    (void)rmw, (void)rmw_arg;
    collection_unref(join->result);
    join->result = NULL;
    enum rd_err err = object_collection(&input->object, &into);
    if (err == RD_OK)
        err = collection_decode(&lent, join->encoded, true, &delta);
    if (err == RD_OK)
        err =
            collection_join(into, delta, &input->access, join->policy, &join->result, &join->lack);
    job->inputs->result = join->result;
    collection_unref(into);
    collection_unref(delta);
    return err;
}

static void on_end(struct tree_job *job) {
    replica_on_joined(((struct long_join *)job)->entry);
}

static void free_join(struct tree_job *job) {
    struct long_join *join = (struct long_join *)job;
    collection_unref(join->delta);
    collection_unref(join->result);
    free(join);
}

bool long_join_is_due(const struct replica *replica, const struct object *delta) {
    return delta->collection->encoded.len >=
           (size_t)replica->core->conf.long_work_nodes * BACKGROUND_BYTES_PER_NODE;
}

enum rd_err long_join_start(struct replica *replica, struct replica_entry *entry,
                            const struct join_operands *operands, struct long_join **out) {
    static const struct tree_job_class class = {work, on_end, free_join};
    struct long_join *join = malloc(sizeof *join);
    if (join == NULL)
        return RD_ENOMEM;
    *join = (struct long_join){.job = {.class = &class, .replica = replica},
                               .entry = entry,
                               .base_digest = object_digest(operands->base),
                               .delta = collection_ref(operands->sent->collection),
                               .encoded = operands->sent->collection->encoded,
                               .policy = operands->policy};
    enum rd_err err = tree_job_reserve(&join->job, 1);
    if (err == RD_OK)
        err = tree_job_add(&join->job, entry, operands->base);
    if (err != RD_OK) {
        tree_job_abandon(&join->job);
        return err;
    }
    tree_job_start(&join->job);
    *out = join;
    return RD_OK;
}

bool long_join_has_ended(const struct long_join *join) {
    return join->job.has_ended;
}

bool long_join_is_awaited(const struct long_join *join) {
    return !join->is_done_with;
}

void long_join_give_up(struct long_join *join) {
    join->is_done_with = true;
}

/* A delta that was sent again has other memory. */
bool long_join_is_of(const struct long_join *join, const struct object *sent) {
    return sent->collection == join->delta ||
           (object_is_delta(sent) && resp_slice_equal(sent->collection->encoded, join->encoded));
}

enum rd_err long_join_take(struct long_join *join, const struct join_operands *operands,
                           struct replica_joined *out) {
    const struct job_input *input = join->job.inputs;
    if (join->base_digest != object_digest(operands->base) ||
        !replica_can_read(join->entry, &input->original) ||
        (join->lack != LACKS_NOTHING && join->policy != operands->policy))
        return RD_EAGAIN;
    join->is_done_with = true;
    enum rd_err err = join->job.err;
    if (err == RD_OK)
        err = object_copy(&input->original, &out->object);
    if (err != RD_OK)
        return err;
    err = object_finish_join(&out->object, operands->sent, tree_job_bring_back(input, join->result),
                             &out->result);
    out->result.lack = join->lack;
    if (err == RD_OK && !replica_can_read(join->entry, &out->object))
        err = RD_EAGAIN; /* it was taken before, and the row has been read again since */
    if (err != RD_OK)
        object_free(&out->object);
    return err;
}

void long_join_abandon(struct long_join *join) {
    if (join != NULL)
        tree_job_abandon(&join->job);
}
