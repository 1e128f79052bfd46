/* Commands that wait for elements, and those that yield to them. See blocked_clients.h. */
#include "replication/owner/batches/blocked_clients.h"

#include "replication/values/stream/stream.h"

#define PATIENCE_SHARE 4 /* of request-timeout (rule 3) */

/* ---- commands that wait ---------------------------------------------------------------------- */

/* True if a blocking command has got an element. XREADGROUP may change a stream and still wait. */
static bool has_popped(const struct running *running) {
    for (uint32_t i = 0; i < running->named_count; i++) {
        const struct key_draft *draft = running->keys[i]->draft;
        if (draft->state.changed && draft->elements.kind != KIND_STREAM)
            return true;
    }
    return false;
}

/* A node wakes all its readers at once, so the first request answers for them. Only a consumer of
 * a group may need a further one. */
static void note_stream_answer(struct awaited *awaited, const struct owner_command *command,
                               struct rmw_key *stream) {
    const uint16_t member = command->running.member;
    awaited_note_answer(awaited, stream->key, member);
    if (!command->only_reads)
        awaited_note_sequel(awaited, stream->key, member,
                            stream->has_shown_entries && command->behind_us == AWAITED_ASKS_ON);
    stream->has_shown_entries = false;
}

/* Registers the sender to be woken, if its client got no element, or if further clients wait for
 * the key that had one. A pop from another key is no answer to a wake-up: the sender hands on. */
static void note_waiters(struct awaited *awaited, const struct owner_command *command) {
    const struct running *running = &command->running;
    const bool awaits_all = command->awaited_at == AWAITED_ALL || running->named_count == 1;
    const uint64_t own_us = has_popped(running) ? 0 : command->waits_us;
    for (uint32_t i = 0; i < running->named_count; i++) {
        const struct working_key *key = running->keys[i];
        const bool has_changed = key->draft->state.changed;
        const uint64_t waits_us = has_changed ? command->behind_us : own_us;
        if (!awaits_all && i + 1 != command->awaited_at)
            continue;
        if (waits_us > 0)
            awaited_add(awaited, working_key_name(key), running->member, waits_us - 1);
        if (key->draft->elements.kind == KIND_STREAM)
            note_stream_answer(awaited, command, &key->draft->state);
        else if (!command->only_reads && (has_changed || own_us > 0))
            awaited_note_answer(awaited, working_key_name(key), running->member);
    }
}

/* ---- commands that yield --------------------------------------------------------------------- */

static bool is_answer_due(const struct owners *owners, const struct awaited_push *push) {
    if (push->woken == MEMBER_NONE ||
        owners_now_us(owners) - push->at_us >= owners_timeout_us(owners) / PATIENCE_SHARE)
        return false;
    return !liveness_is_silent(&owners->liveness, push->woken);
}

bool blocked_clients_hold_up(const struct owners *owners, const struct owner_command *command) {
    const struct running *running = &command->running;
    struct awaited_push push;
    for (uint32_t i = 0; running->yields_to != 0 && i < running->key_count; i++)
        if (awaited_find_push(&owners->co->awaited, working_key_name(running->keys[i]), &push) &&
            push.id == running->yields_to && is_answer_due(owners, &push))
            return true;
    return false;
}

/* No pop could pass a command that holds its database or keys. */
static bool keeps_others_out(const struct owner_command *command) {
    return command->hold != 0 || command->reserves_ms != 0 || command->resumes;
}

/* A job's result is too dear to discard, and nothing is parked without an owner. */
static bool can_yield(const struct command_batch *batch, const struct owner_command *command) {
    return batch->term != NULL && command->waits_us == 0 && command->running.job == NULL &&
           !keeps_others_out(command);
}

static bool follows_push(const struct owner_command *command, const struct awaited_push *push) {
    return command->sender == push->sender && command->after >= push->id;
}

/* True if the command can still yield to the push, and a client is about to be served by that. */
static bool is_owed(const struct command_batch *batch, const struct owner_command *command,
                    const struct key_draft *draft, const struct awaited_push *push) {
    return push->id != 0 && command->running.yields_to == 0 &&
           (draft->has_changed || is_answer_due(batch->owners, push));
}

static enum precedence yield_to(struct owner_command *command, const struct awaited_push *push) {
    command->running.yields_to = push->id;
    return PRECEDENCE_YIELDS;
}

static bool can_be_popped(const struct elements *elements) {
    return elements->kind == KIND_LIST || elements->kind == KIND_ZSET;
}

/* The command has changed the key, and is no push. */
static enum precedence review_removal(const struct command_batch *batch,
                                      struct owner_command *command, const struct key_draft *draft,
                                      bool has_shrunk) {
    const struct elements *elements = &draft->elements;
    struct awaited_push push;
    if (!awaited_find_push(&batch->owners->co->awaited, draft->state.key, &push))
        return PRECEDENCE_NONE;
    if (command->is_divisible && elements->replaced)
        return PRECEDENCE_DIVIDES;
    if (!has_shrunk || !is_owed(batch, command, draft, &push))
        return PRECEDENCE_NONE;
    if (elements->replaced)
        return yield_to(command, &push);
    if (!follows_push(command, &push))
        return PRECEDENCE_NONE;
    /* A lookup that fails finds nothing, so its error is discarded with the attempt. */
    const bool spares_entry =
        elements->kind == KIND_STREAM && stream_find(elements, push.entry) != NULL;
    return spares_entry ? PRECEDENCE_NONE : yield_to(command, &push);
}

/* True if the command has added an entry, which is then in `*id`. The changes of the elements
 * include those of earlier commands in the batch. */
static bool finds_new_entry(const struct awaited *awaited, const struct key_draft *draft,
                            struct stream_id *id) {
    const struct element *last = elements_last_put(&draft->elements);
    struct awaited_push push;
    if (last == NULL || !stream_id_of(last->name, id))
        return false;
    return !draft->has_changed || (awaited_find_push(awaited, draft->state.key, &push) &&
                                   stream_id_compare(*id, push.entry) != 0);
}

static enum precedence review_change(const struct command_batch *batch,
                                     struct owner_command *command, struct key_draft *draft) {
    struct awaited *awaited = &batch->owners->co->awaited;
    const struct elements *elements = &draft->elements;
    const bool is_stream = elements->kind == KIND_STREAM;
    const uint64_t before = draft->has_changed ? draft->poppable_count : draft->was_count;
    struct awaited_push push = {.sender = command->sender, .id = command->id};
    draft->poppable_count = is_stream || can_be_popped(elements) ? elements_count(elements) : 0;
    if (is_stream ? finds_new_entry(awaited, draft, &push.entry) : draft->poppable_count > before) {
        awaited_note_push(awaited, draft->state.key, &push);
        return PRECEDENCE_NONE;
    }
    return can_yield(batch, command)
               ? review_removal(batch, command, draft, draft->poppable_count < before)
               : PRECEDENCE_NONE;
}

static enum precedence review_read(const struct command_batch *batch, struct owner_command *command,
                                   const struct key_draft *draft) {
    struct awaited_push push;
    if (command->after == 0 || !can_be_popped(&draft->elements) ||
        elements_count(&draft->elements) == 0 || !can_yield(batch, command) ||
        !awaited_find_push(&batch->owners->co->awaited, draft->state.key, &push))
        return PRECEDENCE_NONE;
    return follows_push(command, &push) && is_owed(batch, command, draft, &push)
               ? yield_to(command, &push)
               : PRECEDENCE_NONE;
}

enum precedence blocked_clients_review(const struct command_batch *batch,
                                       struct owner_command *command, bool has_only_read) {
    struct awaited *awaited = &batch->owners->co->awaited;
    enum precedence precedence = PRECEDENCE_NONE;
    if ((command->waits_us | command->behind_us) != 0)
        note_waiters(awaited, command);
    if (!awaited_any(awaited))
        return PRECEDENCE_NONE;
    for (uint32_t i = 0; i < command->running.key_count && precedence == PRECEDENCE_NONE; i++) {
        struct key_draft *draft = command->running.keys[i]->draft;
        if (has_only_read)
            precedence = review_read(batch, command, draft);
        else if (draft->state.changed)
            precedence = review_change(batch, command, draft);
    }
    return precedence;
}
