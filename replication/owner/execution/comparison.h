/* The owner compares the hash of its rows with those of its followers.
 *
 * Each acknowledgement of an entry has a hash, and so has each command that a follower sends. If
 * these are not enough, and no entry is on its way, the owner asks with a COMPARE, which a follower
 * answers at once, and which leaves nothing in any log. If that finds a difference, or no answer in
 * a tick, an empty entry follows.
 *
 * A follower that has the owner's hash has *confirmed* all commands that came before it was asked:
 * it had no write that the owner lacks, and followed no later owner. The hash in a command confirms
 * only that command: others may have come since it was sent. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_COMPARISON_H
#define RD_REPLICATION_OWNER_EXECUTION_COMPARISON_H

#include "replication/owner/common/state.h"

/* Compares the hashes of the followers' last acknowledgements with this node's. */
void comparison_check_acks(const struct owners *owners, struct term *term);

/* The process of the command's sender, if its hash is that of this node's rows; else 0. */
uint64_t comparison_confirming_sender(const struct owners *owners, const struct term *term,
                                      const struct command *command);

/* Has the followers but `sender` asked, unless that was done at `serial` or later. False: an entry
 * is needed. */
bool comparison_ask(struct owners *owners, const struct partition *partition, uint64_t serial,
                    uint64_t sender);

/* Takes a HASH of this epoch. */
void comparison_on_hash(struct owners *owners, struct partition *partition, uint16_t member,
                        const struct owner_message *message);

/* How many replicas, with the owner, have confirmed the command with the hash that the rows have
 * now. */
uint8_t comparison_count_confirming(const struct owners *owners, const struct term *term,
                                    const struct command *command);

#endif
