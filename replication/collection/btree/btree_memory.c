/* The rows of B+trees in a hash table. See btree_memory.h. */
#define HASH_NONFATAL_OOM 1
/* Numbers are given out one after the other, so they spread over the buckets as they are. */
#define HASH_FUNCTION(key, len, hash) ((hash) = (unsigned)*(const uint64_t *)(key))

#include "replication/collection/btree/btree_memory.h"

#include <uthash.h>

struct btree_memory_row {
    uint64_t number;
    struct blob *row; /* a reference; NULL only during a commit */
    UT_hash_handle hh;
};

static struct btree_memory_row *find(const struct btree_memory *memory, uint64_t number) {
    struct btree_memory_row *found = NULL;
    HASH_FIND(hh, memory->table, &number, sizeof number, found);
    return found;
}

static enum rd_err load(struct btree_pager *pager, uint64_t number, struct blob **out) {
    const struct btree_memory_row *found = find((struct btree_memory *)pager, number);
    if (found == NULL)
        return RD_ECORRUPT;
    *out = found->row;
    return RD_OK;
}

void btree_memory_init(struct btree_memory *memory) {
    *memory = (struct btree_memory){.pager.load = load};
}

static size_t bytes_of(const struct blob *row) {
    return row == NULL ? 0 : sizeof(struct btree_memory_row) + sizeof *row + row->len;
}

static void set(struct btree_memory *memory, struct btree_memory_row *slot, struct blob *row) {
    memory->bytes += bytes_of(row) - bytes_of(slot->row);
    blob_unref(slot->row);
    slot->row = blob_ref(row);
}

static enum rd_err add(struct btree_memory *memory, uint64_t number) {
    struct btree_memory_row *slot = calloc(1, sizeof *slot);
    if (slot == NULL)
        return RD_ENOMEM;
    slot->number = number;
    HASH_ADD(hh, memory->table, number, sizeof number, slot);
    if (slot->hh.tbl == NULL) {
        free(slot);
        return RD_ENOMEM;
    }
    memory->count++;
    return RD_OK;
}

/* A row that is not there is passed over. */
static void erase(struct btree_memory *memory, uint64_t number, bool with_children) {
    struct btree_memory_row *slot = find(memory, number);
    if (slot == NULL)
        return;
    if (with_children) {
        const struct btree_node node =
            btree_node_of((struct resp_slice){slot->row->bytes, slot->row->len});
        for (uint32_t i = 0; node.height > 0 && i < node.count; i++)
            erase(memory, btree_node_child(&node, i).number, true);
    }
    set(memory, slot, NULL);
    HASH_DEL(memory->table, slot);
    free(slot);
    memory->count--;
}

void btree_memory_free(struct btree_memory *memory) {
    while (memory->table != NULL)
        erase(memory, memory->table->number, false);
}

enum rd_err btree_memory_commit(struct btree_memory *memory, const struct btree_update *update) {
    const uint64_t last = memory->pager.last_number;
    for (uint64_t number = last + 1; number <= update->last_number; number++) {
        if (add(memory, number) != RD_OK) {
            while (--number > last)
                erase(memory, number, false);
            return RD_ENOMEM;
        }
    }
    memory->pager.last_number = update->last_number;
    for (size_t i = 0; i < update->count; i++) {
        const struct btree_row *row = &update->rows[i];
        if (row->fate == BTREE_WRITE)
            set(memory, find(memory, row->number), row->row);
        else
            erase(memory, row->number, row->fate == BTREE_DROP);
    }
    return RD_OK;
}
