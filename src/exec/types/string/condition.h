/* Conditions on the string that a key holds: IFEQ, IFNE, IFDEQ and IFDNE of SET and DELEX. */
#ifndef RD_EXEC_TYPES_STRING_CONDITION_H
#define RD_EXEC_TYPES_STRING_CONDITION_H

#include "exec/types/value.h"

#define DIGEST_DIGITS 16

enum condition_test {
    CONDITION_NONE,
    CONDITION_EQUAL,
    CONDITION_OTHER,
    CONDITION_EQUAL_DIGEST,
    CONDITION_OTHER_DIGEST
};

struct condition {
    enum condition_test test;
    struct resp_slice operand; /* a value, or a digest; borrowed */
};

/* As in Redis: XXH3, in hexadecimal digits. */
void condition_digest(const struct blob *value, char out[DIGEST_DIGITS + 1]);

/* The test that argument `index` names; CONDITION_NONE if it is another word. */
enum condition_test condition_named(const struct value_op *op, size_t index);

/* True if op->value meets the condition. An absent key differs from everything. False also if an
 * error has been written, since the digest has the wrong length. */
bool condition_holds(struct value_op *op, const struct condition *condition);

#endif
