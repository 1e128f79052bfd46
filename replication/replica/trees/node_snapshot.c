/* See node_snapshot.h. The nodes are in a hash table with open addressing. */
#include "replication/replica/trees/node_snapshot.h"

#include <assert.h>

#include "base/bounds.h"

#define FIRST_SLOTS 64

struct snapshot_slot {
    uint64_t number;   /* 0: it is free */
    enum rd_err err;   /* RD_EAGAIN: it is wanted */
    struct blob *row;  /* a reference, which only its own thread touches */
    struct blob *lent; /* the same bytes, with a count of their own */
};

void tree_damage_note(struct tree_damage *damage, enum collection_tree tree,
                      struct btree_range range) {
    struct buf ends = {0}; /* `range` may lie in the old ones */
    const bool is_noted = buf_append(&ends, range.low.data, range.low.len) == RD_OK &&
                          buf_append(&ends, range.high.data, range.high.len) == RD_OK;
    buf_free(&damage->ends);
    *damage = (struct tree_damage){is_noted, tree, ends, range.low.len};
}

struct btree_range tree_damage_range(const struct tree_damage *damage) {
    const struct resp_slice ends = resp_slice_of(&damage->ends);
    if (ends.len == 0)
        return (struct btree_range){0};
    return (struct btree_range){{ends.data, damage->low_len},
                                {ends.data + damage->low_len, ends.len - damage->low_len}};
}

static struct snapshot_slot *find_slot(struct snapshot_slot *slots, size_t count, uint64_t number) {
    size_t at = (size_t)(number * UINT64_C(0x9e3779b97f4a7c15) >> 32) & (count - 1);
    while (slots[at].number != 0 && slots[at].number != number)
        at = (at + 1) & (count - 1);
    return &slots[at];
}

static enum rd_err grow(struct node_snapshot *snapshot) {
    const size_t count = most(FIRST_SLOTS, 2 * snapshot->slot_count);
    struct snapshot_slot *slots = calloc(count, sizeof *slots);
    if (slots == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < snapshot->slot_count; i++)
        if (snapshot->slots[i].number != 0)
            *find_slot(slots, count, snapshot->slots[i].number) = snapshot->slots[i];
    free(snapshot->slots);
    snapshot->slots = slots;
    snapshot->slot_count = count;
    return RD_OK;
}

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    struct node_snapshot *snapshot = (struct node_snapshot *)source;
    (void)tree_id;
    if (2 * snapshot->used_count >= snapshot->slot_count && grow(snapshot) != RD_OK)
        return RD_ENOMEM;
    struct snapshot_slot *slot = find_slot(snapshot->slots, snapshot->slot_count, number);
    if (slot->number == 0) {
        *slot = (struct snapshot_slot){.number = number, .err = RD_EAGAIN};
        snapshot->used_count++;
        snapshot->wanted_count++;
    }
    *out = slot->lent;
    return slot->err;
}

static void on_damage(struct tree_source *source, enum collection_tree tree,
                      struct btree_range range) {
    tree_damage_note(&((struct node_snapshot *)source)->damage, tree, range);
}

void node_snapshot_init(struct node_snapshot *snapshot) {
    *snapshot = (struct node_snapshot){.source = {.load = load, .on_damage = on_damage}};
}

void node_snapshot_free(struct node_snapshot *snapshot) {
    for (size_t i = 0; i < snapshot->slot_count; i++) {
        assert(snapshot->slots[i].lent == NULL || snapshot->slots[i].lent->refs == 1);
        blob_unref(snapshot->slots[i].row);
    }
    free(snapshot->slots);
    arena_free(&snapshot->lent);
    buf_free(&snapshot->damage.ends);
}

static enum rd_err fill_slot(struct node_snapshot *snapshot, struct snapshot_slot *slot,
                             struct btree_pager *pager) {
    struct blob *row = NULL;
    const enum rd_err err = pager->load(pager, slot->number, &row);
    if (err != RD_OK && err != RD_ECORRUPT)
        return err == RD_EAGAIN ? RD_OK : err;
    if (err == RD_OK) {
        slot->lent = arena_alloc(&snapshot->lent, sizeof *slot->lent);
        if (slot->lent == NULL)
            return RD_ENOMEM;
        *slot->lent = (struct blob){.refs = 1, .len = row->len, .bytes = row->bytes};
        slot->row = blob_ref(row);
    }
    slot->err = err;
    snapshot->wanted_count--;
    return RD_OK;
}

enum rd_err node_snapshot_fill(struct node_snapshot *snapshot, struct btree_pager *pager,
                               size_t *budget) {
    for (; snapshot->wanted_count > 0 && snapshot->cursor < snapshot->slot_count;
         snapshot->cursor++) {
        struct snapshot_slot *slot = &snapshot->slots[snapshot->cursor];
        if (slot->number == 0 || slot->err != RD_EAGAIN)
            continue;
        if (*budget == 0)
            return RD_EINCOMPLETE;
        --*budget;
        const enum rd_err err = fill_slot(snapshot, slot, pager);
        if (err != RD_OK)
            return err;
    }
    snapshot->cursor = 0;
    return snapshot->wanted_count > 0 ? RD_EAGAIN : RD_OK;
}
