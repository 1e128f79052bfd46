/* Changing the engine of a folder. */
#ifndef RD_STORE_DIRECTORY_CONVERT_H
#define RD_STORE_DIRECTORY_CONVERT_H

#include <stdio.h>

#include "store/common/conf.h"

/* Gives the store in conf->dir, which no process may have open, the engine conf->engine. The rows
 * are copied to a new store in a subfolder and compared with the old ones; then one rename puts the
 * new store in place. After an error or a crash the folder has one store or the other, complete,
 * and a second call removes what was left over. Progress and problems are written to `report`.
 * Errors, with a sentence in `reason`: RD_ENOTFOUND (there is no store), RD_ECORRUPT (it is
 * damaged, or the copy differs), and as store_open. */
enum rd_err store_convert(const struct store_conf *conf, FILE *report,
                          char reason[STORE_REASON_BYTES]);

#endif
