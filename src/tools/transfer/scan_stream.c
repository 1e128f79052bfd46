/* A stream that is too large for DUMP; see scan_key.h. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "replication/values/stream/stream_group.h"
#include "replication/values/stream/stream_producers.h"
#include "store/common/timing.h"
#include "tools/transfer/scan_key_private.h"
#include "tools/transfer/transfer.h"

#define ID_BYTES (2 * (size_t)TRANSFER_NUMBER_BYTES)
#define STRANGE "the server sent a reply of the wrong type"

enum { PENDING_ID, PENDING_CONSUMER, PENDING_IDLE, PENDING_DELIVERIES, PENDING_ITEMS };

/* 0-0 if it is none. */
static struct stream_id id_in(const struct reply *item) {
    const char *text = (const char *)item->text.data;
    const char *dash = item->text.len > 0 ? memchr(text, '-', item->text.len) : NULL;
    struct stream_id id = STREAM_NONE;
    if (dash != NULL) {
        (void)text_u64(text, (size_t)(dash - text), &id.ms);
        (void)text_u64(dash + 1, item->text.len - (size_t)(dash + 1 - text), &id.seq);
    }
    return id;
}

static struct resp_slice id_text(char text[ID_BYTES], struct stream_id id) {
    snprintf(text, ID_BYTES, "%" PRIu64 "-%" PRIu64, id.ms, id.seq);
    return resp_slice_text(text);
}

/* Of names and values in turn; an empty item if there is no such name. */
static struct reply field_of(const struct reply *map, const char *name) {
    for (size_t i = 0; i + 1 < map->count; i += 2) {
        if (resp_slice_equal(map->items[i].text, resp_slice_text(name))) {
            return map->items[i + 1];
        }
    }
    return (struct reply){.type = REPLY_ARRAY};
}

static struct stream_id id_of(const struct reply *map, const char *name) {
    const struct reply item = field_of(map, name);
    return id_in(&item);
}

static struct resp_slice name_of(struct scan *scan, const struct reply *map) {
    const struct reply item = field_of(map, "name");
    return scan_keep(scan, &item);
}

/* ---- entries --------------------------------------------------------------------------------- */

static bool take_entry(struct scan *scan, struct stream_state *state, const struct reply *entry) {
    if (entry->count != 2 || stream_id_compare(id_in(entry->items), state->last) <= 0) {
        return scan_fail(scan, STRANGE);
    }
    const struct reply *fields = &entry->items[1];
    struct resp_slice *strings = calloc(fields->count + 1, sizeof *strings);
    if (strings == NULL) {
        return scan_fail(scan, rd_err_text(RD_ENOMEM));
    }
    for (size_t i = 0; i < fields->count; i++) {
        strings[i] = fields->items[i].text;
    }
    stream_add(&scan->elements, state, id_in(entry->items), strings, fields->count);
    free(strings);
    return true;
}

/* Up to `last`, so that it ends however many are added meanwhile. */
static bool take_entries(struct scan *scan, struct stream_state *state, struct stream_id last) {
    for (struct stream_id from = state->last; stream_id_next(&from); from = state->last) {
        char first[ID_BYTES], end[ID_BYTES], step[TRANSFER_NUMBER_BYTES];
        const struct resp_slice words[] = {
            resp_slice_text("XRANGE"), scan->name,
            id_text(first, from),      id_text(end, last),
            resp_slice_text("COUNT"),  transfer_number(step, scan->step)};
        const struct reply *found =
            scan_ask(scan, sizeof words / sizeof words[0], words, ANY_COUNT);
        if (found == NULL && scan_may_ask_for_less(scan)) {
            continue;
        }
        if (found == NULL || found->count == 0) {
            return found != NULL;
        }
        for (size_t i = 0; i < found->count; i++) {
            if (!take_entry(scan, state, &found->items[i])) {
                return false;
            }
        }
    }
    return true;
}

/* ---- groups ---------------------------------------------------------------------------------- */

static uint64_t time_before(int64_t idle_ms) {
    const uint64_t now_ms = timing_wall_ms();
    return idle_ms >= 0 && (uint64_t)idle_ms < now_ms ? now_ms - (uint64_t)idle_ms : now_ms;
}

static bool take_pending(struct scan *scan, struct stream_group *group) {
    for (struct stream_id from = STREAM_NONE; stream_id_next(&from);) {
        char first[ID_BYTES], step[TRANSFER_NUMBER_BYTES];
        const struct resp_slice words[] = {
            resp_slice_text("XPENDING"), scan->name,           group->name,
            id_text(first, from),        resp_slice_text("+"), transfer_number(step, scan->step)};
        const struct reply *found =
            scan_ask(scan, sizeof words / sizeof words[0], words, ANY_COUNT);
        if (found == NULL || found->count == 0) {
            return found != NULL;
        }
        for (const struct reply *at = found->items; at < found->items + found->count; at++) {
            if (at->count != PENDING_ITEMS || stream_id_compare(id_in(at->items), from) < 0) {
                return scan_fail(scan, STRANGE);
            }
            from = id_in(&at->items[PENDING_ID]);
            const struct stream_pending pending = {
                .id = from,
                .consumer = scan_keep(scan, &at->items[PENDING_CONSUMER]),
                .delivered_ms = time_before(at->items[PENDING_IDLE].integer),
                .deliveries = (uint64_t)at->items[PENDING_DELIVERIES].integer};
            if (pending.consumer.len == 0 && at->items[PENDING_IDLE].integer == -1) {
                group_release(group, from, pending.deliveries);
                group_save(group);
            } else {
                group_put_pending(group, &pending);
            }
        }
    }
    return true;
}

static bool take_consumers(struct scan *scan, const struct stream_group *group) {
    const struct resp_slice words[] = {resp_slice_text("XINFO"), resp_slice_text("CONSUMERS"),
                                       scan->name, group->name};
    const struct reply *found = scan_ask(scan, sizeof words / sizeof words[0], words, ANY_COUNT);
    for (size_t i = 0; found != NULL && i < found->count; i++) {
        const uint64_t seen_ms = time_before(field_of(&found->items[i], "idle").integer);
        const struct stream_consumer consumer = {.name = name_of(scan, &found->items[i]),
                                                 .seen_ms = seen_ms,
                                                 .active_ms = (int64_t)seen_ms};
        group_put_consumer(group, &consumer);
    }
    return found != NULL;
}

/* A group's position is read before its pending entries. So an entry that is delivered in between
 * may be delivered again, and none is passed over. */
static bool take_groups(struct scan *scan, const struct stream_state *state) {
    const struct resp_slice words[] = {resp_slice_text("XINFO"), resp_slice_text("GROUPS"),
                                       scan->name};
    const struct reply *found = scan_ask(scan, sizeof words / sizeof words[0], words, ANY_COUNT);
    bool is_read = found != NULL;
    for (size_t i = 0; is_read && i < found->count; i++) {
        const struct reply *map = &found->items[i];
        const struct reply read = field_of(map, "entries-read");
        const struct stream_id last = id_of(map, "last-delivered-id");
        struct stream_group group;
        (void)group_open(&scan->elements, state, name_of(scan, map), &group);
        group_rewind(&group, &last);
        group.entries_read = read.type == REPLY_INTEGER ? read.integer : GROUP_UNKNOWN;
        group_save(&group);
    }
    uint32_t count = 0;
    struct stream_group *groups = group_list(&scan->elements, state, &count);
    for (uint32_t i = 0; is_read && i < count; i++) {
        is_read = take_pending(scan, &groups[i]) && take_consumers(scan, &groups[i]);
    }
    return is_read;
}

/* No command lists the records of XADD ... IDMP, so only the settings can be had. */
static void take_idmp_settings(struct scan *scan, const struct reply *info) {
    const int64_t duration_s = field_of(info, "idmp-duration").integer;
    const int64_t maxsize = field_of(info, "idmp-maxsize").integer;
    struct stream_producers producers;
    (void)producers_open(&scan->elements, NULL, &producers);
    if (duration_s > 0 && maxsize > 0) {
        producers_configure(&producers,
                            (struct idmp_settings){(uint32_t)duration_s, (uint32_t)maxsize});
    }
    if (producers.generation > 0) {
        producers_save(&producers);
    }
}

bool scan_stream(struct scan *scan) {
    const struct resp_slice words[] = {resp_slice_text("XINFO"), resp_slice_text("STREAM"),
                                       scan->name};
    const struct reply *info = scan_ask(scan, sizeof words / sizeof words[0], words, ANY_COUNT);
    if (info == NULL) {
        return false;
    }
    const struct stream_id last = id_of(info, "last-generated-id");
    const struct stream_id deleted = id_of(info, "max-deleted-entry-id");
    const uint64_t added = (uint64_t)field_of(info, "entries-added").integer;
    take_idmp_settings(scan, info);
    struct stream_state state = stream_state(&scan->elements);
    if (!take_entries(scan, &state, last)) {
        return false;
    }
    state.last = last;
    state.deleted = deleted;
    state.added = added > state.added ? added : state.added;
    stream_set_state(&scan->elements, &state);
    return take_groups(scan, &state);
}
