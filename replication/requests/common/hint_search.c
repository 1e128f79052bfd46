/* Looking for hints in a key's slot. See hint_search.h. */
#include "replication/requests/common/hint_search.h"

#include <assert.h>

static uint64_t bit_of(uint16_t member) {
    assert(member < RING_MAX_MEMBERS);
    return UINT64_C(1) << member % 64;
}

static bool ask_self(struct coordinator *co, const struct request *request, struct blob *behind) {
    const struct scan_job_args order = {.member = MEMBER_SELF,
                                        .id = request_id(request),
                                        .from = {request->hash_slot, behind},
                                        .last_slot = request->hash_slot,
                                        .max_rows = 1,
                                        .hints = true};
    return scan_jobs_start(co->scan_jobs, &order) == RD_OK;
}

/* Asks for the first hint behind a key; NULL: for the first of the slot. */
static bool ask(struct coordinator *co, const struct request *request, uint16_t member,
                struct blob *behind) {
    struct wire_msg msg = {.kind = WIRE_SCAN};
    if (member == MEMBER_SELF)
        return ask_self(co, request, behind);
    msg.scan.id = request_id(request);
    msg.scan.flags = WIRE_SCAN_HINTS;
    msg.scan.slot = msg.scan.last_slot = request->hash_slot;
    msg.scan.max_rows = 1;
    if (behind != NULL) {
        msg.scan.flags |= WIRE_SCAN_BEHIND_KEY;
        msg.scan.key = (struct resp_slice){behind->bytes, behind->len};
    }
    return peers_say(co->peers, member, &msg);
}

bool hint_search_is_needed(const struct coordinator *co, uint16_t partition) {
    uint16_t list[PREFLIST_MAX_N + 1];
    const size_t homes = placement_near(co->placement, partition, list);
    return co->birth->certificate.layout.member_count > 0 ||
           placement_list(co->placement, partition, list, homes + 1) > homes;
}

void hint_search_give_up(struct coordinator *co, struct request *request) {
    coordinator_fail(co, request, RD_EEXIST, "a member may keep a hint");
}

static bool ask_all(struct coordinator *co, struct request *request) {
    uint16_t list[RING_MAX_MEMBERS];
    const size_t count = placement_list(co->placement, request->partition, list, RING_MAX_MEMBERS);
    if (!placement_is_home(co->placement, request->partition))
        return false;
    for (size_t i = 0; i < count; i++)
        if (!coordinator_healthy(co, list[i]))
            return false;
    for (size_t i = 0; i < count; i++) {
        if (!ask(co, request, list[i], NULL))
            return false;
        request->search.awaited[list[i] / 64] |= bit_of(list[i]);
        request->search.awaited_count++;
    }
    return true;
}

void hint_search_start(struct coordinator *co, struct request *request) {
    if (!hint_search_is_needed(co, request->partition))
        coordinator_finish(co, request, coordinator_reply_new(co, RD_OK));
    else if (!ask_all(co, request))
        hint_search_give_up(co, request);
}

void hint_search_answer(struct coordinator *co, struct request *request,
                        struct scan_answer *answer) {
    const uint64_t bit = bit_of(answer->member);
    uint64_t *awaited = &request->search.awaited[answer->member / 64];
    const bool is_among_erased_rows = answer->to.slot <= request->hash_slot;
    if ((*awaited & bit) == 0)
        return;
    if (answer->err != RD_OK || buf_len(&answer->page) > 0 ||
        (is_among_erased_rows && !ask(co, request, answer->member, answer->to.key))) {
        hint_search_give_up(co, request);
    } else if (!is_among_erased_rows) {
        *awaited &= ~bit;
        if (--request->search.awaited_count == 0)
            coordinator_finish(co, request, coordinator_reply_new(co, RD_OK));
    }
}
