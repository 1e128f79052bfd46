/* The first merge of an empty table, from rows that come in order and not from a memtable. Objects
 * become sorted runs, and all other spaces flat maps. */
#ifndef RD_STORE_COMPACTION_TABLE_LOAD_H
#define RD_STORE_COMPACTION_TABLE_LOAD_H

#include "store/common/row_source.h"
#include "store/compaction/table_merge.h"

/* Takes the place of table_merge_rows. Errors: as that, and those of the source. */
enum rd_err table_load(struct table_writer *writer, const struct row_source *source);

#endif
