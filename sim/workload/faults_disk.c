/* sim/faults: disks and clocks.
 *
 * Each row that is destroyed is noted in `losses`: the row that vanishes or is damaged, all rows of
 * a disk that is emptied, and those that are others in an old copy than they were. A disk that is
 * unmounted destroys nothing: it comes back. Meanwhile the machine listens elsewhere, or its empty node would take its own places. */
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "base/text.h"
#include "replication/values/ring/preflist.h"
#include "sim/workload/faults_internal.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"
#include "sim/world/trees.h"

static struct store *store_of(struct faults *faults, uint32_t node) {
    return world_disk(faults->world, node)->store;
}

/* ---- rows ------------------------------------------------------------------------------------ */

struct row_seen {
    uint32_t key;     /* workload_loss_key */
    uint64_t content; /* a hash of the row's name and bytes */
};

struct rows {               /* the objects and hints on a disk that can be read */
    struct row_seen *items; /* owned */
    size_t count, cap;
};

static void note_row(void *arg, enum store_space space, const struct store_row *row) {
    struct rows *rows = arg;
    if ((space == STORE_OBJECTS || space == STORE_HINTS) && row->err == RD_OK) {
        const uint64_t name = hash_xxh64(row->key, row->key_len, space);
        rows->items = mem_grow(rows->items, &rows->cap, rows->count + 1, sizeof *rows->items);
        rows->items[rows->count++] =
            (struct row_seen){workload_loss_key((struct resp_slice){row->key, row->key_len}),
                              hash_xxh64(row->value->bytes, row->value->len, name)};
    }
}

static struct rows rows_of(struct faults *faults, uint32_t node) {
    struct rows rows = {0};
    store_mem_each(store_of(faults, node), note_row, &rows);
    return rows;
}

static bool has_row(const struct rows *rows, const struct row_seen *row) {
    for (size_t i = 0; i < rows->count; i++) {
        if (rows->items[i].content == row->content) {
            return true;
        }
    }
    return false;
}

/* Those that no other machine has. */
static struct rows sole_rows_of(struct faults *faults, uint32_t node) {
    struct rows sole = rows_of(faults, node);
    struct rows others = {0};
    size_t kept = 0;
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        if (i != node) {
            store_mem_each(store_of(faults, i), note_row, &others);
        }
    }
    for (size_t i = 0; i < sole.count; i++) {
        if (!has_row(&others, &sole.items[i])) {
            sole.items[kept++] = sole.items[i];
        }
    }
    sole.count = kept;
    free(others.items);
    return sole;
}

/* Notes what was there before and is not now. Frees `before`. */
static void note_losses(struct faults *faults, uint32_t node, struct rows *before) {
    struct rows now = rows_of(faults, node);
    faults->losses.disks |= UINT64_C(1) << node;
    for (size_t i = 0; i < before->count; i++) {
        if (!has_row(&now, &before->items[i])) {
            losses_add(&faults->losses, before->items[i].key, node, world_now_us(faults->world));
        }
    }
    free(now.items);
    free(before->items);
}

/* The place of a key's row on every disk. */
static struct store_key place(const struct node *node, const struct blob *key) {
    return (struct store_key){.space = STORE_OBJECTS,
                              .slot = node_slot(node, key->bytes, key->len),
                              .key = key->bytes,
                              .key_len = key->len};
}

static bool can_be_hurt(const struct faults *faults, uint32_t node) {
    return world_state(faults->world, node) == NODE_RUNNING && faults->unmounted[node] == NULL;
}

static void hurt_place(struct faults *faults, uint32_t node, const struct store_key *at,
                       bool erases) {
    if (faults_may_hurt(faults, at->slot, erases) &&
        trees_hurt_row(world_disk(faults->world, node), at, erases)) {
        losses_add(&faults->losses, workload_loss_key((struct resp_slice){at->key, at->key_len}),
                   node, world_now_us(faults->world));
    }
}

static void hurt_row(struct faults *faults, uint32_t node, uint32_t number, bool erases) {
    if (can_be_hurt(faults, node)) {
        struct blob *key = workload_key(number);
        const struct store_key at = place(world_node(faults->world, node), key);
        hurt_place(faults, node, &at, erases);
        blob_unref(key);
    }
}

/* ---- whole disks ----------------------------------------------------------------------------- */

struct names {          /* places of rows */
    struct blob **keys; /* owned */
    struct store_key *at;
    size_t count, cap, at_cap;
    bool of_all_spaces; /* else only of objects */
};

static void note_place(void *arg, enum store_space space, const struct store_row *row) {
    struct names *names = arg;
    if (space == STORE_META || space == STORE_LEAVES ||
        (space != STORE_OBJECTS && !names->of_all_spaces)) {
        return;
    }
    names->keys = mem_grow(names->keys, &names->cap, names->count + 1, sizeof *names->keys);
    names->at = mem_grow(names->at, &names->at_cap, names->count + 1, sizeof *names->at);
    struct blob *key = mem_blob(row->key, row->key_len);
    names->keys[names->count] = key;
    names->at[names->count++] = (struct store_key){
        .space = space, .slot = row->slot, .key = key->bytes, .key_len = key->len};
}

/* Hurts any object of the disk: that of an application's key too. */
static void hurt_any_row(struct faults *faults, uint32_t node, bool erases) {
    struct names names = {0};
    store_mem_each(store_of(faults, node), note_place, &names);
    const size_t drawn = names.count > 0 ? prng_below(&faults->prng, names.count) : 0;
    for (size_t i = 0; i < names.count; i++) {
        if (i == drawn && can_be_hurt(faults, node)) {
            hurt_place(faults, node, &names.at[i], erases);
        }
        blob_unref(names.keys[i]);
    }
    free(names.keys);
    free(names.at);
}

/* Hurts any node of a tree. That counts as the loss of the whole row of its key, or of its hint. */
static void hurt_any_node(struct faults *faults, uint32_t node, bool erases) {
    struct disk *disk = world_disk(faults->world, node);
    struct trees trees;
    trees_read(disk, &trees);
    if (trees.node_count > 0 && can_be_hurt(faults, node)) {
        const struct stored_node drawn = trees.nodes[prng_below(&faults->prng, trees.node_count)];
        if (!faults_may_hurt(faults, drawn.slot, erases)) {
            trees_free(&trees);
            return;
        }
        for (size_t i = 0; i < trees.head_count; i++) {
            const struct blob *key = trees.heads[i].key;
            if (trees.heads[i].object.collection->tree_id == drawn.tree_id) {
                losses_add(&faults->losses,
                           workload_loss_key((struct resp_slice){key->bytes, key->len}), node,
                           world_now_us(faults->world));
            }
        }
        (void)trees_hurt_node(disk, drawn, erases);
    }
    trees_free(&trees);
}

/* Empties the disk of all but what the node is called and whom it belongs to. */
static void empty(struct faults *faults, uint32_t node) {
    struct names names = {.of_all_spaces = true};
    struct rows before = rows_of(faults, node);
    store_mem_each(store_of(faults, node), note_place, &names);
    for (size_t i = 0; i < names.count; i++) {
        store_mem_erase_row(store_of(faults, node), &names.at[i]);
        blob_unref(names.keys[i]);
    }
    free(names.keys);
    free(names.at);
    faults_erase_vote(faults, node);
    note_losses(faults, node, &before);
}

/* Ends the process; the machine is started again later. */
static void turn_off(struct faults *faults, uint32_t node) {
    world_crash(faults->world, node, CRASH_PROCESS);
}

static void start_later(struct faults *faults, uint32_t node) {
    faults_last(faults, &(struct lasting){.kind = FAULT_KILL, .node = node},
                faults->length_us / 10);
}

static void wipe(struct faults *faults, uint32_t node) {
    if (faults->unmounted[node] == NULL && faults_may_destroy(faults)) {
        turn_off(faults, node);
        empty(faults, node);
        start_later(faults, node);
    }
}

void faults_back_up(struct faults *faults, uint32_t node) {
    bool empty = (faults->emptied >> node & 1) != 0; /* and may have no name yet */
    if (faults->unmounted[node] == NULL && faults->backups[node] == NULL && !empty) {
        mem_must(store_mem_snapshot(store_of(faults, node), &faults->backups[node]));
    }
}

static void put_back(struct faults *faults, uint32_t node,
                     struct rows (*rows_at_stake)(struct faults *faults, uint32_t node)) {
    if (faults->backups[node] != NULL && faults->unmounted[node] == NULL) {
        turn_off(faults, node);
        struct rows before = rows_at_stake(faults, node);
        mem_must(store_mem_restore(store_of(faults, node), faults->backups[node]));
        note_losses(faults, node, &before);
        start_later(faults, node);
    }
    store_mem_image_free(&faults->backups[node]);
}

static void restore(struct faults *faults, uint32_t node) {
    put_back(faults, node, rows_of);
}

void faults_roll_back(struct faults *faults, uint32_t node) {
    put_back(faults, node, sole_rows_of);
    faults->rolled_back_us[node] = world_now_us(faults->world);
}

uint64_t faults_rolled_back_us(const struct faults *faults, uint32_t node) {
    return faults->rolled_back_us[node];
}

static bool any_unmounted(const struct faults *faults) {
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        if (faults->unmounted[i] != NULL) {
            return true;
        }
    }
    return false;
}

bool faults_is_unmounted(const struct faults *faults, uint32_t node) {
    return faults->unmounted[node] != NULL;
}

bool faults_is_filled(const struct node *node, struct instant now) {
    struct node_stats stats;
    node_stats(node, &stats);
    for (size_t i = 0; i < node_member_count(node); i++) {
        struct member_view view;
        node_member(node, i, now, &view);
        bool left = view.status == MEMBER_REMOVED && view.partitions > 0; /* for others to take */
        if (view.status == MEMBER_JOINING || left) {
            return false;
        }
    }
    return stats.born && stats.transfers_pending == 0;
}

/* Sees who has its places again. */
static void note_filled(struct faults *faults) {
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        const struct node *node = world_node(faults->world, i);
        if (node != NULL && faults_is_filled(node, world_instant(faults->world, i))) {
            faults->emptied &= ~(UINT32_C(1) << i);
        }
    }
}

void faults_unmount(struct faults *faults, uint32_t node, bool elsewhere) {
    turn_off(faults, node);
    mem_must(store_mem_snapshot(store_of(faults, node), &faults->unmounted[node]));
    store_mem_wipe(store_of(faults, node));
    world_node_conf(faults->world, node)->cluster_port += elsewhere;
    faults->elsewhere |= (uint32_t)elsewhere << node;
    faults_start_if_off(faults, node);
}

/* No member would be missed while this machine's disk is away. So the empty node would be let in,
 * and its loss would leave a member that nobody removes. */
static bool may_be_no_member(struct faults *faults, uint32_t machine) {
    const struct node *node = world_node(faults->world, machine);
    struct member_view self = {.status = MEMBER_REMOVED};
    if (node != NULL) {
        node_member(node, 0, world_instant(faults->world, machine), &self);
    }
    return ((faults->leaving >> machine & 1) != 0 && self.status == MEMBER_REMOVED) ||
           faults_is_yet_to_join(faults, machine);
}

/* The machine starts with an empty disk, so under another name. Within the promise only one does
 * at a time, and not the only one there is: two might found a cluster of their own. */
static bool unmount(struct faults *faults, uint32_t node) {
    note_filled(faults);
    bool lonely = world_nodes(faults->world) == 1 || any_unmounted(faults) || faults->emptied != 0;
    const bool may_split = faults->plan->beyond && faults->plan->strict_percent == 0;
    if (faults->unmounted[node] != NULL || (lonely && !may_split) ||
        may_be_no_member(faults, node)) {
        return false;
    }
    faults_unmount(faults, node, true);
    return true;
}

static void mount(struct faults *faults, uint32_t node) {
    if (faults->unmounted[node] != NULL) {
        turn_off(faults, node);
        mem_must(store_mem_restore(store_of(faults, node), faults->unmounted[node]));
        store_mem_image_free(&faults->unmounted[node]);
        world_node_conf(faults->world, node)->cluster_port -= faults->elsewhere >> node & 1;
        faults->elsewhere &= ~(UINT32_C(1) << node);
    }
}

#define OPERATOR_US 2000000

/* A member is told that the dead one is gone for good; each time another one, since one of them may be away. */
static struct op *remove_dead(struct faults *faults, uint32_t node) {
    uint32_t nodes = world_nodes(faults->world);
    uint32_t asked = (node + 1 + (uint32_t)prng_below(&faults->prng, nodes - 1)) % nodes;
    struct op request = {
        .kind = CLIENT_REMOVE, .node = asked, .client = UINT32_MAX, .key = faults->dead[node]};
    return world_state(faults->world, asked) == NODE_RUNNING ? world_ask(faults->world, &request)
                                                             : NULL;
}

void faults_operate(struct faults *faults, uint32_t node) {
    const struct op *last = faults->command[node];
    if (last != NULL && last->answered && last->err == RD_OK) {
        blob_unref(faults->dead[node]);
        faults->dead[node] = NULL;
        faults->command[node] = NULL;
        return;
    }
    if (last != NULL && last->answered && strstr(last->text, "has not passed on") != NULL) {
        faults->removes &= ~(UINT32_C(1) << node); /* FORCE is outside the promises */
    }
    if (last != NULL && last->answered && last->err == RD_EREFUSED &&
        faults->plan->members_us > 0 && !faults_is_unborn(faults, node)) {
        faults->removes |= UINT32_C(1)
                           << node; /* the dead one had nothing, so it has just joined */
    }
    if ((last == NULL || last->answered) && (faults->removes >> node & 1) != 0) {
        faults->command[node] = remove_dead(faults, node);
    } else if (last == NULL || last->answered) {
        struct op request = {
            .kind = CLIENT_REPLACE, .node = node, .client = UINT32_MAX, .key = faults->dead[node]};
        faults->command[node] = world_ask(faults->world, &request);
    }
    world_at(faults->world, world_now_us(faults->world) + OPERATOR_US, FAULTS_OPERATOR, node, 0);
}

/* The machine is to come back at another address, as a new one would: the cluster lets it in by command only. */
static void move_away(struct faults *faults, uint32_t node) {
    char id[NODE_ID_HEX + 1];
    struct node_id self = node_self(world_node(faults->world, node));
    text_hex(self.bytes, NODE_ID_BYTES, id);
    blob_unref(faults->dead[node]);
    faults->dead[node] = mem_blob(id, NODE_ID_HEX);
    faults->command[node] = NULL;
    faults->removes &= ~(UINT32_C(1) << node);
    faults->removes |= (uint32_t)(faults->counts[FAULT_EMPTIED] % 4 == 3) << node;
    world_node_conf(faults->world, node)->cluster_port += 2; /* one more is for unmounted disks */
    world_at(faults->world, world_now_us(faults->world) + OPERATOR_US, FAULTS_OPERATOR, node, 0);
}

/* True if other replicas stay that the machine can be rebuilt from. The only one of a region is
 * rebuilt from the other regions. */
static bool has_spare_replicas(const struct faults *faults, uint32_t machine) {
    const struct plan *plan = faults->plan;
    const struct node *node = world_node(faults->world, machine);
    uint16_t homes[PREFLIST_MAX_N];
    size_t near = 0;
    if (!plan_has_regions(plan)) {
        return plan->world.node.w < plan_region_homes(plan, 0);
    }
    /* An empty node that is its own only seed founds another cluster. */
    if (node == NULL || faults->leaving != 0 ||
        world_node_conf(faults->world, machine)->seed_count == 1) {
        return false;
    }
    node_preflist(node, 0, homes, PREFLIST_MAX_N, &near);
    return plan->world.node.w < near || (near == 1 && node_far_homes(node, 0, homes) > 0);
}

/* Empties the disk of everything. Within the promise one at a time, and only where enough other replicas stay: the cluster lets it
 * in on no other terms. */
static void empty_wholly(struct faults *faults, uint32_t node) {
    note_filled(faults);
    if (faults->emptied != 0 || any_unmounted(faults) || !faults_may_replace(faults) ||
        (faults->plan->members_us > 0 &&
         (world_state(faults->world, node) != NODE_RUNNING || faults_any_unborn(faults))) ||
        !has_spare_replicas(faults, node)) {
        return;
    }
    if (faults->counts[FAULT_EMPTIED] % 2 == 1 && !faults->plan->beyond &&
        faults->dead[node] == NULL && world_state(faults->world, node) == NODE_RUNNING) {
        move_away(faults, node);
    }
    faults_lose_disk(faults, node);
}

void faults_lose_disk(struct faults *faults, uint32_t node) {
    turn_off(faults, node);
    struct rows before = rows_of(faults, node);
    store_mem_wipe(store_of(faults, node));
    note_losses(faults, node, &before);
    store_mem_image_free(&faults->backups[node]);
    faults->emptied |= UINT32_C(1) << node;
    faults->fresh |= UINT32_C(1) << node;
    start_later(faults, node);
}

void faults_empty(struct faults *faults, uint32_t node) {
    store_mem_wipe(store_of(faults, node));
    store_mem_image_free(&faults->backups[node]);
}

static void for_all(struct faults *faults, void (*what)(struct faults *faults, uint32_t node)) {
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        what(faults, i);
    }
}

/* Every copy of some keys. */
static void damage_everywhere(struct faults *faults) {
    uint32_t one_of = 1 + (uint32_t)prng_below(&faults->prng, 4);
    for (uint32_t key = 0; key < faults->plan->keys; key++) {
        if (prng_chance(&faults->prng, 1, one_of)) {
            for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
                hurt_row(faults, i, key, false);
            }
        }
    }
}

/* ---- begin and end --------------------------------------------------------------------------- */

static void begin_whole(struct faults *faults, struct lasting *lasting) {
    switch (lasting->kind) {
    case FAULT_WIPE:
        wipe(faults, lasting->node);
        return;
    case FAULT_WIPE_BESIDE_CUT:
        if (lasting->other != lasting->node) {
            faults_isolate(faults, lasting->other, false);
            wipe(faults, lasting->node);
        }
        break;
    case FAULT_UNMOUNT:
        if (!unmount(faults, lasting->node)) {
            return;
        }
        break;
    case FAULT_RESTORE:
        faults_back_up(faults, lasting->node);
        break;
    case FAULT_EMPTIED:
        empty_wholly(faults, lasting->node);
        return;
    case FAULT_WIPE_ALL:
        for_all(faults, wipe);
        return;
    case FAULT_RESTORE_ALL:
        for_all(faults, faults_back_up);
        break;
    default:
        damage_everywhere(faults);
        return;
    }
    faults_last(faults, lasting, faults->length_us);
}

/* A few reads or commits fail. A sync that fails may have written all the same, which is seen if the process ends soon after. */
static void begin_errors(struct faults *faults, uint32_t node) {
    static const enum store_mem_op fails[] = {STORE_MEM_GET,    STORE_MEM_GET,  STORE_MEM_SCAN,
                                              STORE_MEM_COMMIT, STORE_MEM_SYNC, STORE_MEM_SYNC};
    enum store_mem_op op = fails[prng_below(&faults->prng, sizeof fails / sizeof *fails)];
    uint64_t times = 1 + prng_below(&faults->prng, 5);
    if (op == STORE_MEM_SYNC && prng_chance(&faults->prng, 1, 2)) {
        times = UINT64_MAX;
        world_crash_after(faults->world, node, 1 + prng_below(&faults->prng, 100), CRASH_PROCESS);
    }
    store_mem_fail(store_of(faults, node), op, RD_EIO, times);
}

static void begin_failing(struct faults *faults, const struct lasting *lasting) {
    world_disk(faults->world, lasting->node)->is_failing = true;
    if (lasting->kind == FAULT_DISK_FULL) {
        store_mem_fail(store_of(faults, lasting->node), STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    } else if (world_state(faults->world, lasting->node) == NODE_RUNNING) { /* not during a start */
        begin_errors(faults, lasting->node);
    }
    faults_last(faults, lasting, faults->length_us);
}

#define LEAP_US 200000

/* A node that sees its clock leap may have been suspended. */
static void jump_ahead(const struct faults *faults, struct clock *clock, uint64_t by_us) {
    clock_jump(clock, (int64_t)by_us);
    if (by_us >= LEAP_US) {
        clock->set_us = world_now_us(faults->world);
    }
}

void faults_begin_disk(struct faults *faults, enum plan_fault kind) {
    struct lasting lasting = {
        .kind = kind, .node = faults_draw_node(faults), .other = faults_draw_node(faults)};
    struct clock *clock = world_clock(faults->world, lasting.node);
    uint64_t skew_us = (uint64_t)faults->plan->skew_us;
    switch (kind) {
    case FAULT_DISK_FULL:
    case FAULT_DISK_ERROR:
        begin_failing(faults, &lasting);
        return;
    case FAULT_ROW_LOST:
    case FAULT_ROW_DAMAGED:
        hurt_row(faults, lasting.node, (uint32_t)prng_below(&faults->prng, faults->plan->keys),
                 kind == FAULT_ROW_LOST);
        if (kind == FAULT_ROW_DAMAGED && can_be_hurt(faults, lasting.node)) {
            faults_damage_vote(faults, lasting.node);
        }
        if (faults->plan->app_calls > 0) {
            hurt_any_row(faults, lasting.node, kind == FAULT_ROW_LOST);
            hurt_any_node(faults, lasting.node, kind == FAULT_ROW_LOST);
        }
        return;
    case FAULT_CLOCK_JUMP:
        jump_ahead(faults, clock, prng_below(&faults->prng, skew_us + 1));
        return;
    case FAULT_CLOCK_BACK:
        clock_jump(clock, -(int64_t)prng_below(&faults->prng, skew_us + 1));
        return;
    case FAULT_CLOCK_DRIFT:
        clock_set_drift(clock, world_now_us(faults->world),
                        (int32_t)prng_below(&faults->prng, 100001) - 50000);
        faults_last(faults, &lasting, faults->length_us);
        return;
    default:
        begin_whole(faults, &lasting);
        return;
    }
}

#define DISTRUST_US 3000000 /* so long a node avoids a disk that has been full again and again */

static void mend_store(struct faults *faults, uint32_t node) {
    struct disk *disk = world_disk(faults->world, node);
    if (disk->is_failing) {
        disk->troubled_us = most(disk->troubled_us, world_now_us(faults->world) + DISTRUST_US);
    }
    disk->is_failing = false;
    for (int op = 0; op < STORE_MEM_OPS; op++) {
        store_mem_fail(store_of(faults, node), (enum store_mem_op)op, RD_EIO, 0);
    }
}

void faults_end_disk(struct faults *faults, const struct lasting *lasting) {
    switch (lasting->kind) {
    case FAULT_DISK_FULL:
    case FAULT_DISK_ERROR:
        mend_store(faults, lasting->node);
        faults_start_if_off(faults, lasting->node);
        break;
    case FAULT_CLOCK_DRIFT:
        clock_set_drift(world_clock(faults->world, lasting->node), world_now_us(faults->world), 0);
        break;
    case FAULT_WIPE_BESIDE_CUT:
        faults_isolate(faults, lasting->other, true);
        break;
    case FAULT_UNMOUNT:
        mount(faults, lasting->node);
        faults_start_if_off(faults, lasting->node);
        break;
    case FAULT_RESTORE:
        restore(faults, lasting->node);
        break;
    case FAULT_RESTORE_ALL:
        for_all(faults, restore);
        break;
    default:
        break;
    }
}

void faults_mend(struct faults *faults, uint32_t node) {
    mend_store(faults, node);
    clock_set_drift(world_clock(faults->world, node), world_now_us(faults->world), 0);
    mount(faults, node);
    store_mem_image_free(&faults->backups[node]);
}
