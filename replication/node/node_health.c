/* Whether the node can serve each partition, for monitoring.
 *
 * A change of replica counts raises the quorums, so that one dead member can fail some keys at all
 * nodes alike. That is counted, but the node stays ready: a load balancer would have none left.
 * So it does beside a strict database without a majority, for the clients of other databases. */
#include <stdio.h>

#include "base/bounds.h"
#include "replication/node/node_private.h"
#include "replication/requests/write/disk_space.h"

/* Fallback replicas and home replicas that are being rebuilt count in a sloppy quorum. But one
 * complete home replica is always needed: no other knows that a key does not exist. */
static bool has_quorum(const struct coordinator *co, uint16_t partition, bool is_raised) {
    const struct node_conf *conf = &co->core->conf;
    uint16_t members[PREFLIST_MAX_N];
    const size_t homes = placement_near(co->placement, partition, members);
    uint32_t quorum = (uint32_t)most(conf->r, conf->w);
    if (!is_raised) {
        quorum = replica_record_unraised_quorum(&co->birth->certificate.layout.record, quorum,
                                                (uint32_t)homes);
    }
    const size_t needed = least(quorum, homes);
    size_t healthy = 0;
    size_t complete = 0;
    for (size_t i = 0; i < homes; i++) {
        /* A peer's clock that leaps makes this node probe all links, which is no outage. */
        if (coordinator_healthy(co, members[i]) || peers_awaits_proof(co->peers, members[i])) {
            healthy++;
            complete += !member_is_filling(&co->members->items[members[i]]);
        }
    }
    size_t counted = conf->sloppy_quorum ? healthy : complete;
    if (counted < needed) {
        counted += coordinator_fallbacks(co, partition, members, needed - counted);
    }
    return complete > 0 && counted >= needed;
}

/* Nobody has a vote before the cluster is founded: the first write gives one to each replica. */
static void find_strict_failing(const struct node *node, struct database_set *out) {
    const struct database_set *strict = &node->core.strictness.strict;
    *out = (struct database_set){0};
    if (!node_is_open(node) || !placement_is_known(&node->placement)) {
        return;
    }
    for (uint32_t at = database_set_next(strict, 0); at < DATABASE_MOST;
         at = database_set_next(strict, at + 1)) {
        const struct vote_count count = owners_count_votes(node->owners, at, MEMBER_NONE);
        if ((node->birth.state == BIRTH_BORN ? count.votes : count.replicas) < count.needed) {
            (void)database_set_add(out, at);
        }
    }
}

static void check_readiness(const struct node *node, struct readiness *out) {
    const struct core *core = &node->core;
    const uint32_t partitions = core->conf.partitions;
    uint32_t full = 0;
    bool lacks_quorum = false;
    *out = (struct readiness){0};
    if (!node_is_open(node)) {
        out->err = node->birth.gone ? RD_EREMOVED : RD_ECLUSTERDOWN;
        out->partitions_failing = partitions;
        snprintf(out->reason, sizeof out->reason, "%s",
                 node_closed_reason(node, "this node has not reached its seeds yet"));
        return;
    }
    if (node->peers.yields) {
        out->err = RD_ECLUSTERDOWN;
        snprintf(out->reason, sizeof out->reason, "%s", NODE_YIELDS_REASON);
        return;
    }
    for (uint32_t i = 0; i < partitions && placement_is_known(&node->placement); i++) {
        if (!has_quorum(&node->co, (uint16_t)i, true)) {
            out->partitions_failing++;
            lacks_quorum |= !has_quorum(&node->co, (uint16_t)i, false);
        }
        full += disk_space_is_short(&node->co) && !disk_space_has_quorum(&node->co, (uint16_t)i, 0);
    }
    if (lacks_quorum) {
        out->err = RD_ENOQUORUM;
        snprintf(out->reason, sizeof out->reason,
                 "this node reaches too few replicas for R=%u and W=%u in %u of %u partitions",
                 core->conf.r, core->conf.w, out->partitions_failing, partitions);
    } else if (full > 0) {
        out->err = RD_EFULL;
        snprintf(out->reason, sizeof out->reason,
                 "too few replicas have disk space in %u of %u partitions", full, partitions);
    } else if (core->store_err != RD_OK) {
        out->err = core->store_err;
        snprintf(out->reason, sizeof out->reason, "the disk of this node rejects writes (%s)",
                 rd_err_text(core->store_err));
    } else if (member_is_filling(&node->members.items[MEMBER_SELF])) {
        out->err = RD_ELOADING;
        snprintf(out->reason, sizeof out->reason, "%s",
                 node->members.items[MEMBER_SELF].is_behind
                     ? "the disk of this node went back in time, and it is catching up"
                     : "this node is being rebuilt from the other replicas");
    }
}

void node_note_encryption(struct node *node, uint64_t link, const uint8_t *binding) {
    struct link *found = peers_link(&node->peers, link);
    if (found != NULL)
        peers_note_encryption(found, binding);
}

void node_note_congestion(struct node *node, uint64_t link, bool is_congested) {
    const struct link *found = peers_link(&node->peers, link);
    if (found == NULL || found->state != LINK_READY)
        return;
    struct watch *watch = &node->peers.peers[found->member].watch;
    if (is_congested || watch->congested_link == link)
        watch->congested_link = is_congested ? link : 0;
}

void node_health(const struct node *node, struct instant now, struct node_health *out) {
    check_readiness(node, &out->readiness);
    find_strict_failing(node, &out->strict_failing);
    out->are_replicas_changing = replica_record_is_open(&node->birth.certificate.layout.record);
    node_transfer_pace(node, now, &out->pace);
    out->has_pending_marks = marks_are_pending(&node->peers.marks) && node->core.store_err == RD_OK;
    out->refused_clone = clones_seen(&node->peers.clones, now.mono_us);
    out->other_cluster = peers_other_cluster(&node->peers, now.mono_us);
    out->other_cluster_age = out->other_cluster[0] != '\0' ? node->peers.other_cluster_age : "";
    out->closed_reason =
        node_is_open(node) ? "" : node_closed_reason(node, peers_unmet(&node->peers));
    out->is_disk_slow = node->timings.verdicts[TIMED_DISK].is_slow;
    out->has_stepped_down = (node->peers.slow_parts & TIMINGS_STEPPED_DOWN) != 0;
    out->is_network_slow = node->timings.verdicts[TIMED_NETWORK].is_slow;
}
