/* Quorum reads of keys that seem to have expired. See expiry_checks.h, also for the two rules. */
#include "replication/reap/expiry_checks.h"

#include <string.h>

#include "base/hash.h"
#include "replication/requests/read/op_read.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"
#include "replication/version/bytes.h"

#define BEHIND_COUNT 4096
#define BEHIND_HELD_COUNT 65536
#define MOST_QUEUED (1U << 18)
#define HOLD_US 1000000  /* until a replica stands in */
#define PAUSE_US 1000000 /* between two ticks: the process has stood still */

/* After so long a pause, subscribers' nodes may have forgotten what others announced meanwhile. */
#define LONG_PAUSE_US (RECENT_EXPIRIES_US / 3 * 2)

/* ---- queues of checks ------------------------------------------------------------------------ */

static size_t queue_count(const struct buf *queue) {
    return buf_len(queue) / sizeof(struct expiry_check);
}

static struct expiry_check queue_first(const struct buf *queue) {
    struct expiry_check check;
    memcpy(&check, buf_data(queue), sizeof check);
    return check;
}

/* Takes the check's key. */
static void queue_add(struct buf *queue, const struct expiry_check *check) {
    if (queue_count(queue) >= MOST_QUEUED || buf_append(queue, check, sizeof *check) != RD_OK) {
        blob_unref(check->key);
    }
}

static void queue_free(struct buf *queue) {
    for (; queue_count(queue) > 0; buf_consume(queue, sizeof(struct expiry_check))) {
        blob_unref(queue_first(queue).key);
    }
    buf_free(queue);
}

static struct row_name row_of(const struct expiry_check *check) {
    return (struct row_name){check->slot, {check->key->bytes, check->key->len}};
}

/* ---- the check ------------------------------------------------------------------------------- */

static uint64_t count_dots(const struct object *object) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < object->version.count; i++) {
        count += object->version.entries[i].counter;
    }
    return count;
}

/* Wall time of the last write or deletion. A command's value may be newer than its stamp. */
static uint64_t last_written_ms(const struct object *object) {
    const struct sibling *value = object_newest_value(object);
    const uint64_t stamp_ms = hlc_wall_ms(object_newest_stamp(object));
    const uint64_t value_ms = value != NULL ? sibling_written_ms(value) : 0;
    return value_ms > stamp_ms ? value_ms : stamp_ms;
}

/* Rule 1. */
static bool ends_alike(const struct expiry_check *check, const struct object *merged) {
    return object_digest(merged) == check->digest ||
           (!check->time.of_field && object_winner(merged, check->time.at_ms) != NULL &&
            object_winner(merged, check->time.at_ms + 1) == NULL);
}

/* Rule 2. A deletion adds no dot. */
static bool was_written_afterwards(const struct expiry_checks *checks,
                                   const struct expiry_check *check, const struct object *merged) {
    const uint64_t writes =
        count_dots(merged) - check->dot_count + (merged->deleted_stamp != check->deleted_stamp);
    const bool has_missed_none = !check->stands_in && check->written_ms > checks->in_touch_ms;
    return last_written_ms(merged) > check->time.at_ms && (writes == 1 || has_missed_none);
}

/* This node may have heard of that only with the answers. */
static bool is_flushed(const struct expiry_checks *checks, const struct expiry_check *check) {
    return check->stamp <= truncations_stamp(&checks->co->core->truncations, row_of(check).key);
}

static bool has_paused(const struct expiry_checks *checks, uint64_t at_least_us) {
    return checks->co->core->now.mono_us - checks->ticked_us >= at_least_us;
}

/* True if it has expired during a long pause. The first tick after that may be yet to come. */
static bool is_overdue(const struct expiry_checks *checks, const struct expiry_check *check) {
    return check->time.at_ms + (HOLD_US / 1000) < checks->resumed_ms ||
           (checks->ticked_us != 0 && has_paused(checks, LONG_PAUSE_US));
}

static void announce(struct expiry_checks *checks, const struct row_name *row,
                     struct expiry_time time) {
    struct buf *keys = time.of_field ? &checks->hashes : &checks->keys;
    const size_t before = buf_len(keys);
    uint8_t at[8];
    if (announced_expiries_has(&checks->announced, row->key, time)) {
        return;
    }
    bytes_put_u64(at, time.at_ms);
    if (client_reply_add_key(keys, row->key) == RD_OK &&
        client_reply_add_key(keys, (struct resp_slice){at, sizeof at}) == RD_OK) {
        announced_expiries_add(&checks->announced, row, time);
    } else {
        buf_truncate(keys, before);
    }
}

static void on_read(void *arg, const struct requester *from, const struct client_reply *reply) {
    struct expiry_checks *checks = arg;
    struct expiry_check *check = &checks->open[from->id];
    if (reply != NULL && reply->err == RD_OK && !is_flushed(checks, check) &&
        !is_overdue(checks, check)) {
        const struct object *merged =
            object_is_empty(&reply->parts) ? &reply->object : &reply->parts;
        const struct row_name row = row_of(check);
        if (ends_alike(check, merged) || was_written_afterwards(checks, check, merged)) {
            announce(checks, &row, check->time);
        }
    }
    blob_unref(check->key);
    check->key = NULL;
}

void expiry_checks_init(struct expiry_checks *checks, struct coordinator *co) {
    *checks = (struct expiry_checks){.co = co, .in_touch_ms = UINT64_MAX};
    announced_expiries_init(&checks->announced, co);
    co->on_expiry_read = on_read;
    co->expiry_arg = checks;
}

void expiry_checks_free(struct expiry_checks *checks) {
    queue_free(&checks->held);
    queue_free(&checks->waiting);
    for (size_t i = 0; i < EXPIRY_CHECKS_MOST_OPEN; i++) {
        blob_unref(checks->open[i].key);
    }
    buf_free(&checks->keys);
    buf_free(&checks->hashes);
    announced_expiries_free(&checks->announced);
}

/* ---- who announces --------------------------------------------------------------------------- */

/* By this node's own view of who is healthy. */
static bool is_first_replica(const struct coordinator *co, uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = placement_homes(co->placement, partition, homes);
    for (size_t i = 0; i < count; i++) {
        if (!member_is_filling(&co->members->items[homes[i]]) &&
            (homes[i] == MEMBER_SELF || peers_healthy(co->peers, homes[i]))) {
            return homes[i] == MEMBER_SELF;
        }
    }
    return false;
}

/* A replica that has fallen far behind no longer knows what was announced. */
static bool may_stand_in(const struct expiry_checks *checks, uint16_t partition, uint64_t at_ms) {
    return !checks->has_old_peers && at_ms >= checks->announced.recent.forgotten_ms &&
           placement_is_home(checks->co->placement, partition);
}

void expiry_checks_add(struct expiry_checks *checks, const struct row_name *row,
                       const struct object *own, struct expiry_time time) {
    const uint16_t partition = slot_partition(row->slot, checks->co->core->conf.partitions);
    const bool stands_in = !is_first_replica(checks->co, partition);
    if ((stands_in && !may_stand_in(checks, partition, time.at_ms)) ||
        announced_expiries_has(&checks->announced, row->key, time)) {
        return;
    }
    if (!stands_in && coordinator_homes_with_self(checks->co, partition) == 1) {
        announce(checks, row, time);
        return;
    }
    struct expiry_check check = {.time = time,
                                 .digest = object_digest(own),
                                 .dot_count = count_dots(own),
                                 .stamp = object_newest_stamp(own),
                                 .deleted_stamp = own->deleted_stamp,
                                 .written_ms = last_written_ms(own),
                                 .seen_us = checks->co->core->now.mono_us,
                                 .slot = row->slot,
                                 .stands_in = stands_in};
    if (blob_new(row->key.data, row->key.len, &check.key) == RD_OK) {
        queue_add(stands_in ? &checks->held : &checks->waiting, &check);
    }
}

void expiry_checks_add_certain(struct expiry_checks *checks, const struct row_name *row,
                               struct expiry_time time) {
    const uint16_t partition = slot_partition(row->slot, checks->co->core->conf.partitions);
    if (!checks->has_old_peers || is_first_replica(checks->co, partition)) {
        announce(checks, row, time);
        expiry_checks_flush(checks); /* ahead of the write's own event */
    }
}

/* Where very many keys expire, the first replica may take long to reach those that are held. */
static enum rd_err take_announced(struct expiry_checks *checks, struct resp_slice items) {
    uint64_t first_ms = 0;
    const enum rd_err err = announced_expiries_take(&checks->announced, items, &first_ms);
    if (err == RD_OK && queue_count(&checks->held) > 0 &&
        first_ms <= queue_first(&checks->held).time.at_ms) {
        checks->progress_us = checks->co->core->now.mono_us;
    }
    return err;
}

enum rd_err expiry_checks_take(struct expiry_checks *checks, const struct wire_msg *msg) {
    if (msg->kind == WIRE_ANNOUNCED) {
        return take_announced(checks, msg->announced.items);
    }
    const struct resp_slice key = msg->expired.key;
    const uint64_t at_ms = msg->expired.at_ms;
    if (database_selected(key) == 0 || msg->expired.of_field > 1 || at_ms > INT64_MAX) {
        return RD_EPROTO;
    }
    const struct row_name row = {slot_of_key(checks->co->core->conf.partitioner, key.data, key.len),
                                 key};
    announce(checks, &row, (struct expiry_time){at_ms, at_ms, msg->expired.of_field != 0});
    return RD_OK;
}

/* Drops the held ones that have been announced, and has those checked that have waited enough. */
static void release_held(struct expiry_checks *checks) {
    const uint64_t now_us = checks->co->core->now.mono_us;
    for (; queue_count(&checks->held) > 0;
         buf_consume(&checks->held, sizeof(struct expiry_check))) {
        const struct expiry_check check = queue_first(&checks->held);
        if (announced_expiries_has(&checks->announced, row_of(&check).key, check.time)) {
            blob_unref(check.key);
        } else if (now_us - most(check.seen_us, checks->progress_us) >= HOLD_US) {
            queue_add(&checks->waiting, &check);
        } else {
            return;
        }
    }
    buf_free(&checks->held);
}

bool expiry_checks_are_behind(const struct expiry_checks *checks) {
    return queue_count(&checks->waiting) >= BEHIND_COUNT ||
           queue_count(&checks->held) >= BEHIND_HELD_COUNT;
}

static void look_at_members(struct expiry_checks *checks) {
    const struct coordinator *co = checks->co;
    bool is_in_touch = !has_paused(checks, PAUSE_US);
    uint64_t links = 0;
    checks->has_old_peers = false;
    for (size_t i = MEMBER_SELF + 1; i < co->members->count; i++) {
        const uint64_t link = peers_link_to(co->peers, (uint16_t)i);
        links = hash_xxh64(&link, sizeof link, links);
        checks->has_old_peers |=
            link != 0 && peers_protocol(co->peers, (uint16_t)i) < ANNOUNCED_PROTOCOL;
        is_in_touch = is_in_touch &&
                      (!certificate_has_say(&co->birth->certificate, &co->members->items[i].id) ||
                       (link != 0 && coordinator_healthy(co, (uint16_t)i)));
    }
    if (!is_in_touch || links != checks->links) {
        checks->in_touch_ms = UINT64_MAX;
    } else if (checks->in_touch_ms == UINT64_MAX) {
        checks->in_touch_ms = co->core->now.wall_us / 1000;
    }
    checks->links = links;
}

void expiry_checks_tick(struct expiry_checks *checks) {
    const struct instant now = checks->co->core->now;
    look_at_members(checks);
    if (checks->ticked_us != 0 && has_paused(checks, LONG_PAUSE_US)) {
        checks->resumed_ms = now.wall_us / 1000;
    }
    checks->resumed_ms = least(checks->resumed_ms, now.wall_us / 1000); /* if it was set back */
    checks->ticked_us = now.mono_us;
    announced_expiries_tick(&checks->announced);
    release_held(checks);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* With a read quorum of 1 this node would ask only itself. */
static uint32_t quorum_of(const struct coordinator *co, const struct request *read) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = coordinator_homes(co, read, homes);
    for (size_t i = 0; i < count && co->core->conf.r < 2; i++) {
        if (homes[i] != MEMBER_SELF && coordinator_healthy(co, homes[i])) {
            return 2;
        }
    }
    return co->core->conf.r;
}

void expiry_checks_go_on(struct expiry_checks *checks) {
    for (size_t i = 0; i < EXPIRY_CHECKS_MOST_OPEN && queue_count(&checks->waiting) > 0; i++) {
        if (checks->open[i].key != NULL) {
            continue;
        }
        const struct expiry_check check = queue_first(&checks->waiting);
        const struct requester from = {.kind = FROM_EXPIRY, .id = i};
        struct request *read;
        if (coordinator_open_at(checks->co, REQUEST_READ, &from, check.key, check.slot, &read) !=
            RD_OK) {
            break;
        }
        buf_consume(&checks->waiting, sizeof check);
        checks->open[i] = check;
        read->read.homes_only = true; /* a fallback replica that has nothing proves nothing */
        op_read_start(checks->co, read, quorum_of(checks->co, read), false);
    }
    expiry_checks_flush(checks);
}

static void emit(const struct expiry_checks *checks, enum notice_kind kind, struct buf *keys) {
    if (buf_len(keys) > 0) {
        effects_push(checks->co->core->effects, EFF_NOTICE)->notice =
            (struct notice){.kind = kind, .keys = *keys};
        *keys = (struct buf){0};
    }
}

void expiry_checks_flush(struct expiry_checks *checks) {
    emit(checks, NOTICE_FIELDS_EXPIRED, &checks->hashes);
    emit(checks, NOTICE_EXPIRED, &checks->keys);
}
