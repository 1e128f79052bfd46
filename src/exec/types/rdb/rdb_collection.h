/* Collections as DUMP and RESTORE carry them; rdb_stream.h, rdb_module.h and rdb_string.h have the
 * rest.
 *
 * They are written in the plain forms that every Redis reads. Read are also the packed ones in
 * which Redis writes small collections, and its long lists: listpacks, and the ziplists and intsets
 * of older releases. */
#ifndef RD_EXEC_TYPES_RDB_RDB_COLLECTION_H
#define RD_EXEC_TYPES_RDB_RDB_COLLECTION_H

#include "base/buf.h"
#include "replication/values/elements/elements.h"
#include "resp/slice.h"

/* True if the payload says that it holds a collection, whatever else it says. */
bool rdb_collects(struct resp_slice payload);

/* Appends the payload of a collection. That of a hash whose fields expire needs Redis 7.4; for a
 * stream see rdb_stream_type. Error: RD_ENOMEM. */
enum rd_err rdb_dump_elements(struct elements *elements, struct buf *out);

/* Reads a payload into `elements`, which must be empty and gets its kind. On an error what is in
 * them means nothing. Errors: RD_ECORRUPT (the checksum), RD_EPROTO (no such thing, or a
 * damaged or an empty one), RD_ENOMEM, RD_ETOOLARGE, RD_ETOOBIG (a group or consumer of a stream
 * has too long a name). */
enum rd_err rdb_restore_elements(struct resp_slice payload, uint64_t max_bytes,
                                 struct elements *elements);

/* The same for RESTORE, whose payload may be compressed a hundredfold: RD_ETOOLARGE also if it has
 * more than VALUE_MOST_STORED elements and is no stream, or unpacks to more than 256 MB. A payload
 * that is long itself may exceed both, up to 8 million elements. */
enum rd_err rdb_restore_for_client(struct resp_slice payload, uint64_t max_bytes,
                                   struct elements *elements);

/* True if the strings of a collection's payload have more than `bytes` once they are unpacked.
 * Needs memory for that much and one more string. */
bool rdb_unpacks_beyond(struct resp_slice payload, uint64_t bytes);

#endif
