/* See ormap_rig.h. */
#include "tests/unit/ormap_rig.h"

#include "base/bounds.h"
#include "tests/unit/must.h"

static enum rd_err load(struct btree_pager *pager, uint64_t number, struct blob **out) {
    struct replica *replica = (struct replica *)pager;
    replica->loads++;
    if (number == replica->damaged)
        return RD_ECORRUPT;
    return replica->memory.pager.load(&replica->memory.pager, number, out);
}

struct rig *rig_new(struct btree_shape shape) {
    struct rig *rig = calloc(1, sizeof *rig);
    MUST(rig != NULL);
    rig->shape = shape;
    for (struct replica *at = rig->replicas; at < rig->replicas + RIG_REPLICAS; at++) {
        *at = (struct replica){.pager.load = load, .rig = rig};
        btree_memory_init(&at->memory);
        replica_restart(at, false);
    }
    return rig;
}

void rig_free(struct rig *rig) {
    for (size_t i = 0; i < RIG_REPLICAS; i++)
        replica_restart(&rig->replicas[i], true);
    arena_free(&rig->arena);
    free(rig);
}

static struct resp_slice keep(struct rig *rig, struct resp_slice bytes) {
    const uint8_t *copy = arena_copy(&rig->arena, bytes.data, bytes.len);
    MUST(copy != NULL);
    return (struct resp_slice){copy, bytes.len};
}

struct resp_slice rig_encode(struct rig *rig, const struct ormap_slices *slices) {
    struct buf buf = {0};
    MUST(ormap_slices_encode(slices, &buf) == RD_OK);
    const struct resp_slice frame = keep(rig, resp_slice_of(&buf));
    buf_free(&buf);
    return frame;
}

struct ormap_slices rig_decode(struct rig *rig, struct resp_slice frame) {
    struct ormap_slices slices = {0};
    MUST(ormap_slices_decode(&rig->arena, frame, &slices) == RD_OK);
    return slices;
}

struct ormap replica_map(struct replica *replica) {
    const struct blob *head = replica->head;
    const struct resp_slice bytes = {head != NULL ? head->bytes : NULL,
                                     head != NULL ? head->len : 0};
    struct ormap map = {0};
    MUST(ormap_open(&replica->rig->arena, bytes, &replica->pager, replica->rig->shape, &map) ==
         RD_OK);
    return map;
}

void replica_commit(struct replica *replica, struct ormap_update *update) {
    if (update->head != NULL) {
        MUST(ormap_head_is_valid((struct resp_slice){update->head->bytes, update->head->len}));
        MUST(btree_memory_commit(&replica->memory, &update->nodes) == RD_OK);
        replica->pager.last_number = update->nodes.last_number;
        blob_unref(replica->head);
        replica->head = blob_ref(update->head);
    }
    ormap_update_free(update);
}

bool replica_take(struct replica *replica, struct resp_slice frame) {
    const struct ormap_slices slices = rig_decode(replica->rig, frame);
    const struct ormap map = replica_map(replica);
    struct ormap_update update = {0};
    MUST(ormap_join(&map, &slices, &update) == RD_OK);
    const bool fits = !update.has_gap;
    replica_commit(replica, &update);
    return fits;
}

uint64_t replica_next_stamp(struct replica *replica) {
    const struct ormap map = replica_map(replica);
    uint64_t stamp = replica->clock_stamp;
    for (size_t i = 0; i < map.clock.count; i++)
        stamp = most(stamp, map.clock.items[i].context.stamp);
    return stamp + 1;
}

static struct resp_slice take_own(struct replica *replica, const struct ormap_slices *delta) {
    const struct resp_slice frame = rig_encode(replica->rig, delta);
    MUST(replica_take(replica, frame));
    return frame;
}

struct resp_slice replica_write(struct replica *replica, struct ormap_write write) {
    const struct ormap map = replica_map(replica);
    struct ormap_slices delta = {0};
    write.actor = replica->actor;
    write.stamp = replica_next_stamp(replica);
    write.reports = replica->reports;
    write.report_count = RIG_REPLICAS - 1;
    MUST(ormap_write(&replica->rig->arena, &map, &write, &delta) == RD_OK);
    return take_own(replica, &delta);
}

static struct resp_slice change_one(struct replica *replica, const char *name,
                                    struct ormap_change change) {
    const struct ormap map = replica_map(replica);
    change.name = resp_slice_text(name);
    return replica_write(replica, (struct ormap_write){.changes = &change,
                                                       .count = 1,
                                                       .key_expires_ms = ormap_expires_ms(&map)});
}

struct resp_slice replica_put(struct replica *replica, const char *name, const char *value) {
    return change_one(replica, name,
                      (struct ormap_change){.kind = ORMAP_PUT, .value = resp_slice_text(value)});
}

struct resp_slice replica_add(struct replica *replica, const char *name, int64_t step) {
    return change_one(
        replica, name,
        (struct ormap_change){.kind = ORMAP_INCREMENT, .step = increment_whole(step).step});
}

struct resp_slice replica_remove(struct replica *replica, const char *name) {
    return change_one(replica, name, (struct ormap_change){.kind = ORMAP_REMOVE});
}

struct resp_slice replica_delete(struct replica *replica) {
    return replica_write(replica, (struct ormap_write){.clears = true});
}

struct resp_slice replica_expire(struct replica *replica, uint64_t expires_ms) {
    return replica_write(replica,
                         (struct ormap_write){.sets_expiry = true, .key_expires_ms = expires_ms});
}

struct resp_slice replica_purge(struct replica *replica, uint64_t now_ms) {
    const struct ormap map = replica_map(replica);
    struct ormap_slices delta = {0};
    MUST(ormap_purge(&replica->rig->arena, &map, &replica->actor, replica_next_stamp(replica),
                     now_ms, &delta) == RD_OK);
    return take_own(replica, &delta);
}

static struct ormap_slices clock_of(struct replica *replica) {
    return rig_decode(replica->rig, keep(replica->rig, replica_map(replica).encoded_clock));
}

struct resp_slice replica_diff(struct replica *from, struct replica *to, struct resp_slice *name,
                               size_t enough_bytes) {
    const struct ormap map = replica_map(from);
    const struct ormap_slices clock = to != NULL ? clock_of(to) : (struct ormap_slices){0};
    struct ormap_diff diff = {0};
    MUST(ormap_diff(&from->rig->arena, &map, &clock, *name, enough_bytes, &diff) == RD_OK);
    *name = keep(from->rig, diff.next);
    return rig_encode(from->rig, &diff.slices);
}

size_t replica_repair(struct replica *from, struct replica *to) {
    struct resp_slice name = {0};
    size_t bytes = 0;
    do {
        const struct resp_slice frame = replica_diff(from, to, &name, from->rig->shape.node_bytes);
        MUST(replica_take(to, frame));
        bytes += frame.len;
    } while (name.len > 0);
    return bytes;
}

void replica_report(struct replica *from, struct replica *to) {
    to->reports[(from - to + RIG_REPLICAS) % RIG_REPLICAS - 1] = clock_of(from);
}

void replica_restart(struct replica *replica, bool loses_rows) {
    replica->actor = (struct actor){.incarnation = ++replica->rig->actors};
    memset(replica->reports, 0, sizeof replica->reports);
    if (loses_rows) {
        btree_memory_free(&replica->memory);
        blob_unref(replica->head);
        replica->head = NULL;
    }
}

const char *replica_show(struct replica *replica) {
    const struct ormap map = replica_map(replica);
    struct btree_cursor cursor = {0};
    struct buf text = {0};
    for (uint64_t rank = 0; rank < btree_top(&map.tree).count; rank++) {
        struct btree_entry element = {0};
        uint8_t room[AMOUNT_TEXT_BYTES];
        MUST(btree_at(&map.tree, &cursor, rank, &element) == RD_OK);
        const struct resp_slice value = ormap_siblings_value(element.value, false, room);
        MUST(buf_printf(&text, "%s%.*s=%.*s", rank > 0 ? " " : "", (int)element.key.len,
                        (const char *)element.key.data, (int)value.len,
                        (const char *)value.data) == RD_OK);
    }
    const struct resp_slice kept = keep(replica->rig, resp_slice_of(&text));
    buf_free(&text);
    return (const char *)kept.data;
}
