/* sim/reply: see reply.h. */
#include "sim/world/reply.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/text.h"
#include "sim/world/parts/mem.h"

int64_t reply_number(struct resp_slice word) {
    int64_t number = 0;
    if (word.len > 0) {
        (void)text_i64((const char *)word.data, word.len, &number);
    }
    return number;
}

int64_t reply_integer(const struct blob *reply) {
    return reply->bytes[0] == ':'
               ? reply_number((struct resp_slice){reply->bytes + 1, reply->len - strlen(":\r\n")})
               : 0;
}

void reply_words(const struct blob *reply, struct resp_words *out) {
    const uint8_t *at = reply->bytes, *end = at + reply->len;
    out->count = 0;
    while (at < end) {
        const uint8_t *line_end = memchr(at, '\r', (size_t)(end - at));
        assert(line_end != NULL);
        const uint8_t type = *at, *first = type == '-' ? at : at + 1;
        struct resp_slice word = {first, (size_t)(line_end - first)};
        const int64_t length = type == '$' || type == '*' ? reply_number(word) : 0;
        at = line_end + 2;
        if (length < 0) {
            word = (struct resp_slice){0};
        } else if (type == '*') {
            continue;
        } else if (type == '$') {
            word = (struct resp_slice){at, (size_t)length};
            at += length + 2;
        }
        mem_must(resp_words_push(out, word));
    }
}

void reply_text(const struct blob *reply, struct buf *out) {
    struct resp_words words = {0};
    reply_words(reply, &words);
    for (size_t i = 0; i < words.count; i++) {
        const struct resp_slice word =
            words.items[i].data != NULL ? words.items[i] : resp_slice_text("(nil)");
        mem_append(out, " ", i > 0);
        mem_append(out, word.data, word.len);
    }
    resp_words_free(&words);
}

bool reply_is(const struct blob *reply, const char *text) {
    struct buf shown = {0};
    reply_text(reply, &shown);
    const bool same = resp_slice_compare(resp_slice_of(&shown), resp_slice_text(text)) == 0;
    buf_free(&shown);
    return same;
}

bool reply_has_error(const struct blob *reply) {
    struct resp_words words = {0};
    bool found = false;
    reply_words(reply, &words);
    for (size_t i = 0; i < words.count; i++) {
        const struct resp_slice word = words.items[i];
        found |= word.len > 1 && word.data[0] == '-' && isupper(word.data[1]);
    }
    resp_words_free(&words);
    return found;
}
