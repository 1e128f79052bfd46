/* Delivers the results of commands to their senders. term.c decides when. See term.h. */
#include "replication/cluster/clocks.h"
#include "replication/owner/common/sender.h"
#include "replication/owner/log/term.h"

void term_send_result(struct owners *owners, const struct partition *partition,
                      const struct session *session, uint64_t id, const struct result *result) {
    struct owner_message message =
        partition_message(partition, MESSAGE_RESULT, partition->term->epoch);
    message.sender = session->sender;
    struct packer *packer = outbox_open(&owners->outbox, session->member, &message);
    result_pack(packer, id, result);
    if (result->executed_us != 0)
        pack_number(packer, result->executed_us);
    outbox_close(&owners->outbox);
}

void term_wake(struct owners *owners, const struct entry *entry) {
    struct awaited *awaited = &owners->co->awaited;
    for (uint32_t i = 0; awaited_any(awaited) && i < entry->count; i++) {
        const struct key_change *change = &entry->changes[i];
        const struct resp_slice name = {change->name->bytes, change->name->len};
        if (change->wakes == WAKES_ONE)
            awaited_wake(awaited, name);
        else if (change->wakes == WAKES_ALL)
            awaited_wake_all(awaited, name);
    }
}

void term_report_expiries(const struct owners *owners, const struct entry *entry) {
    const struct coordinator *co = owners->co;
    for (uint32_t i = 0; i < entry->count; i++) {
        const struct key_change *change = &entry->changes[i];
        if ((change->field_expiry_ms | change->key_expiry_ms) == 0)
            continue;
        const struct row_name row = {change->slot, {change->name->bytes, change->name->len}};
        co->on_overwrite(co->overwrite_arg, &row, change->field_expiry_ms, change->key_expiry_ms);
    }
}

/* True if this node's time has leapt ahead since the command set a TTL, which then ends early by as
 * much. A machine that was frozen with its clocks learns that only from the followers' answers. */
static bool has_early_deadline(const struct owners *owners, const struct owner_command *command) {
    const struct instant then = command->running.dated, now = owners->core->now;
    return then.mono_us != 0 && !command->running.is_skipped && command->result.err == RD_OK &&
           now.wall_us > then.wall_us + (now.mono_us - then.mono_us) + CLOCKS_NEAR_MS * 1000;
}

void term_forget_early_replies(const struct owners *owners, struct partition *partition) {
    enum { NO_LOG_ID = 2 }; /* those of logs are odd */
    for (struct owner_command *at = partition->route.sent; at != NULL; at = at->sending.next)
        if (has_early_deadline(owners, at))
            at->sending.log_id = NO_LOG_ID;
}

/* A sender asks again for all results up to `answered`, so that stays below those that wait. */
void term_answer_command(struct owners *owners, struct partition *partition,
                         struct owner_command *command, bool is_early) {
    struct session *session = sessions_find(&partition->log.sessions, command->sender);
    const bool is_own = command->sender == owners->core->process;
    if (session != NULL)
        session->waiting--;
    if (is_own && sender_awaits(command)) {
        sender_on_result(owners, command);
    } else if (!is_own && session != NULL) {
        session->last_sent = most(session->last_sent, command->id);
        if (!is_early)
            session->answered = most(session->answered, command->id);
        if (session->waiting == 0)
            session->answered = session->last_sent;
        if (command->id > session->floor)
            term_send_result(owners, partition, session, command->id, &command->result);
    }
    command_unref(&owners->commands, command);
}

void term_answer_commands(struct owners *owners, struct partition *partition, struct entry *entry,
                          enum rd_err err, const char *text) {
    if (err == RD_OK)
        term_report_expiries(owners, entry);
    while (entry->commands != NULL) {
        struct owner_command *command = entry->commands;
        entry->commands = command->running.next;
        if (!command->running.is_skipped && command->result.err == RD_OK && err != RD_OK &&
            (err != RD_EUNKNOWN || command_may_write(command)))
            command_fail(command, err, "%s", text);
        if (has_early_deadline(owners, command))
            command_fail(
                command, RD_EUNKNOWN,
                "the clock of the node that computed it was behind, as after a suspension: "
                "the write has happened, but its TTL may end early");
        command->result.fallbacks = (uint32_t)most(command->result.fallbacks, entry->fallbacks);
        term_answer_command(owners, partition, command, false);
    }
}

void term_answer(struct owners *owners, struct partition *partition, struct entry *entry) {
    partition->term->active_us = owners_now_us(owners);
    term_answer_commands(owners, partition, entry, RD_OK, NULL);
    entry_free(&owners->keys, entry);
}
