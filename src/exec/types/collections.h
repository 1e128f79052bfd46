/* What commands on hashes, sets, sorted sets and lists share. They find the elements in
 * op->elements (replication/values/elements/elements.h) and change them where they stand; how their
 * arguments are judged and what errors come first is as in Redis 7.2. */
#ifndef RD_EXEC_TYPES_COLLECTIONS_H
#define RD_EXEC_TYPES_COLLECTIONS_H

#include <stddef.h>
#include <stdint.h>

#include "base/prng.h"
#include "exec/types/value.h"
#include "replication/values/elements/elements.h"

/* So many elements a reply has at most that may name one more than once (SRANDMEMBER key
 * -1000000000). */
#define COLLECTION_MOST_REPEATS (1u << 20)
#define COLLECTION_MOST_REPEATED_BYTES (256u << 20)

/* Writes all members of `set` as a set. `by_number`: as in shown_order.h. */
void collection_write_members(struct value_op *op, const struct elements *set, bool by_number);

/* True if a reply may have so many bytes of elements that may repeat; else writes the error. */
bool collection_repeats_fit(struct value_op *op, uint64_t bytes);

/* The same for the values of the elements that `count` arguments name, from `first` on. */
bool collection_values_fit(struct value_op *op, size_t first, size_t count);

/* True if the key holds a collection of that kind, or nothing, which becomes one then. Else the
 * error is written. */
bool collection_is(struct value_op *op, enum kind kind);

/* Writes "wrong number of arguments" for this command. */
void collection_arity(struct value_op *op);

/* Parses argument `index` into [min, max]. On failure writes `error`, or Redis's words for no
 * integer or for one outside, and returns false. */
bool collection_arg_range(struct value_op *op, size_t index, int64_t min, int64_t max,
                          const char *error, int64_t *out);

/* The same for a count that must not be negative, with Redis's one error for all that it is not. */
bool collection_arg_count(struct value_op *op, size_t index, int64_t *out);

/* Makes start and end, which may be negative, indexes among `count` elements. Returns how many
 * elements are between them; 0: start means nothing. */
uint32_t collection_range(int64_t start, int64_t end, uint32_t count, uint32_t *first);

/* Writes the value of the element of that name, and returns it; or nil, and NULL. */
const struct element *collection_write_value(struct value_op *op, struct resp_slice name);

/* ---- numbers --------------------------------------------------------------------------------- */

/* Parses all of `text` as a double, as Redis does a score: inf is one, NaN is none. */
bool collection_double(struct resp_slice text, double *out);

/* ---- chance ---------------------------------------------------------------------------------- */

/* Starts the chance of this run: another computation of the same order draws the same. */
void collection_chance(const struct value_op *op, struct prng *prng);

/* The name of an element by chance; there must be one. */
struct resp_slice collection_draw_one(const struct value_op *op);

/* How many of a collection HRANDFIELD, SRANDMEMBER or ZRANDMEMBER wants, and how. */
struct collection_draw {
    bool one;     /* no count was given: reply an element, no list of them */
    bool repeats; /* a negative one: each drawn from all */
    bool values;  /* WITHVALUES, WITHSCORES */
    uint64_t count;
};

/* Parses [count [word]], the arguments from the third on; `word` NULL: there is none. Writes the
 * error and returns false if they are wrong. */
bool collection_parse_draw(struct value_op *op, const char *word, struct collection_draw *out);

/* Draws `count` elements by their indexes among `total`, each at most once or any number of
 * times, into an array to be freed. `count` is at most `total` unless they may repeat. NULL
 * without memory. */
uint32_t *collection_draw(struct prng *prng, uint32_t total, bool repeats, uint32_t count);

/* Writes the whole reply of such a command, after collection_parse_draw. `write_value` writes
 * what belongs to an element with WITHVALUES. */
void collection_reply_draw(struct value_op *op, const struct collection_draw *draw,
                           void (*write_value)(struct value_op *op, const struct element *element));

/* ---- HSCAN, SSCAN, ZSCAN --------------------------------------------------------------------- */

/* The whole command on a collection of that kind. `write_value` (may be NULL) writes what
 * follows the name of an element. */
void collection_scan(struct value_op *op, enum kind kind,
                     void (*write_value)(struct value_op *op, const struct element *element));

/* Is given a name that lasts as long as its elements. Returns whether it wants more. */
typedef bool collection_visit_fn(void *arg, struct resp_slice name);

/* Visits each name once. `may_stop`: `visit` is likely to want only some, in any order. Then the
 * collection is read a part at a time. */
void collection_visit(const struct elements *elements, bool may_stop, collection_visit_fn *visit,
                      void *arg);

/* Puts a member with its score into a sorted set. */
void zset_put(struct elements *elements, struct resp_slice member, double score);

#endif
