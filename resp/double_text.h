/* Floating-point numbers as Redis writes them in replies, since 7.2. */
#ifndef RD_RESP_DOUBLE_TEXT_H
#define RD_RESP_DOUBLE_TEXT_H

#include <stddef.h>

/* Room for any number, and a terminating zero. */
#define DOUBLE_TEXT_BYTES 32

/* Writes the fewest digits that read back as `value`, terminated by a zero: "3.14", "1e-7",
 * "1.5e+300", "inf", "-inf", "nan", "-0". Returns their length. */
size_t double_text(double value, char out[DOUBLE_TEXT_BYTES]);

/* The same for a finite number, as RedisJSON spells one that is no integer: "3.0", "0.00001",
 * "1e-7", "1.5e300". */
size_t double_text_json(double value, char out[DOUBLE_TEXT_BYTES]);

#endif
