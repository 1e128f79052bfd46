/* What a removed member leaves (DYNCLUSTER REMOVE): its places, which nobody holds until each has gone to another member.
 *
 * A record of successors.h says that the member is gone and that its estate came for its places. The estate has an id made of the member's, and no node ever answers by it. So
 * all that is true of a node that came with an empty disk and is never filled is true of it: it counts neither for R nor for W, whoever does not know that is told before its writes
 * count, and the one that is gone serves nothing, whenever it comes back.
 *
 * Of each partition of an estate the home with the lowest place that is none is the heir. It gives the place as it gives its own (transfer.h), or ends it where there are fewer members than N now; but first it
 * must have all that the place stood for. A write that counted the removed member rests on W - 1 other homes at least. So the heir compares with N - W others, each time in an exchange that
 * began after the other one knew the record: then one of them, or the heir itself, had the write (the same argument as in replace.h). Whatever is acknowledged later counts on others.
 *
 * An estate of which nothing is left is a member no more. But if all replicas of some partitions were
 * lost with the member (REMOVE ... LOSING), its disk may turn up and be adopted (adoption.h). Then the
 * estate is marked as leaving, and stays until an operator says that the disk is not waited for: as
 * reaping waits for all members, nothing that was deleted since is forgotten.
 */
#ifndef RD_REPLICATION_REBALANCE_ESTATE_H
#define RD_REPLICATION_REBALANCE_ESTATE_H

#include "replication/rebalance/replace.h"

struct estates {
    struct replace *replace; /* borrowed, with all that it knows */
    uint64_t epoch;          /* the birth's, of which `passes` are */
    uint64_t passes
        [RING_MAX_MEMBERS]; /* by member: when so many exchanges with it are done, this node has all that it had; 0: not known yet */
    uint64_t mirrored_passes[RING_MAX_MEMBERS]; /* likewise, since estates_note_mirrored */
};

/* The id of what `gone` leaves. */
struct node_id estate_of(const struct node_id *gone);

/* True if `member` is an estate. */
bool estate_is(const struct members *members, uint16_t member);

/* The member whose estate `member` is, or MEMBER_NONE. */
uint16_t estate_left_by(const struct members *members, uint16_t member);

/* The heir of estates among these homes of one partition, in the order of their places; MEMBER_NONE: there are no others. */
uint16_t estate_heir(const struct members *members, const uint16_t *homes, size_t count);

/* True if this node has all that an estate among the homes of `partition` stood for. Else sees to it that it gets that. */
bool estates_covered(struct estates *estates, uint16_t partition);

/* For a leaving node whose place is to end: true if all other homes are online, and have been given
 * what this node has. Else sees to that. A write may rest on this node and its taker alone. */
bool estates_all_covered(struct estates *estates, uint16_t partition);

/* For a home whose region is to get one more: true if it has all that the others there have. Else
 * sees to that. Since a place has ended, a write may rest on one of them alone. */
bool estates_near_covered(struct estates *estates, uint16_t partition);

/* For all of these only exchanges count that begin from now on. */
void estates_compare_anew(struct estates *estates);

/* The writes of one more partition go to several members from now on (MIRROR_TO_ALL), and what came
 * before is on this node's disk. */
void estates_note_mirrored(struct estates *estates);

/* True if these members have been given what came before. Else sees to that. */
bool estates_mirrors_covered(struct estates *estates, uint16_t partition, const uint16_t *members,
                             size_t count);

/* Estates of which nothing is left are members no more: to be called now and then. */
void estates_close(struct estates *estates);

#endif
