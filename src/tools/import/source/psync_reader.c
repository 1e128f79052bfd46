/* What Redis sends after PSYNC; see psync_reader.h. It allocates nothing. */
#include "tools/import/source/psync_reader.h"

#include "base/text.h"

#define MOST_LINE_BYTES 4096

/* Removes and returns the first `len` bytes. */
static struct resp_slice take(struct resp_slice *in, size_t len) {
    const struct resp_slice taken = {in->data, len};
    *in = (struct resp_slice){in->data + len, in->len - len};
    return taken;
}

static bool take_prefix(struct resp_slice *in, const char *prefix) {
    return resp_slice_begins(*in, prefix) && take(in, strlen(prefix)).len > 0;
}

static bool take_id(struct psync_reader *reader, struct resp_slice *line) {
    uint8_t bytes[PSYNC_ID_BYTES / 2];
    if (!take_prefix(line, " ") || line->len < PSYNC_ID_BYTES ||
        text_unhex((const char *)line->data, PSYNC_ID_BYTES, bytes, sizeof bytes) != RD_OK) {
        return false;
    }
    memcpy(reader->id, take(line, PSYNC_ID_BYTES).data, PSYNC_ID_BYTES);
    return true;
}

static bool is_count(struct resp_slice text, uint64_t *out) {
    return text_u64((const char *)text.data, text.len, out) == RD_OK && *out <= INT64_MAX;
}

static enum psync_event read_reply(struct psync_reader *reader, struct resp_slice line) {
    if (take_prefix(&line, "+CONTINUE")) {
        reader->state = PSYNC_IN_STREAM;
        return line.len == 0 || take_id(reader, &line) ? PSYNC_CONTINUED : PSYNC_MALFORMED;
    }
    reader->state = PSYNC_AT_HEADER;
    return take_prefix(&line, "+FULLRESYNC") && take_id(reader, &line) && take_prefix(&line, " ") &&
                   is_count(line, &reader->offset)
               ? PSYNC_FULL
               : PSYNC_MALFORMED;
}

static bool read_header(struct psync_reader *reader, struct resp_slice line) {
    if (take_prefix(&line, "$EOF:") && line.len == PSYNC_ID_BYTES) {
        memcpy(reader->mark, line.data, line.len);
        reader->state = PSYNC_IN_MARKED;
        return true;
    }
    reader->state = PSYNC_IN_SIZED;
    return take_prefix(&line, "$") && is_count(line, &reader->left_bytes) && reader->left_bytes > 0;
}

static enum psync_event read_sized(struct psync_reader *reader, struct resp_slice *in,
                                   struct resp_slice *bytes) {
    *bytes = take(in, in->len < reader->left_bytes ? in->len : (size_t)reader->left_bytes);
    reader->left_bytes -= bytes->len;
    reader->state = reader->left_bytes == 0 ? PSYNC_IN_STREAM : PSYNC_IN_SIZED;
    return reader->left_bytes == 0 ? PSYNC_SNAPSHOT_END : PSYNC_SNAPSHOT;
}

/* Bytes that may be the beginning of the mark are left for the next call. */
static enum psync_event read_marked(struct psync_reader *reader, struct resp_slice *in,
                                    struct resp_slice *bytes) {
    if (in->len < PSYNC_ID_BYTES) {
        return PSYNC_MORE;
    }
    const uint8_t *mark = memmem(in->data, in->len, reader->mark, PSYNC_ID_BYTES);
    if (mark == NULL) {
        *bytes = take(in, in->len - (PSYNC_ID_BYTES - 1));
        return PSYNC_SNAPSHOT;
    }
    *bytes = take(in, (size_t)(mark - in->data));
    take(in, PSYNC_ID_BYTES);
    reader->state = PSYNC_IN_STREAM;
    return PSYNC_SNAPSHOT_END;
}

enum psync_event psync_reader_next(struct psync_reader *reader, struct resp_slice *in,
                                   struct resp_slice *bytes) {
    while (in->len > 0) {
        if (reader->state == PSYNC_IN_STREAM) {
            *bytes = take(in, in->len);
            return PSYNC_STREAM;
        }
        if (reader->state == PSYNC_IN_SIZED) {
            return read_sized(reader, in, bytes);
        }
        if (reader->state == PSYNC_IN_MARKED) {
            return read_marked(reader, in, bytes);
        }
        const uint8_t *end =
            memchr(in->data, '\n', in->len < MOST_LINE_BYTES ? in->len : MOST_LINE_BYTES);
        if (end == NULL) {
            return in->len < MOST_LINE_BYTES ? PSYNC_MORE : PSYNC_MALFORMED;
        }
        struct resp_slice line = take(in, (size_t)(end - in->data));
        take(in, 1);
        line.len -= line.len > 0 && line.data[line.len - 1] == '\r';
        if (take_prefix(&line, "-")) {
            *bytes = line;
            return PSYNC_REFUSED;
        }
        if (line.len > 0 && reader->state == PSYNC_AT_REPLY) {
            return read_reply(reader, line);
        }
        if (line.len > 0 && !read_header(reader, line)) {
            return PSYNC_MALFORMED;
        }
    }
    return PSYNC_MORE;
}
