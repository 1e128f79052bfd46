/* What an owner remembers of its terms that have ended: how far it had got with each sender.
 *
 * A sender that has missed the ENDED may send a command to that epoch at any later time. The log
 * may have been begun anew by then, and cannot show that the command has not run. With this record
 * the former owner still can, so the command is sent to the next owner and gets no -UNKNOWN.
 *
 * A sender only moves on to later epochs, so its last one is enough. */
#ifndef RD_REPLICATION_OWNER_LOG_ENDED_TERMS_H
#define RD_REPLICATION_OWNER_LOG_ENDED_TERMS_H

#include "replication/owner/common/state.h"

/* Records the partition's term, which is ending. Senders of earlier terms are kept while they are
 * processes of peers. Without memory nothing changes. */
void ended_terms_add(const struct owners *owners, struct partition *partition);

/* True if this node has ended `epoch` as its owner, and has computed no command of `sender` in it
 * with an id above `*last`. False: that is not known. */
bool ended_terms_find(const struct ended_terms *ended, uint64_t epoch, uint64_t sender,
                      uint64_t *last);

#endif
