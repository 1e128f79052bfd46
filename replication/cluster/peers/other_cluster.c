/* Two clusters with one cluster-name that meet. They never merge, and the younger one has mostly
 * been founded by a node that has lost its disk.
 *
 * 1. A node *yields* only to a cluster that it has dialled under the name of one of its seeds.
 *    Whoever dials this node proves nothing, and is only reported.
 * 2. If this node has a secret, the other cluster must prove it too. Else an address that DNS still
 *    lists, and that another installation has got, would end this node's service.
 * 3. Both sides judge by the same facts, so at most one of two clusters yields.
 * 4. A node yields until it stops: the older cluster has its keys also while it is offline. */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "replication/cluster/peers/host.h"
#include "replication/cluster/peers/peers_private.h"

#define OTHER_CLUSTER_US 5000000 /* several of the longest pauses between two dials */
#define SHORT_ID_HEX 8

/* What decides which cluster is older. */
struct age {
    struct node_id cluster;
    uint64_t members; /* 0: not known */
};

static struct age own_age(const struct peers *peers) {
    return (struct age){peers->birth->cluster, peers_holder_count(peers) + 1U};
}

/* A cluster has the id of a founder. Where neither id has a time, the larger cluster counts as the
 * older one: the other is made of its nodes. */
static bool is_older(const struct age *a, const struct age *b) {
    const uint64_t a_ms = node_id_created_ms(&a->cluster);
    const uint64_t b_ms = node_id_created_ms(&b->cluster);
    return a_ms != b_ms ? a_ms < b_ms : b->members > 0 && a->members > b->members;
}

/* Covers the dialler's nonce, and all that the acceptor tells. */
static void prove_age(const char *secret, const struct handshake_facts *dialler,
                      const struct age *age, uint8_t out[HASH_HMAC_BYTES]) {
    struct handshake_facts told = *dialler;
    told.cluster = age->cluster;
    told.process = age->members;
    handshake_prove(secret, false, dialler, &told, out);
}

static void report(struct peers *peers, const struct link *link, const struct age *theirs) {
    const struct age own = own_age(peers);
    const char *verdict = peers->yields            ? NODE_OLDER_CLUSTER
                          : is_older(&own, theirs) ? NODE_YOUNGER_CLUSTER
                                                   : "";
    char hex[NODE_ID_HEX + 1];
    text_hex(theirs->cluster.bytes, NODE_ID_BYTES, hex);
    /* A HELLO tells less than a REFUSE, and must not take its verdict back. */
    if (verdict[0] != '\0' || strncmp(peers->other_cluster, hex, SHORT_ID_HEX) != 0) {
        (void)snprintf(peers->other_cluster, sizeof peers->other_cluster, "%.8s at %.200s", hex,
                       link->host);
        peers->other_cluster_age = verdict;
    }
    peers->other_cluster_until_us = peers->core->now.mono_us + OTHER_CLUSTER_US;
}

const char *peers_other_cluster(const struct peers *peers, uint64_t now_us) {
    return peers->yields || now_us < peers->other_cluster_until_us ? peers->other_cluster : "";
}

/* ---- the acceptor ---------------------------------------------------------------------------- */

/* A cluster dials only its members and seeds. So this node may be a member that has lost its disk,
 * and has founded a second cluster. */
static void note_dial(struct peers *peers, const struct link *link, const struct node_id *cluster) {
    const struct age own = own_age(peers);
    const struct age theirs = {.cluster = *cluster};
    const bool is_new = peers->other_cluster_until_us == 0;
    report(peers, link, &theirs);
    if (is_new && is_older(&own, &theirs))
        effects_log(peers->core->effects, LOG_WARNING,
                    "The younger cluster %.8s at %s has the address of this node among its seeds. "
                    "Keep clients away from it, and see \"A second cluster\" in "
                    "doc/operate/replace-node.md",
                    peers->other_cluster, link->host);
    else if (is_new)
        effects_log(
            peers->core->effects, LOG_WARNING,
            "Cluster %.8s looks for a member at the address of this node, which belongs to "
            "another cluster. If this node has lost its dir, keep clients away from it, and "
            "see \"A second cluster\" in doc/operate/replace-node.md",
            peers->other_cluster);
}

bool peers_refuse_other_cluster(struct peers *peers, struct link *link,
                                const struct wire_hello *hello, const char *reason) {
    struct handshake_facts facts;
    if (peers->birth == NULL || !handshake_facts_of(hello, &facts) || !facts.born ||
        node_id_compare(&facts.cluster, &peers->birth->cluster) == 0 ||
        !resp_slice_equal(hello->cluster_name, resp_slice_text(peers->core->conf.cluster_name)))
        return false;
    if (!peers->yields)
        note_dial(peers, link, &facts.cluster);
    const struct age own = own_age(peers);
    uint8_t proof[HASH_HMAC_BYTES];
    prove_age(peers->secrets.set.own, &facts, &own, proof);
    struct wire_msg msg = {.kind = WIRE_REFUSE,
                           .refuse = {.why = REFUSED,
                                      .proof = {proof, sizeof proof},
                                      .cluster = {own.cluster.bytes, NODE_ID_BYTES},
                                      .members = own.members}};
    peers_refuse_with(peers, link, reason, &msg);
    return true;
}

/* ---- the dialler ----------------------------------------------------------------------------- */

static bool is_proof(const char *secret, const struct link *link, const struct age *age,
                     struct resp_slice proof) {
    uint8_t expected[HASH_HMAC_BYTES];
    prove_age(secret, &link->mine, age, expected);
    return proof.len == HASH_HMAC_BYTES && hash_equal(expected, proof.data, HASH_HMAC_BYTES);
}

static bool is_believed(const struct peers *peers, const struct link *link, const struct age *age,
                        struct resp_slice proof) {
    const struct node_secrets *secrets = &peers->secrets.set;
    return secrets->own[0] == '\0' || is_proof(secrets->own, link, age, proof) ||
           (secrets->other[0] != '\0' && is_proof(secrets->other, link, age, proof));
}

/* NULL: the link was dialled for a member, or for a numeric seed. */
static const struct node_address *seed_name_of(const struct peers *peers, const struct link *link) {
    if (link->seed == NO_SEED)
        return NULL;
    const uint32_t parent = peers->seeds[link->seed].parent;
    const struct node_address *name =
        &peers->seeds[parent != NO_SEED ? parent : link->seed].address;
    return host_is_name(resp_slice_text(name->host)) ? name : NULL;
}

void peers_note_other_cluster(struct peers *peers, const struct link *link,
                              const struct wire_msg *msg) {
    const struct node_address *name = seed_name_of(peers, link);
    struct age theirs = {.members = msg->refuse.members};
    if (name == NULL || peers->birth == NULL || peers->yields ||
        msg->refuse.cluster.len != NODE_ID_BYTES)
        return;
    memcpy(theirs.cluster.bytes, msg->refuse.cluster.data, NODE_ID_BYTES);
    if (node_id_compare(&theirs.cluster, &peers->birth->cluster) == 0 ||
        !is_believed(peers, link, &theirs, msg->refuse.proof))
        return;
    const struct age own = own_age(peers);
    peers->yields = is_older(&theirs, &own);
    report(peers, link, &theirs);
    if (peers->yields)
        effects_log(peers->core->effects, LOG_WARNING,
                    "The seed %s:%u also names the older cluster %.8s at %s. This node belongs to "
                    "a second one, so it is no longer ready, and serves no standalone port. See "
                    "\"A second cluster\" in doc/operate/replace-node.md",
                    name->host, (unsigned)name->port, peers->other_cluster, link->host);
}
