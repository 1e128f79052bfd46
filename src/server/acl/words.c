/* Words of names and rules. See words.h. */
#include "server/acl/words.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool is_blank(uint8_t c) {
    return c == ' ' || (c >= '\t' && c <= '\r');
}

bool acl_is(struct resp_slice text, const char *word) {
    return text.len == strlen(word) &&
           (text.len == 0 || strncasecmp((const char *)text.data, word, text.len) == 0);
}

bool acl_is_word(struct resp_slice text) {
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '\0' || is_blank(text.data[i])) {
            return false;
        }
    }
    return true;
}

bool acl_next_word(struct resp_slice *text, struct resp_slice *word) {
    size_t from = 0;
    while (from < text->len && is_blank(text->data[from])) {
        from++;
    }
    size_t end = from;
    while (end < text->len && !is_blank(text->data[end])) {
        end++;
    }
    if (end == from) {
        return false;
    }
    *word = (struct resp_slice){text->data + from, end - from};
    *text = (struct resp_slice){text->data + end, text->len - end};
    return true;
}

enum rd_err acl_split(struct resp_slice text, struct resp_slice **words, size_t *count) {
    struct resp_slice rest = text, word;
    size_t found = 0;
    while (acl_next_word(&rest, &word)) {
        found++;
    }
    struct resp_slice *all = calloc(found + 1, sizeof *all);
    if (all == NULL) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < found; i++) {
        (void)acl_next_word(&text, &all[i]);
    }
    *words = all;
    *count = found;
    return RD_OK;
}
