/* Summaries of subtrees. See ormap_summary.h.
 *
 * Encoding (ormap_bytes.h): digest, actors and stamp as words; the newest kind and the kinds, a
 * byte each; with MORE_KINDS a byte of the kinds from 8 on; the bytes and the five times as
 * numbers. Those of ormap_times are written plus 1, which makes 0 of never.
 *
 * With KIND_JSON there follows what the subtree has of the document's root: a byte that counts its
 * siblings, and of each its dot, its stamp as a word, and the expiry that it has inherited. That is
 * missing if it does not fit, and in what release 0.5.0 has written, which does not read it. */
#include "replication/collection/ormap/ormap_summary.h"

#include <sys/uio.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/collection/element/element_key.h"
#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/collection/ormap/ormap_sibling_internal.h"

#define NEVER UINT64_MAX
#define SHORT_ELEMENT_BYTES 512
#define MORE_KINDS 1 /* the bit of KIND_STRING, which has no elements */

static const struct ormap_summary nothing = {.own.first_ms = NEVER, .inherited.first_ms = NEVER};

static struct ormap_times times_of(uint64_t expires_ms) {
    const uint64_t ms = expires_ms == 0 ? NEVER : expires_ms;
    return (struct ormap_times){ms, ms};
}

static void widen(struct ormap_times *times, struct ormap_times more) {
    times->first_ms = least(times->first_ms, more.first_ms);
    times->last_ms = most(times->last_ms, more.last_ms);
}

/* All replicas choose alike, in whatever order they add. */
static bool is_newer(const struct ormap_summary *a, const struct ormap_summary *b) {
    if (a->newest_stamp != b->newest_stamp)
        return a->newest_stamp > b->newest_stamp;
    return a->newest_kind != b->newest_kind ? a->newest_kind > b->newest_kind
                                            : a->newest_key_expires_ms > b->newest_key_expires_ms;
}

static inline void take_if_newer(struct ormap_summary *sum, const struct ormap_summary *more) {
    if (is_newer(more, sum)) {
        sum->newest_stamp = more->newest_stamp;
        sum->newest_kind = more->newest_kind;
        sum->newest_key_expires_ms = more->newest_key_expires_ms;
    }
}

static void add(struct ormap_summary *sum, const struct ormap_summary *more) {
    sum->digest += more->digest;
    sum->bytes += more->bytes;
    sum->actors |= more->actors;
    sum->kinds |= more->kinds;
    take_if_newer(sum, more);
    widen(&sum->own, more->own);
    widen(&sum->inherited, more->inherited);
}

CODEC_INLINE bool take_times(struct resp_slice *rest, struct ormap_times *out) {
    if (!take_number(rest, &out->first_ms) || !take_number(rest, &out->last_ms))
        return false;
    *out = (struct ormap_times){out->first_ms - 1, out->last_ms - 1};
    return true;
}

CODEC_INLINE uint8_t *put_times(uint8_t *at, struct ormap_times times) {
    return put_number(put_number(at, times.first_ms + 1), times.last_ms + 1);
}

/* Shortens `*rest` by it, unless it cannot be read. */
CODEC_INLINE struct ormap_summary take_summary(struct resp_slice *rest) {
    struct resp_slice bytes = *rest;
    struct ormap_summary read;
    struct resp_slice kinds, more = {(const uint8_t *)"", 1};
    if (!take_word(&bytes, &read.digest) || !take_word(&bytes, &read.actors) ||
        !take_word(&bytes, &read.newest_stamp) || !take_bytes(&bytes, 2, &kinds) ||
        ((kinds.data[1] & MORE_KINDS) != 0 && !take_bytes(&bytes, 1, &more)) ||
        !take_number(&bytes, &read.bytes) || !take_number(&bytes, &read.newest_key_expires_ms) ||
        !take_times(&bytes, &read.own) || !take_times(&bytes, &read.inherited))
        return nothing;
    read.newest_kind = kinds.data[0];
    read.kinds = (uint16_t)((kinds.data[1] & ~MORE_KINDS) | more.data[0] << 8);
    *rest = bytes;
    return read;
}

struct ormap_summary ormap_summary_read(struct resp_slice bytes) {
    return take_summary(&bytes);
}

size_t ormap_summary_encode(const struct ormap_summary *summary,
                            uint8_t out[BTREE_SUMMARY_MAX_BYTES]) {
    uint8_t *at = put_word(put_word(out, summary->digest), summary->actors);
    at = put_word(at, summary->newest_stamp);
    *at++ = summary->newest_kind;
    *at++ = (uint8_t)((summary->kinds & ~MORE_KINDS) | (summary->kinds > UINT8_MAX));
    if (summary->kinds > UINT8_MAX)
        *at++ = (uint8_t)(summary->kinds >> 8);
    at = put_number(put_number(at, summary->bytes), summary->newest_key_expires_ms);
    return (size_t)(put_times(put_times(at, summary->own), summary->inherited) - out);
}

/* ---- the root of a document ------------------------------------------------------------------ */

#define JSON_BIT (1U << KIND_JSON)
#define ROOT_SIBLING_MAX_BYTES (DOT_MAX_BYTES + 8 + VARINT_MAX_BYTES)

/* The root has the empty name. */
static struct resp_slice root_key(void) {
    return element_kind_range(KIND_JSON).low;
}

/* What a summary says of the root, encoded; empty: nothing. It may be written into `room`. */
static struct resp_slice describe_root(const struct btree_node *node,
                                       uint8_t room[BTREE_SUMMARY_MAX_BYTES]) {
    struct ormap_sibling sibling;
    uint8_t *at = room + 1;
    room[0] = 0;
    if (node->height > 0) {
        struct resp_slice rest = btree_node_summary(node, btree_node_child_for(node, root_key()));
        return (take_summary(&rest).kinds & JSON_BIT) != 0 ? rest : bytes_between(room, at);
    }
    const uint32_t index = btree_node_before(node, root_key());
    struct btree_entry entry =
        index < node->count ? btree_node_entry(node, index) : (struct btree_entry){0};
    while (resp_slice_equal(entry.key, root_key()) && ormap_sibling_next(&entry.value, &sibling)) {
        if (at + ROOT_SIBLING_MAX_BYTES > room + BTREE_SUMMARY_MAX_BYTES)
            return (struct resp_slice){0};
        at = put_word(at + dot_write(&sibling.dot, at), sibling.stamp);
        at = put_number(at, sibling.key_expires_ms);
        room[0]++;
    }
    return bytes_between(room, at);
}

/* Returns the new length of the summary, which has `len` bytes. */
static size_t append_root(struct resp_slice root, uint8_t out[BTREE_SUMMARY_MAX_BYTES],
                          size_t len) {
    return len + root.len <= BTREE_SUMMARY_MAX_BYTES ? (size_t)(put_bytes(out + len, root) - out)
                                                     : len;
}

bool ormap_summary_json_root_ms(const struct btree_node *node, const struct ormap_slices *clock,
                                uint64_t *out) {
    const struct ormap_context context = ormap_slices_at(clock, root_key()).context;
    uint8_t room[BTREE_SUMMARY_MAX_BYTES];
    struct resp_slice rest = describe_root(node, room);
    struct resp_slice count;
    uint64_t last_ms = 0;
    if (!take_bytes(&rest, 1, &count))
        return false;
    for (unsigned i = 0; i < count.data[0]; i++) {
        struct ormap_sibling sibling = {0};
        if (!take_dot(&rest, &sibling.dot) || !take_word(&rest, &sibling.stamp) ||
            !take_number(&rest, &sibling.key_expires_ms))
            return false;
        last_ms =
            most(last_ms, times_of(ormap_sibling_expires_ms(&sibling, NULL, &context)).last_ms);
    }
    *out = last_ms;
    return true;
}

/* ---- counting -------------------------------------------------------------------------------- */

/* True if one EXPIRE has seen all siblings of the subtree. */
static bool is_seen(struct resp_slice mark, const struct ormap_context *context) {
    struct ormap_expiry expiry;
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);)
        if (vector_covers_meet(expiry.saw, mark, context->vector))
            return true;
    return false;
}

/* Widens `*times` by those of the EXPIREs that siblings of the subtree may go by. True: all of
 * them go by one. */
static bool goes_by_expiries(const struct ormap_summary *summary, struct resp_slice mark,
                             const struct ormap_context *context, struct ormap_times *times) {
    struct ormap_expiry expiry;
    bool are_covered = false, has_old = false; /* `old`: one without a span has seen them all */
    for (struct resp_slice rest = context->expiries;
         rest.len > 0 && ormap_expiry_next(&rest, &expiry);) {
        const bool is_old = expiry.span.since_ms == 0;
        if (is_old && has_old)
            continue;
        widen(times, times_of(ormap_expiries_prolong(context->expiries, expiry.expires_ms)));
        if (expiry_covers(expiry.span, summary->newest_stamp, summary->inherited.first_ms) ||
            vector_covers_meet(expiry.saw, mark, context->vector)) {
            are_covered = true;
            has_old |= is_old;
        }
    }
    return are_covered;
}

struct ormap_times ormap_summary_times(const struct ormap_summary *summary, struct resp_slice mark,
                                       const struct ormap_context *context) {
    struct ormap_times key = nothing.inherited;
    if (context->expiries.len == 0 || !goes_by_expiries(summary, mark, context, &key))
        widen(&key, summary->inherited);
    return (struct ormap_times){least(key.first_ms, summary->own.first_ms),
                                least(key.last_ms, summary->own.last_ms)};
}

struct ormap_times ormap_summary_expiry(const struct btree_child *child,
                                        const struct ormap_context *context) {
    const struct ormap_summary summary = ormap_summary_read(child->summary);
    return ormap_summary_times(&summary, child->mark, context);
}

/* True if adding `times` would change `sum`. */
static bool widens(const struct ormap_times *sum, struct ormap_times times) {
    return times.first_ms < sum->first_ms || times.last_ms > sum->last_ms;
}

static bool has_expiries(const struct ormap_slices *clock) {
    for (size_t i = 0; i < clock->count; i++)
        if (clock->items[i].context.expiries.len > 0)
            return true;
    return false;
}

static bool goes_by_an_expiry(const struct ormap_slices *clock, struct resp_slice key,
                              const struct dot *dot) {
    const struct ormap_slice range = ormap_slices_at(clock, key);
    struct ormap_expiry expiry;
    return ormap_expiry_of(&range.context, dot, &expiry);
}

CODEC_INLINE void add_sibling(struct ormap_summary *sum, const struct ormap_slices *clock,
                              struct resp_slice key, const struct ormap_sibling *sibling) {
    const struct ormap_times inherited = times_of(sibling->key_expires_ms);
    sum->actors |= ormap_actor_bit(&sibling->dot.actor);
    widen(&sum->own, times_of(sibling->expires_ms));
    if (sibling->stamp >= sum->newest_stamp) {
        const struct ormap_summary one = {.newest_stamp = sibling->stamp,
                                          .newest_key_expires_ms = sibling->key_expires_ms,
                                          .newest_kind = (uint8_t)element_key_kind(key)};
        take_if_newer(sum, &one);
    }
    if (widens(&sum->inherited, inherited) &&
        !(has_expiries(clock) && goes_by_an_expiry(clock, key, &sibling->dot)))
        widen(&sum->inherited, inherited);
}

/* Of an element that is in no node yet, so that its value does not lie behind its key. */
__attribute__((noinline)) static uint64_t digest_of_parts(struct resp_slice key,
                                                          struct resp_slice value) {
    uint8_t room[SHORT_ELEMENT_BYTES];
    if (key.len + value.len > sizeof room) {
        const struct iovec parts[] = {{(void *)key.data, key.len}, {(void *)value.data, value.len}};
        return hash_xxh64_parts(parts, 2, key.len);
    }
    put_bytes(put_bytes(room, key), value);
    return hash_xxh64(room, key.len + value.len, key.len);
}

CODEC_INLINE void add_siblings(struct ormap_summary *sum, const struct ormap_slices *clock,
                               struct btree_entry element) {
    const uint8_t kind = element.key.len > 0 ? element.key.data[0] % 16 : 0;
    struct ormap_sibling sibling;
    while (take_ormap_sibling(&element.value, &sibling)) {
        sum->kinds |= (uint16_t)(1u << kind);
        add_sibling(sum, clock, element.key, &sibling);
    }
}

CODEC_INLINE void add_element(struct ormap_summary *sum, const struct ormap_slices *clock,
                              struct btree_entry element) {
    sum->digest +=
        element.key.data + element.key.len == element.value.data
            ? hash_xxh64(element.key.data, element.key.len + element.value.len, element.key.len)
            : digest_of_parts(element.key, element.value);
    sum->bytes += element.key.len + element.value.len;
    add_siblings(sum, clock, element);
}

/* `high`: where its range ends. */
static void add_child(struct ormap_summary *sum, const struct ormap_slices *clock,
                      struct btree_entry entry, struct resp_slice high) {
    const struct btree_child child = btree_child_read(entry.value);
    struct ormap_summary one = ormap_summary_read(child.summary);
    if (widens(&sum->inherited, one.inherited) && has_expiries(clock)) {
        const struct ormap_slice range = ormap_slices_at(clock, entry.key);
        if (btree_ends_by(high, range.range.high) && is_seen(child.mark, &range.context))
            one.inherited = nothing.inherited;
    }
    add(sum, &one);
}

/* Where the range of the children before `index` ends. */
static struct resp_slice high_before(const struct btree_node *node, uint32_t index) {
    return index < node->count ? btree_node_entry(node, index).key : node->high;
}

/* Adds the entries first..end-1. */
static void add_entries(struct ormap_summary *sum, const struct ormap_slices *clock,
                        const struct btree_node *node, uint32_t first, uint32_t end) {
    for (uint32_t i = first; i < end; i++) {
        if (node->height == 0)
            add_element(sum, clock, btree_node_entry(node, i));
        else
            add_child(sum, clock, btree_node_entry(node, i), high_before(node, i + 1));
    }
}

size_t ormap_summary_write(const void *clock, const struct btree_node *node,
                           uint8_t out[BTREE_SUMMARY_MAX_BYTES]) {
    struct ormap_summary sum = nothing;
    add_entries(&sum, clock, node, 0, node->count);
    const size_t len = ormap_summary_encode(&sum, out);
    uint8_t room[BTREE_SUMMARY_MAX_BYTES];
    return (sum.kinds & JSON_BIT) != 0 ? append_root(describe_root(node, room), out, len) : len;
}

/* ---- from one summary to the next ------------------------------------------------------------ */

/* The summaries of a node, of what leaves it, and of what comes instead. Some element stays. */
struct revision {
    struct ormap_summary old, gone, come;
};

/* A single bit is that of the elements that stay, too. */
static bool keeps_bits(uint64_t old, uint64_t gone, uint64_t come) {
    return (gone & ~come) == 0 || (old & (old - 1)) == 0;
}

static bool keeps_times(struct ormap_times old, struct ormap_times gone, struct ormap_times come) {
    return old.first_ms == old.last_ms ||
           ((gone.first_ms > old.first_ms || come.first_ms <= old.first_ms) &&
            (gone.last_ms < old.last_ms || come.last_ms >= old.last_ms));
}

/* An EXPIRE changes no node, so the old times may be of siblings that go by one now. */
static bool keeps_inherited(const struct ormap_slices *clock, const struct revision *it) {
    return has_expiries(clock)
               ? !widens(&it->come.inherited, it->old.inherited)
               : keeps_times(it->old.inherited, it->gone.inherited, it->come.inherited);
}

/* True if what goes takes no extreme and no bit along, except where what comes makes up for it. */
static bool keeps_all(const struct ormap_slices *clock, const struct revision *it) {
    return it->gone.bytes < it->old.bytes &&
           (is_newer(&it->old, &it->gone) || !is_newer(&it->old, &it->come)) &&
           keeps_bits(it->old.actors, it->gone.actors, it->come.actors) &&
           keeps_bits(it->old.kinds, it->gone.kinds, it->come.kinds) &&
           keeps_times(it->old.own, it->gone.own, it->come.own) && keeps_inherited(clock, it);
}

/* The last child of a node that is written is taken to reach to the end of all names, as by
 * ormap_summary_write. */
static void add_cut(struct revision *it, const struct ormap_slices *clock,
                    const struct btree_splice *splice, const struct btree_cut *cut) {
    const struct btree_node *old = &splice->old;
    const uint32_t end = cut->first + cut->gone;
    add_entries(&it->gone, clock, old, cut->first, end);
    for (size_t i = 0; i < cut->count; i++) {
        if (old->height == 0)
            add_element(&it->come, clock, cut->entries[i]);
        else
            add_child(&it->come, clock, cut->entries[i],
                      i + 1 < cut->count ? cut->entries[i + 1].key
                      : end < old->count ? btree_node_entry(old, end).key
                                         : (struct resp_slice){0});
    }
}

/* Makes all but digest and bytes that of the elements which stay. Those two follow from the cuts in
 * any case, so nothing is hashed. */
__attribute__((noinline)) static void count_kept(struct ormap_summary *out,
                                                 const struct ormap_slices *clock,
                                                 const struct btree_splice *leaf) {
    struct ormap_summary sum = nothing;
    uint32_t at = 0;
    sum.digest = out->digest;
    sum.bytes = out->bytes;
    for (size_t i = 0; i <= leaf->cut_count; i++) {
        for (; at < (i < leaf->cut_count ? leaf->cuts[i].first : leaf->old.count); at++)
            add_siblings(&sum, clock, btree_node_entry(&leaf->old, at));
        at += i < leaf->cut_count ? leaf->cuts[i].gone : 0;
    }
    *out = sum;
}

/* True if the first entry or child stays as it is, and is not empty. */
static bool keeps_first(const struct btree_splice *splice) {
    return (splice->cut_count == 0 || splice->cuts[0].first > 0) &&
           btree_node_total(&splice->old, 0, 1) > 0;
}

size_t ormap_summary_revise(const void *clock, struct resp_slice summary,
                            const struct btree_splice *splice,
                            uint8_t out[BTREE_SUMMARY_MAX_BYTES]) {
    uint64_t gone = 0;
    for (size_t i = 0; i < splice->cut_count; i++)
        gone += splice->cuts[i].gone;
    if (2 * gone >= splice->old.count) /* those that stay are fewer to read */
        return 0;
    struct revision it = {take_summary(&summary), nothing, nothing};
    for (size_t i = 0; i < splice->cut_count; i++)
        add_cut(&it, clock, splice, &splice->cuts[i]);
    const unsigned kinds = it.old.kinds | it.come.kinds;
    if ((kinds & JSON_BIT) != 0 && (kinds != JSON_BIT || !keeps_first(splice)))
        return 0; /* the root of a document may have changed */
    if (!keeps_all(clock, &it)) {
        if (splice->old.height > 0)
            return 0;
        count_kept(&it.old, clock, splice);
    }
    it.old.digest -= it.gone.digest;
    it.old.bytes -= it.gone.bytes;
    add(&it.old, &it.come);
    const size_t len = ormap_summary_encode(&it.old, out);
    return (kinds & JSON_BIT) != 0 ? append_root(summary, out, len) : len;
}
