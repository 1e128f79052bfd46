/* Summaries. See summary.h.
 *
 * Encoding, numbers in 8 bytes big-endian: count, digest, height (1 byte), unsure (1 byte); then
 * each span: writer, oldest, newest, alive (1 byte). */
#include "replication/values/summary.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "replication/version/bytes.h"
#include "replication/values/page.h"

#define HEAD_BYTES 18
#define SPAN_BYTES 25

void summary_free(struct summary *summary) {
    if (summary->many != NULL)
        free(summary->many);
    memset(summary, 0, offsetof(struct summary, few));
}

enum rd_err summary_cover(struct summary *summary, const struct span *span) {
    struct span *spans = summary->many != NULL ? summary->many : summary->few;
    for (size_t i = 0; i < summary->span_count; i++) {
        struct span *at = &spans[i];
        if (at->writer != span->writer || at->alive != span->alive)
            continue;
        at->oldest = span->oldest < at->oldest ? span->oldest : at->oldest;
        at->newest = span->newest > at->newest ? span->newest : at->newest;
        return RD_OK;
    }
    if (summary->span_count >= SUMMARY_FEW_SPANS) {
        spans = realloc(summary->many, (summary->span_count + 1) * sizeof *spans);
        if (spans == NULL)
            return RD_ENOMEM;
        if (summary->many == NULL)
            memcpy(spans, summary->few, sizeof summary->few);
        summary->many = spans;
    }
    spans[summary->span_count++] = *span;
    return RD_OK;
}

enum rd_err summary_add(struct summary *to, const struct summary *child, bool dead) {
    enum rd_err err = RD_OK;
    assert(to != child);
    to->count += dead ? 0 : child->count;
    to->digest += dead ? 0 : child->digest;
    to->unsure |= child->unsure;
    if (!summary_is_empty(child) && child->height >= to->height)
        to->height = (uint8_t)(child->height + 1);
    for (size_t i = 0; i < child->span_count && err == RD_OK; i++) {
        struct span span = summary_spans(child)[i];
        span.alive &= !dead;
        err = summary_cover(to, &span);
    }
    return err;
}

enum summary_state summary_state(const struct summary *summary, const struct anchors *anchors) {
    bool dead = true, holds = true;
    for (size_t i = 0; i < summary->span_count; i++) {
        const struct span *span = &summary_spans(summary)[i];
        uint64_t since = anchors_since(anchors, span->writer);
        dead &= since > span->newest;
        holds &= span->alive ? since <= span->oldest : since > span->newest;
    }
    return dead ? SUMMARY_DEAD : holds ? SUMMARY_HOLDS : SUMMARY_STALE;
}

bool summary_has_dead(const struct summary *summary, const struct anchors *anchors) {
    const struct span *spans = summary_spans(summary);
    for (size_t i = 0; i < summary->span_count; i++)
        if (anchors_since(anchors, spans[i].writer) > spans[i].oldest)
            return true;
    return false;
}

enum rd_err summary_encode(const struct summary *summary, struct buf *out) {
    size_t len = HEAD_BYTES + (size_t)summary->span_count * SPAN_BYTES;
    uint8_t *at;
    enum rd_err err = buf_reserve(out, len, &at);
    if (err != RD_OK)
        return err;
    bytes_put_u64(at, summary->count);
    bytes_put_u64(at + 8, summary->digest);
    at[16] = summary->height;
    at[17] = summary->unsure;
    at += HEAD_BYTES;
    for (size_t i = 0; i < summary->span_count; i++, at += SPAN_BYTES) {
        const struct span *span = &summary_spans(summary)[i];
        bytes_put_u64(at, span->writer);
        bytes_put_u64(at + 8, span->oldest);
        bytes_put_u64(at + 16, span->newest);
        at[24] = span->alive;
    }
    buf_commit(out, len);
    return RD_OK;
}

enum rd_err summary_decode(struct resp_slice bytes, struct summary *into) {
    const uint8_t *at = bytes.data;
    enum rd_err err = RD_OK;
    if (bytes.len < HEAD_BYTES || (bytes.len - HEAD_BYTES) % SPAN_BYTES != 0 ||
        bytes_get_u64(at) > UINT32_MAX || at[16] > PAGE_MOST_DEPTH) {
        into->unsure = true;
        return RD_OK;
    }
    if (bytes_get_u64(at) > into->count) {
        into->count = bytes_get_u64(at);
        into->digest = bytes_get_u64(at + 8);
    }
    into->height = at[16] > into->height ? at[16] : into->height;
    into->unsure |= at[17] != 0;
    for (at += HEAD_BYTES; at < bytes.data + bytes.len && err == RD_OK; at += SPAN_BYTES)
        err = summary_cover(into, &(struct span){bytes_get_u64(at), bytes_get_u64(at + 8),
                                                 bytes_get_u64(at + 16), at[24] != 0});
    return err;
}
