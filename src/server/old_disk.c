/* Commands that bring back what an old disk has. See old_disk.h. */
#include "server/old_disk.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "compat/compat.h"
#include "compat/ring/old_slot.h"
#include "replication/cluster/bootstrap/birth.h"
#include "replication/cluster/identity.h"
#include "replication/values/ring/database_name.h"
#include "replication/values/ring/slot.h"
#include "resp/writer.h"
#include "server/store_wait.h"
#include "store/adoption_orders.h"
#include "store/directory/open.h"
#include "store/directory/peek.h"

#define KEPT_BYTES (1u << 20)

struct old_disk {
    struct store *store;
    struct node_id id;
    char *const *keys; /* borrowed; the only ones that are wanted, */
    int key_count;     /* unless this is 0 */
    FILE *to;
    struct buf out;
    enum store_space space; /* that is being read */
    struct resp_slice key;  /* of the row at hand */
    uint64_t written, damaged;
};

static bool is_wanted(const struct old_disk *disk, struct resp_slice key) {
    struct resp_slice name = database_shown(compat_collection_key(key));
    for (int i = 0; i < disk->key_count; i++) {
        if (strlen(disk->keys[i]) == name.len && memcmp(disk->keys[i], name.data, name.len) == 0) {
            return true;
        }
    }
    return disk->key_count == 0;
}

static enum rd_err write_command(void *arg, struct resp_slice order) {
    struct old_disk *disk = arg;
    struct resp_writer w;
    buf_reset(&disk->out, KEPT_BYTES);
    resp_writer_init(&w, &disk->out, 2);
    resp_write_array(&w, 4);
    resp_write_bulk(&w, "DYNCLUSTER", strlen("DYNCLUSTER"));
    resp_write_bulk(&w, "ADOPT", strlen("ADOPT"));
    resp_write_bulk(&w, disk->key.data, disk->key.len);
    resp_write_bulk(&w, order.data, order.len);
    enum rd_err err = resp_writer_end(&w);
    size_t len = buf_len(&disk->out);
    if (err == RD_OK && fwrite(buf_data(&disk->out), 1, len, disk->to) != len) {
        err = RD_EIO;
    }
    disk->written += err == RD_OK;
    return err;
}

static enum rd_err take_row(void *arg, const struct store_row *row) {
    struct old_disk *disk = arg;
    struct resp_slice key = {row->key, row->key_len};
    struct buf escaped = {0};
    enum rd_err err = RD_OK;
    if (slot_is_of_old_key(row->slot, key)) {
        err = database_append_key(&escaped, 0, key);
        key = resp_slice_of(&escaped);
    }
    if (err == RD_OK && is_wanted(disk, key)) {
        const struct adoption_source source = {disk->store, &disk->id, disk->key_count > 0,
                                               write_command, disk};
        disk->key = key;
        err = adoption_orders_of(&source, disk->space, row, &disk->damaged);
    }
    buf_free(&escaped);
    return err;
}

static enum rd_err read_space(struct old_disk *disk, enum store_space space) {
    struct store_walk walk = {.store = disk->store, .space = space, .visit = take_row, .arg = disk};
    enum rd_err err = RD_OK;
    disk->space = space;
    while (!walk.is_done) {
        err = store_walk_page(&walk);
    }
    return err;
}

/* The first thing in the row is the node's id (identity.h). */
static enum rd_err read_identity(struct old_disk *disk, const char *dir,
                                 char reason[STORE_REASON_BYTES]) {
    struct blob *row = NULL;
    enum rd_err err = store_peek_meta(dir, "identity", &row);
    if (err == RD_OK && row->len < NODE_ID_BYTES) {
        err = RD_ECORRUPT;
    }
    if (err != RD_OK) {
        snprintf(reason, STORE_REASON_BYTES, "%.150s is no data directory of a node: %s", dir,
                 rd_err_text(err));
    } else if (disk->key_count == 0 &&
               identity_row_waits((struct resp_slice){row->bytes, row->len})) {
        err = RD_EREFUSED;
        snprintf(reason, STORE_REASON_BYTES,
                 "this directory was restored from a backup, so keys that were deleted since would "
                 "come back. Name the keys that you want; or, if the backup is all there is, "
                 "restore it with --force and adopt that");
    } else {
        memcpy(disk->id.bytes, row->bytes, NODE_ID_BYTES);
    }
    blob_unref(row);
    return err;
}

static void warn_of_strict(const char *dir, FILE *report) {
    char numbers[256], unused[STORE_REASON_BYTES];
    struct node_conf conf = {0};
    struct certificate certificate = {0};
    struct resp_slice entries;
    struct blob *row = NULL;
    bool synced;
    if (store_peek_meta(dir, "birth", &row) == RD_OK && birth_row_settings(row, &conf) &&
        birth_read_born(&conf, row, &certificate, &synced, &entries, unused) == RD_OK &&
        certificate.strictness.strict.count > 0) {
        database_names(&certificate.strictness.strict, numbers, sizeof numbers);
        fprintf(report,
                "This disk has strict databases (%s). Adopting it is outside their promise: old "
                "values may return, and parts of transactions.\n",
                numbers);
    }
    certificate_free(&certificate);
    blob_unref(row);
}

static void say_what_was_done(const struct old_disk *disk, FILE *report) {
    char hex[NODE_ID_HEX + 1];
    text_hex(disk->id.bytes, NODE_ID_BYTES, hex);
    fprintf(report, "node %s: %llu rows written", hex, (unsigned long long)disk->written);
    if (disk->damaged > 0) {
        fprintf(report, ", %llu damaged ones left out", (unsigned long long)disk->damaged);
    }
    fprintf(report, "\n");
}

enum rd_err old_disk_write(const char *dir, char *const *keys, int key_count, FILE *to,
                           FILE *report, char reason[STORE_REASON_BYTES]) {
    struct old_disk disk = {.keys = keys, .key_count = key_count, .to = to};
    const struct store_conf conf = {.dir = dir, .fsync = STORE_FSYNC_NO};
    if (access(dir, W_OK) != 0 && (errno == EROFS || errno == EACCES)) {
        snprintf(reason, STORE_REASON_BYTES,
                 "%.100s must be writable, since its last writes are completed when it is opened. "
                 "Copy it to another disk, and adopt the copy",
                 dir);
        return RD_EIO;
    }
    enum rd_err err = read_identity(&disk, dir, reason);
    if (err == RD_OK) {
        warn_of_strict(dir, report);
        err = store_open(&conf, &disk.store, reason);
    }
    if (err != RD_OK) {
        return err;
    }
    err = read_space(&disk, STORE_OBJECTS);
    if (err == RD_OK) {
        err = read_space(&disk, STORE_HINTS);
    }
    if (err == RD_OK && fflush(to) != 0) {
        err = RD_EIO;
    }
    if (err == RD_OK) {
        say_what_was_done(&disk, report);
    } else {
        snprintf(reason, STORE_REASON_BYTES, "stopped after %llu rows: %s",
                 (unsigned long long)disk.written, rd_err_text(err));
    }
    buf_free(&disk.out);
    store_close(&disk.store);
    return err;
}
