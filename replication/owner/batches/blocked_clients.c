/* Commands that wait for elements, and those that yield to them. See blocked_clients.h. */
#include "replication/owner/batches/blocked_clients.h"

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
        if (!command->only_reads && (has_changed || own_us > 0))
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

/* The command has changed the key, and has not added to a list or sorted set. */
static enum precedence review_removal(const struct command_batch *batch,
                                      struct owner_command *command, const struct key_draft *draft,
                                      bool has_shrunk) {
    struct awaited_push push;
    const bool discards = draft->elements.replaced;
    if (!awaited_find_push(&batch->owners->co->awaited, draft->state.key, &push))
        return PRECEDENCE_NONE;
    if (command->is_divisible && discards)
        return PRECEDENCE_DIVIDES;
    if (!has_shrunk || push.id == 0 || command->running.yields_to != 0)
        return PRECEDENCE_NONE;
    const bool follows_push = command->sender == push.sender && command->after >= push.id;
    const bool is_owed = draft->has_changed || is_answer_due(batch->owners, &push);
    if (!is_owed || !(follows_push || discards))
        return PRECEDENCE_NONE;
    command->running.yields_to = push.id;
    return PRECEDENCE_YIELDS;
}

static enum precedence review_change(const struct command_batch *batch,
                                     struct owner_command *command, struct key_draft *draft) {
    const struct elements *elements = &draft->elements;
    const bool can_be_popped = elements->kind == KIND_LIST || elements->kind == KIND_ZSET;
    const uint64_t before = draft->has_changed ? draft->poppable_count : draft->was_count;
    draft->poppable_count = can_be_popped ? elements_count(elements) : 0;
    if (draft->poppable_count > before) {
        awaited_note_push(&batch->owners->co->awaited, draft->state.key, command->sender,
                          command->id);
        return PRECEDENCE_NONE;
    }
    return can_yield(batch, command)
               ? review_removal(batch, command, draft, draft->poppable_count < before)
               : PRECEDENCE_NONE;
}

enum precedence blocked_clients_review(const struct command_batch *batch,
                                       struct owner_command *command) {
    struct awaited *awaited = &batch->owners->co->awaited;
    enum precedence precedence = PRECEDENCE_NONE;
    if ((command->waits_us | command->behind_us) != 0)
        note_waiters(awaited, command);
    for (uint32_t i = 0; i < command->running.key_count && precedence == PRECEDENCE_NONE; i++) {
        struct key_draft *draft = command->running.keys[i]->draft;
        if (awaited_any(awaited) && draft->state.changed)
            precedence = review_change(batch, command, draft);
    }
    return precedence;
}
