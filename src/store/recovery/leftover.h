/* Blocks without the catalogue that says what is in them. */
#ifndef RD_STORE_RECOVERY_LEFTOVER_H
#define RD_STORE_RECOVERY_LEFTOVER_H

#include "base/err.h"
#include "store/common/types.h"

/* Asked before the store in `dir` is opened: where the catalogue is missing or empty a new store
 * would begin, and write over the blocks that are there. Those that store_set_aside has left
 * behind, when it was interrupted, are moved after the catalogue. Errors: RD_ECORRUPT, with a
 * sentence in `reason`; as disk_errno. */
enum rd_err leftover_try(const char *dir, char reason[STORE_REASON_BYTES]);

#endif
