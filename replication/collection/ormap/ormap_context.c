/* Causal contexts. See ormap_context.h.
 *
 * Encoding of an EXPIRE (ormap_bytes.h): its dot, its stamp as a word, its time as a number, and
 * what it saw as a string. If the stamp has the bit HAS_SPAN, the span follows as two numbers. */
#include "replication/collection/ormap/ormap_context.h"

#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/version/hlc.h"

#define EXPIRY_MAX_BYTES (DOT_MAX_BYTES + 8 + 4 * VARINT_MAX_BYTES) /* beside what it saw */
#define HAS_SPAN (HLC_MAX_STAMP + 1)

bool ormap_expiry_next(struct resp_slice *rest, struct ormap_expiry *out) {
    struct resp_slice at = *rest;
    if (at.len == 0 || !take_dot(&at, &out->dot) || !take_word(&at, &out->stamp) ||
        !take_number(&at, &out->expires_ms) || !take_string(&at, &out->saw))
        return false;
    out->span = (struct expiry_span){0};
    if ((out->stamp & HAS_SPAN) != 0 &&
        (!take_number(&at, &out->span.since_ms) || !take_number(&at, &out->span.until_ms) ||
         out->span.since_ms == 0))
        return false;
    out->stamp &= ~HAS_SPAN;
    *rest = at;
    return true;
}

static uint8_t *put_expiry(uint8_t *at, const struct ormap_expiry *expiry) {
    const struct expiry_span *span = &expiry->span;
    at += dot_write(&expiry->dot, at);
    at = put_word(at, expiry->stamp | (span->since_ms != 0 ? HAS_SPAN : 0));
    at = put_string(put_number(at, expiry->expires_ms), expiry->saw);
    return span->since_ms != 0 ? put_number(put_number(at, span->since_ms), span->until_ms) : at;
}

/* Below 0 if `a` is the newer one. */
static int compare(const struct ormap_expiry *a, const struct ormap_expiry *b) {
    if (a->stamp != b->stamp)
        return a->stamp > b->stamp ? -1 : 1;
    return dot_compare(&b->dot, &a->dot);
}

bool ormap_context_is_valid(const struct ormap_context *context) {
    struct resp_slice rest = context->expiries;
    struct ormap_expiry expiry, newer = {.stamp = UINT64_MAX};
    if (!vector_is_valid(context->vector))
        return false;
    for (; ormap_expiry_next(&rest, &expiry); newer = expiry)
        if (compare(&newer, &expiry) >= 0 || !vector_has(context->vector, &expiry.dot) ||
            !vector_is_valid(expiry.saw) || !vector_covers(context->vector, expiry.saw))
            return false;
    return rest.len == 0;
}

bool ormap_context_equal(const struct ormap_context *a, const struct ormap_context *b) {
    return resp_slice_equal(a->vector, b->vector) && resp_slice_equal(a->expiries, b->expiries) &&
           resp_slice_equal(a->freed, b->freed);
}

static enum rd_err join_expiries(struct arena *arena, const struct ormap_context *a,
                                 const struct ormap_context *b, struct resp_slice *out) {
    uint8_t *first = arena_alloc(arena, a->expiries.len + b->expiries.len), *at = first;
    if (first == NULL)
        return RD_ENOMEM;
    struct resp_slice left_rest = a->expiries, right_rest = b->expiries;
    struct ormap_expiry left, right;
    bool has_left = ormap_expiry_next(&left_rest, &left);
    bool has_right = ormap_expiry_next(&right_rest, &right);
    while (has_left || has_right) {
        const int order = has_left && has_right ? compare(&left, &right) : has_right - has_left;
        /* One side may have forgotten an actor that the EXPIRE saw. */
        if (order == 0 && vector_join(arena, right.saw, left.saw, &left.saw) != RD_OK)
            return RD_ENOMEM;
        if (order == 0 || (order < 0 && !vector_has(b->vector, &left.dot)))
            at = put_expiry(at, &left);
        if (order > 0 && !vector_has(a->vector, &right.dot))
            at = put_expiry(at, &right);
        has_left = order <= 0 ? ormap_expiry_next(&left_rest, &left) : has_left;
        has_right = order >= 0 ? ormap_expiry_next(&right_rest, &right) : has_right;
    }
    *out = bytes_between(first, at);
    return RD_OK;
}

enum rd_err ormap_context_join(struct arena *arena, const struct ormap_context *a,
                               const struct ormap_context *b, struct ormap_context *out) {
    struct ormap_context joined = *a;
    enum rd_err err = vector_join(arena, b->vector, a->vector, &joined.vector);
    if (err == RD_OK && !resp_slice_equal(a->expiries, b->expiries))
        err = join_expiries(arena, a, b, &joined.expiries);
    if (err == RD_OK)
        *out = joined;
    return err;
}

uint64_t ormap_expiries_prolong(struct resp_slice expiries, uint64_t ms) {
    struct ormap_expiry expiry;
    for (struct resp_slice rest = expiries; ms != 0 && ormap_expiry_next(&rest, &expiry);) {
        if (expiry_prolongs(expiry.span.since_ms, expiry.expires_ms, ms)) {
            ms = expiry.expires_ms;
            rest = expiries; /* one that was passed over may prolong this one */
        }
    }
    return ms;
}

uint64_t ormap_expiries_deadline(struct resp_slice expiries, const struct dot *dot, uint64_t stamp,
                                 uint64_t inherited_ms) {
    struct ormap_expiry expiry;
    uint64_t first_ms = 0;
    size_t count = 0;
    bool is_covered = false, has_old = false; /* `old`: without a span */
    for (struct resp_slice rest = expiries; ormap_expiry_next(&rest, &expiry); count++) {
        const bool is_old = expiry.span.since_ms == 0;
        if (expiry_covers(expiry.span, stamp, dot != NULL ? inherited_ms : 0) ||
            (dot != NULL && !(is_old && has_old) && vector_has(expiry.saw, dot))) {
            first_ms = lifetime_earlier(first_ms, expiry.expires_ms);
            is_covered = true;
            has_old |= is_old;
        }
    }
    if (!is_covered)
        return inherited_ms;
    return count > 1 ? ormap_expiries_prolong(expiries, first_ms) : first_ms;
}

uint64_t ormap_expiries_since_ms(struct resp_slice expiries, uint64_t now_ms) {
    struct ormap_expiry expiry;
    uint64_t since_ms = now_ms;
    for (struct resp_slice rest = expiries; ormap_expiry_next(&rest, &expiry);)
        if (!expiry_passed(ormap_expiries_prolong(expiries, expiry.expires_ms), now_ms))
            since_ms = lifetime_earlier(since_ms, expiry.span.since_ms);
    return since_ms;
}

bool ormap_expiry_of(const struct ormap_context *context, const struct dot *dot,
                     struct ormap_expiry *out) {
    struct ormap_expiry expiry;
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);) {
        if (vector_has(expiry.saw, dot)) {
            *out = expiry;
            return true;
        }
    }
    return false;
}

enum rd_err ormap_expiry_encode(struct arena *arena, const struct ormap_expiry *expiry,
                                struct resp_slice *out) {
    uint8_t *first = arena_alloc(arena, EXPIRY_MAX_BYTES + expiry->saw.len);
    if (first == NULL)
        return RD_ENOMEM;
    *out = bytes_between(first, put_expiry(first, expiry));
    return RD_OK;
}

enum rd_err ormap_expiries_alive(struct arena *arena, struct resp_slice expiries, uint64_t now_ms,
                                 struct resp_slice *out) {
    uint8_t *first = arena_alloc(arena, expiries.len), *at = first;
    struct ormap_expiry expiry;
    if (first == NULL)
        return RD_ENOMEM;
    for (struct resp_slice rest = expiries; ormap_expiry_next(&rest, &expiry);)
        if (!expiry_passed(ormap_expiries_prolong(expiries, expiry.expires_ms), now_ms))
            at = put_expiry(at, &expiry);
    *out = bytes_between(first, at);
    return RD_OK;
}

enum rd_err ormap_context_with_vector(struct arena *arena, const struct ormap_context *context,
                                      struct resp_slice vector, struct ormap_context *out) {
    uint8_t *first = arena_alloc(arena, context->expiries.len), *at = first;
    struct ormap_expiry expiry;
    if (first == NULL)
        return RD_ENOMEM;
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);) {
        if (vector_meet(arena, expiry.saw, vector, &expiry.saw) != RD_OK)
            return RD_ENOMEM;
        at = put_expiry(at, &expiry);
    }
    *out = (struct ormap_context){.vector = vector, .expiries = bytes_between(first, at)};
    out->freed = (struct resp_slice){(const uint8_t *)"", context->freed.len > 0}; /* of nothing */
    return RD_OK;
}
