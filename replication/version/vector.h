/* Version vectors (version.h) in encoded form, read where they lie in a row or frame.
 *
 * A vector is its entries in the order of their actors, each as dot_write writes it. So an empty
 * slice is the empty vector, and equal vectors have equal bytes. All functions but vector_is_valid
 * take valid vectors. A result is either one of the arguments or lies in `arena`; the only error is
 * RD_ENOMEM. */
#ifndef RD_REPLICATION_VERSION_VECTOR_H
#define RD_REPLICATION_VERSION_VECTOR_H

#include "base/arena.h"
#include "replication/version/version.h"
#include "resp/slice.h"

/* A vector that was made of a struct version. It must not be moved. */
struct vector_room {
    struct resp_slice vector;
    uint8_t *allocated; /* owned, if `near` is too short; or NULL */
    uint8_t near[16 * DOT_MAX_BYTES];
};

/* Fills `*out` (overwritten), which is to be freed also after an error. */
enum rd_err vector_of(const struct version *version, struct vector_room *out);

/* Frees what it owns. */
static inline void vector_room_free(struct vector_room *room) {
    free(room->allocated);
}

/* True if these bytes, which may come from anywhere, are a vector. */
bool vector_is_valid(struct resp_slice bytes);

/* How many dots it covers, modulo 2^64. */
uint64_t vector_count_dots(struct resp_slice vector);

/* True if `version` covers all that it covers. */
bool vector_is_within(struct resp_slice vector, const struct version *version);

/* How many dots of `actor` it covers. */
uint64_t vector_get(struct resp_slice vector, const struct actor *actor);

/* True if it covers the dot. */
static inline bool vector_has(struct resp_slice vector, const struct dot *dot) {
    return dot->counter <= vector_get(vector, &dot->actor);
}

/* True if it covers all that `other` covers. */
bool vector_covers(struct resp_slice vector, struct resp_slice other);

/* True if it covers all that both `a` and `b` cover. */
bool vector_covers_meet(struct resp_slice vector, struct resp_slice a, struct resp_slice b);

/* The vector that covers what either covers. */
enum rd_err vector_join(struct arena *arena, struct resp_slice a, struct resp_slice b,
                        struct resp_slice *out);

/* The vector that covers what both cover. */
enum rd_err vector_meet(struct arena *arena, struct resp_slice a, struct resp_slice b,
                        struct resp_slice *out);

/* The vector raised to cover `dot`. */
enum rd_err vector_raise(struct arena *arena, struct resp_slice vector, const struct dot *dot,
                         struct resp_slice *out);

#endif
