/* Looking after the votes of all strict databases. See strict_logs.h, and owners.h for the
 * terms. */
#include "replication/owner/strict/strict_logs.h"

#include "replication/owner/log/follower.h"
#include "replication/owner/log/takeover.h"
#include "replication/owner/log/term.h"
#include "replication/owner/strict/election.h"
#include "replication/owner/strict/vote_recovery.h"
#include "replication/owner/strict/vote_reports.h"
#include "replication/owner/strict/vote_transfer.h"

/* False without memory. */
static bool open_all(struct owners *owners) {
    const struct database_set *strict = &owners->core->strictness.strict;
    for (uint32_t at = database_set_next(strict, 0);
         at < DATABASE_MOST && owners->votes.count < strict->count;
         at = database_set_next(strict, at + 1))
        if (partition_open(owners, partition_of_database(&owners->core->conf, at)) == NULL)
            return false;
    return true;
}

static bool is_home(const struct owners *owners, const struct partition *partition) {
    return placement_is_home(owners->co->placement,
                             partition_in_ring(&owners->core->conf, partition->number));
}

void strict_logs_note_losses(struct owners *owners) {
    struct core *core = owners->core;
    const uint64_t losses = core->view.losses != NULL ? core->view.losses(core->view.arg) : 0;
    if (losses != owners->votes.store_losses)
        (void)database_set_join(&core->rights.damaged, &core->strictness.strict);
    owners->votes.store_losses = losses;
    if (core->rights.damaged.count == 0 || !open_all(owners))
        return;
    for (struct vote *vote = owners->votes.all; vote != NULL; vote = vote->next)
        if (database_set_has(&core->rights.damaged, vote->database))
            vote_recovery_on_loss(owners, vote->partition);
    core->rights.damaged = (struct database_set){0};
}

bool strict_log_prepare(struct owners *owners, struct partition *partition,
                        const struct homes *homes) {
    if (!vote_load(owners, partition->vote))
        return false;
    election_advance(owners, partition, homes);
    vote_recovery_advance(owners, partition, homes);
    return true;
}

void strict_log_conclude(struct owners *owners, struct partition *partition) {
    vote_transfer_advance(owners, partition);
    vote_save(owners, partition, false);
}

/* After a restart of all, the last acknowledged writes may be only in the stored logs. A takeover
 * brings them into the rows, where scans of the store and backups find them. */
static void tidy(struct owners *owners, struct partition *partition) {
    struct following *following = &partition->following;
    if (!is_home(owners, partition)) {
        vote_transfer_forget(owners, partition);
        return;
    }
    election_tick(owners, partition);
    vote_reports_tick(owners, partition);
    if (partition->log.entries != NULL || !vote_has_changes(partition->vote))
        return;
    if (partition->log.head.id != 0) {
        vote_save(owners, partition, true);
    } else if (owners_now_us(owners) - following->heard_us >= 2 * owners_timeout_us(owners)) {
        following->heard_us = owners_now_us(owners);
        takeover_begin(owners, partition);
    }
}

void strict_logs_tick(struct owners *owners) {
    (void)open_all(owners);
    for (struct vote *vote = owners->votes.all; vote != NULL; vote = vote->next) {
        struct partition *partition = vote->partition;
        if (!vote_is_synced(owners, partition) ||
            (!vote_is_held(owners, vote) && is_home(owners, partition)))
            partition_make_due(owners, partition);
        if (vote->is_loaded)
            tidy(owners, partition);
    }
}

/* A failed commit has lost rows that the logs in memory may rest on, so these are discarded. */
void strict_logs_on_commit(struct owners *owners, enum rd_err err) {
    for (struct vote *vote = votes_on_commit(owners, err); vote != NULL; vote = vote->next_due) {
        if (vote->partition->term != NULL)
            term_fail(owners, vote->partition, err);
        else
            follower_fail(owners, vote->partition);
    }
}

void strict_logs_touch(const struct owners *owners) {
    for (const struct vote *vote = owners->votes.all; vote != NULL; vote = vote->next)
        if (is_home(owners, vote->partition) && !RD_PLANTED(owners->core, LOG_OUTLIVES_TOMBSTONE))
            vote_touch(owners->core, vote);
}

enum rd_err strict_logs_on_message(struct owners *owners, struct partition *partition,
                                   uint16_t member, const struct owner_message *message) {
    if (partition->vote == NULL)
        return RD_EPROTO;
    if (message->kind == MESSAGE_REPORT) {
        vote_reports_on_message(owners, partition, member, message);
        return RD_OK;
    }
    if (!vote_load(owners, partition->vote))
        return RD_OK; /* the message is repeated */
    if (message->kind == MESSAGE_RECOVER || message->kind == MESSAGE_VOTE)
        return vote_recovery_on_message(owners, partition, member, message);
    if (message->kind == MESSAGE_GIVE || message->kind == MESSAGE_GIVEN)
        return vote_transfer_on_message(owners, partition, member, message);
    return election_on_message(owners, partition, member, message);
}

void strict_logs_on_met(const struct owners *owners) {
    for (struct vote *vote = owners->votes.all; vote != NULL; vote = vote->next)
        vote->next_report_us = 0;
}

/* As with lock ordering, all givers ask in the order of the databases, and give up the permissions
 * after the first that they lack. Otherwise two could deadlock. */
bool strict_logs_may_give_votes(struct owners *owners, const struct place_gift *gift) {
    const struct node_conf *conf = &owners->core->conf;
    const struct database_set *strict = &owners->core->strictness.strict;
    bool may = true;
    if (!open_all(owners))
        return false;
    for (uint32_t at = database_set_next(strict, 0); at < DATABASE_MOST && !gift->giver_stays;
         at = database_set_next(strict, at + 1)) {
        struct partition *partition = owners->partitions[partition_of_database(conf, at)];
        if (partition_in_ring(conf, partition->number) != gift->partition)
            continue;
        partition->vote->election.taker = MEMBER_SELF;
        may = may && partition->vote->is_loaded &&
              election_permits_move(owners, partition, gift->taker);
    }
    return may;
}

bool strict_logs_give_votes(struct owners *owners, const struct place_gift *gift) {
    const struct node_conf *conf = &owners->core->conf;
    bool is_done = open_all(owners);
    for (struct vote *vote = owners->votes.all; vote != NULL; vote = vote->next)
        if (partition_in_ring(conf, vote->partition->number) == gift->partition)
            is_done &= vote_transfer_give(owners, vote->partition, gift);
    return is_done;
}

static bool is_of(const struct blob *key, uint32_t database) {
    return key != NULL && database_of((struct resp_slice){key->bytes, key->len}) == database;
}

static bool has_key_of(const struct entry *entries, uint32_t database) {
    for (const struct entry *entry = entries; entry != NULL; entry = entry->next)
        for (uint32_t i = 0; i < entry->count; i++)
            if (is_of(entry->changes[i].name, database))
                return true;
    return false;
}

bool strict_logs_use_database(const struct owners *owners, uint32_t database) {
    const struct node_conf *conf = &owners->core->conf;
    const struct partition *partition =
        owners->partitions[partition_in_ring(conf, partition_of_database(conf, database))];
    for (const struct owner_command *at = owners->commands.oldest; at != NULL; at = at->newer)
        if (is_of(at->key, database))
            return true;
    return partition != NULL &&
           (partition->candidacy != NULL || has_key_of(partition->log.entries, database) ||
            has_key_of(partition->following.arrived, database) ||
            has_key_of(partition->unfenced_entries, database));
}

static bool is_current(struct owners *owners, struct partition *partition) {
    const struct vote *vote = partition->vote;
    const struct roster *roster = &vote->roster.decided;
    struct homes homes;
    homes_find(&owners->liveness, partition->number, &homes);
    if (partition->term != NULL && partition->term->homes.majority != homes.majority) {
        partition_make_due(owners, partition); /* an idle term would not notice */
        return false;
    }
    for (uint8_t rank = 0; rank < homes.count; rank++)
        if (!voter_set_has(&roster->voters, &owners->co->members->items[homes.members[rank]].id))
            return false;
    return roster->voters.count == homes.count && !roster->has_move && vote_is_held(owners, vote) &&
           vote_has_roster_synced(vote) && partition->candidacy == NULL;
}

bool strict_logs_are_current(struct owners *owners) {
    bool are_all = open_all(owners);
    for (const struct vote *vote = owners->votes.all; vote != NULL; vote = vote->next)
        are_all &= !is_home(owners, vote->partition) || is_current(owners, vote->partition);
    return are_all;
}
