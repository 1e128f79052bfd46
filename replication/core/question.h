/* The names of READ and WRITE frames.
 *
 * The answer to a frame brings its name back, so the name says who of this node asked, and which
 * question of his it was: a number that he does not use again, and a table index. Peers look
 * at the origin, too, to know whether a client waits for what they store. So this is part of the
 * protocol between nodes.
 *
 *     bit 63: an exchange | 62..32: number | 31: hints | 30: a mirror | 29..0: index
 *
 * A frame that wants no answer has the name 0.
 */
#ifndef RD_REPLICATION_CORE_QUESTION_H
#define RD_REPLICATION_CORE_QUESTION_H

#include <assert.h>
#include <stdint.h>

enum question_origin {
    QUESTION_NOBODY,   /* no answer is wanted */
    QUESTION_REQUEST,  /* of a client (coordinator.h) */
    QUESTION_EXCHANGE, /* anti-entropy (exchange.h) */
    QUESTION_HINT,     /* the delivery of one (hints.h) */
    QUESTION_MIRROR    /* a write that follows a place on its way (mirror.h) */
};

#define QUESTION_NUMBER_MASK INT32_MAX
#define QUESTION_INDEX_MASK ((UINT32_C(1) << 30) - 1)

#define QUESTION_EXCHANGE_BIT (UINT64_C(1) << 63)
#define QUESTION_HINT_BIT (UINT64_C(1) << 31)
#define QUESTION_MIRROR_BIT (UINT64_C(1) << 30)

/* The name of a question; `number` and `index` fit their masks. A request's index is never 0. */
static inline uint64_t question_name(enum question_origin origin, uint64_t number, uint64_t index) {
    assert(number <= QUESTION_NUMBER_MASK && index <= QUESTION_INDEX_MASK);
    uint64_t bit = origin == QUESTION_EXCHANGE ? QUESTION_EXCHANGE_BIT
                   : origin == QUESTION_HINT   ? QUESTION_HINT_BIT
                   : origin == QUESTION_MIRROR ? QUESTION_MIRROR_BIT
                                               : 0;
    return bit | number << 32 | index;
}

/* Who asked. A name that a peer has made up has an origin, too. */
static inline enum question_origin question_origin(uint64_t name) {
    if ((name & QUESTION_EXCHANGE_BIT) != 0)
        return QUESTION_EXCHANGE;
    if ((name & QUESTION_HINT_BIT) != 0)
        return QUESTION_HINT;
    if ((name & QUESTION_MIRROR_BIT) != 0)
        return QUESTION_MIRROR;
    return name == 0 ? QUESTION_NOBODY : QUESTION_REQUEST;
}

/* Its number, and its index in the table of who asked. */
static inline uint32_t question_number(uint64_t name) {
    return (uint32_t)(name >> 32) & QUESTION_NUMBER_MASK;
}
static inline uint32_t question_index(uint64_t name) {
    return (uint32_t)name & QUESTION_INDEX_MASK;
}

#endif
