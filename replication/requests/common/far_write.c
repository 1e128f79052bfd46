/* Writes to other regions. See far_write.h.
 *
 * Invariant: each far replica has acknowledged, is awaited, or is in `missed`. A request is open
 * only while one is awaited. */
#include "replication/requests/common/far_write.h"

#include "replication/requests/common/together.h"

static uint32_t bit(size_t rank) {
    return UINT32_C(1) << rank;
}

/* ---- hints ----------------------------------------------------------------------------------- */

static void keep_hint(struct coordinator *co, struct blob *key, const struct op_far_write *op) {
    struct hint_owed owed = {0};
    struct object object;
    const struct asker nobody = {0};
    for (size_t i = 0; i < op->count; i++) {
        if ((op->missed & bit(i)) != 0) {
            (void)hint_owe(&owed, &co->members->items[op->members[i]].id);
        }
    }
    if (owed.count == 0 || !co->core->conf.hinted_handoff ||
        RD_PLANTED(co->core, NO_HINTS_FOR_FAR_HOMES)) {
        return;
    }
    enum rd_err err = object_decode_blob(op->row, true, &object);
    if (err == RD_OK) {
        err = replica_keep(co->hints, key, &object, &owed, &nobody);
    }
    if (err == RD_OK) {
        co->core->stats.hints_kept++;
    } else {
        hint_ledger_dropped(co->hints->ledger, &owed);
    }
}

void far_write_end(struct coordinator *co, struct request *request) {
    request->far.missed |= request->far.awaited;
    keep_hint(co, request->key, &request->far);
    coordinator_close(co, request);
}

/* ---- sending --------------------------------------------------------------------------------- */

/* Sends `object` to the replicas at `ranks`, and returns those to which it could. */
static uint32_t send_to(struct coordinator *co, const struct request *request, struct blob *object,
                        uint32_t ranks, uint64_t together) {
    struct wire_msg msg = {.kind = WIRE_WRITE};
    struct blob *frame = NULL;
    uint32_t sent = 0;
    if (ranks == 0) {
        return 0;
    }
    msg.write.id = request_id(request);
    msg.write.key = request_key(request);
    msg.write.object = (struct resp_slice){object->bytes, object->len};
    if (wire_encode_around(&msg, object, &frame) != RD_OK) {
        return 0;
    }
    for (size_t i = 0; i < request->far.count; i++) {
        const uint16_t member = request->far.members[i];
        if ((ranks & bit(i)) == 0 || !peers_send(co->peers, member, frame)) {
            continue;
        }
        sent |= bit(i);
        co->core->stats.far_bytes += frame->len;
        coordinator_carries(co, member, object->len);
        if (together != 0) {
            together_mark(co->core->effects, together);
        }
    }
    blob_unref(frame);
    return sent;
}

static uint32_t find_healthy(const struct coordinator *co, const struct op_far_write *op) {
    uint32_t ranks = 0;
    for (size_t i = 0; i < op->count; i++) {
        ranks |= peers_healthy(co->peers, op->members[i]) ? bit(i) : 0;
    }
    return ranks;
}

static uint32_t find_congested(const struct coordinator *co, const struct op_far_write *op) {
    uint32_t ranks = 0;
    for (size_t i = 0; i < op->count; i++) {
        ranks |= coordinator_congested(co, op->members[i]) ? bit(i) : 0;
    }
    return ranks;
}

bool far_write_send(struct coordinator *co, const struct far_write *write) {
    const struct node_conf *conf = &co->core->conf;
    const struct resp_slice key = {write->key->bytes, write->key->len};
    if (!conf->has_regions || strictness_has_key(&co->core->strictness, key)) {
        return false;
    }
    const uint16_t slot = slot_of_key(conf->partitioner, key.data, key.len);
    struct op_far_write op = {.row = write->row};
    struct request *request = NULL;
    op.count =
        (uint8_t)placement_far(co->placement, slot_partition(slot, conf->partitions), op.members);
    op.missed = bit(op.count) - 1;
    const uint32_t healthy = find_healthy(co, &op) & ~find_congested(co, &op);
    if (healthy == 0 || co->free_count == 0 ||
        coordinator_open_at(co, REQUEST_FAR_WRITE, &(const struct requester){.kind = FROM_NOBODY},
                            write->key, slot, &request) != RD_OK) {
        keep_hint(co, write->key, &op);
        return op.count > 0;
    }
    watched_touch(&co->core->watched, write->key);
    request->far = op;
    (void)blob_ref(op.row);
    coordinator_linger(co, request);
    const uint32_t readers = request->far.has_delta = write->delta != NULL ? healthy : 0;
    request->far.awaited = send_to(co, request, write->delta, readers, write->together);
    request->far.awaited |= send_to(co, request, write->row, healthy & ~readers, write->together);
    request->far.missed &= ~request->far.awaited;
    if (request->far.awaited == 0) {
        far_write_end(co, request);
    }
    return true;
}

void far_write_object(struct coordinator *co, struct blob *key, const struct object *object) {
    struct far_write write = {.key = key};
    if (co->core->conf.has_regions && object_encode_blob(object, &write.row) == RD_OK) {
        (void)far_write_send(co, &write);
        blob_unref(write.row);
    }
}

/* ---- answers --------------------------------------------------------------------------------- */

/* The bit of `member` if it is awaited, else 0. */
static uint32_t find_awaited(const struct op_far_write *op, uint16_t member) {
    for (size_t i = 0; i < op->count; i++) {
        if (op->members[i] == member) {
            return op->awaited & bit(i);
        }
    }
    return 0;
}

static void settle(struct coordinator *co, struct request *request, uint32_t rank, bool is_good) {
    request->far.awaited &= ~rank;
    request->far.missed |= is_good ? 0 : rank;
    if (request->far.awaited == 0) {
        far_write_end(co, request);
    }
}

void far_write_answer(struct coordinator *co, struct request *request,
                      const struct write_answer *answer) {
    struct op_far_write *op = &request->far;
    const uint32_t rank = find_awaited(op, answer->member);
    const bool lacks_base = answer->err == RD_EAGAIN && (op->has_delta & rank) != 0;
    op->has_delta &= ~rank;
    if (rank != 0) {
        peers_served_since(co->peers, answer->member, request->started_us);
    }
    if (!lacks_base || send_to(co, request, op->row, rank, 0) == 0) {
        settle(co, request, rank, answer->err == RD_OK);
    }
}

void far_write_lost(struct coordinator *co, struct request *request, uint16_t member) {
    settle(co, request, find_awaited(&request->far, member), false);
}

void far_write_expired(struct coordinator *co, struct request *request) {
    const struct op_far_write *op = &request->far;
    if (coordinator_waits_on(co, request, (find_healthy(co, op) & op->awaited) != 0)) {
        return;
    }
    for (size_t i = 0; i < op->count; i++) {
        if ((op->awaited & bit(i)) != 0) {
            peers_missed(co->peers, op->members[i], request->started_us);
        }
    }
    far_write_end(co, request);
}

void far_write_release(struct request *request) {
    blob_unref(request->far.row);
}

uint64_t far_write_oldest_us(const struct coordinator *co, uint16_t member) {
    uint64_t oldest_us = UINT64_MAX;
    for (const struct request *at = co->deadlines; at != NULL; at = at->next) {
        if (at->kind == REQUEST_FAR_WRITE && find_awaited(&at->far, member) != 0) {
            oldest_us = least(oldest_us, at->started_us);
        }
    }
    return oldest_us != UINT64_MAX ? oldest_us : 0;
}
