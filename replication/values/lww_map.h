/* A last-writer-wins map: of each name the newest entry counts. Nodes keep users in one,
 * and shared settings in another.
 *
 * A map is its own encoding: entries in ascending order of their names, each name once. An entry
 * is a name, a stamp and a text, which means nothing here; an empty text says that the name was
 * deleted. Merging is a join: in whatever order, and however often, maps are merged, the same
 * bytes come out. */
#ifndef RD_REPLICATION_VALUES_LWW_MAP_H
#define RD_REPLICATION_VALUES_LWW_MAP_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "resp/slice.h"

struct lww_map_entry {
    struct resp_slice name, text; /* borrowed */
    uint64_t stamp;               /* later changes of a name have higher ones */
};

/* Appends an entry, whose name must come behind all that `map` has. Error: RD_ENOMEM; the map
 * is then only good for buf_free. */
enum rd_err lww_map_add(struct buf *map, const struct lww_map_entry *entry);

/* Takes the entry at *at (0 at first), and moves *at behind it. False: there is none left, or what
 * is left is no entry. */
bool lww_map_next(struct resp_slice map, size_t *at, struct lww_map_entry *out);

/* Finds the entry with that name, in O(entries). False: there is none. */
bool lww_map_find(struct resp_slice map, struct resp_slice name, struct lww_map_entry *out);

/* Inserts an entry, or replaces that of its name whatever the stamps are, in O(entries). The entry
 * may borrow from the map. Error: RD_ENOMEM; the map is unchanged then. */
enum rd_err lww_map_put(struct buf *map, const struct lww_map_entry *entry);

/* True if the bytes are a map. What comes from a peer or a disk is checked so before it is used.
 */
bool lww_map_is_valid(struct resp_slice map);

/* Appends the join of two maps to `out`, which is empty. Error: RD_ENOMEM. */
enum rd_err lww_map_merge(struct resp_slice a, struct resp_slice b, struct buf *out);

/* Appends `changes` to `out`, which is empty, with stamps that win against `map`: `now_us`, or
 * more where the entry that is replaced has as much. Error: RD_ENOMEM. */
enum rd_err lww_map_stamp(struct resp_slice changes, struct resp_slice map, uint64_t now_us,
                          struct buf *out);

/* Equal for equal maps; 0 for the empty one, and for no other. */
uint64_t lww_map_hash(struct resp_slice map);

#endif
