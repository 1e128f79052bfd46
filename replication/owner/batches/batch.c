/* One attempt at a batch. See batch.h, and owners.h for the terms. */
#include "replication/owner/batches/batch.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "compat/compat.h"
#include "compat/owner/conversion_step.h"
#include "compat/owner/conversions.h"
#include "replication/owner/batches/blocked_clients.h"
#include "replication/owner/batches/chores.h"
#include "replication/owner/batches/context_put.h"
#include "replication/owner/batches/passing.h"
#include "replication/owner/batches/unanimity.h"
#include "replication/owner/execution/long_command.h"
#include "replication/owner/execution/room.h"
#include "replication/owner/execution/seen_values.h"
#include "replication/owner/leases/read_lease.h"
#include "replication/owner/leases/reservation.h"
#include "replication/owner/waiting/comparison.h"
#include "replication/owner/waiting/fetches.h"
#include "replication/owner/waiting/readiness.h"
#include "replication/replica/new_object.h"
#include "replication/requests/common/together.h"
#include "replication/values/ring/key_order.h"

/* Each run of a script may find just one more undeclared key, as along a linked list whose keys are
 * on disk. After so many it gets a job, which can read them (guessed_keys.h). */
#define MOST_INLINE_ATTEMPTS 16
#define MOST_ATTEMPTS 128 /* then it is given up */

/* Commands share an entry only if its objects have at most so many times max-object-size. */
#define MOST_OBJECTS_WRITTEN 3

/* Attempts that found tree nodes missing. A few are usual, one for each level of a tree. A script
 * that needs each element to find the next would take one for each leaf, so further attempts read
 * ahead, twice as much each time. */
#define USUAL_NODE_ATTEMPTS 8
#define MOST_READ_AHEAD_SHIFT 14

#define BRIEF_US 2000 /* any write takes about so long to reach all replicas */

/* A SET whose TTL has ended on its way, at most so long ago, is stored all the same. Otherwise it
 * would have no `expired` event (reap/expirations.h). */
#define LATE_PUT_MS 5000

#define FEW_KEYS 16 /* their states fit on the stack */

#define TOO_MUCH_WRITTEN                                                                           \
    "a key would exceed max-object-size, or the changed keys together would exceed 768 MB"
#define NEVER_ENDS                                                                                 \
    "the script was given up: each time it ran it needed further keys; pass its keys to EVAL"
#define TOO_MANY_UNFENCED                                                                          \
    "so many keys can be changed together only while most home replicas are online"

static struct core *core_of(const struct command_batch *batch) {
    return batch->owners->core;
}

/* ---- drafts ---------------------------------------------------------------------------------- */

static uint64_t unique_number(const struct command_batch *batch) {
    return draft_unique_number(core_of(batch), ++batch->owners->serial);
}

/* NULL without memory. */
static struct key_draft *add_draft(struct command_batch *batch, struct working_key *key) {
    struct key_draft *draft = pool_take(&batch->owners->spare_drafts, sizeof(*draft));
    if (draft == NULL)
        return NULL;
    memset(draft, 0, offsetof(struct key_draft, elements));
    draft->key = key;
    draft->state.key = working_key_name(key);
    batch_link_draft(batch, draft);
    return draft;
}

static enum rd_err open_draft(struct command_batch *batch, struct key_draft *draft,
                              const struct clearance *clearance) {
    assert(draft->key->claim.state != ROW_DISTURBED || core_of(batch)->conf.check_write == NULL);
    const enum rd_err err = draft_open(draft, &batch->owners->keys, batch->term != NULL,
                                       &batch->meter, unique_number(batch));
    draft->standing = readiness_standing(draft->key, clearance, draft->digest, batch->w);
    if (err == RD_OK && core_of(batch)->conf.has_regions && !batch->homes->is_strict)
        draft->standing.far = surveys_use(&batch->owners->surveys, draft->key, &draft->basis,
                                          &draft->standing.is_agreed);
    if (err == RD_OK && object_first_field_expiry_ms(&draft->basis) != 0)
        draft->standing.heard_ms = chores_heard_ms(batch->owners, draft);
    draft->is_purged &= batch->term != NULL; /* an unreachable replica may have extended its TTL */
    return err;
}

static void close_drafts(struct command_batch *batch) {
    for (struct key_draft *draft = batch->drafts, *next; draft != NULL; draft = next) {
        next = draft->next;
        draft->key->draft = NULL;
        draft_close(draft);
        pool_give(&batch->owners->spare_drafts, draft);
    }
    batch->drafts = NULL;
    if (batch->arena.chunks != NULL)
        arena_free(&batch->arena);
}

/* A read of a key that a job has locked (rule 2 of long_command.h) must not remove expired data,
 * which would invalidate the job. In a strict database it has to remove it, so there it waits for
 * the job. */
static void spare_job(struct command_batch *batch, struct owner_command *command,
                      struct key_draft *draft) {
    if (!draft->setting.is_strict)
        draft->is_purged = false;
    else if (command->running.job == NULL && (draft->is_purged || draft->has_changed))
        batch->has_long = command->running.removes_expired = true;
}

static enum rd_err open_drafts(struct command_batch *batch) {
    for (uint32_t i = 0; i < batch->count; i++) {
        struct owner_command *command = batch->commands[i];
        for (uint32_t k = 0; !command->running.is_skipped && k < command->running.key_count; k++) {
            struct working_key *key = command->running.keys[k];
            if (key->draft == NULL) {
                const enum rd_err err = add_draft(batch, key) == NULL
                                            ? RD_ENOMEM
                                            : open_draft(batch, key->draft, &batch->clearances[i]);
                if (err != RD_OK)
                    return err;
            }
            if (key->locked_by != NULL && command->only_reads)
                spare_job(batch, command, key->draft);
            const enum rd_err waits =
                command->task == TASK_COMPUTE ? conversion_step_admit(batch, key->draft) : RD_OK;
            if (waits != RD_OK)
                return waits;
        }
    }
    return RD_OK;
}

/* How stale the batch's reads may be, if this node was suspended or waited for a slow disk since
 * the first command came; else 0. Others may have written the keys in that time. */
static uint64_t age_us(const struct command_batch *batch) {
    const struct core *core = core_of(batch);
    const struct running *running = &batch_leader(batch)->running;
    const bool stood_still = batch->owners->co->peers->failure.late_us >= running->queued_us ||
                             core->slow_disks.until_us > running->queued_us;
    if (!stood_still || core->now.wall_us <= running->wall_us || RD_PLANTED(core, LATE_WRITE))
        return 0;
    return core->now.wall_us - running->wall_us;
}

static struct draft_making describe_making(const struct command_batch *batch) {
    const struct term *term = batch->term;
    struct draft_making making = {.is_logged = term != NULL &&
                                               (batch->homes->count > 1 || batch->homes->is_strict),
                                  .age_us = age_us(batch),
                                  .log = term != NULL ? &batch->partition->log : NULL,
                                  .stored_by_all = batch->partition->log.stored};
    for (uint8_t rank = 0; term != NULL && rank < term->homes.count; rank++)
        if (rank != term->rank)
            making.stored_by_all = least(making.stored_by_all, term->followers[rank].stored);
    return making;
}

/* ---- running commands ------------------------------------------------------------------------ */

/* rmw_input.find: looks up a key that the command has not declared. One that is not ready is shown
 * as absent, so that this attempt, which will be discarded, finds as many keys as it can. */
static enum rd_err find_key(void *arg, struct resp_slice name, struct rmw_key **out) {
    struct command_batch *batch = arg;
    struct owner_command *command = batch->commands[batch->current];
    const struct clearance *clearance = &batch->clearances[batch->current];
    const bool is_hint = command->running.keys[0]->is_hint;
    struct working_key *key = working_set_find(&batch->owners->keys, name, is_hint);
    if (key != NULL && key->draft != NULL && key->draft->user == batch->current + 1) {
        *out = &key->draft->state;
        return RD_OK;
    }
    if (command->running.key_count >= RMW_MOST_KEYS)
        return RD_EFULL;
    if (!command_may_use(&batch->owners->commands, command, name)) {
        batch->why = COMMAND_OTHER_LOG;
        return RD_EREFUSED;
    }
    key = command_add_key(&batch->owners->commands, command, name, is_hint);
    const bool is_new = key != NULL && key->draft == NULL;
    if (key == NULL || (is_new && add_draft(batch, key) == NULL))
        return RD_ENOMEM;
    bool is_ready = readiness_allows(batch->owners, key, clearance) &&
                    (batch->term == NULL || !reservation_excludes(batch->owners, key, command));
    if (is_new && is_ready) {
        const enum rd_err err = open_draft(batch, key->draft, clearance);
        if (err != RD_OK)
            return err;
    }
    if (is_ready && compat_has_pages(key->draft->basis.collection))
        is_ready = conversion_step_admit(batch, key->draft) == RD_OK; /* the next attempt waits */
    if (is_new && !is_ready)
        draft_open_absent(key->draft, unique_number(batch));
    batch->lacks_keys |= !is_ready;
    key->draft->user = batch->current + 1;
    *out = &key->draft->state;
    return RD_OK;
}

/* rmw_input.is_missing. Nothing else runs until the batch ends, so the answer stays true. */
static bool is_missing(void *arg, struct resp_slice name) {
    const struct command_batch *batch = arg;
    return readiness_finds_missing(batch->owners, batch->commands[batch->current],
                                   &batch->clearances[batch->current], name,
                                   core_of(batch)->now.wall_us / 1000);
}

static uint64_t count_changes(const struct owner_command *command) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < command->running.key_count; i++)
        count += elements_change_count(&command->running.keys[i]->draft->elements);
    return count;
}

/* A long command is computed again, alone, by a background job (rule 7 of command.h). */
static void note_long(struct command_batch *batch, struct running *running, bool is_long) {
    batch->has_long = running->is_long = is_long;
    running->is_alone |= is_long;
}

/* True if the command has extended a deadline that passed while it was computed. Other nodes may
 * have shown the key as expired meanwhile (rule 5 of long_command.h). */
static bool has_extended_too_late(const struct command_batch *batch, const struct running *running,
                                  uint64_t busy_us) {
    const uint64_t end_ms = (core_of(batch)->now.wall_us + batch->busy_us + busy_us) / 1000;
    if (busy_us < BRIEF_US || batch->homes->is_strict || batch->homes->count == 1)
        return false;
    for (uint32_t i = 0; i < running->key_count; i++)
        if (running->keys[i]->draft != NULL &&
            expiry_passed(draft_extended_ms(running->keys[i]->draft), end_ms))
            return true;
    return false;
}

/* Runs the Redis command (rmw_port.h), and gives up if it turns out to be long. */
static enum rd_err compute_payload(struct command_batch *batch, struct owner_command *command,
                                   struct rmw_output *out) {
    const struct core *core = core_of(batch);
    struct running *running = &command->running;
    const uint64_t limit = long_command_limit(batch, command);
    const uint32_t count = running->named_count;
    struct rmw_key room[FEW_KEYS];
    struct rmw_key *states = count <= FEW_KEYS ? room : malloc(count * sizeof(*states));
    if (states == NULL)
        return RD_ENOMEM;
    for (uint32_t i = 0; i < count; i++)
        states[i] = running->keys[i]->draft->state;
    const struct rmw_input in = {.payload = command->payload,
                                 .client_label = command->client_label,
                                 .now_ms = core->now.wall_us / 1000,
                                 .keys = states,
                                 .key_count = count,
                                 .is_unfenced = batch->term == NULL && !batch->is_leased,
                                 .may_want_job = limit != 0,
                                 .is_for_peer = command_is_for_peer(command, core->process),
                                 .is_divisible = command->is_divisible,
                                 .no_room = room_for_command(batch, command),
                                 .find = batch->is_leased ? NULL : find_key,
                                 .is_missing = is_missing,
                                 .find_arg = batch};
    const uint64_t many_changes = count_changes(command) + limit * BACKGROUND_CHANGES_PER_NODE;
    node_meter_start(&batch->meter, (uint32_t)limit, &out->has_script);
    const enum rd_err err = core->rmw != NULL ? core->rmw(core->rmw_arg, &in, out) : RD_EREFUSED;
    if (limit != 0)
        note_long(batch, running,
                  batch->meter.is_over || out->wants_job ||
                      (err == RD_OK && !out->has_script && count_changes(command) >= many_changes));
    running->has_script = out->has_script;
    node_meter_start(&batch->meter, 0, NULL);
    for (uint32_t i = 0; i < count; i++)
        running->keys[i]->draft->state = states[i];
    if (limit != 0 && err == RD_OK && has_extended_too_late(batch, running, out->busy_us))
        note_long(batch, running, true);
    if (states != room)
        free(states);
    return err;
}

/* True of such a SET. It ends its batch, since a draft hides what has expired only when opened. */
static bool is_late_put(const struct command_batch *batch, const struct owner_command *command) {
    const uint64_t now_ms = core_of(batch)->now.wall_us / 1000;
    return command->task == TASK_PUT && command->payload != NULL && command->expires_ms != 0 &&
           command->expires_ms <= now_ms && now_ms - command->expires_ms < LATE_PUT_MS;
}

static void compute_put(const struct command_batch *batch, struct owner_command *command,
                        struct key_draft *draft) {
    const struct rmw_update update = {.change = command->payload != NULL ? RMW_SET : RMW_DELETE,
                                      .replaces = true,
                                      .value = blob_ref(command->payload),
                                      .expires_ms = command->expires_ms};
    command->result.existed = draft_exists(draft);
    draft->has_put |= command->payload != NULL;
    draft->has_del |= command->payload == NULL;
    rmw_key_change(&draft->state, &update,
                   is_late_put(batch, command) ? 0 : core_of(batch)->now.wall_us / 1000);
}

/* Its sender may not have known that the database is strict. */
static bool is_outdated_eviction(const struct owner_command *command,
                                 const struct key_draft *draft) {
    return command->if_digest != 0 && draft_exists(draft) &&
           (draft->setting.is_strict || draft->has_changed || draft->digest != command->if_digest);
}

/* The tasks that the node computes without the driver. */
static enum rd_err compute_task(struct command_batch *batch, struct owner_command *command,
                                struct rmw_output *out) {
    struct key_draft *first = command->running.keys[0]->draft;
    switch (command->task) {
    case TASK_PUT:
        if (is_outdated_eviction(command, first))
            return RD_EEXIST;
        compute_put(batch, command, first);
        return RD_OK;
    case TASK_CONTEXT_PUT: {
        const enum rd_err err = context_put_check(batch->owners->co, command, first);
        if (err == RD_OK)
            compute_put(batch, command, first);
        return err;
    }
    case TASK_BARRIER:
        out->only_reads = true;
        return RD_OK;
    case TASK_ADOPT: {
        const enum rd_err err = chores_adopt(batch->owners->co, command, first);
        conversions_note_adoption(batch->owners, first->state.key, &first->adopted);
        return err;
    }
    case TASK_RENEW:
        return chores_renew(batch->owners, first, batch->term != NULL);
    default:
        return RD_OK; /* a conversion is all in conversion_step.h */
    }
}

/* Notes in the drafts what the command has done. Error: RD_ETOOLARGE. */
static enum rd_err note_changes(const struct command_batch *batch, struct owner_command *command,
                                bool means_to_write) {
    struct running *running = &command->running;
    uint64_t stamp = 0;
    enum rd_err err = RD_OK;
    command->result.fallbacks = running->keys[0]->is_hint;
    for (uint32_t i = 0; running->key_count > 1 && i < running->key_count; i++)
        stamp = most(stamp, object_newest_stamp(&running->keys[i]->draft->basis));
    for (uint32_t i = 0; i < running->key_count; i++) {
        struct key_draft *draft = running->keys[i]->draft;
        const struct blob *value = draft->state.value;
        if (draft->state.changed && value != NULL &&
            value->len > core_of(batch)->conf.max_object_bytes)
            err = RD_ETOOLARGE;
        if (draft->state.changed && draft->state.expires_ms != 0 &&
            draft->state.expires_ms != draft->was_ms)
            running->dated = core_of(batch)->now;
        draft->has_changed |= draft->state.changed;
        draft->state.changed = false;
        draft->is_relied_on |= means_to_write;
        draft_note_use(draft, core_of(batch));
        /* In a conflict, one transaction wins on all its keys. */
        draft->after_stamp = most(draft->after_stamp, stamp);
        if (draft->key->reading != NULL)
            command->result.fallbacks = (uint32_t)most(
                command->result.fallbacks,
                readiness_count_fallbacks(draft->key, &batch->clearances[batch->current]));
    }
    return err;
}

static void begin_command(const struct command_batch *batch, struct owner_command *command) {
    struct running *running = &command->running;
    running->dated.mono_us = 0;
    command_decide(command, VERDICT_DONE, RD_OK);
    if (command->task == TASK_COMPUTE)
        command->result.existed = command->only_reads && draft_exists(running->keys[0]->draft);
    for (uint32_t i = 0; i < running->key_count; i++)
        running->keys[i]->draft->user = batch->current + 1;
}

/* Gives the command its result, and takes `out->reply`. False: its changes are to be thrown
 * away. */
static bool end_command(struct command_batch *batch, struct owner_command *command, enum rd_err err,
                        struct rmw_output *out) {
    const bool is_too_much = err == RD_ETOOLARGE;
    const bool is_paused = out->is_partial || command->reserves_ms != 0;
    enum precedence precedence = PRECEDENCE_NONE;
    batch->busy_us += out->busy_us;
    batch->needs_room |= !out->may_add;
    if (batch->has_long) {
        buf_free(&out->reply);
        return false;
    }
    if (command->task == TASK_COMPUTE)
        command->result.bytes = out->reply;
    command->result.verdict = is_paused && command->connection != 0 ? VERDICT_PAUSED : VERDICT_DONE;
    for (uint32_t i = 0; i < command->running.key_count; i++)
        batch->lacks_nodes |= command->running.keys[i]->draft != NULL &&
                              draft_lacks_nodes(command->running.keys[i]->draft);
    if (err == RD_OK && !out->is_void && !batch->lacks_keys && !batch->lacks_nodes)
        precedence = blocked_clients_review(batch, command, out->only_reads);
    if (precedence == PRECEDENCE_YIELDS) {
        batch->has_long = command->running.is_alone = true;
        return false;
    }
    err = precedence == PRECEDENCE_DIVIDES ? RD_EREFUSED : err; /* see divide_if_failed */
    const bool is_client = command_is_of_client(command);
    const enum rd_err noted =
        note_changes(batch, command, is_client && (!out->only_reads || command->monotonic));
    err = err != RD_OK ? err : noted;
    if (err != RD_OK) {
        command_fail(command, err, "%s; nothing was written",
                     is_too_much                  ? RMW_TOO_MUCH
                     : err == RD_ETOOMANYSIBLINGS ? CONTEXT_PUT_REFUSED
                     : batch->why != NULL         ? batch->why
                                                  : rd_err_text(err));
    }
    command->result.executed_us = out->executed_us;
    batch->why = NULL;
    return err == RD_OK && !out->is_void && !batch->lacks_keys;
}

/* Leaves the commands behind the current one to a later batch. */
static void cut_short(struct command_batch *batch) {
    while (batch->count > batch->current + 1)
        batch->computed_count -= !batch->commands[--batch->count]->running.is_skipped;
    batch->spoiled = batch->count;
}

/* Runs the commands until one spoils the drafts. If tree nodes are missing, the rest run anyway, so
 * that one attempt requests the nodes of all. */
static void run_commands(struct command_batch *batch) {
    for (batch->current = 0; batch->current < batch->count; batch->current++) {
        struct owner_command *command = batch->commands[batch->current];
        if (command->running.is_skipped)
            continue;
        struct rmw_output out = {0};
        enum rd_err err;
        begin_command(batch, command);
        if (command->task != TASK_COMPUTE)
            err = compute_task(batch, command, &out);
        else if (command->running.job != NULL)
            err = long_command_take(command->running.job, &out);
        else
            err = compute_payload(batch, command, &out);
        if (!end_command(batch, command, err, &out)) {
            batch->spoiled = (uint32_t)least(batch->spoiled, batch->current);
            if (!batch->lacks_nodes || batch->lacks_keys || batch->has_long)
                break;
        } else if ((batch->busy_us >= BATCH_MOST_BUSY_US || is_late_put(batch, command)) &&
                   batch->spoiled == batch->count) {
            cut_short(batch);
        }
    }
    for (struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next)
        draft->state.changed = draft->has_changed;
}

/* ---- the entry ------------------------------------------------------------------------------- */

/* True if an unchanged key is replicated anyway. A write that finds nothing to change may be the
 * retry of one that reached fewer than W replicas. */
static bool is_written_back(const struct command_batch *batch, const struct key_draft *draft) {
    return draft->is_relied_on && (draft->standing.is_scarce || draft->standing.is_unstored) &&
           draft->digest != 0 && !draft->key->is_hint &&
           !RD_PLANTED(core_of(batch), NO_OP_RESTS_ON_ONE_COPY);
}

/* Errors: of the elements, RD_ENOSPACE, RD_EMAXMEMORY. */
static enum rd_err conclude_draft(const struct command_batch *batch, struct key_draft *draft) {
    if (draft->standing.far != NULL && (draft->is_purged || draft->state.changed))
        chores_ask_regions(batch->owners, draft);
    const enum rd_err err = draft_conclude(draft);
    return err != RD_OK || !draft->writes ? err : room_admit(batch, draft);
}

/* Finds the facts of a change that may become blind (entry.h), and pins a key that has got nodes.
 * Error: RD_ENOMEM. */
static enum rd_err prepare_change(const struct command_batch *batch, const struct key_draft *draft,
                                  struct key_change *change) {
    if (change->has_nodes)
        return working_key_pin(&batch->owners->keys, draft->key);
    if (batch->term != NULL && !batch->homes->is_strict && change->digest != change->base_digest)
        replica_find_facts(batch->owners->co->replica, draft->state.key, &draft->basis,
                           &change->object, change->digest, &change->facts);
    return RD_OK;
}

static enum rd_err make_changes(struct command_batch *batch, struct entry *entry) {
    const uint64_t one = core_of(batch)->conf.max_object_bytes;
    const struct draft_making making = describe_making(batch);
    uint64_t bytes = 0, changed_bytes = 0, room = one;
    for (struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        if (!draft->writes) {
            if (!is_written_back(batch, draft) || object_bytes(&draft->basis) > room)
                continue;
            room -= object_bytes(&draft->basis);
        }
        struct key_change *change = &entry->changes[entry->count++];
        enum rd_err err = draft_make(draft, &batch->owners->keys, &making, change);
        err = err != RD_OK ? err : prepare_change(batch, draft, change);
        if (err != RD_OK) {
            batch->lacks_nodes |= draft->lacks_nodes;
            batch->why = err == RD_ETOOLARGE && draft->collects ? TOO_MUCH_WRITTEN : NULL;
            return err;
        }
        bytes += draft->writes ? change->row->len + change->name->len : 0;
        changed_bytes += change->has_nodes && change->delta != NULL ? change->delta->len : 0;
        entry->bytes += sizeof(*change) + change->name->len +
                        (change->delta != NULL ? change->delta->len : change->row->len);
    }
    batch->why = TOO_MUCH_WRITTEN;
    const bool is_too_much = bytes + changed_bytes > RMW_MOST_BYTES ||
                             (batch->computed_count > 1 && bytes > MOST_OBJECTS_WRITTEN * one);
    return (entry->count > 1 || changed_bytes > 0) && is_too_much ? RD_ETOOLARGE : RD_OK;
}

/* A read writes only to purge what has expired. That can wait until the disk takes writes again. */
static bool may_change(const struct command_batch *batch) {
    return batch->spoiled == batch->count && (batch->w != 0 || core_of(batch)->store_err == RD_OK);
}

/* True if a majority has confirmed each command (comparison.h): this node is still the owner, and
 * lacks no write. */
static bool is_confirmed(const struct command_batch *batch) {
    const struct term *term = batch->term;
    if (term == NULL || term->homes.is_strict ||
        read_lease_hides_rows(batch->owners, batch->partition))
        return false;
    for (uint32_t i = 0; i < batch->count; i++) {
        struct owner_command *command = batch->commands[i];
        if (command->running.is_skipped || command->result.verdict != VERDICT_DONE ||
            (term->homes.count > 1 &&
             comparison_count_confirming(batch->owners, term, command) < term->homes.majority))
            return false;
    }
    return true;
}

/* True if commands may have undone each other's changes, as a push and a pop do. Their replies are
 * right only together, so none of them may run again at another owner. */
static bool has_cancelled_changes(const struct command_batch *batch) {
    if (batch->count < 2 || batch->homes->count < 2)
        return false;
    for (const struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next)
        if (draft->has_changed)
            return true;
    return false;
}

static enum rd_err make_entry(struct command_batch *batch, struct entry **out) {
    const struct core *core = core_of(batch);
    uint32_t count = 0;
    bool is_unstored = false;
    for (struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        const enum rd_err err = may_change(batch) ? conclude_draft(batch, draft) : RD_OK;
        if (err != RD_OK)
            return err;
        count += draft->writes || is_written_back(batch, draft);
        is_unstored |= draft->standing.is_unstored;
    }
    if (batch->term == NULL && count > TOGETHER_MOST) {
        batch->why = TOO_MANY_UNFENCED;
        return RD_ETOOLARGE;
    }
    struct entry *entry = entry_new(batch->partition->number, count);
    if (entry == NULL)
        return RD_ENOMEM;
    struct owner_command *leader = batch_leader(batch);
    enum rd_err err = may_change(batch) ? make_changes(batch, entry) : RD_OK;
    if (err == RD_OK && leader->task == TASK_CONTEXT_PUT && leader->result.err == RD_OK)
        err =
            context_put_reply(batch->owners->co, leader,
                              entry->count > 0 ? &entry->changes[0].object : &batch->drafts->basis);
    if (err != RD_OK || fetches_send_dry_run(batch, entry)) {
        entry_free(&batch->owners->keys, entry);
        return err;
    }
    if (batch->term != NULL && batch->term->homes.count > 1)
        seen_values_note(batch->owners, batch->partition, entry);
    if (is_unstored)
        entry->store_batch = core->flushed + replica_dirty(working_set_replica(&batch->owners->keys,
                                                                               batch->drafts->key));
    entry->is_confirmed =
        entry->count == 0 && !is_unstored && is_confirmed(batch) && !has_cancelled_changes(batch);
    if (may_change(batch))
        passing_mark(batch);
    *out = entry;
    return RD_OK;
}

/* ---- what comes of an attempt ---------------------------------------------------------------- */

static void fail_leader(const struct command_batch *batch, enum rd_err err) {
    struct owner_command *leader = batch_leader(batch);
    const char *why = batch->why;
    if (err == RD_ELOADING) {
        command_decide(leader, VERDICT_RETURNED, err);
    } else if (err == RD_ECROWDED) {
        command_fail(leader, err,
                     "%d other keys have the same hash as this one, which happens only if "
                     "somebody chooses such names; nothing was written",
                     KEY_POSITION_MOST);
    } else {
        command_fail(leader, err, "%s; nothing was written", why != NULL ? why : rd_err_text(err));
    }
}

/* True if the spoiled command is to be begun again. */
static bool repeats_spoiled(struct command_batch *batch) {
    struct owner_command *command = batch->commands[batch->spoiled];
    command->running.is_alone = true;
    if (!batch->lacks_keys)
        return batch->computed_count > 1;
    if (batch->computed_count > 1)
        return true;
    if (++command->running.attempts < MOST_ATTEMPTS) {
        command->running.is_long |= command->running.attempts >= MOST_INLINE_ATTEMPTS &&
                                    long_command_limit(batch, command) != 0;
        return true;
    }
    command_fail(command, RD_ETOOLARGE, NEVER_ENDS "; nothing was written");
    return false;
}

static bool wants_job(const struct command_batch *batch) {
    const struct running *running = &batch_leader(batch)->running;
    return running->is_long && running->job == NULL && !running->stays_inline;
}

/* Copies the command's keys into a background job, and starts it. Drafts are opened one at a time,
 * to save memory. If one lacks tree nodes no job starts, and the drafts stay open for
 * await_nodes. */
static enum rd_err start_job(struct command_batch *batch) {
    const struct draft_making making = describe_making(batch);
    struct owner_command *command = batch_leader(batch);
    enum rd_err err = long_command_new(batch, &making);
    for (uint32_t i = 0; i < command->running.key_count && err == RD_OK; i++) {
        struct working_key *key = command->running.keys[i];
        struct key_draft *draft =
            working_key_pin(&batch->owners->keys, key) == RD_OK ? add_draft(batch, key) : NULL;
        err = draft == NULL ? RD_ENOMEM
                            : open_draft(batch, draft, &batch->clearances[batch->count - 1]);
        err = err != RD_OK ? err : conversion_step_admit(batch, draft);
        batch->lacks_nodes |= err == RD_OK && draft->lacks_nodes;
        if (err == RD_OK && !batch->lacks_nodes) {
            err = long_command_add_key(command->running.job, draft);
            close_drafts(batch);
        }
    }
    if (err == RD_OK && !batch->lacks_nodes)
        long_command_start(command->running.job);
    else
        long_command_end(command);
    return err;
}

/* The commands have run. Error: that of the batch as a whole. Without one, `*out` stays NULL if it
 * is to be chosen again. */
static enum rd_err conclude(struct command_batch *batch, struct entry **out) {
    enum rd_err err = RD_OK;
    if (batch->lacks_nodes || batch->has_long)
        return RD_OK;
    if (command_converts(batch_leader(batch)))
        err = conversion_step_compute(batch);
    if (err != RD_OK || batch->must_repeat ||
        (batch->spoiled < batch->count && repeats_spoiled(batch)))
        return err;
    return unanimity_settle(batch) ? make_entry(batch, out) : RD_OK;
}

static bool is_missing_for_job(const struct command_batch *batch, struct resp_slice name,
                               uint64_t now_ms) {
    return readiness_finds_missing(batch->owners, batch_leader(batch),
                                   &batch->clearances[batch->count - 1], name, now_ms);
}

/* Rules 6 and 7 of long_command.h. Errors: as of long_command_add_lacking; RD_ETOOLARGE. */
static enum rd_err add_lacking_keys(struct command_batch *batch) {
    const enum rd_err err = long_command_add_lacking(batch, is_missing_for_job);
    if (err != RD_OK || !batch->lacks_keys ||
        ++batch_leader(batch)->running.attempts < MOST_ATTEMPTS)
        return err;
    batch->why = NEVER_ENDS;
    return RD_ETOOLARGE;
}

/* Returns as `conclude`. */
static enum rd_err attempt(struct command_batch *batch, bool has_job, struct entry **out) {
    const enum rd_err added = has_job ? add_lacking_keys(batch) : RD_OK;
    if (added != RD_OK || batch->lacks_keys)
        return added;
    if (has_job) {
        const struct draft_making making = describe_making(batch);
        if (!long_command_give_drafts(batch, &making))
            return RD_OK;
        for (struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next)
            draft->standing = readiness_standing(draft->key, &batch->clearances[batch->count - 1],
                                                 draft->digest, batch->w);
    }
    const enum rd_err err = open_drafts(batch);
    if (err != RD_OK || batch->has_long)
        return err;
    run_commands(batch);
    return conclude(batch, out);
}

/* Waits for the tree nodes that the attempt has lacked. Error: as of working_key_await. */
static enum rd_err await_nodes(const struct command_batch *batch) {
    const struct working_set *keys = &batch->owners->keys;
    const uint32_t attempts = ++batch_leader(batch)->running.node_attempts;
    enum rd_err err = RD_OK;
    for (const struct key_draft *draft = batch->drafts; draft != NULL && err == RD_OK;
         draft = draft->next) {
        if (!draft_lacks_nodes(draft))
            continue;
        if (attempts > USUAL_NODE_ATTEMPTS)
            draft_read_ahead(draft, keys,
                             UINT64_C(4)
                                 << least(attempts - USUAL_NODE_ATTEMPTS, MOST_READ_AHEAD_SHIFT));
        err = working_key_await(keys, draft->key);
    }
    return err;
}

/* Makes the next batch shorter, or fails the only command. Returns as batch_compute. */
static struct entry *fail_batch(struct command_batch *batch, enum rd_err err) {
    if (batch->computed_count > 1) {
        struct owner_command *leader = batch_leader(batch);
        command_drop_keys(&batch->owners->commands, leader, leader->running.named_count);
        batch->partition->batch_limit = batch->computed_count / 2;
        return NULL;
    }
    if (batch->computed_count == 1)
        fail_leader(batch, err);
    struct entry *entry = entry_new(batch->partition->number, 0);
    batch->is_stuck = entry == NULL;
    return entry;
}

struct entry *batch_compute(struct command_batch *batch) {
    struct partition *partition = batch->partition;
    struct entry *entry = NULL;
    const bool had_job = batch_leader(batch)->running.job != NULL;
    memset(&batch->drafts, 0, sizeof(*batch) - offsetof(struct command_batch, drafts));
    batch->spoiled = batch->count;
    batch->extended_us = core_of(batch)->extension.until_us;
    node_meter_start(&batch->meter, 0, NULL);

    enum rd_err err = wants_job(batch) ? start_job(batch) : attempt(batch, had_job, &entry);
    if (batch->lacks_nodes)
        err = await_nodes(batch);
    for (struct key_draft *draft = batch->drafts; draft != NULL && entry != NULL;
         draft = draft->next)
        if (draft->key->row != NULL && (had_job || draft->key->locked_by == NULL))
            replica_release_nodes(draft->key->row);
    close_drafts(batch);
    if (had_job)
        long_command_end(batch_leader(batch));

    if (err != RD_OK)
        entry = fail_batch(batch, err);
    else if (entry != NULL && partition->batch_limit != 0)
        partition->batch_limit =
            partition->batch_limit < BATCH_MOST ? partition->batch_limit + 1 : 0;
    if (entry != NULL)
        entry->w = (uint8_t)most(batch->w, 1);
    return entry;
}
