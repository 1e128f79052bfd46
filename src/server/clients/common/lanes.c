/* Lanes as linked lists, with a hash table of their ends. See lanes.h.
 *
 * Invariant: a lane begins with claims that read, or with chained ones and then those that hold it.
 * All claims behind these wait. So the claim before it says whether a claim may be granted. */
#include "server/clients/common/lanes.h"

#include <stdlib.h>

#define FIRST_BUCKET_BITS 10

enum rd_err lanes_init(struct lanes *lanes) {
    *lanes = (struct lanes){.bucket_bits = FIRST_BUCKET_BITS};
    lanes->buckets = (struct lane_claim **)calloc(1U << FIRST_BUCKET_BITS, sizeof *lanes->buckets);
    return lanes->buckets == NULL ? RD_ENOMEM : RD_OK;
}

void lanes_free(struct lanes *lanes) {
    free((void *)lanes->buckets);
    *lanes = (struct lanes){0};
}

/* Where the last claim of a lane is linked, or would be. */
static struct lane_claim **last_of(const struct lanes *lanes, uint64_t lane) {
    struct lane_claim **at =
        &lanes->buckets[lane * UINT64_C(0x9e3779b97f4a7c15) >> (64 - lanes->bucket_bits)];
    while (*at != NULL && (*at)->lane != lane) {
        at = &(*at)->next_in_bucket;
    }
    return at;
}

/* Doubles the table; without memory it stays as it is, correct and slower. */
static void grow(struct lanes *lanes) {
    const size_t count = (size_t)1 << lanes->bucket_bits;
    struct lane_claim **old = lanes->buckets;
    struct lane_claim **buckets = (struct lane_claim **)calloc(2 * count, sizeof *buckets);
    if (buckets == NULL) {
        return;
    }
    lanes->buckets = buckets;
    lanes->bucket_bits++;
    for (size_t i = 0; i < count; i++) {
        while (old[i] != NULL) {
            struct lane_claim *claim = old[i];
            old[i] = claim->next_in_bucket;
            claim->next_in_bucket = NULL;
            *last_of(lanes, claim->lane) = claim;
        }
    }
    free((void *)old);
}

/* The state that a claim which has waited until now can have. */
static enum claim_state judge(const struct lane_claim *claim) {
    const struct lane_claim *before = claim->previous;
    if (before == NULL || (before->state == CLAIM_READS && claim->reads)) {
        return claim->reads ? CLAIM_READS : CLAIM_HOLDS;
    }
    return before->state == CLAIM_CHAINED && claim->can_follow ? CLAIM_HOLDS : CLAIM_WAITS;
}

static void grant_from(struct lane_claim *claim, lane_grant_fn *on_grant) {
    for (; claim != NULL && claim->state == CLAIM_WAITS; claim = claim->next) {
        claim->state = (uint8_t)judge(claim);
        if (claim->state == CLAIM_WAITS) {
            return;
        }
        on_grant(claim->owner);
    }
}

bool lanes_enter(struct lanes *lanes, struct lane_claim *claim) {
    if (lanes->lane_count >> lanes->bucket_bits != 0) {
        grow(lanes);
    }
    struct lane_claim **at = last_of(lanes, claim->lane);
    struct lane_claim *last = *at;
    if (last != NULL && last->owner == claim->owner) {
        return false;
    }
    claim->previous = last;
    claim->next = NULL;
    claim->next_in_bucket = last != NULL ? last->next_in_bucket : NULL;
    claim->state = (uint8_t)judge(claim);
    *at = claim;
    if (last != NULL) {
        last->next = claim;
    } else {
        lanes->lane_count++;
    }
    return true;
}

void lanes_chain(struct lane_claim *claim, lane_grant_fn *on_grant) {
    const bool is_front = claim->previous == NULL || lanes_follows(claim);
    if (is_front && (claim->next == NULL || claim->next->state == CLAIM_WAITS)) {
        claim->state = CLAIM_CHAINED;
        grant_from(claim->next, on_grant);
    }
}

void lanes_leave(struct lanes *lanes, struct lane_claim *claim, lane_grant_fn *on_grant) {
    struct lane_claim *before = claim->previous;
    if (before != NULL) {
        before->next = claim->next;
    }
    if (claim->next != NULL) {
        claim->next->previous = before;
        grant_from(claim->next, on_grant);
    } else if (before != NULL) {
        before->next_in_bucket = claim->next_in_bucket;
        *last_of(lanes, claim->lane) = before;
    } else {
        *last_of(lanes, claim->lane) = claim->next_in_bucket;
        lanes->lane_count--;
    }
}
