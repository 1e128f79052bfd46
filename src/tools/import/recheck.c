/* Works off the keys that a replay cannot vouch for yet; see recheck.h. */
#include "tools/import/recheck.h"

#include <stdlib.h>

#include "store/common/timing.h"
#include "tools/import/comparison.h"
#include "tools/import/target_check.h"

#define REST_MS 1000        /* a key that was written since is likely to be written again */
#define ROUND_KB (4U << 10) /* a round takes no further large key beyond this */
#define LARGE_TIME_SHARE 10
#define ASK_NODES_EVERY_MS 250

static uint64_t now_ms(void) {
    return timing_now_us() / 1000;
}

static struct source_key name_of(const struct transfer_key *key) {
    return (struct source_key){key->db, key->name};
}

/* ---- choosing -------------------------------------------------------------------------------- */

static bool is_due(const struct recheck *recheck, struct key_facts facts) {
    const uint64_t since_ms = recheck->is_paused ? recheck->unsure_copied_ms : facts.written_ms;
    return facts.is_stale || facts.is_unsure || since_ms + REST_MS <= recheck->chosen_ms;
}

/* Returns whether it has added a key. */
static bool add_from(struct recheck *recheck, enum key_queue queue, struct key_values *values) {
    size_t count = 0;
    uint64_t large_kb = 0;
    for (const struct key_entry *entry = recheck->replay->keys.queues[queue]; entry != NULL;
         entry = entry->next) {
        if (!is_due(recheck, entry->facts)) {
            if (queue == KEY_QUEUE_UNCHECKED) {
                break; /* the others were written even later */
            }
        } else if (count == KEY_VALUES_USUAL || large_kb >= ROUND_KB) {
            recheck->has_more = true;
            break;
        } else {
            key_values_add(values, &recheck->replay->importer.sender.transfer, entry->key);
            large_kb += entry->facts.large_kb;
            count++;
        }
    }
    return count > 0;
}

static bool may_copy_unsure(struct recheck *recheck) {
    if ((recheck->replay->keys.counts[KEY_QUEUE_UNSURE] == 0 && !recheck->awaits_node) ||
        recheck->chosen_ms < recheck->unsure_due_ms) {
        return false;
    }
    struct sender *sender = &recheck->replay->importer.sender;
    const bool is_all_up = target_check_is_all_up(sender);
    recheck->awaits_node = !is_all_up && transfer_goes_on(&sender->transfer);
    recheck->unsure_due_ms = recheck->awaits_node ? recheck->chosen_ms + ASK_NODES_EVERY_MS : 0;
    return is_all_up;
}

void recheck_choose(struct recheck *recheck, struct key_values *values, bool is_quiet) {
    recheck->chosen_ms = now_ms();
    recheck->has_more = recheck->has_large = false;
    recheck->has_unsure = may_copy_unsure(recheck) && add_from(recheck, KEY_QUEUE_UNSURE, values);
    if (recheck->has_unsure) {
        return;
    }
    add_from(recheck, KEY_QUEUE_STALE, values);
    add_from(recheck, KEY_QUEUE_UNCHECKED, values);
    if (is_quiet || recheck->chosen_ms >= recheck->large_due_ms) {
        recheck->has_large = add_from(recheck, KEY_QUEUE_LARGE, values);
    }
}

/* ---- copying and comparing ------------------------------------------------------------------- */

/* Has the connection's commands read all home replicas, or the usual number again. */
static void read_all_replicas(struct sender *sender, bool is_on) {
    enum { N_ITEM = 1 };
    char number[TRANSFER_NUMBER_BYTES];
    struct transfer *transfer = &sender->transfer;
    const struct reply *reply = connection_call(sender->connection, "DYNQUORUM", "RESET", NULL);
    if (transfer_demand(transfer, sender->connection, reply, REPLY_ARRAY, "DYNQUORUM") && is_on &&
        reply->count > N_ITEM) {
        transfer_number(number, (uint64_t)reply->items[N_ITEM].integer);
        reply = connection_call(sender->connection, "DYNQUORUM", "R", number, NULL);
        transfer_demand(transfer, sender->connection, reply, REPLY_ARRAY, "DYNQUORUM");
    }
}

/* A fallback replica answers for a node that fails meanwhile, so the nodes are checked again. The
 * keys are compared later, since a write may also be on its way between nodes that are up. */
static void copy_unsure(struct replay *replay, const struct key_values *values) {
    struct sender *sender = &replay->importer.sender;
    for (size_t i = 0; i < values->count; i++) {
        key_table_set_unsure(&replay->keys, name_of(&values->keys[i]), false);
    }
    read_all_replicas(sender, true);
    replay_refresh(replay, values->keys, values->count);
    read_all_replicas(sender, false);
    const bool is_sure = transfer_goes_on(&sender->transfer) && target_check_is_all_up(sender);
    for (size_t i = 0; i < values->count; i++) {
        struct key_facts facts = key_table_get(&replay->keys, name_of(&values->keys[i]));
        facts.is_unsure |= !is_sure;
        facts.written_ms = now_ms();
        key_table_set(&replay->keys, name_of(&values->keys[i]), facts);
    }
}

/* Each change of the database costs a round trip. */
static int by_database(const void *left, const void *right) {
    const struct transfer_key *a = left;
    const struct transfer_key *b = right;
    return (a->db > b->db) - (a->db < b->db);
}

/* A key may have become stale since it was chosen. Its value is right for this offset too. */
static void copy_or_compare(struct replay *replay, struct key_values *values) {
    struct comparison comparison = {.source = replay->source,
                                    .cluster = &replay->importer,
                                    .replay = replay,
                                    .is_automatic = true};
    size_t stale_count = 0;
    for (size_t i = 0; i < values->count; i++) {
        const struct transfer_key key = values->keys[i];
        if (key_table_get(&replay->keys, name_of(&key)).is_stale) {
            values->keys[i] = values->keys[stale_count];
            values->keys[stale_count++] = key;
        }
    }
    const struct key_values others = {.keys = values->keys + stale_count,
                                      .count = values->count - stale_count,
                                      .now_ms = values->now_ms};
    qsort(values->keys, stale_count, sizeof *values->keys, by_database);
    qsort(others.keys, others.count, sizeof *others.keys, by_database);
    replay_refresh(replay, values->keys, stale_count);
    if (others.count > 0 && transfer_goes_on(&replay->importer.sender.transfer)) {
        comparison_check(&comparison, &others);
    }
}

void recheck_finish(struct recheck *recheck, struct key_values *values) {
    if (recheck->has_unsure) {
        copy_unsure(recheck->replay, values);
        recheck->unsure_copied_ms = now_ms();
    } else if (values->count > 0) {
        copy_or_compare(recheck->replay, values);
    }
    if (recheck->has_large) {
        recheck->large_due_ms =
            recheck->chosen_ms + (now_ms() - recheck->chosen_ms) * LARGE_TIME_SHARE;
    }
}
