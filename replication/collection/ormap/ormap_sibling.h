/* The siblings of one name (ormap.h): its concurrent values, and its increments.
 *
 * They are encoded one behind the other, in the order of their dots. A write gives all names that
 * it changes the same dot, so a sibling is identified by name and dot.
 *
 * An increment is a sibling like any other: it is removed by what has seen it, and expires by what
 * has seen it. So that they do not pile up, an actor *folds* neighbouring ones of its own into the
 * last of them, which keeps its dot. Where one dot stands for more increments on one side of a join
 * than on the other, the wider one wins.
 *
 * HEXPIRE changes the expiry in the siblings of its field, and keeps their dots. So a removal that
 * has seen them takes them all the same. It adds 1 to their stamps, and in a join the expiry of the
 * higher stamp wins; of equal ones the longer. One sibling has the expiry of the *field*: the value
 * that wins, or else the oldest increment. All others that were written by then go with it, unless
 * it was set below level 6. A join that prolongs it also prolongs the increments that inherited it.
 *
 * Redis rounds after each increment by a fraction. So where the sum would show otherwise, an
 * increment also has a hash of the sum, as a word, and the value that its writer replied. That
 * value is shown for as long as the sum is the same.
 *
 * Results are parts of the arguments, or lie in `arena`. The only error is RD_ENOMEM. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SIBLING_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SIBLING_H

#include "replication/collection/element/amount.h"
#include "replication/collection/element/kind.h"
#include "replication/collection/ormap/ormap_freed.h"

struct ormap_sibling {
    struct dot dot;
    uint64_t stamp;
    uint64_t expires_ms;     /* its own; 0: never, or with the key */
    uint64_t key_expires_ms; /* the expiry of the key when it was written; 0: never */
    uint64_t increments;     /* 0: it is a value. Otherwise it is a sum of increments, so wide, */
    struct resp_slice value; /* and this begins with an encoded amount. Borrowed */
    uint64_t lag_ms;         /* of `expires_ms`, as in expiry_until_ms; 0: that is not for others */
};

/* Reads the first of encoded siblings, and shortens `*rest`. False: there is none. */
bool ormap_sibling_next(struct resp_slice *rest, struct ormap_sibling *out);

/* Its value, if there is one sibling only, and that is no increment. False otherwise. */
bool ormap_siblings_only_value(struct resp_slice siblings, struct resp_slice *out);

/* The one of encoded siblings that has the expiry of the field. */
struct ormap_sibling ormap_siblings_field(struct resp_slice siblings);

/* When it expires in the context of its name; 0: never. `field`: ormap_siblings_field of that name,
 * or NULL. */
uint64_t ormap_sibling_expires_ms(const struct ormap_sibling *sibling,
                                  const struct ormap_sibling *field,
                                  const struct ormap_context *context);

/* What it adds, if it is an increment. */
struct amount ormap_sibling_step(const struct ormap_sibling *sibling);

/* What the writer of an increment has replied, if it has noted that for this sum; else empty. */
struct resp_slice ormap_sibling_reply(const struct ormap_sibling *sibling,
                                      const struct amount *sum);

/* True if these bytes, which may come from anywhere, are at least one sibling, and `vector` covers
 * them all. */
bool ormap_siblings_are_valid(struct resp_slice siblings, struct resp_slice vector);

/* Encodes `count` siblings that are in order. */
enum rd_err ormap_siblings_encode(struct arena *arena, const struct ormap_sibling *siblings,
                                  size_t count, struct resp_slice *out);

/* The contexts of a join. */
struct ormap_sides {
    struct ormap_freed a, b;
    uint64_t cutoff_ms; /* of the joined one */
};

/* Joins what two sides have of one name. Each may be empty. */
enum rd_err ormap_siblings_join(struct arena *arena, struct resp_slice a, struct resp_slice b,
                                const struct ormap_sides *sides, struct resp_slice *out);

/* The expiry of its own that a reader sees of an element: that of the field. */
uint64_t ormap_siblings_own_expiry(struct resp_slice siblings);

/* ---- ormap_value.c: what the siblings of an element of each kind come to --------------------- */

/* The sibling that is no increment, and wins: the newest. In a document a default loses to all
 * others. Zeroed if there is none. */
struct ormap_sibling ormap_siblings_base(struct resp_slice siblings, enum kind kind);

/* The number that a reader sees, before it is rounded. False: it is no sum. */
bool ormap_siblings_sum(struct resp_slice siblings, enum kind kind, struct amount *out);

/* What a reader sees: the base plus all increments. A base that is no number hides the increments
 * if it is newer than all of them, and in a document always; otherwise it counts as 0. The bits of
 * a Bloom filter are ORed. Borrowed from the siblings, or written into `room`. */
struct resp_slice ormap_siblings_value(struct resp_slice siblings, enum kind kind,
                                       uint8_t room[AMOUNT_TEXT_BYTES]);

/* What the number `value` was before `step` was added to it. Written into `room`. */
struct resp_slice ormap_value_before(struct resp_slice value, const struct amount *step,
                                     enum kind kind, uint8_t room[AMOUNT_TEXT_BYTES]);

#endif
