/* The decoders of slices and heads. Whatever they accept encodes to something that they accept
 * again, and can be joined, read, purged, incremented and sent on. A second join changes nothing,
 * and a repair makes an equal copy.
 *
 * The input is two lists of slices; its first byte is the length of the first one. All of it is
 * tried as a head, too, with the right checksum. */
#include "replication/collection/ormap.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/collection/btree_memory.h"
#include "replication/version/bytes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct btree_shape shape = {4096, 2};

struct copy {
    struct arena *arena;
    struct btree_memory memory;
    struct blob *head;
    struct ormap map;
};

static void must(enum rd_err err) {
    assert(err == RD_OK);
}

static void copy_init(struct copy *copy, struct arena *arena) {
    *copy = (struct copy){.arena = arena};
    btree_memory_init(&copy->memory);
    must(ormap_open(arena, (struct resp_slice){0}, &copy->memory.pager, shape, &copy->map));
}

static void copy_free(struct copy *copy) {
    btree_memory_free(&copy->memory);
    blob_unref(copy->head);
}

/* They are encoded and decoded on the way. Returns whether the copy has changed. */
static bool take(struct copy *copy, const struct ormap_slices *slices) {
    struct buf frame = {0};
    struct ormap_slices decoded = {0};
    struct ormap_update update = {0};
    must(ormap_slices_encode(slices, &frame));
    must(ormap_slices_decode(copy->arena, resp_slice_of(&frame), &decoded));
    must(ormap_join(&copy->map, &decoded, &update));
    const bool has_changed = update.head != NULL;
    if (has_changed) {
        const struct resp_slice head = {update.head->bytes, update.head->len};
        assert(ormap_head_is_valid(head));
        must(btree_memory_commit(&copy->memory, &update.nodes));
        blob_unref(copy->head);
        copy->head = blob_ref(update.head);
        must(ormap_open(copy->arena, head, &copy->memory.pager, shape, &copy->map));
    }
    ormap_update_free(&update);
    buf_free(&frame);
    return has_changed;
}

/* One that has not written yet, whatever the input claims. */
static struct actor new_actor(const struct ormap *map) {
    struct actor actor = {.incarnation = 2};
    for (size_t i = 0; i < map->clock.count;) {
        const bool is_known = vector_get(map->clock.items[i].context.vector, &actor) > 0;
        actor.epoch += is_known;
        i = is_known ? 0 : i + 1;
    }
    return actor;
}

static void use(struct copy *copy) {
    const struct actor actor = new_actor(&copy->map);
    struct btree_cursor cursor = {0};
    struct btree_entry element = {0};
    struct ormap_slices delta = {0};
    uint8_t room[AMOUNT_TEXT_BYTES];
    for (uint64_t rank = 0; rank < btree_top(&copy->map.tree).count; rank++) {
        must(btree_at(&copy->map.tree, &cursor, rank, &element));
        (void)ormap_siblings_value(element.value, rank % 2, room);
    }
    const struct ormap_change change = {ORMAP_INCREMENT, .name = element.key, .step.low = 1};
    const struct ormap_write write = {.actor = actor,
                                      .stamp = 1,
                                      .changes = &change,
                                      .count = 1,
                                      .key_expires_ms = ormap_expires_ms(&copy->map)};
    must(ormap_write(copy->arena, &copy->map, &write, &delta));
    take(copy, &delta);
    must(ormap_purge(copy->arena, &copy->map, &actor, 2, 100, &delta));
    take(copy, &delta);
}

static void try_slices(struct arena *arena, struct resp_slice first, struct resp_slice second) {
    struct ormap_slices lists[2] = {{0}}, hint;
    struct ormap_diff all = {0};
    struct copy copy, other;
    if (ormap_slices_decode(arena, first, &lists[0]) != RD_OK ||
        ormap_slices_decode(arena, second, &lists[1]) != RD_OK)
        return;
    copy_init(&copy, arena);
    copy_init(&other, arena);
    for (size_t i = 0; i < 2; i++) {
        take(&copy, &lists[i]);
        const bool has_changed_again = take(&copy, &lists[i]);
        assert(!has_changed_again);
    }
    must(ormap_diff(arena, &copy.map, &other.map.clock, (struct resp_slice){0}, SIZE_MAX, &all));
    take(&other, &all.slices);
    assert(ormap_digest(&other.map) == ormap_digest(&copy.map));
    if (ormap_slices_merge(arena, &lists[0], &lists[1], &hint) == RD_OK)
        take(&other, &hint);
    use(&copy);
    copy_free(&copy);
    copy_free(&other);
}

static void try_head(struct arena *arena, struct resp_slice bytes) {
    struct btree_memory memory;
    struct ormap map;
    uint8_t *head = arena_alloc(arena, bytes.len + sizeof(uint64_t));
    assert(head != NULL);
    memcpy(head, bytes.data, bytes.len);
    bytes_put_u64(head + bytes.len, hash_xxh64(head, bytes.len, 0));
    bytes = (struct resp_slice){head, bytes.len + sizeof(uint64_t)};
    btree_memory_init(&memory);
    if (!ormap_head_is_valid(bytes) ||
        ormap_open(arena, bytes, &memory.pager, shape, &map) != RD_OK)
        return;
    const struct actor actor = new_actor(&map);
    struct ormap_slices delta;
    const enum rd_err err = ormap_purge(arena, &map, &actor, 1, ormap_expires_ms(&map) + 1, &delta);
    assert(err == RD_OK || err == RD_ECORRUPT);
    (void)ormap_digest(&map);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0)
        return 0;
    struct arena arena = {0};
    const size_t len = least(data[0], size - 1);
    try_slices(&arena, (struct resp_slice){data + 1, len},
               (struct resp_slice){data + 1 + len, size - 1 - len});
    try_head(&arena, (struct resp_slice){data, size});
    arena_free(&arena);
    return 0;
}
