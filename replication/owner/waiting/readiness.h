/* Decides when a command may run: its rows are in memory, and they lack no acknowledged write.
 *
 * Unlike a Raft leader, an owner can lack such a write: plain SETs bypass the log, and a new owner
 * may have missed entries that have left it. So followers report a hash of their rows
 * (comparison.h). If that equals the owner's, the owner has all that this follower has. A command
 * needs equal hashes from a majority:
 *
 * - once in the epoch, in a whole database, since all its writes go through the log;
 * - after the command has arrived, in a sharded database 0, and for old collections with pages.
 *
 * If the hashes still differ when all entries are stored, and always without an owner, each key
 * gets a *reading*: a quorum read with read repair (op_read.h).
 *
 * In a shared log a write also waits until followers have loaded its rows (fetches.h). */
#ifndef RD_REPLICATION_OWNER_WAITING_READINESS_H
#define RD_REPLICATION_OWNER_WAITING_READINESS_H

#include "replication/owner/execution/batch_state.h"
#include "replication/values/ring/database.h"

/* How often the rows of a paged collection are read again at most, to get a consistent snapshot. */
#define READINESS_MOST_REREADS 3

enum readiness {
    READY,
    WAITS,       /* for something that is under way */
    NEEDS_ENTRY, /* the followers are to be sent one, so that they answer */
    NEEDS_READS, /* readiness_read is to be called */
    FAILS        /* it has been given its error */
};

/* True if all writes of the key go through the owner. */
static inline bool readiness_is_whole(const struct core *core, struct resp_slice key) {
    return database_is_whole(core->conf.partitioner, database_selected(key));
}

/* Notes that a command has been queued in `partition`. */
void readiness_begin(struct owners *owners, const struct partition *partition,
                     struct owner_command *command);

/* Notes that pages have been added to its keys. */
void readiness_note_pages(struct owners *owners, struct owner_command *command);

/* Returns what is to be done for the command, and stores why it waits (wait_reason.h). `term`: NULL
 * if it is to run without an owner. May ask the followers for their hashes. */
enum readiness readiness_assess(struct owners *owners, const struct homes *homes, struct term *term,
                                struct owner_command *command, struct clearance *out);

/* True if a read of a whole database with a majority as its R needs no further hashes. */
bool readiness_trusts_rows(const struct owners *owners, const struct term *term);

/* True if the command itself has to hear more followers than a majority, as for its R or W, and
 * some have yet to answer. */
bool readiness_lacks_minority(const struct owners *owners, const struct term *term,
                              const struct owner_command *command);

/* Begins the readings that it lacks, as many as there is room for. */
void readiness_read(struct owners *owners, const struct homes *homes, const struct term *term,
                    const struct owner_command *command, const struct clearance *clearance);

/* True if a key that a command has found may be used at once. */
bool readiness_allows(const struct owners *owners, const struct working_key *key,
                      const struct clearance *clearance);

/* True if it can be told at once, without acquiring it, that a key of the command's slot is absent
 * at the wall time `now_ms`, and that nobody is using it. */
bool readiness_finds_missing(const struct owners *owners, const struct owner_command *command,
                             const struct clearance *clearance, struct resp_slice name,
                             uint64_t now_ms);

/* How many fallback replicas count for the command's R in the reading of a key. */
uint32_t readiness_count_fallbacks(const struct working_key *key,
                                   const struct clearance *clearance);

/* The ranks of the followers that are much farther away than the nearest one. */
uint32_t readiness_far_ranks(const struct owners *owners, const struct term *term);

/* What is known of a key that is ready, for a write that W replicas are to have. `digest`: of its
 * view. */
struct key_standing readiness_standing(const struct working_key *key,
                                       const struct clearance *clearance, uint64_t digest,
                                       uint8_t w);

/* Has all members asked whether they keep hints in the command's slot (hint_search.h). */
void readiness_search(struct owners *owners, struct owner_command *command);

/* A PART_READ or PART_SEARCH has ended with `reply`, which is NULL without memory. */
void readiness_on_read(struct owners *owners, struct working_key *key, struct client_reply *reply);
void readiness_on_search(struct owners *owners, struct owner_command *command,
                         const struct client_reply *reply);

#endif
