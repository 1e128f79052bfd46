/* Checks the feed (sim/feeds.h) by what its requests were answered. An entry holds the tag of the
 * request that added it, and a consumer is named by the tag of the request that reads. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/feeds.h"
#include "sim/judge.h"
#include "sim/mem.h"

/* What is known of one entry. */
struct fate {
    bool added;                   /* and that was acknowledged */
    bool may_be_done, may_be_cut; /* a request to acknowledge it, or to remove it, may have run */
    bool cut;                     /* one has said that it removed it */
    uint32_t deliveries;          /* that consumers have been told of */
    const struct feed_entry *now; /* NULL: it is not there */
    bool pending_again;           /* for a consumer whose acknowledgement was confirmed */
};

static bool is_about_feed(const struct op *op) {
    return op->kind == CLIENT_RMW && op->value != NULL && feeds_is_order(op->value);
}

static void note_request(const struct op *op, struct fate *fates) {
    uint8_t sign = op->value->bytes[1];
    struct fate *fate =
        &fates[feeds_number((struct resp_slice){op->value->bytes + 2, op->value->len - 2})];
    bool confirmed = op->answered && op->err == RD_OK;
    struct resp_slice reply = {0};
    if (confirmed && op->result != NULL) {
        reply = (struct resp_slice){op->result->bytes, op->result->len};
    }
    fate->added |= sign == '+' && confirmed;
    for (size_t i = 0; sign == '>' && i < reply.len; i++) {
        if (i == 0 || reply.data[i - 1] == ',') {
            fates[feeds_number((struct resp_slice){reply.data + i, reply.len - i})].deliveries++;
        }
    }
    if ((sign == '!' || sign == '-') && (confirmed ? reply.len > 0 : judge_maybe_happened(op))) {
        fate->may_be_done = true;
        fate->may_be_cut |= sign == '-';
        fate->cut |= sign == '-' && confirmed;
        fate->pending_again |=
            confirmed && fate->now != NULL && fate->now->consumer == feeds_number(reply);
    }
}

/* What is wrong with an entry, or NULL. `lossy`: a disk may have lost acknowledged writes. `calm`:
 * the home replicas could always reach each other. */
static const char *judge_entry(const struct fate *fate, bool lossy, bool calm) {
    const struct feed_entry *now = fate->now;
    if (now != NULL && !now->due && now->consumer == 0 && !fate->may_be_done) {
        return "skipped: an entry is neither due, nor pending, nor acknowledged";
    }
    if (lossy) {
        return NULL;
    }
    if (now == NULL && fate->added && !fate->may_be_cut) {
        return "lost: an acknowledged entry is gone, and nobody removed it";
    }
    if (now != NULL && (fate->cut || fate->pending_again)) {
        return "back: an entry is there, or pending, though that was ended";
    }
    if (now != NULL && now->due && fate->deliveries > 0) {
        return "due again: the group has forgotten that it delivered an entry";
    }
    return calm && fate->deliveries > 1 ? "delivered twice: two consumers got one entry" : NULL;
}

bool check_feed(const struct plan *plan, const struct history *history, size_t ops,
                const struct op *last, char text[160]) {
    struct fate *fates = mem_zero((ops + 1) * sizeof *fates);
    uint32_t count;
    struct feed_entry *entries = feeds_entries(&last->object, &count);
    bool calm = judge_is_calm(plan, history, ops, last->key);
    const char *wrong = NULL;
    for (uint32_t i = 0; i < count; i++) {
        fates[entries[i].number].now = &entries[i];
    }
    for (size_t i = 0; i < ops; i++) {
        if (is_about_feed(history->ops[i])) {
            note_request(history->ops[i], fates);
        }
    }
    for (size_t tag = 1; tag <= ops && wrong == NULL; tag++) {
        wrong = judge_entry(&fates[tag], judge_destroys(plan), calm);
        if (wrong != NULL) {
            snprintf(text, 160, "%s (request %zu)", wrong, tag);
        }
    }
    free(entries);
    free(fates);
    return wrong == NULL;
}
