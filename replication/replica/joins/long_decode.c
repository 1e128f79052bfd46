/* A long delta that arrives in parts. See long_decode.h. */
#include "replication/replica/joins/long_decode.h"

#include "replication/replica/joins/entry_trees.h"
#include "replication/replica/joins/tree_job.h"
#include "replication/values/object_elements.h"

struct long_decode {
    struct tree_job job; /* first; `class` is NULL until it is started */
    struct replica_entry *entry;
    struct blob *bytes; /* the only reference, but for those of `object` */
    size_t added_bytes;
    struct object object;
};

enum rd_err long_decode_new(size_t len, struct long_decode **out) {
    struct long_decode *decode = calloc(1, sizeof *decode);
    const enum rd_err err = decode != NULL ? blob_alloc(len, &decode->bytes) : RD_ENOMEM;
    if (err == RD_OK)
        *out = decode;
    else
        free(decode);
    return err;
}

static void free_decode(struct tree_job *job) {
    struct long_decode *decode = (struct long_decode *)job;
    object_free(&decode->object);
    blob_unref(decode->bytes);
    free(decode);
}

void long_decode_free(struct long_decode *decode) {
    if (decode != NULL && decode->job.class != NULL)
        tree_job_abandon(&decode->job);
    else if (decode != NULL)
        free_decode(&decode->job);
}

size_t long_decode_added_bytes(const struct long_decode *decode) {
    return decode->added_bytes;
}

size_t long_decode_missing_bytes(const struct long_decode *decode) {
    return decode->bytes->len - decode->added_bytes;
}

void long_decode_add(struct long_decode *decode, struct resp_slice part) {
    assert(part.len <= long_decode_missing_bytes(decode));
    if (part.len > 0)
        memcpy(decode->bytes->bytes + decode->added_bytes, part.data, part.len);
    decode->added_bytes += part.len;
}

static enum rd_err work(struct tree_job *job, rmw_fn *rmw, void *rmw_arg) {
    struct long_decode *decode = (struct long_decode *)job;
    (void)rmw, (void)rmw_arg;
    return object_decode_blob(decode->bytes, false, &decode->object);
}

static void on_end(struct tree_job *job) {
    entry_trees_make_due(((struct long_decode *)job)->entry->trees);
}

/* The job reads no node. Its one input tells which key it is for. */
static enum rd_err start(struct long_decode *decode, struct replica *replica,
                         struct replica_entry *entry) {
    static const struct tree_job_class class = {work, on_end, free_decode};
    struct tree_job *job = &decode->job;
    if (entry_trees_open(replica, entry) == NULL || tree_job_reserve(job, 1) != RD_OK)
        return RD_ENOMEM;
    job->class = &class;
    job->replica = replica;
    decode->entry = entry;
    (void)tree_job_add(job, entry, &(const struct object){0}); /* it allocates nothing */
    tree_job_start(job);
    return RD_EAGAIN;
}

enum rd_err long_decode_take(struct long_decode *decode, struct replica *replica,
                             struct replica_entry *entry, struct object *delta,
                             struct blob **bytes) {
    assert(long_decode_missing_bytes(decode) == 0);
    if (decode->job.class == NULL)
        return start(decode, replica, entry);
    if (!decode->job.has_ended)
        return RD_EAGAIN;
    if (!object_is_delta(&decode->object))
        return RD_EPROTO;
    *delta = decode->object;
    *bytes = blob_ref(decode->bytes);
    decode->object = (struct object){0};
    return RD_OK;
}
