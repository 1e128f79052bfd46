/* Setting a store aside: its files are renamed, one by one. */
#include "store/directory/aside.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "store/block/block_file.h"
#include "store/blocks_engine/leaves_file.h"
#include "store/common/disk.h"
#include "store/common/file_watch.h"
#include "store/recovery/table_salvage.h"
#include "store/sqlite_engine/sqlite_survey.h"
#include "store/sqlite_engine/sqlite_synced.h"
#include "store/sqlite_engine/store_sqlite.h"
#include "store/table/catalogue.h"

/* In this order: a store without its journals, or its write-ahead log, is one of a moment before. */
static const char *const files[] = {"journal0",
                                    "journal1",
                                    TABLE_MARK,
                                    SQLITE_REBUILD_MARK,
                                    CATALOGUE_FILE "-shm",
                                    CATALOGUE_FILE "-wal",
                                    CATALOGUE_FILE,
                                    BLOCK_FILE,
                                    NULL};

enum rd_err store_set_aside(const char *dir, uint64_t second, char name[ASIDE_NAME_BYTES],
                            char reason[STORE_REASON_BYTES]) {
    char from[4096], to[4096];
    int made;
    do { /* a folder of the same second has other data, which must not be overwritten */
        snprintf(name, ASIDE_NAME_BYTES, "outdated-%llu", (unsigned long long)second++);
        snprintf(to, sizeof to, "%s/%s", dir, name);
        made = mkdir(to, 0700);
    } while (made != 0 && errno == EEXIST);
    if (made != 0) {
        return disk_say(disk_errno(errno), reason, "cannot make %s: %s", to, strerror(errno));
    }
    /* With these a start after a crash in the middle would report missing files. */
    disk_remove(dir, FILE_WATCH_MARK);
    disk_remove(dir, SYNCED_FILE);
    (void)disk_sync_dir(dir);
    disk_remove(dir, LEAVES_FILE);
    for (size_t i = 0; files[i] != NULL; i++) {
        snprintf(from, sizeof from, "%s/%s", dir, files[i]);
        snprintf(to, sizeof to, "%s/%s/%s", dir, name, files[i]);
        if (rename(from, to) != 0 && errno != ENOENT) {
            return disk_say(disk_errno(errno), reason, "cannot move %s: %s", from, strerror(errno));
        }
    }
    return disk_sync_dir(dir);
}
