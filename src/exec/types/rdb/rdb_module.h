/* Values that Redis keeps in modules, as DUMP and RESTORE carry them.
 *
 * A JSON document is written in the form of RedisJSON 2, which Valkey shares: one text. The form of
 * RedisJSON 8.8 is read too. A Bloom filter is written in a form of its own, since its bits lie
 * elsewhere than RedisBloom's: its elements. RedisBloom's form is read as imported layers. */
#ifndef RD_EXEC_TYPES_RDB_RDB_MODULE_H
#define RD_EXEC_TYPES_RDB_RDB_MODULE_H

#include "exec/types/rdb/rdb_string.h"
#include "replication/values/elements/elements.h"

/* What a payload says that it holds: KIND_JSON, KIND_BLOOM, or for all else KIND_STRING. */
enum kind rdb_module_kind(struct resp_slice payload);

/* Appends the payload of a document or filter. Errors: RD_ENOMEM, RD_ETOOLARGE, and those of the
 * elements. */
enum rd_err rdb_module_dump(struct elements *elements, struct buf *out);

/* Reads what follows RDB_MODULE into `elements`, which are empty. `max_bytes`: of a text, or of
 * all bits. Errors: RD_EPROTO (another type or version, or a damaged value), RD_ENOMEM,
 * RD_ETOOLARGE. */
enum rd_err rdb_module_read(struct rdb_reader *r, uint64_t max_bytes, struct elements *elements);

#endif
