/* A new store is filled in a subfolder of a node's folder, checked, and only then moved into place:
 * what converting and restoring have in common. */
#ifndef RD_STORE_DIRECTORY_STAGING_H
#define RD_STORE_DIRECTORY_STAGING_H

#include <stdio.h>
#include <sys/stat.h>

#include "store/common/conf.h"
#include "store/common/row_source.h"
#include "store/store.h"

/* Commits the open batch of a store that is being filled, and waits for it. `*unmerged_bytes`: what
 * the caller has put so far; reset when that has been merged. Errors: those of a commit. */
enum rd_err staging_commit(struct store *store, uint64_t *unmerged_bytes);

/* Checks the closed store in `folder`, and writes the result to `report`. Error: RD_ECORRUPT. */
enum rd_err staging_check(const char *folder, FILE *report, char reason[STORE_REASON_BYTES]);

/* Moves it to conf->dir; its files get the owner and the permissions of `like`. The last rename
 * makes it the folder's store. Errors: as sqlite_file_replace. */
enum rd_err staging_move_in(const struct store_conf *conf, const char *folder,
                            const struct stat *like, char reason[STORE_REASON_BYTES]);

/* Removes the subfolder, and the files of blocks if the store in `dir` does not use them. */
void staging_clean_up(const char *dir, const char *folder);

/* What a new store is to have. */
struct staging_source {
    struct row_source rows;
    unsigned level; /* as store_set_level */
};

/* Makes a store of these rows, with conf->engine, in conf->dir, which is made if it is missing. Its
 * files belong to the owner of that folder. A store that is there is set aside (aside.h) if
 * `replace` is true, when the new one is complete. Says to `report` what it does. Errors, with a
 * sentence in `reason`: RD_EEXIST (there is a store, or a node uses the folder), those of the
 * source and of store_open. */
enum rd_err staging_build(const struct store_conf *conf, const struct staging_source *source,
                          bool replace, FILE *report, char reason[STORE_REASON_BYTES]);

#endif
