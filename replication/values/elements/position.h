/* Positions in a list: names that sort as the elements stand, and of which there is always one
 * more between two.
 *
 * A position is a path of parts (n, unique), compared like tuples. Two nodes that add at one
 * place at the same time take different positions, since each write has a number of its own;
 * plain numbers would hide one of the two.
 *
 * Encoded, a part is n in as few bytes as it takes and 8 bytes of `unique`, so that memcmp
 * orders positions, a shorter one before those that go on from it:
 *
 *     n >= 0    0x80 + k, and the k bytes of n, big-endian, none for 0
 *     n < 0     0x7f - k, and the k bytes of -1 - n, each inverted */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_POSITION_H
#define RD_REPLICATION_VALUES_ELEMENTS_POSITION_H

#include <stddef.h>
#include <stdint.h>

#include "resp/slice.h"

/* A new position takes so many bytes more than the longer one of its neighbours, at most. */
#define POSITION_PART_BYTES 17

/* Writes a position between two neighbours to `out`, which has room for the length of both and
 * POSITION_PART_BYTES, and returns its length. `after`, `before`: the neighbours; one without
 * bytes stands for the end of the list on that side. `unique`: no other write has it. Returns 0
 * if a neighbour is no position, or they are in the wrong order. */
size_t position_between(struct resp_slice after, struct resp_slice before, uint64_t unique,
                        uint8_t *out);

/* True if `name` is a position in its only spelling. */
bool position_ok(struct resp_slice name);

/* Writes the least position whose first part has that n, and returns its length. */
size_t position_least(int64_t n, uint8_t out[POSITION_PART_BYTES]);

#endif
