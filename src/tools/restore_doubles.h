/* Fields and members that lie in several objects of a large collection, as after a partition (rule
 * 2 in replication/values/large.h). A restore meets one object after the other, so it notes all
 * names first, and then looks again at the objects that have such a name. */
#ifndef RD_TOOLS_RESTORE_DOUBLES_H
#define RD_TOOLS_RESTORE_DOUBLES_H

#include "base/buf.h"
#include "replication/values/anchors.h"
#include "replication/values/elements.h"

/* Of one key. Begins zeroed but for the first three fields. */
struct doubles {
    enum kind kind;
    const struct anchors *anchors; /* borrowed */
    uint64_t wall_ms;
    struct buf hashes;  /* of the names that were noted; after doubles_find of those noted twice */
    struct buf objects; /* that have been kept */
};

/* Notes the living elements of one object, in 8 bytes each. Error: RD_ENOMEM. */
enum rd_err doubles_note(struct doubles *doubles, const struct elements *elements);

/* When all objects have been noted: finds the names that were noted twice. */
void doubles_find(struct doubles *doubles);

/* After that: true if there are some. */
bool doubles_are_there(const struct doubles *doubles);

/* If there are: keeps a copy of the head or a page, if it has such a name. Error: RD_ENOMEM. */
enum rd_err doubles_keep(struct doubles *doubles, const struct object *object, bool is_head);

/* When all objects have been offered again: adds those names to `out`, with the values and expiries
 * that a client would have read. These borrow from `doubles`. Error: RD_ENOMEM. */
enum rd_err doubles_resolve(const struct doubles *doubles, struct elements *out);

/* Frees what it owns. */
void doubles_free(struct doubles *doubles);

#endif
