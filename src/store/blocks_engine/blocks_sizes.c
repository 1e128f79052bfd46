/* Estimates how many bytes the rows of some slots have, from what is in memory. Old versions count
 * until a merge has met them. The work is bounded by sampling, not by the size of the data. */
#include "base/bounds.h"
#include "store/blocks_engine/blocks_engine.h"

#define SAMPLED_LISTS 64  /* of a map */
#define SAMPLED_ROWS 4096 /* of a memtable */

struct places {
    uint64_t first, last;
};

/* The rows of a block that begins before `places` may end in them, unless all share one place. */
static uint64_t list_bytes(const struct block_list *list, uint32_t from, struct places places) {
    uint64_t bytes = 0;
    for (uint32_t i = from; i < list->count && list->refs[i].first <= places.last; i++) {
        const struct block_ref *ref = &list->refs[i];
        bytes += ref->first >= places.first || ref->bytes <= BLOCK_LONG_BYTES ? ref->bytes : 0;
    }
    return bytes;
}

static uint64_t map_bytes(const struct block_map *map, struct places places) {
    if (map->count == 0) {
        return 0;
    }
    const struct block_position first = block_map_seek(map, places.first);
    const size_t last = block_map_seek(map, places.last).list;
    const size_t stride = (last - first.list) / SAMPLED_LISTS + 1;
    uint64_t bytes = list_bytes(map->lists[first.list], first.index, places);
    for (size_t i = first.list + 1; i < last; i += stride) {
        bytes += list_bytes(map->lists[i], 0, places) * least(stride, last - i);
    }
    return bytes + (last > first.list ? list_bytes(map->lists[last], 0, places) : 0);
}

static uint64_t sections_bytes_at(const struct sections *sections, struct places places) {
    uint64_t bytes = 0;
    for (size_t i = sections->count > 0 ? sections_find(sections, places.first) : 0;
         i < sections->count && sections->firsts[i] <= places.last; i++) {
        const struct section *section = &sections->all[i];
        const bool is_inside =
            sections->firsts[i] >= places.first && sections_last_place(sections, i) <= places.last;
        for (unsigned r = 0; r < section->count; r++) {
            const struct sorted_run *run = section->runs[r];
            const uint64_t live = run->bytes - least(section->garbage_bytes[r], run->bytes);
            const double part =
                is_inside ? 1 : (double)map_bytes(&run->map, places) / (double)most(run->bytes, 1);
            bytes += (uint64_t)(part * (double)live);
        }
    }
    return bytes;
}

static uint64_t memtable_bytes_at(const struct memtable *mem, uint16_t first_slot,
                                  uint16_t last_slot) {
    const size_t sampled = SAMPLED_ROWS / ((size_t)last_slot - first_slot + 1) + 1;
    uint64_t bytes = 0;
    for (uint32_t slot = first_slot; slot <= last_slot; slot++) {
        bytes += memtable_slot_bytes(mem, STORE_OBJECTS, (uint16_t)slot, sampled) +
                 memtable_slot_bytes(mem, STORE_NODES, (uint16_t)slot, sampled);
    }
    const double added =
        (double)memtable_added_bytes(mem) / (double)most(mem->changes.sums.bytes, 1);
    return (uint64_t)(added * (double)bytes);
}

uint64_t engine_slot_bytes(const struct store *store, uint16_t first_slot, uint16_t last_slot) {
    const struct store_blocks *engine = (const struct store_blocks *)store;
    const struct table *table = &engine->reader;
    const struct places places = {key_position_of(first_slot, 0),
                                  key_position_of(last_slot, UINT64_MAX)};
    uint64_t bytes = map_bytes(&table->maps[STORE_OBJECTS], places) +
                     map_bytes(&table->maps[STORE_NODES], places) +
                     sections_bytes_at(&table->sections, places) +
                     memtable_bytes_at(&engine->sides[engine->active].mem, first_slot, last_slot);
    if (engine->frozen) {
        bytes += memtable_bytes_at(&engine->sides[1 - engine->active].mem, first_slot, last_slot);
    }
    return bytes;
}
