/* Getting a vote from the other home replicas. See vote_recovery.h, and owners.h for the terms. */
#include "replication/owner/strict/vote_recovery.h"

#include "base/hash.h"
#include "replication/owner/log/follower.h"
#include "replication/owner/strict/election.h"
#include "replication/values/ring/database_name.h"

/* Of the home replicas and the version of the roster, on which all must agree. */
static uint64_t hash_homes(const struct owners *owners, const struct vote *vote,
                           const struct homes *homes) {
    uint64_t hash = vote->roster.decided.version;
    for (uint8_t rank = 0; rank < homes->count; rank++) {
        const struct node_id *id = &owners->co->members->items[homes->members[rank]].id;
        hash = hash_xxh64(id->bytes, NODE_ID_BYTES, hash);
    }
    return hash;
}

enum rd_err vote_recovery_merge(struct owners *owners, struct partition *partition,
                                const struct vote_record *record) {
    const struct log_summary own = vote_newest_log(partition);
    election_step_down(owners, partition);
    election_merge(owners, partition, &record->roster);
    follower_promise(owners, partition, most(partition->following.promised, record->promised),
                     MEMBER_NONE);
    partition_make_due(owners, partition);
    if (!log_summary_is_newer(&record->log, &own))
        return RD_OK;
    const enum rd_err err = vote_replace_log(partition->vote, record);
    if (err == RD_OK)
        oplog_forget(&owners->keys, &partition->log);
    return err;
}

void vote_recovery_on_loss(struct owners *owners, struct partition *partition) {
    struct vote *vote = partition->vote;
    const struct vote_port *port = &owners->votes.port;
    if (vote_is_held(owners, vote))
        effects_log(owners->core->effects, LOG_WARNING,
                    "This node has lost data of strict database %s. It counts for no majority "
                    "there until it has compared its copy with all other replicas",
                    database_name(vote->database).text);
    vote_give_up(owners, vote);
    vote->has_lost_rows = true;
    vote->recovery = (struct recovery){0};
    vote->taken = (struct vote_gift){0};
    port->take_again(port->arg, partition_in_ring(&owners->core->conf, partition->number));
    election_step_down(owners, partition);
    follower_fail(owners, partition);
    votes_interrupt(owners); /* the loss must be stored no later than a repaired row */
    partition_make_due(owners, partition);
}

/* ---- the replica without a vote -------------------------------------------------------------- */

static void ask(struct owners *owners, const struct partition *partition, uint16_t member) {
    const struct recovery *recovery = &partition->vote->recovery;
    struct owner_message question = partition_message(partition, MESSAGE_RECOVER, 0);
    question.recover.attempt = recovery->attempt;
    question.recover.homes_hash = recovery->homes_hash;
    outbox_send(&owners->outbox, member, &question);
}

static bool has_rows_of(struct owners *owners, struct vote *vote, const struct homes *homes,
                        uint8_t rank) {
    struct recovery_source *source = &vote->recovery.sources[rank];
    const struct vote_port *port = &owners->votes.port;
    source->is_compared =
        source->is_compared ||
        (source->hash != 0 && source->hash == partition_hash(owners, homes->number)) ||
        port->has_compared(port->arg, homes->partition, homes->members[rank], &source->pass);
    return source->is_compared;
}

static void conclude(struct owners *owners, struct partition *partition) {
    struct vote *vote = partition->vote;
    if (vote->log.head.id != 0)
        effects_log(owners->core->effects, LOG_NOTICE,
                    "This node has all of strict database %s, and counts for its majority",
                    database_name(vote->database).text);
    vote->recovery = (struct recovery){0};
    vote->has_lost_rows = false;
    vote_set_right(owners, vote,
                   roster_admits(&vote->roster.decided, &owners->core->self) ? RIGHT_TO_VOTE
                                                                             : RIGHT_TO_ELECT);
    vote->election.is_due = true;
    partition->route.declined = 0;
}

/* A taker that has the giver's vote only waits for the next roster. */
static bool may_recover(struct owners *owners, const struct partition *partition,
                        const struct homes *homes) {
    const struct vote *vote = partition->vote;
    return RD_PLANTED(owners->core, TWO_VOTERS_FOR_ONE_PLACE) ||
           (election_permits_recovery(owners, partition, homes) &&
            (!vote->may_elect || roster_admits(&vote->roster.decided, &owners->core->self)));
}

void vote_recovery_advance(struct owners *owners, struct partition *partition,
                           const struct homes *homes) {
    struct vote *vote = partition->vote;
    struct recovery *recovery = &vote->recovery;
    if (vote_is_held(owners, vote) || homes_rank(homes, MEMBER_SELF) == homes->count ||
        peers_disowned(owners->co->peers))
        return;
    if (!may_recover(owners, partition, homes)) {
        *recovery = (struct recovery){0};
        return;
    }
    const uint64_t homes_hash = hash_homes(owners, vote, homes);
    if (recovery->attempt == 0 || recovery->homes_hash != homes_hash)
        *recovery = (struct recovery){.attempt = prng_u64(&owners->core->prng) | 1,
                                      .homes_hash = homes_hash};
    const bool asks = recovery->next_ask_us <= owners_now_us(owners);
    bool is_complete = true;
    for (uint8_t rank = 0; rank < homes->count; rank++) {
        const uint16_t member = homes->members[rank];
        if (member == MEMBER_SELF || node_id_is_estate(&owners->co->members->items[member].id))
            continue;
        if (!recovery->sources[rank].has_answered && asks)
            ask(owners, partition, member);
        is_complete &= recovery->sources[rank].has_answered
                           ? has_rows_of(owners, vote, homes, rank)
                           : !asks && RD_PLANTED(owners->core, REBUILT_FROM_ONE);
    }
    if (asks)
        recovery->next_ask_us = owners_now_us(owners) + OWNERS_TICK_US;
    if (is_complete)
        conclude(owners, partition);
}

static enum rd_err on_vote(struct owners *owners, struct partition *partition, uint16_t member,
                           const struct owner_message *message, const struct homes *homes) {
    struct recovery *recovery = &partition->vote->recovery;
    const uint8_t rank = homes_rank(homes, member);
    struct vote_record record;
    if (!vote_record_unpack(message->payload, &record))
        return RD_EPROTO;
    if (recovery->attempt == 0 || message->vote.attempt != recovery->attempt ||
        recovery->homes_hash != hash_homes(owners, partition->vote, homes) ||
        recovery->sources[rank].has_answered)
        return RD_OK;
    if (vote_recovery_merge(owners, partition, &record) == RD_OK)
        recovery->sources[rank] =
            (struct recovery_source){.has_answered = true, .hash = message->vote.hash};
    return RD_OK;
}

/* ---- the others ------------------------------------------------------------------------------ */

static void on_recover(struct owners *owners, struct partition *partition, uint16_t member,
                       const struct owner_message *message, const struct homes *homes) {
    struct vote *vote = partition->vote;
    uint64_t *answered = &vote->answered[homes_rank(homes, member)];
    if (message->recover.homes_hash != hash_homes(owners, vote, homes) ||
        !vote_has_roster_synced(vote))
        return;
    if (*answered != message->recover.attempt) {
        if (partition->term != NULL)
            partition->term->successor = MEMBER_SELF;
        election_step_down(owners, partition);
    }
    *answered = message->recover.attempt;
    const struct vote_record record = vote_as_stored(owners, partition);
    struct owner_message answer = partition_message(partition, MESSAGE_VOTE, 0);
    answer.vote.attempt = message->recover.attempt;
    answer.vote.hash = partition_hash(owners, partition->number);
    vote_record_pack(outbox_open(&owners->outbox, member, &answer), &record);
    outbox_close(&owners->outbox);
}

enum rd_err vote_recovery_on_message(struct owners *owners, struct partition *partition,
                                     uint16_t member, const struct owner_message *message) {
    struct homes homes;
    homes_find(&owners->liveness, partition->number, &homes);
    if (homes_rank(&homes, member) == homes.count || homes_rank(&homes, MEMBER_SELF) == homes.count)
        return RD_OK;
    if (message->kind == MESSAGE_VOTE)
        return on_vote(owners, partition, member, message, &homes);
    on_recover(owners, partition, member, message, &homes);
    return RD_OK;
}
