/* Deleting a page of keys. See op_flush.h. */
#include "replication/requests/scan/op_flush.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/requests/common/far_write.h"

#include "replication/requests/scan/op_scan_reply.h"
#include "replication/requests/scan/op_scan_wave.h"
#include "replication/values/counting.h"

/* How an acknowledgement names its item. */
#define ITEM_BITS 16

static uint64_t round_of(const struct request *request, uint32_t item) {
    return request->scan.round << ITEM_BITS | item;
}

void op_flush_free(struct op_flush *op) {
    for (uint32_t i = 0; i < op->count; i++) {
        blob_unref(op->items[i].key);
        object_free(&op->items[i].deleted);
    }
    free(op->items);
    *op = (struct op_flush){0};
}

bool op_flush_has_database(const struct op_flush *op, uint32_t database) {
    for (uint32_t i = 0; i < op->count; i++)
        if (database_of((struct resp_slice){op->items[i].key->bytes, op->items[i].key->len}) ==
            database)
            return true;
    return false;
}

static bool may_fold(const struct object *object) {
    for (uint32_t i = 0; i < object->count; i++)
        if (object->siblings[i].part)
            return true;
    return object->collection != NULL;
}

static enum rd_err make_room(struct op_flush *op) {
    if (op->count < op->cap)
        return RD_OK;
    uint32_t cap = op->cap == 0 ? 64 : op->cap * 2;
    struct flush_item *grown = realloc(op->items, cap * sizeof(*grown));
    if (grown == NULL)
        return RD_ENOMEM;
    op->items = grown;
    op->cap = cap;
    return RD_OK;
}

static bool has_only_floors(const struct object *object) {
    for (uint32_t i = 0; i < object->count; i++)
        if (!sibling_is_floors(&object->siblings[i]))
            return false;
    return object->collection == NULL;
}

/* Elements are removed by a write with a dot, and a counter leaves its floors (floors.h) under one.
 * This node may have no copy of the key that would remember it, so it is a new actor's. */
static enum rd_err remove_all(struct core *core, struct object *held, struct blob *floors) {
    const bool has_elements = held->collection != NULL;
    struct context all;
    enum rd_err err = object_context(held, &all);
    if (err != RD_OK)
        return err;
    hlc_seen(&core->hlc, object_newest_stamp(held));
    const uint64_t stamp = hlc_next(&core->hlc, core->now.wall_us);
    collection_unref(held->collection);
    held->collection = NULL;
    err = object_remove(held, &all, stamp, NULL);
    context_free(&all);
    if (err != RD_OK || (!has_elements && floors == NULL))
        return err;
    const struct dot dot = actors_fresh(&core->actors, &core->prng);
    held->deleted_stamp = stamp;
    return floors != NULL ? counting_leave_floors(held, floors, &dot, stamp)
                          : version_advance(&held->version, &dot);
}

static enum rd_err make_tombstone(struct core *core, struct object *held) {
    static const struct actor nobody;
    struct blob *floors = NULL;
    if (RD_PLANTED(core, FLUSH_LEAVES_NO_FLOORS))
        return remove_all(core, held, NULL);
    if (held->count > 0 && has_only_floors(held))
        return RD_OK;
    enum rd_err err =
        counting_floors_after(held, NULL, false, &nobody, core->now.wall_us / 1000, &floors);
    if (err == RD_OK)
        err = remove_all(core, held, floors);
    blob_unref(floors);
    return err;
}

enum rd_err op_flush_add(struct coordinator *co, struct request *request, struct blob *key,
                         struct object *held, bool live) {
    struct op_flush *op = &request->scan.deletion;
    assert(op->count < 1u << ITEM_BITS);
    const bool folds = may_fold(held) && !RD_PLANTED(co->core, FLUSH_IGNORES_FOLDS);
    enum rd_err err = make_room(op);
    if (err == RD_OK)
        err = make_tombstone(co->core, held);
    if (err != RD_OK)
        return err;
    struct flush_item *item = &op->items[op->count++];
    *item = (struct flush_item){.key = blob_ref(key), .deleted = *held, .may_fold = folds};
    *held = (struct object){0};
    op->deleted += live;
    return RD_OK;
}

/* Lists the homes of the item's key; false if too few of them can be reached. */
static bool find_homes(struct coordinator *co, struct request *request, struct flush_item *item) {
    uint16_t slot = slot_of_key(co->core->conf.partitioner, item->key->bytes, item->key->len);
    uint32_t reachable = 0, healthy = 0, w = request->args.w;
    item->home_count =
        (uint8_t)placement_quorum(co->placement, slot_partition(slot, co->core->conf.partitions),
                                  request->scan.is_strict, item->homes);
    for (uint8_t i = 0; i < item->home_count; i++) {
        bool filling = member_is_filling(&co->members->items[item->homes[i]]);
        item->filling |= (uint16_t)(filling << i);
        reachable += !filling && coordinator_can_ask(co, item->homes[i]);
        healthy += !filling && coordinator_healthy(co, item->homes[i]);
    }
    const uint32_t fewest = scan_wave_least_quorum(co, &request->scan, w, item->home_count);
    const uint32_t wanted = (uint32_t)least(w, item->home_count);
    item->needed = (uint8_t)least(wanted, most(healthy, fewest));
    request->scan.stand_ins = (uint32_t)most(request->scan.stand_ins, wanted - item->needed);
    if (reachable >= item->needed)
        return true;
    co->core->stats.quorum_failures_write++;
    coordinator_fail(co, request, RD_ENOQUORUM, "%u of %u replicas can be reached, %u are needed",
                     reachable, item->home_count, item->needed);
    return false;
}

static enum rd_err make_frame(const struct request *request, uint32_t i, struct blob **out) {
    const struct flush_item *item = &request->scan.deletion.items[i];
    struct buf bytes = {0};
    struct wire_msg msg = {.kind = WIRE_WRITE};
    enum rd_err err = object_encode(&item->deleted, &bytes);
    if (err == RD_OK) {
        msg.write.id = request_id(request);
        msg.write.round = round_of(request, i);
        msg.write.key = (struct resp_slice){item->key->bytes, item->key->len};
        msg.write.object = resp_slice_of(&bytes);
        err = wire_encode(&msg, out);
    }
    buf_free(&bytes);
    return err;
}

static void keep_hint(struct coordinator *co, const struct flush_item *item) {
    struct hint_owed owed = {0};
    struct object copy = {0};
    for (uint8_t h = 0; h < item->home_count; h++)
        if (!coordinator_healthy(co, item->homes[h]))
            (void)hint_owe(&owed, &co->members->items[item->homes[h]].id);
    if (owed.count == 0)
        return;
    if (object_copy(&item->deleted, &copy) == RD_OK &&
        replica_keep(co->hints, item->key, &copy, &owed, &(const struct asker){0}) == RD_OK)
        co->core->stats.hints_kept++;
    else
        hint_ledger_dropped(co->hints->ledger, &owed);
}

/* Sends one item to all its homes in reach. */
static void send_item(struct coordinator *co, struct request *request, uint32_t i) {
    struct flush_item *item = &request->scan.deletion.items[i];
    struct blob *frame;
    watched_touch(&co->core->watched, item->key);
    if (make_frame(request, i, &frame) != RD_OK)
        return; /* too few will have been asked */
    for (uint8_t h = 0; h < item->home_count; h++)
        if (item->homes[h] != MEMBER_SELF && peers_send(co->peers, item->homes[h], frame))
            item->asked |= (uint16_t)(1u << h);
    blob_unref(frame);
    far_write_object(co, item->key, &item->deleted);
    if (item->needed < least(request->args.w, item->home_count))
        keep_hint(co, item);
    for (uint8_t h = 0; h < item->home_count; h++) {
        struct asker asker = request_asker(request, round_of(request, i));
        if (item->homes[h] == MEMBER_SELF &&
            replica_merge(co->replica, item->key, &item->deleted, &asker) == RD_OK)
            item->asked |= (uint16_t)(1u << h);
    }
    request->scan.deletion.open += (uint32_t)__builtin_popcount(item->asked);
    object_free(&item->deleted);
}

static void fail_unknown(struct coordinator *co, struct request *request) {
    const struct op_flush *op = &request->scan.deletion;
    co->core->stats.quorum_failures_write++;
    coordinator_fail(co, request, RD_EUNKNOWN,
                     "%u of %u keys are surely deleted, the others may have been", op->done,
                     op->count);
}

/* True if the item may still get as many acknowledgements as it needs. */
static bool may_succeed(const struct flush_item *item) {
    unsigned open = (unsigned)__builtin_popcount(item->asked & ~item->answered & ~item->filling);
    return item->good + open >= item->needed;
}

void op_flush_begin(struct coordinator *co, struct request *request) {
    struct op_flush *op = &request->scan.deletion;
    assert(op->open == 0 && op->done == 0);
    request->scan.state = SCAN_DELETING;
    for (uint32_t i = 0; i < op->count; i++)
        if (!find_homes(co, request, &op->items[i]))
            return;
    for (uint32_t i = 0; i < op->count; i++)
        send_item(co, request, i);
    for (uint32_t i = 0; i < op->count; i++)
        if (!may_succeed(&op->items[i])) {
            fail_unknown(co, request);
            return;
        }
    if (op->count == 0)
        op_scan_finish(co, request);
}

/* Counts one home's answer to one item; false if the request has ended. */
static bool count(struct coordinator *co, struct request *request, struct flush_item *item,
                  uint16_t member, bool good) {
    struct op_flush *op = &request->scan.deletion;
    for (uint8_t h = 0; h < item->home_count; h++) {
        uint16_t bit = (uint16_t)(1u << h);
        if (item->homes[h] != member || (item->asked & bit) == 0 || (item->answered & bit) != 0)
            continue;
        item->answered |= bit;
        assert(op->open > 0);
        op->open--;
        if ((item->filling & bit) != 0)
            continue;
        if (good && ++item->good == item->needed)
            op->done++;
        if (!good && item->good < item->needed && !may_succeed(item)) {
            fail_unknown(co, request);
            return false;
        }
    }
    if (op->done < op->count)
        return true;
    if (!request->replied) {
        bool stays = op->open > 0;
        op_scan_finish(co, request);
        return stays;
    }
    if (op->open > 0)
        return true;
    coordinator_close(co, request);
    return false;
}

void op_flush_answer(struct coordinator *co, struct request *request,
                     const struct write_answer *answer) {
    struct op_flush *op = &request->scan.deletion;
    const uint64_t round = answer->round;
    uint32_t i = (uint32_t)(round & ((1u << ITEM_BITS) - 1));
    if (request->scan.state != SCAN_DELETING || i >= op->count || round != round_of(request, i)) {
        co->core->stats.late_answers++;
        return;
    }
    op->items[i].is_overtaken |= op->items[i].may_fold && answer->uncovered > 0;
    count(co, request, &op->items[i], answer->member, answer->err == RD_OK);
}

void op_flush_lost(struct coordinator *co, struct request *request, uint16_t member) {
    struct op_flush *op = &request->scan.deletion;
    for (uint32_t i = 0; i < op->count; i++)
        if (!count(co, request, &op->items[i], member, false))
            return;
}

void op_flush_expired(struct coordinator *co, struct request *request) {
    struct op_flush *op = &request->scan.deletion;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct flush_item *item = &op->items[i];
        for (uint8_t h = 0; h < item->home_count; h++)
            if ((item->asked & ~item->answered & 1u << h) != 0 && item->homes[h] != MEMBER_SELF)
                peers_missed(co->peers, item->homes[h], request->started_us);
    }
    if (request->replied)
        coordinator_close(co, request);
    else
        fail_unknown(co, request);
}

void op_flush_check(const struct op_flush *op) {
    uint32_t open = 0, done = 0;
    assert(op->count <= op->cap && op->deleted <= op->count);
    for (uint32_t i = 0; i < op->count; i++) {
        const struct flush_item *item = &op->items[i];
        assert((item->answered & ~item->asked) == 0 && item->asked >> item->home_count == 0);
        assert(item->needed <= item->home_count);
        assert(item->good <= __builtin_popcount(item->answered & ~item->filling));
        open += (uint32_t)__builtin_popcount(item->asked & ~item->answered);
        done += item->good >= item->needed;
    }
    assert(open == op->open && done == op->done);
}
