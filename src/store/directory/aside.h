/* Data that must not be used any more, and that nobody wants to lose either. */
#ifndef RD_STORE_DIRECTORY_ASIDE_H
#define RD_STORE_DIRECTORY_ASIDE_H

#include <stdint.h>

#include "base/err.h"
#include "store/common/types.h"

#define ASIDE_NAME_BYTES 40

/* Moves the files of the store in `dir`, which no process may have open, into a new folder there: `name` is "outdated-" and `second`, a Unix time, or the
 * next one that is free. After a crash in the middle the store is there as before or not at all, and the next call moves the rest. Errors: as disk_errno, with a sentence in `reason`. */
enum rd_err store_set_aside(const char *dir, uint64_t second, char name[ASIDE_NAME_BYTES],
                            char reason[STORE_REASON_BYTES]);

#endif
