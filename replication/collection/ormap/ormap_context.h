/* The causal context of a range of names (ormap.h): which writes are known for them, and the
 * EXPIREs among these that nothing has replaced. expiry.h says which siblings go by them. One with
 * a span also covers all that it has seen.
 *
 * Results are parts of the arguments, or lie in `arena`. The only error is RD_ENOMEM. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_CONTEXT_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_CONTEXT_H

#include "replication/collection/element/expiry.h"
#include "replication/version/vector.h"

/* Zeroed: nothing is known. All borrowed. */
struct ormap_context {
    struct resp_slice vector;
    struct resp_slice expiries; /* encoded, the newest first */
    struct resp_slice freed;    /* encoded: see ormap_freed.h */
};

/* An EXPIRE or a PERSIST. */
struct ormap_expiry {
    struct dot dot;
    uint64_t stamp;
    uint64_t expires_ms;   /* 0: never */
    struct resp_slice saw; /* the vector that its writer had for these names */
    struct expiry_span span;
};

/* True if vector and EXPIREs are well-formed and agree; they may come from anywhere. */
bool ormap_context_is_valid(const struct ormap_context *context);

/* True if they are the same. */
bool ormap_context_equal(const struct ormap_context *a, const struct ormap_context *b);

/* Joins two of the same names. An EXPIRE stays if both have it, or if the other has not seen it.
 * `freed` is that of `a`: see ormap_freed_join. */
enum rd_err ormap_context_join(struct arena *arena, const struct ormap_context *a,
                               const struct ormap_context *b, struct ormap_context *out);

/* Reads the first of encoded EXPIREs, and shortens `*rest`. False: there is none. */
bool ormap_expiry_next(struct resp_slice *rest, struct ormap_expiry *out);

/* The deadline `ms` of one of `expiries`, as the others prolong it. */
uint64_t ormap_expiries_prolong(struct resp_slice expiries, uint64_t ms);

/* The deadline that `expiries` give a sibling. `dot` NULL: it is alive, and its dot not known. */
uint64_t ormap_expiries_deadline(struct resp_slice expiries, const struct dot *dot, uint64_t stamp,
                                 uint64_t inherited_ms);

/* When the span of an EXPIRE begins that replaces `expiries` at `now_ms`. */
uint64_t ormap_expiries_since_ms(struct resp_slice expiries, uint64_t now_ms);

/* The newest EXPIRE that has seen that dot. False: there is none. */
bool ormap_expiry_of(const struct ormap_context *context, const struct dot *dot,
                     struct ormap_expiry *out);

/* Encodes one as all `expiries` of a context. */
enum rd_err ormap_expiry_encode(struct arena *arena, const struct ormap_expiry *expiry,
                                struct resp_slice *out);

/* Those of `expiries` whose deadline, as prolonged, has not passed at `now_ms`. */
enum rd_err ormap_expiries_alive(struct arena *arena, struct resp_slice expiries, uint64_t now_ms,
                                 struct resp_slice *out);

/* The context with `vector` in place of its own, which covers the dots of its EXPIREs. What it has
 * freed counts as removed from then on. */
enum rd_err ormap_context_with_vector(struct arena *arena, const struct ormap_context *context,
                                      struct resp_slice vector, struct ormap_context *out);

#endif
