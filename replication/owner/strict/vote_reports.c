/* Telling and counting who has a vote. See vote_reports.h, and owners.h for the terms. */
#include "replication/owner/strict/vote_reports.h"

#include "replication/owner/strict/election.h"

#define REPORT_US 1000000

static enum vote_report own_report(const struct owners *owners, uint32_t database) {
    return database_set_has(&owners->core->rights.held, database) ? REPORT_VOTE : REPORT_NO_VOTE;
}

void vote_reports_tick(struct owners *owners, struct partition *partition) {
    struct vote *vote = partition->vote;
    const struct peers *peers = owners->co->peers;
    const enum vote_report own = own_report(owners, vote->database);
    struct owner_message report = partition_message(partition, MESSAGE_REPORT, 0);
    if (vote->reports[MEMBER_SELF] == own && vote->next_report_us > owners_now_us(owners))
        return;
    vote->reports[MEMBER_SELF] = (uint8_t)own;
    vote->next_report_us = owners_now_us(owners) + REPORT_US;
    report.report.has_vote = own == REPORT_VOTE;
    report.report.version = vote->roster.decided.version;
    for (uint16_t member = MEMBER_SELF + 1; member < peers->peer_count; member++)
        if (peers_reachable(peers, member))
            outbox_send(&owners->outbox, member, &report);
}

void vote_reports_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                             const struct owner_message *message) {
    struct vote *vote = partition->vote;
    vote->reports[member] = message->report.has_vote != 0 ? REPORT_VOTE : REPORT_NO_VOTE;
    if (message->report.version < vote->roster.decided.version)
        election_tell(owners, partition, member);
}

static bool has_vote(const struct owners *owners, uint32_t database, uint16_t member) {
    const struct partition *partition =
        owners->partitions[partition_of_database(&owners->core->conf, database)];
    if (member == MEMBER_SELF)
        return own_report(owners, database) == REPORT_VOTE;
    return partition != NULL && partition->vote->reports[member] == REPORT_VOTE;
}

struct vote_count vote_reports_count(const struct owners *owners, uint32_t database,
                                     uint16_t without) {
    const struct coordinator *co = owners->co;
    struct homes homes;
    homes_find(&owners->liveness, partition_of_database(&owners->core->conf, database), &homes);
    struct vote_count count = {.needed = homes.majority};
    for (uint8_t rank = 0; rank < homes.count; rank++) {
        const uint16_t member = homes.members[rank];
        if (node_id_is_estate(&co->members->items[member].id))
            continue;
        const bool votes = has_vote(owners, database, member);
        const bool is_online = member != without && coordinator_healthy(co, member);
        count.has_voters |= votes;
        count.replicas += is_online;
        count.votes += is_online && votes;
    }
    return count;
}
