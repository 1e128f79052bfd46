/* Votes on their way to the disk and back. See vote.h, and owners.h for the terms.
 *
 * Invariant: one batch with votes is being committed or synced at most. What changes meanwhile
 * shares the next one. */
#include "replication/owner/log/vote.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/cluster/identity.h"
#include "replication/values/ring/database_name.h"

#define SPACE_META 2
#define POLL_US 1000 /* a driver that hears of the sync steps the node sooner */

void vote_free(struct vote *vote) {
    if (vote == NULL)
        return;
    blob_unref(vote->name);
    buf_free(&vote->packed);
    buf_free(&vote->packed_next);
    free(vote);
}

bool vote_is_held(const struct owners *owners, const struct vote *vote) {
    return database_set_has(&owners->core->rights.held, vote->database);
}

void vote_set_right(struct owners *owners, struct vote *vote, enum vote_right right) {
    vote->changes += vote->may_elect != (right >= RIGHT_TO_ELECT);
    vote->may_elect = right >= RIGHT_TO_ELECT;
    if (right == RIGHT_TO_VOTE)
        (void)database_set_add(&owners->core->rights.held, vote->database);
    else
        database_set_remove(&owners->core->rights.held, vote->database);
}

static bool is_behind(const struct owners *owners) {
    return owners->co->members->items[MEMBER_SELF].is_behind;
}

/* A node that is no voter yet loses the right to elect too, since the next roster would turn that
 * into a right to vote. So does one that is behind, which may have forgotten ballots. */
void vote_give_up(struct owners *owners, struct vote *vote) {
    const bool elects = vote->may_elect && !is_behind(owners) &&
                        roster_admits(&vote->roster.decided, &owners->core->self);
    vote_set_right(owners, vote, elects ? RIGHT_TO_ELECT : RIGHT_TO_NOTHING);
}

/* ---- the stored log -------------------------------------------------------------------------- */

struct vote_record vote_as_stored(const struct owners *owners, const struct partition *partition) {
    const struct vote *vote = partition->vote;
    return (struct vote_record){.promised = partition->following.promised,
                                .may_vote = vote_is_held(owners, vote),
                                .may_elect = vote->may_elect,
                                .roster = vote->roster,
                                .log = vote->log,
                                .packed = resp_slice_of(&vote->packed)};
}

enum rd_err vote_replace_log(struct vote *vote, const struct vote_record *record) {
    struct buf packed = {0};
    if (record->packed.len > 0 &&
        buf_append(&packed, record->packed.data, record->packed.len) != RD_OK)
        return RD_ENOMEM;
    buf_free(&vote->packed);
    vote->packed = packed;
    vote->log = record->log;
    return RD_OK;
}

static void note_key(void *arg, struct resp_slice key) {
    (void)key;
    *(bool *)arg = true;
}

bool vote_has_changes(const struct vote *vote) {
    bool has_changes = false;
    (void)entry_list_keys(resp_slice_of(&vote->packed), note_key, &has_changes);
    return has_changes;
}

static void touch_key(void *arg, struct resp_slice key) {
    const struct blob name = {.refs = 1, .len = (uint32_t)key.len, .bytes = (uint8_t *)key.data};
    watched_touch(arg, &name);
}

void vote_touch(struct core *core, const struct vote *vote) {
    (void)entry_list_keys(resp_slice_of(&vote->packed), touch_key, &core->watched);
}

/* After a failure of the disk an owner's earlier RESET may arrive once more. */
static bool is_newest_in_memory(const struct partition *partition) {
    const struct log_summary memory = oplog_summary(&partition->log);
    return partition->vote == NULL ||
           (memory.head.id != 0 && !log_summary_is_newer(&partition->vote->log, &memory));
}

struct log_summary vote_newest_log(const struct partition *partition) {
    return is_newest_in_memory(partition) ? oplog_summary(&partition->log) : partition->vote->log;
}

void vote_pack_newest_log(struct packer *packer, const struct partition *partition) {
    if (is_newest_in_memory(partition))
        oplog_pack(packer, &partition->log, UINT64_MAX);
    else
        pack_raw(packer, resp_slice_of(&partition->vote->packed));
}

/* ---- reading --------------------------------------------------------------------------------- */

bool vote_load(struct owners *owners, struct vote *vote) {
    if (vote->is_loaded || vote->is_loading)
        return vote->is_loaded;
    struct effect *get = effects_push(owners->core->effects, EFF_STORE_GET);
    get->store_get.token = OWNERS_STORE_TOKEN | vote->partition->number;
    get->store_get.at = (struct row_key){SPACE_META, 0, blob_ref(vote->name)};
    vote->is_loading = true;
    return false;
}

/* Backups of different nodes are of different moments, so a restored replica compares first. */
void vote_on_loaded(struct owners *owners, struct vote *vote, enum rd_err err,
                    const struct blob *row) {
    struct partition *partition = vote->partition;
    struct vote_record record = {0};
    vote->is_loading = false;
    if (err == RD_OK && !vote_record_unpack((struct resp_slice){row->bytes, row->len}, &record))
        err = RD_ECORRUPT;
    if (err == RD_ECORRUPT) {
        effects_log(owners->core->effects, LOG_WARNING,
                    "The stored log of strict database %s is damaged. This node gets it again when "
                    "all other replicas are online",
                    database_name(vote->database).text);
        record = (struct vote_record){0};
        vote->has_lost_rows = true;
    } else if ((err != RD_OK && err != RD_ENOTFOUND) || vote_replace_log(vote, &record) != RD_OK) {
        return;
    }
    vote->is_loaded = true;
    /* The first commit of this process has synced what the last one had left. */
    vote->synced = (struct vote_marks){
        .promised = record.promised, .may_vote = record.may_vote, .log = record.log};
    partition->following.promised = record.promised;
    partition->following.heard_us = owners_now_us(owners);
    vote->roster = record.roster;
    vote->may_elect = record.may_elect;
    vote->has_lost_rows |= is_behind(owners);
    if (vote->has_lost_rows || identity_waits(owners->core->generation))
        vote_give_up(owners, vote);
    else if (record.may_vote)
        vote_set_right(owners, vote, RIGHT_TO_VOTE);
    partition_make_due(owners, partition);
}

/* ---- writing --------------------------------------------------------------------------------- */

/* True if entries with changes have been applied since the rows were last synced. */
static bool has_unsynced_rows(const struct partition *partition, uint64_t *synced) {
    const struct oplog *log = &partition->log;
    const struct vote_marks *marks = &partition->vote->synced;
    *synced = marks->applied_epoch == log->head.epoch ? marks->applied : 0;
    return least(log->applied, log->last_change) > *synced;
}

uint64_t vote_synced_rows(const struct partition *partition) {
    uint64_t synced;
    const uint64_t stored = least(partition->log.stored, vote_accepted(partition));
    return has_unsynced_rows(partition, &synced) ? least(stored, synced) : stored;
}

bool vote_is_synced(const struct owners *owners, const struct partition *partition) {
    const struct vote *vote = partition->vote;
    uint64_t synced;
    return vote->is_loaded && vote_has_promised(partition) && vote_has_roster_synced(vote) &&
           vote->synced.may_vote == vote_is_held(owners, vote) &&
           !log_summary_is_newer(&vote->log, &vote->synced.log) &&
           (!is_newest_in_memory(partition) || vote_accepted(partition) == partition->log.last) &&
           !has_unsynced_rows(partition, &synced);
}

static void make_due(struct votes *votes, struct vote *vote) {
    vote->is_due = true;
    vote->next_due = votes->due;
    votes->due = vote;
}

void vote_save(struct owners *owners, struct partition *partition, bool tidies) {
    struct vote *vote = partition->vote;
    if (vote->is_loaded && !vote->is_due && (tidies || !vote_is_synced(owners, partition)))
        make_due(&owners->votes, vote);
}

void votes_interrupt(struct owners *owners) {
    struct votes *votes = &owners->votes;
    while (votes->sync_us != 0 && votes->writing != NULL) {
        struct vote *vote = votes->writing;
        votes->writing = vote->next_due;
        make_due(votes, vote);
    }
    votes->sync_us = 0;
    votes->poll_us = UINT64_MAX;
}

/* NULL without memory. The log ends the record, and may be large, so it is copied only once. */
static struct blob *make_row(struct vote_record record) {
    const struct resp_slice log = record.packed;
    struct buf head = {0};
    struct packer packer = {.out = &head};
    struct blob *row = NULL;
    record.packed = (struct resp_slice){0};
    vote_record_pack(&packer, &record);
    if (!packer.has_failed && blob_alloc(buf_len(&head) + log.len, &row) == RD_OK) {
        memcpy(row->bytes, buf_data(&head), buf_len(&head));
        if (log.len > 0)
            memcpy(row->bytes + buf_len(&head), log.data, log.len);
    }
    buf_free(&head);
    return row;
}

static enum rd_err flush_one(struct owners *owners, struct vote *vote) {
    const struct partition *partition = vote->partition;
    struct vote_record record = vote_as_stored(owners, partition);
    struct packer log = {.out = &vote->packed_next};
    buf_free(&vote->packed_next);
    if (is_newest_in_memory(partition)) {
        vote_pack_newest_log(&log, partition);
        record.log = vote_newest_log(partition);
        record.packed = resp_slice_of(&vote->packed_next);
    }
    struct blob *row = log.has_failed ? NULL : make_row(record);
    if (row == NULL)
        return RD_ENOMEM;
    struct effect *put = effects_push(owners->core->effects, EFF_STORE_PUT);
    put->store_put.at = (struct row_key){SPACE_META, 0, blob_ref(vote->name)};
    put->store_put.value = row;
    extension_stream(&owners->core->extension, owners_now_us(owners), row->len);
    vote->written = (struct vote_marks){.promised = record.promised,
                                        .may_vote = record.may_vote,
                                        .changes = vote->changes,
                                        .log = record.log,
                                        .applied_epoch = partition->log.head.epoch,
                                        .applied = RD_PLANTED(owners->core, TRIMMED_BEFORE_THE_SYNC)
                                                       ? UINT64_MAX
                                                       : partition->log.applied};
    return RD_OK;
}

size_t votes_flush(struct owners *owners) {
    struct votes *votes = &owners->votes;
    const struct replica *replica = owners->co->replica;
    size_t count = 0;
    /* The stored log only names an applied change, so its row must be in this commit or an earlier
     * one. A pending answer of the replica may mean that a row could not be flushed. */
    if (votes->writing != NULL || replica_dirty(replica) || replica->answer_count > 0)
        return 0;
    while (votes->due != NULL) {
        struct vote *vote = votes->due;
        votes->due = vote->next_due;
        vote->is_due = flush_one(owners, vote) == RD_OK; /* else a tick tries again */
        if (!vote->is_due)
            continue;
        vote->next_due = votes->writing;
        votes->writing = vote;
        count++;
    }
    return count;
}

struct vote *votes_on_commit(struct owners *owners, enum rd_err err) {
    struct votes *votes = &owners->votes;
    struct vote *written = votes->sync_us == 0 ? votes->writing : NULL;
    bool has_lost_a_right = false;
    for (struct vote *vote = written; vote != NULL; vote = vote->next_due) {
        if (err == RD_OK && buf_len(&vote->packed_next) > 0 &&
            !log_summary_is_newer(&vote->log, &vote->written.log)) {
            buf_free(&vote->packed);
            vote->packed = vote->packed_next;
            vote->packed_next = (struct buf){0};
            vote->log = vote->written.log;
        }
        buf_free(&vote->packed_next);
        vote->is_due = err == RD_OK;
        has_lost_a_right |= vote->written.may_vote && !vote_is_held(owners, vote);
    }
    if (written == NULL)
        return NULL;
    if (err != RD_OK) {
        votes->writing = NULL;
        return written;
    }
    votes->ticket = 0;
    votes->sync_us = owners_now_us(owners);
    votes_poll(owners);
    if (has_lost_a_right) /* the loss must be stored no later than a repaired row */
        votes_interrupt(owners);
    return NULL;
}

void votes_poll(struct owners *owners) {
    struct votes *votes = &owners->votes;
    if (votes->sync_us == 0)
        return;
    if (!RD_PLANTED(owners->core, POWER_FAILURE_FORGETS_A_VOTE) &&
        !core_is_synced(owners->core, &votes->ticket)) {
        votes->poll_us = owners_now_us(owners) + POLL_US;
        return;
    }
    for (struct vote *vote = votes->writing; vote != NULL; vote = vote->next_due) {
        vote->synced = vote->written;
        vote->is_due = false;
        partition_make_due(owners, vote->partition);
    }
    votes->writing = NULL;
    votes->sync_us = 0;
    votes->poll_us = UINT64_MAX;
}
