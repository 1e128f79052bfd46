/* See set_barrier.h, and owners.h for the terms. Subrequests refer to the SET by its id, since it
 * may end before them. */
#include "replication/owner/set_barrier.h"

#include "replication/owner/common/duties.h"
#include "replication/owner/common/sender.h"
#include "replication/requests/read/op_read.h"
#include "replication/requests/write/op_write.h"
#include "replication/values/actors.h"

static struct requester part_of(const struct request *write, enum part part) {
    return (struct requester){.kind = FROM_PART, .id = part, .tag = request_id(write)};
}

/* Step 1. As with a read repair, nobody answers. A collection cannot be sent without its nodes. */
static enum rd_err spread(struct coordinator *co, const struct request *write,
                          const struct homes *homes, const struct object *known) {
    struct wire_msg msg = {.kind = WIRE_WRITE};
    struct blob *encoded = NULL;
    struct object copy;
    if (known->collection != NULL)
        return RD_OK;
    enum rd_err err = object_encode_blob(known, &encoded);
    if (err != RD_OK)
        return err;
    msg.write.key = request_key(write);
    msg.write.object = (struct resp_slice){encoded->bytes, encoded->len};
    watched_touch(&co->core->watched, write->key);
    for (uint8_t rank = 0; rank < homes->count; rank++)
        if (homes->members[rank] != MEMBER_SELF && peers_say(co->peers, homes->members[rank], &msg))
            coordinator_carries(co, homes->members[rank], encoded->len);
    blob_unref(encoded);
    err = object_copy(known, &copy);
    return err != RD_OK ? err : replica_merge(co->replica, write->key, &copy, &(struct asker){0});
}

/* False for a cluster that serves only GET and SET, which must not pay for an owner. A node that
 * has just started knows no owner, but sees what commands have left in the key. */
static bool may_have_commands(const struct partition *partition, const struct object *known) {
    for (uint32_t i = 0; i < known->version.count; i++)
        if (known->version.entries[i].actor.epoch > ACTORS_LOGGED)
            return true;
    return known->deleted_stamp != 0 || (partition != NULL && partition->following.promised != 0);
}

bool set_barrier_begin(struct owners *owners, const struct request *write,
                       const struct object *known) {
    const uint16_t number = partition_of_name(&owners->keys.map, request_key(write));
    struct homes homes;
    if (!may_have_commands(owners->partitions[number], known) ||
        owners->core->conf.conflict_resolution != CONFLICT_SIBLINGS)
        return false;
    homes_find(&owners->liveness, number, &homes);
    if (write->args.w < homes.majority || !liveness_has_majority(&owners->liveness, &homes) ||
        homes_rank(&homes, MEMBER_SELF) == homes.count ||
        spread(owners->co, write, &homes, known) != RD_OK)
        return false;
    struct owner_command *command =
        duties_new_command(owners, write->key, TASK_REFRESH); /* step 2 */
    if (command == NULL)
        return false;
    command->r = command->w = 1;
    command->sending.from = part_of(write, PART_SET_BARRIER);
    command->sending.is_counted = true;
    sender_submit(owners, command);
    return true;
}

/* Step 3. False: it could not be begun. */
static bool read_majority(struct owners *owners, const struct request *write) {
    const struct requester from = part_of(write, PART_SET_READ);
    struct request *read;
    struct homes homes;
    if (coordinator_open_at(owners->co, REQUEST_READ, &from, write->key, write->hash_slot, &read) !=
        RD_OK)
        return false;
    homes_find(&owners->liveness, write->partition, &homes);
    read->silent = liveness_silent_ranks(&owners->liveness, &homes);
    op_read_for_command(owners->co, read, homes.majority, false);
    return true;
}

void set_barrier_on_part(struct owners *owners, const struct requester *from,
                         const struct client_reply *reply) {
    struct request *write = coordinator_find(owners->co, from->tag);
    const bool is_good = reply != NULL && reply->err == RD_OK;
    if (write == NULL || write->write.barrier != WRITE_BARRIER_AWAITED)
        return;
    if (is_good && from->id == PART_SET_READ)
        op_write_on_barrier(owners->co, write, &reply->object);
    else if (!is_good || !read_majority(owners, write))
        op_write_on_barrier(owners->co, write, NULL);
}
