/* The exchange's other side: answers a peer's questions about rows, with pages of keys and digests,
 * their objects, or sums. It keeps nothing but the scans that are under way. */
#include <assert.h>

#include "replication/repair/exchange_private.h"
#include "replication/version/codec.h"

#define STREAM_PAGE_BYTES 65536   /* with objects: other frames wait behind it */
#define STREAM_OBJECT_BYTES 32768 /* a longer one is asked for by itself */
/* Sums are answered after so long, however far the scan has come: the peer is not to give up. */
#define SUMS_US 1000000

static void answer_rows(struct exchange *x, uint16_t member, uint64_t id, enum rd_err err, bool end,
                        struct resp_slice last, const struct buf *rows, const struct buf *objects) {
    struct wire_msg msg = {.kind = WIRE_ROWS_ANSWER};
    msg.rows_answer.id = id;
    msg.rows_answer.err = err;
    msg.rows_answer.end = end;
    if (err == RD_OK) {
        msg.rows_answer.last = last;
        msg.rows_answer.rows = resp_slice_of(rows);
        msg.rows_answer.objects = resp_slice_of(objects);
    }
    exchange_say(x, member, &msg);
}

/* Saying no costs nothing: many that ask again and again would else spend what they wait for. */
static void refuse_rows(struct exchange *x, uint16_t member, uint64_t id, enum rd_err err) {
    struct wire_msg msg = {.kind = WIRE_ROWS_ANSWER, .rows_answer = {.id = id, .err = err}};
    x->core->stats.antientropy_messages += peers_say(x->peers, member, &msg);
}

static void answer_sums(struct exchange *x, struct exchange_serve *serve, enum rd_err err, bool end,
                        struct resp_slice last) {
    struct buf out = {0};
    err = err != RD_OK ? err : slot_sums_pack(&serve->found, &out);
    answer_rows(x, serve->member, serve->id, err, end, end ? (struct resp_slice){0} : last, &out,
                &(struct buf){0});
    exchange_serve_clear(serve);
    buf_free(&out);
}

static void begin_serve(struct exchange *x, struct exchange_serve *serve, struct blob *after,
                        uint64_t most_objects) {
    if (serve->sums && exchange_is_before(serve->range, serve->slot, after) &&
        exchange_read_sums(x, serve->slot, serve->range, &serve->found)) {
        answer_sums(x, serve, RD_OK, true, (struct resp_slice){0});
        return;
    }
    struct store_scan_args *scan =
        exchange_scan_slot(x, serve->token, serve->slot, serve->range, after);
    if (serve->objects) {
        scan->max_rows = (uint32_t)least(most_objects, scan->max_rows);
        scan->max_bytes = STREAM_PAGE_BYTES;
    }
}

void exchange_serve_rows(struct exchange *x, uint16_t member, const struct wire_msg *msg) {
    struct exchange_serve *serve = NULL;
    struct blob *after = NULL;
    const uint64_t room =
        least((uint64_t)EXCHANGE_SERVES * distance_scale(peers_far_us(x->peers, member)),
              EXCHANGE_MOST_LANES);
    x->serve_count = (uint32_t)most(x->serve_count, room);
    for (unsigned i = 0; i < room && serve == NULL; i++)
        if (x->serves[i].token == 0)
            serve = &x->serves[i];
    const struct slot_range range = {msg->rows.first, msg->rows.width};
    bool known = msg->rows.slot < SLOT_COUNT && slot_range_is_valid(range) &&
                 x->core->view.leaf_of != NULL &&
                 exchange_may_ask(
                     x, slot_partition((uint16_t)msg->rows.slot, x->core->conf.partitions), member);
    if (serve == NULL || !known || !budget_open_to_peers(x->budget, x->core->now.mono_us) ||
        (msg->rows.resumed != 0 &&
         blob_new(msg->rows.after.data, msg->rows.after.len, &after) != RD_OK)) {
        refuse_rows(x, member, msg->rows.id, known ? RD_EOVERLOADED : RD_EREFUSED);
        return;
    }
    *serve = (struct exchange_serve){.token = SCAN_TOKEN(SCAN_EXCHANGE, ++x->next_token),
                                     .member = member,
                                     .id = msg->rows.id,
                                     .slot = (uint16_t)msg->rows.slot,
                                     .leaves = (uint16_t)msg->rows.leaves,
                                     .range = range,
                                     .objects = msg->rows.objects != 0 && msg->rows.sums == 0,
                                     .least_stamp = msg->rows.least_stamp,
                                     .sums = msg->rows.sums != 0,
                                     .since_us = x->core->now.mono_us};
    begin_serve(x, serve, after, msg->rows.objects);
    blob_unref(after);
}

void exchange_serve_clear(struct exchange_serve *serve) {
    blob_unref(serve->paused);
    serve->paused = NULL;
    serve->token = 0;
}

/* Answers with the sums so far, and ends the scan. `last` may lie in `serve`. */
/* Between two pages of sums: answers if it is time, or else reads on if the budget allows.
 * `*has_read`: another scan does so in this turn, and clients wait for one page at most. */
static void sum_on(struct exchange *x, struct exchange_serve *serve, bool *has_read) {
    struct blob *after = serve->paused;
    if (x->core->now.mono_us >= serve->since_us + SUMS_US) {
        answer_sums(x, serve, RD_OK, false, (struct resp_slice){after->bytes, after->len});
    } else if (*has_read) {
        budget_pause_scan(x->budget, x->core->now.mono_us);
    } else if (budget_open_to_peers(x->budget, x->core->now.mono_us)) {
        *has_read = true;
        serve->paused = NULL;
        exchange_scan_slot(x, serve->token, serve->slot, serve->range, after);
        blob_unref(after);
    }
}

void exchange_serve_on(struct exchange *x) {
    bool has_read = false;
    for (unsigned i = 0; i < x->serve_count; i++)
        if (x->serves[i].paused != NULL)
            sum_on(x, &x->serves[i], &has_read);
}

static bool is_older(const struct blob *row, uint64_t stamp) {
    struct object object;
    if (stamp == 0 || object_decode_bare(row->bytes, row->len, &object) != RD_OK)
        return false;
    const bool is_old = object_newest_stamp(&object) < stamp;
    object_free(&object);
    return is_old;
}

/* The object that goes with a row to the peer; empty: none does. */
static struct resp_slice object_to_send(const struct exchange_serve *serve,
                                        const struct scanned_row *row) {
    const bool is_sent = serve->objects && row->value != NULL &&
                         row->value->len <= STREAM_OBJECT_BYTES &&
                         !is_older(row->value, serve->least_stamp);
    return is_sent ? (struct resp_slice){row->value->bytes, row->value->len} : resp_slice_text("");
}

void exchange_serve_page(struct exchange *x, struct exchange_serve *serve, enum rd_err err,
                         const struct scanned_row *rows, size_t count, bool end) {
    struct buf out = {0}, objects = {0};
    const struct resp_slice last = count > 0 ? rows[count - 1].key : (struct resp_slice){0};
    assert(serve->token != 0 && serve->paused == NULL);
    exchange_keep_range(serve->range, serve->slot, &rows, &count, &end);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        uint64_t digest;
        uint8_t head[12];
        const struct resp_slice object = object_to_send(serve, &rows[i]);
        if (!exchange_take_row(x, &rows[i], serve->slot, serve->leaves, object.len > 0, &digest))
            continue;
        if (serve->sums) {
            exchange_add_to_sums(x, &serve->found, serve->range, serve->slot, rows[i].key, digest);
            continue;
        }
        bytes_put_u32(head, (uint32_t)rows[i].key.len);
        bytes_put_u64(head + 4, digest);
        err = buf_append(&out, head, sizeof head);
        if (err == RD_OK && rows[i].key.len > 0)
            err = buf_append(&out, rows[i].key.data, rows[i].key.len);
        if (err == RD_OK && serve->objects)
            err = append_string(&objects, object);
        exchange_count_streamed(x, serve->slot, serve->member, object.len);
    }
    if (!serve->sums) {
        exchange_surge_add(x, &x->listed, count);
        exchange_serve_clear(serve);
        answer_rows(x, serve->member, serve->id, err, end, last, &out, &objects);
    } else if (err == RD_OK && !end && (err = exchange_go_behind(&serve->paused, last)) == RD_OK) {
        budget_pause_scan(x->budget, x->core->now.mono_us);
    } else {
        answer_sums(x, serve, err, end, last);
    }
    buf_free(&out);
    buf_free(&objects);
}
