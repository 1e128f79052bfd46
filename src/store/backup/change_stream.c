/* The rows that commits change; see change_stream.h.
 *
 * 1. A short row is only appended to `shorts`, each time: to keep and find it would cost more.
 * 2. Once a row is in `longs`, all its later versions of that cut go there too, and `longs` is
 *    given after `shorts`. So the versions of a row come in their order.
 * 3. In `longs`, the `patch` of a row is the chain of all its patches since it came there. NULL:
 *    the row is to be given whole. */
#include "store/backup/change_stream.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "replication/version/codec.h"
#include "store/backup/backup_secrets.h"
#include "store/common/timing.h"
#include "store/store_engine.h"

#define SHORT_BYTES 384
#define PORTION_BYTES ((size_t)256 << 10)
#define KEPT_BYTES ((size_t)16 << 20) /* a busy stream is not to allocate anew for each cut */
#define ROW_OVERHEAD_BYTES 160        /* of a row in a batch, about */
#define MOST_NUMBER_BYTES 10

struct changes {
    struct buf shorts;
    struct batch longs;
    size_t long_bytes;
};

struct change_stream {
    struct commit_watcher watcher; /* first */
    struct store *store;           /* NULL once it has failed */
    enum rd_err err;
    uint64_t asked_us;
    uint64_t losses;        /* of the store, when it was opened */
    struct changes open;    /* since the last cut */
    struct changes leaving; /* of the last cut */
    size_t longs_given;
};

static void changes_free(struct changes *changes) {
    buf_free(&changes->shorts);
    batch_free(&changes->longs);
}

static enum rd_err fail(struct change_stream *stream, enum rd_err err) {
    if (stream->store != NULL) {
        struct commit_watcher **link = &stream->store->watchers;
        while (*link != &stream->watcher) {
            link = &(*link)->next;
        }
        *link = stream->watcher.next;
        stream->store = NULL;
        stream->err = err;
        changes_free(&stream->open);
        changes_free(&stream->leaving);
    }
    return stream->err;
}

static size_t len_of(const struct blob *blob) {
    return blob == NULL ? 0 : blob->len;
}

static enum rd_err append(struct buf *out, const struct batch_row *row, const struct blob *chain) {
    const struct blob *value = chain != NULL ? chain : row->now.value;
    struct change_row change = {.row = {.at = row->at,
                                        .place = batch_place(row),
                                        .due_ms = row->now.due_ms,
                                        .live = row->now.live,
                                        .value = value == NULL ? NULL : value->bytes,
                                        .value_len = len_of(value)},
                                .is_patched = chain != NULL};
    struct buf room = {0};
    enum rd_err err = backup_secrets_conceal(&change.row, &room);
    err = err != RD_OK ? err : change_row_append(out, &change);
    buf_free(&room);
    return err;
}

/* ---- collecting ------------------------------------------------------------------------------ */

/* Invariant 3. Without a patch, or memory for it, the chain ends. */
static void extend_chain(struct batch_row *kept, const struct blob *patch) {
    uint8_t head[MOST_NUMBER_BYTES];
    const size_t head_len = (size_t)(put_number(head, len_of(patch)) - head);
    const size_t at = len_of(kept->patch);
    const size_t more = head_len + len_of(patch);
    struct blob *chain = NULL;
    if (patch != NULL && at + more < len_of(kept->now.value) &&
        (at == 0 ? blob_alloc(more, &chain) : blob_grow(kept->patch, more, &chain)) == RD_OK) {
        memcpy(chain->bytes + at, head, head_len);
        memcpy(chain->bytes + at + head_len, patch->bytes, patch->len);
    }
    blob_unref(kept->patch);
    kept->patch = chain;
}

/* Only `patch` is sure to lead from the row's last commit to this one; `known_patch` is not. */
static enum rd_err collect_row(struct changes *changes, const struct batch_row *row) {
    struct batch *longs = &changes->longs;
    const struct batch_row *before = batch_find(longs, &row->at, row->hash);
    if (before == NULL && len_of(row->now.value) < SHORT_BYTES) {
        return append(&changes->shorts, row, NULL);
    }
    const size_t index = before == NULL ? longs->count : (size_t)(before - longs->rows);
    const bool has_chain = before == NULL || before->patch != NULL;
    changes->long_bytes += len_of(row->now.value);
    if (before == NULL) {
        changes->long_bytes += ROW_OVERHEAD_BYTES + row->at.key_len;
    } else {
        changes->long_bytes -= len_of(before->now.value);
    }
    const struct store_put put = {.at = row->at,
                                  .value = row->now.value,
                                  .due_ms = row->now.due_ms,
                                  .is_live = row->now.live};
    const enum rd_err err = batch_put(longs, &put);
    if (err == RD_OK && has_chain) {
        extend_chain(&longs->rows[index], row->patch);
    }
    return err;
}

/* A single commit may exceed the limit: a huge value is no reason to fail. */
static void collect(struct commit_watcher *watcher, const struct batch *batch) {
    struct change_stream *stream = (struct change_stream *)watcher;
    struct changes *changes = &stream->open;
    const size_t before = buf_len(&changes->shorts) + changes->long_bytes;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < batch->count && err == RD_OK; i++) {
        const struct batch_row *row = &batch->rows[i];
        if (row->at.space == STORE_LEAVES) {
            err = RD_ECORRUPT;
        } else if (row->at.space != STORE_DROPPED) {
            err = collect_row(changes, row);
        }
    }
    if (err == RD_OK && before > BACKUP_BACKLOG_BYTES &&
        buf_len(&changes->shorts) + changes->long_bytes > before) {
        err = RD_ETOOBIG;
    }
    if (err != RD_OK) {
        (void)fail(stream, err);
    }
}

/* ---- giving ---------------------------------------------------------------------------------- */

enum rd_err change_stream_cut(struct change_stream *stream, struct change_cut *out) {
    struct changes emptied = stream->leaving;
    if (stream->store == NULL || stream->store->losses != stream->losses) {
        return fail(stream, RD_ECORRUPT);
    }
    if (buf_len(&emptied.shorts) > 0 || stream->longs_given < emptied.longs.count) {
        return fail(stream, RD_EPROTO);
    }
    buf_reset(&emptied.shorts, KEPT_BYTES);
    batch_clear(&emptied.longs);
    emptied.long_bytes = 0;
    stream->leaving = stream->open;
    stream->open = emptied;
    stream->longs_given = 0;
    stream->asked_us = timing_now_us();
    *out = (struct change_cut){store_sum_of_leaves(stream->store, 0, SLOT_COUNT - 1),
                               stream->store->level};
    return RD_OK;
}

enum rd_err change_stream_read(struct change_stream *stream, struct resp_slice *out) {
    struct buf *bytes = &stream->leaving.shorts;
    struct batch *longs = &stream->leaving.longs;
    enum rd_err err = stream->err;
    while (err == RD_OK && buf_len(bytes) < PORTION_BYTES && stream->longs_given < longs->count) {
        const struct batch_row *row = &longs->rows[stream->longs_given++];
        /* A patch of a meta row could have a secret, and would not fit the concealed row. */
        err = append(bytes, row, row->at.space == STORE_META ? NULL : row->patch);
    }
    if (err != RD_OK) {
        return fail(stream, err);
    }
    if (stream->longs_given == longs->count) {
        batch_clear(longs);
        stream->longs_given = 0;
    }
    *out = (struct resp_slice){buf_data(bytes), least(buf_len(bytes), PORTION_BYTES)};
    buf_consume(bytes, out->len);
    stream->asked_us = timing_now_us();
    return RD_OK;
}

/* ---- life ------------------------------------------------------------------------------------ */

static bool make_room(struct store *store) {
    struct change_stream *silent = NULL;
    size_t count = 0;
    for (struct commit_watcher *at = store->watchers; at != NULL; at = at->next) {
        struct change_stream *other = (struct change_stream *)at;
        if (timing_now_us() - other->asked_us >= BACKUP_SILENCE_S * UINT64_C(1000000)) {
            silent = other;
        }
        count++;
    }
    if (count == CHANGE_STREAMS_MOST && silent != NULL) {
        (void)fail(silent, RD_ECLOSED);
    }
    return count < CHANGE_STREAMS_MOST || silent != NULL;
}

enum rd_err change_stream_open(struct store *store, struct change_stream **out) {
    if (!make_room(store)) {
        return RD_EEXIST;
    }
    struct change_stream *stream = malloc(sizeof *stream);
    if (stream == NULL) {
        return RD_ENOMEM;
    }
    *stream = (struct change_stream){.watcher = {collect, store->watchers},
                                     .store = store,
                                     .asked_us = timing_now_us(),
                                     .losses = store->losses,
                                     .open.longs.secret = store->batch.secret,
                                     .leaving.longs.secret = store->batch.secret};
    store->watchers = &stream->watcher;
    *out = stream;
    return RD_OK;
}

void change_stream_close(struct change_stream *stream) {
    if (stream != NULL) {
        (void)fail(stream, RD_ECLOSED);
        free(stream);
    }
}
