/* The sweep over partitions that are none of this node's. See leftovers.h.
 *
 * Invariant: a page is asked for when all rows of the last one are erased. */
#include "replication/rebalance/leftovers.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"

#define QUIET_US 10000000 /* so long nothing has moved, and all homes have been linked */
#define LOOKED_AT 256     /* partitions in one tick */
#define PAGE_ROWS 64
#define PATIENCE_US 60000000

void leftovers_init(struct leftovers *leftovers, const struct cluster *cluster,
                    const struct copies *copies) {
    *leftovers = (struct leftovers){.core = cluster->core,
                                    .peers = cluster->peers,
                                    .placement = cluster->placement,
                                    .birth = cluster->birth,
                                    .mirror = copies->mirror,
                                    .replica = copies->own,
                                    .budget = cluster->core->budget};
}

void leftovers_free(struct leftovers *leftovers) {
    blob_unref(leftovers->after);
    leftovers->after = NULL;
}

static uint64_t now_us(const struct leftovers *leftovers) {
    return leftovers->core->now.mono_us;
}

static uint16_t partition_of(const struct leftovers *leftovers) {
    return (uint16_t)leftovers->partition;
}

/* The frame may have been under way for long, but it was sent after the last probe's answer. */
void leftovers_note_same(struct leftovers *leftovers, uint16_t member) {
    if (member < leftovers->peers->peer_count)
        leftovers->members[member].same_us = leftovers->peers->peers[member].watch.proved_us;
}

/* True if none of these homes can have given this node its place unnoticed. Else asks them. */
static bool all_agree(struct leftovers *leftovers, const uint16_t *homes, size_t count) {
    const uint64_t quiet_us = most(leftovers->since_us, leftovers->mirror->filled_us) + QUIET_US;
    if (quiet_us > now_us(leftovers))
        return false;
    bool all = true;
    for (size_t i = 0; i < count; i++) {
        struct leftovers_member *home = &leftovers->members[homes[i]];
        if (home->same_us < quiet_us) {
            if (home->asks_us <= now_us(leftovers))
                (void)peers_check_on(leftovers->peers, homes[i]);
            birth_ask_layout(leftovers->birth, homes[i], &home->asks_us);
            all = false;
        }
    }
    return all;
}

/* True if this node's copies in the partition are of no use to anybody. */
static bool is_useless(struct leftovers *leftovers, uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = placement_homes(leftovers->placement, partition, homes);
    if (count == 0 || mirror_to(leftovers->mirror, partition) != MEMBER_NONE ||
        mirror_from(leftovers->mirror, partition) != MEMBER_NONE)
        return false;
    for (size_t i = 0; i < count; i++)
        if (homes[i] == MEMBER_SELF || peers_linked_us(leftovers->peers, homes[i]) < QUIET_US)
            return false;
    return all_agree(leftovers, homes, count);
}

/* How many partitions from the one at hand on have no row. */
static uint32_t count_empty(const struct leftovers *leftovers) {
    const struct store_view *view = &leftovers->core->view;
    uint32_t partitions = leftovers->core->conf.partitions;
    uint16_t slot = view->next_leafy(view->arg, slot_first(partition_of(leftovers), partitions),
                                     SLOT_COUNT - 1);
    return (slot == SLOT_COUNT ? partitions : slot_partition(slot, partitions)) -
           leftovers->partition;
}

static void ask_page(struct leftovers *leftovers) {
    struct core *core = leftovers->core;
    uint32_t slots = SLOT_COUNT / core->conf.partitions;
    uint16_t first = slot_first(partition_of(leftovers), core->conf.partitions);
    struct effect *effect = effects_push(core->effects, EFF_STORE_SCAN);
    effect->store_scan = (struct store_scan_args){
        .token = SCAN_TOKEN(SCAN_LEFTOVERS, ++leftovers->token),
        .first_slot = first,
        .last_slot = (uint16_t)(first + slots - 1),
        .after_slot = leftovers->after != NULL ? leftovers->after_slot : first,
        .after_key = leftovers->after != NULL ? blob_ref(leftovers->after) : NULL,
        .positions = true,
        .max_rows = PAGE_ROWS};
    leftovers->scanning = true;
    leftovers->asked_us = now_us(leftovers);
    budget_work(leftovers->budget, PAGE_ROWS * BUDGET_ROW_US);
}

static void end_partition(struct leftovers *leftovers) {
    blob_unref(leftovers->after);
    leftovers->after = NULL;
    leftovers->clearing = leftovers->scanning = false;
    leftovers->open = leftovers->mirror->erasing = 0;
    leftovers->token++;
    leftovers->partition = (leftovers->partition + 1) % leftovers->core->conf.partitions;
}

/* The store's and the budget's leave given, goes on behind the last page. */
static void go_on(struct leftovers *leftovers) {
    if (!leftovers->clearing || leftovers->scanning || leftovers->open > 0)
        return;
    if (leftovers->at_end || !is_useless(leftovers, partition_of(leftovers)))
        end_partition(leftovers);
    else if (budget_open(leftovers->budget, now_us(leftovers)))
        ask_page(leftovers);
}

/* What is forgotten here others know still: names that this process gave to its writes are not continued. */
static void begin_incarnation(struct leftovers *leftovers) {
    struct core *core = leftovers->core;
    if (!leftovers->erased)
        return;
    leftovers->erased = false;
    core_begin_incarnation(core);
}

static void look(struct leftovers *leftovers) {
    for (uint32_t i = 0; i < LOOKED_AT;) {
        uint32_t empty = count_empty(leftovers);
        if (empty == 0 && is_useless(leftovers, partition_of(leftovers))) {
            leftovers->clearing = true;
            leftovers->mirror->erasing = leftovers->partition + 1;
            leftovers->at_end = false;
            return;
        }
        uint32_t passed = empty == 0 ? 1 : empty < LOOKED_AT - i ? empty : LOOKED_AT - i;
        i += passed;
        leftovers->partition += passed;
        if (leftovers->partition == leftovers->core->conf.partitions) {
            leftovers->partition = 0;
            begin_incarnation(leftovers);
            return;
        }
    }
}

void leftovers_tick(struct leftovers *leftovers) {
    const struct core *core = leftovers->core;
    uint64_t version = birth_version(leftovers->birth);
    if (leftovers->version != version || leftovers->since_us == 0) {
        leftovers->version = version;
        leftovers->since_us = now_us(leftovers);
    }
    if (leftovers->clearing && leftovers->asked_us + PATIENCE_US <= now_us(leftovers) &&
        (leftovers->open == 0 || leftovers->replica->table.count == 0))
        end_partition(leftovers); /* an answer was lost: there was no memory for it */
    if (leftovers->placement->wanted.preflist == NULL || core->view.leaves == NULL ||
        core->store_err != RD_OK)
        return;
    if (!leftovers->clearing && leftovers->since_us + QUIET_US <= now_us(leftovers))
        look(leftovers);
    go_on(leftovers);
}

static void erase(struct leftovers *leftovers, const struct scanned_row *row) {
    const struct asker asker = {.kind = ASKER_LEFTOVERS, .id = leftovers->token};
    struct blob *key;
    enum rd_err err = blob_new(row->key.data, row->key.len, &key);
    if (err == RD_OK) {
        err = replica_forget(leftovers->replica, key, &asker);
        blob_unref(key);
    }
    leftovers->open += err == RD_OK;
    leftovers->erased |= err == RD_OK;
}

void leftovers_scanned(struct leftovers *leftovers, uint64_t token, enum rd_err err,
                       const struct scanned_row *rows, size_t count, bool end) {
    if (!leftovers->scanning || token != SCAN_TOKEN(SCAN_LEFTOVERS, leftovers->token))
        return;
    leftovers->scanning = false;
    leftovers->at_end = end || count == 0 || err != RD_OK;
    if (!is_useless(leftovers, partition_of(leftovers))) { /* it has come back meanwhile */
        end_partition(leftovers);
        return;
    }
    for (size_t i = 0; i < count; i++)
        if (rows[i].err != RD_ENOTFOUND)
            erase(leftovers, &rows[i]);
    struct blob *after = NULL;
    if (count > 0 && blob_new(rows[count - 1].key.data, rows[count - 1].key.len, &after) == RD_OK) {
        blob_unref(leftovers->after);
        leftovers->after = after;
        leftovers->after_slot = rows[count - 1].slot;
    }
    go_on(leftovers);
}

void leftovers_answer(struct leftovers *leftovers, const struct replica_answer *answer) {
    if (answer->asker.id != leftovers->token || leftovers->open == 0)
        return; /* it was given up */
    if (answer->err != RD_OK)
        leftovers->at_end = true;
    if (--leftovers->open == 0)
        go_on(leftovers);
}

void leftovers_check(const struct leftovers *leftovers) {
    assert(leftovers->partition < leftovers->core->conf.partitions);
    assert(leftovers->open <= PAGE_ROWS);
    assert(!leftovers->scanning || leftovers->open == 0); /* the last page is erased */
    if (!leftovers->clearing)
        assert(!leftovers->scanning && leftovers->open == 0 && leftovers->after == NULL);
}
