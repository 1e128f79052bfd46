/* Arithmetic in the extended precision of x86, with its 64 significant bits, also on Arm.
 *
 * Redis computes INCRBYFLOAT in `long double`, and prints enough digits to show the last bit. That
 * type has 113 bits on other 64-bit processors, but all nodes must show the same number. So there
 * each result is rounded to what x86 would have got. */
#ifndef RD_BASE_EXTENDED_H
#define RD_BASE_EXTENDED_H

#include <float.h>
#include <string.h>

#define EXTENDED_MAX 0xf.fffffffffffffffp16380L
#define EXTENDED_IS_EMULATED (LDBL_MANT_DIG == 113)

/* IEEE binary128. It has the exponents of the extended format. On x86 only tests use it. */
#if EXTENDED_IS_EMULATED
typedef long double extended_quad;
#else
typedef __float128 extended_quad;
#endif

/* Rounds `number + rest` to 64 bits, ties to even. `rest` is less than the last bit of `number`. */
static inline extended_quad extended_round_quad(extended_quad number, extended_quad rest) {
    __extension__ typedef unsigned __int128 quad_bits;
    const quad_bits unit = (quad_bits)1 << (113 - 64);
    quad_bits bits;
    if (!__builtin_isfinite(number)) {
        return number;
    }
    memcpy(&bits, &number, sizeof bits);
    const quad_bits dropped = bits & (unit - 1);
    const bool tie_grows = rest != 0 ? (rest > 0) == (number > 0) : (bits & unit) != 0;
    bits -= dropped;
    if (dropped > unit / 2 || (dropped == unit / 2 && tie_grows)) {
        bits += unit; /* a carry raises the exponent, up to infinity */
    }
    memcpy(&number, &bits, sizeof bits);
    return number;
}

/* The sum, rounded only once: Knuth's two-sum finds what the addition itself has rounded away. */
static inline extended_quad extended_add_quad(extended_quad a, extended_quad b) {
    const extended_quad sum = a + b;
    const extended_quad from_b = sum - a;
    return extended_round_quad(sum, (a - (sum - from_b)) + (b - from_b));
}

/* The nearest number that x86 can hold. */
static inline long double extended_round(long double number) {
    return EXTENDED_IS_EMULATED ? (long double)extended_round_quad(number, 0) : number;
}

/* `a + b` as x86 computes it. */
static inline long double extended_add(long double a, long double b) {
    return EXTENDED_IS_EMULATED ? (long double)extended_add_quad(a, b) : a + b;
}

#endif
