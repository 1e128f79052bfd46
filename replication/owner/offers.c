/* The owner's side of offered commands. See offers.h, and owners.h for the terms.
 *
 * Invariant: the held commands of a sender have rising ids, above all that were queued, and the
 * last one is its session's `received`. */
#include "replication/owner/offers.h"

#include "replication/owner/waiting/queue.h"

static const struct owner_command *find_first(const struct term *term, uint64_t sender) {
    const struct owner_command *at = term->offered.first;
    while (at != NULL && at->sender != sender) {
        at = at->running.next;
    }
    return at;
}

bool offers_have(const struct term *term, uint64_t sender) {
    return find_first(term, sender) != NULL;
}

static void append(struct command_queue *queue, struct owner_command *command) {
    command->running.next = NULL;
    *(queue->first == NULL ? &queue->first : &queue->last->running.next) = command;
    queue->last = command;
}

void offers_add(struct owners *owners, struct term *term, struct owner_command *command) {
    command->refs++;
    command->running.queued_us = owners_now_us(owners);
    append(&term->offered, command);
    term->offered_count++;
}

/* Returns the list of the sender's commands up to the id `last`, which are held no longer. */
static struct owner_command *take(struct term *term, uint64_t sender, uint64_t last) {
    struct command_queue taken = {0};
    struct owner_command *command = term->offered.first;
    term->offered = (struct command_queue){0};
    while (command != NULL) {
        struct owner_command *next = command->running.next;
        const bool is_taken = command->sender == sender && command->id <= last;
        append(is_taken ? &taken : &term->offered, command);
        term->offered_count -= is_taken;
        command = next;
    }
    return taken.first;
}

void offers_ask(struct owners *owners, const struct partition *partition,
                const struct session *session) {
    struct owner_message question =
        partition_message(partition, MESSAGE_RECEIVED, partition->term->epoch);
    question.offer.sender = session->sender;
    question.offer.last = session->received;
    if (offers_have(partition->term, session->sender) &&
        peers_protocol(owners->co->peers, session->member) >= OFFERS_PROTOCOL) {
        outbox_send(&owners->outbox, session->member, &question);
    }
}

enum rd_err offers_on_awaited(struct owners *owners, struct partition *partition,
                              const struct session *session, const struct owner_message *message) {
    struct unpacker ids = {.bytes = message->payload};
    uint64_t awaited = 0;
    struct owner_command *command = take(partition->term, session->sender, message->offer.last);
    while (command != NULL) {
        struct owner_command *next = command->running.next;
        while (awaited < command->id && unpack_has_more(&ids)) {
            awaited = unpack_number(&ids, UINT64_MAX);
        }
        command->running = (struct running){0};
        if (awaited == command->id) {
            queue_add(owners, partition, command, session->member, false);
        }
        command_unref(&owners->commands, command);
        command = next;
    }
    partition_make_due(owners, partition);
    return ids.has_failed ? RD_EPROTO : RD_OK;
}

/* The sender learns of the loss by its next poll. */
static void drop(struct owners *owners, struct term *term, struct session *session) {
    struct owner_command *command = take(term, session->sender, UINT64_MAX);
    session->received = command->id - 1;
    while (command != NULL) {
        struct owner_command *next = command->running.next;
        command_unref(&owners->commands, command);
        command = next;
    }
}

void offers_tick(struct owners *owners, struct partition *partition) {
    struct term *term = partition->term;
    const struct sessions *sessions = &partition->log.sessions;
    const uint64_t now_us = owners_now_us(owners);
    if (term->offered.first == NULL ||
        now_us - term->offers_asked_us < liveness_patience_us(&owners->liveness) / 3) {
        return;
    }
    term->offers_asked_us = now_us;
    for (uint32_t i = 0; i < sessions->count; i++) {
        struct session *session = &sessions->items[i];
        const struct owner_command *first = find_first(term, session->sender);
        if (first == NULL) {
            continue;
        }
        if (!peers_reachable(owners->co->peers, session->member) ||
            now_us - first->running.queued_us >= EXTENSION_MOST_US) {
            drop(owners, term, session);
        } else {
            offers_ask(owners, partition, session);
        }
    }
}
