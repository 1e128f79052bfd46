/* WAIT and WAITAOF; see op_sync.h. */
#include "replication/requests/read/op_sync.h"

#include <stdlib.h>

#include "replication/requests/common/coordinator.h"
#include "replication/requests/common/syncs.h"
#include "replication/requests/read/op_differences.h"
#include "replication/requests/read/op_read.h"
#include "replication/requests/read/op_report.h"
#include "replication/requests/read/tally.h"

/* Each stage begins when the one before it has ended. Fallback replicas come first: a hint that
 * they have handed off meanwhile is then found at its home. This node comes before the other homes,
 * which need not send an object that it has too. */
enum stage { STAGE_FALLBACKS, STAGE_OWN, STAGE_HOMES, STAGE_SYNC, STAGES };

struct sync_member {
    uint16_t member;
    enum stage reads_in;
    bool awaited;
    bool read, synced;
    struct holding holding;
};

struct op_sync {
    struct read_tally tally;
    struct acknowledged write;
    struct wait_question wait;
    uint64_t stage_us; /* when the stage began */
    enum stage stage;
    size_t count, awaited;
    struct sync_member members[]; /* in order of preference */
};

void op_sync_release(struct request *request) {
    if (request->sync != NULL) {
        tally_free(&request->sync->tally);
    }
    free(request->sync);
}

/* False if the process of `member` has been met only since `at_us`. A member that this node has
 * just learned of, or read from its disk, has no entry among the peers yet. */
static bool runs_since(const struct coordinator *co, uint16_t member, uint64_t at_us) {
    return member == MEMBER_SELF || member >= co->peers->peer_count ||
           co->peers->peers[member].met_us < at_us;
}

static bool has_answered(const struct coordinator *co, const struct request *request,
                         const struct sync_member *at) {
    if (request->sync->wait.skips_sync)
        return at->read;
    return at->synced && runs_since(co, at->member, request->started_us);
}

/* True if the member would have shown the write, had it acknowledged it. */
static bool is_witness(const struct coordinator *co, const struct request *request,
                       const struct sync_member *at) {
    const struct op_sync *op = request->sync;
    return has_answered(co, request, at) && !member_is_filling(&co->members->items[at->member]) &&
           (op->wait.skips_sync || op->wait.is_earlier ||
            runs_since(co, at->member, op->write.wrote_us));
}

/* Fills in the counts of the reply. Returns whether they prove anything. */
static bool count_copies(const struct coordinator *co, const struct request *request,
                         struct client_reply *reply) {
    const struct op_sync *op = request->sync;
    const uint64_t digest = tally_digest(&op->tally);
    const uint64_t oldest_us =
        request->started_us - least(op->wait.unsynced_us, request->started_us);
    struct silence silence = {.home_count = op->tally.quorum_homes,
                              .is_strict =
                                  strictness_has_key(&co->core->strictness, request_key(request))};
    bool has_restarted = false;
    for (size_t i = 0; i < op->count; i++) {
        const struct sync_member *at = &op->members[i];
        const bool is_home = at->reads_in != STAGE_FALLBACKS;
        const bool counts =
            is_home && has_answered(co, request, at) && holding_is_current(&at->holding, digest);
        reply->number += counts;
        if (is_home && i >= op->tally.quorum_homes)
            continue; /* it has acknowledged nothing */
        reply->wait.near +=
            counts && !(silence.is_strict && placement_is_far(co->placement, at->member));
        reply->wait.unsynced += !at->synced || !runs_since(co, at->member, oldest_us);
        has_restarted |=
            !runs_since(co, at->member, oldest_us) && co->peers->peers[at->member].has_restarted;
        if (!is_witness(co, request, at))
            tally_note_silent(co, &op->write, at->member, is_home, &silence);
    }
    const size_t homes_then = op->wait.unsynced_homes != 0
                                  ? least(op->wait.unsynced_homes, silence.home_count)
                                  : silence.home_count;
    reply->wait.may_be_lost = !op->wait.skips_sync && has_restarted &&
                              reply->wait.unsynced >= least(op->write.w, homes_then);
    return tally_is_certain(co, &op->write, &silence);
}

void op_sync_finish(struct coordinator *co, struct request *request) {
    struct client_reply *reply = coordinator_reply_new(co, RD_OK);
    if (reply != NULL && count_copies(co, request, reply))
        tally_give_goal(&request->sync->tally, reply);
    else if (reply != NULL)
        reply->number = reply->wait.near = 0;
    coordinator_finish(co, request, reply);
}

/* Asks `at` the question of this stage, if there is one for it. True if an answer may come. */
static bool ask(struct coordinator *co, struct request *request, const struct sync_member *at) {
    const struct op_sync *op = request->sync;
    bool home = at->reads_in != STAGE_FALLBACKS;
    if (op->stage == STAGE_SYNC)
        return at->read && !op->wait.skips_sync && syncs_ask(co, at->member, request_id(request));
    if (op->stage != at->reads_in || !coordinator_healthy(co, at->member))
        return false;
    if (!home && op->wait.skips_sync && op->write.known_homes >= op->write.w)
        return false; /* no fallback replica has counted */
    return op_report_ask(co, request, at->member, home, &op->tally);
}

static void ask_all(struct coordinator *co, struct request *request) {
    struct op_sync *op = request->sync;
    op->stage_us = co->core->now.mono_us;
    for (size_t i = 0; i < op->count; i++) {
        op->members[i].awaited = ask(co, request, &op->members[i]);
        op->awaited += op->members[i].awaited;
    }
}

/* Goes through the stages until somebody is awaited, or ends the request. */
static void advance(struct coordinator *co, struct request *request) {
    struct op_sync *op = request->sync;
    if (tally_cannot_compare(&op->tally)) {
        coordinator_fail(co, request, RD_ETOOBIG, READ_DIGESTS_DIFFER);
        return;
    }
    while (op->awaited == 0 && ++op->stage < STAGES)
        ask_all(co, request);
    if (op->awaited == 0)
        op_sync_finish(co, request);
}

void op_sync_start(struct coordinator *co, struct request *request,
                   const struct client_request *client) {
    uint16_t list[RING_MAX_MEMBERS];
    struct read_tally tally = {0};
    size_t home_count;
    size_t count = tally_list(&tally, co, request, client->copies, list, &home_count);
    struct op_sync *op = calloc(1, sizeof *op + count * sizeof *op->members);
    if (op == NULL) {
        coordinator_finish(co, request, NULL);
        return;
    }
    request->sync = op;
    op->count = count;
    op->tally = tally;
    tally_begin(&op->tally, client);
    op->write = tally_describe_write(co, request, client);
    op->wait = client->wait;
    for (size_t i = 0; i < count; i++) {
        op->members[i].member = list[i];
        if (i < home_count)
            op->members[i].reads_in = list[i] == MEMBER_SELF ? STAGE_OWN : STAGE_HOMES;
    }
    ask_all(co, request);
    advance(co, request);
}

/* Stops waiting for `member`, and returns its entry; NULL if it was not awaited. */
static struct sync_member *take(struct op_sync *op, uint16_t member) {
    for (size_t i = 0; i < op->count; i++) {
        struct sync_member *at = &op->members[i];
        if (at->member == member && at->awaited) {
            at->awaited = false;
            op->awaited--;
            return at;
        }
    }
    return NULL;
}

void op_sync_read(struct coordinator *co, struct request *request,
                  const struct read_answer *answer) {
    struct op_sync *op = request->sync;
    struct sync_member *at = op->stage == STAGE_SYNC ? NULL : take(op, answer->member);
    if (at == NULL)
        return;
    at->read = tally_count(&op->tally, answer, op->stage == STAGE_OWN, &at->holding);
    advance(co, request);
}

void op_sync_answer(struct coordinator *co, uint64_t id, uint16_t member, bool synced) {
    struct request *request = coordinator_find(co, id);
    if (request != NULL && request->kind == REQUEST_DIFFERENCES) {
        op_differences_synced(co, request, member, synced);
        return;
    }
    if (request == NULL || request->kind != REQUEST_SYNC || request->sync->stage != STAGE_SYNC)
        return;
    struct sync_member *at = take(request->sync, member);
    if (at != NULL)
        at->synced = synced;
    advance(co, request);
}

void op_sync_lost(struct coordinator *co, struct request *request, uint16_t member) {
    (void)take(request->sync, member);
    advance(co, request);
}

void op_sync_review(struct coordinator *co, struct request *request) {
    struct op_sync *op = request->sync;
    for (size_t i = 0; i < op->count; i++) {
        uint16_t member = op->members[i].member;
        if (!op->members[i].awaited)
            continue;
        /* A sync may take all the time that is left. */
        if (op->stage == STAGE_SYNC ? !coordinator_may_answer(co, member)
                                    : coordinator_holds_up(co, request, member, true, op->stage_us))
            (void)take(op, member);
    }
    advance(co, request);
}
