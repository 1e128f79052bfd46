/* Passing a vote on. See vote_transfer.h, and owners.h for the terms. */
#include "replication/owner/strict/vote_transfer.h"

#include "replication/owner/log/follower.h"
#include "replication/owner/log/takeover.h"
#include "replication/owner/log/term.h"
#include "replication/owner/strict/vote_recovery.h"

/* ---- the giver ------------------------------------------------------------------------------- */

static bool is_same_gift(const struct vote_gift *given, uint16_t member, uint64_t attempt) {
    return given->is_sent && given->member == member && given->attempt == attempt;
}

/* Steps down, and returns true once all is stored and synced. The log only names an applied change,
 * but during a handover its row counts as stored only when the taker has it too. */
static bool has_stopped(struct owners *owners, struct partition *partition) {
    struct homes homes;
    takeover_abandon(owners, partition);
    if (partition->term != NULL) {
        homes_find(&owners->liveness, partition->number, &homes);
        term_review(owners, partition, &homes);
        return false;
    }
    follower_drop_arrived(owners, partition);
    return partition->log.stored == partition->log.applied && !partition->vote->is_due &&
           vote_is_synced(owners, partition);
}

bool vote_transfer_give(struct owners *owners, struct partition *partition,
                        const struct place_gift *gift) {
    struct vote *vote = partition->vote;
    if (is_same_gift(&vote->given, gift->taker, gift->attempt) && vote->given.is_taken)
        return true;
    partition_make_due(owners, partition);
    if (!has_stopped(owners, partition))
        return false;
    struct vote_record record = vote_as_stored(owners, partition);
    struct owner_message give = partition_message(partition, MESSAGE_GIVE, 0);
    record.may_vote &= !gift->giver_stays;
    give.give.attempt = gift->attempt;
    vote_record_pack(outbox_open(&owners->outbox, gift->taker, &give), &record);
    outbox_close(&owners->outbox);
    vote->given =
        (struct vote_gift){.is_sent = true, .member = gift->taker, .attempt = gift->attempt};
    return false;
}

void vote_transfer_forget(struct owners *owners, struct partition *partition) {
    struct vote *vote = partition->vote;
    if (!vote->given.is_taken)
        return;
    vote->given = (struct vote_gift){0};
    (void)vote_replace_log(vote, &(struct vote_record){0});
    vote_set_right(owners, vote, RIGHT_TO_NOTHING);
    vote_save(owners, partition, true);
}

/* ---- the taker ------------------------------------------------------------------------------- */

static enum vote_right right_that_comes(const struct owners *owners, const struct vote *vote,
                                        const struct vote_record *record) {
    const struct roster *roster = &vote->roster.decided;
    if (!record->may_vote)
        return RIGHT_TO_NOTHING;
    if (roster->version == 0)
        return RIGHT_TO_VOTE;
    const struct node_id *self = &owners->core->self;
    return roster_compare(roster, &record->roster.decided) == 0 && roster->has_move &&
                   node_id_compare(&roster->taker, self) == 0 && !roster_admits(roster, self)
               ? RIGHT_TO_ELECT
               : RIGHT_TO_NOTHING;
}

/* Step 4. A taker that is a home replica already keeps its right to vote, or the lack of it. */
static enum rd_err on_give(struct owners *owners, struct partition *partition, uint16_t member,
                           const struct owner_message *message) {
    struct vote *vote = partition->vote;
    const struct vote_port *port = &owners->votes.port;
    const uint16_t in_ring = partition_in_ring(&owners->core->conf, partition->number);
    struct vote_record record;
    if (!vote_record_unpack(message->payload, &record))
        return RD_EPROTO;
    if (!port->is_taking(port->arg, in_ring, member, message->give.attempt) ||
        mirror_is_closing(owners->co->mirror, in_ring))
        return RD_OK;
    if (!is_same_gift(&vote->taken, member, message->give.attempt)) {
        if (RD_PLANTED(owners->core, LOG_STAYS_BEHIND))
            record.log = (struct log_summary){0};
        if (vote_recovery_merge(owners, partition, &record) != RD_OK)
            return RD_OK;
        if (!placement_is_home(owners->co->placement, in_ring)) {
            vote_set_right(owners, vote, right_that_comes(owners, vote, &record));
            vote->recovery = (struct recovery){0}; /* from an earlier time as a replica */
        }
        vote->given = (struct vote_gift){0};
    }
    vote->taken =
        (struct vote_gift){.is_sent = true, .member = member, .attempt = message->give.attempt};
    partition_make_due(owners, partition);
    return RD_OK;
}

void vote_transfer_advance(struct owners *owners, struct partition *partition) {
    struct vote_gift *taken = &partition->vote->taken;
    if (!taken->is_sent || taken->is_taken || !vote_is_synced(owners, partition))
        return;
    struct owner_message given = partition_message(partition, MESSAGE_GIVEN, 0);
    given.give.attempt = taken->attempt;
    outbox_send(&owners->outbox, taken->member, &given);
    taken->is_taken = true;
}

enum rd_err vote_transfer_on_message(struct owners *owners, struct partition *partition,
                                     uint16_t member, const struct owner_message *message) {
    struct vote_gift *given = &partition->vote->given;
    if (message->kind == MESSAGE_GIVE)
        return on_give(owners, partition, member, message);
    given->is_taken |= is_same_gift(given, member, message->give.attempt);
    return RD_OK;
}
