/* Reads that wait for no entry. See passing.h, and owners.h for the terms. */
#include "replication/owner/batches/passing.h"

#include "replication/owner/leases/hold.h"
#include "replication/owner/leases/read_lease.h"
#include "replication/owner/leases/read_round.h"

#define MOST_LOOKS 1024 /* at entries and their changes, for one batch */

/* Rule 1, by the sender's hash. */
static bool is_confirmed_by_sender(const struct term *term, const struct owner_command *command) {
    return term->homes.majority == 2 && command->hash != 0 &&
           term_has_follower(term, command->sender);
}

/* Rule 1, by the owner's lease. */
static bool is_leased(const struct command_batch *batch, const struct owner_command *command) {
    struct owners *owners = batch->owners;
    return command->r <= batch->term->homes.majority &&
           read_lease_is_for(owners->core, command_key_name(command)) &&
           read_lease_use(owners, batch->partition, owners->clock);
}

/* Rule 1, by a read round. That was a moment ago, when an expired key may still have lived. */
static bool is_in_round(const struct command_batch *batch, const struct owner_command *command) {
    const uint64_t now_ms = batch->owners->core->now.wall_us / 1000;
    bool is_covered = read_round_covers(batch->owners, batch->partition, command->round, now_ms);
    for (uint32_t i = 0; is_covered && i < command->running.key_count; i++) {
        const struct key_draft *draft = command->running.keys[i]->draft;
        is_covered = !draft->has_changed && !read_lease_is_expiring(&draft->basis, now_ms);
    }
    return is_covered;
}

/* Rule 3. */
static bool is_own_read(const struct command_batch *batch, const struct owner_command *command) {
    return command->sender == batch->owners->core->process && command->task == TASK_COMPUTE &&
           (command->only_reads ||
            (command->running.has_script && command->w == batch->term->homes.majority)) &&
           !command->monotonic && !hold_concerns(command) && !command->resumes &&
           (command->waits_us | command->behind_us) == 0;
}

static bool is_short_read(const struct owner_command *command) {
    return !command_may_write(command) && command_is_of_client(command) &&
           !command->running.has_script && command->running.job == NULL;
}

static bool is_candidate(const struct command_batch *batch, uint32_t index) {
    const struct owner_command *command = batch->commands[index];
    if (command->running.is_skipped || command->result.verdict != VERDICT_DONE ||
        !batch->clearances[index].is_verified)
        return false;
    if (is_short_read(command))
        return is_confirmed_by_sender(batch->term, command) || is_leased(batch, command) ||
               is_in_round(batch, command) || RD_PLANTED(batch->owners->core, ANY_READ_PASSES);
    return is_own_read(batch, command) && is_leased(batch, command);
}

/* Finds the drafts whose rows hold an entry that a majority has yet to store. Entries that are not
 * applied need no search, since their keys have overlays. False: there are too many. */
static bool mark_unanswered(const struct command_batch *batch) {
    const struct term *term = batch->term;
    uint64_t looks = 0;
    for (const struct entry *entry = term->passed != NULL ? term->passed->next : term->unreleased;
         entry != NULL && entry->index <= batch->partition->log.applied; entry = entry->next) {
        looks += 1 + entry->count;
        if (looks > MOST_LOOKS)
            return false;
        for (uint32_t i = 0; i < entry->count; i++) {
            const struct blob *name = entry->changes[i].name;
            const struct working_key *key = working_set_find(
                &batch->owners->keys, (struct resp_slice){name->bytes, name->len}, false);
            if (key != NULL && key->draft != NULL)
                key->draft->is_unanswered = true;
        }
    }
    return true;
}

static bool shows_open_write(const struct command_batch *batch,
                             const struct owner_command *command) {
    const struct core *core = batch->owners->core;
    for (uint32_t i = 0; i < command->running.key_count; i++) {
        const struct key_draft *draft = command->running.keys[i]->draft;
        if (draft->has_changed || draft->writes || draft->standing.is_unstored ||
            (draft->standing.is_scarce && command_may_write(command)) ||
            (draft->key->overlay != NULL && !RD_PLANTED(core, READ_PASSES_AN_OPEN_WRITE)) ||
            (draft->is_unanswered && !RD_PLANTED(core, READ_PASSES_AN_UNSTORED_WRITE)))
            return true;
    }
    return false;
}

/* The first entry of a term has the changes that it has adopted, and is not passed. */
void passing_mark(struct command_batch *batch) {
    const struct term *term = batch->term;
    bool is_marked = false;
    if (term == NULL || term->homes.count == 1 || term->is_shared || term->homes.is_strict ||
        (term->unreleased != NULL && term->unreleased->resets.id != 0) ||
        read_lease_hides_rows(batch->owners, batch->partition))
        return;
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct owner_command *command = batch->commands[i];
        const bool may_pass = is_candidate(batch, i);
        if (may_pass && !is_marked && !mark_unanswered(batch))
            return;
        is_marked |= may_pass;
        if (may_pass && !shows_open_write(batch, command)) {
            struct node_stats *stats = &batch->owners->core->stats;
            batch->clearances[i].passes = true;
            *(command->round != 0 ? &stats->reads_in_rounds : &stats->reads_leased) +=
                command->sender == batch->owners->core->process;
        } else if (command->sending.predecessor == NULL) {
            read_round_note_miss(batch->partition, command->round);
        }
    }
}

bool passing_admits_barrier(const struct command_batch *batch,
                            const struct owner_command *command) {
    const struct term *term = batch->term;
    return command_awaits_log(command) && !command->running.is_repeat &&
           command->result.verdict == VERDICT_DONE && partition_is_settled(batch->partition) &&
           (term->unreleased == NULL || term->unreleased->resets.id == 0) &&
           !read_lease_hides_rows(batch->owners, batch->partition) &&
           (is_confirmed_by_sender(term, command) || is_leased(batch, command));
}
