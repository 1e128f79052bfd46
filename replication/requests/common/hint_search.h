/* Asks whether a hint may still bring a part of a key with pages (compat/conversion.h).
 *
 * An element in a page and its marker are stored apart, and one of them may be in nothing but a
 * hint. The other one then looks superfluous to all homes. So before a conversion gives up either,
 * all members that may have been fallbacks list their hints in the key's slot, homes too. If there
 * are none, a later reading of the homes finds all that has been acknowledged. */
#ifndef RD_REPLICATION_REQUESTS_COMMON_HINT_SEARCH_H
#define RD_REPLICATION_REQUESTS_COMMON_HINT_SEARCH_H

#include "replication/requests/common/coordinator.h"

enum hints_found {
    HINTS_UNASKED,
    HINTS_AWAITED,
    HINTS_NONE,
    HINTS_MAYBE /* a member has one, or cannot say */
};

/* False if all members are homes of the partition, and always have been. */
bool hint_search_is_needed(const struct coordinator *co, uint16_t partition);

/* Starts a REQUEST_SEARCH that has just been opened. It ends with RD_OK if there is no hint, and
 * may do so at once. */
void hint_search_start(struct coordinator *co, struct request *request);

/* A member has answered. */
void hint_search_answer(struct coordinator *co, struct request *request,
                        struct scan_answer *answer);

/* Ends it: a member has a hint, or is late. */
void hint_search_give_up(struct coordinator *co, struct request *request);

#endif
