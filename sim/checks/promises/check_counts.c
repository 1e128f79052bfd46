/* The counts of live keys that stores keep for each slot are those of their rows: DBSIZE adds them up, and a scan passes over a slot without any. */
#include <ctype.h>
#include <stdlib.h>

#include "replication/node/node.h"
#include "replication/values/ring/slot.h"
#include "sim/checks/judge.h"
#include "sim/world/parts/mem.h"

struct slot_rows {
    uint32_t live;
    uint32_t due;     /* of these, so many may have expired */
    uint32_t damaged; /* rows, which count as they did until the store reads them */
};

static void add(void *arg, enum store_space space, const struct store_row *row) {
    struct slot_rows *slots = arg;
    if (space == STORE_OBJECTS) {
        slots[row->slot].live += row->is_live && row->err == RD_OK;
        slots[row->slot].due += row->is_live && row->due_ms != 0;
        slots[row->slot].damaged += row->err != RD_OK;
    }
}

/* A key that stays in the set when its row has changed would be missing in DBSIZE for ever. */
static bool has_stale_expired_keys(const struct node *node, uint16_t slot, struct slot_rows rows) {
    const struct expired_keys *expired = node_live(node)->expired;
    const uint64_t left = expired_keys_correct(expired, KEYS_OF_DATABASE_0, slot, slot, UINT64_MAX);
    return UINT64_MAX - expired_keys_correct(expired, KEYS_ABOVE, slot, slot, left) >
           rows.due + rows.damaged;
}

/* A node that mistakes its own row overwrites what it has not seen. The scrub would mend the Merkle
 * tree and repair would mostly bring the value back, so no other check would notice. */
static void check_descriptions(const struct store *store, uint32_t machine, struct buf *violation) {
    const struct store_key *at = store_mem_misdescribed(store);
    if (at == NULL) {
        return;
    }
    const char *end = (const char *)at->key + at->key_len;
    const char *name = end; /* without the prefix of a database */
    while (name > (const char *)at->key && isprint((unsigned char)name[-1])) {
        name--;
    }
    mem_printf(violation, "mistaken: n%u has replaced another row of %.*s than it believed",
               machine + 1, (int)(end - name), name);
}

void check_counts(struct world *world, struct buf *violation) {
    for (uint32_t i = 0; i < world_nodes(world) && buf_len(violation) == 0; i++) {
        struct store *store = world_disk(world, i)->store;
        const struct node *node = world_node(world, i);
        struct slot_rows *slots = mem_zero(SLOT_COUNT * sizeof *slots);
        check_descriptions(store, i, violation);
        store_mem_each(store, add, slots);
        for (uint16_t slot = 0; slot < SLOT_COUNT && buf_len(violation) == 0; slot++) {
            uint64_t counted = store_live_count(store, slot, slot);
            if (counted < slots[slot].live || counted > slots[slot].live + slots[slot].damaged) {
                mem_printf(violation, "miscounted: n%u has %u live keys in slot %u and counts %llu",
                           i + 1, slots[slot].live, slot, (unsigned long long)counted);
            } else if (node != NULL && has_stale_expired_keys(node, slot, slots[slot])) {
                mem_printf(violation, "miscounted: n%u takes too many keys of slot %u for expired",
                           i + 1, slot);
            }
        }
        free(slots);
    }
}
