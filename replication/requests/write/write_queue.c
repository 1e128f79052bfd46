/* Writes that wait for each other's rows. See write_queue.h. */
#include "replication/requests/write/write_queue.h"

#include <assert.h>
#include <string.h>

#include "compat/compat.h"
#include "replication/core/lent.h"
#include "replication/replica/new_object.h"
#include "replication/requests/common/coordinator.h"
#include "replication/requests/write/op_write.h"
#include "replication/requests/write/over_limit.h"
#include "replication/requests/write/write_begin.h"
#include "replication/values/patch/object_patch.h"
#include "replication/values/ring/slot.h"

void write_queue_init(struct write_queue *queue, struct coordinator *co) {
    memset(queue, 0, sizeof(*queue));
    queue->co = co;
}

void write_queue_free(struct write_queue *queue) {
    for (uint32_t i = 0; i < queue->waiting_count; i++) {
        blob_unref(queue->waiting[i].key);
        blob_unref(queue->waiting[i].value);
    }
    for (uint32_t i = 0; i < queue->arrived_count; i++) {
        blob_unref(queue->arrived[i].key);
        blob_unref(queue->arrived[i].row);
        object_free(&queue->arrived[i].sent);
    }
    queue->waiting_count = queue->arrived_count = 0;
}

static struct resp_slice name_of(const struct blob *key) {
    return (struct resp_slice){key->bytes, key->len};
}

/* Memory may bring these rows while the first of them is worked on. */
static void expect_rows(const struct core *core, const struct row_name *rows, uint32_t count) {
    if (core->view.prefetch != NULL && count > 1)
        core->view.prefetch(core->view.arg, rows, count, true);
}

/* ---- clients --------------------------------------------------------------------------------- */

/* Lets a plain SET wait if this node is a home of its key.
 * False: it is not to wait. */
static bool let_wait(struct write_queue *queue, const struct client_request *client) {
    const struct coordinator *co = queue->co;
    const struct core *core = co->core;
    bool plain = client->op == CLIENT_WRITE && client->value != NULL && !client->with_context;
    if (!plain)
        return false;
    struct waiting_write *write = &queue->waiting[queue->waiting_count];
    write->slot = slot_of_key(core->conf.partitioner, client->key, client->key_len);
    const uint16_t partition = slot_partition(write->slot, core->conf.partitions);
    write->alone = core->conf.n == 1 || co->members->count == 1;
    /* where others are to be asked, and no row is in memory, it would wait for nothing */
    bool gains = write->alone || core->view.prefetch != NULL;
    if (!coordinator_is_home(co, partition) || !gains || core->store_err != RD_OK ||
        core->disk_state == DISK_FULL || over_limit_anywhere(core) ||
        blob_new(client->key, client->key_len, &write->key) != RD_OK)
        return false;
    assert(queue->waiting_count < WRITE_QUEUE_MAX);
    if (!write->alone)
        placement_expect(co->placement, partition);
    write->value = blob_ref(client->value);
    write->connection = client->connection;
    write->tag = client->tag;
    write->expires_ms = client->expires_ms;
    write->w = client->w;
    write->since_us = core->now.mono_us;
    queue->waiting_count++;
    return true;
}

void write_queue_add(struct write_queue *queue, const struct client_request *client) {
    struct coordinator *co = queue->co;
    struct blob *key;
    if (let_wait(queue, client)) {
        if (queue->waiting_count == WRITE_QUEUE_MAX)
            write_queue_run_clients(queue);
        return;
    }
    write_queue_run_clients(queue);
    if (!client->with_context &&
        co->hooks.takes_set(co->hooks.arg, client, co->members->count == 1))
        return;
    enum rd_err err = blob_new(client->key, client->key_len, &key);
    if (err != RD_OK) {
        coordinator_turn_away(co, &(struct requester){.tag = client->tag}, err, rd_err_text(err));
        return;
    }
    uint16_t slot = slot_of_key(co->core->conf.partitioner, key->bytes, key->len);
    struct request *request = write_begin(co, client, key, slot);
    if (request != NULL)
        op_write_start(co, request); /* this goes to the replicas */
    blob_unref(key);
}

/* Carries out a write that nobody else is to hear of: there is no other home, and memory has what
 * the new object goes on from. False: it takes more than that, and nothing was done. */
static bool put_alone(struct coordinator *co, const struct waiting_write *write) {
    struct replica_past past;
    struct dot dot;
    if (!write->alone || !replica_past(co->replica, name_of(write->key), write->slot, &past))
        return false;
    const struct change change = {
        .value = write->value, .expires_ms = write->expires_ms, .newest_stamp = past.stamp};
    const struct asker asker = {
        .kind = ASKER_CLIENT, .member = MEMBER_SELF, .id = write->tag, .since_us = write->since_us};
    if (new_object_make(co->core, &change, &past.object, &dot) == RD_OK)
        return replica_put(co->replica, write->key, &past, NULL, &asker) == RD_OK;
    object_free(&past.object);
    return false;
}

/* The path with its middle left out, for a node that is the key's only home. False: the write needs
 * a request, and nothing was done. */
static bool run_alone(struct coordinator *co, const struct waiting_write *write,
                      const struct client_request *client) {
    const struct coordinator_hooks *hooks = &co->hooks;
    if (co->members->count > 1)
        return put_alone(co, write);
    return hooks->takes_set(hooks->arg, client, false) || put_alone(co, write) ||
           hooks->takes_set(hooks->arg, client, true);
}

void write_queue_run_clients(struct write_queue *queue) {
    struct row_name rows[WRITE_QUEUE_MAX];
    uint32_t count = queue->waiting_count;
    for (uint32_t i = 0; i < count; i++)
        rows[i] = (struct row_name){queue->waiting[i].slot, name_of(queue->waiting[i].key)};
    expect_rows(queue->co->core, rows, count);
    queue->waiting_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct waiting_write *write = &queue->waiting[i];
        const struct client_request client = {.op = CLIENT_WRITE,
                                              .tag = write->tag,
                                              .key = write->key->bytes,
                                              .key_len = write->key->len,
                                              .value = write->value,
                                              .expires_ms = write->expires_ms,
                                              .connection = write->connection,
                                              .w = write->w};
        struct request *request = NULL;
        if (!run_alone(queue->co, write, &client))
            request = write_begin(queue->co, &client, write->key, write->slot);
        if (request != NULL)
            op_write_start(queue->co, request);
        blob_unref(write->key);
        blob_unref(write->value);
    }
}

void write_queue_abandon(struct write_queue *queue, const struct abandoned *abandoned) {
    const struct core *core = queue->co->core;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < queue->waiting_count; i++) {
        const struct waiting_write write = queue->waiting[i];
        if (core->now.mono_us < write.since_us + core_request_us(core) &&
            !abandoned->has_tag(abandoned->arg, write.tag)) {
            queue->waiting[kept++] = write;
            continue;
        }
        coordinator_turn_away(queue->co, &(struct requester){.tag = write.tag}, RD_ENOQUORUM,
                              "this node has stood still; nothing was written");
        blob_unref(write.key);
        blob_unref(write.value);
    }
    queue->waiting_count = kept;
}

void write_queue_stored(struct write_queue *queue, uint64_t tag, enum rd_err err) {
    const struct requester client = {.tag = tag};
    if (err == RD_OK)
        effects_push(queue->co->core->effects, EFF_STORED)->stored.tag = tag;
    else
        coordinator_turn_away(queue->co, &client, err,
                              err == RD_EUNKNOWN
                                  ? "it was not stored in time: the write may have happened"
                                  : rd_err_text(err));
}

/* ---- peers ----------------------------------------------------------------------------------- */

void write_queue_refuse(const struct write_queue *queue, const struct asker *asker,
                        enum rd_err err) {
    struct wire_msg msg = {.kind = WIRE_WRITE_ANSWER};
    if (asker->kind != ASKER_PEER)
        return;
    msg.write_answer.id = asker->id;
    msg.write_answer.round = asker->round;
    msg.write_answer.err = err;
    peers_say(queue->co->peers, asker->member, &msg);
}

static void run_peers(struct write_queue *queue) {
    struct row_name rows[WRITE_QUEUE_MAX];
    uint32_t count = queue->arrived_count;
    for (uint32_t i = 0; i < count; i++)
        rows[i] = (struct row_name){queue->arrived[i].slot, name_of(queue->arrived[i].key)};
    expect_rows(queue->co->core, rows, count);
    queue->arrived_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct arrived_write *write = &queue->arrived[i];
        const struct asker *asker = &write->asker;
        const enum rd_err err = replica_take(queue->co->replica, write->key, write->slot,
                                             &write->sent, write->row, asker);
        blob_unref(write->key);
        blob_unref(write->row);
        object_free(&write->sent);
        if (err != RD_OK)
            write_queue_refuse(queue, asker, err);
    }
}

/* The next of `arrived` has its key and its object. */
static void line_up(struct write_queue *queue, const struct asker *asker) {
    const struct core *core = queue->co->core;
    struct arrived_write *write = &queue->arrived[queue->arrived_count];
    write->slot = slot_of_key(core->conf.partitioner, write->key->bytes, write->key->len);
    write->asker = *asker;
    if (++queue->arrived_count == WRITE_QUEUE_MAX || core->view.prefetch == NULL)
        run_peers(queue);
}

enum rd_err write_queue_add_peer(struct write_queue *queue, struct resp_slice key,
                                 struct resp_slice row, struct object *sent,
                                 const struct asker *asker) {
    const struct core *core = queue->co->core;
    struct arrived_write *write = &queue->arrived[queue->arrived_count];
    assert(queue->arrived_count < WRITE_QUEUE_MAX);
    enum rd_err err = blob_new(key.data, key.len, &write->key);
    if (err == RD_OK) {
        err = compat_is_old_row(row) || object_patch_is_delta(row)
                  ? object_encode_blob(sent, &write->row)
                  : lent_keep(core->lent, row, &write->row);
        if (err != RD_OK)
            blob_unref(write->key);
    }
    if (err != RD_OK) {
        object_free(sent);
        return err;
    }
    write->sent = *sent;
    line_up(queue, asker);
    return RD_OK;
}

void write_queue_run(struct write_queue *queue) {
    if (queue->arrived_count > 0)
        run_peers(queue);
    if (queue->waiting_count > 0)
        write_queue_run_clients(queue);
}
