/* Times and durations as users read and type them. Times are milliseconds since 1970. */
#ifndef RD_TOOLS_HISTORY_HISTORY_TIME_H
#define RD_TOOLS_HISTORY_HISTORY_TIME_H

#include <stdint.h>

#include "base/err.h"

#define HISTORY_LATEST UINT64_MAX

struct history_time_text {
    char text[32];
};

/* As in 2027-01-04T14:03:06.251Z. */
struct history_time_text history_time_show(uint64_t time_ms);

/* Reads Unix seconds, a form like "10m ago", "latest", or an RFC 3339 time. There the seconds may
 * be left out, and the zone may also be written as " UTC", +01 or +0100. Errors: RD_EINCOMPLETE (it
 * has no zone; `*out` is the time as if it were UTC), RD_EPROTO. */
enum rd_err history_time_parse(const char *text, uint64_t *out);

/* The same for the value of an option. False: stderr has been told what is wrong. */
bool history_time_take_option(const char *option, const char *text, uint64_t *out);

/* Reads a duration above 0, such as 90s, 30m, 24h or 7d, in milliseconds. False: it is none. */
bool history_time_parse_duration(const char *text, uint64_t *out);

/* Prints a line on stdout, behind the present time. */
__attribute__((format(printf, 1, 2))) void history_time_say(const char *format, ...);

#endif
