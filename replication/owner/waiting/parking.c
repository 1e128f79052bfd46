/* Parked commands. See parking.h, and owners.h for the terms.
 *
 * The state of a parked command moves into a new struct owner_command, in term->parked. That reuses
 * `sending.prev` and `sending.next` as links, and `sending.started_us` for when the sender last
 * asked. */
#include "replication/owner/waiting/parking.h"

#include <utlist.h>

#include "replication/owner/execution/long_command.h"
#include "replication/owner/waiting/readiness.h"
#include "replication/owner/waiting/waits.h"

/* Parking delays a command by up to a tick, so short waits for a row are sat out (rule 1). */
#define BRIEF_WAIT_US (2 * (uint64_t)OWNERS_TICK_US)

#define ABSENCE_SHARE 4 /* of request-timeout: for so long a sender need not ask */

/* ---- who could go on ------------------------------------------------------------------------- */

static bool has_queued_predecessor(const struct partition *partition,
                                   const struct owner_command *command) {
    const struct session *session = sessions_find(&partition->log.sessions, command->sender);
    return command->after > most(session->last, session->floor);
}

/* Its stored reason may be out of date, so this looks at its keys. A TASK_REFRESH uses none. */
static bool awaits_its_keys(const struct owner_command *command) {
    return command->task != TASK_REFRESH &&
           (waits_find_line(command) != WAIT_NONE || waits_find_job(command) != WAIT_NONE ||
            waits_find_row(command) != WAIT_NONE);
}

/* One that waits for the same followers as `command` would gain nothing. */
const struct owner_command *parking_find_passer(const struct owners *owners,
                                                const struct partition *partition,
                                                const struct owner_command *command) {
    const struct owner_command *at = command->running.next;
    const bool awaits_minority = command->running.wait == WAIT_MINORITY;
    while (at != NULL &&
           (has_queued_predecessor(partition, at) || awaits_its_keys(at) ||
            (awaits_minority && readiness_lacks_minority(owners, partition->term, at))))
        at = at->running.next;
    return at;
}

/* ---- making way ------------------------------------------------------------------------------ */

/* False while a search for hints points to the command, or if its sender is no known peer. */
static bool can_be_kept(const struct owners *owners, const struct owner_command *command) {
    return command->running.hints != HINTS_AWAITED &&
           liveness_find_process(&owners->liveness, command->sender) != MEMBER_NONE;
}

/* Rule 6. Parking costs round trips to a majority, so it does not pay if all followers are far. */
static uint64_t minority_wait_us(const struct owners *owners, const struct term *term) {
    uint64_t trip_us = 0;
    if (readiness_far_ranks(owners, term) != 0)
        return 0;
    for (uint8_t rank = 0; rank < term->homes.count; rank++)
        if (term->followers[rank].is_enrolled)
            trip_us =
                most(trip_us, liveness_distance_us(&owners->liveness, term->homes.members[rank]));
    return 2 * trip_us + BRIEF_WAIT_US;
}

bool parking_is_due(const struct owners *owners, const struct term *term,
                    const struct owner_command *command) {
    const uint64_t waited_us = owners_now_us(owners) - command->running.queued_us;
    const struct wait_rule *rule = waits_rule(command);
    if (rule->parking == PARKS_ALWAYS)
        return true;
    if (RD_PLANTED(owners->core, FAR_WAIT_HOLDS_UP_THE_LOG) && rule->is_for_minority)
        return false;
    return can_be_kept(owners, command) &&
           (rule->parking == PARKS_AT_ONCE ||
            (rule->parking == PARKS_LATER && waited_us >= BRIEF_WAIT_US) ||
            (rule->is_for_minority && waited_us >= minority_wait_us(owners, term)));
}

/* False if the command cannot be kept, and is only returned. */
static bool park(struct owners *owners, struct owner_command *command) {
    if (!can_be_kept(owners, command)) {
        command_decide(command, VERDICT_RETURNED, RD_OK); /* an error would restart its timeout */
        return false;
    }
    command_decide(command, VERDICT_RETURNED, RESULT_PARKED);
    if (command->running.ticket == 0)
        command->running.ticket = ++owners->serial;
    return true;
}

void parking_decide(struct owners *owners, struct term *term, struct owner_command *command) {
    const struct wait_rule *rule = waits_rule(command);
    const bool is_first_time = command->running.ticket == 0;
    if (!park(owners, command))
        return;
    command->result.existed = rule->is_brief && is_first_time;
    if (rule->is_for_minority)
        term->parks_chains_until_us = owners_now_us(owners) + BRIEF_WAIT_US;
    if (rule->joins_lines && !long_command_try_unlock(command))
        command_line_up(command);
}

void parking_decide_successor(struct owners *owners, const struct term *term,
                              struct owner_command *command) {
    const struct running *running = &command->running;
    if (owners_now_us(owners) < term->parks_chains_until_us && running->key_count > 0 &&
        running->job == NULL && running->waiter_count == 0)
        (void)park(owners, command);
    else
        command_decide(command, VERDICT_RETURNED, RD_OK);
}

/* ---- what is kept ---------------------------------------------------------------------------- */

void parking_keep(struct owners *owners, struct term *term, struct owner_command *command) {
    struct owner_command *kept = command_new(&owners->commands);
    if (kept == NULL)
        return;
    if (command->task == TASK_CONTEXT_PUT && /* other tasks have only key names in `others` */
        buf_append(&kept->others, buf_data(&command->others), buf_len(&command->others)) != RD_OK) {
        command_unref(&owners->commands, kept);
        return;
    }
    kept->task = command->task;
    kept->slot = command->slot;
    kept->partition = command->partition;
    kept->key = blob_ref(command->key);
    kept->payload = blob_ref(command->payload);
    kept->sender = command->sender;
    kept->id = command->id;
    kept->sending.started_us = owners_now_us(owners);
    command_move_running(command, kept);
    DL_APPEND2(term->parked, kept, sending.prev, sending.next);
}

static void forget(struct owners *owners, struct term *term, struct owner_command *kept) {
    DL_DELETE2(term->parked, kept, sending.prev, sending.next);
    command_unref(&owners->commands, kept);
}

/* Senders ask in the order in which their commands were returned, so the search is short. */
bool parking_resume(struct owners *owners, struct term *term, struct owner_command *command) {
    struct owner_command *kept = term->parked;
    while (kept != NULL && (kept->id != command->parked_id || kept->sender != command->sender))
        kept = kept->sending.next;
    if (kept == NULL || kept->task != command->task ||
        !resp_slice_equal(command_key_name(kept), command_key_name(command)))
        return false;
    blob_unref(command->payload);
    command->payload = blob_ref(kept->payload);
    if (command->task == TASK_CONTEXT_PUT) {
        buf_free(&command->others);
        command->others = kept->others;
        kept->others = (struct buf){0};
    }
    command_move_running(kept, command);
    forget(owners, term, kept);
    return true;
}

/* Forgetting is always safe (rule 3). But it would waste a job, so its sender gets more time while
 * it gives signs of life. One that has failed gets none: other commands wait for these keys. */
static bool is_abandoned(const struct owners *owners, const struct owner_command *kept) {
    const struct liveness *liveness = &owners->liveness;
    const uint64_t since_us = most(kept->sending.started_us, liveness->late_us);
    const uint64_t absent_us = owners_now_us(owners) - since_us;
    const uint16_t member = kept->running.member;
    const uint64_t way_us = 2 * liveness_distance_us(liveness, member);
    uint64_t limit_us = owners_timeout_us(owners) / ABSENCE_SHARE + way_us;
    if (kept->running.job != NULL && absent_us >= BRIEF_WAIT_US + way_us) {
        const uint16_t sender = liveness_find_process(liveness, kept->sender);
        liveness_probe(liveness, sender);
        if (sender != MEMBER_NONE && !liveness_is_silent(liveness, sender))
            limit_us += owners_timeout_us(owners) + liveness_delay_us(liveness, member, since_us);
    }
    return absent_us >= limit_us;
}

void parking_tick(struct owners *owners, struct term *term) {
    for (struct owner_command *kept = term->parked, *next; kept != NULL; kept = next) {
        next = kept->sending.next;
        if (is_abandoned(owners, kept))
            forget(owners, term, kept);
    }
}

void parking_forget(struct owners *owners, struct term *term, uint64_t sender) {
    for (struct owner_command *kept = term->parked, *next; kept != NULL; kept = next) {
        next = kept->sending.next;
        if (sender == 0 || kept->sender == sender)
            forget(owners, term, kept);
    }
}
