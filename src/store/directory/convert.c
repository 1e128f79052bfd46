/* Changing the engine of a folder; see convert.h. */
#include "store/directory/convert.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/common/disk.h"
#include "store/common/sqlite_file.h"
#include "store/directory/open.h"
#include "store/directory/staging.h"
#include "store/store_engine.h"

#define FOLDER "converting"
#define PAGE_ROWS 4096
#define PAGE_BYTES ((size_t)4 << 20)

/* ---- copying and comparing ------------------------------------------------------------------- */

struct job {
    struct store *from, *to;
    const struct start_watch *watch;
    uint64_t rows;
    uint64_t unmerged_bytes;
};

typedef enum rd_err page_fn(struct job *job, enum store_space space, const struct page *page);

static struct store_key address_of(enum store_space space, const struct store_row *row) {
    return (struct store_key){space, row->slot, row->key, row->key_len, row->sub, row->sub_len};
}

/* Hands all rows of a space to `take`, a page at a time. */
static enum rd_err each_page(struct job *job, struct store *store, enum store_space space,
                             const char *what, page_fn *take) {
    const struct store_range range = {.space = space, .last_slot = SLOT_COUNT - 1};
    struct page last = {0};
    struct store_key behind = {0};
    enum rd_err err = RD_OK;
    while (err == RD_OK && !last.end) {
        struct page page = {0};
        err = store->ops->scan(store, &range, last.count > 0 ? &behind : NULL, PAGE_ROWS,
                               PAGE_BYTES, &page);
        page_free(&last);
        last = page;
        if (err == RD_OK && last.count > 0) {
            page_seal(&last);
            behind = address_of(space, &last.rows[last.count - 1]);
            bool wanted = start_goes_on(job->watch, what, (double)behind.slot / SLOT_COUNT);
            err = wanted ? take(job, space, &last) : RD_ECLOSED;
        }
    }
    page_free(&last);
    return err;
}

static enum rd_err copy_page(struct job *job, enum store_space space, const struct page *page) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < page->count && err == RD_OK; i++) {
        const struct store_row *row = &page->rows[i];
        struct store_put put = {
            .at = address_of(space, row), .value = row->value, .due_ms = row->due_ms};
        if (space == STORE_OBJECTS) { /* scans do not tell the digest */
            job->from->ops->look(job->from, &put.at, row_hash(&put.at), &put.new_digest,
                                 &put.is_live);
        }
        err = row->err == RD_OK ? store_put(job->to, &put) : row->err;
    }
    job->rows += page->count;
    job->unmerged_bytes += page->bytes;
    return err == RD_OK ? staging_commit(job->to, &job->unmerged_bytes) : err;
}

/* A page of the new store: each of its rows must be in the old one. */
static enum rd_err compare_page(struct job *job, enum store_space space, const struct page *page) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < page->count && err == RD_OK; i++) {
        const struct store_key at = address_of(space, &page->rows[i]);
        const struct blob *value = page->rows[i].value;
        struct blob *old = NULL;
        err = job->from->ops->get(job->from, &at, true, &old);
        if (err == RD_OK && (value == NULL || value->len != old->len ||
                             memcmp(value->bytes, old->bytes, old->len) != 0)) {
            err = RD_ECORRUPT;
        }
        blob_unref(old);
    }
    job->rows -= page->count;
    return err == RD_ENOTFOUND ? RD_ECORRUPT : err;
}

static bool counts_are_equal(const struct store *a, const struct store *b) {
    return a->level <= b->level && memcmp(a->live, b->live, sizeof a->live) == 0 &&
           memcmp(a->leaves, b->leaves,
                  (size_t)SLOT_COUNT * STORE_LEAVES_PER_SLOT * sizeof *a->leaves) == 0;
}

/* Fills the store of `fresh`, closes it, and compares what a new start finds there. */
static enum rd_err copy_all(struct job *job, const struct store_conf *fresh, char *reason) {
    enum rd_err err = store_open(fresh, &job->to, reason);
    if (err == RD_OK) {
        store_set_level(job->to, job->from->level);
        err = staging_commit(job->to, &job->unmerged_bytes);
    }
    for (int space = 0; space < STORE_SPACES && err == RD_OK; space++) {
        err = each_page(job, job->from, (enum store_space)space, "copying", copy_page);
    }
    err = err == RD_OK ? store_set_fsync(job->to, STORE_FSYNC_ALWAYS) : err;
    store_close(&job->to);
    err = err == RD_OK ? store_open(fresh, &job->to, reason) : err;
    for (int space = 0; space < STORE_SPACES && err == RD_OK; space++) {
        err = each_page(job, job->to, (enum store_space)space, "comparing", compare_page);
    }
    if (err == RD_OK && (job->rows != 0 || !counts_are_equal(job->from, job->to))) {
        err = disk_say(RD_ECORRUPT, reason, "the copy differs from the original");
    }
    store_close(&job->to);
    return err;
}

/* ---- files ----------------------------------------------------------------------------------- */

static enum rd_err convert(const struct store_conf *conf, const char *folder,
                           const struct stat *old, FILE *report, char *reason) {
    struct job job = {.watch = &conf->watch};
    struct store_conf original = *conf;
    struct store_conf fresh = *conf;
    original.locked = true;
    fresh.dir = folder;
    fresh.fsync = STORE_FSYNC_NO;
    fresh.stays_flat = true;
    if (mkdir(folder, 0700) != 0) {
        return disk_say(disk_errno(errno), reason, "cannot make %s: %s", folder, strerror(errno));
    }
    enum rd_err err = store_open(&original, &job.from, reason);
    err = err == RD_OK ? copy_all(&job, &fresh, reason) : err;
    store_close(&job.from);
    if (err != RD_OK) {
        return reason[0] != 0 ? err
                              : disk_say(err, reason, "cannot copy the rows: %s", rd_err_text(err));
    }
    err = staging_check(folder, report, reason);
    return err == RD_OK ? staging_move_in(conf, folder, old, reason) : err;
}

/* The check would report a database that another program has open as one that has problems. */
static enum rd_err try_alone(const char *dir, char *reason) {
    bool is_sqlite = store_engine_in(dir, STORE_ENGINE_BLOCKS) == STORE_ENGINE_SQLITE;
    const struct sqlite_file_spec spec = {.dir = dir,
                                          .name = SQLITE_FILE_NAME,
                                          .format_offset = is_sqlite ? SQLITE_FILE_ROWS_OFFSET : 0};
    sqlite3 *db = NULL;
    enum rd_err err = sqlite_file_open(&spec, SQLITE_FILE_INSPECT, &db, reason);
    sqlite_file_close(&db);
    reason[0] = 0;
    return err != RD_EEXIST
               ? RD_OK
               : disk_say(err, reason,
                          "%s/" SQLITE_FILE_NAME " is open in another program, such as "
                          "sqlite3; close it there and try again",
                          dir);
}

enum rd_err store_convert(const struct store_conf *conf, FILE *report,
                          char reason[STORE_REASON_BYTES]) {
    char path[PATH_MAX];
    struct stat old;
    int lock = -1;
    reason[0] = 0;
    if (stat(disk_path(path, conf->dir, SQLITE_FILE_NAME), &old) != 0) {
        return disk_say(RD_ENOTFOUND, reason, "%s is no data directory of a node: %s: %s",
                        conf->dir, SQLITE_FILE_NAME, strerror(errno));
    }
    enum rd_err err = sqlite_dir_lock(conf->dir, &lock, reason);
    if (err != RD_OK) {
        return err;
    }
    err = try_alone(conf->dir, reason);
    close(lock); /* the check takes it itself */
    if (err != RD_OK) {
        return err;
    }
    fprintf(report, "checking the original: ");
    if (store_check(conf->dir, report) != 0) {
        return disk_say(RD_ECORRUPT, reason,
                        "the check found problems; if rows are damaged, run the node until the "
                        "other replicas have repaired them, restart it once, and try again");
    }
    if ((err = sqlite_dir_lock(conf->dir, &lock, reason)) != RD_OK) {
        return err;
    }
    staging_clean_up(conf->dir, disk_path(path, conf->dir, FOLDER));
    if (store_engine_in(conf->dir, STORE_ENGINE_BLOCKS) != conf->engine) {
        err = convert(conf, path, &old, report, reason);
        staging_clean_up(conf->dir, path);
    }
    close(lock);
    return err;
}
