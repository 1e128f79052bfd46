/* The part of a replay (replay.h) for a command whose keys the cluster would refuse with
 * -CROSSSLOT. It runs on temporary copies in one slot, and what it has changed is copied back. */
#include "tools/import/replay_private.h"

#define TEMPORARY_NAME_BYTES 48

static struct transfer_key renamed(struct transfer_key key, struct resp_slice name) {
    key.name = name;
    return key;
}

/* The index of the first key of the command that has the same name as key `index`. */
static size_t first_with_name(const struct source_command *command, size_t index) {
    size_t first = 0;
    while (!resp_slice_equal(command->keys[first].name, command->keys[index].name)) {
        first++;
    }
    return first;
}

static void read_both(struct replay *replay, const struct source_command *command,
                      struct key_values *real, struct key_values *temporary) {
    char name[TEMPORARY_NAME_BYTES];
    for (size_t i = 0; i < command->key_count; i++) {
        snprintf(name, sizeof name, "{redynamo-tools import}%zu", first_with_name(command, i));
        key_values_add(real, replay_transfer(replay), command->keys[i]);
        key_values_add(temporary, replay_transfer(replay),
                       (struct source_key){command->db, resp_slice_text(name)});
    }
    key_values_read_cluster(real, &replay->importer);
}

/* The names of a command's keys point into its words. */
static void run_on(struct replay *replay, struct source_command *command,
                   const struct key_values *temporary) {
    for (size_t i = 0; i < command->argc; i++) {
        for (size_t k = 0; k < command->key_count; k++) {
            if (command->argv[i].data == command->keys[k].name.data) {
                command->argv[i] = temporary->keys[k].name;
            }
        }
    }
    sender_flush(&replay->importer.sender);
    replay_queue(replay, command);
    replay_flush(replay);
}

void replay_across_slots(struct replay *replay, struct source_command *command) {
    struct transfer *transfer = replay_transfer(replay);
    struct key_values real = {0};
    struct key_values temporary = {0};
    const uint64_t imported = transfer->keys;
    read_both(replay, command, &real, &temporary);
    for (size_t i = 0; i < real.count && transfer_goes_on(transfer); i++) {
        const struct transfer_key copy = renamed(real.keys[i], temporary.keys[i].name);
        replay_write_key(replay, &copy);
    }
    if (transfer_goes_on(transfer)) {
        run_on(replay, command, &temporary);
        key_values_read_cluster(&temporary, &replay->importer);
    }
    for (size_t i = 0; i < real.count && transfer_goes_on(transfer); i++) {
        const struct transfer_key result = renamed(temporary.keys[i], real.keys[i].name);
        if (result.expires_ms != real.keys[i].expires_ms ||
            !resp_slice_equal(result.payload, real.keys[i].payload)) {
            replay_write_key(replay, &result);
        }
        replay_write_key(replay,
                         &(struct transfer_key){.db = command->db, .name = temporary.keys[i].name});
    }
    sender_flush(&replay->importer.sender);
    transfer->keys = imported;
    key_values_free(&temporary);
    key_values_free(&real);
}
