/* See set_barrier.h, and owners.h for the terms. Subrequests refer to the SET by its id, since it
 * may end before them. */
#include "replication/owner/set_barrier.h"

#include "replication/owner/common/duties.h"
#include "replication/owner/common/sender.h"
#include "replication/owner/execution/hidden_values.h"
#include "replication/requests/read/op_read.h"
#include "replication/requests/write/op_write.h"
#include "replication/values/object_elements.h"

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

/* Steps 2 and 4. `question` is taken over, and may be NULL. */
static void ask_owner(struct owners *owners, const struct request *write, enum part_kind part,
                      struct blob *question) {
    struct owner_command *command = duties_new_command(owners, write->key, TASK_REFRESH);
    if (command == NULL) {
        blob_unref(question);
        return;
    }
    command->payload = question;
    command->r = command->w = 1;
    command->sending.from = part_of(write, part);
    command->sending.is_counted = true;
    command->sending.needs_owner = true;
    sender_submit(owners, command);
}

/* An owner of an older release cannot answer step 4, without which the others could lose a SET. */
static bool has_older_release(const struct owners *owners, const struct homes *homes) {
    for (uint8_t rank = 0; rank < homes->count; rank++) {
        const uint16_t member = homes->members[rank];
        const uint64_t protocol =
            member != MEMBER_SELF ? peers_protocol(owners->co->peers, member) : 0;
        if (protocol != 0 && protocol < HIDDEN_VALUES_PROTOCOL)
            return true;
    }
    return false;
}

bool set_barrier_begin(struct owners *owners, const struct request *write,
                       const struct object *known) {
    const uint16_t number = partition_of_name(&owners->keys.map, request_key(write));
    const bool is_gone = !object_has_dot(known, &write->write.dot);
    struct blob *question;
    struct homes homes;
    homes_find(&owners->liveness, number, &homes);
    if (owners->core->conf.conflict_resolution != CONFLICT_SIBLINGS ||
        RD_PLANTED(owners->core, NO_SET_BARRIER) ||
        (is_gone && RD_PLANTED(owners->core, HIDDEN_SET_IS_LOST)) ||
        !liveness_has_majority(&owners->liveness, &homes) || has_older_release(owners, &homes))
        return false;
    if (!is_gone && spread(owners->co, write, &homes, known) == RD_OK)
        ask_owner(owners, write, PART_SET_BARRIER, NULL);
    if (is_gone && hidden_values_ask(request_key(write), &write->write.dot, &question) == RD_OK)
        ask_owner(owners, write, PART_SET_HIDDEN, question);
    return true;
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
    op_read_start(owners->co, read, homes.majority, false);
}

void set_barrier_on_part(struct owners *owners, const struct requester *from,
                         const struct client_reply *reply) {
    struct request *write = coordinator_find(owners->co, from->tag);
    if (write == NULL || write->write.barrier != WRITE_BARRIER_AWAITED)
        return;
    if (reply == NULL || reply->err != RD_OK)
        return; /* its deadline ends the SET: one request must not end another (requests.c) */
    if (from->id == PART_SET_BARRIER)
        read_majority(owners, write);
    else if (from->id == PART_SET_HIDDEN)
        op_write_on_removal(
            owners->co, write,
            hidden_values_read_answer(reply, owners_now_us(owners) - write->started_us));
    else
        op_write_on_barrier(owners->co, write,
                            object_is_empty(&reply->parts) ? &reply->object : &reply->parts);
}
