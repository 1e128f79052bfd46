/* The regular expressions of `=~` in a path.
 *
 * They are a subset of those of RedisJSON, which has Rust's; doc/concepts/json.md lists it. All
 * else is refused. A search takes time in proportion to text times pattern, and counts it. Neither
 * regexec(3) nor PCRE2 promises that: they give up on patterns such as ^(\w+\s?)*$. */
#ifndef RD_EXEC_TYPES_JSON_JSON_REGEX_H
#define RD_EXEC_TYPES_JSON_JSON_REGEX_H

#include "base/buf.h"
#include "resp/slice.h"

#define JSON_REGEX_MOST_SIZE 8192 /* instructions: about one a character, with repetitions */

/* Zeroed: there is none. */
struct json_regex {
    struct buf program, threads;
    bool ignores_case; /* in some part */
};

/* Makes `*regex` that of `pattern`, in the place of what it was. Errors: RD_ENOMEM, RD_ETOOLARGE;
 * RD_EPROTO, and `*read_bytes` is how far it could be read. It cannot be searched with then. */
enum rd_err json_regex_compile(struct resp_slice pattern, struct json_regex *regex,
                               size_t *read_bytes);

/* Frees what it holds; it can be compiled anew. */
void json_regex_free(struct json_regex *regex);

/* How many instructions it has. */
size_t json_regex_size(const struct json_regex *regex);

/* True if a part of `text` matches. Adds the instructions that it has run to `*work`, and gives up
 * once that is above `most_work`. */
bool json_regex_find(struct json_regex *regex, struct resp_slice text, uint64_t most_work,
                     uint64_t *work);

#endif
