/* The objects of a large table: a log-structured merge tree for each range of places.
 *
 * Such a range is a section. A merge adds a sorted run to it, and now and then compacts the newest
 * runs, or all, into one (runs_plan.h). Sections keep each compaction small.
 *
 * 1. The rows of a section lie from its `first` place up to that of the next one.
 * 2. Of the rows with one address, that of the newest run counts. It may be an erasure.
 * 3. A block that is damaged or lost hides all older rows that it may have replaced: those in its
 *    range that its run's filter says yes to. So damage never brings back an old version. */
#ifndef RD_STORE_TABLE_SECTIONS_H
#define RD_STORE_TABLE_SECTIONS_H

#include "store/block/block_lookup.h"
#include "store/table/run.h"

#define SECTION_RUNS_MOST BLOCK_SOURCES_MOST

struct section {
    unsigned count;                          /* of runs; each array has the oldest first */
    struct bloom filters[SECTION_RUNS_MOST]; /* the runs', side by side for the processor's cache */
    struct sorted_run *runs[SECTION_RUNS_MOST]; /* a reference to each */
    uint64_t garbage_bytes[SECTION_RUNS_MOST];  /* an estimate of what newer rows have replaced */
};

/* A zeroed one has none. */
struct sections {
    struct section *all; /* owned */
    uint64_t *firsts;    /* owned: of each; that of the first one is 0 */
    size_t count, cap;
};

/* Frees and zeroes it. */
void sections_drop(struct sections *sections);

/* Appends a section that has the `kept` oldest runs of `like`, which may be NULL if that is 0.
 * Error: RD_ENOMEM. */
enum rd_err sections_add(struct sections *sections, uint64_t first, const struct section *like,
                         unsigned kept);

/* Gives the last section, which must have room, its newest run. Takes the reference. */
void sections_add_run(struct sections *sections, struct sorted_run *run, uint64_t garbage_bytes);

/* Fills `to`, which is empty, with the same runs. Error: RD_ENOMEM; `to` is still to be dropped. */
enum rd_err sections_copy(struct sections *to, const struct sections *from);

/* Likewise makes sections of about `bytes` each out of the blocks of a flat table. Nothing is read,
 * so their runs have no filter. */
enum rd_err sections_cut(struct sections *to, const struct block_map *flat, uint64_t bytes);

/* The number of the section that `place` belongs to; there must be one. */
size_t sections_find(const struct sections *sections, uint64_t place);

/* The last place that belongs to section `i`. */
uint64_t sections_last_place(const struct sections *sections, size_t i);

/* The bytes of its runs from number `oldest` on. */
uint64_t section_run_bytes(const struct section *section, unsigned oldest);

/* The runs of all sections, the bytes of their rows, and those of their blocks in the file. */
size_t sections_runs(const struct sections *sections);
uint64_t sections_bytes(const struct sections *sections);
uint64_t sections_stored_bytes(const struct sections *sections);

/* True if one of the `count` oldest runs has due times but no list of them. */
bool section_lacks_due_list(const struct section *section, unsigned count);

/* True if there are runs, and their lists have all due times; else the catalogue has these. */
bool sections_list_all_due(const struct sections *sections);

/* True if any run has a due list. */
bool sections_have_due_list(const struct sections *sections);

/* Begins to fetch what section_filter reads from memory. */
void section_prefetch(const struct section *section, const struct bloom_probe *probe);

/* The newest of the `count` oldest runs whose filter says yes; -1: none. */
int section_filter(const struct section *section, unsigned count, const struct bloom_probe *probe);

/* The blocks of the `count` oldest runs that may have rows of a place. */
void section_sources(const struct section *section, unsigned count, const struct bloom_probe *probe,
                     struct block_sources *out);

/* A new row is coming for that place: counts what it most likely replaces as garbage. */
void section_count_garbage(struct section *section, const struct bloom_probe *probe);

#endif
