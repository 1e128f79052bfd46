/* See work_left.h, and owners.h for the terms.
 *
 * What is left is counted generously: too much only ends an extension later, but too little makes
 * a working node look dead. It never lengthens one. */
#include "replication/owner/work_left.h"

#include "replication/owner/common/huge_work.h"
#include "replication/owner/execution/long_command.h"
#include "replication/replica/joins/tree_job.h"

#define WORK_LEFT_PROTOCOL 25 /* the first with that message */
#define NAME_BYTES 16         /* a sender knows of a command's keys only how long their list is */
#define LONG_WORK_FACTOR 3    /* what has computed for a time may need so many times as much */

/* ---- this node's work ------------------------------------------------------------------------ */

struct tally {
    struct deadline_extension left;
    uint64_t now_us;
    uint32_t moves; /* how often a value is moved: it is taken in, and goes to each replica */
};

static uint64_t len_of(const struct blob *blob) {
    return blob != NULL ? blob->len : 0;
}

static void add_stream(struct tally *tally, uint64_t keys, uint64_t bytes) {
    extension_allow(&tally->left, tally->now_us, huge_work_us(keys, bytes));
    for (uint32_t i = 0; i < tally->moves && bytes >= EXTENSION_LEAST_BYTES; i++) {
        extension_stream(&tally->left, tally->now_us, bytes);
    }
}

static void add_command(struct tally *tally, const struct owner_command *command) {
    const struct running *running = &command->running;
    const uint64_t keys =
        running->key_count + (running->job != NULL ? long_command_count_lacking(command) : 0);
    add_stream(tally, most(keys, buf_len(&command->others) / NAME_BYTES),
               len_of(command->payload) + buf_len(&command->result.bytes));
    if (running->is_long || running->attempts > 0 || running->node_attempts > 0) {
        extension_allow(&tally->left, tally->now_us,
                        HUGE_WORK_US + (LONG_WORK_FACTOR * (tally->now_us - running->queued_us)));
    }
}

static void add_entries(struct tally *tally, const struct entry *first) {
    for (const struct entry *entry = first; entry != NULL; entry = entry->next) {
        add_stream(tally, entry->count, entry->bytes);
    }
}

static uint64_t bytes_of(const struct request *request) {
    switch (request->kind) {
    case REQUEST_READ:
        return object_bytes(&request->read.merged);
    case REQUEST_WRITE:
        return most(len_of(request->args.value), len_of(request->write.encoded));
    case REQUEST_PARKED:
    case REQUEST_FORWARD:
        return len_of(request->args.value) + len_of(request->args.rmw);
    case REQUEST_FAR_WRITE:
        return len_of(request->far.row);
    default:
        return 0;
    }
}

static void add_requests(struct tally *tally, const struct coordinator *co) {
    for (const struct request *request = co->deadlines; request != NULL; request = request->next) {
        const uint64_t bytes = bytes_of(request);
        for (uint32_t i = 0; i < tally->moves && bytes >= EXTENSION_LEAST_BYTES; i++) {
            extension_add(&tally->left, tally->now_us, bytes);
        }
    }
}

/* The log that a silent owner has left behind is no work until a takeover begins. */
static void add_partition(struct tally *tally, const struct owners *owners,
                          const struct partition *partition) {
    if (huge_work_has_owner(owners, partition) || partition->term != NULL ||
        partition->candidacy != NULL ||
        partition->log.head.epoch != partition->following.promised) {
        add_entries(tally, partition->log.entries);
    }
    add_entries(tally, partition->following.arrived);
    add_entries(tally, partition->unfenced_entries);
}

/* Returns the time for the job that runs, or for the commit of the last one: that may be one long
 * step, although its entry is small. */
static uint64_t follow_jobs(struct owners *owners) {
    const struct replica *replica = owners->co->replica;
    struct job_progress job;
    if (tree_jobs_progress(replica->jobs, &job)) {
        owners->job_us = LONG_WORK_FACTOR * job.effort_us;
        owners->job_batch = UINT64_MAX;
    } else if (owners->job_batch == UINT64_MAX) {
        owners->job_batch = owners->core->flushed + replica_dirty(replica);
    } else if (owners->core->stored >= owners->job_batch) {
        owners->job_us = 0;
    }
    return owners->job_us;
}

/* When this node's own work should have ended; monotonic, and now at the earliest. */
static uint64_t find_own_end_us(struct owners *owners) {
    const uint64_t now_us = owners_now_us(owners);
    struct tally tally = {.left = {most(now_us, most(owners->input_end_us, owners->disk_end_us))},
                          .now_us = now_us,
                          .moves = owners->core->conf.n + 1};
    for (const struct owner_command *at = owners->commands.oldest; at != NULL; at = at->newer) {
        add_command(&tally, at);
    }
    for (struct partition *at = NULL; (at = partition_next(owners, at)) != NULL;) {
        add_partition(&tally, owners, at);
    }
    for (const struct bulk_lane *at = owners->outbox.lanes.first; at != NULL; at = at->next) {
        extension_allow(&tally.left, now_us, HUGE_WORK_US); /* as of a slow transfer */
        add_stream(&tally, 0, at->bytes);
    }
    add_requests(&tally, owners->co);
    extension_allow(&tally.left, now_us, follow_jobs(owners));
    return tally.left.until_us;
}

void work_left_note_disk(struct owners *owners, uint64_t for_us) {
    owners->disk_end_us = most(owners->disk_end_us, owners_now_us(owners) + for_us);
}

void work_left_end_disk(struct owners *owners) {
    owners->disk_end_us = 0;
}

/* ---- the cluster's --------------------------------------------------------------------------- */

/* Peers count on no more than `end_us`, so later work has to be announced anew. */
static void withdraw_announcements(struct owners *owners, uint64_t end_us) {
    owners->announced_us = least(owners->announced_us, end_us);
    for (struct partition *at = NULL; (at = partition_next(owners, at)) != NULL;) {
        at->huge_until_us = least(at->huge_until_us, end_us);
        at->transfer_until_us = least(at->transfer_until_us, end_us);
    }
}

void work_left_on_message(struct owners *owners, uint16_t member,
                          const struct owner_message *message) {
    const uint64_t now_us = owners_now_us(owners);
    if (member == MEMBER_SELF || member >= owners->co->peers->peer_count) {
        return;
    }
    if (message->work_left.is_answer != 0) {
        extension_shorten(&owners->co->peers->peers[member].watch.own_work,
                          now_us + (least(message->work_left.ms, EXTENSION_MOST_US / 1000) * 1000));
        return;
    }
    const uint64_t end_us = find_own_end_us(owners);
    const struct owner_message answer = {
        .kind = MESSAGE_WORK_LEFT, .work_left = {.is_answer = 1, .ms = (end_us - now_us) / 1000}};
    withdraw_announcements(owners, end_us);
    outbox_send(&owners->outbox, member, &answer);
}

/* Asks the peers whose work may last beyond `soon_us`. Returns when that of all should end. */
static uint64_t ask_peers(struct owners *owners, uint64_t soon_us) {
    const struct peers *peers = owners->co->peers;
    uint64_t end_us = 0;
    for (uint16_t member = MEMBER_SELF + 1; member < peers->peer_count; member++) {
        const uint64_t until_us = peers->peers[member].watch.own_work.until_us;
        if (!peers_reachable(peers, member)) {
            continue;
        }
        end_us = most(end_us, until_us);
        if (until_us > soon_us && peers_protocol(peers, member) >= WORK_LEFT_PROTOCOL) {
            outbox_send(&owners->outbox, member,
                        &(struct owner_message){.kind = MESSAGE_WORK_LEFT});
        }
    }
    return end_us;
}

static uint64_t find_longest_us(const struct owners *owners) {
    const struct peers *peers = owners->co->peers;
    uint64_t until_us = most(owners->core->extension.until_us, owners->core->slow_disks.until_us);
    for (uint16_t member = MEMBER_SELF + 1; member < peers->peer_count; member++) {
        until_us = most(until_us, peers->peers[member].watch.extension.until_us);
    }
    return until_us;
}

void work_left_tick(struct owners *owners) {
    struct core *core = owners->core;
    struct peers *peers = owners->co->peers;
    const uint64_t soon_us = owners_now_us(owners) + peers->failure.patience_us;
    if (find_longest_us(owners) <= soon_us) {
        return;
    }
    const uint64_t end_us = most(ask_peers(owners, soon_us), find_own_end_us(owners));
    for (uint16_t member = MEMBER_SELF + 1; member < peers->peer_count; member++) {
        watch_shorten(&peers->peers[member].watch, end_us);
    }
    extension_shorten(&core->slow_disks, end_us);
    /* A pull renews the time of one request with each piece, which ends with the pull. */
    if (core->extension.until_us > owners_now_us(owners) + core_request_us(core)) {
        extension_shorten(&core->extension, end_us);
        withdraw_announcements(owners, end_us);
    }
}
