/* The regular expressions of `=~` in a path.
 *
 * They have . [] [^] ^ $ | () (?:) * + ? {m,n}, the escapes \d \w \s \b and their opposites, and
 * (?i) in front. Classes and cases are those of ASCII; characters are those of UTF-8. A search
 * takes time in proportion to text times pattern, and counts it. regexec(3) promises neither. */
#ifndef RD_EXEC_TYPES_JSON_JSON_REGEX_H
#define RD_EXEC_TYPES_JSON_JSON_REGEX_H

#include <stdbool.h>

#include "base/buf.h"
#include "resp/slice.h"

#define JSON_REGEX_MOST_SIZE 8192 /* instructions: about one a character, with repetitions */

/* Zeroed: there is none. */
struct json_regex {
    struct buf program, threads;
    bool ignores_case;
};

/* Makes `*regex` that of `pattern`, in the place of what it was. Errors: RD_ENOMEM, RD_EPROTO,
 * RD_ETOOLARGE; it cannot be searched with then. */
enum rd_err json_regex_compile(struct resp_slice pattern, struct json_regex *regex);
void json_regex_free(struct json_regex *regex);

/* How many instructions it has. */
size_t json_regex_size(const struct json_regex *regex);

/* True if a part of `text` matches. Adds the instructions that it has run to `*work`, and gives up
 * once that is above `most_work`. */
bool json_regex_find(struct json_regex *regex, struct resp_slice text, uint64_t most_work,
                     uint64_t *work);

#endif
