/* The entries of streams as text; see entry_text.h. */
#include "store/sqlite_engine/entry_text.h"

#include "base/show.h"
#include "replication/values/stream/stream.h"

#define UTF8_MOST_BYTES 4

/* The length of the character that `bytes` begins with; 0 if it cannot be shown as it is. */
static size_t character_bytes(const uint8_t *bytes, size_t len) {
    for (size_t count = 1; count <= len && count <= UTF8_MOST_BYTES; count++) {
        if (show_is_plain(bytes, count)) {
            return count;
        }
    }
    return 0;
}

static enum rd_err append_string(struct buf *out, char before, struct resp_slice text) {
    enum rd_err err = buf_printf(out, "%c\"", before);
    for (size_t i = 0; i < text.len && err == RD_OK;) {
        uint8_t byte = text.data[i];
        size_t count = character_bytes(text.data + i, text.len - i);
        if (byte == '"' || byte == '\\') {
            err = buf_printf(out, "\\%c", byte);
        } else if (count > 0) {
            err = buf_append(out, text.data + i, count);
        } else {
            err = buf_printf(out, byte < 0x80 ? "\\u%04x" : "\\\\x%02x", byte);
        }
        i += count > 0 ? count : 1;
    }
    return err == RD_OK ? buf_append(out, "\"", 1) : err;
}

enum rd_err entry_text(const struct element *entry, struct buf *id, struct buf *fields) {
    struct stream_id number;
    struct stream_strings strings;
    struct resp_slice string;
    if (!stream_id_of(entry->name, &number) || !stream_strings_open(entry->value, &strings)) {
        return RD_ENOTFOUND;
    }
    enum rd_err err =
        buf_printf(id, "%llu-%llu", (unsigned long long)number.ms, (unsigned long long)number.seq);
    for (size_t i = 0; err == RD_OK && stream_strings_next(&strings, &string); i++) {
        err = append_string(fields, (char)(i == 0 ? '{' : i % 2 == 1 ? ':' : ','), string);
    }
    return err == RD_OK ? buf_append(fields, "}", 1) : err;
}
