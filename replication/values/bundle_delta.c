/* What has changed in a bundle, for somebody who has the old one: to be sent instead of all of it.
 * See bundle.h.
 *
 * Encoding, integers as varints unless said otherwise:
 *   format byte 5; 6 if the new row is the old one and one more layer
 *   checksums of the old row and of the new one, 8 bytes each, as they stand at their ends
 *   length of the new head (all before the elements), the head
 *   steps, up to the end: how many old elements stay; twice the number of those that go then, and
 *   one more if a new one comes here; of that one the length, and what it is
 * What is left of the old elements stays. If the new head has one more actor, and is that of a
 * plain row, they are renumbered (pen_joiner). */
#include <assert.h>
#include <string.h>

#include "replication/values/bundle_pen.h"
#include "replication/version/bytes.h"
#include "replication/version/varint.h"

#define ACTORS_AT 1 /* in a head: the vector, which begins with its length */
#define SUM_BYTES 8
#define SUMS_END (1 + 2 * SUM_BYTES)
#define HEAD_MOST (SUMS_END + VARINT_MAX_BYTES)
#define STEP_MOST (3 * VARINT_MAX_BYTES)

bool bundle_is_delta(struct resp_slice bytes) {
    return bytes.len > 0 &&
           (bytes.data[0] == BUNDLE_DELTA_FORMAT || bytes.data[0] == BUNDLE_LAYER_DELTA_FORMAT);
}

static bool ends_with(const struct blob *row, const uint8_t *sum) {
    return row->len > SUM_BYTES && memcmp(row->bytes + row->len - SUM_BYTES, sum, SUM_BYTES) == 0;
}

bool bundle_delta_leads(const struct blob *delta, const struct blob *from, const struct blob *to) {
    assert(delta->len > SUMS_END);
    return ends_with(from, delta->bytes + 1) && ends_with(to, delta->bytes + 1 + SUM_BYTES) &&
           (delta->bytes[0] == BUNDLE_LAYER_DELTA_FORMAT ||
            from->bytes[ACTORS_AT] == to->bytes[ACTORS_AT]);
}

/* ---- making one ------------------------------------------------------------------------------ */

static size_t delta_room(const struct bundle *to, const struct bundle_edit *edits, size_t count) {
    size_t room = HEAD_MOST + bundle_head(to).len;
    for (size_t i = 0; i < count; i++)
        room += STEP_MOST + edits[i].put.len;
    return room;
}

enum rd_err bundle_delta(const struct bundle *from, const struct bundle *to,
                         const struct bundle_edit *edits, size_t count, struct blob **out) {
    struct blob *delta;
    size_t room = delta_room(to, edits, count), n = 0;
    uint32_t behind = 0, shift = 0;
    *out = NULL;
    if (room > to->row->len / 2)
        return RD_OK;
    enum rd_err err = blob_alloc(room, &delta);
    if (err != RD_OK)
        return err;
    uint8_t *at = delta->bytes;
    const struct resp_slice head = bundle_head(to);
    at[n++] = bundle_is_layered(to) ? BUNDLE_LAYER_DELTA_FORMAT : BUNDLE_DELTA_FORMAT;
    bytes_put_u64(at + n, bundle_sum(from));
    bytes_put_u64(at + n + 8, bundle_sum(to));
    n += 16;
    n += varint_write(at + n, head.len);
    memcpy(at + n, head.data, head.len);
    n += head.len;
    for (size_t i = 0; i < count; i++) {
        const struct bundle_edit *edit = &edits[i];
        assert(edit->at >= behind && edit->at + edit->drops <= from->count);
        n += varint_write(at + n, edit->at - behind);
        const struct resp_slice element = edit->put;
        n += varint_write(at + n, 2 * (uint64_t)edit->drops + (element.len > 0));
        if (element.len > 0) {
            n += varint_write(at + n, element.len);
            memcpy(at + n, element.data, element.len);
            n += element.len;
        }
        behind = edit->at + edit->drops;
        shift += (uint32_t)(element.len > 0) - edit->drops;
    }
    assert(n <= room && from->count + shift == to->count);
    blob_shorten(delta, n);
    *out = delta;
    return RD_OK;
}

/* ---- applying it ----------------------------------------------------------------------------- */

struct step {
    uint64_t stay, drops;
    bool puts;
    struct resp_slice element;
};

/* Takes the next step off `left`. Error: RD_EPROTO. */
static inline enum rd_err take_step(struct resp_slice *left, struct step *out) {
    size_t at = 0;
    uint64_t len = 0, change;
    *out = (struct step){.stay = 0};
    if (varint_get(left->data, left->len, &at, &out->stay) != RD_OK ||
        varint_get(left->data, left->len, &at, &change) != RD_OK)
        return RD_EPROTO;
    out->drops = change / 2;
    out->puts = change % 2 != 0;
    if (out->puts &&
        (varint_get(left->data, left->len, &at, &len) != RD_OK || len == 0 || len > left->len - at))
        return RD_EPROTO;
    out->element = (struct resp_slice){left->data + at, (size_t)len};
    at += (size_t)len;
    *left = (struct resp_slice){left->data + at, left->len - at};
    return RD_OK;
}

/* Fills in what the new elements take. Error: RD_EPROTO. */
static enum rd_err measure(struct resp_slice left, struct pen_order *order) {
    const struct bundle *old = order->old;
    uint64_t from = 0;
    order->bytes = bundle_all_bytes(old);
    order->count = old->count;
    for (; left.len > 0; order->edits++) {
        struct step step;
        if (take_step(&left, &step) != RD_OK || step.stay > old->count - from ||
            step.drops > old->count - from - step.stay)
            return RD_EPROTO;
        from += step.stay;
        order->bytes -= bundle_bytes(old, (uint32_t)from, (uint32_t)(from + step.drops));
        from += step.drops;
        order->new_bytes += step.element.len;
        order->count += (uint64_t)step.puts - step.drops;
    }
    order->bytes += order->new_bytes;
    return RD_OK;
}

/* Writes the elements; `steps` have been measured. */
static void write_all(struct bundle_pen *pen, struct resp_slice steps) {
    uint32_t from = 0;
    struct step step;
    while (steps.len > 0 && take_step(&steps, &step) == RD_OK) {
        pen_run(pen, from, from + (uint32_t)step.stay);
        from += (uint32_t)(step.stay + step.drops);
        if (step.puts) {
            memcpy(pen_next(pen), step.element.data, step.element.len);
            pen_wrote(pen, step.element.len);
        }
    }
    assert(steps.len == 0 && from <= pen->old->count);
    pen_run(pen, from, pen->old->count);
}

/* Looks at the element at `index`, which has come from outside, and at its neighbours' names.
 * `next_is_old`: the one behind it has not. */
static bool is_sound(const struct object *object, uint32_t index, bool next_is_old) {
    const struct bundle *bundle = object->bundle;
    struct bundle_element element, other;
    if (index == bundle->newest_at) { /* bundle_open has looked at it */
        element.name = bundle_name(bundle, index);
        element.stamp = bundle->newest.stamp;
    } else if (bundle_read(bundle, &object->version, index, &element) != RD_OK) {
        return false;
    }
    if (index > 0 && resp_slice_compare(bundle_name(bundle, index - 1), element.name) >= 0)
        return false;
    if (index + 1 == bundle->count || !next_is_old)
        return true;
    const int order = resp_slice_compare(element.name, bundle_name(bundle, index + 1));
    if (order != 0)
        return order < 0;
    bundle_at(bundle, index + 1, &other);
    return element.stamp > other.stamp; /* as the parts of a counter */
}

/* True if these steps put a new element before they let an old one stay. */
static bool puts_first(struct resp_slice steps) {
    struct step step = {.puts = false};
    while (steps.len > 0 && take_step(&steps, &step) == RD_OK && step.stay == 0)
        if (step.puts)
            return true;
    return false;
}

/* True if what has come from outside is sound: the rest is as it was, under the same actors.
 * `joins`: it has been renumbered for one more. */
static bool are_sound(const struct object *old, const struct object *new, bool joins,
                      struct resp_slice steps) {
    uint32_t index = 0;
    struct step step;
    if (old->version.count + joins != new->version.count ||
        old->bundle->kind != new->bundle->kind || !version_descends(&new->version, &old->version))
        return false;
    while (steps.len > 0 && take_step(&steps, &step) == RD_OK) {
        index += (uint32_t)step.stay;
        if (step.puts && !is_sound(new, index++, !puts_first(steps)))
            return false;
    }
    return true;
}

/* Sets order->joiner if the new head has one actor more than `old`. Errors: as version_decode. */
static enum rd_err find_joiner(const struct version *old, const uint8_t *head,
                               struct pen_order *order) {
    struct version now;
    size_t taken;
    if (order->head <= ACTORS_AT || head[ACTORS_AT] != old->count + 1)
        return RD_OK;
    enum rd_err err = version_decode(head + ACTORS_AT, order->head - ACTORS_AT, &now, &taken);
    if (err != RD_OK)
        return err;
    order->joiner = pen_joiner(old, &now);
    version_free(&now);
    return RD_OK;
}

/* Makes pen->row, which the caller owns, and sets `*steps`. `version`: that of `old`; NULL: no
 * actor joins it. Errors: as bundle_patch. */
static enum rd_err make_row(const struct bundle *old, const struct version *version,
                            struct resp_slice delta, struct bundle_pen *pen,
                            struct resp_slice *steps) {
    size_t at = SUMS_END;
    uint64_t head;
    if (delta.len < at || !bundle_is_delta(delta) ||
        varint_get(delta.data, delta.len, &at, &head) != RD_OK || head > delta.len - at)
        return RD_EPROTO;
    if (old == NULL || bytes_get_u64(delta.data + 1) != bundle_sum(old))
        return RD_EAGAIN;
    *steps = (struct resp_slice){delta.data + at + head, delta.len - at - (size_t)head};
    struct pen_order order = {.old = old, .head = (size_t)head};
    if (measure(*steps, &order) != RD_OK)
        return RD_EPROTO;
    const bool appends = delta.data[0] == BUNDLE_LAYER_DELTA_FORMAT;
    enum rd_err err =
        appends || version == NULL ? RD_OK : find_joiner(version, delta.data + at, &order);
    if (err == RD_OK)
        err = pen_open(pen, &order, appends);
    if (err != RD_OK)
        return err;
    memcpy(pen->head, delta.data + at, (size_t)head);
    pen_begin(pen, (size_t)head);
    write_all(pen, *steps);
    if (ends_with(pen_end(pen), delta.data + 1 + SUM_BYTES))
        return RD_OK;
    blob_unref(pen->row);
    return RD_EAGAIN;
}

static enum rd_err open_new(const struct object *old, const struct bundle_pen *pen,
                            struct resp_slice steps, struct object *out) {
    struct blob *row = pen->row;
    struct object new;
    enum rd_err err = bundle_open(row, false, &new);
    if (err != RD_OK)
        return err;
    const struct resp_slice head = bundle_head(new.bundle);
    if (new.bundle->count != pen->count || head.data + head.len != pen->elements ||
        !are_sound(old, &new, pen->joiner != 0, steps)) {
        version_free(&new.version);
        bundle_unref(new.bundle);
        return RD_EPROTO;
    }
    new.bundle->forerunner = bundle_sum(old->bundle);
    *out = new;
    return RD_OK;
}

enum rd_err bundle_patch(const struct object *old, struct resp_slice delta, struct object *out) {
    struct bundle_pen pen;
    struct resp_slice steps;
    enum rd_err err = make_row(old->bundle, &old->version, delta, &pen, &steps);
    if (err != RD_OK)
        return err;
    err = open_new(old, &pen, steps, out);
    blob_unref(pen.row);
    return err;
}

enum rd_err bundle_patch_row(const struct blob *old, struct resp_slice delta, struct blob **out) {
    struct bundle outline;
    struct bundle_pen pen;
    struct resp_slice steps;
    enum rd_err err =
        make_row(bundle_outline(old, &outline) ? &outline : NULL, NULL, delta, &pen, &steps);
    if (err == RD_OK)
        *out = pen.row;
    return err;
}
