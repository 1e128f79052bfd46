/* See repair_progress.h. All figures are estimates: none decides when a replica is complete. */
#include "replication/repair/repair_progress.h"

#include "replication/repair/exchange_private.h"

#define SECOND_US UINT64_C(1000000)
#define WINDOW_US (5 * SECOND_US) /* rates are of the last one or two */

void repair_progress_init(struct repair_progress *progress, struct exchange *exchange,
                          const struct hints *hints) {
    *progress = (struct repair_progress){.exchange = exchange, .hints = hints};
}

/* ---- telling --------------------------------------------------------------------------------- */

/* Of the home replicas that a rebuilding one has left, the first counts the partition's keys. */
static bool counts_for(const struct exchange *x, uint16_t partition, uint16_t member) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = placement_homes(x->placement, partition, homes);
    for (size_t i = 0; i < count && preflist_contains(homes, count, member); i++) {
        if (homes[i] == MEMBER_SELF) {
            return true;
        }
        if (!member_is_filling(&x->members->items[homes[i]]) &&
            peers_reachable(x->peers, homes[i])) {
            break;
        }
    }
    return false;
}

static void tell_keys(struct exchange *x, uint16_t member) {
    const struct store_view *view = &x->core->view;
    const uint32_t slots = SLOT_COUNT / x->core->conf.partitions;
    struct wire_msg msg = {.kind = WIRE_KEYS};
    for (uint32_t i = 0; i < x->core->conf.partitions; i++) {
        if (counts_for(x, (uint16_t)i, member)) {
            msg.keys.count += view->live_count(view->arg, (uint16_t)(i * slots),
                                               (uint16_t)(((i + 1) * slots) - 1));
        }
    }
    (void)peers_say(x->peers, member, &msg);
}

static void tell_rebuilding_members(struct exchange *x) {
    for (uint16_t i = 1; i < x->pair_count; i++) {
        if (member_is_rebuilding(&x->members->items[i]) && peers_protocol(x->peers, i) != 0) {
            tell_keys(x, i);
        }
    }
}

/* ---- sampling -------------------------------------------------------------------------------- */

static struct recovery_sample sample_rebuild(const struct exchange *x) {
    const struct store_view *view = &x->core->view;
    struct recovery_sample sample = {0};
    sample.done = sample.keys = view->live_count(view->arg, 0, SLOT_COUNT - 1);
    for (uint16_t i = 1; i < x->pair_count; i++) {
        sample.total += peers_reachable(x->peers, i) ? x->pairs[i].told_keys : 0;
    }
    return sample;
}

static uint64_t count_deliverable(const struct hints *hints) {
    uint64_t count = 0;
    for (size_t i = 0; i < hints->ledger.target_count; i++) {
        const struct hint_target *target = &hints->ledger.targets[i];
        count += hints_can_deliver(hints, &target->id) ? target->sum.count : 0;
    }
    return count;
}

static enum recovery_kind take_sample(const struct repair_progress *progress,
                                      struct recovery_sample *out) {
    const struct exchange *x = progress->exchange;
    if (member_is_rebuilding(&x->members->items[MEMBER_SELF])) {
        *out = sample_rebuild(x);
        return RECOVERY_REBUILD;
    }
    const uint64_t left = count_deliverable(progress->hints);
    if (left >= RECOVERY_MANY_HINTS) {
        const uint64_t done = x->core->stats.hints_delivered - progress->delivered_before;
        *out = (struct recovery_sample){.done = done, .total = done + left, .keys = done};
        return RECOVERY_HINTS;
    }
    const struct exchange_session *session = x->session;
    const uint64_t repaired =
        session != NULL && !session->fills ? exchange_fetched(x) + session->sent : 0;
    if (repaired >= EXCHANGE_MANY_KEYS) {
        *out =
            (struct recovery_sample){.done = exchange_compared(session),
                                     .total = (uint64_t)session->kept_count * EXCHANGE_LEAF_STEPS,
                                     .keys = repaired};
        return RECOVERY_REPAIR;
    }
    *out = (struct recovery_sample){0};
    return RECOVERY_NONE;
}

void repair_progress_tick(struct repair_progress *progress) {
    struct exchange *x = progress->exchange;
    const uint64_t now_us = x->core->now.mono_us;
    if (x->core->view.live_count == NULL || !placement_is_known(x->placement)) {
        return;
    }
    if (now_us >= progress->next_tell_us && !member_is_filling(&x->members->items[MEMBER_SELF])) {
        progress->next_tell_us = now_us + SECOND_US;
        tell_rebuilding_members(x);
    }
    if (progress->kind != RECOVERY_HINTS) {
        progress->delivered_before = x->core->stats.hints_delivered;
    }
    const struct recovery_sample last = progress->now;
    const enum recovery_kind kind = take_sample(progress, &progress->now);
    progress->now.at_us = now_us;
    if (kind != progress->kind || (kind == RECOVERY_REPAIR && progress->now.keys < last.keys)) {
        progress->earlier[0] = progress->earlier[1] = progress->now;
    } else if (now_us >= progress->earlier[1].at_us + WINDOW_US) {
        progress->earlier[0] = progress->earlier[1];
        progress->earlier[1] = progress->now;
    }
    progress->kind = kind;
}

/* ---- figures --------------------------------------------------------------------------------- */

static double growth(uint64_t from, uint64_t to) {
    return to > from ? (double)(to - from) : 0;
}

/* Keys and hints may be added meanwhile, so the time left goes by how fast the rest shrinks. */
void repair_progress_stats(const struct repair_progress *progress, struct node_stats *out) {
    static const char *const names[] = {[RECOVERY_NONE] = "none",
                                        [RECOVERY_REBUILD] = "rebuild",
                                        [RECOVERY_HINTS] = "hints",
                                        [RECOVERY_REPAIR] = "repair"};
    const struct recovery_sample *now = &progress->now;
    const struct recovery_sample *then = &progress->earlier[0];
    const double seconds = growth(then->at_us, now->at_us) / (double)SECOND_US;
    const double added = then->total > 0 ? growth(then->total, now->total) : 0;
    const double gained = growth(then->done, now->done) - added;
    out->recovery = names[progress->kind];
    out->recovery_percent = now->total > 0 ? (int64_t)least(now->done * 100 / now->total, 99) : -1;
    out->recovery_keys_per_s =
        seconds > 0 ? (uint64_t)(growth(then->keys, now->keys) / seconds) : 0;
    out->recovery_left_s = now->total > 0 && gained >= 1
                               ? 1 + (int64_t)(growth(now->done, now->total) * seconds / gained)
                               : -1;
}
