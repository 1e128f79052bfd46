/* The due list of a sorted run: its rows that have a due time, in the order of that.
 *
 * A list is written with its run and never changes, so it also has the rows that newer runs have
 * replaced since. It lies in the file of blocks; memory has only where its blocks are. It consists
 * of parts, each sorted on its own, so that a long one is written with little memory.
 *
 *   entry:  due time, less that of the entry before it in the block (varint); place;
 *           its kind, plus the length of the key (varint); key
 *   in the run's index, for each block: due time and place of its first entry, due time of its
 *           last, checksum, unit and length (32 bits each), `dense` and `left` (32 bits each)
 *
 * Numbers are big-endian, those without a size have 64 bits. */
#ifndef RD_STORE_TABLE_DUE_LIST_H
#define RD_STORE_TABLE_DUE_LIST_H

#include "base/buf.h"
#include "resp/slice.h"
#include "store/block/block_map.h"

enum {
    DUE_BLOCK_ENTRIES = 64, /* at most, and BLOCK_BYTES */
    DUE_KEY_MOST = 255,
    DUE_TAIL_MOST = 8 + 2 + DUE_KEY_MOST /* the bytes of an entry behind its time */
};

/* An entry without a name stands for all rows of its place that are due then. */
enum due_kind : uint8_t {
    DUE_DEAD,     /* no name: tombstones stay for a day, and it would be most of what they take */
    DUE_NAMELESS, /* a live row with a long key, or with a sub */
    DUE_NAMED
};

/* A position in the order of due rows. */
struct due_point {
    uint64_t due_ms, place;
};

/* True if `a` comes before `b`. */
static inline bool due_point_before(struct due_point a, struct due_point b) {
    return a.due_ms != b.due_ms ? a.due_ms < b.due_ms : a.place < b.place;
}

struct due_entry {
    struct due_point point;
    enum due_kind kind;
    struct resp_slice key; /* borrowed; empty unless it is DUE_NAMED */
};

struct due_block {
    struct block_ref ref; /* `first` is the place of its first entry */
    uint32_t left;        /* the blocks of its part from this one on */
    uint64_t first_ms, last_ms;
    /* A bit for each entry that scans need not show again (due_scan.h). It is not stored, and is
     * for the table's reader alone. */
    uint64_t stale;
};

/* The position of its first entry. */
static inline struct due_point due_block_first(const struct due_block *block) {
    return (struct due_point){block->first_ms, block->ref.first};
}

/* A zeroed one is empty. */
struct due_list {
    struct due_block *blocks; /* owned */
    size_t count;
    uint64_t bytes; /* of these in the file */
};

/* Frees and zeroes it. */
void due_list_free(struct due_list *list);

/* Appends what the run's index has of a list that is not empty. Error: RD_ENOMEM. */
enum rd_err due_list_encode(const struct due_list *list, struct buf *out);

/* Takes that from `rest`; `out` is empty, and is to be freed after an error too. Errors:
 * RD_ECORRUPT, RD_ENOMEM. */
enum rd_err due_list_decode(struct resp_slice *rest, struct due_list *out);

/* The entry of an object that has a due time; borrows from it. */
struct due_entry due_entry_of(const struct block_row *row);

/* Writes what follows the entry's time, at most DUE_TAIL_MOST bytes. Returns the byte behind it. */
uint8_t *due_entry_put_tail(const struct due_entry *entry, uint8_t *to);

/* What is left of a block that is being read. Zeroed at first, but for `rest`. */
struct due_reader {
    struct resp_slice rest;
    struct due_entry entry; /* the last one that was read */
    unsigned count;         /* of those */
};

/* Reads the next entry. RD_ENOTFOUND: there are no more; RD_ECORRUPT: what is there is none. */
enum rd_err due_reader_next(struct due_reader *reader);

#endif
