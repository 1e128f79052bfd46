/* From drafts to a plan, and back. See conversion_step.h. */
#include "compat/owner/conversion_step.h"

#include "compat/conversion.h"
#include "compat/owner/conversions.h"
#include "replication/owner/waiting/readiness.h"

#define NEEDS_MAJORITY                                                                             \
    "this collection is still to be converted from an older release, which needs a majority of "   \
    "its home replicas"

/* An element takes about so long to be moved. */
#define MOVE_US 2

struct attempt {
    struct command_batch *batch;
    struct owner_command *command;
    struct resp_slice head_key;
    struct conversion_object *objects; /* for each key that the command had at first */
    uint32_t count;
    struct buf name, wanted; /* the key of a page; a list of those that are missing */
    enum rd_err err;
};

/* NULL: it is not among the command's keys. */
static struct conversion_object *find_object(const struct attempt *attempt,
                                             struct resp_slice name) {
    const struct working_key *key = working_set_find(&attempt->batch->owners->keys, name, false);
    for (uint32_t i = 0; key != NULL && i < attempt->count; i++)
        if (attempt->command->running.keys[i] == key)
            return &attempt->objects[i];
    return NULL;
}

static struct conversion_object *find_page(void *arg, struct page_id id) {
    struct attempt *attempt = arg;
    buf_truncate(&attempt->name, 0);
    enum rd_err err = page_key(attempt->head_key, id, &attempt->name);
    struct conversion_object *object =
        err == RD_OK ? find_object(attempt, resp_slice_of(&attempt->name)) : NULL;
    if (err == RD_OK && object == NULL)
        err = buf_append(&attempt->wanted, &id, sizeof id);
    attempt->err = err != RD_OK ? err : attempt->err;
    return object;
}

static enum rd_err add_key(const struct attempt *attempt, struct resp_slice name) {
    struct owners *owners = attempt->batch->owners;
    attempt->batch->must_repeat = true;
    readiness_note_pages(owners, attempt->command);
    return command_add_key(&owners->commands, attempt->command, name, false) ? RD_OK : RD_ENOMEM;
}

static enum rd_err add_wanted(struct attempt *attempt) {
    enum rd_err err = attempt->err;
    struct page_id id;
    for (size_t at = 0; err == RD_OK && at < buf_len(&attempt->wanted); at += sizeof id) {
        memcpy(&id, buf_data(&attempt->wanted) + at, sizeof id);
        buf_truncate(&attempt->name, 0);
        err = page_key(attempt->head_key, id, &attempt->name);
        err = err == RD_OK ? add_key(attempt, resp_slice_of(&attempt->name)) : err;
    }
    return err;
}

/* True if the drafts have all that was ever acknowledged of their keys. */
static bool is_final(const struct command_batch *batch, const struct running *running) {
    const struct owners *owners = batch->owners;
    for (uint32_t i = 0; i < running->key_count; i++)
        if (running->keys[i]->draft->standing.missing != 0)
            return false;
    return running->hints == HINTS_NONE && running->rereads <= READINESS_MOST_REREADS &&
           !certificate_awaits_any(&owners->co->birth->certificate) &&
           owners_now_us(owners) >= owners->conversions.adopting_until_us;
}

static enum rd_err reply(struct owner_command *command, enum conversion_progress progress) {
    const uint8_t byte = (uint8_t)progress;
    return buf_append(&command->result.bytes, &byte, sizeof byte);
}

static enum rd_err take_plan(struct attempt *attempt, enum rd_err err) {
    const bool is_left = conversion_is_needed(working_key_name(attempt->command->running.keys[0]),
                                              attempt->objects[0].collection);
    enum conversion_progress progress = is_left ? CONVERSION_WAITS : CONVERSION_ENDED;
    if (err == RD_ENOTFOUND)
        return add_wanted(attempt);
    for (uint32_t i = 0; i < attempt->count; i++) {
        const struct conversion_object *object = &attempt->objects[i];
        struct key_draft *draft = attempt->command->running.keys[i]->draft;
        draft->lacks_nodes = replica_lacks_nodes(object->err);
        attempt->batch->lacks_nodes |= draft->lacks_nodes;
        if (err == RD_OK && object->edit != NULL) {
            draft->conversion = object->edit;
            attempt->batch->busy_us += MOVE_US * object->edit->count;
            progress = CONVERSION_GOES_ON;
        }
    }
    if (err == RD_OK)
        return reply(attempt->command, progress);
    attempt->batch->must_repeat = attempt->batch->lacks_nodes;
    return attempt->batch->lacks_nodes ? RD_OK : err;
}

/* In the background it waits until it can be final, since then it misses no removal either. */
static enum rd_err plan(struct attempt *attempt, struct page_id target) {
    struct command_batch *batch = attempt->batch;
    struct owner_command *command = attempt->command;
    const struct conversion_step step = {.head = find_object(attempt, attempt->head_key),
                                         .find_page = find_page,
                                         .arg = attempt,
                                         .target = target,
                                         .is_final = is_final(batch, &command->running),
                                         .now_ms = batch->owners->core->husks_ms};
    if (step.head == NULL)
        return add_key(attempt, attempt->head_key);
    const bool splits = conversion_should_split(step.head->collection);
    if (splits) /* each replica translates all of it */
        coordinator_carries(batch->owners->co, MEMBER_SELF, step.head->collection->summary.bytes);
    const bool needs_pages =
        !splits && (target.kind != KIND_STRING || collection_has_markers(step.head->collection));
    if (needs_pages && command->running.hints == HINTS_UNASKED) {
        batch->must_repeat = command->running.has_pages = true;
        readiness_search(batch->owners, command);
        return RD_OK;
    }
    if (needs_pages && !step.is_final && command->task == TASK_CONVERT)
        return reply(command, CONVERSION_WAITS);
    return take_plan(attempt, conversion_plan(&batch->arena, &step));
}

enum rd_err conversion_step_compute(struct command_batch *batch) {
    struct owner_command *command = batch_leader(batch);
    const struct running *running = &command->running;
    struct attempt attempt = {.batch = batch,
                              .command = command,
                              .head_key = working_key_name(running->keys[0]),
                              .count = running->key_count};
    struct page_id target = {0};
    if (batch->term == NULL)
        return RD_ENOQUORUM;
    (void)page_parse(attempt.head_key, &attempt.head_key, &target);
    attempt.objects = arena_calloc(&batch->arena, attempt.count, sizeof *attempt.objects);
    if (attempt.objects == NULL)
        return RD_ENOMEM;
    for (uint32_t i = 0; i < attempt.count; i++) {
        struct key_draft *draft = running->keys[i]->draft;
        draft->is_purged = false;
        attempt.objects[i] = (struct conversion_object){
            .collection = draft->basis.collection,
            .is_absent = object_is_empty(&draft->basis),
            .access = working_key_access(&batch->owners->keys, draft->key)};
    }
    const enum rd_err err = plan(&attempt, target);
    buf_free(&attempt.name);
    buf_free(&attempt.wanted);
    return err;
}

enum rd_err conversion_step_admit(struct command_batch *batch, const struct key_draft *draft) {
    const struct collection *head = draft->basis.collection;
    if (!collection_has_markers(head) || page_is_key(draft->state.key) ||
        !collection_is_alive(head, batch->owners->core->now.wall_us / 1000))
        return RD_OK;
    if (batch->term == NULL) {
        batch->why = NEEDS_MAJORITY;
        return RD_ENOQUORUM;
    }
    conversions_hurry(batch->owners, draft->key->name);
    return RD_ELOADING;
}
