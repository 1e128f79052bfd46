/* What a node believes about itself between two steps: for tests and the simulator. */
#include <assert.h>

#include "replication/node/node_private.h"
#include "replication/node/node_testing.h"
#include "replication/requests/requests.h"

/* Their tables are looked at in one of so many turns only: about four partitions in each. */
static void check_places(const struct node *node) {
    uint32_t share = node->core.conf.partitions / 4;
    if (share > 1 && node->core.turns % share != 0)
        return;
    members_check(&node->members);
    successors_check(&node->birth.certificate.successors);
    layout_check(&node->birth.certificate.layout);
    placement_check(&node->placement);
    transfer_check(&node->transfer);
}

/* A step ends when nothing follows any more from what it has brought about. */
static void check_settled(const struct node *node) {
    assert(!node->stepping && node->core.effects == NULL);
    assert(node->peers.lost_count == 0);
    assert(node->scan_jobs.answer_count == 0);
    assert(node->replica.answer_count == 0 && node->hints.copies.answer_count == 0);
    assert(node->acks.count == 0);
    assert(node->writes.waiting_count < WRITE_QUEUE_MAX);
    assert(node->writes.arrived_count < WRITE_QUEUE_MAX);
}

/* One batch at a time, and nobody hears of this node before its id is on disk. */
static void check_store(const struct node *node) {
    const struct open_batch *batch = &node->batch;
    assert(batch->token == 0 || batch->token == node->next_batch);
    assert(node->core.flushed == node->next_batch && node->core.stored <= node->next_batch);
    assert(!batch->birth || batch->birth_row <= node->birth.row);
    assert(!batch->leaves || node->scrub.mending);
    assert(node->identity.durable || node->peers.links == NULL);
}

void node_check(const struct node *node) {
    assert(node->magic == NODE_MAGIC);
    assert(node_id_compare(&node->members.items[MEMBER_SELF].id, &node->core.self) == 0);
    check_settled(node);
    check_store(node);
    coordinator_check(&node->co);
    owners_check(node->owners);
    requests_check(&node->co);
    assert(node->co.parked == requests_parked(&node->co));
    op_compare_check(&node->compares);
    check_places(node);
    peers_check(&node->peers);
    replica_check(&node->replica);
    hints_check(&node->hints);
    exchange_check(&node->exchange);
    scrub_check(&node->scrub);
    reap_check(&node->reap);
    husks_check(&node->husks);
    leftovers_check(&node->leftovers);
    birth_check(&node->birth);
    assert(node->claim.count <= CLAIM_WAITERS && node->changes.count <= MEMBER_CHANGES_MAX);
}

void node_check_owners(const struct node *node) {
    owners_check(node->owners);
}

uint64_t node_renewed_us(const struct node *node, struct resp_slice key) {
    return owners_renewed_us(node->owners, key);
}

struct voter_view node_view_voter(const struct node *node, uint32_t database) {
    return owners_view_voter(node->owners, database);
}
