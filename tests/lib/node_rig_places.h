/* Places that move, for a node on the bench: a member whose status changes, and what is then said.
 *
 * Frames of all kinds come between those that such a test is about, so these are looked for.
 */
#ifndef RD_TESTS_NODE_RIG_PLACES_H
#define RD_TESTS_NODE_RIG_PLACES_H

#include "replication/cluster/layout.h"
#include "tests/lib/node_rig.h"

/* Peer `from` says that member `who` (an index as in rig_id) is to have this status. */
void rig_say_status(struct rig *rig, unsigned from, unsigned who, enum layout_status status);

/* Finds the oldest frame of `kind` that waits for the peer and takes it out. The message lives
 * until rig_drop_frames. False: there is none. */
bool rig_find(struct rig *rig, unsigned peer, enum wire_kind kind, struct wire_msg *out);

/* Writes a key of the partition. */
void rig_key_in(const struct rig *rig, uint16_t partition, char key[16]);

/* The peer with this index in the node's member map. */
unsigned rig_peer_of(const struct rig *rig, uint16_t member);

/* Lets `ms` pass; probes are answered, and disks are quick. */
void rig_play(struct rig *rig, uint64_t ms);

/* The peer says of all trees that the node wants to compare that its own are the same. */
void rig_answer_same(struct rig *rig, unsigned peer);

/* The peer says that its layout is the same, if the node has asked. */
void rig_echo_layout(struct rig *rig, unsigned peer);

#endif
