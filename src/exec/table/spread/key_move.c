/* The steps of one key's move. See key_move.h. */
#include "exec/table/spread/key_move.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/bounds.h"
#include "replication/collection/collection.h"
#include "replication/values/hll.h"

#define MB_SHIFT 20
#define MOST_REFUSALS 4 /* a second one is rare: whoever changes the target deletes the source */

static void drop_value(struct key_move *move) {
    blob_unref(move->source.value.bytes);
    blob_unref(move->target.place.value);
    move->source.value.bytes = move->target.place.value = NULL;
}

void key_move_fail(struct key_move *move, enum rd_err err, const char *text) {
    drop_value(move);
    move->step = KEY_MOVE_FAILED;
    move->err = err;
    (void)snprintf(move->text, sizeof move->text, "%s", text[0] != '\0' ? text : rd_err_text(err));
}

/* Enters `step`, whose request has been sent unless there is an error. */
static void enter(struct key_move *move, enum key_move_step step, enum rd_err err) {
    move->step = step;
    if (err != RD_OK) {
        key_move_fail(move, err, "");
    }
}

static void read_key(struct key_move *move, enum key_move_step step, struct cross_key *key) {
    struct client_request read = {.op = CLIENT_READ, .monotonic = true};
    key->awaited = CROSS_OBJECT;
    enter(move, step, cross_key_submit(&move->port, key, &read));
}

static void read_source(struct key_move *move, struct instant now) {
    move->read_us = now.mono_us;
    read_key(move, KEY_MOVE_READ_SOURCE, &move->source);
}

void key_move_begin(struct key_move *move, struct instant now) {
    move->refusals = 0;
    move->drops = false;
    move->target_stamp = move->target.version = move->target.history = 0;
    move->target.has_history = true;
    if (move->has_lock) {
        read_key(move, KEY_MOVE_READ_TARGET, &move->target);
    } else {
        read_source(move, now);
    }
}

bool key_move_is_refusal(enum rd_err err) {
    return err == RD_ENOSPACE || err == RD_EFULL || err == RD_EMAXMEMORY || err == RD_ETOOLARGE ||
           err == RD_ETOOBIG || err == RD_EREFUSED;
}

void key_move_drop(struct key_move *move) {
    assert(move->step == KEY_MOVE_FAILED);
    move->drops = move->port.is_move = true;
    read_key(move, KEY_MOVE_READ_TARGET, &move->target);
}

/* When the value in `object` was written; 0: it has none. */
static uint64_t stamp_of(const struct object *object, uint64_t now_ms) {
    return object_winner(object, now_ms) != NULL ? most(object_newest_stamp(object), 1) : 0;
}

static bool is_target_newer(const struct key_move *move) {
    return move->source_stamp != 0 && move->target_stamp >= move->source_stamp;
}

/* The reply of a command that has run without an error; else it is empty. If that is not because a
 * watched key has changed, the move has failed. */
static struct resp_slice take_result(struct key_move *move, const struct client_reply *reply) {
    const struct resp_slice result = cross_key_reply(reply);
    const struct resp_slice error = result.len > 0 ? result : resp_slice_of(&reply->reply);
    if (!resp_slice_begins(error, "-")) {
        return result;
    }
    char text[sizeof move->text];
    const size_t len = least(error.len - least(error.len, sizeof "-\r\n" - 1), sizeof text - 1);
    (void)snprintf(text, sizeof text, "%.*s", (int)len, (const char *)error.data + 1);
    key_move_fail(move, RD_EREFUSED, text);
    return (struct resp_slice){0};
}

static void write_target(struct key_move *move, struct instant now) {
    const struct cross_value *value = &move->source.value;
    if (now.mono_us - move->read_us > KEY_MOVE_FRESH_US) {
        key_move_fail(move, RD_ENOQUORUM, "it has taken too long to read the key");
        return;
    }
    move->bytes = value->bytes->len;
    move->target.place.value = blob_ref(value->bytes);
    move->target.place.expires_ms = value->expires_ms;
    enter(move, KEY_MOVE_WRITE_TARGET,
          cross_key_write(&move->port, &move->target, value->is_collection, CROSS_IF_UNCHANGED));
    drop_value(move);
}

static uint64_t collection_bytes_of(const struct object *object) {
    return object->collection != NULL ? object->collection->summary.bytes : 0;
}

/* The text has no name, since it is shown in INFO. */
static void refuse_size(struct key_move *move) {
    char text[sizeof move->text];
    (void)snprintf(text, sizeof text,
                   "a key has more than %" PRIu64 " MB, and is too large to move. Repeat the "
                   "DYNCLUSTER command to see its name, and delete it or take the change back",
                   move->most_bytes >> MB_SHIFT);
    key_move_fail(move, RD_ETOOLARGE, text);
}

static void take_source(struct key_move *move, struct object *object, uint64_t now_ms) {
    const struct cross_value *value = &move->source.value;
    move->source_stamp = stamp_of(object, now_ms);
    const enum rd_err err = hll_join_siblings(object, now_ms);
    cross_key_take_object(&move->source, object, now_ms);
    if (err != RD_OK || move->source_stamp == 0 || move->drops || is_target_newer(move)) {
        enter(move, KEY_MOVE_READ_SOURCE, err);
        return;
    }
    const uint64_t bytes = value->is_collection ? collection_bytes_of(object) : value->bytes->len;
    if (value->is_collection && bytes > move->most_bytes) {
        refuse_size(move);
    } else if (bytes >= KEY_MOVE_LARGE_BYTES && !move->has_lock) {
        drop_value(move);
        move->step = KEY_MOVE_AWAITS_LOCK;
    } else if (value->is_collection) {
        enter(move, KEY_MOVE_READ_SOURCE,
              cross_key_dump(&move->port, &move->source, object, now_ms, 0));
    }
}

static void on_source(struct key_move *move, struct client_reply *reply, struct instant now) {
    struct cross_key *source = &move->source;
    if (source->awaited == CROSS_OBJECT) {
        take_source(move, &reply->object, now.wall_us / 1000);
    } else if (take_result(move, reply).len > 0) {
        enter(move, KEY_MOVE_READ_SOURCE,
              cross_key_on_dump(&move->port, source, cross_key_reply(reply)));
        buf_free(&reply->reply); /* the write makes two more copies */
    } else if (move->step != KEY_MOVE_FAILED) {
        key_move_fail(move, RD_EREFUSED, "the master has not given the key's value");
    }
    if (move->step != KEY_MOVE_READ_SOURCE || source->awaited != CROSS_OBJECT) {
        return;
    }
    if (is_target_newer(move)) {
        drop_value(move);
        move->step = KEY_MOVE_AWAITS_SYNC;
    } else if (move->drops && move->source_stamp != 0) {
        drop_value(move);
        move->has_dropped = true;
        enter(move, KEY_MOVE_DROP_SOURCE, cross_key_ask(&move->port, source, "del", 0));
    } else if (source->value.bytes == NULL) {
        move->step = KEY_MOVE_DONE;
    } else {
        write_target(move, now);
    }
}

static void on_written(struct key_move *move, const struct client_reply *reply) {
    if (take_result(move, reply).len > 0) {
        move->has_copied = true;
        move->step = KEY_MOVE_AWAITS_SYNC;
    } else if (move->step == KEY_MOVE_FAILED) {
        return;
    } else if (++move->refusals < MOST_REFUSALS) {
        read_key(move, KEY_MOVE_READ_TARGET, &move->target);
    } else {
        key_move_fail(move, RD_ENOQUORUM, "the key's new name keeps changing");
    }
}

static void on_target(struct key_move *move, const struct object *object, struct instant now) {
    const uint64_t now_ms = now.wall_us / 1000;
    const struct sibling *winner = object_winner(object, now_ms);
    move->target_stamp = stamp_of(object, now_ms);
    move->target.version = winner != NULL ? object_version_name(object, winner) : 0;
    move->target.history = version_name(&object->version);
    move->target.has_history = winner == NULL;
    read_source(move, now);
}

/* If the source had gone, another node has moved or dropped it. */
static void on_dropped(struct key_move *move, const struct client_reply *reply) {
    const struct resp_slice result = take_result(move, reply);
    if (resp_slice_begins(result, ":0")) {
        move->has_dropped = false;
        move->step = KEY_MOVE_DONE;
    } else if (move->step != KEY_MOVE_FAILED) {
        enter(move, KEY_MOVE_FENCE_TARGET,
              cross_key_ask(&move->port, &move->target, "del", CROSS_IF_UNCHANGED));
    }
}

void key_move_on_reply(struct key_move *move, struct client_reply *reply, struct instant now) {
    if (reply->err != RD_OK) {
        key_move_fail(move, reply->err, reply->text);
    } else if (reply->stand_ins > 0) {
        key_move_fail(move, RD_ENOQUORUM, "too few home replicas can be reached");
    } else if (move->step == KEY_MOVE_READ_SOURCE) {
        on_source(move, reply, now);
    } else if (move->step == KEY_MOVE_WRITE_TARGET) {
        on_written(move, reply);
    } else if (move->step == KEY_MOVE_READ_TARGET) {
        on_target(move, &reply->object, now);
    } else if (move->step == KEY_MOVE_DROP_SOURCE) {
        on_dropped(move, reply);
    } else if (take_result(move, reply).len > 0) {
        move->step = KEY_MOVE_DONE;
    } else if (move->step == KEY_MOVE_FENCE_TARGET) {
        key_move_fail(move, RD_EUNKNOWN, "the key was moved or written while it was being deleted");
    } else if (move->step != KEY_MOVE_FAILED) {
        key_move_fail(move, RD_EREFUSED, "the master has not deleted the key's old name");
    }
}

void key_move_on_synced(struct key_move *move) {
    assert(move->step == KEY_MOVE_AWAITS_SYNC);
    enter(move, KEY_MOVE_DELETE_SOURCE, cross_key_ask(&move->port, &move->source, "del", 0));
}

void key_move_on_deleted(struct key_move *move) {
    assert(move->step == KEY_MOVE_AWAITS_SYNC);
    move->step = KEY_MOVE_DONE;
}

void key_move_free(struct key_move *move) {
    cross_key_free(&move->source);
    cross_key_free(&move->target);
}
