/* Deliveries of hints that wait for a sync; see hint_receipts.h. */
#include "replication/replica/hints/hint_receipts.h"

#include "replication/core/question.h"

#define MOST_RECEIPTS 4096 /* striking them all off holds up clients for a few milliseconds */
#define MOST_KEY_BYTES ((uint64_t)4 << 20)
#define ASK_US 250000       /* so that many share a sync */
#define PATIENCE_US 5000000 /* it may have a second of writes to sync, or much more */

static struct hint_receipt *items(const struct hint_receipts *receipts) {
    return (struct hint_receipt *)(void *)receipts->all.base;
}

static size_t count(const struct hint_receipts *receipts) {
    return buf_len(&receipts->all) / sizeof(struct hint_receipt);
}

static void strike(struct hint_receipts *receipts, const struct hint_receipt *receipt) {
    (void)replica_strike(receipts->copies, receipt->key, &receipt->strike, NULL);
}

/* The last one takes its place, so callers go through them backwards. */
static void end(struct hint_receipts *receipts, struct hint_receipt *receipt, bool synced) {
    const size_t left = count(receipts) - 1;
    if (synced)
        strike(receipts, receipt);
    receipts->key_bytes -= receipt->key->len;
    blob_unref(receipt->key);
    *receipt = items(receipts)[left];
    buf_truncate(&receipts->all, left * sizeof *receipt);
}

void hint_receipts_free(struct hint_receipts *receipts) {
    while (count(receipts) > 0)
        end(receipts, items(receipts), false);
    buf_free(&receipts->all);
}

void hint_receipts_add(struct hint_receipts *receipts, const struct hint_receipt *receipt) {
    if (buf_append(&receipts->all, receipt, sizeof *receipt) == RD_OK)
        receipts->key_bytes += blob_ref(receipt->key)->len;
}

bool hint_receipts_are_full(const struct hint_receipts *receipts) {
    return count(receipts) >= MOST_RECEIPTS || receipts->key_bytes >= MOST_KEY_BYTES;
}

/* One sync for all receipts of `member` that have none yet. */
static void ask(struct hint_receipts *receipts, uint16_t member) {
    const struct core *core = receipts->copies->core;
    struct wire_msg msg = {.kind = WIRE_SYNC};
    if (member == MEMBER_SELF) {
        (void)core_is_synced(core, &msg.sync.id);
    } else {
        msg.sync.id =
            question_name(QUESTION_HINT, ++receipts->last_number & QUESTION_NUMBER_MASK, 0);
        (void)peers_say(receipts->peers, member, &msg);
    }
    for (size_t i = 0; i < count(receipts); i++) {
        struct hint_receipt *receipt = &items(receipts)[i];
        if (receipt->member == member && receipt->deadline_us == 0) {
            receipt->sync = msg.sync.id;
            receipt->deadline_us = core->now.mono_us + PATIENCE_US;
        }
    }
    receipts->asks_us = core->now.mono_us + ASK_US;
}

void hint_receipts_tick(struct hint_receipts *receipts, bool is_last) {
    const struct core *core = receipts->copies->core;
    const bool asks =
        is_last || hint_receipts_are_full(receipts) || receipts->asks_us <= core->now.mono_us;
    for (size_t i = count(receipts); i-- > 0;) {
        struct hint_receipt *receipt = &items(receipts)[i];
        if (receipt->deadline_us == 0 && asks)
            ask(receipts, receipt->member);
        if (receipt->deadline_us == 0)
            continue;
        const bool synced = receipt->member == MEMBER_SELF && core_is_synced(core, &receipt->sync);
        if (synced || receipt->deadline_us <= core->now.mono_us)
            end(receipts, receipt, synced);
    }
}

void hint_receipts_synced(struct hint_receipts *receipts, uint16_t member, uint64_t id,
                          bool synced) {
    for (size_t i = count(receipts); i-- > 0;)
        if (items(receipts)[i].member == member && items(receipts)[i].sync == id)
            end(receipts, &items(receipts)[i], synced);
}

void hint_receipts_lost(struct hint_receipts *receipts, uint16_t member) {
    for (size_t i = count(receipts); i-- > 0;)
        if (items(receipts)[i].member == member)
            end(receipts, &items(receipts)[i], false);
}
