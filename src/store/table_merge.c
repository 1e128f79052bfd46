/* Merging rows into blocks; see table_merge.h.
 *
 * 1. All rows of a place are in one block.
 * 2. A block that no row belongs to stays where it is, but among many that change, where only long ones do; its address stays in its list, which both maps share if all of it stays.
 * 3. Units of the file are free if no block of the reader's table or of a snapshot lies there: so
 *    the last merge must have been adopted when a new one begins.
 */
#include "store/table_merge.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include "replication/values/key_order.h"
#include "store/table_salvage.h"
#include "store/timing.h"

#define SMALL_BYTES (BLOCK_BYTES / 4) /* a block that would have less takes in the next one */
#define FETCH_AHEAD 8
#define NEAR_BLOCKS 16
#define WINDOW_BYTES ((size_t)128 << 10)
#define DISK_US 30          /* a block that takes longer to read has come from the disk */
#define EXPECTED_BLOCKS 256 /* so many are then asked for at once */
#define PATIENCE_US 20000000
#define MUCH_BYTES ((uint64_t)16 << 20)
#define FULL_US 10000000
#define ROOM_BYTES ((uint64_t)1 << 20)

/* A row that was put out. */
struct out_row {
    uint64_t place;
    size_t at; /* in `out` */
};

/* The merge of one space. */
struct merging {
    struct table_writer *writer;
    const atomic_bool *packs; /* see merge_progress */
    enum store_space space;
    const struct block_map *old;
    struct block_map *new;
    struct block_position at;      /* the next old block */
    bool dense;                    /* most of those around it change */
    const struct mem_sorted *next; /* the next row */
    const struct mem_sorted *end;
    uint8_t *out; /* owned: rows that are in no new block yet */
    size_t len, cap;
    struct out_row *marks; /* owned */
    size_t count, marks_cap;
    struct block_window window; /* where the old block was read */
    uint64_t expected;          /* the first place of the last block that was asked for ahead */
};

/* ---- new blocks ------------------------------------------------------------------------------------ */

/* The number of rows of the next block: as many as fit into `limit` bytes, at least one, and all of the last place. */
static size_t cut(const struct merging *m, size_t limit) {
    size_t best = 0;
    for (size_t i = 1; i < m->count && (best == 0 || m->marks[i].at <= limit); i++) {
        if (m->marks[i].place != m->marks[i - 1].place) {
            best = i;
        }
    }
    return best == 0 ? m->count : best;
}

/* Writes the first rows as a block. */
static enum rd_err put_block(struct merging *m, size_t rows) {
    struct block_ref ref;
    size_t len = rows == m->count ? m->len : m->marks[rows].at;
    enum rd_err err = block_write(&m->writer->blocks, m->marks[0].place, m->out, len, &ref);
    if (err == RD_OK) {
        err = block_map_add(m->new, &ref);
    }
    m->len -= len;
    m->count -= rows;
    memmove(m->out, m->out + len, m->len);
    for (size_t i = 0; i < m->count; i++) {
        m->marks[i] = (struct out_row){m->marks[i + rows].place, m->marks[i + rows].at - len};
    }
    return err;
}

/* Writes all of them. The last two blocks are of the same size: most others will grow, too. */
static enum rd_err put_all(struct merging *m) {
    enum rd_err err = RD_OK;
    while (err == RD_OK && m->count > 0) {
        bool two = m->len > BLOCK_BYTES && m->len <= 2 * BLOCK_BYTES;
        err =
            put_block(m, m->len <= BLOCK_BYTES ? m->count : cut(m, two ? m->len / 2 : BLOCK_BYTES));
    }
    return err;
}

/* Room for a row, to be filled. */
static enum rd_err add(struct merging *m, uint64_t place, size_t len, uint8_t **to) {
    if (m->len > 2 * BLOCK_BYTES && place != m->marks[m->count - 1].place) {
        enum rd_err err = put_block(m, cut(m, BLOCK_BYTES));
        if (err != RD_OK) {
            return err;
        }
    }
    if (m->len + len > m->cap) {
        size_t cap = m->len + len < 4 * BLOCK_BYTES ? 4 * BLOCK_BYTES : 2 * (m->len + len);
        uint8_t *out = realloc(m->out, cap);
        if (out == NULL) {
            return RD_ENOMEM;
        }
        m->out = out;
        m->cap = cap;
    }
    if (m->count == m->marks_cap) {
        size_t cap = m->marks_cap == 0 ? 256 : 2 * m->marks_cap;
        struct out_row *marks = realloc(m->marks, cap * sizeof *marks);
        if (marks == NULL) {
            return RD_ENOMEM;
        }
        m->marks = marks;
        m->marks_cap = cap;
    }
    m->marks[m->count++] = (struct out_row){place, m->len};
    *to = m->out + m->len;
    m->len += len;
    return RD_OK;
}

/* ---- rows ------------------------------------------------------------------------------------------ */

static enum rd_err note_due(struct table_writer *writer, const struct mem_row *row, uint64_t due_ms,
                            bool put) {
    if (writer->due_count == writer->due_cap) {
        size_t cap = writer->due_cap == 0 ? 64 : 2 * writer->due_cap;
        struct due_change *due = realloc(writer->due, cap * sizeof *due);
        if (due == NULL) {
            return RD_ENOMEM;
        }
        writer->due = due;
        writer->due_cap = cap;
    }
    writer->due[writer->due_count++] = (struct due_change){row, due_ms, put};
    return RD_OK;
}

/* A row from memory takes the place of `old`, if there is one. */
static enum rd_err put_new(struct merging *m, const struct mem_sorted *sorted,
                           const struct block_row *old) {
    const struct mem_row *row = sorted->row;
    const struct block_row new = {
        .at = mem_row_key(row),
        .place = sorted->place,
        .digest = row->digest,
        .due_ms = row->due_ms,
        .value = row->value == NULL ? NULL : row->value->bytes,
        .value_len = row->value == NULL ? 0 : row->value->len,
        .live = row->live,
    };
    enum rd_err err = RD_OK;
    uint64_t was_due = old == NULL ? 0 : old->due_ms;
    uint64_t due = row->value == NULL ? 0 : row->due_ms;
    if (m->space == STORE_OBJECTS && was_due != due) {
        err = was_due == 0 ? RD_OK : note_due(m->writer, row, was_due, false);
        err = err != RD_OK || due == 0 ? err : note_due(m->writer, row, due, true);
    }
    if (err == RD_OK && row->value != NULL) {
        uint8_t *to;
        size_t len = block_row_bytes(&new);
        err = add(m, new.place, len, &to);
        if (err == RD_OK) {
            block_row_write(&new, to);
        }
    }
    return err;
}

/* Begins to bring 128 bytes closer; NULL does no harm. */
static void fetch(const void *bytes) {
    __builtin_prefetch(bytes);
    __builtin_prefetch((const void *)((uintptr_t)bytes + 64));
}

/* All rows from memory that come before `old`, and the one that takes its place, whichever there are. Without `old`: those in front of place `end`. */
static enum rd_err put_before(struct merging *m, const struct block_row *old, uint64_t end,
                              bool *replaced) {
    enum rd_err err = RD_OK;
    *replaced = false;
    for (; err == RD_OK && !*replaced && m->next < m->end; m->next++) {
        const struct mem_sorted *next = m->next;
        if (next->place > (old == NULL ? end : old->place)) {
            break;
        }
        if (old != NULL && next->place == old->place) {
            struct store_key at = mem_row_key(next->row);
            int order = row_compare_placed(&at, next->place, &old->at, old->place);
            if (order > 0) {
                break;
            }
            *replaced = order == 0;
        }
        if (m->end - next >
            FETCH_AHEAD) { /* neighbours in order are far from each other in memory */
            fetch(next[FETCH_AHEAD].row);
            fetch(next[FETCH_AHEAD / 2].row->value);
        }
        err = put_new(m, next, *replaced ? old : NULL);
    }
    return err;
}

/* ---- old blocks ------------------------------------------------------------------------------------ */

static void note_lost(struct merging *m, struct block_position at) {
    uint16_t first;
    uint16_t last;
    if (m->space != STORE_OBJECTS) {
        return;
    }
    table_slots_of(m->old, at, &first, &last);
    for (unsigned slot = first; slot <= last; slot++) {
        m->writer->lost[slot / 8] |= (uint8_t)(1u << (slot % 8));
    }
    m->writer->lost_any = true;
}

/* The disk says that it cannot read a block. It may think better of it; if not, the block is lost, as one with a wrong checksum is, or nothing would ever
 * be merged again. Many of them are rather a disk that is not there. */
static bool is_hopeless(struct table_writer *writer) {
    uint64_t now = timing_now_us();
    if (writer->unread_since_us == 0) {
        writer->unread_since_us = now;
    }
    return now - writer->unread_since_us >= PATIENCE_US && writer->unread++ < TABLE_MOST_UNREAD;
}

/* Do half of the next blocks change, or more? All do while the merge packs. */
static bool changes_most(struct merging *m) {
    const struct block_list *list = m->old->lists[m->at.list];
    uint32_t left = list->count - 1 - m->at.index;
    uint32_t near = left < NEAR_BLOCKS ? left : NEAR_BLOCKS;
    if (atomic_load(m->packs)) {
        m->dense = true;
    } else if (near >= NEAR_BLOCKS / 4) { /* at the end of a list it is as before */
        m->dense = m->end - m->next > near / 2 &&
                   m->next[near / 2].place < list->refs[m->at.index + near].first;
    }
    return m->dense;
}

/* How much to read at once. Where most blocks change, and lie behind each other as the last merge has written them, one call for many costs less. */
static size_t ahead(struct merging *m) {
    const struct block_list *list = m->old->lists[m->at.list];
    uint32_t far =
        m->at.index + NEAR_BLOCKS < list->count ? m->at.index + NEAR_BLOCKS : list->count - 1;
    uint32_t units = list->refs[far].unit - list->refs[m->at.index].unit;
    return changes_most(m) && units <= 2 * NEAR_BLOCKS ? WINDOW_BYTES : 0;
}

/* Asks the disk for the short blocks that are needed next. */
static void expect_more(struct merging *m) {
    struct block_position at = m->at;
    for (ptrdiff_t i = 0; i < EXPECTED_BLOCKS && (m->dense || i < m->end - m->next); i++) {
        at = m->dense ? block_map_next(m->old, at) : block_map_seek(m->old, m->next[i].place);
        const struct block_ref *ref = block_map_at(m->old, at);
        if (ref == NULL) {
            return;
        }
        if (ref->first > m->expected && ref->bytes <= BLOCK_LONG_BYTES) {
            block_expect(m->writer->blocks.fd, ref);
            m->expected = ref->first;
        }
    }
}

/* Reads the next old block. Scattered ones that the system does not have in memory would come from
 * the disk one by one, and it brings many at once several times as fast. */
static enum rd_err read_old(struct merging *m, const struct block_ref *ref,
                            struct block_reader *out) {
    const size_t more = ahead(m);
    const uint64_t began_us = more == 0 ? timing_now_us() : 0;
    enum rd_err err = block_read_near(m->writer->blocks.fd, ref, m->space, more, &m->window, out);
    if (more == 0 && timing_now_us() - began_us > DISK_US) {
        expect_more(m);
    }
    return err;
}

/* All rows of a long block share a place. Without a new one there it stays, whatever is put behind it: it may have many MB, which else each merge would read and write again. */
static bool stays(const struct merging *m, const struct block_ref *ref) {
    return ref != NULL && ref->bytes > BLOCK_LONG_BYTES && m->len == 0 &&
           (m->next == m->end || m->next->place > ref->first);
}

/* The next old block and the rows that belong to it; without one, all rows that are left. */
static enum rd_err merge_block(struct merging *m) {
    const struct block_ref *ref = block_map_at(m->old, m->at);
    struct block_reader block = {.space = m->space};
    uint64_t end = UINT64_MAX; /* the last place that belongs here */
    enum rd_err err = RD_OK;
    if (ref != NULL) {
        err = stays(m, ref) ? block_map_add(m->new, ref) : read_old(m, ref, &block);
        if (err == RD_ECORRUPT || (err == RD_EIO && is_hopeless(m->writer))) {
            note_lost(m, m->at);
            block = (struct block_reader){.space = m->space};
            err = RD_OK;
        }
        m->at = block_map_next(m->old, m->at);
        const struct block_ref *next = block_map_at(m->old, m->at);
        end = next == NULL ? end : next->first - 1;
    }
    while (err == RD_OK) {
        struct block_row old;
        const uint8_t *from = block.at;
        bool replaced;
        err = block_next(&block, &old);
        if (err != RD_OK) {
            break;
        }
        err = put_before(m, &old, end, &replaced);
        if (err == RD_OK && !replaced) {
            uint8_t *to;
            size_t len = (size_t)(block.at - from);
            err = add(m, old.place, len, &to);
            if (err == RD_OK) {
                memcpy(to, from, len);
            }
        }
    }
    bool replaced;
    return err == RD_ENOTFOUND ? put_before(m, NULL, end, &replaced) : err;
}

/* Takes over the blocks in front of the one that `place` belongs to. Where most of them change the others are written anew, too: so what is free lies together, and so will what
 * the next merge writes. */
static enum rd_err pass(struct merging *m, uint64_t place) {
    enum rd_err err = RD_OK;
    while (err == RD_OK && m->at.list < m->old->count) {
        struct block_position next = block_map_next(m->old, m->at);
        const struct block_ref *behind = block_map_at(m->old, next);
        if (m->at.index == 0 && m->at.list + 1 < m->old->count &&
            m->old->spans[m->at.list + 1].first <= place && !atomic_load(m->packs)) {
            err = block_map_share(m->new, m->old, m->at.list);
            m->at = (struct block_position){m->at.list + 1, 0};
            continue;
        }
        if (behind == NULL || behind->first > place || changes_most(m)) {
            break;
        }
        err = block_map_add(m->new, block_map_at(m->old, m->at));
        m->at = next;
    }
    return err;
}

/* Takes over all blocks that are left. */
static enum rd_err pass_all(struct merging *m) {
    enum rd_err err = RD_OK;
    while (err == RD_OK && m->at.list < m->old->count) {
        if (m->at.index == 0) {
            err = block_map_share(m->new, m->old, m->at.list);
            m->at.list++;
        } else {
            err = block_map_add(m->new, block_map_at(m->old, m->at));
            m->at = block_map_next(m->old, m->at);
        }
    }
    return err;
}

/* True while rows from memory are left, or blocks to be packed. */
static bool has_more(const struct merging *m) {
    return m->next < m->end || (m->at.list < m->old->count && atomic_load(m->packs));
}

/* Where most blocks change the new ones are filled to the brim, whatever the old ones were: halves, as blocks are when they have grown, would be a third more to read and write the next time. Elsewhere only a block that has become small takes in the next one, if that is none of a single long row. */
static bool goes_on(const struct merging *m) {
    const struct block_ref *next = block_map_at(m->old, m->at);
    if (m->len == 0 || next == NULL || next->bytes > BLOCK_LONG_BYTES) {
        return false;
    }
    return m->len < SMALL_BYTES || (m->dense && has_more(m));
}

static enum rd_err merge_space(struct merging *m, const struct mem_sorted *all,
                               struct merge_progress *progress) {
    enum rd_err err = RD_OK;
    while (err == RD_OK && has_more(m)) {
        err = m->next < m->end ? pass(m, m->next->place) : RD_OK;
        do {
            err = err == RD_OK ? merge_block(m) : err;
            atomic_store_explicit(&progress->done, (uint64_t)(m->next - all), memory_order_relaxed);
            if (progress->rest != NULL) {
                progress->rest(progress->arg);
            }
        } while (err == RD_OK && goes_on(m));
        err = err == RD_OK ? put_all(m) : err;
    }
    return err == RD_OK ? pass_all(m) : err;
}

/* ---- the first step -------------------------------------------------------------------------------- */

static void forget(struct table_writer *writer) {
    for (int i = 0; i < STORE_SPACES; i++) {
        block_map_drop(&writer->next[i]);
    }
    writer->due_count = 0;
    writer->unread = 0;
    writer->lost_any = false;
    memset(writer->lost, 0, sizeof writer->lost);
}

static enum rd_err begin(struct table_writer *writer) {
    enum rd_err err = RD_OK;
    forget(writer);
    block_writer_reset(&writer->blocks);
    for (int i = 0; i < STORE_SPACES && err == RD_OK; i++) {
        err = block_writer_keep(&writer->blocks, &writer->last[i]);
        if (err == RD_OK && writer->snapshot.state == SNAPSHOT_READY) {
            err = block_writer_keep(&writer->blocks, &writer->snapshot.table.maps[i]);
        }
    }
    return err;
}

/* In the order in which the catalogue has them, so that none of its pages is visited twice. */
static int due_order(const void *a, const void *b) {
    const struct due_change *left = a;
    const struct due_change *right = b;
    if (left->due_ms != right->due_ms) {
        return left->due_ms < right->due_ms ? -1 : 1;
    }
    return mem_rows_compare(left->row, right->row);
}

/* After a merge that has written much before the disk was full: is there no more room than then? It would write all of that again, several times a second. Now and then it does: the
 * room may be somebody's quota. */
static bool is_still_full(struct table_writer *writer) {
    struct statvfs disk;
    if (writer->full_since_us == 0 || timing_now_us() - writer->full_since_us >= FULL_US ||
        fstatvfs(writer->blocks.fd, &disk) != 0) {
        return false;
    }
    uint64_t free = (uint64_t)disk.f_bfree * disk.f_frsize;
    writer->full_free = free < writer->full_free ? free : writer->full_free;
    return free - writer->full_free < ROOM_BYTES;
}

static void note_full(struct table_writer *writer, enum rd_err err) {
    bool full = err == RD_EFULL && writer->blocks.wrote >= MUCH_BYTES;
    writer->full_since_us = full ? timing_now_us() : 0;
    writer->full_free = UINT64_MAX;
}

enum rd_err table_merge_rows(struct table_writer *writer, const struct mem_sorted *rows,
                             size_t count, struct merge_progress *progress) {
    if (writer->written) {
        return RD_OK;
    }
    if (is_still_full(writer)) {
        return RD_EFULL;
    }
    const bool packs = atomic_load(&progress->packs);
    enum rd_err err = begin(writer);
    size_t next = 0;
    for (int i = 0; i < STORE_SPACES && err == RD_OK; i++) {
        size_t end = next;
        while (end < count && rows[end].space == i) {
            end++;
        }
        struct merging m = {.writer = writer,
                            .packs = &progress->packs,
                            .space = (enum store_space)i,
                            .old = &writer->last[i],
                            .new = &writer->next[i],
                            .next = rows + next,
                            .end = rows + end};
        err = merge_space(&m, rows, progress);
        free(m.out);
        free(m.marks);
        block_room_free(&m.window.room);
        next = end;
    }
    if (err == RD_OK) {
        err = block_writer_sync(&writer->blocks);
    }
    if (err == RD_OK && writer->lost_any) { /* the counts of the slots are as of before */
        err = table_mark_damaged(writer->dir, true);
    }
    if (err != RD_EIO) {
        writer->unread_since_us = 0;
    }
    note_full(writer, err);
    if (err != RD_OK || writer->lost_any) {
        table_snapshot_lose(&writer->snapshot);
    }
    if (err != RD_OK) {
        forget(writer);
        block_writer_cut(&writer->blocks, writer->last, STORE_SPACES);
        return err;
    }
    if (writer->due_count > 0) {
        qsort(writer->due, writer->due_count, sizeof *writer->due, due_order);
    }
    table_snapshot_take(&writer->snapshot, writer->next, writer->blocks.fd, writer->spare_bytes);
    writer->unpacked_bytes = packs ? 0 : writer->unpacked_bytes + writer->blocks.wrote;
    writer->written = true;
    return RD_OK;
}

/* ---- the second step ------------------------------------------------------------------------------- */

static enum rd_err save_map(struct table_writer *writer, int space) {
    const struct block_map *old = &writer->last[space];
    const struct block_map *new = &writer->next[space];
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < old->count && err == RD_OK; i++) {
        err = old->lists[i]->shared ? RD_OK
                                    : catalogue_drop_list(&writer->catalogue, old->lists[i]->id);
    }
    for (size_t i = 0; i < new->count &&err == RD_OK; i++) {
        struct block_list *list = new->lists[i];
        if (!list->shared) {
            list->id = list->id == 0 ? ++writer->last_id : list->id;
            err = catalogue_put_list(&writer->catalogue, (enum store_space)space, list);
        }
    }
    return err;
}

enum rd_err table_merge_save(struct table_writer *writer) {
    enum rd_err err = RD_OK;
    assert(writer->written);
    for (int i = 0; i < STORE_SPACES && err == RD_OK; i++) {
        err = save_map(writer, i);
    }
    for (size_t i = 0; i < writer->due_count && err == RD_OK; i++) {
        const struct due_change *change = &writer->due[i];
        const struct mem_row *row = change->row;
        const struct store_due due = {change->due_ms, mem_row_key(row)};
        err = (change->put ? catalogue_put_due : catalogue_drop_due)(&writer->catalogue, &due,
                                                                     row->node.hash);
    }
    return err;
}

/* ---- the rest -------------------------------------------------------------------------------------- */

void table_adopt(struct table *reader, struct table_writer *writer) {
    assert(writer->written && writer->last == reader->maps);
    for (int i = 0; i < STORE_SPACES; i++) {
        struct block_map old = reader->maps[i];
        reader->maps[i] = writer->next[i];
        writer->next[i] = old;
    }
    writer->written = false;
    block_batch_forget(reader->batch);
}

void table_merge_end(struct table_writer *writer) {
    assert(!writer->written);
    forget(writer);
    writer->shrinking = (struct block_shrinking){0};
    if (writer->snapshot.state != SNAPSHOT_READY) {
        block_writer_give_back(&writer->blocks, writer->last, STORE_SPACES, writer->spare_bytes);
    }
}

enum rd_err table_writer_open(const char *dir, const char *vfs, struct table_writer *writer,
                              char reason[STORE_REASON_BYTES]) {
    bool complete;
    *writer = (struct table_writer){.blocks.fd = -1};
    enum rd_err err =
        catalogue_open(dir, CATALOGUE_FILE, vfs, SQLITE_FILE_SERVE, &writer->catalogue, reason);
    if (err != RD_OK) {
        return err;
    }
    /* A process that was killed may have left a merge that only the system knows of, and whoever starts now empties journals, and writes over blocks, since
     * it is there. This syncs the log before it copies it, so a full disk is no trouble. */
    err = catalogue_checkpoint(&writer->catalogue, SQLITE_CHECKPOINT_PASSIVE, &complete);
    if (err != RD_OK && err != RD_EFULL) {
        snprintf(reason, STORE_REASON_BYTES, "cannot sync %s/" CATALOGUE_FILE ": %s", dir,
                 rd_err_text(err));
        table_writer_close(writer);
        return err;
    }
    return RD_OK;
}

enum rd_err table_writer_serve(struct table_writer *writer, const char *dir,
                               const struct table *reader, uint64_t spare) {
    writer->dir = dir;
    writer->spare_bytes = spare;
    writer->last = reader->maps;
    writer->last_id = reader->last_id;
    return block_writer_init(&writer->blocks, reader->fd);
}

void table_writer_close(struct table_writer *writer) {
    if (writer->last != NULL) {
        forget(writer);
    }
    table_snapshot_free(&writer->snapshot);
    block_writer_free(&writer->blocks);
    free(writer->due);
    catalogue_close(&writer->catalogue);
    *writer = (struct table_writer){.blocks.fd = -1};
}
