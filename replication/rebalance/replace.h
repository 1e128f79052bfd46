/* A node that comes back with an empty dir takes the places of the member that was at its address.
 *
 *     a member M dials member A                     the empty node F, at A's address
 *     meets F, which knows the secret        <----  is born nowhere
 *     A is not up; nobody else is being filled; each of A's partitions keeps W synced homes in reach
 *     a record (A, by F), to everybody       ---->  adopts the certificate with the record: it holds A's places, and is FILLING
 *                                                   exchanges with all homes of its partitions; counts as a fallback at most
 *     counts it for R and W                  <----  its entry says that it is synced
 *
 * F inherits the placement id, so no other place moves. It has a name, and issues dots, of its own.
 *
 * When it is filled. A write that A acknowledged before its disk was lost may rest, beside A, on W-1 of the other N-1 homes. So F compares
 * its trees with at least N-W+1 of these, in passes begun after each knew the record, and takes all that differs. A home that knows
 * the record acknowledges no write whose sender did not know it when it sent it (link->aware), nor one that came before itself did;
 * and a coordinator that knows it counts no acknowledgement of A. So every write that counts A has been acknowledged by the others
 * before they were asked, and passes behind that find it (scenario join_from_stale_source). A home that is itself being filled, or at
 * whose address an empty node waits, has nothing to give and is not waited for. One that is down is, unless N-W+1 others are there.
 */
#ifndef RD_REPLICATION_REBALANCE_REPLACE_H
#define RD_REPLICATION_REBALANCE_REPLACE_H

#include "replication/cluster/bootstrap/birth.h"
#include "replication/owner/owners.h"
#include "replication/rebalance/compared.h"
#include "replication/rebalance/hidden_moves.h"
#include "replication/repair/exchange.h"

#define REPLACE_REASON_BYTES 180
#define REPLACE_LOSS_NAMED 3
#define REPLACE_MOST_NAMES                                                                         \
    (RING_MAX_MEMBERS - 8) /* of members now and before; others may name one at the same time */

struct replace {
    struct core *core; /* all borrowed */
    struct members *members;
    struct peers *peers;
    struct placement *placement;
    struct exchange *exchange;
    struct birth *birth;
    struct owners *owners;
    struct compared compared;
    struct hidden_moves hidden_moves;
    uint64_t stale_passes[RING_MAX_MEMBERS]; /* exchange_passes from before it was found behind */
    uint64_t sync;                           /* the ticket of core_is_synced, once it has enough */
    uint64_t next_us;                        /* when the node looks again whether it is filled */
};

/* Starts. Borrows `exchange` for its life. */
void replace_init(struct replace *replace, const struct cluster *cluster,
                  struct exchange *exchange);

/* On so many of `count` homes an acknowledged write is, at least. With regions this node's W may be
 * that of another region, or have risen ahead of its own region's growth. While the replica
 * counts change, W is above what earlier writes have, so all other homes are needed. */
static inline uint32_t replace_w(const struct replace *replace, size_t count) {
    const struct node_conf *conf = &replace->core->conf;
    const bool is_changing = replica_record_is_open(&replace->birth->certificate.layout.record);
    return (uint32_t)least(least(conf->w, is_changing ? 2 : count),
                           conf->has_regions ? count / 2 + 1 : count);
}

enum replace_for {
    REPLACE_BY_EMPTY,  /* by a node with an empty disk */
    REPLACE_BY_ITSELF, /* the same when it has set aside an old copy of its disk: others that were let in with one do not count, or each of them would be given up for the
                        * sake of the others */
    REPLACE_BY_NOBODY, /* it is to be removed (estate.h) */
    REPLACE_FORCED, /* the same where others may not have all that was acknowledged: several were lost at once */
    REPLACE_LOSING /* and where nobody else has anything of a partition: it begins anew (transfer.c) */
};

/* What would be lost with a member: the partitions of which no other replica is in reach that has
 * been filled. */
struct replace_loss {
    uint32_t partitions;
    uint32_t named[REPLACE_LOSS_NAMED]; /* the first of them */
    uint32_t keys;                      /* about: as many as partitions have on this node */
};

/* True if the places of member `gone` may be taken now; else `reason` says why not. */
bool replace_may(const struct replace *replace, uint16_t gone, enum replace_for by,
                 char reason[REPLACE_REASON_BYTES]);

/* Why `member` may have acknowledged writes that no other has, as words that follow its name; NULL:
 * each one needs another replica. O(partitions). */
const char *replace_why_alone(const struct replace *replace, uint16_t member);

/* Counts it. O(partitions). */
struct replace_loss replace_loss(const struct replace *replace, uint16_t gone);

/* While this node is being filled: sees to it that all homes are asked. To be called about
 * each PEERS_TICK_US, while the cluster is born. True: it has what it needs, on disk. */
bool replace_tick(struct replace *replace);

/* This node was found to be behind (marks.h): only exchanges that begin from now on fill it. */
void replace_compare_anew(struct replace *replace);

#endif
