/* What the catalogue keeps of a table with runs.
 *
 * Without its index a run is lost, and without the manifest (manifest.h) all are. So both are kept
 * twice. The table `runs` has a copy of each index, under the unit where the file of blocks has it.
 * The manifest is there and in the table `manifest`. A flat table's catalogue has neither table. */
#ifndef RD_STORE_TABLE_CATALOGUE_RUNS_H
#define RD_STORE_TABLE_CATALOGUE_RUNS_H

#include "store/table/catalogue_format.h"
#include "store/table/sections.h"

/* Makes `sections`, which may be none, what the catalogue has, and sets the format to fit. For use
 * inside a transaction; the indexes must have been written. Errors as sqlite_file_error. */
enum rd_err catalogue_put_runs(struct catalogue *catalogue, const struct sections *sections);

/* Reads them into `out`, with the indexes from the file `fd`; see manifest_decode. */
enum rd_err catalogue_runs(struct catalogue *catalogue, int fd, bool salvage, struct sections *out);

/* How many copies of the manifest, and of the indexes of `sections`, cannot be read. */
size_t catalogue_bad_copies(struct catalogue *catalogue, int fd, const struct sections *sections);

#endif
