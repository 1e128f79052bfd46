/* The classes and cases of characters, as the patterns of RedisJSON have them (json_regex.h). A
 * character is a code point; any other number is in no class. */
#ifndef RD_EXEC_TYPES_JSON_JSON_UNICODE_H
#define RD_EXEC_TYPES_JSON_JSON_UNICODE_H

#include <stdint.h>

#include "resp/slice.h"

#define JSON_UNICODE_LAST 0x10ffff

/* The general categories that a name such as "L" or "Nd" stands for, as bits; 0: none. */
uint32_t json_unicode_categories(struct resp_slice name);

/* True if the character is in one of these. */
bool json_unicode_is_in(uint32_t code, uint32_t categories);

/* True for letters, marks, decimal digits and connectors: \w. */
bool json_unicode_is_word(uint32_t code);

/* True for white space: \s. */
bool json_unicode_is_space(uint32_t code);

/* The same character for all cases of a letter, mostly the small one. */
uint32_t json_unicode_fold(uint32_t code);

/* The capital of a letter; else `code`. */
uint32_t json_unicode_upper(uint32_t code);

#endif
