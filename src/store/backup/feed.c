/* The rows of a store that is in use; see feed.h.
 *
 * 1. A change is left out only if the scan will come to its row. The scan never goes back, so once
 *    a change of a row has been collected, all later ones are: the last is the row's final state.
 * 2. Scans go to the engine directly, and do not wait for a commit that is under way. They do not
 *    see it, and neither do the leaves; its rows are collected when it ends.
 * 3. The scan of a snapshot begins after its moment, so it has the last version of each row.
 * 4. The scan ends only when the caller has asked for nothing more, though it had seen all that was
 *    read, and all changes up to then. So it has whole trees as of that time, and later commits
 *    name no nodes but those, and new ones. */
#include "store/backup/feed.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/version/bytes.h"
#include "store/common/timing.h"
#include "store/store_engine.h"
#include "store/table/table_snapshot.h"

#define PAGE_ROWS 256
#define PAGE_BYTES ((size_t)256 << 10)
#define SCAN_US 1000          /* no further page is begun: clients wait meanwhile */
#define REST_PER_REQUEST 4    /* in lengths of the slice before the rest */
#define BYTES_PER_US 1000     /* sending and storing rows is work too, and counts for the slice */
#define BUSY_REQUESTS 8       /* more do not lengthen it, so the scan ends under any load */
#define LONGEST_WAIT_US 10000 /* changes are to be fetched also while the scan rests */
#define SNAPSHOT_WAIT_US 5000 /* between two looks at one that is not ready */
#define CHANGES_BYTES ((size_t)4 << 20) /* in a portion */
#define ROW_OVERHEAD_BYTES 160          /* of a row in a batch, about */

/* What has become of the changes that were collected up to the last read: invariant 4. */
enum backlog { BACKLOG_COLLECTED, BACKLOG_LEAVING, BACKLOG_GIVEN };

struct store_feed {
    struct store *store;             /* NULL once the scan has ended, or the feed has failed */
    struct table_snapshot *snapshot; /* what is scanned; NULL: the store itself */
    enum rd_err err;
    uint64_t asked_us;
    bool begun; /* `leaf_set` is known */
    uint8_t leaf_set[BACKUP_LEAF_SET_BYTES];

    /* The scan: it has not been behind this slot of this space. */
    enum store_space space;
    unsigned slot;
    struct page page; /* it goes on behind the last of these rows, if there is one */
    uint64_t rests_until_us;
    uint64_t requests; /* as of the last call */
    uint64_t others;   /* requests but these calls since the last slice; at most BUSY_REQUESTS */

    struct buf wanted; /* names of nodes that are yet to be read */
    enum backlog backlog;

    struct batch collected;
    size_t collected_bytes; /* at most: a row that changed twice may count twice */
    struct batch leaving;   /* collected earlier */
    size_t left;            /* so many of its rows have been given */

    struct buf rows; /* of the last portion */
    struct feed_portion end;
    uint64_t moment_us;
    uint8_t leaves[BACKUP_LEAVES_BYTES];
};

static void detach(struct store_feed *feed) {
    if (feed->store != NULL) {
        feed->store->on_commit = NULL;
        feed->store->on_commit_arg = NULL;
        feed->store = NULL;
    }
    if (feed->snapshot != NULL) {
        table_snapshot_release(feed->snapshot);
        feed->snapshot = NULL;
    }
    page_free(&feed->page);
    buf_free(&feed->wanted);
}

static void fail(struct store_feed *feed, enum rd_err err) {
    feed->err = err;
    detach(feed);
    batch_free(&feed->collected);
    batch_free(&feed->leaving);
    buf_free(&feed->rows);
}

static struct resp_slice note_leaves(struct store_feed *feed) {
    for (size_t i = 0; i < BACKUP_LEAVES; i++) {
        bytes_put_u64(feed->leaves + 8 * i, feed->store->leaves[i]);
    }
    return (struct resp_slice){feed->leaves, sizeof feed->leaves};
}

static enum rd_err append(struct store_feed *feed, const struct store_key *at, uint64_t place,
                          const struct row_value *value) {
    struct block_row row = {
        .at = *at, .place = place, .due_ms = value->due_ms, .live = value->live};
    if (value->value != NULL) {
        row.value = value->value->bytes;
        row.value_len = value->value->len;
    }
    return backup_row_append(&feed->rows, &row);
}

/* ---- changes --------------------------------------------------------------------------------- */

static size_t bytes_of(const struct batch_row *row) {
    size_t value_bytes = row->now.value == NULL ? 0 : row->now.value->len;
    return ROW_OVERHEAD_BYTES + row->at.key_len + value_bytes;
}

/* Invariant 1. */
static bool will_be_scanned(const struct store_feed *feed, const struct batch_row *row) {
    bool ahead =
        row->at.space == feed->space ? row->at.slot > feed->slot : row->at.space > feed->space;
    return ahead && feed->begun && backup_reads(feed->leaf_set, row->at.space, batch_place(row));
}

static bool is_given(const struct batch_row *row) {
    return row->at.space <= STORE_META || (row->at.space == STORE_NODES && row->now.value != NULL);
}

/* The exact count takes a pass over all rows, so it is made only a good way beyond the limit. */
static bool is_too_far_behind(struct store_feed *feed) {
    if (feed->collected_bytes < FEED_BACKLOG_BYTES + FEED_BACKLOG_BYTES / 8) {
        return false;
    }
    feed->collected_bytes = 0;
    for (size_t i = 0; i < feed->collected.count; i++) {
        feed->collected_bytes += bytes_of(&feed->collected.rows[i]);
    }
    return feed->collected_bytes >= FEED_BACKLOG_BYTES;
}

static void collect(void *arg, const struct batch *batch) {
    struct store_feed *feed = arg;
    for (size_t i = 0; i < batch->count; i++) {
        const struct batch_row *row = &batch->rows[i];
        if (!is_given(row) || will_be_scanned(feed, row)) {
            continue;
        }
        const struct store_put put = {.at = row->at,
                                      .value = row->now.value,
                                      .due_ms = row->now.due_ms,
                                      .is_live = row->now.live};
        (void)batch_put(&feed->collected, &put);
        feed->collected_bytes += bytes_of(row);
    }
    if (feed->collected.poisoned) {
        fail(feed, RD_ENOMEM);
    } else if (is_too_far_behind(feed)) {
        fail(feed, RD_ETOOBIG);
    }
}

static enum rd_err give_changes(struct store_feed *feed) {
    enum rd_err err = RD_OK;
    if (feed->left == feed->leaving.count) {
        struct batch given = feed->leaving;
        batch_clear(&given);
        feed->leaving = feed->collected;
        feed->collected = given;
        feed->collected_bytes = feed->left = 0;
        feed->backlog = BACKLOG_LEAVING;
    }
    while (err == RD_OK && feed->left < feed->leaving.count &&
           buf_len(&feed->rows) < CHANGES_BYTES) {
        const struct batch_row *row = &feed->leaving.rows[feed->left++];
        err = append(feed, &row->at, batch_place(row), &row->now);
    }
    if (feed->backlog == BACKLOG_LEAVING && feed->left == feed->leaving.count) {
        feed->backlog = BACKLOG_GIVEN;
    }
    return err;
}

/* ---- the scan -------------------------------------------------------------------------------- */

static bool wants_slot(const struct store_feed *feed, unsigned slot) {
    const uint8_t *bits = feed->leaf_set + (size_t)slot * (STORE_LEAVES_PER_SLOT / 8);
    return feed->space != STORE_OBJECTS || (bits[0] | bits[1]) != 0;
}

static struct store_key address_of(const struct store_feed *feed, const struct store_row *row) {
    return (struct store_key){feed->space,  row->slot, row->key,
                              row->key_len, row->sub,  row->sub_len};
}

static enum rd_err give_page(struct store_feed *feed) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < feed->page.count && err == RD_OK; i++) {
        const struct store_row *row = &feed->page.rows[i];
        const struct store_key at = address_of(feed, row);
        const struct row_value value = {
            .value = row->value, .due_ms = row->due_ms, .live = row->is_live};
        uint64_t place = row_place(&at);
        feed->slot = row->slot;
        if (row->err == RD_OK && backup_reads(feed->leaf_set, feed->space, place)) {
            err = append(feed, &at, place, &value);
        }
    }
    return err;
}

/* Reads a page of the run of wanted slots that the scan stands in. */
static enum rd_err scan_page(struct store_feed *feed) {
    struct store_range range = {.space = feed->space,
                                .first_slot = (uint16_t)feed->slot,
                                .last_slot = (uint16_t)feed->slot,
                                .places = true};
    struct store_key behind = {0};
    struct page page = {0};
    bool goes_on = feed->page.count > 0;
    while (range.last_slot + 1 < SLOT_COUNT && range.last_slot - range.first_slot < PAGE_ROWS &&
           wants_slot(feed, range.last_slot + 1U)) {
        range.last_slot++;
    }
    if (goes_on) {
        behind = address_of(feed, &feed->page.rows[feed->page.count - 1]);
    }
    const struct store_key *from = goes_on ? &behind : NULL;
    enum rd_err err =
        feed->snapshot != NULL
            ? table_snapshot_scan(feed->snapshot, &range, from, PAGE_ROWS, PAGE_BYTES, &page)
            : feed->store->ops->scan(feed->store, &range, from, PAGE_ROWS, PAGE_BYTES, &page);
    page_free(&feed->page);
    feed->page = page;
    if (err == RD_OK) {
        page_seal(&feed->page);
        err = give_page(feed);
    }
    if (page.end) {
        page_free(&feed->page);
        feed->slot = range.last_slot + 1U;
    }
    return err;
}

/* A node that is damaged is left out. The caller notices that. */
static enum rd_err give_node(struct store_feed *feed) {
    const struct store_key at = backup_node_address(buf_data(&feed->wanted));
    struct row_value row = {0};
    enum rd_err err = feed->snapshot != NULL ? table_snapshot_get(feed->snapshot, &at, &row.value)
                                             : store_get_now(feed->store, &at, &row.value);
    if (err == RD_OK) {
        err = append(feed, &at, row_place(&at), &row);
        blob_unref(row.value);
    }
    buf_consume(&feed->wanted, BACKUP_NODE_NAME_BYTES);
    return err == RD_ENOTFOUND || err == RD_ECROWDED || err == RD_ECORRUPT ? RD_OK : err;
}

/* This is the moment that the feed shows. */
static void note_moment(void *arg) {
    struct store_feed *feed = arg;
    feed->end = (struct feed_portion){
        .leaves = note_leaves(feed), .level = feed->store->level, .damaged = feed->store->doubting};
    feed->moment_us = timing_now_us();
    feed->store->on_commit = NULL;
}

static void end_scan(struct store_feed *feed) {
    if (feed->snapshot == NULL) {
        note_moment(feed);
    }
    detach(feed);
}

static bool has_more_to_read(const struct store_feed *feed) {
    return feed->store != NULL &&
           (buf_len(&feed->wanted) > 0 || feed->slot < SLOT_COUNT || feed->space != STORE_META);
}

static enum rd_err scan_a_while(struct store_feed *feed) {
    uint64_t began_us = timing_now_us();
    uint64_t now_us = began_us;
    size_t bytes_before = buf_len(&feed->rows);
    enum rd_err err = RD_OK;
    while (err == RD_OK && has_more_to_read(feed) && now_us - began_us < SCAN_US) {
        feed->backlog = BACKLOG_COLLECTED;
        if (buf_len(&feed->wanted) > 0) {
            err = give_node(feed);
            now_us = timing_now_us();
        } else if (feed->slot == SLOT_COUNT) {
            feed->space++;
            feed->slot = 0;
        } else if (wants_slot(feed, feed->slot)) {
            err = scan_page(feed);
            now_us = timing_now_us();
        } else {
            feed->slot++;
        }
    }
    uint64_t work_us = now_us - began_us + (buf_len(&feed->rows) - bytes_before) / BYTES_PER_US;
    feed->rests_until_us = now_us + REST_PER_REQUEST * feed->others * work_us;
    feed->others = 0;
    return err;
}

static enum rd_err scan_or_wait(struct store_feed *feed) {
    if (feed->snapshot == NULL || feed->snapshot->state == SNAPSHOT_READY) {
        return scan_a_while(feed);
    }
    store_tidy(feed->store); /* where nobody writes, this brings the snapshot further */
    feed->rests_until_us = feed->asked_us + SNAPSHOT_WAIT_US;
    return feed->snapshot->state == SNAPSHOT_LOST ? RD_EAGAIN : RD_OK;
}

/* ---- life ------------------------------------------------------------------------------------ */

enum rd_err store_feed_open(struct store *store, struct store_feed **out,
                            struct resp_slice *leaves) {
    struct store_feed *other = store->on_commit_arg;
    if (other != NULL && timing_now_us() - other->asked_us < FEED_SILENCE_S * UINT64_C(1000000)) {
        return RD_EEXIST;
    }
    if (other != NULL) {
        fail(other, RD_ECLOSED);
    }
    struct store_feed *feed = calloc(1, sizeof *feed);
    if (feed == NULL) {
        return RD_ENOMEM;
    }
    feed->store = store;
    feed->asked_us = timing_now_us();
    feed->collected.secret = feed->leaving.secret = store->batch.secret;
    memset(feed->leaf_set, 0xff, sizeof feed->leaf_set);
    store->on_commit = collect;
    store->on_commit_arg = feed;
    *leaves = note_leaves(feed);
    *out = feed;
    return RD_OK;
}

/* Until now all changes were collected. Invariant 1 wants those dropped that the scan comes to. */
static void begin(struct store_feed *feed, const uint8_t *leaf_set) {
    struct batch early = feed->collected;
    if (leaf_set != NULL) {
        memcpy(feed->leaf_set, leaf_set, sizeof feed->leaf_set);
    }
    feed->begun = true;
    feed->collected = (struct batch){.secret = early.secret};
    feed->collected_bytes = 0;
    collect(feed, &early);
    batch_free(&early);
    struct store *store = feed->store;
    if (store != NULL && store->snapshot != NULL && !store->doubting &&
        table_snapshot_want(store->snapshot, note_moment, feed)) {
        feed->snapshot = store->snapshot;
    }
}

static uint64_t wait_us(const struct store_feed *feed) {
    uint64_t now_us = timing_now_us();
    if (feed->store == NULL || feed->left < feed->leaving.count || now_us >= feed->rests_until_us) {
        return 0;
    }
    uint64_t rest_us = feed->rests_until_us - now_us;
    return rest_us < LONGEST_WAIT_US ? rest_us : LONGEST_WAIT_US;
}

static void count_requests(struct store_feed *feed, uint64_t requests) {
    feed->others += requests > feed->requests ? requests - feed->requests - 1 : 0;
    feed->others = feed->others < BUSY_REQUESTS ? feed->others : BUSY_REQUESTS;
    feed->requests = requests;
}

enum rd_err store_feed_next(struct store_feed *feed, const uint8_t *leaf_set, uint64_t requests,
                            struct feed_portion *out) {
    count_requests(feed, requests);
    if (!feed->begun) {
        begin(feed, leaf_set);
    }
    feed->asked_us = timing_now_us();
    buf_reset(&feed->rows, 2 * CHANGES_BYTES);
    if (feed->store != NULL && feed->backlog == BACKLOG_GIVEN && !has_more_to_read(feed)) {
        end_scan(feed);
    }
    enum rd_err err = feed->err == RD_OK ? give_changes(feed) : feed->err;
    if (err == RD_OK && feed->asked_us >= feed->rests_until_us) {
        err = scan_or_wait(feed);
    }
    if (err != RD_OK) {
        fail(feed, err);
        return err;
    }
    *out = feed->end;
    out->rows = (struct resp_slice){buf_data(&feed->rows), buf_len(&feed->rows)};
    out->wait_us = wait_us(feed);
    out->age_us = timing_now_us() - feed->moment_us;
    out->percent = feed->space == STORE_OBJECTS ? feed->slot * 100 / SLOT_COUNT : 100;
    out->last =
        feed->store == NULL && feed->left == feed->leaving.count && feed->collected.count == 0;
    return RD_OK;
}

/* A node that is about to be given anyway is not read. Else a caller could chase a growing tree for
 * ever, by asking for children that only lie in the next portion. */
void store_feed_request(struct store_feed *feed, struct resp_slice names) {
    assert(names.len % BACKUP_NODE_NAME_BYTES == 0);
    feed->backlog = feed->backlog == BACKLOG_GIVEN ? BACKLOG_LEAVING : feed->backlog;
    for (size_t i = 0; feed->store != NULL && i < names.len; i += BACKUP_NODE_NAME_BYTES) {
        const struct store_key at = backup_node_address(names.data + i);
        if (!batch_has(&feed->leaving, &at) &&
            buf_append(&feed->wanted, names.data + i, BACKUP_NODE_NAME_BYTES) != RD_OK) {
            fail(feed, RD_ENOMEM);
        }
    }
}

void store_feed_close(struct store_feed *feed) {
    if (feed != NULL) {
        fail(feed, RD_ECLOSED);
        free(feed);
    }
}
