/* Writes and reads the token of `setup`. See token.h. */
#include "tools/setup/token.h"

#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "base/text.h"
#include "server/config/config.h"

#define NAME "redynamo-token-"
#define HEAD NAME "1."
#define CHECKSUM_BYTES 8
#define LINE_LEN 64 /* as in PEM: no terminal cuts such a line, and no editor wraps it */

static enum rd_err append_lines(const char *text, size_t len, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t at = 0; at < len && err == RD_OK; at += LINE_LEN) {
        err = buf_printf(out, "%.*s\n", (int)least(len - at, LINE_LEN), text + at);
    }
    return err;
}

enum rd_err token_seal(struct resp_slice body, struct buf *out) {
    uint8_t sum[HASH_SHA256_BYTES];
    struct buf sealed = {0};
    struct buf room = {0};
    uint8_t *coded = NULL;
    const size_t coded_len = text_base64_len(body.len + CHECKSUM_BYTES);
    hash_sha256(body.data, body.len, sum);
    enum rd_err err = buf_append(&sealed, body.data, body.len);
    err = err != RD_OK ? err : buf_append(&sealed, sum, CHECKSUM_BYTES);
    err = err != RD_OK ? err : buf_reserve(&room, coded_len + 1, &coded);
    err = err != RD_OK ? err : buf_printf(out, HEAD "\n");
    if (err == RD_OK) {
        text_base64(buf_data(&sealed), buf_len(&sealed), (char *)coded);
        err = append_lines((const char *)coded, coded_len, out);
    }
    buf_free(&sealed);
    buf_free(&room);
    return err;
}

enum rd_err token_encode(const struct token *token, struct buf *out) {
    struct buf body = {0};
    enum rd_err err = buf_printf(&body, "%s%c%s%c", token->settings, 0, token->authority, 0);
    for (size_t i = 0; i < token->count && err == RD_OK; i++) {
        const struct token_node *node = &token->nodes[i];
        err = buf_printf(&body, "%s%c%s%c", node->address, 0, node->certificate, 0);
    }
    err = err != RD_OK ? err : token_seal(resp_slice_of(&body), out);
    buf_free(&body);
    return err;
}

/* Cuts the next text off `body`; NULL: there is none. */
static const char *take_text(struct resp_slice *body) {
    const char *text = (const char *)body->data;
    const size_t len = strnlen(text, body->len);
    if (len == body->len) {
        return NULL;
    }
    body->data += len + 1;
    body->len -= len + 1;
    return text;
}

static bool read_body(struct resp_slice body, struct token *out) {
    out->settings = take_text(&body);
    out->authority = take_text(&body);
    for (out->count = 0; body.len > 0 && out->count < TOKEN_MOST_NODES; out->count++) {
        struct token_node *node = &out->nodes[out->count];
        node->address = take_text(&body);
        node->certificate = take_text(&body);
        if (node->certificate == NULL || !config_is_host(node->address)) {
            return false;
        }
    }
    return body.len == 0 && out->count > 0;
}

/* `room` has as many bytes as `coded`. */
static bool unseal(const char *coded, uint8_t *room, struct resp_slice *body) {
    uint8_t sum[HASH_SHA256_BYTES];
    size_t len = 0;
    if (text_unbase64(coded, strlen(coded), room, &len) != RD_OK || len < CHECKSUM_BYTES) {
        return false;
    }
    *body = (struct resp_slice){room, len - CHECKSUM_BYTES};
    hash_sha256(body->data, body->len, sum);
    return memcmp(sum, room + body->len, CHECKSUM_BYTES) == 0;
}

enum rd_err token_decode(struct resp_slice text, struct arena *arena, struct token *out,
                         char reason[REASON_BYTES]) {
    char *line = arena_alloc(arena, text.len + 1);
    uint8_t *room = arena_alloc(arena, text.len + 1);
    struct resp_slice body;
    size_t len = 0;
    if (line == NULL || room == NULL) {
        return reason_say(RD_ENOMEM, reason, "%s", rd_err_text(RD_ENOMEM));
    }
    for (size_t i = 0; i < text.len; i++) {
        line[len] = (char)text.data[i];
        len += text.data[i] > ' ' && text.data[i] <= '~';
    }
    line[len] = '\0';
    if (len < strlen(NAME) || memcmp(line, NAME, strlen(NAME)) != 0) {
        return reason_say(
            RD_EPROTO, reason,
            "the input is %s. Give it the file that `setup --nodes` or `setup --token` "
            "wrote on the first machine",
            len == 0 ? "empty" : "not a token");
    }
    if (len >= strlen(HEAD) && strncmp(line, HEAD, strlen(HEAD)) != 0) {
        return reason_say(RD_EPROTO, reason,
                          "the token is damaged, or was made by a newer release of Redynamo");
    }
    if (len < strlen(HEAD) || !unseal(line + strlen(HEAD), room, &body) || !read_body(body, out)) {
        return reason_say(RD_EPROTO, reason,
                          "the token is damaged or incomplete. Copy it again, or make a new one on "
                          "the first machine with `setup --token ADDRESS`");
    }
    return RD_OK;
}
