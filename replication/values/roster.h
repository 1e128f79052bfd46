/* A roster: named entries of which the newest wins. It is how nodes keep and exchange users.
 *
 * A roster is its own encoding: entries in ascending order of their names, each name once. An entry
 * is a name, a stamp and a text, which means nothing here; an empty text says that the name was
 * deleted. Merging is a join: in whatever order, and however often, rosters are merged, the same
 * bytes come out. */
#ifndef RD_REPLICATION_VALUES_ROSTER_H
#define RD_REPLICATION_VALUES_ROSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "resp/slice.h"

struct roster_entry {
    struct resp_slice name, text; /* borrowed */
    uint64_t stamp;               /* later changes of a name have higher ones */
};

/* Appends an entry, whose name must come behind all that `roster` has. Error: RD_ENOMEM; the roster
 * is then only good for buf_free. */
enum rd_err roster_add(struct buf *roster, const struct roster_entry *entry);

/* Takes the entry at *at (0 at first), and moves *at behind it. False: there is none left, or what
 * is left is no entry. */
bool roster_next(struct resp_slice roster, size_t *at, struct roster_entry *out);

/* True if the bytes are a roster. What comes from a peer or a disk is checked so before it is used.
 */
bool roster_is_valid(struct resp_slice roster);

/* Appends the join of two rosters to `out`, which is empty. Error: RD_ENOMEM. */
enum rd_err roster_merge(struct resp_slice a, struct resp_slice b, struct buf *out);

/* Appends `changes` to `out`, which is empty, with stamps that win against `roster`: `now_us`, or
 * more where the entry that is replaced has as much. Error: RD_ENOMEM. */
enum rd_err roster_stamp(struct resp_slice changes, struct resp_slice roster, uint64_t now_us,
                         struct buf *out);

/* Equal for equal rosters; 0 for the empty one, and for no other. */
uint64_t roster_hash(struct resp_slice roster);

#endif
