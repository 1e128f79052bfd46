/* Conditions on strings (condition.h). */
#include "exec/types/string/condition.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "base/hash.h"

void condition_digest(const struct blob *value, char out[DIGEST_DIGITS + 1]) {
    (void)snprintf(out, DIGEST_DIGITS + 1, "%016" PRIx64, hash_xxh64(value->bytes, value->len, 0));
}

enum condition_test condition_named(const struct value_op *op, size_t index) {
    static const char *const words[] = {[CONDITION_EQUAL] = "ifeq",
                                        [CONDITION_OTHER] = "ifne",
                                        [CONDITION_EQUAL_DIGEST] = "ifdeq",
                                        [CONDITION_OTHER_DIGEST] = "ifdne"};
    for (enum condition_test test = CONDITION_EQUAL; test <= CONDITION_OTHER_DIGEST; test++)
        if (value_arg_is(op, index, words[test]))
            return test;
    return CONDITION_NONE;
}

bool condition_holds(struct value_op *op, const struct condition *condition) {
    const struct resp_slice operand = condition->operand;
    const bool wants_equal =
        condition->test == CONDITION_EQUAL || condition->test == CONDITION_EQUAL_DIGEST;
    char digest[DIGEST_DIGITS + 1];
    if (condition->test == CONDITION_NONE || op->value == NULL)
        return !wants_equal;
    if (condition->test == CONDITION_EQUAL || condition->test == CONDITION_OTHER)
        return resp_slice_equal(operand, (struct resp_slice){op->value->bytes, op->value->len}) ==
               wants_equal;
    if (operand.len != DIGEST_DIGITS) {
        value_errorf(op, "ERR must be exactly %d hexadecimal characters", DIGEST_DIGITS);
        return false;
    }
    condition_digest(op->value, digest);
    return (strncasecmp(digest, (const char *)operand.data, DIGEST_DIGITS) == 0) == wants_equal;
}
