/* Read rounds: a node without read leases confirms many reads of a whole database with one round
 * trip, and then answers them from its own rows. This is Raft's ReadIndex. It is also a read lease
 * (read_lease.h) that lasts no time: it binds nobody, and depends on no clock.
 *
 * Rounds have rising numbers. A read notes the number of the next round when it arrives. At the end
 * of the turn the node sends one CONFIRM for all such reads, and a peer answers CONFIRMED.
 *
 * 1. A round *covers* only reads that had arrived when it began. Several may be under way.
 * 2. The owner asks followers, which confirm while they have promised no later epoch. With a
 *    majority, no other owner had answered a write when the round began.
 * 3. With up to three home replicas a follower asks the owner. That confirms if their rows are
 *    equal but for the log, and names its last committed entry, which the follower must have.
 * 4. Rules 7, 10 and 12 of read_lease.h hold as well: the key has no open write and is not about to
 *    expire, and no row has been altered since. The time of rule 10 is the owner's, in the round.
 * 5. A read that is not covered goes to the owner as a command. It has then waited in vain, so the
 *    next few reads go there at once.
 *
 * If one follower makes a majority, the owner asks only the quickest, and the others when that is
 * late. Timers only end rounds; they confirm none. */
#ifndef RD_REPLICATION_OWNER_LEASES_READ_ROUND_H
#define RD_REPLICATION_OWNER_LEASES_READ_ROUND_H

#include "replication/owner/common/state.h"

/* True if a read that has noted `round` is to wait, until `ended_count` of owners->rounds has
 * risen, and then ask again. The turn must end afterwards. False: that round has ended, or none is
 * to be had. May be called between steps, like the next one. */
bool read_round_await(struct owners *owners, struct resp_slice key, uint32_t r, uint64_t round);

/* True if a read that has noted `round` may see this node's rows at its time `now_ms`, as under a
 * lease. The caller checks the key (rule 4). */
bool read_round_covers(const struct owners *owners, const struct partition *partition,
                       uint64_t round, uint64_t now_ms);

/* Rule 5: a read that has noted `round` needs another round trip after all; 0: it has not
 * waited. Of a pipeline only the first such read counts. */
void read_round_note_miss(struct partition *partition, uint64_t round);

/* Takes a CONFIRM or a CONFIRMED. Error: RD_EPROTO. */
enum rd_err read_round_on_message(struct owners *owners, struct partition *partition,
                                  uint16_t member, const struct owner_message *message);

/* Begins the rounds that reads wait for, and deals with late ones. To be called before the outbox
 * is flushed, and so at `due_us` of owners->rounds. */
void read_rounds_advance(struct owners *owners);

#endif
