/* Who reads a configuration file, and how it is replaced: at once or not at all. Private to
 * config*.c. */
#ifndef RD_SERVER_CONFIG_CONFIG_REPLACE_H
#define RD_SERVER_CONFIG_CONFIG_REPLACE_H

#include <stddef.h>
#include <sys/stat.h>

#include "base/err.h"

/* Writes `len` bytes to a new file beside `path`, gives it owner, group, rights and access list of the open file `old` (-1: there is none; only the
 * process's user may read it then), has all on disk, and puts it in the place of `path`. Error: RD_EIO, errno says why, and *what, which is static, what
 * could not be done; `path` is as it was, and nothing lies beside it. RD_ENOMEM likewise.
 * `secret`: the old file had none and the new one has: if all users could read it, only its owner may now. */
enum rd_err config_replace(const char *path, int old, const void *bytes, size_t len, bool secret,
                           const char **what);

/* True if every user of this machine can read the file: its rights, and those of the folders that
 * lead to it, allow that. */
bool config_is_open_to_all(const char *path, const struct stat *status);

#endif
