/* Whether the store can write what is in its folder, asked before it relies on that. */
#ifndef RD_STORE_RECOVERY_WRITABLE_H
#define RD_STORE_RECOVERY_WRITABLE_H

#include "base/err.h"
#include "store/common/types.h"

/* Tries a write to each file of the store in `dir`, which no process may have open, and makes a new
 * one; nothing is left of either. A disk without room for that is no error. Errors: RD_EIO or
 * RD_ENOMEM, with a sentence in `reason` that names the file. */
enum rd_err writable_try(const char *dir, char reason[STORE_REASON_BYTES]);

#endif
