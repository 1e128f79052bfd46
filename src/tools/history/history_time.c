/* Times and durations; see history_time.h. */
#include "tools/history/history_time.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/show.h"
#include "base/text.h"
#include "store/common/timing.h"

#define MOST_DURATION_DIGITS 8
#define MOST_UNIX_DIGITS 10 /* a time in milliseconds is not taken for one in seconds */
#define LINE_BYTES 1024

struct history_time_text history_time_show(uint64_t time_ms) {
    struct history_time_text out = {""};
    const time_t second = (time_t)(time_ms / 1000);
    struct tm parts;
    const size_t len = gmtime_r(&second, &parts) == NULL
                           ? 0
                           : strftime(out.text, sizeof out.text, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(out.text + len, sizeof out.text - len, ".%03uZ", (unsigned)(time_ms % 1000));
    return out;
}

/* Goes past the next character if it is one of `any`. */
static bool take_char(const char **at, const char *any) {
    const bool is_there = **at != 0 && strchr(any, **at) != NULL;
    *at += is_there;
    return is_there;
}

static bool take_digits(const char **at, int count, int most, int *out) {
    *out = 0;
    for (int i = 0; i < count; i++, (*at)++) {
        if (!isdigit((unsigned char)**at)) {
            return false;
        }
        *out = *out * 10 + (**at - '0');
    }
    return *out <= most;
}

/* Of a second, behind its point; in milliseconds. */
static int take_fraction(const char **at) {
    int ms = 0;
    for (int weight = 100; isdigit((unsigned char)**at); weight /= 10, (*at)++) {
        ms += weight * (**at - '0');
    }
    return ms;
}

static bool take_local_time(const char **at, int64_t *out_ms) {
    struct tm t = {0};
    int ms = 0;
    if (!take_digits(at, 4, 9999, &t.tm_year) || !take_char(at, "-") ||
        !take_digits(at, 2, 12, &t.tm_mon) || !take_char(at, "-") ||
        !take_digits(at, 2, 31, &t.tm_mday) || !take_char(at, "Tt ") ||
        !take_digits(at, 2, 23, &t.tm_hour) || !take_char(at, ":") ||
        !take_digits(at, 2, 59, &t.tm_min)) {
        return false;
    }
    const bool has_seconds = take_char(at, ":");
    if (has_seconds && !take_digits(at, 2, 59, &t.tm_sec)) {
        return false;
    }
    if (has_seconds && take_char(at, ".,")) {
        ms = take_fraction(at);
    }
    t.tm_year -= 1900;
    const int month = --t.tm_mon;
    *out_ms = (int64_t)timegm(&t) * 1000 + ms;
    return t.tm_mon == month; /* timegm makes March of the 30th of February */
}

static bool read_zone(const char *at, int64_t *ahead_ms) {
    int hours = 0;
    int minutes = 0;
    (void)take_char(&at, " ");
    const int64_t sign = *at == '-' ? -1 : 1;
    if (strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0) {
        return true;
    }
    if (!take_char(&at, "+-") || !take_digits(&at, 2, 23, &hours) ||
        ((take_char(&at, ":") || *at != 0) && !take_digits(&at, 2, 59, &minutes))) {
        return false;
    }
    *ahead_ms = sign * (hours * 60 + minutes) * 60000;
    return *at == 0;
}

static bool read_unix_time(const char *text, uint64_t *out) {
    const size_t digits = strspn(text, "0123456789");
    const char *rest = text + digits;
    const int ms = take_char(&rest, ".") ? take_fraction(&rest) : 0;
    uint64_t seconds = 0;
    if (*rest != 0 || digits > MOST_UNIX_DIGITS || text_u64(text, digits, &seconds) != RD_OK) {
        return false;
    }
    *out = seconds * 1000 + (uint64_t)ms;
    return true;
}

static bool read_time_ago(const char *text, uint64_t *out) {
    char duration[MOST_DURATION_DIGITS + 2];
    const size_t len = strcspn(text, " ");
    const uint64_t now_ms = timing_wall_ms();
    uint64_t ago_ms = 0;
    if (len >= sizeof duration || strcmp(text + len, " ago") != 0) {
        return false;
    }
    memcpy(duration, text, len);
    duration[len] = 0;
    if (!history_time_parse_duration(duration, &ago_ms) || ago_ms > now_ms) {
        return false;
    }
    *out = now_ms - ago_ms;
    return true;
}

enum rd_err history_time_parse(const char *text, uint64_t *out) {
    int64_t local_ms = 0;
    int64_t ahead_ms = 0;
    if (strcmp(text, "latest") == 0) {
        *out = HISTORY_LATEST;
        return RD_OK;
    }
    if (read_unix_time(text, out) || read_time_ago(text, out)) {
        return RD_OK;
    }
    if (!take_local_time(&text, &local_ms) || (*text != 0 && !read_zone(text, &ahead_ms)) ||
        local_ms < ahead_ms) {
        return RD_EPROTO;
    }
    *out = (uint64_t)(local_ms - ahead_ms);
    return *text == 0 ? RD_EINCOMPLETE : RD_OK;
}

bool history_time_take_option(const char *option, const char *text, uint64_t *out) {
    const enum rd_err err = history_time_parse(text, out);
    if (err == RD_EINCOMPLETE) {
        fprintf(stderr,
                "redynamo-tools: the time of %s needs its zone: %sZ for UTC, or such as %s+01:00\n",
                option, text, text);
    } else if (err != RD_OK) {
        fprintf(stderr,
                "redynamo-tools: %s takes a time such as 2027-01-04T14:03:06Z, 1799071386 (Unix "
                "seconds), '10m ago', or latest\n",
                option);
    }
    return err == RD_OK;
}

bool history_time_parse_duration(const char *text, uint64_t *out) {
    static const char units[] = "smhd";
    static const uint64_t seconds[] = {1, 60, 3600, 86400};
    const size_t digits = strspn(text, "0123456789");
    const char *unit = strlen(text) == digits + 1 ? strchr(units, text[digits]) : NULL;
    uint64_t count = 0;
    if (unit == NULL || digits > MOST_DURATION_DIGITS || text_u64(text, digits, &count) != RD_OK ||
        count == 0) {
        return false;
    }
    *out = count * seconds[unit - units] * 1000;
    return true;
}

void history_time_say(const char *format, ...) {
    char text[LINE_BYTES];
    char shown[LINE_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    show_plainly(shown, sizeof shown, text, strlen(text));
    printf("%s %s\n", history_time_show(timing_wall_ms()).text, shown);
}
