/* How a restore or an undo gives way to the application.
 *
 * Ten times a second it asks the members how many commands they have processed, and subtracts its
 * own. The more are left, the smaller are its batches, and the longer it rests after each:
 *
 *     commands a second    rest, in lengths of the batch    commands in a batch
 *     up to 100            0                                256
 *     600                  1                                102
 *     from 1,100 on        2                                64
 *
 * It begins as if the application were busy. At full speed it would hold a client that waits for
 * each reply to so few commands that it looked idle.
 *
 * A member that does not answer is taken for idle. Without the right to DYNCLUSTER NODES only the
 * node that was named is asked. */
#ifndef RD_TOOLS_RESTORE_PACE_H
#define RD_TOOLS_RESTORE_PACE_H

#include "tools/backup/cluster_members.h"
#include "tools/transfer/sender.h"

#define PACE_LOOK_US 100000
#define PACE_FIRST_LOOKS 4 /* with the last of these it knows the rates of all members */

/* What a node has told of its commands. */
struct pace_count {
    int64_t commands; /* of other clients, up to a constant */
    uint64_t at_us;   /* 0: nothing is known */
};

struct pace_member;

/* Begins zeroed. All is private. */
struct pace {
    const struct connection_options *to;
    uint64_t looks, looked_us;
    uint64_t rate; /* commands a second */
    struct pace_count named;
    uint64_t reconnects; /* of the sender, at that count */
    struct cluster_members members;
    struct pace_member *others; /* owned; one for each member, of which the first is not used */
};

/* Makes `sender` give way from now on. It borrows `pace`, which borrows `to`. */
void pace_begin(struct pace *pace, struct sender *sender, const struct connection_options *to);

/* After a batch that took `work_us`, while no reply is outstanding: sets the size of the sender's
 * batches, and returns for how many microseconds it is to rest. */
uint64_t pace_after_batch(struct pace *pace, struct sender *sender, uint64_t now_us,
                          uint64_t work_us);

/* Closes its connections, and frees its memory. */
void pace_free(struct pace *pace);

#endif
