/* Reads a collection that is too large for DUMP, with HSCAN and its kin, LRANGE or XRANGE. All of
 * it is kept in memory.
 * If it changes meanwhile, the result has every element that was there all the
 * time; a list is given up. */
#ifndef RD_TOOLS_TRANSFER_SCAN_KEY_H
#define RD_TOOLS_TRANSFER_SCAN_KEY_H

#include "base/buf.h"
#include "tools/connection.h"

#define SCAN_KEY_REASON_BYTES 512

/* Appends to `payload` what DUMP would have replied; nothing if the key has gone. No other reply
 * may be outstanding. False: that has failed, and `reason` says why; if the key is of another type,
 * `reason` stays as it was. */
bool scan_key(struct connection *connection, struct resp_slice name, struct buf *payload,
              char reason[SCAN_KEY_REASON_BYTES]);

#endif
