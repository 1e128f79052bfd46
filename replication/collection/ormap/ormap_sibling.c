/* The siblings of one name. See ormap_sibling.h.
 *
 * Encoding of one (ormap_bytes.h): its dot; its stamp as a word; `expires_ms`, `key_expires_ms` and
 * `increments` as numbers; its value as a string. With ORMAP_SIBLING_HAS_LAG, `lag_ms` follows the
 * stamp. */
#include "replication/collection/ormap/ormap_sibling.h"

#include "base/bounds.h"
#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/collection/ormap/ormap_sibling_internal.h"
#include "replication/version/hlc.h"

#define SIBLING_MAX_BYTES (DOT_MAX_BYTES + 8 + 5 * VARINT_MAX_BYTES) /* beside its value */

bool ormap_sibling_next(struct resp_slice *rest, struct ormap_sibling *out) {
    struct resp_slice at = *rest;
    if (!take_ormap_sibling(&at, out))
        return false;
    *rest = at;
    return true;
}

/* Where the varint ends that begins at `at`; beyond `len` if it does not. */
static inline size_t pass_number(const uint8_t *bytes, size_t len, size_t at) {
    while (at < len && bytes[at] >= 0x80)
        at++;
    return at + 1;
}

bool ormap_siblings_only_value(struct resp_slice siblings, struct resp_slice *out) {
    const uint8_t *bytes = siblings.data;
    const size_t len = siblings.len, word = sizeof(uint64_t);
    size_t at = pass_number(bytes, len, pass_number(bytes, len, word)); /* the dot */
    const bool has_lag = at < len && bytes[at] >= 0x80;
    at = pass_number(bytes, len, pass_number(bytes, len, at + word)); /* stamp and expiries */
    at = has_lag ? pass_number(bytes, len, at) : at;
    if (at >= len || bytes[at] != 0)
        return false;
    struct resp_slice rest = {bytes + at + 1, len - at - 1};
    return take_string(&rest, out) && rest.len == 0;
}

static uint8_t *put_sibling(uint8_t *at, const struct ormap_sibling *sibling) {
    at = put_dot(at, &sibling->dot);
    at = sibling->lag_ms == 0
             ? put_word(at, sibling->stamp)
             : put_number(put_word(at, sibling->stamp | ORMAP_SIBLING_HAS_LAG), sibling->lag_ms);
    at = put_number(put_number(at, sibling->expires_ms), sibling->key_expires_ms);
    return put_string(put_number(at, sibling->increments), sibling->value);
}

uint64_t ormap_sibling_expires_ms(const struct ormap_sibling *sibling,
                                  const struct ormap_sibling *field,
                                  const struct ormap_context *context) {
    const uint64_t key_ms = ormap_expiries_deadline(context->expiries, &sibling->dot,
                                                    sibling->stamp, sibling->key_expires_ms);
    const uint64_t own_ms = lifetime_earlier(key_ms, sibling->expires_ms);
    if (field == NULL || field->lag_ms == 0)
        return own_ms;
    const uint64_t until_ms = expiry_until_ms(field->expires_ms, field->lag_ms);
    return expiry_covers(expiry_span_of(1, until_ms, field->stamp), sibling->stamp, 0)
               ? lifetime_earlier(own_ms, field->expires_ms)
               : own_ms;
}

/* `*rest`: what stands behind the amount. */
static bool read_step(struct resp_slice value, struct amount *out, struct resp_slice *rest) {
    size_t at = 0;
    if (amount_read(value, &at, out) != RD_OK)
        return false;
    *rest = (struct resp_slice){value.data + at, value.len - at};
    return rest->len == 0 || rest->len > sizeof(uint64_t);
}

struct amount ormap_sibling_step(const struct ormap_sibling *sibling) {
    struct amount step;
    struct resp_slice rest;
    return sibling->increments > 0 && read_step(sibling->value, &step, &rest) ? step
                                                                              : (struct amount){0};
}

bool ormap_siblings_are_valid(struct resp_slice siblings, struct resp_slice vector) {
    struct ormap_sibling sibling;
    struct dot last = {0};
    struct amount step;
    struct resp_slice rest;
    for (; ormap_sibling_next(&siblings, &sibling); last = sibling.dot)
        if (dot_compare(&last, &sibling.dot) >= 0 || !vector_has(vector, &sibling.dot) ||
            sibling.increments > sibling.dot.counter ||
            (sibling.increments > 0 && !read_step(sibling.value, &step, &rest)))
            return false;
    return siblings.len == 0 && last.counter > 0;
}

enum rd_err ormap_siblings_encode(struct arena *arena, const struct ormap_sibling *siblings,
                                  size_t count, struct resp_slice *out) {
    size_t room = 0;
    for (size_t i = 0; i < count; i++)
        room += SIBLING_MAX_BYTES + siblings[i].value.len;
    uint8_t *first = arena_alloc(arena, room), *at = first;
    if (first == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < count; i++)
        at = put_sibling(at, &siblings[i]);
    *out = bytes_between(first, at);
    return RD_OK;
}

/* ---- the join -------------------------------------------------------------------------------- */

/* One side of a join. */
struct side {
    struct resp_slice rest;
    struct ormap_sibling sibling;
    struct resp_slice bytes; /* of that sibling; empty: there is none left */
};

static void advance(struct side *side) {
    const struct resp_slice before = side->rest;
    (void)ormap_sibling_next(&side->rest, &side->sibling);
    side->bytes = (struct resp_slice){before.data, before.len - side->rest.len};
}

static bool has_later_expiry(const struct ormap_sibling *a, const struct ormap_sibling *b) {
    return a->stamp != b->stamp ? a->stamp > b->stamp
                                : lifetime_earlier(a->expires_ms, b->expires_ms) != a->expires_ms;
}

/* Writes what becomes of two with one dot: the wider one, with the expiry that was set last.
 * Equally wide ones differ in nothing else, except after damage; all replicas choose alike. */
static uint8_t *put_joined(uint8_t *at, const struct side *a, const struct side *b) {
    if (has_later_expiry(&b->sibling, &a->sibling))
        return put_joined(at, b, a);
    if (a->sibling.increments < b->sibling.increments) {
        struct ormap_sibling wider = b->sibling;
        wider.stamp = a->sibling.stamp;
        wider.expires_ms = a->sibling.expires_ms;
        wider.lag_ms = a->sibling.lag_ms;
        return put_sibling(at, &wider);
    }
    const bool is_first = a->sibling.increments > b->sibling.increments ||
                          has_later_expiry(&a->sibling, &b->sibling) ||
                          resp_slice_compare(a->bytes, b->bytes) >= 0;
    return put_bytes(at, is_first ? a->bytes : b->bytes);
}

/* True if a sibling that only one side has stays. */
static bool stays_beside(const struct ormap_sibling *sibling, const struct ormap_freed *other,
                         uint64_t cutoff_ms) {
    return !ormap_freed_drops(cutoff_ms, sibling->stamp) &&
           !ormap_freed_knows(other, &sibling->dot, sibling->stamp, sibling->key_expires_ms);
}

/* If the field of `side` has a longer expiry in `*joined`, the increments that have the old one get
 * that too. Their stamps rise as that of the field has, so that they win in later joins. */
static enum rd_err prolong_increments(struct arena *arena, struct resp_slice side,
                                      struct resp_slice *joined) {
    const struct ormap_sibling old = ormap_siblings_field(side),
                               now = ormap_siblings_field(*joined);
    struct ormap_sibling sibling, *all = NULL;
    size_t count = 0;
    if (dot_compare(&old.dot, &now.dot) != 0 || !expiry_prolongs(1, now.expires_ms, old.expires_ms))
        return RD_OK;
    for (struct resp_slice rest = *joined; ormap_sibling_next(&rest, &sibling);) {
        if (sibling.increments > 0 && sibling.expires_ms == old.expires_ms) {
            sibling.stamp = least(sibling.stamp + (now.stamp - old.stamp), HLC_MAX_STAMP);
            sibling.expires_ms = now.expires_ms;
            sibling.lag_ms = now.lag_ms;
        }
        if ((all = array_with_room(arena, all, count, sizeof *all)) == NULL)
            return RD_ENOMEM;
        all[count++] = sibling;
    }
    return ormap_siblings_encode(arena, all, count, joined);
}

enum rd_err ormap_siblings_join(struct arena *arena, struct resp_slice a, struct resp_slice b,
                                const struct ormap_sides *sides, struct resp_slice *out) {
    bool has_new_expiry = false;
    if (resp_slice_equal(a, b) && sides->cutoff_ms <= sides->a.cutoff_ms) {
        *out = a;
        return RD_OK;
    }
    uint8_t *first = arena_alloc(arena, a.len + b.len), *at = first;
    if (first == NULL)
        return RD_ENOMEM;
    struct side left = {.rest = a}, right = {.rest = b};
    advance(&left);
    advance(&right);
    while (left.bytes.len > 0 || right.bytes.len > 0) {
        const int order = left.bytes.len > 0 && right.bytes.len > 0
                              ? dot_compare(&left.sibling.dot, &right.sibling.dot)
                              : (right.bytes.len > 0) - (left.bytes.len > 0);
        has_new_expiry |= order == 0 && left.sibling.expires_ms != right.sibling.expires_ms;
        if (order == 0 &&
            !ormap_freed_drops(sides->cutoff_ms, most(left.sibling.stamp, right.sibling.stamp)))
            at = put_joined(at, &left, &right);
        if (order < 0 && stays_beside(&left.sibling, &sides->b, sides->cutoff_ms))
            at = put_bytes(at, left.bytes);
        if (order > 0 && stays_beside(&right.sibling, &sides->a, sides->cutoff_ms))
            at = put_bytes(at, right.bytes);
        if (order <= 0)
            advance(&left);
        if (order >= 0)
            advance(&right);
    }
    *out = bytes_between(first, at);
    if (!has_new_expiry)
        return RD_OK;
    const enum rd_err err = prolong_increments(arena, a, out);
    return err == RD_OK ? prolong_increments(arena, b, out) : err;
}

/* ---- for readers ----------------------------------------------------------------------------- */

struct resp_slice ormap_sibling_reply(const struct ormap_sibling *sibling,
                                      const struct amount *sum) {
    struct amount step;
    struct resp_slice rest;
    uint64_t hash = 0;
    const bool fits = sibling->increments > 0 && read_step(sibling->value, &step, &rest) &&
                      take_word(&rest, &hash) && hash == amount_hash(sum);
    return fits ? rest : (struct resp_slice){0};
}

/* Below level 6 it is the newest one. */
struct ormap_sibling ormap_siblings_field(struct resp_slice siblings) {
    struct ormap_sibling sibling, newest = {0}, found = {.increments = 1, .stamp = UINT64_MAX};
    bool has_lag = false;
    while (siblings.len > 0 && ormap_sibling_next(&siblings, &sibling)) {
        has_lag |= sibling.lag_ms != 0;
        if (sibling.stamp >= newest.stamp)
            newest = sibling;
        if (sibling.increments == 0 ? found.increments > 0 || sibling.stamp >= found.stamp
                                    : found.increments > 0 && sibling.stamp < found.stamp)
            found = sibling;
    }
    return has_lag ? found : newest;
}

uint64_t ormap_siblings_own_expiry(struct resp_slice siblings) {
    return ormap_siblings_field(siblings).expires_ms;
}
