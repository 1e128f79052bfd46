/* Numbers written as decimal digits on hot paths, where printf would cost more than all the rest. */
#ifndef RD_BASE_DIGITS_H
#define RD_BASE_DIGITS_H

#include <stdint.h>
#include <string.h>

/* Room for any number. */
#define DIGITS_MAX 20

/* Writes `value` in decimal to `at`, which has room for DIGITS_MAX bytes, and returns the place behind it. No terminating
 * zero. */
static inline uint8_t *digits_put(uint8_t *at, uint64_t value) {
    static const char pairs[201] = "0001020304050607080910111213141516171819"
                                   "2021222324252627282930313233343536373839"
                                   "4041424344454647484950515253545556575859"
                                   "6061626364656667686970717273747576777879"
                                   "8081828384858687888990919293949596979899";
    uint8_t digits[DIGITS_MAX];
    size_t first = sizeof(digits);
    if (value < 10) {
        *at = (uint8_t)('0' + value);
        return at + 1;
    }
    if (value < 1000) { /* most lengths */
        *at = (uint8_t)('0' + value / 100);
        at += value >= 100;
        memcpy(at, pairs + 2 * (value % 100), 2);
        return at + 2;
    }
    for (; value >= 100; value /= 100) {
        first -= 2;
        memcpy(digits + first, pairs + 2 * (value % 100), 2);
    }
    if (value >= 10) {
        first -= 2;
        memcpy(digits + first, pairs + 2 * value, 2);
    } else {
        digits[--first] = (uint8_t)('0' + value);
    }
    memcpy(at, digits + first, sizeof(digits) - first);
    return at + (sizeof(digits) - first);
}

#define DIGITS_SIGNED_MAX (DIGITS_MAX + 1)

/* The same with a sign, where there is room for DIGITS_SIGNED_MAX bytes. */
static inline uint8_t *digits_put_signed(uint8_t *at, int64_t value) {
    *at = '-';
    return digits_put(at + (value < 0), value < 0 ? 0 - (uint64_t)value : (uint64_t)value);
}

#endif
