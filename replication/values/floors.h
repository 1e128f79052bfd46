/* The parts of a counter (counter.h), and their *floors*: how much of a part has been removed.
 *
 * SET and DEL drop the parts that they see. The actor of such a part may not know that yet,
 * and go on with it: then a later sibling of the part turns up, whose sum includes what was
 * removed. So whoever drops a part of another actor notes what its sum was, and readers take that
 * away. Of two floors of one part the later one counts.
 *
 * Floors stand behind the vector of a KIND_TTL sibling (lifetime.h):
 * - those of removals in one that is about no dot, and has expired from the start (FLOORS_MS), so
 *   that nobody takes it for a value or an expiry;
 * - those of an EXPIRE in its own sibling. They count once its time has come, unless another
 *   EXPIRE overrules it. */
#ifndef RD_REPLICATION_VALUES_FLOORS_H
#define RD_REPLICATION_VALUES_FLOORS_H

#include "base/blob.h"
#include "replication/collection/element/amount.h"
#include "replication/version/version.h"

/* What the value of a part says. */
struct part {
    struct resp_slice shown; /* the counter's value, as its writer saw it */
    uint64_t total;          /* amount_hash of what that was the value of; 0: it sums up parts */
    uint64_t id;             /* dot_name of its first dot */
    uint64_t writes;         /* how often it has been written, from 1 */
    struct amount sum;
};

/* So many bytes a part takes at most beside `shown`. */
#define PART_MAX_BYTES (8 + 8 + 10 + AMOUNT_MAX_BYTES + 1)

/* Encodes it at `at`, and returns how many bytes it took. */
size_t part_write(const struct part *part, uint8_t *at);

/* Decodes one; `out->shown` points into `value`. False: it is none, and counts as a base. */
bool part_read(struct resp_slice value, struct part *out);

struct floor {
    uint64_t part;      /* its id */
    uint64_t writes;    /* how often it had been written, */
    struct amount sum;  /* and its sum then */
    struct actor actor; /* who writes it */
    bool needed;        /* not stored: for writers, who sort out the others */
};

/* Zeroed: none. */
struct floors {
    struct floor *items; /* owned; after floors_sort by part, each once */
    uint32_t count, cap;
};

/* Frees all; there are none again. */
void floors_free(struct floors *floors);

/* The floor of that part among sorted ones, borrowed until the next change; or NULL. */
struct floor *floors_find(const struct floors *floors, uint64_t part);

/* Appends a copy of `floor`. Error: RD_ENOMEM, nothing changed. */
enum rd_err floors_add(struct floors *floors, const struct floor *floor);

/* Sorts them, and keeps the latest of each part. */
void floors_sort(struct floors *floors);

/* Makes the value of a KIND_TTL sibling: `version`, and behind it `floors`. Errors: RD_ENOMEM,
 * RD_ETOOBIG. */
enum rd_err floors_encode(const struct version *version, const struct floors *floors,
                          struct blob **out);

/* Looks at such a value that comes from outside. Errors: RD_EPROTO, RD_ETOOBIG, RD_ENOMEM. */
enum rd_err floors_check(const struct blob *value);

/* Appends the floors in the value of a sibling, as far as they are sound. Error: RD_ENOMEM. */
enum rd_err floors_add_encoded(const struct blob *value, struct floors *floors);

#endif
