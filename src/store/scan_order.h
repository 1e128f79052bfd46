/* Scans that wait: for the end of a commit that they are to see, a huge row, or the disk. */
#ifndef RD_STORE_SCAN_ORDER_H
#define RD_STORE_SCAN_ORDER_H

#include <stddef.h>
#include <stdint.h>

#include "store/common/row.h"
#include "store/common/types.h"
#include "store/page.h"

struct scan_order {
    struct scan_order *next;
    uint64_t token;
    size_t max_rows, max_bytes; /* as store_scan */
    bool due;                   /* by due time, up to before_ms; else by address, in `range` */
    uint64_t before_ms;
    struct store_range range;
    bool from_start;
    struct store_due behind; /* else behind this; of a scan by address only `at` counts */
    struct huge_row huge;
    unsigned disk_waits; /* so far */
};

/* A copy with an address of its own, of one that has no huge row's value. NULL: out of memory. */
struct scan_order *scan_order_copy(const struct scan_order *from);

/* Frees a copy, and those behind it. */
void scan_orders_free(struct scan_order *first);

#endif
