/* Reads under a follower's lease. See leased_reads.h, and owners.h for the terms. */
#include "replication/owner/leased_reads.h"

#include "compat/compat.h"
#include "replication/owner/common/sender.h"
#include "replication/owner/execution/long_command.h"
#include "replication/owner/leases/read_lease.h"
#include "replication/owner/waiting/queue.h"

/* With eviction, OBJECT FREQ and IDLETIME need a node that has kept track of the key. */
static bool knows_use(const struct core *core, const struct owner_command *command) {
    struct key_use use = {0};
    return core->limit.cluster_state == 0 ||
           memory_limit_find_use(&core->limit, command_key_name(command), core->now.wall_us / 1000,
                                 &use);
}

/* True if the command is a read that needs nothing of the owner but current rows. */
static bool can_compute(const struct core *core, const struct owner_command *command) {
    if (command_may_write(command) || command->r > 2 || command->sending.has_failed_check ||
        command->resumes ||
        (command->waits_us | command->behind_us | command->reserves_ms | command->hold |
         command->parked_id) != 0 ||
        !readiness_is_whole(core, command_key_name(command)) || !knows_use(core, command) ||
        core->rmw == NULL) {
        return false;
    }
    struct rmw_output out = {0};
    (void)core->rmw(core->rmw_arg,
                    &(struct rmw_input){.payload = command->payload, .is_large = true}, &out);
    buf_free(&out.reply);
    return !out.has_script;
}

static bool is_covered(struct owners *owners, struct partition *partition,
                       const struct owner_command *command) {
    return partition->term == NULL && read_lease_use(owners, partition, owners->clock) &&
           read_lease_is_settled(owners, partition, command_key_name(command));
}

/* False: it stays ready. */
static bool take(struct owners *owners, struct partition *partition,
                 struct owner_command *command) {
    const struct owner_command *next = command->sending.successor;
    if (!command->only_reads || command->sending.state != COMMAND_READY ||
        command->partition != partition->number ||
        (next != NULL && next->sending.state == COMMAND_SENT) ||
        !read_lease_is_for(owners->core, command_key_name(command)) ||
        !is_covered(owners, partition, command) || !can_compute(owners->core, command) ||
        command->running.keys != NULL || /* a term of this node has left it in its queue */
        queue_prepare_leased(owners, partition, command) != RD_OK) {
        return false;
    }
    sender_move(owners, command, COMMAND_LEASED);
    return true;
}

void leased_reads_begin(struct owners *owners, struct partition *partition) {
    struct owner_command **next = &partition->route.ready;
    while (*next != NULL) {
        struct owner_command *last = *next;
        if (last->sending.predecessor != NULL || !take(owners, partition, last)) {
            next = &last->sending.next;
            continue;
        }
        while (last->sending.successor != NULL &&
               take(owners, partition, last->sending.successor)) {
            last = last->sending.successor;
        }
        sender_hold_successors(owners, last);
    }
}

/* Of a loaded key: true if the owner would show the same. */
static bool is_current(const struct owners *owners, const struct partition *partition,
                       const struct working_key *key) {
    const struct object *object = working_key_held(key);
    return key->reading == NULL && !working_key_is_damaged(key) && working_key_is_stored(key) &&
           !compat_has_pages(object->collection) &&
           !read_lease_is_expiring(object, owners->core->now.wall_us / 1000) &&
           read_lease_is_settled(owners, partition, working_key_name(key));
}

enum readiness leased_reads_assess(struct owners *owners, struct partition *partition,
                                   const struct owner_command *command) {
    const struct running *running = &command->running;
    if (long_command_holds_up(command)) {
        return WAITS;
    }
    for (uint32_t i = running->key_count; i > 0; i--) { /* the last row is loaded last */
        const enum pin_state state = working_key_update(&owners->keys, running->keys[i - 1]);
        if (state != PIN_LOADED) {
            return state == PIN_LOADING ? WAITS : FAILS;
        }
    }
    if (running->job != NULL) {
        return READY;
    }
    bool is_fit = running->lost_jobs == 0 && is_covered(owners, partition, command);
    for (uint32_t i = 0; is_fit && i < running->key_count; i++) {
        is_fit = is_current(owners, partition, running->keys[i]);
    }
    return is_fit ? READY : FAILS;
}

void leased_reads_give_up(struct owners *owners, struct owner_command *command) {
    command->sending.has_failed_check = true;
    sender_take_back(owners, command, false);
}

/* A read that pauses, or is given up, takes its successors out of the list. */
void leased_reads_finish(const struct command_batch *batch, struct entry *entry) {
    struct owners *owners = batch->owners;
    const bool has_written = entry->count > 0;
    entry_free(&owners->keys, entry);
    for (uint32_t i = 0; i < batch->count; i++) {
        struct owner_command *command = batch->commands[i];
        if (command->sending.state != COMMAND_LEASED) {
            continue;
        }
        if (has_written || command->result.err != RD_OK) {
            leased_reads_give_up(owners, command);
        } else {
            owners->core->stats.reads_leased++;
            sender_finish(owners, command);
        }
    }
}
