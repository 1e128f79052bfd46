/* The text of a configuration file, as people save it. */
#include "server/config/config_text.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "resp/words.h"

static const uint8_t byte_order_mark[] = {0xef, 0xbb, 0xbf};

static bool begins(const struct resp_slice *text, const void *with, size_t len) {
    return text->len >= len && memcmp(text->data, with, len) == 0;
}

enum rd_err config_read_text(FILE *file, struct buf *out) {
    for (;;) {
        uint8_t *to;
        enum rd_err err = buf_reserve(out, 65536, &to);
        if (err != RD_OK) {
            return err;
        }
        size_t n = fread(to, 1, 65536, file);
        buf_commit(out, n);
        if (buf_len(out) > CONFIG_TEXT_MAX_BYTES) {
            return RD_ETOOBIG;
        }
        if (n == 0) {
            return ferror(file) ? RD_EIO : RD_OK;
        }
    }
}

const char *config_text_wrong(const void *bytes, size_t len) {
    const struct resp_slice text = {bytes, len};
    bool marked = begins(&text, "\xff\xfe", 2) || begins(&text, "\xfe\xff", 2);
    if (marked || (len >= 2 && memchr(bytes, '\0', len < 4 ? len : 4) != NULL)) {
        return "it is saved as UTF-16 or UTF-32: save it as UTF-8";
    }
    return NULL;
}

/* ---- lines ----------------------------------------------------------------------------------- */

static bool is_blank(uint8_t c) {
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static size_t line_length(const struct resp_slice *text) {
    size_t i = 0;
    while (i < text->len && text->data[i] != '\n' && text->data[i] != '\r') {
        i++;
    }
    if (i + 1 < text->len && text->data[i] == '\r' && text->data[i + 1] == '\n') {
        i++;
    }
    return i < text->len ? i + 1 : i;
}

static void trim(struct resp_slice *said) {
    while (said->len > 0 && is_blank(said->data[0])) {
        said->data++;
        said->len--;
    }
    while (said->len > 0 && is_blank(said->data[said->len - 1])) {
        said->len--;
    }
}

/* The end of the word that begins at `i`, with the quotes of resp/words.h. */
static size_t word_end(const struct resp_slice *said, size_t i) {
    uint8_t quote = 0;
    for (; i < said->len && (quote != 0 || !is_blank(said->data[i])); i++) {
        uint8_t c = said->data[i];
        if (quote == 0) {
            quote = c == '"' || c == '\'' ? c : 0;
        } else if (c == '\\') {
            i++;
        } else if (c == quote) {
            quote = 0;
        }
    }
    return i < said->len ? i : said->len;
}

/* Where a comment behind a value begins; said->len: there is none. */
static size_t find_comment(const struct resp_slice *said) {
    const size_t name_len = word_end(said, 0);
    const struct config_directive *directive = config_find((const char *)said->data, name_len);
    bool is_user = name_len == 4 && strncasecmp((const char *)said->data, "user", 4) == 0;
    bool alone = is_user || (directive != NULL && directive->type == CONFIG_TEXT); /* "#hash" */
    size_t words = 1;
    for (size_t i = name_len; i < said->len; words++) {
        while (is_blank(said->data[i])) {
            i++; /* ends, since no blank is the last one */
        }
        bool last = i + 1 == said->len || is_blank(said->data[i + 1]);
        if (words >= 2 && said->data[i] == '#' && (last || !alone)) {
            return i;
        }
        i = word_end(said, i);
    }
    return said->len;
}

bool config_next_line(struct resp_slice *text, struct resp_slice *line, struct resp_slice *said) {
    if (text->len == 0) {
        return false;
    }
    *line = (struct resp_slice){text->data, line_length(text)};
    text->data += line->len;
    text->len -= line->len;
    *said = *line;
    /* Not only in the first line: files are also put together of others. */
    while (begins(said, byte_order_mark, sizeof byte_order_mark)) {
        said->data += sizeof byte_order_mark;
        said->len -= sizeof byte_order_mark;
    }
    trim(said);
    if (said->len > 0) {
        said->len = said->data[0] == '#' ? 0 : find_comment(said);
        trim(said);
    }
    return true;
}

struct resp_slice config_comment(const struct resp_slice *line, const struct resp_slice *said) {
    const uint8_t *end = said->data + said->len;
    struct resp_slice rest = {end, (size_t)(line->data + line->len - end)};
    trim(&rest);
    if (said->len == 0 || rest.len == 0 || rest.data[0] != '#') {
        rest.len = 0;
    }
    return rest;
}

/* ---- characters ------------------------------------------------------------------------------ */

const char *config_odd_character(const struct resp_slice *word) {
    static const struct {
        const char *bytes, *name;
    } odd[] = {{"\u201c", "a curly quote"},    {"\u201d", "a curly quote"},
               {"\u201e", "a curly quote"},    {"\u2018", "a curly quote"},
               {"\u2019", "a curly quote"},    {"\u00a0", "a no-break space"},
               {"\u202f", "a no-break space"}, {"\u2013", "a long dash"},
               {"\u2014", "a long dash"},      {"\u200b", "an invisible space"}};
    for (size_t i = 0; i < sizeof odd / sizeof odd[0]; i++) {
        if (memmem(word->data, word->len, odd[i].bytes, strlen(odd[i].bytes)) != NULL) {
            return odd[i].name;
        }
    }
    return NULL;
}

/* ---- secrets --------------------------------------------------------------------------------- */

int config_name_len(struct resp_slice word) {
    enum { MOST_BYTES = 100 };
    size_t len = 0;
    while (len < word.len && len < MOST_BYTES &&
           (isalnum(word.data[len]) || word.data[len] == '-' || word.data[len] == '_' ||
            word.data[len] == '.')) {
        len++;
    }
    return (int)len;
}

bool config_is_secret(const struct config_directive *directive) {
    return directive->type == CONFIG_TEXT && (strcmp(directive->name, "requirepass") == 0 ||
                                              strstr(directive->name, "secret") != NULL);
}

bool config_text_has_secret(const struct resp_slice *text) {
    struct resp_slice rest = *text, line, said;
    struct resp_words words = {0};
    bool found = false;
    while (!found && config_next_line(&rest, &line, &said)) {
        if (resp_words_split(&words, said.data, said.len, 3) == RD_OK && words.count == 2) {
            const struct resp_slice *name = &words.items[0];
            const struct config_directive *d = config_find((const char *)name->data, name->len);
            found = d != NULL && config_is_secret(d) && words.items[1].len > 0;
        }
    }
    resp_words_free(&words);
    return found;
}
