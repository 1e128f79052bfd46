/* Tells peers of huge work beforehand, so that they do not take it for a failure.
 *
 * To pack, apply or store a million keys is one step of seconds, in which a node answers nothing.
 * Work is *huge* if it would take HUGE_WORK_US on a slow machine. A peer that is told of it extends
 * its deadlines, and keeps its links to the silent nodes beyond failure-timeout, for the announced
 * time and at most EXTENSION_MOST_US, or until the work has ended (work_left.h).
 *
 * Work that takes longer is announced again. A node does so for itself while it has the work, but
 * for the home replicas only while bytes move. So one that hangs is still noticed. */
#ifndef RD_REPLICATION_OWNER_COMMON_HUGE_WORK_H
#define RD_REPLICATION_OWNER_COMMON_HUGE_WORK_H

#include "replication/owner/common/state.h"

#define HUGE_WORK_US 2000000 /* 10,000 keys, or 20 MB */

/* What reading a key or page from the disk and writing it take on a slow machine. */
#define HUGE_WORK_KEY_US 200

/* Who is going to be busy. The values are part of the wire format. */
enum huge_scope {
    HUGE_INPUT,   /* the speaker, with what a client is sending; the partition is not known */
    HUGE_COMMAND, /* the speaker, with a command of the partition */
    HUGE_TRANSFER /* the speaker and the home replicas, with what it is sending */
};

/* The time for so many keys and bytes. */
static inline uint64_t huge_work_us(uint64_t keys, uint64_t bytes) {
    return (keys * HUGE_WORK_KEY_US) + (bytes * 1000000 / EXTENSION_BYTES_PER_S);
}

/* The time for the largest entry of a log. O(entries). */
uint64_t huge_work_of_log_us(const struct oplog *log);

/* Announces work of a partition, unless peers know about as much. True: they knew much less,
 * so the caller is to wait until the frames have left. */
bool huge_work_announce(struct owners *owners, struct partition *partition, enum huge_scope scope,
                        uint64_t work_us);

/* True if the partition's log has an owner at work, as far as this node can tell. */
bool huge_work_has_owner(const struct owners *owners, const struct partition *partition);

/* Announces HUGE_COMMAND if the log has a huge entry and a living owner. To apply that entry, to
 * store it and to free it are long steps each. */
void huge_work_renew(struct owners *owners, struct partition *partition);

/* Announces HUGE_INPUT. */
void huge_work_announce_input(struct owners *owners, uint64_t work_us);

/* Pieces have moved on the link of one of the partition's lanes. Announces the transfer if it is
 * huge, or slow. */
void huge_work_on_moves(struct owners *owners, struct partition *partition,
                        const struct bulk_lane *lane);

/* Takes a MESSAGE_HUGE. */
void huge_work_on_message(struct owners *owners, uint16_t member,
                          const struct owner_message *message);

#endif
