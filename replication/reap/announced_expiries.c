/* Ids of expiries between home replicas. See announced_expiries.h.
 *
 * An item of an ANNOUNCED has the id and the wall time, in 8 bytes each, big-endian. */
#include "replication/reap/announced_expiries.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"
#include "replication/version/bytes.h"

#define ITEM_BYTES 16
#define LONGEST_SPAN_MS 256 /* of the fields that one event stands for, as far as others are told */

struct untold {
    uint8_t item[ITEM_BYTES];
    uint16_t slot;
};

void announced_expiries_init(struct announced_expiries *announced, struct coordinator *co) {
    *announced = (struct announced_expiries){.co = co};
    recent_expiries_init(&announced->recent, co->core->conf.hash_secret);
}

void announced_expiries_free(struct announced_expiries *announced) {
    recent_expiries_free(&announced->recent);
    buf_free(&announced->untold);
}

static uint64_t make_id(struct resp_slice key, uint64_t at_ms, bool of_field) {
    const struct resp_slice name = database_shown(key);
    uint8_t parts[24];
    bytes_put_u64(parts, hash_xxh64(name.data, name.len, 0));
    bytes_put_u64(parts + 8, at_ms);
    bytes_put_u64(parts + 16, (uint64_t)database_selected(key) << 1 | of_field);
    return hash_xxh64(parts, sizeof parts, 0);
}

bool announced_expiries_has(const struct announced_expiries *announced, struct resp_slice key,
                            struct expiry_time time) {
    return recent_expiries_has(&announced->recent, make_id(key, time.at_ms, time.of_field));
}

/* Another replica may have looked at a hash in between two of its fields. So each millisecond from
 * the first to the last counts as announced. */
void announced_expiries_add(struct announced_expiries *announced, const struct row_name *row,
                            struct expiry_time time) {
    const uint64_t span_ms = least(time.at_ms - time.first_ms, LONGEST_SPAN_MS);
    for (uint64_t at_ms = time.at_ms - span_ms; at_ms <= time.at_ms; at_ms++) {
        const uint64_t id = make_id(row->key, at_ms, time.of_field);
        struct untold untold = {.slot = row->slot};
        bytes_put_u64(untold.item, id);
        bytes_put_u64(untold.item + 8, at_ms);
        recent_expiries_add(&announced->recent, id, at_ms);
        (void)buf_append(&announced->untold, &untold, sizeof untold);
    }
}

enum rd_err announced_expiries_take(struct announced_expiries *announced, struct resp_slice items,
                                    uint64_t *first_ms) {
    if (items.len % ITEM_BYTES != 0) {
        return RD_EPROTO;
    }
    *first_ms = UINT64_MAX;
    for (size_t at = 0; at < items.len; at += ITEM_BYTES) {
        const uint64_t at_ms = bytes_get_u64(items.data + at + 8);
        recent_expiries_add(&announced->recent, bytes_get_u64(items.data + at), at_ms);
        *first_ms = least(*first_ms, at_ms);
    }
    return RD_OK;
}

/* Appends the items that have left to those for each home replica. `frames`: by member. */
static void sort_by_member(const struct announced_expiries *announced, struct buf *frames) {
    const struct coordinator *co = announced->co;
    for (size_t at = 0; at < announced->left_bytes; at += sizeof(struct untold)) {
        struct untold untold;
        uint16_t homes[PREFLIST_MAX_N];
        memcpy(&untold, buf_data(&announced->untold) + at, sizeof untold);
        const uint16_t partition = slot_partition(untold.slot, co->core->conf.partitions);
        for (size_t i = placement_homes(co->placement, partition, homes); i > 0; i--) {
            if (homes[i - 1] != MEMBER_SELF) {
                (void)buf_append(&frames[homes[i - 1]], untold.item, ITEM_BYTES);
            }
        }
    }
}

static void tell_replicas(const struct announced_expiries *announced) {
    const struct coordinator *co = announced->co;
    const uint16_t count = co->members->count;
    struct buf *frames = calloc(count, sizeof *frames);
    if (frames == nullptr) {
        return;
    }
    sort_by_member(announced, frames);
    for (uint16_t member = MEMBER_SELF + 1; member < count; member++) {
        const struct wire_msg msg = {.kind = WIRE_ANNOUNCED,
                                     .announced.items = resp_slice_of(&frames[member])};
        if (msg.announced.items.len > 0 &&
            peers_protocol(co->peers, member) >= ANNOUNCED_PROTOCOL) {
            (void)peers_say(co->peers, member, &msg);
        }
        buf_free(&frames[member]);
    }
    free(frames);
}

void announced_expiries_tick(struct announced_expiries *announced) {
    const struct instant now = announced->co->core->now;
    if (announced->left_bytes > 0) {
        tell_replicas(announced);
        buf_consume(&announced->untold, announced->left_bytes);
    }
    announced->left_bytes = buf_len(&announced->untold);
    if (announced->left_bytes == 0) {
        buf_free(&announced->untold);
    }
    recent_expiries_tick(&announced->recent, now.mono_us);
    /* The clock may have been set back. */
    announced->recent.forgotten_ms = least(announced->recent.forgotten_ms, now.wall_us / 1000);
}
