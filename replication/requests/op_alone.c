/* Read-modify-writes that need no turn. See op_alone.h. */
#include "replication/requests/op_alone.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include <utlist.h>

#include "replication/replica/new_object.h"
#include "replication/requests/coordinator.h"
#include "replication/values/bundle.h"

/* From this size on it is cheaper to take a turn, in which all commands that wait for the key
 * share one write. */
#define SHARED_BYTES 32768

struct held_reply {
    struct held_reply *prev, *next;
    uint64_t tag;
    struct buf reply;
};

static void let_go(struct held_replies *held, struct held_reply *one) {
    assert(held->list != NULL);
    DL_DELETE(held->list, one);
    buf_free(&one->reply);
    pool_give(&held->spare, one);
}

void op_alone_free(struct held_replies *held) {
    while (held->list != NULL)
        let_go(held, held->list);
    pool_free(&held->spare);
}

/* Answers the client with `reply`, which is taken over. */
static void answer(struct coordinator *co, uint64_t tag, struct buf *reply) {
    struct client_reply *out = coordinator_reply_new(co, RD_OK);
    if (out == NULL) {
        coordinator_turn_away(co, &(struct requester){.tag = tag}, RD_ENOMEM, "out of memory");
        return;
    }
    out->reply = *reply;
    *reply = (struct buf){0};
    effects_reply(co->core->effects, tag, out);
}

uint64_t op_alone_stored(struct coordinator *co, struct held_replies *held,
                         const struct asker *asker, enum rd_err err) {
    struct held_reply *one = asker->held;
    assert(asker->kind == ASKER_COMPUTED && one != NULL);
    uint64_t tag = one->tag;
    if (err == RD_OK)
        answer(co, tag, &one->reply);
    let_go(held, one);
    return tag;
}

/* Makes past->object the key's copy, and keeps the reply until that is on disk. `old`: the copy
 * before; NULL: both have a value. */
static bool store(struct coordinator *co, struct held_replies *held, struct request *head,
                  struct replica_past *past, const struct object *old) {
    struct held_reply *one = pool_take(&held->spare, sizeof(*one));
    const struct asker asker = {
        .kind = ASKER_COMPUTED, .member = MEMBER_SELF, .held = one, .since_us = head->started_us};
    if (one == NULL ||
        (old != NULL ? replica_put_whole(co->replica, head->key, past, old, NULL, &asker)
                     : replica_put(co->replica, head->key, past, NULL, &asker)) != RD_OK) {
        pool_give(&held->spare, one);
        return false;
    }
    *one = (struct held_reply){.tag = head->from.tag, .reply = head->rmw->reply};
    head->rmw->reply = (struct buf){0};
    DL_APPEND(held->list, one);
    op_rmw_wake(co, head);
    return true;
}

/* Makes the new object in the place of past->object. False: a turn has to say what is wrong. */
static bool make_next(struct coordinator *co, struct request *head, struct replica_past *past) {
    const struct rmw *rmw = head->rmw;
    const struct change change = {.value = head->order.value,
                                  .elements = rmw->collects ? &rmw->change : NULL,
                                  .expires_ms = head->order.expires_ms,
                                  .computed = true};
    char why[BIRTH_WHY_BYTES];
    struct dot dot;
    return birth_use_level(co->birth, op_rmw_level(head), why) &&
           new_object_make(co->core, &change, &past->object, &dot) == RD_OK;
}

/* True of an object with a value that a computation neither changes nor borrows from without a
 * reference. So it needs no copy. */
static bool can_be_lent(const struct object *object) {
    return object->bundle != NULL ||
           (object->count == 1 && object_is_plain(object) && object_has_value(object));
}

/* As op_rmw_compute. Afterwards the basis is a copy of `object` if `*has_copy`, else empty: then
 * the key has a value, and keeps one. */
static enum rd_err compute(struct coordinator *co, struct request *head,
                           const struct object *object, bool *writes, bool *has_copy) {
    struct rmw *rmw = head->rmw;
    enum rd_err err;
    *has_copy = !can_be_lent(object);
    if (*has_copy) {
        err = object_copy(object, &rmw->basis);
        return err != RD_OK ? err : op_rmw_compute(co, head, &rmw->basis, writes);
    }
    rmw->basis = *object;
    err = op_rmw_compute(co, head, object, writes);
    rmw->basis = (struct object){0};
    *has_copy = head->order.value == NULL && elements_count(&rmw->elements) == 0;
    return err == RD_OK && *has_copy ? object_copy(object, &rmw->basis) : err;
}

static bool run(struct coordinator *co, struct held_replies *held, struct request *head,
                struct replica_past *past) {
    struct rmw *rmw = head->rmw;
    const struct bundle *bundle = past->object.bundle;
    bool writes, has_copy;
    if ((bundle != NULL && bundle->row->len >= SHARED_BYTES) ||
        compute(co, head, &past->object, &writes, &has_copy) != RD_OK)
        return false;
    if (rmw->err != RD_OK) {
        struct client_reply *failure = op_rmw_reply(co, head);
        if (failure != NULL)
            effects_reply(co->core->effects, head->from.tag, failure);
        return failure != NULL;
    }
    if (writes || past->entry != NULL) /* else the reply rests on what is on disk */
        return (!writes || make_next(co, head, past)) &&
               store(co, held, head, past, has_copy ? &rmw->basis : NULL);
    answer(co, head->from.tag, &rmw->reply);
    return true;
}

bool op_alone_run(struct coordinator *co, struct held_replies *held,
                  const struct client_request *client, struct blob *key, uint16_t slot,
                  uint64_t since_us) {
    const struct resp_slice name = {key->bytes, key->len};
    char why[BIRTH_WHY_BYTES];
    struct replica_past past;
    assert(client->op == CLIENT_RMW && client->value != NULL);
    if (!birth_can_use_level(co->birth, client->level, why) || op_rmw_has_turn(co, name) ||
        !replica_past_whole(co->replica, name, slot, &past))
        return false;
    struct rmw rmw = {.confirmed = true,
                      .heard_all = true,
                      .basis_digest = past.digest,
                      .writer = new_object_writer(co->core, NULL)};
    struct request head; /* in no table: it only carries what the computation looks at */
    memset(&head, 0, offsetof(struct request, write));
    head.from.tag = client->tag;
    head.key = key;
    head.hash_slot = slot;
    head.started_us = since_us;
    head.order.rmw = client->value;
    head.rmw = &rmw;
    bool done = run(co, held, &head, &past);
    object_free(&past.object);
    blob_unref(head.order.value);
    op_rmw_clear(&rmw);
    return done;
}
