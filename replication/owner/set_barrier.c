/* See set_barrier.h, and owners.h for the terms. Subrequests refer to the SET by its id, since it
 * may end before them. */
#include "replication/owner/set_barrier.h"

#include "replication/owner/common/duties.h"
#include "replication/owner/common/sender.h"
#include "replication/owner/execution/seen_values.h"
#include "replication/requests/read/op_read.h"
#include "replication/requests/write/op_write.h"
#include "replication/values/object_elements.h"

/* A SET bears the owner's silence for this fraction of the time after which a takeover begins. */
#define SILENCE_SHARE 4

static struct requester part_of(const struct request *write, enum part_kind part) {
    return (struct requester){.kind = FROM_PART, .id = part, .tag = request_id(write)};
}

/* Makes `*out` (zeroed; to be freed) what can be sent of `known`. Elements that are in the nodes
 * of a tree cannot, so their place is taken by a collection that has seen no write. */
static enum rd_err copy_to_send(const struct object *known, struct object *out) {
    const enum rd_err err = object_copy(known, out);
    if (err != RD_OK || !object_has_nodes(known))
        return err;
    collection_unref(out->collection);
    out->collection = NULL;
    return object_collection(&(const struct object){0}, &out->collection);
}

/* Step 1. As with a read repair, nobody answers. */
static enum rd_err spread(struct coordinator *co, const struct request *write,
                          const struct homes *homes, const struct object *known) {
    struct wire_msg msg = {.kind = WIRE_WRITE};
    struct blob *encoded = NULL;
    struct object copy = {0};
    enum rd_err err = copy_to_send(known, &copy);
    if (err == RD_OK)
        err = object_encode_blob(&copy, &encoded);
    if (err != RD_OK) {
        object_free(&copy);
        return err;
    }
    msg.write.key = request_key(write);
    msg.write.object = (struct resp_slice){encoded->bytes, encoded->len};
    watched_touch(&co->core->watched, write->key);
    for (uint8_t rank = 0; rank < homes->count; rank++) {
        if (homes->members[rank] == MEMBER_SELF)
            err = replica_merge(co->replica, write->key, &copy, &(struct asker){0});
        else if (peers_say(co->peers, homes->members[rank], &msg))
            coordinator_carries(co, homes->members[rank], encoded->len);
    }
    blob_unref(encoded);
    object_free(&copy);
    return err;
}

/* Step 2. Error: RD_ENOMEM. */
static enum rd_err ask_owner(struct owners *owners, const struct request *write,
                             enum part_kind part) {
    struct blob *question;
    if (seen_values_ask(request_key(write), &write->write.dot, &question) != RD_OK)
        return RD_ENOMEM;
    struct owner_command *command = duties_new_command(owners, write->key, TASK_REFRESH);
    if (command == NULL) {
        blob_unref(question);
        return RD_ENOMEM;
    }
    command->payload = question;
    command->r = command->w = 1;
    command->sending.from = part_of(write, part);
    command->sending.is_counted = true;
    command->sending.needs_owner = true;
    sender_submit(owners, command);
    return RD_OK;
}

static void review_later(struct owners *owners, struct request *write) {
    coordinator_hedge_at(owners->co, write, owners_now_us(owners) + OWNERS_TICK_US);
}

bool set_barrier_begin(struct owners *owners, struct request *write, const struct object *known) {
    const bool is_gone = !object_has_dot(known, &write->write.dot);
    struct homes homes;
    if (owners->core->conf.conflict_resolution != CONFLICT_SIBLINGS ||
        (is_gone && RD_PLANTED(owners->core, HIDDEN_SET_IS_LOST)))
        return false;
    if (is_gone)
        write->write.removal = WRITE_REMOVED_UNSEEN; /* unless the owner says otherwise */
    homes_find(&owners->liveness, partition_of_name(&owners->keys.map, request_key(write)), &homes);
    if (write->write.barrier == WRITE_BARRIER_ABANDONED ||
        RD_PLANTED(owners->core, NO_SET_BARRIER) ||
        !liveness_has_majority(&owners->liveness, &homes) ||
        spread(owners->co, write, &homes, known) != RD_OK ||
        ask_owner(owners, write, is_gone ? PART_SET_GONE : PART_SET_BARRIER) != RD_OK)
        return false;
    review_later(owners, write);
    return true;
}

/* The key's owner, its relay, or the replica that has been asked for it; else MEMBER_SELF. */
static uint16_t awaited_member(const struct owners *owners, const struct request *write) {
    const struct partition *partition =
        owners->partitions[partition_of_name(&owners->keys.map, request_key(write))];
    if (partition == NULL)
        return MEMBER_SELF;
    if (partition->route.is_valid)
        return partition->route.via;
    return partition->route.asked_us != 0 ? partition->route.asked : MEMBER_SELF;
}

/* An owner that is only busy answers probes. It gets as much time as the last round can spare. */
void set_barrier_review(struct owners *owners, struct request *write) {
    if (write->write.barrier != WRITE_BARRIER_AWAITED)
        return;
    const uint16_t member = awaited_member(owners, write);
    const uint64_t most_silence_us = owners->co->peers->failure.patience_us / SILENCE_SHARE;
    const uint64_t most_us = owners_timeout_us(owners) / 2 + 2 * owners->core->farthest_us;
    if (liveness_silence_us(&owners->liveness, member) >= most_silence_us ||
        owners_now_us(owners) - write->started_us >= most_us)
        op_write_end_barrier(owners->co, write, WRITE_BARRIER_ABANDONED);
    else
        liveness_probe(&owners->liveness, member);
    review_later(owners, write);
}

/* Step 3. */
static void read_majority(struct owners *owners, const struct request *write) {
    const struct requester from = part_of(write, PART_SET_READ);
    struct request *read;
    struct homes homes;
    if (coordinator_open_at(owners->co, REQUEST_READ, &from, write->key, write->hash_slot, &read) !=
        RD_OK)
        return;
    homes_find(&owners->liveness, write->partition, &homes);
    read->silent = liveness_silent_ranks(&owners->liveness, &homes);
    read->read.homes_only = true;
    read->read.ask_all = true; /* a replica that has just begun to hang must not delay it */
    op_read_start(owners->co, read, homes.majority, false);
}

void set_barrier_on_part(struct owners *owners, const struct requester *from,
                         const struct client_reply *reply) {
    struct request *write = coordinator_find(owners->co, from->tag);
    if (write == NULL || write->write.barrier != WRITE_BARRIER_AWAITED)
        return;
    if (reply == NULL || reply->err != RD_OK) {
        op_write_end_barrier(owners->co, write, WRITE_BARRIER_ABANDONED);
    } else if (from->id == PART_SET_READ) {
        const struct object *found =
            object_is_empty(&reply->parts) ? &reply->object : &reply->parts;
        if (object_merge(&write->write.seen, found, NULL) == RD_OK)
            op_write_end_barrier(owners->co, write, WRITE_BARRIER_PASSED);
    } else {
        if (seen_values_is_seen(reply))
            write->write.removal = WRITE_REMOVED_SEEN;
        if (from->id == PART_SET_GONE)
            op_write_end_barrier(owners->co, write, WRITE_BARRIER_PASSED);
        else
            read_majority(owners, write);
    }
}
