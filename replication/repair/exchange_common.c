/* What both sides of an exchange do: send, notice that a replica catches up, and read a range of a
 * slot. All of it is paid from the budget. */
#include <assert.h>

#include "replication/repair/exchange_private.h"
#include "replication/values/ring/key_order.h"

#define PAGE_BYTES 262144
#define SURGE_US UINT64_C(1000000)
#define ROW_COST 32
#define SCAN_US 40 /* of processor time that a scan takes on each side, besides its rows */

bool exchange_say(struct exchange *x, uint16_t member, const struct wire_msg *msg) {
    uint32_t sent = peers_say_in_background(x->peers, x->budget, member, msg);
    x->core->stats.antientropy_bytes += sent;
    x->core->stats.antientropy_messages += sent > 0;
    return sent > 0;
}

void exchange_surge_add(const struct exchange *x, struct exchange_surge *surge, uint64_t count) {
    const uint64_t now_us = x->core->now.mono_us;
    if (now_us >= surge->since_us + SURGE_US) {
        surge->since_us = now_us;
        surge->count = 0;
    }
    surge->count += count;
    if (surge->count >= EXCHANGE_MANY_KEYS)
        surge->until_us = now_us + 2 * SURGE_US;
}

void exchange_note_hint(struct exchange *x) {
    exchange_surge_add(x, &x->hints, 1);
}

bool exchange_awaits_hints(const struct exchange *x, uint16_t member) {
    return x->hints.until_us > x->core->now.mono_us &&
           !member_is_filling(&x->members->items[MEMBER_SELF]) &&
           !member_is_filling(&x->members->items[member]);
}

bool exchange_serves_many(const struct exchange *x) {
    return x->listed.until_us > x->core->now.mono_us;
}

enum rd_err exchange_go_behind(struct blob **after, struct resp_slice key) {
    struct blob *copy;
    enum rd_err err = blob_new(key.data, key.len, &copy);
    if (err == RD_OK) {
        blob_unref(*after);
        *after = copy;
    }
    return err;
}

void exchange_count_streamed(struct exchange *x, uint16_t slot, uint16_t member, size_t bytes) {
    if (bytes > 0)
        mirror_count(x->mirror, slot_partition(slot, x->core->conf.partitions), member, bytes);
}

bool exchange_is_before(struct slot_range range, uint16_t slot, const struct blob *after) {
    return after == NULL ||
           slot_range_part(range, slot, (struct resp_slice){after->bytes, after->len}) < 0;
}

bool exchange_read_sums(const struct exchange *x, uint16_t slot, struct slot_range range,
                        struct slot_sums *out) {
    const struct store_view *view = &x->core->view;
    static_assert(SLOT_PARTS == STORE_PARTS, "the store cuts a range as peers do");
    return view->sums_of_parts != NULL &&
           view->sums_of_parts(view->arg, key_position_of(slot, 0) + range.first, range.width,
                               out->hashes, out->counts);
}

struct store_scan_args *exchange_scan_slot(struct exchange *x, uint64_t token, uint16_t slot,
                                           struct slot_range range, struct blob *after) {
    const bool seeks = range.first != 0 && exchange_is_before(range, slot, after);
    struct effect *effect = effects_push(x->core->effects, EFF_STORE_SCAN);
    budget_work(x->budget, SCAN_US);
    effect->store_scan = (struct store_scan_args){.token = token,
                                                  .first_slot = slot,
                                                  .last_slot = slot,
                                                  .after_slot = slot,
                                                  .after_key = seeks ? NULL : blob_ref(after),
                                                  .positions = true,
                                                  .max_rows = exchange_limit(x, SCAN_MAX_ROWS),
                                                  .max_bytes = PAGE_BYTES};
    if (seeks)
        effect->store_scan.first_position = key_position_of(slot, 0) + range.first;
    if (range.width != 0 && range.first + range.width < SLOT_HASHES)
        effect->store_scan.end_position = key_position_of(slot, 0) + range.first + range.width;
    return &effect->store_scan;
}

bool exchange_take_row(struct exchange *x, const struct scanned_row *row, uint16_t slot,
                       uint16_t leaves, bool is_sent, uint64_t *digest) {
    const struct store_view *view = &x->core->view;
    if (row->err == RD_ENOTFOUND) {
        budget_work(x->budget, SCAN_PASSED_US);
        return false;
    }
    x->core->stats.antientropy_rows_read++;
    const bool is_in_leaves = (leaves >> view->leaf_of(view->arg, slot, row->key) & 1) != 0;
    if (!is_in_leaves || !is_sent)
        budget_spend(x->budget, ROW_COST + (row->value == NULL ? 0 : row->value->len));
    budget_work(x->budget, BUDGET_ROW_US);
    if (is_in_leaves && !scrub_digest(row, digest))
        *digest = 0;
    return is_in_leaves;
}

void exchange_keep_range(struct slot_range range, uint16_t slot, const struct scanned_row **rows,
                         size_t *count, bool *end) {
    *end = *end || *count == 0;
    if (range.width == 0)
        return;
    while (*count > 0 && slot_range_part(range, slot, (*rows)[*count - 1].key) == SLOT_PARTS) {
        --*count;
        *end = true;
    }
    while (*count > 0 && slot_range_part(range, slot, (*rows)[0].key) < 0) {
        --*count;
        ++*rows;
    }
}

void exchange_add_to_sums(const struct exchange *x, struct slot_sums *sums, struct slot_range range,
                          uint16_t slot, struct resp_slice key, uint64_t digest) {
    int part = slot_range_part(range, slot, key);
    assert(part >= 0 && part < SLOT_PARTS);
    sums->hashes[part] ^= x->core->view.leaf_share(x->core->view.arg, slot, key, digest);
    sums->counts[part]++;
}
