/* Streams as DUMP and RESTORE carry them, with their consumer groups.
 *
 *     nodes: how many; for each its first id (a string of 16 bytes) and a listpack of entries
 *     the length and the last id; since Redis 7.0 the first id, the greatest deleted one, and how
 *         many entries were ever added
 *     groups: how many; for each its name, its last id, since 7.0 the entries read; its pending
 *         entries (id, time, deliveries); its consumers (name, seen, since 7.2 active, pending
 *         ids); since 8.8 the pending ids that were given back with XNACK and have no consumer
 *     since 8.6 what XADD IDMP remembers: two settings; the producers (name; how many ids, each
 *         with the entry's id); two counters
 *
 * A node's listpack begins with the number of its entries, that of deleted ones, a number of field
 * names, these, and a zero. Each entry then has flags, its id less the node's (two numbers), either
 * a number of fields with these and their values or only values for the node's names, and the
 * number of items before that one. */
#ifndef RD_EXEC_TYPES_RDB_RDB_STREAM_H
#define RD_EXEC_TYPES_RDB_RDB_STREAM_H

#include "exec/types/rdb/rdb_string.h"
#include "exec/types/rdb/rdb_types.h"
#include "replication/values/elements/elements.h"

/* The oldest type that can hold all of the stream: RDB_STREAM_8_8 if it has released entries,
 * RDB_STREAM_8_6 if it has used IDMP, else RDB_STREAM_7_0. */
uint8_t rdb_stream_type(struct elements *elements);

/* Appends the whole payload of a stream, of that type. The format has only a last id for a group,
 * so where earlier entries are still due that id is set back to before them. Errors: RD_ENOMEM,
 * RD_ECORRUPT (an entry is damaged). */
enum rd_err rdb_dump_stream(struct elements *elements, struct buf *out);

/* Appends the whole payload of the stream without its entries, and with 0-0 as its last id, so that
 * XADD can add them. Groups keep their positions and pending entries; unless `with_claimable`
 * only those that XCLAIM cannot make, since they are deleted or released. Error: RD_ENOMEM. */
enum rd_err rdb_dump_stream_groups(struct elements *elements, bool with_claimable, struct buf *out);

/* Reads one of that type into `elements`, which must be empty. `max_bytes`: of one string;
 * `all_bytes`: of all, once they are unpacked. Errors: RD_EPROTO, RD_ENOMEM, RD_ETOOLARGE (it has
 * more than that, or its entries would take many times `max_bytes`), RD_ETOOBIG (the name of a
 * group or consumer is too long). */
enum rd_err rdb_read_stream(struct rdb_reader *r, uint8_t type, uint64_t max_bytes,
                            uint64_t all_bytes, struct elements *elements);

/* Passes over what XADD IDMP remembers; false if it is not all there. */
bool rdb_skip_producers(struct rdb_reader *r);

/* The flags of an entry. */
#define RDB_ENTRY_DELETED 1u
#define RDB_ENTRY_SAME_FIELDS 2u

#endif
