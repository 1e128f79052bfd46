/* One row out of a store that is not opened for it: a node may be using it, or it is left as it
 * is. */
#ifndef RD_STORE_DIRECTORY_PEEK_H
#define RD_STORE_DIRECTORY_PEEK_H

#include "base/blob.h"
#include "base/err.h"

/* Reads the meta row `name` of the store in `dir`. `*out`: a new reference. Errors: RD_ENOTFOUND
 * (there is no such row, or no store), and others where it cannot be told: a running node may be
 * writing just there. */
enum rd_err store_peek_meta(const char *dir, const char *name, struct blob **out);

#endif
