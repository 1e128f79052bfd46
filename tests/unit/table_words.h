/* A table under test beside an array of what it should hold, and words for what is done to them. */
#ifndef RD_TESTS_TABLE_WORDS_H
#define RD_TESTS_TABLE_WORDS_H

#include "base/prng.h"
#include "store/compaction/table_merge.h"
#include "tests/lib/crowd.h"

enum { ROWS = 1500, LONGEST = 200000, MOST_DUE = 40, MOST_UNITS = 1 << 16 };

/* An address that may have a row. */
struct spot {
    struct store_key at; /* without the key */
    uint64_t hash, place;
    uint8_t key[CROWD_KEY_BYTES];
};

/* What is there. Its value is a part of `noise`. */
struct state {
    bool there, live;
    uint64_t due, digest;
    size_t from, len;
};

extern struct spot spots[ROWS]; /* in the order of rows */
extern uint8_t noise[2 * LONGEST];

/* What the reader's table has, and what it will have after the next merge. */
extern struct state now[ROWS], then[ROWS];

extern struct prng prng;
extern char dir[64];
extern char reason[STORE_REASON_BYTES];
extern struct memtable mem;
extern struct table_writer writer;
extern struct table reader;

/* Before and after each test: an open table without rows. */
void setup(void);
void setup_with_runs(void); /* it gets them as soon as it has 60 KB */
void teardown(void);

void open_table(void);
void close_table(void);
void reopen(void);

struct store_key address(const struct spot *spot);

/* Is `row` number `i`, as `state` says? */
bool same(const struct block_row *row, unsigned i, const struct state *state);

/* The reader finds what `model` has: one row out of `step`, all by scans, or all in every way. */
void expect_gets(const struct state *model, unsigned step);
void expect_scans(const struct state *model);
void expect_all(const struct state *model);

/* A scan finds the rows that are due, and no others. */
void expect_due(const struct state *model);

/* The blocks are sound, and no two lie in one place. Returns the bytes of all of them. */
uint64_t expect_blocks(void);

/* Puts a row into the memtable, or erases it. */
void put(unsigned i, bool erase, size_t len);

/* Empties the memtable. */
void empty_memtable(void);

/* The length of a value: most are short. */
size_t any_len(void);

/* So many rows from `from` on, of which one out of `parts` is left alone and `erased` percent go. */
void put_some(unsigned from, unsigned count, unsigned parts, unsigned erased);

/* The steps of a merge, and all of them. */
void merge_rows(void);
void save(bool commit);
void adopt(void);
void merge(void);

#endif
