/* What commands on several keys share: their keys are op->places (rmw_port.h), in the order of
 * command_key. */
#ifndef RD_EXEC_TYPES_PLACES_H
#define RD_EXEC_TYPES_PLACES_H

#include "exec/types/value.h"
#include "replication/values/elements/elements_fill.h"
#include "replication/values/elements/zset_member.h"

/* True if the key holds a collection of that kind, or nothing. Else the error is written. */
bool place_is(struct value_op *op, size_t index, enum kind kind);

/* How many elements the key has; 0 if it holds a string, or nothing. */
uint32_t place_count(const struct value_op *op, size_t index);

/* Notes that the elements of a place were changed where they stand. */
void place_note_change(struct rmw_key *place);

/* Makes the key hold copies of elements that elements_init has made, without an expiry, instead of
 * what it held; nothing, if there are none. Error: RD_ENOMEM. */
enum rd_err place_store(struct rmw_key *place, struct elements *from);

/* The same with the `count` elements of a source (elements_fill.h). */
enum rd_err place_fill(struct rmw_key *place, enum kind kind, uint32_t count,
                       elements_source_fn *source, void *arg);

/* A member of a sorted set as it is stored. Its value lies in `room`. */
struct element place_member(struct resp_slice name, double score, uint8_t room[SCORE_BYTES]);

#define PLACE_FEW_KEYS "ERR numkeys should be greater than 0"

/* Looks at the number of keys in argument `index`, as ZUNION has it: at least 1, and so many are
 * there. Else writes the error and returns false: `none` if it is no number (NULL: as Redis says
 * that), `few` or `many`. */
bool place_numkeys(struct value_op *op, size_t index, const char *none, const char *few,
                   const char *many, size_t *out);

/* Parses [COUNT count], from argument `first` on, as LMPOP has it; 1 if it is not there. On failure
 * writes the error and returns false. */
bool place_parse_count(struct value_op *op, size_t first, int64_t *out);

/* Finds the first key that holds something, which is to be of that kind; op->place_count: none
 * does. False: the error is written. */
bool place_find(struct value_op *op, enum kind kind, size_t *out);

#endif
