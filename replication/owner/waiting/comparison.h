/* Checks cheaply, before a command runs, that the owner lacks no write which a follower has.
 *
 * Plain SETs bypass the log, so the owner may have missed one. Instead of reading the key from a
 * quorum, it compares the Merkle hash of the command's slot with the followers'. A follower with
 * the same hash has *confirmed* the command: it had no write that the owner lacks, and followed no
 * later owner. So this also does the job of Raft's ReadIndex.
 *
 * A follower attaches its hash to each command that it sends. If that makes no majority, the owner
 * sends one COMPARE with the slots of all waiting commands. Entries in flight can make hashes
 * differ, so it asks once more when these are stored. Only then does it read the key (readiness.h).
 *
 * Unless the log is shared, each ACK also has a hash of the whole partition. That serves whole and
 * strict databases, and stands in if a COMPARE cannot be sent, or gets no answer within a tick. */
#ifndef RD_REPLICATION_OWNER_WAITING_COMPARISON_H
#define RD_REPLICATION_OWNER_WAITING_COMPARISON_H

#include "replication/owner/common/state.h"

enum comparison {
    COMPARISON_AWAITED,
    COMPARISON_DIFFERS, /* waiting does not help: the keys must be read */
    COMPARISON_FAILS    /* no answer is to be had: the ACKs of an entry must tell */
};

/* What a COMPARE has. The bytes are borrowed. */
struct hash_question {
    uint64_t serial;         /* not 0; the HASH names it */
    struct resp_slice slots; /* two bytes for each, the low one first; the HASH has eight */
    struct resp_slice names; /* of keys that are about to be written (fetches.h) */
};

/* Compares the hashes of the followers' last acknowledgements with this node's. */
void comparison_check_acks(const struct owners *owners, struct term *term);

/* A far follower of a busy log never has the owner's current hash. So this notes that hash, and
 * comparison_on_ack trusts a follower that gets there later. That confirms no single command. */
void comparison_await_acks(const struct owners *owners, struct term *term);

/* Call when the follower's `hash` has been updated. */
void comparison_on_ack(const struct term *term, struct follower *follower);

/* Takes the hash that a command has brought. */
void comparison_begin(const struct term *term, struct owner_command *command);

/* Brings the command's `confirmation` up to date. Returns a bit for each rank whose hash of the
 * slot equals the owner's current one. */
uint32_t comparison_update(const struct owners *owners, const struct term *term,
                           struct owner_command *command);

/* Has the followers asked about a command of the queue, and those behind it, if that is due. */
enum comparison comparison_ask(struct owners *owners, const struct partition *partition,
                               struct owner_command *command);

/* Sends a COMPARE to one follower. */
void comparison_send(struct owners *owners, const struct partition *partition, uint8_t rank,
                     const struct hash_question *question);

/* Takes a HASH of this epoch, from the follower that is enrolled at `rank`. */
void comparison_on_hash(struct owners *owners, struct partition *partition, uint8_t rank,
                        const struct owner_message *message);

/* How many replicas, with the owner, have confirmed the command with the hash that the rows have
 * now. */
uint8_t comparison_count_confirming(const struct owners *owners, const struct term *term,
                                    struct owner_command *command);

#endif
