/* Why `setup` has failed: sentences, which may name several paths. */
#ifndef RD_TOOLS_SETUP_REASON_H
#define RD_TOOLS_SETUP_REASON_H

#include "base/err.h"

#define REASON_BYTES 1024

/* Writes to `reason` as printf does, and returns `err`. */
__attribute__((format(printf, 3, 4))) enum rd_err
reason_say(enum rd_err err, char reason[REASON_BYTES], const char *format, ...);

#endif
