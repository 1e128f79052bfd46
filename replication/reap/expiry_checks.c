/* Quorum reads of keys that seem to have expired. See expiry_checks.h for the two rules. */
#include "replication/reap/expiry_checks.h"

#include <string.h>

#include "base/hash.h"
#include "replication/requests/read/op_read.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"

#define BEHIND_COUNT 4096
#define MOST_WAITING (1U << 18)
#define PAUSE_US 1000000 /* between two ticks: the process has stood still */

static size_t waiting_count(const struct expiry_checks *checks) {
    return buf_len(&checks->waiting) / sizeof(struct expiry_check);
}

static struct expiry_check oldest_waiting(const struct expiry_checks *checks) {
    struct expiry_check check;
    memcpy(&check, buf_data(&checks->waiting), sizeof check);
    return check;
}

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
           (!check->of_field && object_winner(merged, check->at_ms) != NULL &&
            object_winner(merged, check->at_ms + 1) == NULL);
}

/* Rule 2. A deletion adds no dot. */
static bool was_written_afterwards(const struct expiry_checks *checks,
                                   const struct expiry_check *check, const struct object *merged) {
    const uint64_t writes =
        count_dots(merged) - check->dot_count + (merged->deleted_stamp != check->deleted_stamp);
    return last_written_ms(merged) > check->at_ms &&
           (writes == 1 || check->written_ms > checks->in_touch_ms);
}

/* This node may have heard of that only with the answers. */
static bool is_flushed(const struct expiry_checks *checks, const struct expiry_check *check) {
    const struct resp_slice key = {check->key->bytes, check->key->len};
    return check->stamp <= truncations_stamp(&checks->co->core->truncations, key);
}

static void announce_here(struct expiry_checks *checks, const struct expiry_event *event) {
    (void)client_reply_add_key(event->of_field ? &checks->hashes : &checks->keys, event->key);
}

static void announce(struct expiry_checks *checks, const struct expiry_event *event) {
    if (twin_expiries_keep(&checks->twins, event)) {
        announce_here(checks, event);
    }
}

enum rd_err expiry_checks_take(struct expiry_checks *checks, const struct wire_msg *msg) {
    const struct expiry_event event = {msg->expired.key, msg->expired.at_ms,
                                       msg->expired.of_field != 0};
    if (database_selected(event.key) == 0 || msg->expired.of_field > 1) {
        return RD_EPROTO;
    }
    if (twin_expiries_is_new(&checks->twins, &event)) {
        announce_here(checks, &event);
    }
    return RD_OK;
}

static void on_read(void *arg, const struct requester *from, const struct client_reply *reply) {
    struct expiry_checks *checks = arg;
    struct expiry_check *check = &checks->open[from->id];
    if (reply != NULL && reply->err == RD_OK && !is_flushed(checks, check)) {
        const struct object *merged =
            object_is_empty(&reply->parts) ? &reply->object : &reply->parts;
        if (ends_alike(check, merged) || was_written_afterwards(checks, check, merged)) {
            announce(checks, &(struct expiry_event){{check->key->bytes, check->key->len},
                                                    check->at_ms,
                                                    check->of_field});
        }
    }
    blob_unref(check->key);
    check->key = NULL;
}

void expiry_checks_init(struct expiry_checks *checks, struct coordinator *co) {
    *checks = (struct expiry_checks){.co = co, .in_touch_ms = UINT64_MAX, .twins.co = co};
    co->on_expiry_read = on_read;
    co->expiry_arg = checks;
}

void expiry_checks_free(struct expiry_checks *checks) {
    while (waiting_count(checks) > 0) {
        blob_unref(oldest_waiting(checks).key);
        buf_consume(&checks->waiting, sizeof(struct expiry_check));
    }
    for (size_t i = 0; i < EXPIRY_CHECKS_MOST_OPEN; i++) {
        blob_unref(checks->open[i].key);
    }
    buf_free(&checks->waiting);
    buf_free(&checks->keys);
    buf_free(&checks->hashes);
    twin_expiries_free(&checks->twins);
}

void expiry_checks_add(struct expiry_checks *checks, const struct row_name *row,
                       const struct object *own, uint64_t at_ms, bool of_field) {
    const uint16_t partition = slot_partition(row->slot, checks->co->core->conf.partitions);
    if (coordinator_homes_with_self(checks->co, partition) == 1) {
        announce(checks, &(struct expiry_event){row->key, at_ms, of_field});
        return;
    }
    struct expiry_check check = {.at_ms = at_ms,
                                 .digest = object_digest(own),
                                 .dot_count = count_dots(own),
                                 .stamp = object_newest_stamp(own),
                                 .deleted_stamp = own->deleted_stamp,
                                 .written_ms = last_written_ms(own),
                                 .slot = row->slot,
                                 .of_field = of_field};
    if (waiting_count(checks) < MOST_WAITING &&
        blob_new(row->key.data, row->key.len, &check.key) == RD_OK &&
        buf_append(&checks->waiting, &check, sizeof check) != RD_OK) {
        blob_unref(check.key);
    }
}

bool expiry_checks_are_behind(const struct expiry_checks *checks) {
    return waiting_count(checks) >= BEHIND_COUNT;
}

void expiry_checks_tick(struct expiry_checks *checks) {
    const struct coordinator *co = checks->co;
    const struct instant now = co->core->now;
    bool is_in_touch = now.mono_us - checks->ticked_us < PAUSE_US;
    uint64_t links = 0;
    for (size_t i = MEMBER_SELF + 1; i < co->members->count; i++) {
        const uint64_t link = peers_link_to(co->peers, (uint16_t)i);
        links = hash_xxh64(&link, sizeof link, links);
        is_in_touch = is_in_touch &&
                      (!certificate_has_say(&co->birth->certificate, &co->members->items[i].id) ||
                       (link != 0 && coordinator_healthy(co, (uint16_t)i)));
    }
    if (!is_in_touch || links != checks->links) {
        checks->in_touch_ms = UINT64_MAX;
    } else if (checks->in_touch_ms == UINT64_MAX) {
        checks->in_touch_ms = now.wall_us / 1000;
    }
    checks->links = links;
    checks->ticked_us = now.mono_us;
    twin_expiries_tick(&checks->twins);
}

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
    for (size_t i = 0; i < EXPIRY_CHECKS_MOST_OPEN && waiting_count(checks) > 0; i++) {
        if (checks->open[i].key != NULL) {
            continue;
        }
        const struct expiry_check check = oldest_waiting(checks);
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
