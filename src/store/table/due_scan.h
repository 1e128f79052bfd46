/* The objects of a table in the order of their due times.
 *
 * They come from the due lists of its runs (due_list.h). A flat table has none, nor have the runs
 * of older releases: until the last of those is rewritten, the catalogue's table `due` lists all.
 *
 * An entry of a list is stale once a newer run has its row. The filters nearly always rule that
 * out. Otherwise the row is read, and a stale entry is marked in memory, so that it is read once.
 * One scan at a time for each table, and no table_scan beside it. */
#ifndef RD_STORE_TABLE_DUE_SCAN_H
#define RD_STORE_TABLE_DUE_SCAN_H

#include "store/table/table.h"

/* What a scan knows of the row that it shows. */
enum due_shown {
    DUE_SHOWN_NAME,  /* its address and due time */
    DUE_SHOWN_WHOLE, /* all, as table_scan_next shows it */
    DUE_SHOWN_STALE, /* nothing is due at that time and address: it says how far the scan is */
    DUE_SHOWN_DAMAGE /* a block is damaged, with rows from its slot to `last_slot` at most */
};

/* The caller sets the first five, and zeroes the rest. */
struct due_scan {
    struct table *table;
    const struct store_due *behind; /* borrowed; NULL: from the start */
    uint64_t before_ms;             /* the last time that it shows */
    bool leaves_huge;               /* as in struct run_scan */
    unsigned most_skipped;          /* so many tombstones may be left out: each costs a read */

    unsigned tombstones; /* that it has met, while `most_skipped` is not 0 */
    enum due_shown shown;
    uint16_t last_slot;

    sqlite3_stmt *catalogue;           /* NULL: it reads the lists */
    const struct due_window *window;   /* of these */
    const struct due_item *item, *end; /* those at `point`; the next ones begin at `end` */
    const struct due_item *expected;   /* the disk was asked for the rows of those before it */
    struct due_point point;            /* of the entry at hand */
    bool is_nameless;                  /* that is, or the entry before it at the same point was */
    bool reads_place;                  /* `rows` goes through its place */
    bool may_be_due;                   /* some row there, by what it has shown so far */
    struct table_scan rows;
};

/* Begins it; it is to be ended after an error too. Errors as due_scan_next. */
enum rd_err due_scan_begin(struct due_scan *scan);

/* The next row, borrowed until the next call, and `shown`. RD_ENOTFOUND: there are no more.
 * Errors: RD_ECORRUPT (the catalogue is), RD_EIO, RD_ENOMEM. */
enum rd_err due_scan_next(struct due_scan *scan, struct block_row *out);

/* Ends it. A zeroed one is fine. */
void due_scan_end(struct due_scan *scan);

/* True if the due list of `run` is in order, and has just what the rows of the run call for. Rows
 * that cannot be read excuse a difference. Reads all of both from the file `fd`. */
bool due_list_fits(struct sorted_run *run, int fd);

#endif
