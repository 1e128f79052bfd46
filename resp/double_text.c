/* Digits first, then where the point stands: `digits` times ten to the power of `shift`. */
#include "resp/double_text.h"

#include <assert.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/digits.h"

#define MOST_DIGITS 17 /* that a double needs */

struct decimal {
    char digits[DOUBLE_TEXT_BYTES];
    int count, shift;
};

/* Numbers with a few decimals, as people write them: no printf has to look for the digits. */
static bool find_short(double value, struct decimal *out) {
    static const double tens[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6};
    for (int places = 1; places < (int)(sizeof tens / sizeof tens[0]); places++) {
        double scaled = value * tens[places];
        if (scaled >= 1e15) {
            return false;
        }
        scaled = (double)(int64_t)(scaled + 0.5);
        if (scaled / tens[places] == value) { /* both are exact, so this is the nearest double */
            out->count = snprintf(out->digits, sizeof out->digits, "%" PRId64, (int64_t)scaled);
            out->shift = -places;
            return true;
        }
    }
    return false;
}

/* Finds the fewest digits by trying; below the normal numbers fewer than 15 may do. */
static void find_digits(double value, struct decimal *out) {
    char text[DOUBLE_TEXT_BYTES];
    int count = value < DBL_MIN ? 1 : DBL_DIG;
    for (;; count++) {
        snprintf(text, sizeof text, "%.*e", count - 1, value);
        if (count == MOST_DIGITS || strtod(text, NULL) == value) {
            break;
        }
    }
    out->digits[0] = text[0];
    if (count > 1) {
        memcpy(out->digits + 1, text + 2, (size_t)count - 1);
    }
    int exponent = (int)strtol(strchr(text, 'e') + 1, NULL, 10);
    out->shift = exponent - (count - 1);
    while (count > 1 && out->digits[count - 1] == '0') {
        count--;
        out->shift++;
    }
    out->count = count;
}

/* Writes the digits with zeros and a point where Redis does, else with an exponent. */
static size_t write_digits(const struct decimal *in, char *out, size_t room) {
    int exponent = in->shift + in->count - 1, before = in->shift + in->count;
    bool plain = in->shift < 0 && (in->shift > -7 || abs(exponent) < 4);
    const char *digits = in->digits;
    int len;
    if (in->shift >= 0 && exponent < in->count + 7) {
        len = snprintf(out, room, "%.*s%.*s", in->count, digits, in->shift, "0000000");
    } else if (plain && before > 0) {
        len = snprintf(out, room, "%.*s.%.*s", before, digits, in->count - before, digits + before);
    } else if (plain) {
        len = snprintf(out, room, "0.%.*s%.*s", -before, "0000000", in->count, digits);
    } else if (in->count == 1) {
        len = snprintf(out, room, "%ce%+d", digits[0], exponent);
    } else {
        len = snprintf(out, room, "%c.%.*se%+d", digits[0], in->count - 1, digits + 1, exponent);
    }
    assert(len > 0 && (size_t)len < room);
    return (size_t)len;
}

size_t double_text(double value, char out[DOUBLE_TEXT_BYTES]) {
    struct decimal decimal;
    size_t sign = signbit(value) && !isnan(value);
    double size = fabs(value);
    out[0] = '-';
    if (isnan(value) || isinf(value)) {
        return sign + (size_t)snprintf(out + sign, DOUBLE_TEXT_BYTES - sign, "%s",
                                       isnan(value) ? "nan" : "inf");
    }
    if (size <= 0x1p62 && size == (double)(int64_t)size) {
        uint8_t *end = digits_put((uint8_t *)out + sign, (uint64_t)size);
        *end = '\0';
        return (size_t)(end - (uint8_t *)out);
    }
    if (!find_short(size, &decimal)) {
        find_digits(size, &decimal);
    }
    return sign + write_digits(&decimal, out + sign, DOUBLE_TEXT_BYTES - sign);
}

static int write_json_digits(const struct decimal *in, char *out, size_t room) {
    const int before = in->shift + in->count; /* digits before the point */
    const char *digits = in->digits;
    if (before > 16 || before < -4) {
        return snprintf(out, room, "%c%s%.*se%d", digits[0], in->count > 1 ? "." : "",
                        in->count - 1, digits + 1, before - 1);
    }
    if (in->shift >= 0) {
        return snprintf(out, room, "%.*s%.*s.0", in->count, digits, in->shift, "000000000000000");
    }
    return before > 0
               ? snprintf(out, room, "%.*s.%.*s", before, digits, -in->shift, digits + before)
               : snprintf(out, room, "0.%.*s%.*s", -before, "0000", in->count, digits);
}

size_t double_text_json(double value, char out[DOUBLE_TEXT_BYTES]) {
    struct decimal decimal;
    const size_t sign = signbit(value) != 0;
    assert(isfinite(value));
    out[0] = '-';
    if (!find_short(fabs(value), &decimal)) {
        find_digits(fabs(value), &decimal);
    }
    return sign + (size_t)write_json_digits(&decimal, out + sign, DOUBLE_TEXT_BYTES - sign);
}
