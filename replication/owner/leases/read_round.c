/* Asking for read rounds, and confirming them. See read_round.h, and owners.h for the terms. */
#include "replication/owner/leases/read_round.h"

#include "replication/owner/leases/read_lease.h"

#define HEDGE_US 1000     /* beyond two round trips: then the owner asks all followers */
#define RECHOOSE_US 50000 /* so often it does anyway, to find the quickest */
#define PATIENCE_US (2 * OWNERS_TICK_US)

/* Rule 4: a read's time is so close to that of its round, or it is not covered. */
#define MOST_DRIFT_MS (READ_LEASE_NEAR_MS / 2)

/* Rule 5, in reads or pipelines of them. */
#define SKIPS_PER_MISS 8
#define MOST_SKIPS 256

/* ---- asking ---------------------------------------------------------------------------------- */

/* The answer of a far peer would come too late for rule 4. */
static bool can_confirm(const struct owners *owners, uint16_t member) {
    return peers_protocol(owners->co->peers, member) != 0 &&
           peers_reachable(owners->co->peers, member) &&
           liveness_distance_us(&owners->liveness, member) < MOST_DRIFT_MS * 1000 / 2;
}

/* Finds the peers that could confirm a round, and returns how many; 0 if they are too few. Rows
 * that a follower's store has given up would be read as missing. */
static uint8_t find_peers(const struct owners *owners, const struct partition *partition,
                          uint16_t out[PREFLIST_MAX_N]) {
    const struct term *term = partition->term;
    const struct store_view *view = &owners->core->view;
    uint8_t count = 0;
    if (term == NULL) {
        out[0] = partition->following.leader;
        return out[0] != MEMBER_NONE && partition->log.head.homes <= 3 &&
               !partition->following.has_ended && can_confirm(owners, out[0]) &&
               (view->losses == NULL || view->losses(view->arg) == 0);
    }
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        if (term->followers[rank].is_enrolled && can_confirm(owners, term->homes.members[rank])) {
            out[count++] = term->homes.members[rank];
        }
    }
    return 1 + count >= term->homes.majority ? count : 0;
}

/* An owner that has yet to compare its rows needs commands for that. */
static bool may_ask(struct owners *owners, struct partition *partition) {
    uint16_t members[PREFLIST_MAX_N];
    return find_peers(owners, partition, members) > 0 &&
           read_lease_is_possible(owners, partition) &&
           (partition->term == NULL || readiness_trusts_rows(owners, partition->term));
}

bool read_round_await(struct owners *owners, struct resp_slice key, uint32_t r, uint64_t round) {
    struct partition *partition = owners->partitions[partition_of_name(&owners->keys.map, key)];
    if (partition == NULL || round <= partition->rounds.ended ||
        r > partition->log.head.homes / 2U + 1 || !read_lease_may_cover(owners->core, key)) {
        return false;
    }
    struct read_rounds *rounds = &partition->rounds;
    if (rounds->skips > 0 && round > rounds->asked) {
        rounds->skips--;
        return false;
    }
    if (round <= rounds->asked || rounds->is_wanted) {
        return true;
    }
    if (!may_ask(owners, partition)) {
        return false;
    }
    read_lease_watch_keys(partition);
    rounds->is_wanted = true;
    if (!rounds->is_listed) {
        rounds->is_listed = true;
        rounds->next = owners->rounds.first;
        owners->rounds.first = partition;
    }
    return true;
}

static void end_rounds(struct owners *owners, struct read_rounds *rounds, uint64_t round) {
    rounds->ended = round;
    rounds->waited_us = owners_now_us(owners);
    owners->rounds.ended_count++;
}

/* Makes rounds that have begun so far confirm nothing, if the rows or their replicas are others. */
static void review_basis(const struct owners *owners, struct partition *partition) {
    struct read_rounds *rounds = &partition->rounds;
    const uint32_t alterations = replica_alterations(owners->co->replica, partition->number);
    if (rounds->version != owners->co->placement->version ||
        (partition->term == NULL && rounds->alterations != alterations)) {
        rounds->version = owners->co->placement->version;
        rounds->alterations = alterations;
        rounds->void_round = rounds->asked;
        rounds->confirmed = 0;
    }
}

static void ask(struct owners *owners, struct partition *partition) {
    struct read_rounds *rounds = &partition->rounds;
    const uint64_t now_us = owners_now_us(owners);
    struct owner_message question =
        partition_message(partition, MESSAGE_CONFIRM, partition->following.promised);
    uint16_t members[PREFLIST_MAX_N];
    uint8_t count = find_peers(owners, partition, members);
    review_basis(owners, partition);
    if (rounds->ended == rounds->asked) {
        rounds->waited_us = now_us;
        rounds->timed_round = owners->rounds.next;
    }
    rounds->is_wanted = false;
    rounds->asked = owners->rounds.next++;
    question.round_trip.sender = owners->core->process;
    question.round_trip.round = rounds->asked;
    question.round_trip.time_ms = owners->core->now.wall_us / 1000;
    question.round_trip.alterations = rounds->alterations;
    rounds->may_hedge = false;
    for (uint8_t i = 0; count > 1 && now_us < rounds->chosen_until_us && i < count; i++) {
        if (members[i] == rounds->quickest) {
            members[0] = rounds->quickest;
            count = 1;
            rounds->may_hedge = true;
        }
    }
    for (uint8_t i = 0; i < count; i++) {
        outbox_send(&owners->outbox, members[i], &question);
        liveness_note_asked(&owners->liveness, members[i]);
    }
    const bool is_rash = RD_PLANTED(owners->core, EARLIER_ROUND_COVERS_A_READ) &&
                         question.round_trip.time_ms < rounds->time_ms + MOST_DRIFT_MS / 2;
    rounds->confirmed = is_rash ? rounds->asked : rounds->confirmed;
    if (count == 0 || is_rash) {
        end_rounds(owners, rounds, rounds->asked);
    }
}

static uint64_t due_us(const struct read_rounds *rounds) {
    return rounds->waited_us + 2 * rounds->distance_us +
           (rounds->may_hedge ? HEDGE_US : PATIENCE_US);
}

/* A later round covers the reads of the late one too. */
static void advance(struct owners *owners, struct partition *partition) {
    struct read_rounds *rounds = &partition->rounds;
    if (rounds->ended < rounds->asked && due_us(rounds) <= owners_now_us(owners)) {
        rounds->chosen_until_us = 0;
        if (rounds->may_hedge) {
            rounds->is_wanted = true;
        } else {
            rounds->skips = SKIPS_PER_MISS;
            end_rounds(owners, rounds, rounds->asked);
        }
    }
    if (rounds->is_wanted) {
        ask(owners, partition);
    }
}

void read_rounds_advance(struct owners *owners) {
    owners->rounds.due_us = UINT64_MAX;
    for (struct partition **at = &owners->rounds.first; *at != NULL;) {
        struct read_rounds *rounds = &(*at)->rounds;
        advance(owners, *at);
        rounds->is_listed = rounds->ended < rounds->asked;
        if (rounds->is_listed) {
            owners->rounds.due_us = least(owners->rounds.due_us, due_us(rounds));
            at = &rounds->next;
        } else {
            *at = rounds->next;
        }
    }
}

/* ---- confirming ------------------------------------------------------------------------------ */

/* Rule 2. */
static bool confirms_as_follower(struct owners *owners, struct partition *partition,
                                 uint16_t member) {
    struct following *following = &partition->following;
    if (following->leader != member || following->has_ended) {
        return false;
    }
    following->heard_us = owners_now_us(owners); /* the owner may only serve reads */
    return true;
}

/* Rule 3. The follower has promised no later epoch when it asked, so the two are a majority. */
static bool confirms_as_owner(struct owners *owners, struct partition *partition, uint16_t member,
                              const struct owner_message *question) {
    struct term *term = partition->term;
    const uint8_t rank = homes_rank(&term->homes, member);
    return term->homes.majority == 2 && rank < term->homes.count &&
           term_has_follower(term, question->round_trip.sender) &&
           (read_lease_has_equal_rows(owners, partition, &term->followers[rank],
                                      question->round_trip.alterations) ||
            RD_PLANTED(owners->core, ROUND_IGNORES_ALTERED_ROWS)) &&
           !read_lease_hides_rows(owners, partition);
}

static void on_question(struct owners *owners, struct partition *partition, uint16_t member,
                        const struct owner_message *question) {
    const struct term *term = partition->term;
    struct owner_message answer = partition_message(partition, MESSAGE_CONFIRMED, question->epoch);
    answer.round_trip.sender = question->round_trip.sender;
    answer.round_trip.round = question->round_trip.round;
    if (partition->following.promised == question->epoch &&
        read_lease_is_possible(owners, partition) &&
        (term != NULL ? confirms_as_owner(owners, partition, member, question)
                      : confirms_as_follower(owners, partition, member))) {
        answer.round_trip.time_ms =
            term != NULL ? owners->core->now.wall_us / 1000 : question->round_trip.time_ms;
    }
    if (term != NULL) {
        answer.round_trip.commit = partition->log.commit;
        answer.round_trip.answered =
            term->unreleased != NULL ? term->unreleased->index - 1 : partition->log.last;
    }
    outbox_send(&owners->outbox, member, &answer);
}

/* ---- answers --------------------------------------------------------------------------------- */

/* Rule 2: true if a majority has now confirmed that round, or later ones. */
static bool take_as_owner(struct owners *owners, struct partition *partition, uint16_t member,
                          uint64_t round) {
    struct term *term = partition->term;
    struct read_rounds *rounds = &partition->rounds;
    const uint8_t rank = homes_rank(&term->homes, member);
    uint8_t count = 1;
    if (rank == term->homes.count ||
        term->followers[rank].process != liveness_process(&owners->liveness, member)) {
        return false;
    }
    term->followers[rank].round = most(term->followers[rank].round, round);
    for (uint8_t i = 0; i < term->homes.count; i++) {
        count += term->followers[i].is_enrolled && term->followers[i].round >= round;
    }
    if (term->homes.majority == 2 && owners_now_us(owners) >= rounds->chosen_until_us &&
        !rounds->may_hedge) {
        rounds->quickest = member;
        rounds->chosen_until_us = owners_now_us(owners) + RECHOOSE_US;
    }
    return count >= term->homes.majority;
}

static void on_answer(struct owners *owners, struct partition *partition, uint16_t member,
                      const struct owner_message *answer) {
    struct read_rounds *rounds = &partition->rounds;
    struct following *following = &partition->following;
    const uint64_t round = answer->round_trip.round;
    if (answer->round_trip.sender != owners->core->process || round > rounds->asked ||
        round <= rounds->ended) {
        return;
    }
    const bool is_confirmed = answer->round_trip.time_ms != 0 && round > rounds->void_round &&
                              following->promised == answer->epoch &&
                              (partition->term != NULL || following->leader == member);
    if (is_confirmed && partition->term != NULL &&
        !take_as_owner(owners, partition, member, round)) {
        return;
    }
    if (round == rounds->timed_round) {
        peers_served_since(owners->co->peers, member, rounds->waited_us);
        rounds->distance_us = least(owners_now_us(owners) - rounds->waited_us, OWNERS_TICK_US);
    }
    end_rounds(owners, rounds, round);
    if (is_confirmed) {
        rounds->confirmed = round;
        rounds->epoch = answer->epoch;
        rounds->attempt = following->attempt;
        rounds->time_ms = answer->round_trip.time_ms;
        rounds->index = answer->round_trip.commit;
        following->answered = most(following->answered, answer->round_trip.answered);
    } else if (partition->term != NULL) {
        rounds->chosen_until_us = 0;
    } else {
        following->owes_ack = true; /* the owner may need its hash */
        partition_make_due(owners, partition);
    }
}

enum rd_err read_round_on_message(struct owners *owners, struct partition *partition,
                                  uint16_t member, const struct owner_message *message) {
    if (message->payload.len > 0) {
        return RD_EPROTO;
    }
    if (message->kind == MESSAGE_CONFIRM) {
        on_question(owners, partition, member, message);
    } else {
        on_answer(owners, partition, member, message);
    }
    return RD_OK;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Rules 3 and 4. Another attempt may have replaced the log, and skipped entries. */
static bool covers_follower(const struct owners *owners, const struct partition *partition) {
    const struct read_rounds *rounds = &partition->rounds;
    return partition->following.leader != MEMBER_NONE &&
           partition->following.attempt == rounds->attempt &&
           (partition->log.last >= rounds->index ||
            RD_PLANTED(owners->core, ROUND_IGNORES_MISSING_ENTRIES)) &&
           rounds->alterations == replica_alterations(owners->co->replica, partition->number);
}

bool read_round_covers(const struct owners *owners, const struct partition *partition,
                       uint64_t round, uint64_t now_ms) {
    const struct read_rounds *rounds = &partition->rounds;
    if (round == 0 || round > rounds->confirmed || rounds->epoch != partition->following.promised ||
        rounds->epoch != partition->log.head.epoch ||
        rounds->version != owners->co->placement->version ||
        (most(now_ms, rounds->time_ms) - least(now_ms, rounds->time_ms) > MOST_DRIFT_MS &&
         !RD_PLANTED(owners->core, FOLLOWER_READS_BY_ITS_CLOCK))) {
        return false;
    }
    return partition->term == NULL ? covers_follower(owners, partition)
                                   : readiness_trusts_rows(owners, partition->term) &&
                                         !read_lease_hides_rows(owners, partition);
}

void read_round_note_miss(struct partition *partition, uint64_t round) {
    struct read_rounds *rounds = &partition->rounds;
    if (round != 0) {
        rounds->skips = (uint32_t)least(rounds->skips + SKIPS_PER_MISS, MOST_SKIPS);
    }
}
