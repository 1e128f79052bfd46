/* See reason.h. */
#include "tools/setup/reason.h"

#include <stdarg.h>
#include <stdio.h>

enum rd_err reason_say(enum rd_err err, char reason[REASON_BYTES], const char *format, ...) {
    va_list args;
    va_start(args, format);
    (void)vsnprintf(reason, REASON_BYTES, format, args);
    va_end(args);
    return err;
}
