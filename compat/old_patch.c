/* Replaying patches. See old_patch.h, and old_packed.h for the rows.
 *
 * A patch is (ormap_bytes.h): its format as a byte; the checksums of the old and the new row; the
 * new head as a string; and steps up to its end. A step is: how many old elements stay; twice the
 * count of those that go then, plus 1 if a new one comes there; that one as a string. What is left
 * of the old elements stays. */
#include "compat/old_patch.h"

#include "compat/old_packed.h"

#define MAKES_PLAIN_ROW 5
#define APPENDS_LAYER 6

/* What follows the old row if the patch appends a layer; otherwise all of the new row. */
struct writer {
    const struct old_packed *old;
    struct old_cursor cursor;
    bool appends;
    struct buf bytes, offsets; /* head and elements; index or pieces */
    size_t head_len;
    uint32_t count, element_bytes;
    enum rd_err err;
};

static void append(struct writer *writer, struct buf *to, const uint8_t *bytes, size_t len) {
    if (writer->err == RD_OK && len > 0)
        writer->err = buf_append(to, bytes, len);
}

static void append_offset(struct writer *writer, size_t offset) {
    uint8_t bytes[OLD_OFFSET_BYTES];
    bytes_put_le32(bytes, (uint32_t)offset);
    append(writer, &writer->offsets, bytes, sizeof bytes);
}

static void append_piece(struct writer *writer, const struct old_run *run) {
    append_offset(writer, writer->count);
    append_offset(writer, run->from);
    append_offset(writer, run->len);
}

static void append_index(struct writer *writer, const struct old_run *run) {
    const size_t offset = buf_len(&writer->bytes) - writer->head_len;
    append_offset(writer, offset);
    for (size_t i = 1; i < run->count; i++) { /* only the base has longer runs */
        const uint8_t *first = writer->old->base_index.data + run->from * OLD_OFFSET_BYTES;
        append_offset(writer, offset + bytes_get_le32(first + i * OLD_OFFSET_BYTES) -
                                  bytes_get_le32(first));
    }
}

static void add_run(struct writer *writer, const struct old_run *run, bool is_new) {
    (writer->appends ? append_piece : append_index)(writer, run);
    if (is_new || !writer->appends)
        append(writer, &writer->bytes, run->bytes.data, run->bytes.len);
    writer->count += run->count;
    writer->element_bytes += (uint32_t)run->bytes.len;
}

static void pass_old(struct writer *writer, uint64_t count, bool keeps) {
    struct old_run run;
    for (; count > 0 && writer->err == RD_OK; count -= run.count) {
        if (!old_packed_next(writer->old, &writer->cursor, count, &run))
            writer->err = RD_ECORRUPT;
        else if (keeps)
            add_run(writer, &run, false);
    }
}

static void take_step(struct writer *writer, struct resp_slice *rest) {
    struct old_run added = {.count = 1};
    uint64_t kept = 0, change = 0;
    if (!take_number(rest, &kept) || !take_number(rest, &change) ||
        (change % 2 != 0 && (!take_string(rest, &added.bytes) || added.bytes.len == 0))) {
        writer->err = RD_ECORRUPT;
        return;
    }
    pass_old(writer, kept, true);
    pass_old(writer, change / 2, false);
    added.from = (uint32_t)(writer->old->row.len + buf_len(&writer->bytes));
    added.len = (uint32_t)added.bytes.len;
    if (added.len > 0)
        add_run(writer, &added, true);
}

static void end_layer(struct writer *writer) {
    const size_t piece_count = buf_len(&writer->offsets) / OLD_PIECE_BYTES;
    append_offset(writer, writer->old->base_len);
    append_offset(writer, writer->element_bytes);
    append_offset(writer, piece_count);
    append_offset(writer, writer->old->row.len);
    append_offset(writer, UINT32_MAX);
}

/* Puts the row together, if it has the checksum `sum`. */
static enum rd_err make_row(const struct writer *writer, const struct blob *old, uint64_t sum,
                            struct blob **out) {
    const size_t len = buf_len(&writer->bytes) + buf_len(&writer->offsets) + OLD_CHECKSUM_BYTES;
    struct blob *row = NULL;
    const enum rd_err err = writer->appends ? blob_grow(old, len, &row) : blob_alloc(len, &row);
    if (err != RD_OK)
        return err;
    uint8_t *first = row->bytes + row->len - len;
    uint8_t *at = put_bytes(first, resp_slice_of(&writer->bytes));
    at = put_word(put_bytes(at, resp_slice_of(&writer->offsets)), sum);
    if (!old_checksum_holds(bytes_between(first - (writer->appends ? sizeof sum : 0), at))) {
        blob_unref(row);
        return RD_ECORRUPT;
    }
    *out = row;
    return RD_OK;
}

enum rd_err old_patch_apply(const struct blob *old, struct resp_slice patch, struct blob **out) {
    struct old_packed packed;
    struct resp_slice format, head;
    uint64_t old_sum = 0, new_sum = 0;
    if (!take_bytes(&patch, 1, &format) || !take_word(&patch, &old_sum) ||
        !take_word(&patch, &new_sum) || !take_string(&patch, &head) || head.len == 0 ||
        (format.data[0] != MAKES_PLAIN_ROW && format.data[0] != APPENDS_LAYER) ||
        !old_packed_open((struct resp_slice){old->bytes, old->len}, &packed) ||
        bytes_get_u64(old->bytes + old->len - OLD_CHECKSUM_BYTES) != old_sum)
        return RD_ECORRUPT;
    struct writer writer = {
        .old = &packed, .appends = format.data[0] == APPENDS_LAYER, .head_len = head.len};
    append(&writer, &writer.bytes, head.data, head.len);
    while (patch.len > 0 && writer.err == RD_OK)
        take_step(&writer, &patch);
    pass_old(&writer, packed.count - writer.cursor.rank, true);
    if (writer.appends)
        end_layer(&writer);
    const enum rd_err err = writer.err == RD_OK ? make_row(&writer, old, new_sum, out) : writer.err;
    buf_free(&writer.bytes);
    buf_free(&writer.offsets);
    return err;
}
