/* Looking through all rows of the sqlite engine: at a start, for a rebuild, and for --check-store.
 *
 * Counts and leaves are not stored, because each commit would write twice as many pages. */
#include "store/sqlite_engine/sqlite_survey.h"

#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include "base/hash.h"
#include "store/common/disk.h"
#include "store/common/file_watch.h"
#include "store/sqlite_engine/sqlite_synced.h"

#define REBUILT_FILE "data.rebuilt.db"
#define DAMAGED_FILE "data.damaged.db"
#define LOG_DAMAGED SQLITE_FILE_NAME "-wal is damaged, and acknowledged writes in it are lost"
#define LOG_MISSING SQLITE_FILE_NAME "-wal is missing or incomplete" FILE_WATCH_ADVICE
#define START_EMPTY "start the node with an empty dir, and the other replicas will fill it"
#define ROWS_PER_REPORT 4096 /* to the watch; a rebuild commits as often */

struct survey {
    struct sqlite_rows *rows;
    const struct start_watch *watch;
    struct store *counts;     /* or NULL */
    struct sqlite_rows *copy; /* that gets each sound row; or NULL */
    FILE *report;             /* that hears of each damaged row; or NULL */
    int64_t last_id;          /* of the table; 0: not known */
    int64_t id;               /* of the row that was read last */
    uint64_t sound, damaged;
    uint16_t slot;      /* that the walk through the index of objects has come to, */
    uint64_t slot_rows; /* and how many rows it has met there */
    uint64_t sum;       /* of ids and addresses: the table and its index must give the same */
};

static enum rd_err take_row(struct survey *survey, const struct sqlite_row *row) {
    const struct store_key *at = &row->at;
    if (row->now.value == NULL) {
        survey->damaged++;
        if (survey->report != NULL) {
            fprintf(survey->report, "%s: row %lld, in slot %u: the checksum is wrong\n",
                    rows_table(at->space), (long long)row->id, at->slot);
        }
        return RD_OK;
    }
    const struct batch_row put = {.at = *at, .now = row->now, .hash = row_hash(at)};
    survey->sound++;
    if (survey->counts != NULL && at->space == STORE_OBJECTS) {
        store_counts_change(survey->counts, at, put.hash, false, row->now.live, 0, row->now.digest);
    }
    return survey->copy == NULL ? RD_OK : rows_put(survey->copy, &put, 1);
}

static enum rd_err tell_progress(const struct survey *survey) {
    double share = survey->id < survey->last_id ? (double)survey->id / (double)survey->last_id : 1;
    const char *what = survey->copy == NULL ? "reading its rows" : "rebuilding its database";
    if (!start_goes_on(survey->watch, what, share)) {
        return RD_ECLOSED;
    }
    return survey->copy == NULL
               ? RD_OK
               : sqlite_file_run(survey->copy->db, "COMMIT; PRAGMA wal_checkpoint; BEGIN");
}

/* The index of objects tells which slots need fine leaves, before their rows are counted. */
static void enter_slot(struct survey *survey, uint16_t slot) {
    if (slot != survey->slot) {
        fine_leaves_expect(&survey->counts->fine_leaves, survey->slot, survey->slot_rows);
        survey->slot = slot;
        survey->slot_rows = 0;
    }
    survey->slot_rows++;
}

/* Goes through the rows of ROWS_BY_ID or ROWS_IN_INDEX. */
static enum rd_err walk(struct survey *survey, enum store_space space, int statement) {
    sqlite3_stmt *stmt = survey->rows->stmts[space][statement];
    struct sqlite_row row;
    enum rd_err err = RD_OK;
    for (uint64_t n = 1; err == RD_OK && (err = rows_next(stmt, space, &row)) == RD_OK; n++) {
        uint64_t place = (uint64_t)sqlite3_column_int64(stmt, 1);
        survey->sum ^= (row_hash(&row.at) + place) * hash_factor((uint64_t)row.id);
        if (statement == ROWS_BY_ID) {
            survey->id = row.id;
            err = take_row(survey, &row);
            blob_unref(row.now.value);
        } else if (space == STORE_OBJECTS) {
            enter_slot(survey, row.at.slot);
        }
        if (err == RD_OK && n % ROWS_PER_REPORT == 0) {
            err = tell_progress(survey);
        }
    }
    sqlite3_reset(stmt);
    return err == RD_ENOTFOUND ? RD_OK : err;
}

static enum rd_err walk_table(struct survey *survey, enum store_space space, int64_t behind_id) {
    sqlite3_bind_int64(survey->rows->stmts[space][ROWS_BY_ID], 1, behind_id);
    return walk(survey, space, ROWS_BY_ID);
}

/* ---- rebuilding ------------------------------------------------------------------------------ */

bool survey_mark_damaged(const char *dir) {
    char path[PATH_MAX];
    int fd = open(disk_path(path, dir, SQLITE_REBUILD_MARK), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd >= 0 && close(fd) == 0;
}

/* Steps over pages that cannot be read by asking for higher ids, in strides that grow slowly. The
 * meta rows say who the node is: without all of them it must not start. */
static enum rd_err copy_table(struct survey *survey, enum store_space space) {
    int64_t behind = 0;
    enum rd_err err;
    survey->id = 0;
    survey->damaged = 0;
    while ((err = walk_table(survey, space, behind)) == RD_ECORRUPT && space != STORE_META) {
        behind = behind > survey->id ? behind : survey->id;
        if (behind > INT64_MAX / 2) {
            return RD_OK;
        }
        behind += 1 + behind / 64 - survey->id / 64;
    }
    return err == RD_OK && space == STORE_META && survey->damaged > 0 ? RD_ECORRUPT : err;
}

/* Below a damaged inner page no row can be found. A node that has lost most of its keys must not
 * count as their replica, nor put a nearly empty file in the place of the old one. */
static enum rd_err copy_objects(struct survey *survey) {
    sqlite3_int64 indexed = 0;
    (void)sqlite_file_number(survey->rows->db,
                             "SELECT count(place) FROM objects INDEXED BY objects_place", &indexed);
    enum rd_err err = copy_table(survey, STORE_OBJECTS);
    return err == RD_OK && survey->sound < (uint64_t)indexed / 2 ? RD_ECORRUPT : err;
}

static enum rd_err make_copy(struct survey *survey, const struct store_conf *conf, char *reason) {
    struct sqlite_rows copy = {0};
    int format = 0;
    disk_remove(conf->dir, REBUILT_FILE "-wal");
    disk_remove(conf->dir, REBUILT_FILE);
    survey->copy = &copy;
    enum rd_err err = sqlite_file_format(survey->rows->db, &format);
    err = err == RD_OK ? rows_open(&copy, conf, REBUILT_FILE, SQLITE_FILE_SERVE, reason) : err;
    err = err == RD_OK ? sqlite_file_run(copy.db, "BEGIN") : err;
    err = err == RD_OK ? rows_put_level(&copy, (unsigned)(format - ROWS_FIRST_FORMAT)) : err;
    err = err == RD_OK ? copy_objects(survey) : err;
    for (int space = STORE_OBJECTS + 1; space < STORE_SPACES && err == RD_OK; space++) {
        err = copy_table(survey, (enum store_space)space);
    }
    err = err == RD_OK ? sqlite_file_run(copy.db, "COMMIT; PRAGMA wal_checkpoint") : err;
    rows_close(&copy);
    survey->copy = NULL;
    return err;
}

/* Closes `rows`. The damaged file stays under another name: it may be the only replica. */
static enum rd_err rebuild(struct sqlite_rows *rows, const struct store_conf *conf, char *reason) {
    struct survey survey = {.rows = rows, .watch = &conf->watch};
    char path[PATH_MAX];
    char other[PATH_MAX];
    enum rd_err err = make_copy(&survey, conf, reason);
    rows_close(rows);
    if (err != RD_OK) {
        disk_remove(conf->dir, REBUILT_FILE);
        return disk_say(err, reason, "%s/" SQLITE_FILE_NAME " is damaged and cannot be rebuilt: %s",
                        conf->dir, err != RD_ECORRUPT ? rd_err_text(err) : START_EMPTY);
    }
    disk_remove(conf->dir, DAMAGED_FILE);
    int kept = link(disk_path(path, conf->dir, SQLITE_FILE_NAME),
                    disk_path(other, conf->dir, DAMAGED_FILE));
    err = sqlite_file_replace(conf->dir, disk_path(path, conf->dir, REBUILT_FILE), reason);
    if (err == RD_OK) {
        disk_remove(conf->dir, SQLITE_REBUILD_MARK);
        fprintf(stderr,
                "store: the database in %s was damaged and has been rebuilt; rows that could not "
                "be read will be fetched from the other replicas%s\n",
                conf->dir, kept == 0 ? "; the damaged file is kept as " DAMAGED_FILE : "");
    }
    return err;
}

/* ---- starting -------------------------------------------------------------------------------- */

/* RD_ECORRUPT: a page cannot be read, or an index does not fit its table. */
static enum rd_err count(struct sqlite_rows *rows, const struct store_conf *conf,
                         struct store *store) {
    struct survey survey = {.rows = rows, .watch = &conf->watch, .counts = store};
    sqlite3_int64 last_id = 0;
    enum rd_err err = sqlite_file_number(rows->db, "SELECT max(id) FROM objects", &last_id);
    survey.last_id = last_id;
    store_counts_reset(store);
    for (int space = 0; space < STORE_SPACES && err == RD_OK; space++) {
        err = walk(&survey, (enum store_space)space, ROWS_IN_INDEX);
        if (space == STORE_OBJECTS) {
            fine_leaves_expect(&store->fine_leaves, survey.slot, survey.slot_rows);
        }
        err = err == RD_OK ? walk_table(&survey, (enum store_space)space, 0) : err;
    }
    return err == RD_OK && survey.sum != 0 ? RD_ECORRUPT : err;
}

enum rd_err survey_open(struct sqlite_rows *rows, const struct store_conf *conf,
                        struct store *store, char reason[STORE_REASON_BYTES]) {
    char mark[PATH_MAX];
    enum rd_err err = rows_open(rows, conf, SQLITE_FILE_NAME, SQLITE_FILE_SERVE, reason);
    if (err != RD_OK) {
        return err;
    }
    bool marked = access(disk_path(mark, conf->dir, SQLITE_REBUILD_MARK), F_OK) == 0;
    bool lost = false;
    err = synced_look(rows->db, ROWS_PAGE_BYTES, &lost);
    if (lost) {
        return disk_say(RD_ECORRUPT, reason, "%s/" LOG_DAMAGED ": " START_EMPTY, conf->dir);
    }
    if (!marked && synced_is_behind(rows->db, conf->dir)) {
        return disk_say(RD_ECORRUPT, reason, "%s/" LOG_MISSING, conf->dir);
    }
    err = err != RD_OK ? err : marked ? RD_ECORRUPT : count(rows, conf, store);
    if (err == RD_ECORRUPT) {
        store->losses++;
        err = rebuild(rows, conf, reason);
        err =
            err == RD_OK ? rows_open(rows, conf, SQLITE_FILE_NAME, SQLITE_FILE_SERVE, reason) : err;
        err = err == RD_OK ? count(rows, conf, store) : err;
    }
    return err;
}

/* ---- checking -------------------------------------------------------------------------------- */

static uint64_t check_rows(struct sqlite_rows *rows, const char *dir, FILE *report) {
    uint64_t counts[STORE_SPACES];
    uint64_t problems = sqlite_file_check(rows->db, report);
    bool lost = false;
    if (synced_look(rows->db, ROWS_PAGE_BYTES, &lost) != RD_OK || lost) {
        fprintf(report, "%s\n", lost ? LOG_DAMAGED : "the count of synced commits cannot be read");
        problems++;
    } else if (synced_is_behind(rows->db, dir)) {
        fprintf(report, "%s\n", LOG_MISSING);
        problems++;
    }
    for (int space = 0; space < STORE_SPACES; space++) {
        struct survey survey = {.rows = rows, .report = report};
        enum rd_err err = walk_table(&survey, (enum store_space)space, 0);
        if (err != RD_OK) {
            fprintf(report, "%s: the rows behind row %lld cannot be read: %s\n",
                    rows_table((enum store_space)space), (long long)survey.id, rd_err_text(err));
        }
        problems += survey.damaged + (err != RD_OK);
        counts[space] = survey.sound;
    }
    store_report_summary(report, counts, problems);
    return problems;
}

uint64_t store_sqlite_check(const char *dir, FILE *report) {
    const struct store_conf conf = {.dir = dir};
    char reason[STORE_REASON_BYTES] = "";
    struct sqlite_rows rows = {0};
    uint64_t problems = 1;
    int lock = -1;
    if (sqlite_dir_lock(dir, &lock, reason) == RD_OK &&
        rows_open(&rows, &conf, SQLITE_FILE_NAME, SQLITE_FILE_INSPECT, reason) == RD_OK) {
        problems = check_rows(&rows, dir, report);
    } else {
        fprintf(report, "%s\n", reason);
    }
    rows_close(&rows);
    if (lock >= 0) {
        close(lock);
    }
    return problems;
}
