/* JSON as text: a strict reader (RFC 8259, UTF-8 only), and strings and numbers.
 *
 * Scalars are kept in their *canonical text*, as RedisJSON prints them. So equal values have equal
 * bytes, and printing one is a copy. */
#ifndef RD_EXEC_TYPES_JSON_JSON_TEXT_H
#define RD_EXEC_TYPES_JSON_JSON_TEXT_H

#include "base/arena.h"
#include "base/buf.h"
#include "replication/collection/ormap/json_element.h"
#include "resp/double_text.h"

#define JSON_MOST_DEPTH 128                  /* containers within each other */
#define JSON_MOST_VALUES (UINT32_C(1) << 23) /* of one text, and that one command writes */
#define JSON_ERROR_BYTES 256

struct json_value {
    enum json_type type;
    uint32_t index;           /* among its siblings in the text, from 0 */
    struct resp_slice name;   /* of a member, without quotes and escapes */
    struct resp_slice text;   /* of a scalar: canonical */
    struct json_value *first; /* of a container: its children; no name is there twice */
    struct json_value *next;
};

/* A text that has been read. */
struct json_text {
    const struct json_value *root;
    uint32_t depth, count; /* 0 and 1 for a scalar */
    size_t bytes;
};

/* Reads all of `bytes`. The result borrows from them, and lies in `arena`. Of repeated members the
 * first place and the last value count. Errors: RD_ENOMEM; RD_EPROTO and RD_ETOOLARGE
 * (JSON_MOST_VALUES), with the reply to a client in `error`. */
enum rd_err json_text_read(struct arena *arena, struct resp_slice bytes, struct json_text *out,
                           char error[JSON_ERROR_BYTES]);

/* Appends what the inside of a quoted string stands for. A backslash also escapes a single quote.
 * Errors: RD_ENOMEM, RD_EPROTO. */
enum rd_err json_text_unescape(struct resp_slice inside, struct buf *out);

/* Appends `bytes` as a canonical string, with its quotes. Error: RD_ENOMEM. */
enum rd_err json_text_quote(struct resp_slice bytes, struct buf *out);

/* What the canonical text of a string stands for. Borrowed from it, or from `room`, which is
 * overwritten. Error: RD_ENOMEM. */
enum rd_err json_text_string(struct resp_slice text, struct buf *room, struct resp_slice *out);

/* Takes one character from the front of `*rest`, which is not empty. False: it is no UTF-8, and one
 * byte was taken. */
bool json_text_take_character(struct resp_slice *rest, uint32_t *out);

/* Integers beyond int64_t are computed with as floats. */
struct json_number {
    bool is_integer;
    int64_t whole; /* of an integer */
    double real;   /* of both */
};

/* The number that a canonical text stands for. */
struct json_number json_text_number(struct resp_slice text);

/* The canonical text of a finite number, in `room`. */
struct resp_slice json_text_of_number(struct json_number number, char room[DOUBLE_TEXT_BYTES]);

/* As JSON.TYPE names it. Static storage. */
const char *json_text_type_name(enum json_type type);

#endif
