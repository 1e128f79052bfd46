/* Windows on the due lists of all runs: some thousand entries that follow each other, in memory.
 *
 * A table may have a thousand lists, and to begin at some time means to read a block of each. So
 * that is done once for many pages of a scan. There are a few windows, since several walks go on
 * at once, each at a time of its own. They hold for one table: a merge ends them all. */
#ifndef RD_STORE_TABLE_DUE_WINDOW_H
#define RD_STORE_TABLE_DUE_WINDOW_H

#include "store/table/sections.h"

enum { DUE_WINDOWS = 6 };

/* An entry in a window. */
struct due_item {
    struct due_point point;
    struct due_block *block; /* that has it; NULL: it was made from its row */
    uint32_t key_at;         /* in `keys` */
    uint8_t key_len;
    uint8_t number; /* in its block */
    uint8_t run;    /* in its section */
    enum due_kind kind;
};

/* It has all entries from `first` up to and with `last` that were not known to be stale. */
struct due_window {
    struct due_point first, last; /* last.due_ms is UINT64_MAX if no entry follows */
    struct buf items, keys;       /* the items are in order */
    uint64_t used;                /* `uses` when it was last asked for; 0: it is not filled */
};

/* Zeroed: there are none. */
struct due_windows {
    struct due_window all[DUE_WINDOWS];
    uint64_t uses;
    bool met_damage; /* in a list: its run should be rewritten soon */
};

/* Frees and zeroes them. */
void due_windows_forget(struct due_windows *windows);

/* Finds or fills the window that has `from`, out of the file `fd`. It is borrowed until the next
 * call. The rows of a run stand in for its damaged list. Errors: RD_EIO, RD_ENOMEM. */
enum rd_err due_windows_get(struct due_windows *windows, const struct sections *sections, int fd,
                            struct due_point from, const struct due_window **out);

/* The first item that is not before `from`, and the one behind the last. */
const struct due_item *due_window_seek(const struct due_window *window, struct due_point from);
const struct due_item *due_window_end(const struct due_window *window);

#endif
