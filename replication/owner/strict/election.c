/* Electing the next roster. The rules are in election.h. */
#include "replication/owner/strict/election.h"

#include <assert.h>

#include "base/hash.h"
#include "replication/owner/log/follower.h"
#include "replication/owner/log/takeover.h"
#include "replication/owner/log/term.h"

/* The low bits of a ballot are random, so that no two nodes choose the same. */
#define BALLOT_RANDOM_BITS 32

/* A node that meets another's ballot backs off for between once and twice this time. That doubles
 * while no roster is decided, since slow disks may need longer. */
#define YIELD_US UINT64_C(100000)
#define MOST_DOUBLINGS 4

/* ---- who counts ------------------------------------------------------------------------------ */

static const struct node_id *id_of(const struct owners *owners, uint16_t member) {
    return &owners->co->members->items[member].id;
}

static bool is_self(const struct owners *owners, const struct node_id *id) {
    return node_id_compare(id, &owners->core->self) == 0;
}

/* The home replicas, without the placeholders of removed members (estate.h). */
static struct voter_set nodes_of(const struct owners *owners, const struct homes *homes) {
    struct voter_set nodes = {0};
    for (uint8_t rank = 0; rank < homes->count; rank++)
        if (!node_id_is_estate(id_of(owners, homes->members[rank])))
            voter_set_add(&nodes, id_of(owners, homes->members[rank]));
    return nodes;
}

static uint64_t hash_nodes(const struct voter_set *nodes) {
    return hash_xxh64(nodes->ids, nodes->count * sizeof(*nodes->ids), 0);
}

/* The acceptors of rule 1: the voters, with the taker for the giver once the move is done. */
static struct voter_set electors_of(const struct owners *owners, const struct roster *roster,
                                    const struct homes *homes) {
    return homes_have_moved(&owners->liveness, homes, roster) ? roster_after_move(roster)
                                                              : roster->voters;
}

static bool is_forced_out(const struct owners *owners, const struct node_id *id) {
    return certificate_is_forced_out(&owners->co->birth->certificate, id);
}

/* True if all home replicas together may decide, whatever votes they have (rule 7). */
static bool is_up_to_homes(const struct owners *owners, const struct roster *roster) {
    for (uint8_t i = 0; i < roster->voters.count; i++)
        if (is_forced_out(owners, &roster->voters.ids[i]))
            return true;
    return roster->version == 0 || (roster->has_move && is_forced_out(owners, &roster->taker));
}

/* Rule 3. A giver's promises go to its taker, which would not know of later ones. */
static bool takes_part(const struct owners *owners, const struct homes *homes) {
    return homes_rank(homes, MEMBER_SELF) < homes->count &&
           !mirror_is_closing(owners->co->mirror, homes->partition) &&
           !peers_disowned(owners->co->peers);
}

static bool is_elector(const struct owners *owners, const struct vote *vote,
                       const struct homes *homes) {
    const struct voter_set electors = electors_of(owners, &vote->roster.decided, homes);
    return vote->may_elect && voter_set_has(&electors, &owners->core->self);
}

bool election_permits_recovery(const struct owners *owners, const struct partition *partition,
                               const struct homes *homes) {
    const struct roster *roster = &partition->vote->roster.decided;
    const struct voter_set nodes = nodes_of(owners, homes);
    const struct voter_set electors = electors_of(owners, roster, homes);
    const struct node_id *self = &owners->core->self;
    /* The other end of a move may have the same vote, unknown to all. That is harmless only if
     * each majority has all voters. */
    const bool is_moving = roster->has_move && (is_self(owners, &roster->giver) ||
                                                !voter_set_has(&roster->voters, self));
    return voter_set_has(&electors, self) && voter_set_includes(&nodes, &electors) &&
           (!is_moving || electors.count <= node_conf_majority(&owners->core->conf));
}

/* ---- learning -------------------------------------------------------------------------------- */

void election_step_down(struct owners *owners, struct partition *partition) {
    term_end(owners, partition);
    takeover_abandon(owners, partition);
    partition->vote->election.ballot = 0;
}

static void note_change(struct owners *owners, struct partition *partition) {
    partition->vote->changes++;
    partition_make_due(owners, partition);
}

/* Sets what this node may do under the `next` roster. Outside of it, nothing (rule 4). A taker that
 * has got the giver's vote may use it from the roster after the move on (rule 5). A node that has
 * accepted the first roster may elect the next: it cannot have forgotten a promise for that. */
static void adjust_rights(struct owners *owners, struct vote *vote, const struct roster *next) {
    const struct roster *old = &vote->roster.decided;
    const struct node_id *self = &owners->core->self;
    if (!voter_set_has(&next->voters, self)) {
        vote_set_right(owners, vote, RIGHT_TO_NOTHING);
    } else if (vote->may_elect && old->has_move && !voter_set_has(&old->voters, self) &&
               next->version == old->version + 1) {
        vote_set_right(owners, vote, RIGHT_TO_VOTE);
    } else if (next->version == 1 && vote->roster.proposed_ballot != 0 && !vote->may_elect &&
               !vote->has_lost_rows) {
        vote_set_right(owners, vote, RIGHT_TO_ELECT);
    }
}

/* Takes a decided roster if it is newer. Other voters end this node's term and candidacy, and it
 * stops following an owner if the roster lacks either of them (rule 4). */
static void learn(struct owners *owners, struct partition *partition, const struct roster *next) {
    struct vote *vote = partition->vote;
    const struct following *following = &partition->following;
    if (roster_compare(next, &vote->roster.decided) <= 0)
        return;
    core_trace(owners->core, "partition %u: roster %llu has %u voters%s", partition->number,
               (unsigned long long)next->version, next->voters.count,
               next->has_move ? ", and a move" : "");
    if (!voter_set_equal(&next->voters, &vote->roster.decided.voters)) {
        if (partition->term != NULL)
            partition->term->successor = MEMBER_SELF;
        election_step_down(owners, partition);
    }
    adjust_rights(owners, vote, next);
    if (following->leader != MEMBER_NONE &&
        !(roster_admits(next, &owners->core->self) &&
          roster_admits(next, id_of(owners, following->leader))))
        follower_promise(owners, partition, following->promised, MEMBER_NONE);
    vote->roster = (struct roster_state){.decided = *next};
    vote->election = (struct election){.taker = vote->election.taker};
    partition->route.declined = 0;
    note_change(owners, partition);
}

void election_merge(struct owners *owners, struct partition *partition,
                    const struct roster_state *other) {
    struct roster_state *own = &partition->vote->roster;
    learn(owners, partition, &other->decided);
    if (other->decided.version != own->decided.version ||
        (other->ballot <= own->ballot && other->proposed_ballot <= own->proposed_ballot))
        return;
    own->ballot = most(own->ballot, other->ballot);
    if (other->proposed_ballot > own->proposed_ballot) {
        own->proposed_ballot = other->proposed_ballot;
        own->proposed = other->proposed;
    }
    note_change(owners, partition);
}

static void send_state(struct owners *owners, const struct partition *partition, uint16_t member,
                       const struct owner_message *message) {
    roster_state_pack(outbox_open(&owners->outbox, member, message), &partition->vote->roster);
    outbox_close(&owners->outbox);
}

void election_tell(struct owners *owners, const struct partition *partition, uint16_t member) {
    const struct owner_message news = partition_message(partition, MESSAGE_ELECTOR, 0);
    send_state(owners, partition, member, &news);
}

/* ---- the elector ----------------------------------------------------------------------------- */

/* Promises `ballot`, and accepts `proposal` unless it is NULL. The members that this node knows are
 * stored with that (rules 2 and 3). Otherwise it could forget them in a power failure, and then
 * propose the old voters again. */
static void promise(struct owners *owners, struct partition *partition, uint64_t ballot,
                    const struct roster *proposal) {
    struct roster_state *own = &partition->vote->roster;
    assert(ballot >= own->ballot);
    if (ballot == own->ballot && (proposal == NULL || own->proposed_ballot == ballot))
        return;
    own->ballot = ballot;
    if (proposal != NULL) {
        own->proposed_ballot = ballot;
        own->proposed = *proposal;
    }
    if (owners->co->birth->news)
        (void)birth_store(owners->co->birth);
    note_change(owners, partition);
}

static void yield(struct owners *owners, struct election *election) {
    /* The other proposer needs two round trips. */
    const uint64_t yield_us = most(YIELD_US, owners->core->farthest_us / 3) << election->yields;
    election->yields += election->yields < MOST_DOUBLINGS;
    election->ballot = 0;
    election->begin_us =
        owners_now_us(owners) + yield_us + prng_below(&owners->core->prng, yield_us);
}

/* The answer is sent by election_advance, after the sync (rule 2). */
static void on_ballot(struct owners *owners, struct partition *partition, uint16_t member,
                      const struct roster_state *theirs, bool sees_the_same) {
    struct vote *vote = partition->vote;
    if (!sees_the_same || theirs->decided.version != vote->roster.decided.version ||
        theirs->ballot < vote->roster.ballot) {
        election_tell(owners, partition, member);
        return;
    }
    if (theirs->ballot > vote->roster.ballot)
        yield(owners, &vote->election);
    promise(owners, partition, theirs->ballot,
            theirs->proposed_ballot == theirs->ballot ? &theirs->proposed : NULL);
    vote->election.proposer = member;
    partition_make_due(owners, partition);
}

static void answer(struct owners *owners, struct partition *partition, const struct homes *homes) {
    struct vote *vote = partition->vote;
    const struct voter_set nodes = nodes_of(owners, homes);
    struct owner_message answer = partition_message(partition, MESSAGE_ELECTOR, 0);
    answer.elector.homes_hash = hash_nodes(&nodes);
    answer.elector.takes_part = takes_part(owners, homes);
    answer.elector.has_vote = is_elector(owners, vote, homes);
    send_state(owners, partition, vote->election.proposer, &answer);
    vote->election.proposer = MEMBER_SELF;
}

/* ---- the proposer ---------------------------------------------------------------------------- */

static bool is_giving_to(const struct owners *owners, const struct homes *homes, uint16_t member) {
    return member != MEMBER_NONE && mirror_to(owners->co->mirror, homes->partition) == member;
}

/* False if the roster names a move that its giver has given up, or cannot make any more. */
static bool is_move_wanted(const struct owners *owners, const struct vote *vote,
                           const struct homes *homes) {
    const struct roster *roster = &vote->roster.decided;
    const struct members *members = owners->co->members;
    const uint16_t giver = members_find(members, &roster->giver);
    if (giver == MEMBER_SELF)
        return vote->election.taker == members_find(members, &roster->taker) &&
               is_giving_to(owners, homes, vote->election.taker);
    return giver == MEMBER_NONE || vote->reports[giver] != REPORT_NO_VOTE;
}

/* False: this node has nothing to propose. One move is under way at a time (rule 6). */
static bool find_wanted(const struct owners *owners, const struct vote *vote,
                        const struct homes *homes, struct roster *out) {
    const struct roster *roster = &vote->roster.decided;
    const uint16_t taker = vote->election.taker;
    if (RD_PLANTED(owners->core, TWO_VOTERS_FOR_ONE_PLACE) || !takes_part(owners, homes) ||
        !(is_elector(owners, vote, homes) || is_up_to_homes(owners, roster)))
        return false;
    *out = (struct roster){.version = roster->version + 1, .voters = nodes_of(owners, homes)};
    if (!voter_set_equal(&out->voters, &roster->voters) ||
        (roster->has_move && !is_move_wanted(owners, vote, homes)))
        return true;
    if (!is_giving_to(owners, homes, taker) || !vote_is_held(owners, vote) ||
        (roster->has_move && (!is_self(owners, &roster->giver) || vote->roster.ballot == 0)))
        return false;
    out->has_move = true;
    out->giver = owners->core->self;
    out->taker = *id_of(owners, taker);
    return true;
}

static void begin_round(struct election *election) {
    election->answered = election->counted = (struct voter_set){0};
    election->next_ask_us = 0;
}

/* Each home replica waits a tick longer than the one before it, so proposers seldom compete. */
static void begin(struct owners *owners, struct partition *partition, const struct homes *homes) {
    struct vote *vote = partition->vote;
    struct election *election = &vote->election;
    if (!find_wanted(owners, vote, homes, &election->wanted)) {
        election->begin_us = 0;
        return;
    }
    const uint64_t ticks = election->wanted.has_move ? 0 : homes_rank(homes, MEMBER_SELF);
    if (election->begin_us == 0)
        election->begin_us = owners_now_us(owners) + ticks * PEERS_TICK_US;
    if (election->begin_us > owners_now_us(owners))
        return;
    const uint64_t highest = most(election->highest_ballot, vote->roster.ballot);
    election->ballot = least(((highest >> BALLOT_RANDOM_BITS) + 1) << BALLOT_RANDOM_BITS |
                                 prng_below(&owners->core->prng, UINT64_C(1) << BALLOT_RANDOM_BITS),
                             MESSAGE_MOST_COUNTED);
    election->nodes = election->wanted.voters;
    election->wanted_ballot = 0;
    begin_round(election);
    promise(owners, partition, election->ballot, NULL);
}

static bool is_proposed(const struct vote *vote) {
    return vote->roster.proposed_ballot == vote->election.ballot;
}

/* Counts an answer to the current phase, and keeps the roster with the highest ballot (rule 1). */
static void count(struct vote *vote, const struct node_id *id, const struct roster_state *state,
                  bool has_vote) {
    struct election *election = &vote->election;
    if (state->ballot != election->ballot || !voter_set_has(&election->nodes, id) ||
        (is_proposed(vote) && state->proposed_ballot != election->ballot))
        return;
    if (state->proposed_ballot > election->wanted_ballot) {
        election->wanted_ballot = state->proposed_ballot;
        election->wanted = state->proposed;
    }
    voter_set_add(&election->answered, id);
    if (has_vote)
        voter_set_add(&election->counted, id);
}

/* A majority of the voters (rule 1), or all home replicas (rule 7). */
static bool has_quorum(const struct owners *owners, const struct vote *vote,
                       const struct homes *homes) {
    const struct election *election = &vote->election;
    const struct roster *roster = &vote->roster.decided;
    return (roster->version != 0 &&
            election->counted.count >= homes_electing_majority(&owners->liveness, homes)) ||
           (election->answered.count == election->nodes.count && is_up_to_homes(owners, roster));
}

static void ask_others(struct owners *owners, struct partition *partition,
                       const struct homes *homes) {
    struct election *election = &partition->vote->election;
    struct owner_message ballot = partition_message(partition, MESSAGE_BALLOT, 0);
    ballot.elector.homes_hash = hash_nodes(&election->nodes);
    for (uint8_t rank = 0; rank < homes->count; rank++) {
        const uint16_t member = homes->members[rank];
        if (member != MEMBER_SELF && !voter_set_has(&election->counted, id_of(owners, member)) &&
            peers_reachable(owners->co->peers, member))
            send_state(owners, partition, member, &ballot);
    }
    election->next_ask_us = owners_now_us(owners) + PEERS_TICK_US;
}

static void decide(struct owners *owners, struct partition *partition, const struct homes *homes) {
    const struct roster decided = partition->vote->roster.proposed;
    learn(owners, partition, &decided);
    for (uint8_t rank = 0; rank < homes->count; rank++)
        if (peers_reachable(owners->co->peers, homes->members[rank]))
            election_tell(owners, partition, homes->members[rank]);
}

/* The proposer's next step. Its own promise or proposal must be on its disk (rule 2). */
static void go_on(struct owners *owners, struct partition *partition, const struct homes *homes) {
    struct vote *vote = partition->vote;
    struct election *election = &vote->election;
    count(vote, &owners->core->self, &vote->roster, is_elector(owners, vote, homes));
    if (!has_quorum(owners, vote, homes)) {
        if (election->next_ask_us <= owners_now_us(owners))
            ask_others(owners, partition, homes);
    } else if (is_proposed(vote)) {
        decide(owners, partition, homes);
    } else {
        begin_round(election);
        promise(owners, partition, election->ballot, &election->wanted);
    }
}

static void on_elector(struct owners *owners, struct partition *partition, uint16_t member,
                       const struct roster_state *theirs, const struct owner_message *message) {
    struct vote *vote = partition->vote;
    struct election *election = &vote->election;
    if (election->ballot == 0 || theirs->decided.version != vote->roster.decided.version)
        return;
    if (theirs->ballot > election->ballot) {
        election->highest_ballot = most(election->highest_ballot, theirs->ballot);
        yield(owners, election);
    } else if (message->elector.takes_part != 0 &&
               message->elector.homes_hash == hash_nodes(&election->nodes)) { /* rule 3 */
        count(vote, id_of(owners, member), theirs, message->elector.has_vote != 0);
        partition_make_due(owners, partition);
    }
}

/* ---- events ---------------------------------------------------------------------------------- */

void election_advance(struct owners *owners, struct partition *partition,
                      const struct homes *homes) {
    struct vote *vote = partition->vote;
    struct election *election = &vote->election;
    if (election->ballot != 0) {
        const struct voter_set nodes = nodes_of(owners, homes);
        if (election->ballot != vote->roster.ballot || !takes_part(owners, homes) ||
            !voter_set_equal(&nodes, &election->nodes))
            election->ballot = election->begin_us = 0;
    }
    if (election->ballot == 0 && election->is_due)
        begin(owners, partition, homes);
    election->is_due = false;
    if (!vote_has_roster_synced(vote)) /* rule 2 */
        return;
    if (election->proposer != MEMBER_SELF)
        answer(owners, partition, homes);
    if (election->ballot != 0)
        go_on(owners, partition, homes);
}

void election_tick(struct owners *owners, struct partition *partition) {
    struct election *election = &partition->vote->election;
    struct roster wanted;
    struct homes homes;
    homes_find(&owners->liveness, partition->number, &homes);
    election->is_due = find_wanted(owners, partition->vote, &homes, &wanted);
    if (election->is_due || election->ballot != 0)
        partition_make_due(owners, partition);
    else
        election->begin_us = 0;
}

bool election_permits_move(struct owners *owners, struct partition *partition, uint16_t taker) {
    struct vote *vote = partition->vote;
    const struct roster *roster = &vote->roster.decided;
    vote->election.taker = taker;
    if (RD_PLANTED(owners->core, TWO_VOTERS_FOR_ONE_PLACE))
        return true;
    vote->election.is_due = true;
    partition_make_due(owners, partition);
    /* Rule 6: a ballot that it has promised may lead to a next roster without this move. */
    return vote_is_held(owners, vote) && roster->has_move && is_self(owners, &roster->giver) &&
           node_id_compare(&roster->taker, id_of(owners, taker)) == 0 && vote->roster.ballot == 0;
}

enum rd_err election_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                                const struct owner_message *message) {
    struct unpacker unpacker = {.bytes = message->payload};
    struct roster_state theirs;
    struct homes homes;
    roster_state_unpack(&unpacker, &theirs);
    if (unpacker.has_failed || unpack_has_more(&unpacker) ||
        most(theirs.decided.voters.count, theirs.proposed.voters.count) >
            birth_width(owners->co->birth) ||
        (message->kind == MESSAGE_BALLOT && theirs.ballot == 0))
        return RD_EPROTO;
    learn(owners, partition, &theirs.decided);
    if (message->kind == MESSAGE_ELECTOR) {
        on_elector(owners, partition, member, &theirs, message);
        return RD_OK;
    }
    homes_find(&owners->liveness, partition->number, &homes);
    const struct voter_set nodes = nodes_of(owners, &homes);
    on_ballot(owners, partition, member, &theirs,
              message->elector.homes_hash == hash_nodes(&nodes));
    return RD_OK;
}
