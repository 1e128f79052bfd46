/* Where release 0.1.0 has stored a name that needs an escape (database.h). It begins like a key of
 * another database, but lies in the slot of its hash tag. compat/server/old_keys.h renames it. */
#ifndef RD_COMPAT_RING_OLD_SLOT_H
#define RD_COMPAT_RING_OLD_SLOT_H

#include <stdint.h>

#include "resp/slice.h"

/* True if a row with this slot and key can only be such a one. */
bool slot_is_of_old_key(uint16_t slot, struct resp_slice key);

/* True if it can be one: also where the slot of the hash tag is that of the database. */
bool slot_may_be_of_old_key(uint16_t slot, struct resp_slice key);

#endif
