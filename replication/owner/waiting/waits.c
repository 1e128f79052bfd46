/* The table of the reasons to wait. See waits.h, and owners.h for the terms. */
#include "replication/owner/waiting/waits.h"

#include <assert.h>

#include "replication/owner/execution/long_command.h"
#include "replication/owner/waiting/catch_up.h"

static const struct wait_rule rules[WAIT_REASONS] = {
    [WAIT_NONE] = {.name = "nothing"},
    [WAIT_LINE] = {.name = "earlier commands", .parking = PARKS_ALWAYS},
    [WAIT_STALLED_LINE] = {"earlier commands and a key", PARKS_ALWAYS, .joins_lines = true},
    [WAIT_LOCK] = {"a locked key", PARKS_ALWAYS, .joins_lines = true},
    [WAIT_BLOCKED] = {"a blocked client", PARKS_ALWAYS, .is_brief = true},
    [WAIT_JOB] = {"its job", PARKS_AT_ONCE, .joins_lines = true},
    [WAIT_ROW] = {"a row", PARKS_LATER, .joins_lines = true},
    [WAIT_PULL] = {"a pull", PARKS_LATER, .joins_lines = true},
    [WAIT_STORE] = {.name = "the disk"},
    [WAIT_HASHES] = {.name = "hashes"},
    [WAIT_READING] = {.name = "a quorum read"},
    [WAIT_SHARED_READING] = {"a quorum read in a shared log", PARKS_LATER, .joins_lines = true},
    [WAIT_FETCH] = {"a follower's row", PARKS_LATER, .joins_lines = true},
    [WAIT_CATCH_UP] = {"a follower's pull", PARKS_LATER, .joins_lines = true},
    [WAIT_LONG_CATCH_UP] = {"a follower's long pull", PARKS_LATER, .joins_lines = true,
                            .extends_deadlines = true},
    [WAIT_MINORITY] = {"the minority", .is_for_minority = true},
    [WAIT_WIDE_READING] = {"a read of all replicas", PARKS_LATER, .joins_lines = true,
                           .is_for_minority = true},
    [WAIT_MINORITY_READING] = {"a read of the minority", PARKS_LATER, .is_for_minority = true},
    [WAIT_HINTS] = {.name = "a search for hints"},
    [WAIT_REPLICAS] = {.name = "replicas"},
};

const struct wait_rule *waits_rule(const struct owner_command *command) {
    const struct wait_rule *rule = &rules[command->running.wait];
    assert(rule->name != NULL);
    return rule;
}

void waits_note(struct owners *owners, struct owner_command *command, enum wait_reason reason) {
    if (command->running.wait == reason)
        return;
    command->running.wait = reason;
    core_trace(owners->core, "partition %u: command %llu of member %u waits for %s",
               command->partition, (unsigned long long)command->id, command->running.member,
               waits_rule(command)->name);
}

enum wait_reason waits_find_job(const struct owner_command *command) {
    if (!long_command_holds_up(command))
        return WAIT_NONE;
    return command->running.job != NULL ? WAIT_JOB : WAIT_LOCK;
}

enum wait_reason waits_find_row(const struct owner_command *command) {
    for (uint32_t i = command->running.key_count; i > 0; i--) {
        const struct working_key *key = command->running.keys[i - 1];
        if (working_key_state(key) == PIN_LOADING)
            return WAIT_ROW;
        if (catch_up_is_awaited(key) && command_may_write(command))
            return WAIT_CATCH_UP;
        if (key->reading != NULL && key->reading->open_serial != 0 &&
            replica_is_catching_up(key->row))
            return WAIT_PULL;
    }
    return WAIT_NONE;
}

/* A command whose job is running has begun, so no line holds it up. */
static bool is_behind(const struct owner_command *command) {
    const struct running *running = &command->running;
    for (uint32_t i = 0; running->job == NULL && i < running->key_count; i++) {
        const struct key_waiter *first = running->keys[i]->line;
        if (first != NULL && (running->ticket == 0 || first->ticket < running->ticket))
            return !command_is_short_read(command);
    }
    return false;
}

enum wait_reason waits_find_line(const struct owner_command *command) {
    if (!is_behind(command))
        return WAIT_NONE;
    return waits_find_job(command) == WAIT_NONE && waits_find_row(command) == WAIT_NONE
               ? WAIT_LINE
               : WAIT_STALLED_LINE;
}
