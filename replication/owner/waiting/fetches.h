/* Lets followers load rows from disk ahead of a write's entry. In a shared log (sharing.h), the
 * write waits until enough followers have them in memory.
 *
 * Followers accept entries in their order. One that had to read a row from its disk first, or was
 * still pulling another key, would hold up all later commands of the log. So the command waits
 * instead, before it is computed, and can be parked (parking.h).
 *
 * 1. A follower learns of the keys from the COMPARE that the command needs anyway, or is its
 *    sender. It starts to read the rows that it lacks, says so in each tick, and says when they are
 *    there. Then it keeps them for a few ticks. It says nothing of rows that it has.
 * 2. Only a change tells which nodes of a collection's tree are needed. So the owner computes the
 *    batch, sends its changes as a *dry run*, and discards them. A follower joins them with its
 *    copy, discards the result, and answers as in rule 1. Then the batch is computed again.
 * 3. A dry run costs a round trip and doubles the work, and a quick read delays other keys less
 *    than parking does. So there are dry runs only while a write needs a follower that has lately
 *    reported a slow read.
 *
 * None of this is needed for safety: if a message is lost, the entry waits. */
#ifndef RD_REPLICATION_OWNER_WAITING_FETCHES_H
#define RD_REPLICATION_OWNER_WAITING_FETCHES_H

#include "replication/owner/execution/batch_state.h"

/* ---- at the owner ---------------------------------------------------------------------------- */

/* Appends the names of a queued command's keys, for fetches_begin_for_names. */
void fetches_pack_names(struct packer *packer, const struct owner_command *command);

/* Sends the new `entry` of a batch as a dry run, if rule 3 asks for one. True: it has, so the entry
 * is to be freed, and the commands are to be chosen again. */
bool fetches_send_dry_run(const struct command_batch *batch, const struct entry *entry);

/* Takes a ROWS of this epoch. Error: RD_EPROTO. */
enum rd_err fetches_on_rows(struct owners *owners, struct partition *partition, uint16_t member,
                            const struct owner_message *message);

/* The ranks of the followers that are reading a row of the command. */
static inline uint32_t fetches_loading_ranks(const struct owners *owners,
                                             const struct owner_command *command) {
    uint32_t ranks = 0;
    for (uint32_t i = 0; i < command->running.key_count; i++) {
        const struct working_key *key = command->running.keys[i];
        ranks |= key->loading_until_us > owners_now_us(owners) ? key->loading_ranks : 0;
    }
    return ranks;
}

/* The ranks of the followers that have made no progress for a tick, and lack a committed entry. The
 * others are a majority without them. */
uint32_t fetches_stuck_ranks(const struct owners *owners, const struct partition *partition);

/* ---- at a follower --------------------------------------------------------------------------- */

/* Fetches the rows of the keys that are packed in `names`. Error: RD_EPROTO. */
enum rd_err fetches_begin_for_names(struct owners *owners, struct partition *partition,
                                    struct resp_slice names);

/* The same for the commands from `first` on, which this node has just sent. */
void fetches_begin_for_sent(struct owners *owners, struct partition *partition,
                            const struct owner_command *first);

/* Takes a DRY-RUN of `member`. Error: RD_EPROTO. */
enum rd_err fetches_on_dry_run(struct owners *owners, struct partition *partition, uint16_t member,
                               const struct owner_message *message);

/* Tells the owner which rows have been loaded. */
void fetches_advance(struct owners *owners, struct partition *partition);

/* Tells the owner which rows are still loading, and unpins those that were kept long enough. */
void fetches_tick(struct owners *owners, struct partition *partition);

/* Releases all. */
void fetches_free(struct owners *owners, struct partition *partition);

#endif
