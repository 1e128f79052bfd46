/* The rows of several runs, or of one flat map, as one ordered sequence.
 *
 * Of the rows with one address only the newest is shown, and that may be an erasure. A block is
 * read when the scan gets to its first place. The last ones are kept for the next scan, which
 * mostly goes on where this one has ended. */
#ifndef RD_STORE_TABLE_RUN_SCAN_H
#define RD_STORE_TABLE_RUN_SCAN_H

#include "store/table/sections.h"

/* Where the scan stands in one run. */
struct run_cursor {
    const struct block_map *map;
    struct sorted_run *run;    /* NULL: the map is flat */
    struct block_position at;  /* the block */
    bool is_read;              /* it is, and these are valid: */
    struct block_row row;      /* the next one */
    struct block_reader block; /* what is behind that */
    uint64_t lost_end;         /* a lost block hides older rows below this place */
    size_t expected;           /* blocks below this number were asked of the disk */
    struct block_window window;
    struct block_ref held; /* the block in the window, unless the scan reads ahead */
};

/* Zeroed before its first use, but for the first four. */
struct run_scan {
    int fd;           /* of the blocks; borrowed */
    bool reads_ahead; /* for those who read whole runs */
    bool leaves_huge; /* the row of a huge block may be shown with NULL for its value: see `sole` */
    /* 0: it waits for the disk. Else it does so only for large blocks: where the disk would have to
     * bring another, it asks it for the next so many of each run, and fails with RD_EINCOMPLETE. */
    size_t cold_blocks;
    enum store_space space;
    uint64_t first_place, last_place;
    unsigned count;
    bool has_much;                      /* a window is too large to be kept */
    const struct block_ref *sole;       /* the last row's own block (BLOCK_ALONE_BYTES), or NULL */
    uint64_t places[SECTION_RUNS_MOST]; /* of each cursor's next row; UINT64_MAX: it has none */
    struct run_cursor cursors[SECTION_RUNS_MOST]; /* the newest first */
    struct {
        const struct block_ref *ref;
        unsigned cursor;
        struct block_position at;
        uint16_t first_slot, last_slot; /* that it may have rows of */
    } failed;                           /* the block of the last error */
};

/* Frees its memory; it can be used again. */
void run_scan_free(struct run_scan *scan);

/* Begins at the place `first`, to end with `last`: in a flat map, or in the runs of a section from
 * number `oldest` on. These are borrowed for as long as the scan goes on. */
void run_scan_map(struct run_scan *scan, const struct block_map *map, enum store_space space,
                  uint64_t first, uint64_t last);
void run_scan_section(struct run_scan *scan, const struct section *section, unsigned oldest,
                      uint64_t first, uint64_t last);

/* Likewise for all rows of one run. */
void run_scan_alone(struct run_scan *scan, struct sorted_run *run);

/* Right after that: leaves out the rows up to and with `at`, whose place is `first`. Errors:
 * RD_EIO, RD_ENOMEM, RD_EINCOMPLETE. */
enum rd_err run_scan_skip(struct run_scan *scan, const struct store_key *at);

/* The next row, borrowed until the next call; RD_ENOTFOUND: there are no more. After RD_ECORRUPT
 * the next call goes on behind the damaged block; after any other error it tries again. */
enum rd_err run_scan_next(struct run_scan *scan, struct block_row *out);

/* After RD_EIO: treats that block as damaged. */
void run_scan_give_up(struct run_scan *scan);

/* No row to come has a place below this. */
uint64_t run_scan_least(const struct run_scan *scan);

#endif
