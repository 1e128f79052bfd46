/* Disks that are full or slow. See node_disk.h. */
#include "replication/node_disk.h"

#include "base/bounds.h"
#include "replication/node_private.h"

#define SLOW_SHARE 4     /* of request-timeout */
#define FULL_US 2000000  /* a peer counts as full for so long after it has said so */
#define REPEAT_US 250000 /* between two such frames */
#define CALM_US 10000000 /* without a full disk, before the log says that there is space */

/* For how long the commit under way has run, or the sync of votes, if that is slow; else 0. */
static uint64_t slow_us(const struct node *node) {
    const struct core *core = &node->core;
    const uint64_t sync_us = owners_syncing_since_us(node->owners);
    const uint64_t since_us = sync_us != 0             ? sync_us
                              : node->batch.token != 0 ? node->batch.begun_us
                                                       : core->now.mono_us;
    const uint64_t took_us = core->now.mono_us - since_us;
    const uint64_t hangs_us =
        node->members.count > 1 ? (uint64_t)core->conf.failure_timeout_ms * 1000 : CARGO_MOST_US;
    const uint64_t usual_us = (uint64_t)core->conf.request_timeout_ms * 1000 / SLOW_SHARE;
    return took_us > usual_us && took_us <= hangs_us ? took_us : 0;
}

static void tell_peers(struct node *node, uint64_t commit_us) {
    const struct wire_msg msg = {
        .kind = WIRE_DISK,
        .disk = {.full = node->core.disk_state == DISK_FULL, .commit_ms = commit_us / 1000}};
    node->disk_told_us = node->core.now.mono_us;
    for (uint16_t member = MEMBER_SELF + 1; member < node->peers.peer_count; member++) {
        (void)peers_say(&node->peers, member, &msg);
    }
}

static void log_space(struct node *node) {
    struct core *core = &node->core;
    if (core->disk_state == DISK_FULL) {
        if (node->disk_full_us == 0) {
            effects_log(core->effects, LOG_WARNING,
                        "The disk is full, except for the reserve. This node refuses writes that "
                        "add data. Delete keys, let them expire, or enlarge the disk");
        }
        node->disk_full_us = core->now.mono_us;
    } else if (node->disk_full_us != 0 && core->now.mono_us - node->disk_full_us >= CALM_US) {
        effects_log(core->effects, LOG_NOTICE, "The disk has space again");
        node->disk_full_us = 0;
    }
}

void node_watch_disk(struct node *node) {
    struct core *core = &node->core;
    const bool was_full = core->disk_state == DISK_FULL;
    const uint64_t commit_us = slow_us(node);
    if (core->view.disk_state != NULL) {
        core->disk_state = core->view.disk_state(core->view.arg);
    }
    const bool is_full = core->disk_state == DISK_FULL;
    if (commit_us > 0) {
        cargo_moves(&core->slow_disks, core->now.mono_us);
    }
    if (commit_us > 0 || is_full != was_full ||
        (is_full && core->now.mono_us - node->disk_told_us >= REPEAT_US)) {
        tell_peers(node, commit_us);
    }
    log_space(node);
}

/* A peer whose event loop waits for its commits is silent meanwhile, and the next one is likely to
 * take as long as the last. */
void node_on_disk(struct node *node, uint16_t member, const struct wire_msg *msg) {
    struct core *core = &node->core;
    struct peer *peer = &node->peers.peers[member];
    const uint64_t now_us = core->now.mono_us;
    const uint64_t commit_us = least(msg->disk.commit_ms, core->conf.failure_timeout_ms) * 1000;
    peer->full_until_us = msg->disk.full != 0 ? now_us + FULL_US : 0;
    node->peers.full_until_us = most(node->peers.full_until_us, peer->full_until_us);
    if (commit_us > 0) {
        cargo_lasts(&core->slow_disks, now_us, commit_us);
        cargo_lasts(&peer->watch.cargo, now_us, commit_us);
    }
}
