/* Deleting the keys that the backups lack; see restore_flush.h.
 *
 * The names may not fit in memory, so the cluster is scanned twice, and only a sorted array of
 * *marks* is kept: the hash of a key, whose lowest bit says that it is not to be deleted. */
#include "tools/restore/restore_flush.h"

#include <stdlib.h>

#include "base/hash.h"
#include "store/common/timing.h"

#define SCAN_COUNT "1000"
#define SPARED UINT64_C(1)

/* Is given a selected key of the selected database. It may send commands. */
typedef enum rd_err visit_fn(struct restore_flush *flush, uint32_t database,
                             struct resp_slice name);

struct scan {
    struct restore_flush *flush;
    visit_fn *visit;
    uint32_t database;
    struct key_pattern source; /* as the user has given it */
    const char *text;          /* of the pattern in the cluster, which --as changes */
    struct buf name;           /* of the key at hand, as the backups would have it */
};

/* ---- scanning -------------------------------------------------------------------------------- */

static enum rd_err visit_unless_excluded(struct scan *scan, struct resp_slice name) {
    const size_t skipped = strlen(scan->text);
    if (!resp_slice_begins(name, scan->text)) {
        return RD_EPROTO;
    }
    buf_truncate(&scan->name, 0);
    if (buf_printf(&scan->name, "%s", scan->source.text) != RD_OK ||
        buf_append(&scan->name, name.data + skipped, name.len - skipped) != RD_OK) {
        return RD_ENOMEM;
    }
    return key_selection_excludes(&scan->flush->writer->restore->keys, resp_slice_of(&scan->name))
               ? RD_OK
               : scan->visit(scan->flush, scan->database, name);
}

/* The reply is gone with the next one, so the names are copied first. */
static enum rd_err visit_page(struct scan *scan, const struct reply *names) {
    struct arena arena = {0};
    const size_t count = names->count;
    struct resp_slice *copies = arena_calloc(&arena, count + 1, sizeof *copies);
    enum rd_err err = copies != NULL ? RD_OK : RD_ENOMEM;
    for (size_t i = 0; err == RD_OK && i < count; i++) {
        const struct resp_slice name = names->items[i].text;
        copies[i] = (struct resp_slice){arena_copy(&arena, name.data, name.len), name.len};
        err = copies[i].data != NULL ? RD_OK : RD_ENOMEM;
    }
    for (size_t i = 0; err == RD_OK && i < count; i++) {
        err = visit_unless_excluded(scan, copies[i]);
    }
    arena_free(&arena);
    return err;
}

static enum rd_err make_glob(const char *prefix, struct buf *out) {
    enum rd_err err = RD_OK;
    for (; *prefix != 0 && err == RD_OK; prefix++) {
        err = buf_printf(out, "%s%c", strchr("*?[]\\", *prefix) != NULL ? "\\" : "", *prefix);
    }
    return err == RD_OK ? buf_printf(out, "*") : err;
}

static enum rd_err scan_prefix(struct scan *scan) {
    struct sender *sender = &scan->flush->writer->sender;
    struct buf glob = {0};
    char cursor[64] = "0";
    enum rd_err err = make_glob(scan->text, &glob);
    for (bool has_more = true; err == RD_OK && has_more && transfer_goes_on(&sender->transfer);) {
        const struct resp_slice words[] = {resp_slice_text("SCAN"),  resp_slice_text(cursor),
                                           resp_slice_text("MATCH"), resp_slice_of(&glob),
                                           resp_slice_text("COUNT"), resp_slice_text(SCAN_COUNT)};
        const struct reply *reply = sender_request(sender, 6, words);
        if (reply == NULL || reply->count != 2) {
            transfer_fail(&sender->transfer, "SCAN has failed: %s",
                          reply != NULL ? (const char *)reply->text.data : "");
            break;
        }
        snprintf(cursor, sizeof cursor, "%s", (const char *)reply->items[0].text.data);
        has_more = strcmp(cursor, "0") != 0;
        err = visit_page(scan, &reply->items[1]);
        transfer_status(&sender->transfer, "Looking for keys that the backups lack");
    }
    buf_free(&glob);
    return err;
}

static enum rd_err scan_one_key(struct scan *scan) {
    struct sender *sender = &scan->flush->writer->sender;
    const struct resp_slice name = resp_slice_text(scan->text);
    const struct reply *reply = sender_ask(sender, "EXISTS", name);
    const bool exists =
        reply != NULL &&
        transfer_demand(&sender->transfer, sender->connection, reply, REPLY_INTEGER, "EXISTS") &&
        reply->integer > 0;
    return exists ? visit_unless_excluded(scan, name) : RD_OK;
}

static void scan_database(struct restore_flush *flush, uint32_t database, visit_fn *visit) {
    const struct restore *restore = flush->writer->restore;
    struct scan scan = {.flush = flush, .visit = visit, .database = database};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < restore->keys.count && err == RD_OK; i++) {
        scan.source = restore->keys.patterns[i];
        scan.text = restore->as != NULL ? restore->as : scan.source.text;
        err = scan.source.is_prefix ? scan_prefix(&scan) : scan_one_key(&scan);
    }
    key_writer_flush(flush->writer);
    buf_free(&scan.name);
    if (err != RD_OK) {
        transfer_fail(&flush->writer->sender.transfer, "cannot list the keys: %s",
                      rd_err_text(err));
    }
}

/* Databases are numbered in a row, but for DATABASE_STANDALONE. */
static void scan_cluster(struct restore_flush *flush, visit_fn *visit) {
    const struct key_selection *keys = &flush->writer->restore->keys;
    struct sender *sender = &flush->writer->sender;
    char unused[SENDER_REASON_BYTES];
    uint32_t database = 0;
    if (keys->database != KEY_SELECTION_ALL_DATABASES) {
        scan_database(flush, keys->database, visit);
        return;
    }
    for (; database < DATABASE_SCRIPTS && sender_select(sender, database, unused); database++) {
        if (database != DATABASE_STANDALONE || !keys->is_standalone) {
            scan_database(flush, database, visit);
        }
    }
    if (database < DATABASE_STANDALONE && !keys->is_standalone &&
        sender_select(sender, DATABASE_STANDALONE, unused)) {
        scan_database(flush, DATABASE_STANDALONE, visit);
    }
}

/* ---- marks ----------------------------------------------------------------------------------- */

static uint64_t mark_of(uint32_t database, struct resp_slice name) {
    return hash_xxh64(name.data, name.len, database) & ~SPARED;
}

static int compare_marks(const void *left, const void *right) {
    const uint64_t a = *(const uint64_t *)left & ~SPARED;
    const uint64_t b = *(const uint64_t *)right & ~SPARED;
    return (a > b) - (a < b);
}

static size_t count_marks(const struct restore_flush *flush) {
    return buf_len(&flush->marks) / sizeof(uint64_t);
}

/* True if the key was there at the beginning, and had not been spared. SCAN may name a key twice;
 * bsearch then finds the same of its marks each time. */
static bool spare(struct restore_flush *flush, uint32_t database, struct resp_slice name) {
    const uint64_t wanted = mark_of(database, name);
    uint64_t *mark =
        count_marks(flush) == 0
            ? NULL
            : bsearch(&wanted, flush->marks.base, count_marks(flush), sizeof wanted, compare_marks);
    const bool is_new = mark != NULL && (*mark & SPARED) == 0;
    if (is_new) {
        *mark |= SPARED;
    }
    return is_new;
}

static enum rd_err add_mark(struct restore_flush *flush, uint32_t database,
                            struct resp_slice name) {
    const uint64_t mark = mark_of(database, name);
    return buf_append(&flush->marks, &mark, sizeof mark);
}

static enum rd_err delete_unless_spared(struct restore_flush *flush, uint32_t database,
                                        struct resp_slice name) {
    const struct key_target target = {.database = database, .name = name};
    return spare(flush, database, name)
               ? key_writer_add(flush->writer, &target, &(struct key_value){0})
               : RD_OK;
}

void restore_flush_begin(struct restore_flush *flush) {
    flush->writer->sender.transfer.shown_us = timing_now_us();
    scan_cluster(flush, add_mark);
    if (count_marks(flush) > 0) {
        qsort(flush->marks.base, count_marks(flush), sizeof(uint64_t), compare_marks);
    }
}

void restore_flush_spare(struct restore_flush *flush, uint32_t database, struct resp_slice name) {
    (void)spare(flush, database, name);
}

void restore_flush_end(struct restore_flush *flush) {
    scan_cluster(flush, delete_unless_spared);
}

void restore_flush_free(struct restore_flush *flush) {
    buf_free(&flush->marks);
}
