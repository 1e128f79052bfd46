/* Who this node is, and how old its disk is: the row STORE_META "identity".
 *
 * A disk ages while its node runs: by one each half of tombstone-grace. The age is a part of the node's generation (member.h), so the other members
 * remember it. A node that comes back younger than they know it by two has an old copy of its disk, from before deletions that
 * may be forgotten by now. (By one it may be: a power failure can take back the last commits. That is never two, since
 * the disk does not age again before the last time is long on it, nor while it takes no writes.) No clocks of different machines are compared.
 *
 * A disk that redynamo-tools has restored from a backup is recognized at any age. The highest byte
 * of a generation is twice the number of the last restore, less one while the node *waits*: it does
 * not know yet that all members were restored. The tool numbers a restore above all that the backup
 * knew of. Nodes that wait take on the highest number among them, and stop waiting when all members
 * have it, or one has stopped (node_restored.c). Until then they link with no node that has newer
 * data, and no such node links with them.
 *
 * Two restores from the same backups get the same number, so the numbers of nodes that have stopped
 * waiting are not compared. Members that the backups did not know are refused (node_places.c).
 */
#ifndef RD_REPLICATION_CLUSTER_IDENTITY_H
#define RD_REPLICATION_CLUSTER_IDENTITY_H

#include "replication/cluster/member.h"
#include "replication/core/core.h"

#define IDENTITY_RESTORE_SHIFT 56

struct identity {
    uint64_t aged_ms;                     /* wall-clock time at which the disk has aged last */
    uint64_t tick_us;                     /* when this process has aged it last, or began */
    uint8_t birth_key[CONTEXT_KEY_BYTES]; /* the seal key it brings to a cluster it founds */
    uint64_t reserved;                    /* the row has no lower generation than this */
    uint64_t flushed, synced;             /* the generation last flushed, and last synced */
    bool dirty, durable;
    bool stored; /* the row as it was written last */
};

/* Takes the identity from its row, or makes a new one (NULL), and begins a fresh incarnation. Errors: RD_ECORRUPT, RD_ECONF (randomness that repeats
 * itself), with one sentence in `reason`. */
enum rd_err identity_init(struct identity *identity, struct core *core, const struct blob *row,
                          char reason[256]);

/* Emits the row as part of a batch. False: no memory. */
bool identity_flush(struct identity *identity, struct core *core);

/* True if that row has a new generation, so that its batch has to be synced in every mode. The
 * first one of a process has, which also syncs what the last process has left. */
static inline bool identity_needs_sync(const struct identity *identity) {
    return identity->flushed != identity->synced;
}

/* That batch has ended. If it has failed, the row is dirty again. */
void identity_stored(struct identity *identity, bool committed, bool synced);

/* True if the disk has that generation or a higher one. Else sees to it. */
bool identity_reserve(struct identity *identity, uint64_t generation);

/* Lets the disk age when it is time, and remembers what others made of the node's generation in `self`. To be called about each PEERS_TICK_US. */
void identity_tick(struct identity *identity, struct core *core, struct member *self);

/* True if a disk of this generation lacks what the one of generation `known` had: more than a power failure can take. */
bool identity_is_outdated(uint64_t generation, uint64_t known);

/* True if the node of this generation was restored, and waits for the other members. */
static inline bool identity_waits(uint64_t generation) {
    return (generation >> IDENTITY_RESTORE_SHIFT & 1) != 0;
}

/* The number of the last restore of a node of this generation; 0: it was never restored. */
unsigned identity_restore(uint64_t generation);

/* The highest generation among the members, which is one of the last restore. */
uint64_t identity_highest(const struct members *members);

/* `generation` as it is after the restore that `other` is of, while the node `waits` or after. */
uint64_t identity_join_restore(uint64_t generation, uint64_t other, bool waits);

/* True if `member`, which has come with this generation, waits in a restore that the node that
 * knows `members` had no part in. */
bool identity_waits_apart(uint64_t generation, const struct members *members, uint16_t member);

/* True if a node of generation `own` waits, and the one of `other` had no part in its restore. */
bool identity_is_survivor(uint64_t other, uint64_t own);

/* The incarnation that an identity row names; 0 if the row is damaged. */
uint64_t identity_row_incarnation(const struct blob *row);

/* True if `row` is the identity row of a restored disk whose node waits. */
bool identity_row_waits(struct resp_slice row);

/* Makes `*out` the identity row of a restored disk, whose backup had `row` and knew `members`.
 * `forced`: its node does not wait, and counts as a plain copy. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err identity_restored(struct resp_slice row, const struct members *members, bool forced,
                              struct blob **out);

#endif
