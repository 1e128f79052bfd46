/* What the node makes of a disk that is full or slow, its own or that of a peer.
 *
 * Full: only the store's reserve is free. The node refuses writes that add data, and takes those
 * that remove some. Home replicas with space coordinate in its place (requests/write/disk_space.h).
 *
 * Slow: a commit takes more than a quarter of request-timeout. Requests that wait for it get more
 * time, so clients slow down instead of failing. A commit that does not end counts as a disk that
 * hangs: after failure-timeout, or after 30 seconds at a node that has no peers to take over.
 *
 * Peers hear of both in a DISK frame, which is repeated for as long as it holds. While keys move it
 * also says how much room is left: the copy of a large key may need more than that and the reserve,
 * and the store would then reject all writes. */
#include "base/bounds.h"
#include "replication/node/node_private.h"
#include "replication/owner/work_left.h"
#include "replication/requests/write/disk_space.h"

#define SLOW_SHARE 4           /* of request-timeout */
#define FULL_US 2000000        /* a peer counts as full for so long after it has said so */
#define REPEAT_US 250000       /* between two such frames */
#define STORE_CALM_US 10000000 /* without a failure: a full disk takes a small write now and then */
#define STORE_FULL_US 3000000  /* see stays_full */
#define CALM_US 10000000       /* without a full disk, before the log says that there is space */
#define MB_SHIFT 20
#define COPY_FACTOR 2 /* a value is in the journal and in the table for a while */
#define SLACK_MB 8    /* of the reserve, which has 16 beyond what the store needs */

/* For how long the commit under way has run, or the sync of votes, if that is slow; else 0. */
static uint64_t slow_us(const struct node *node) {
    const struct core *core = &node->core;
    const uint64_t sync_us = owners_syncing_since_us(node->owners);
    const uint64_t since_us = sync_us != 0             ? sync_us
                              : node->batch.token != 0 ? node->batch.begun_us
                                                       : core->now.mono_us;
    const uint64_t took_us = core->now.mono_us - since_us;
    const uint64_t hangs_us = node->members.count > 1
                                  ? (uint64_t)core->conf.failure_timeout_ms * 1000
                                  : EXTENSION_MOST_US;
    const uint64_t usual_us = (uint64_t)core->conf.request_timeout_ms * 1000 / SLOW_SHARE;
    return took_us > usual_us && took_us <= hangs_us ? took_us : 0;
}

static void tell_peers(struct node *node, uint64_t commit_us) {
    const struct wire_msg msg = {.kind = WIRE_DISK,
                                 .disk = {.full = (uint64_t)(node->core.disk_state == DISK_FULL) +
                                                  node->core.is_reserve_spent,
                                          .commit_ms = commit_us / 1000,
                                          .room_mb = node->room_mb}};
    node->disk_told_us = node->core.now.mono_us;
    for (uint16_t member = MEMBER_SELF + 1; member < node->peers.peer_count; member++) {
        (void)peers_say(&node->peers, member, &msg);
    }
}

static uint64_t measure_room_mb(const struct core *core) {
    uint64_t row_bytes = 0;
    uint64_t available_bytes = UINT64_MAX;
    if (core->least_grace_ms != 0 && core->view.measure_disk != NULL) {
        core->view.measure_disk(core->view.arg, &row_bytes, &available_bytes);
    }
    return available_bytes != UINT64_MAX ? 1 + (available_bytes >> MB_SHIFT) : 0;
}

bool node_has_room(const struct node *node, struct resp_slice key, size_t bytes,
                   bool uses_reserve) {
    const uint16_t partition = node_conf_partition(&node->core.conf, key);
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = placement_near(&node->placement, partition, homes);
    size_t lacking = 0;
    for (size_t i = 0; i < count; i++) {
        const uint64_t room_mb = homes[i] == MEMBER_SELF ? node->room_mb
                                 : homes[i] < node->peers.peer_count
                                     ? node->peers.peers[homes[i]].room_mb
                                     : 0;
        lacking += room_mb != 0 && (COPY_FACTOR * bytes >> MB_SHIFT) >= room_mb + SLACK_MB;
    }
    return (lacking == 0 || 2 * lacking < count) &&
           (uses_reserve || disk_space_has_quorum(&node->co, partition, 0));
}

static void log_space(struct node *node) {
    struct core *core = &node->core;
    if (core->disk_state == DISK_FULL) {
        if (node->disk_full_us == 0) {
            effects_log(core->effects, LOG_WARNING,
                        "The disk is full, except for the reserve. This node refuses writes that "
                        "add data. Delete keys, let them expire, or enlarge the disk. More nodes "
                        "help a whole database only after DYNCLUSTER SPREAD");
        }
        node->disk_full_us = core->now.mono_us;
    } else if (node->disk_full_us != 0 && core->now.mono_us - node->disk_full_us >= CALM_US) {
        effects_log(core->effects, LOG_NOTICE, "The disk has space again");
        node->disk_full_us = 0;
    }
}

bool node_watch_disk(struct node *node) {
    struct core *core = &node->core;
    const bool was_full = core->disk_state == DISK_FULL;
    const bool was_spent = core->is_reserve_spent;
    const uint64_t commit_us = slow_us(node);
    if (core->view.disk_state != NULL) {
        core->disk_state = core->view.disk_state(core->view.arg);
    }
    const bool is_full = core->disk_state == DISK_FULL;
    core->is_reserve_spent = is_full && core->view.is_reserve_spent != NULL &&
                             core->view.is_reserve_spent(core->view.arg);
    if (commit_us > 0) {
        extension_restart(&core->slow_disks, core->now.mono_us);
        work_left_note_disk(node->owners, commit_us);
    }
    const bool is_due = core->now.mono_us - node->disk_told_us >= REPEAT_US;
    if (is_due || is_full != was_full) {
        node->room_mb = measure_room_mb(core);
    }
    if (commit_us > 0 || is_full != was_full || core->is_reserve_spent != was_spent ||
        (is_due && (is_full || node->room_mb != 0))) {
        tell_peers(node, commit_us);
    }
    log_space(node);
    return commit_us > 0;
}

/* A peer whose event loop waits for its commits is silent meanwhile, and the next one is likely to
 * take as long as the last. */
void node_on_disk(struct node *node, uint16_t member, const struct wire_msg *msg) {
    struct core *core = &node->core;
    struct peer *peer = &node->peers.peers[member];
    const uint64_t now_us = core->now.mono_us;
    const uint64_t commit_us = least(msg->disk.commit_ms, core->conf.failure_timeout_ms) * 1000;
    peer->full_until_us = msg->disk.full != 0 ? now_us + FULL_US : 0;
    peer->is_reserve_spent = msg->disk.full > 1;
    peer->room_mb = least(msg->disk.room_mb, UINT64_MAX >> MB_SHIFT);
    node->peers.full_until_us = most(node->peers.full_until_us, peer->full_until_us);
    if (commit_us > 0) {
        if (!placement_is_far(&node->placement, member) || core->strictness.strict.count > 0) {
            extension_allow(&core->slow_disks, now_us, commit_us);
        }
        watch_works(&node->peers.failure, &peer->watch, commit_us);
    }
}

bool node_is_stuck(const struct node *node) {
    return !node->identity.durable && node->core.store_err != RD_OK;
}

/* A full disk that has taken a small commit and failed again is not believed at once any more: the
 * next write would fail too, which another node could have coordinated. */
static bool stays_full(const struct node *node) {
    return node->store_flaps && node->members.count > 1 &&
           node->core.now.mono_us < node->store_failed_us + STORE_FULL_US;
}

void node_note_store(struct node *node, enum rd_err err) {
    struct core *core = &node->core;
    if (err == RD_OK) {
        core->store_err = stays_full(node) ? core->store_err : RD_OK;
        return;
    }
    if (core->store_err == RD_OK) {
        node->next_probe_us = core->now.mono_us;
        node->store_flaps = node->store_said && err == RD_EFULL;
    }
    if (!node->store_said)
        effects_log(core->effects, LOG_WARNING,
                    "Local storage rejects writes (%s). Until it recovers this node coordinates no "
                    "writes; other nodes do",
                    rd_err_text(err));
    node->store_said = true;
    node->store_failed_us = core->now.mono_us;
    core->store_err = err;
    core->spread_counts.needs_walk = true;
}

void node_say_store_is_well(struct node *node) {
    struct core *core = &node->core;
    if (node->store_said && core->store_err == RD_OK &&
        core->now.mono_us >= node->store_failed_us + STORE_CALM_US) {
        effects_log(core->effects, LOG_NOTICE, "Local storage accepts writes again");
        node->store_said = false;
    }
}
