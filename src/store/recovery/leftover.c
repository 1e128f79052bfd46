/* Blocks without the catalogue that says what is in them; see leftover.h. */
#include "store/recovery/leftover.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "store/block/block_file.h"
#include "store/common/disk.h"
#include "store/table/catalogue.h"

#define PATH_BYTES 4096

/* Its size; 0 if it is not there. Errors: as disk_errno. */
static enum rd_err size_of(const char *dir, const char *name, off_t *out) {
    char path[PATH_BYTES];
    struct stat st;
    snprintf(path, sizeof path, "%s/%s", dir, name);
    *out = 0;
    if (stat(path, &st) != 0) {
        return errno == ENOENT ? RD_OK : disk_errno(errno);
    }
    *out = st.st_size;
    return RD_OK;
}

/* The folder to which the catalogue went and the blocks did not; false: there is none. */
static bool find_aside(const char *dir, char out[PATH_BYTES]) {
    glob_t folders = {0};
    bool found = false;
    if (disk_glob(dir, "outdated-*", &folders) == 0) {
        for (size_t i = 0; i < folders.gl_pathc && !found; i++) {
            off_t catalogue, blocks;
            found = size_of(folders.gl_pathv[i], CATALOGUE_FILE, &catalogue) == RD_OK &&
                    size_of(folders.gl_pathv[i], BLOCK_FILE, &blocks) == RD_OK && catalogue > 0 &&
                    blocks == 0;
            snprintf(out, PATH_BYTES, "%s", folders.gl_pathv[i]);
        }
    }
    globfree(&folders);
    return found;
}

static enum rd_err move_blocks(const char *dir, const char *folder, char *reason) {
    char from[PATH_BYTES], to[PATH_BYTES + 32];
    snprintf(from, sizeof from, "%s/" BLOCK_FILE, dir);
    snprintf(to, sizeof to, "%s/" BLOCK_FILE, folder);
    if (rename(from, to) != 0) {
        return disk_say(disk_errno(errno), reason, "cannot move %s: %s", from, strerror(errno));
    }
    return disk_sync_dir(dir);
}

enum rd_err leftover_try(const char *dir, char reason[STORE_REASON_BYTES]) {
    char aside[PATH_BYTES];
    off_t catalogue = 0, log = 0, blocks = 0;
    enum rd_err err = size_of(dir, CATALOGUE_FILE, &catalogue);
    if (err == RD_OK) {
        err = size_of(dir, CATALOGUE_FILE "-wal", &log);
    }
    if (err == RD_OK) {
        err = size_of(dir, BLOCK_FILE, &blocks);
    }
    if (err != RD_OK) {
        return disk_say(err, reason, "cannot look at the files in %s: %s", dir, strerror(errno));
    }
    if (catalogue > 0 || log > 0 || blocks == 0) {
        return RD_OK;
    }
    if (find_aside(dir, aside)) {
        return move_blocks(dir, aside, reason);
    }
    return disk_say(RD_ECORRUPT, reason,
                    "%s/" CATALOGUE_FILE " is missing or empty, but %s/" BLOCK_FILE
                    " has data: put "
                    "the former back from a backup, or move all files away to begin without data",
                    dir, dir);
}
