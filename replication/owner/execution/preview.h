/* Sends the large changes of a long command to the followers ahead of their log entry.
 *
 * Followers accept entries in order. While they merged (*joined*) a delta of a million elements,
 * all later commands of the log would wait. So the owner sends each such change as a *preview*,
 * which followers merge in the background, and appends the entry afterwards. The entry only names
 * the previews.
 *
 * A preview travels in parts, of which only a few are unacknowledged at a time. So the event loop
 * never copies much at once, and other frames pass between the parts.
 *
 * A preview changes no row and no log. A follower that lacks one rejects the entry, and is sent it
 * again with all changes. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_PREVIEW_H
#define RD_REPLICATION_OWNER_EXECUTION_PREVIEW_H

#include "replication/owner/common/state.h"

/* The previews of one command, at the owner. Zeroed: there are none. */
struct previews {
    uint64_t first, last; /* serials */
    uint64_t begun_us;
    uint32_t ranks; /* of the followers that get them */
};

/* Queues the delta of the key `name` for the term's followers, as one more of `*previews`, and
 * takes references to both. Returns its serial; 0 without memory. */
uint64_t previews_add(struct owners *owners, struct partition *partition, struct previews *previews,
                      struct blob *name, struct blob *delta);

/* Sends the parts that there is room for. */
void previews_send(struct owners *owners, struct partition *partition);

/* True while followers are worth waiting for. */
bool previews_are_awaited(const struct owners *owners, const struct partition *partition,
                          const struct previews *previews);

/* Takes them out of the term's queue; all if `previews` is NULL. */
void previews_withdraw(struct term *term, const struct previews *previews);

/* Takes a PREVIEW or a PREVIEWED. Error: RD_EPROTO. */
enum rd_err preview_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                               const struct owner_message *message);

/* Gives an entry that has arrived the changes of the previews that it names. False: one is missing,
 * and the entry is to be freed. */
bool previews_complete(struct partition *partition, struct entry *entry);

/* At a follower: goes on with the joins, tells the owner of those that have ended, and frees
 * the previews that are not needed any more. */
void previews_advance(struct owners *owners, struct partition *partition);

#endif
