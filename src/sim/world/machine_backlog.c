/* Commands that wait behind short jobs get their time anew when one of those ends. The owner says
 * so with a BUSY of 0 ms (replication/owner/common/message.h). */
#include "replication/owner/common/partition_number.h"
#include "sim/world/machine.h"

static uint16_t partition_of_op(const struct world *world, const struct op *op) {
    const struct node_conf *conf = &world->conf.node;
    const uint32_t database = database_of((struct resp_slice){op->key->bytes, op->key->len});
    return database_set_has(&world->strict, database)
               ? partition_of_database(conf, database)
               : slot_partition(slot_of_key(conf->partitioner, op->key->bytes, op->key->len),
                                conf->partitions);
}

/* True if it goes to an owner. */
static bool is_command(const struct world *world, const struct op *op) {
    if (op->kind != CLIENT_WRITE)
        return op->kind == CLIENT_RMW;
    return op->value == NULL || op->is_strict ||
           node_orders_sets(world->machines[op->node].node,
                            (struct resp_slice){op->key->bytes, op->key->len});
}

static void renew(struct world *world, uint32_t node, uint64_t partition) {
    for (size_t k = world->first_open; k < world->history.count; k++) {
        struct op *op = world->history.ops[k];
        if (op->node == node && !op->answered && is_command(world, op) &&
            partition_of_op(world, op) == partition)
            op->repeated_us = world->now_us;
    }
}

void machine_note_backlog(struct world *world, uint32_t node, const struct blob *frame) {
    if (world->conf.node.long_work_nodes == 0 || trace_frame_kind(frame) != WIRE_OWNERS)
        return;
    struct unpacker unpacker = trace_frame_messages(frame);
    struct owner_message message;
    while (unpack_has_more(&unpacker) && message_unpack(&unpacker, SLOT_COUNT, &message))
        if (message.kind == MESSAGE_BUSY && message.busy.ms == 0)
            renew(world, node, message.partition);
}

void machine_note_job_answer(struct world *world, uint32_t node, const struct op *op) {
    if (world->machines[node].job_ended_us > op->asked_us && op->key != NULL &&
        is_command(world, op))
        renew(world, node, partition_of_op(world, op));
}
