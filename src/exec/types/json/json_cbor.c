/* Translates CBOR by recursive descent, which JSON_MOST_DEPTH bounds. See json_cbor.h.
 *
 * A library would save only take_head: libcbor has no typed arrays, and no shortest digits. */
#include "exec/types/json/json_cbor.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/digits.h"
#include "exec/types/json/json_text.h"
#include "replication/version/codec.h"

enum major { UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP, TAG, SIMPLE };

/* The low five bits of a head. From ONE_BYTE on, the number follows in 1, 2, 4 or 8 bytes. */
enum { IS_FALSE = 20, IS_TRUE, IS_NULL, ONE_BYTE = 24, TWO_BYTES, FOUR_BYTES, EIGHT_BYTES };

struct head {
    enum major major;
    unsigned minor;
    uint64_t number;
};

/* How a number is stored. */
struct format {
    uint64_t tag; /* of an array of them */
    unsigned bytes;
    enum { NUMBER_UNSIGNED, NUMBER_SIGNED, NUMBER_FLOAT } kind;
    int fraction_bits; /* of a float */
    int sure_digits;   /* any normal number of so many decimal digits survives in such a float */
};

/* The floats come first, by the size that a head gives. The last of them is bfloat16. */
static const struct format formats[] = {
    {84, 2, NUMBER_FLOAT, 10, 3},   {85, 4, NUMBER_FLOAT, 23, 6},   {86, 8, NUMBER_FLOAT, 52, 15},
    {65536, 2, NUMBER_FLOAT, 7, 2}, {64, 1, NUMBER_UNSIGNED, 0, 0}, {69, 2, NUMBER_UNSIGNED, 0, 0},
    {70, 4, NUMBER_UNSIGNED, 0, 0}, {71, 8, NUMBER_UNSIGNED, 0, 0}, {72, 1, NUMBER_SIGNED, 0, 0},
    {77, 2, NUMBER_SIGNED, 0, 0},   {78, 4, NUMBER_SIGNED, 0, 0},   {79, 8, NUMBER_SIGNED, 0, 0}};

struct translation {
    struct resp_slice rest;
    struct buf *out;
    uint64_t values;
};

/* ---- numbers --------------------------------------------------------------------------------- */

/* That of the smallest normal number. */
static int least_exponent(const struct format *format) {
    const int exponent_bits = 8 * (int)format->bytes - 1 - format->fraction_bits;
    return 2 - (1 << (exponent_bits - 1));
}

/* False: it is not finite. */
static bool decode_float(const struct format *format, uint64_t bits, double *out) {
    const uint64_t sign = UINT64_C(1) << (8 * format->bytes - 1);
    const uint64_t one = UINT64_C(1) << format->fraction_bits;
    const int exponent = (int)((bits & ~sign) / one);
    const double size =
        ldexp((double)(bits % one + (exponent > 0 ? one : 0)),
              least_exponent(format) + (exponent > 0 ? exponent - 1 : 0) - format->fraction_bits);
    *out = (bits & sign) != 0 ? -size : size;
    return (uint64_t)exponent != (sign - 1) / one;
}

/* The nearest number that the format has. `value` is not 0. */
static double round_to(const struct format *format, double value) {
    const int exponent =
        ilogb(value) > least_exponent(format) ? ilogb(value) : least_exponent(format);
    const double unit = ldexp(1, exponent - format->fraction_bits);
    return nearbyint(value / unit) * unit;
}

/* RedisJSON shows an item of a narrow array with the fewest digits that read back as it: 0.1, not
 * 0.10000000149011612. Of two bytes it leaves whole numbers alone, and rounds ties away from 0. */
static double as_shown(const struct format *format, double value) {
    const bool is_half = format->bytes == 2;
    if (format->bytes == sizeof value || value == 0 || (is_half && value == floor(value)))
        return value;
    const double printed = is_half ? nextafter(value, 2 * value) : value;
    for (int digits = ilogb(value) < least_exponent(format) ? 1 : format->sure_digits;; digits++) {
        char text[DOUBLE_TEXT_BYTES];
        (void)snprintf(text, sizeof text, "%.*e", digits - 1, printed);
        const double shown = strtod(text, NULL);
        if (round_to(format, shown) == value)
            return shown;
    }
}

static enum rd_err put_float(struct buf *out, double value) {
    char text[DOUBLE_TEXT_BYTES];
    return buf_append(out, text, double_text_json(value, text));
}

/* A negative integer is given by its complement, as CBOR does. */
static enum rd_err put_integer(struct buf *out, bool is_negative, uint64_t number) {
    uint8_t text[DIGITS_MAX + 1];
    if (is_negative && number > INT64_MAX)
        return RD_EPROTO;
    const uint8_t *end =
        is_negative ? digits_put_signed(text, -1 - (int64_t)number) : digits_put(text, number);
    return buf_append(out, text, (size_t)(end - text));
}

static enum rd_err put_typed_item(struct buf *out, const struct format *format,
                                  const uint8_t *bytes) {
    const bool is_negative = format->kind == NUMBER_SIGNED && bytes[format->bytes - 1] > INT8_MAX;
    uint64_t bits = 0;
    double value = 0;
    for (unsigned i = format->bytes; i > 0; i--)
        bits = bits << 8 | (uint8_t)(is_negative ? ~bytes[i - 1] : bytes[i - 1]);
    if (format->kind != NUMBER_FLOAT)
        return put_integer(out, is_negative, bits);
    return decode_float(format, bits, &value) ? put_float(out, as_shown(format, value)) : RD_EPROTO;
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool take_head(struct translation *translation, struct head *out) {
    struct resp_slice bytes;
    if (!take_bytes(&translation->rest, 1, &bytes))
        return false;
    *out = (struct head){.major = (enum major)(bytes.data[0] >> 5), .minor = bytes.data[0] & 0x1fU};
    if (out->minor < ONE_BYTE) {
        out->number = out->minor;
        return true;
    }
    if (out->minor > EIGHT_BYTES ||
        !take_bytes(&translation->rest, 1U << (out->minor - ONE_BYTE), &bytes))
        return false;
    for (size_t i = 0; i < bytes.len; i++)
        out->number = out->number << 8 | bytes.data[i];
    return true;
}

static bool take_item(struct translation *translation, enum major major, struct resp_slice *out) {
    struct head head;
    return take_head(translation, &head) && head.major == major &&
           take_bytes(&translation->rest, head.number, out);
}

static enum rd_err put_text(struct translation *translation, const char *word) {
    return buf_append(translation->out, word, strlen(word));
}

static enum rd_err put_typed_array(struct translation *translation, uint64_t tag) {
    const struct format *format = formats;
    const struct format *end = formats + sizeof formats / sizeof *formats;
    struct resp_slice items;
    while (format < end && format->tag != tag)
        format++;
    if (format == end || !take_item(translation, BYTES, &items) || items.len % format->bytes != 0)
        return RD_EPROTO;
    translation->values += items.len / format->bytes;
    enum rd_err err =
        translation->values > JSON_MOST_VALUES ? RD_ETOOLARGE : put_text(translation, "[");
    for (size_t at = 0; at < items.len && err == RD_OK; at += format->bytes) {
        err = at > 0 ? put_text(translation, ",") : RD_OK;
        err = err == RD_OK ? put_typed_item(translation->out, format, items.data + at) : err;
    }
    return err == RD_OK ? put_text(translation, "]") : err;
}

/* A single float is stored narrowly only where that loses nothing, so it keeps all its digits. */
static enum rd_err put_simple(struct translation *translation, const struct head *head) {
    static const char *const words[] = {"false", "true", "null"};
    double value = 0;
    if (head->minor >= IS_FALSE && head->minor <= IS_NULL)
        return put_text(translation, words[head->minor - IS_FALSE]);
    if (head->minor < TWO_BYTES ||
        !decode_float(&formats[head->minor - TWO_BYTES], head->number, &value))
        return RD_EPROTO;
    return put_float(translation->out, value);
}

static enum rd_err put_name(struct translation *translation) {
    struct resp_slice name;
    if (!take_item(translation, TEXT, &name))
        return RD_EPROTO;
    const enum rd_err err = json_text_quote(name, translation->out);
    return err == RD_OK ? put_text(translation, ":") : err;
}

static enum rd_err put_value(struct translation *translation, unsigned depth);

static enum rd_err put_container(struct translation *translation, const struct head *head,
                                 unsigned depth) {
    const bool is_object = head->major == MAP;
    enum rd_err err =
        depth == JSON_MOST_DEPTH ? RD_EPROTO : put_text(translation, is_object ? "{" : "[");
    for (uint64_t i = 0; i < head->number && err == RD_OK; i++) {
        err = i > 0 ? put_text(translation, ",") : RD_OK;
        err = err == RD_OK && is_object ? put_name(translation) : err;
        err = err == RD_OK ? put_value(translation, depth + 1) : err;
    }
    return err == RD_OK ? put_text(translation, is_object ? "}" : "]") : err;
}

static enum rd_err put_value(struct translation *translation, unsigned depth) {
    struct head head;
    struct resp_slice text;
    if (!take_head(translation, &head))
        return RD_EPROTO;
    if (++translation->values > JSON_MOST_VALUES)
        return RD_ETOOLARGE;
    switch (head.major) {
    case UNSIGNED:
    case NEGATIVE:
        return put_integer(translation->out, head.major == NEGATIVE, head.number);
    case TEXT:
        return take_bytes(&translation->rest, head.number, &text)
                   ? json_text_quote(text, translation->out)
                   : RD_EPROTO;
    case ARRAY:
    case MAP:
        return put_container(translation, &head, depth);
    case TAG:
        return put_typed_array(translation, head.number);
    case SIMPLE:
        return put_simple(translation, &head);
    default:
        return RD_EPROTO;
    }
}

enum rd_err json_cbor_to_text(struct resp_slice bytes, struct buf *out) {
    struct translation translation = {.rest = bytes, .out = out};
    const enum rd_err err = put_value(&translation, 0);
    return err == RD_OK && translation.rest.len > 0 ? RD_EPROTO : err;
}
