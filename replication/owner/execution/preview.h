/* Followers accept entries in their order. While they joined the delta of a long command, all later
 * commands of the partition would wait for them. So the owner sends such changes ahead, as a
 * preview, and appends the entry when the followers have joined them. The entry then only names
 * the preview, and each follower takes the changes out of that.
 *
 * A preview changes no row and no log. A follower that lacks one takes its entry for lost, and is
 * sent that again with all changes. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_PREVIEW_H
#define RD_REPLICATION_OWNER_EXECUTION_PREVIEW_H

#include "replication/owner/common/state.h"

/* What the owner knows of one. Zeroed: none was sent. */
struct preview {
    uint64_t serial;
    uint64_t sent_us;
    uint32_t places; /* of the followers that it was sent to */
};

/* Sends the changes of `entry`, which is in no log, to the term's followers. */
struct preview preview_send(struct owners *owners, struct partition *partition,
                            const struct entry *entry);

/* True while followers are worth waiting for. */
bool preview_is_awaited(const struct owners *owners, const struct partition *partition,
                        const struct preview *preview);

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
