/* What the join of two bundles is, told without taking them apart. See bundle.h.
 *
 * Nearly always one of two copies is merely behind. Then the join is the other one, and nobody has
 * to make it. Elements that are the same on both sides have the same bytes there, as long as both
 * vectors name the same actors. */
#include <string.h>

#include "replication/values/bundle.h"

struct pair {
    const struct object *left, *right;
    bool same_actors;
    unsigned join; /* what it may still be */
};

static bool have_same_actors(const struct version *a, const struct version *b) {
    if (a->count != b->count)
        return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (actor_compare(&a->entries[i].actor, &b->entries[i].actor) != 0)
            return false;
    return true;
}

/* Notes a sibling that stands on one side only: it stays unless the other side knew it. */
static void note_alone(struct pair *pair, const struct sibling *sibling, bool is_left) {
    const struct object *other = is_left ? pair->right : pair->left;
    bool stays = !version_covers(&other->version, &sibling->dot);
    pair->join &= is_left == stays ? BUNDLE_LEFT : BUNDLE_RIGHT;
}

static struct sibling sibling_at(const struct object *object, uint32_t index,
                                 struct resp_slice *name) {
    struct bundle_element element;
    bundle_at(object->bundle, index, &element);
    *name = element.name;
    return bundle_sibling(object->bundle, &object->version, &element);
}

static bool is_same_element(const struct pair *pair, uint32_t l, uint32_t r) {
    struct resp_slice a = bundle_run(pair->left->bundle, l, l + 1);
    struct resp_slice b = bundle_run(pair->right->bundle, r, r + 1);
    return pair->same_actors && a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

static void join_elements(struct pair *pair) {
    uint32_t l = 0, r = 0, left = pair->left->bundle->count, right = pair->right->bundle->count;
    while ((l < left || r < right) && pair->join != BUNDLE_NEITHER) {
        struct resp_slice a = {0}, b = {0};
        struct sibling ours, theirs;
        if (l < left && r < right && is_same_element(pair, l, r)) {
            l++;
            r++;
            continue;
        }
        if (l < left)
            ours = sibling_at(pair->left, l, &a);
        if (r < right)
            theirs = sibling_at(pair->right, r, &b);
        int order = l == left ? 1 : r == right ? -1 : resp_slice_compare(a, b);
        if (order == 0)
            order = sibling_compare(&ours, &theirs);
        if (order == 0 && ours.expires_ms != theirs.expires_ms)
            pair->join = BUNDLE_NEITHER; /* damage */
        else if (order == 0)
            ; /* both have it */
        else if (order < 0)
            note_alone(pair, &ours, true);
        else
            note_alone(pair, &theirs, false);
        l += order <= 0;
        r += order >= 0;
    }
}

static void join_ttls(struct pair *pair) {
    const struct bundle *a = pair->left->bundle, *b = pair->right->bundle;
    uint32_t l = 0, r = 0;
    while (l < a->ttl_count || r < b->ttl_count) {
        int order = l == a->ttl_count   ? 1
                    : r == b->ttl_count ? -1
                                        : sibling_compare(&a->ttls[l], &b->ttls[r]);
        if (order != 0)
            note_alone(pair, order < 0 ? &a->ttls[l] : &b->ttls[r], order < 0);
        l += order <= 0;
        r += order >= 0;
    }
}

/* True if `later` was written on `earlier`, in one step or several, and is still in its layers. */
static bool has_grown(const struct object *later, const struct object *earlier) {
    const struct blob *row = later->bundle->row, *old = earlier->bundle->row;
    return layers_lie_on(row->bytes, row->len, old->bytes, old->len) &&
           later->deleted_stamp >= earlier->deleted_stamp &&
           version_descends(&later->version, &earlier->version);
}

enum bundle_join bundle_join(const struct object *left, const struct object *right) {
    struct pair pair = {.left = left, .right = right, .join = BUNDLE_EQUAL};
    if (left->bundle == right->bundle || bundle_sum(left->bundle) == bundle_sum(right->bundle))
        return BUNDLE_EQUAL;
    if (right->bundle->forerunner == bundle_sum(left->bundle) || has_grown(right, left))
        return BUNDLE_RIGHT;
    if (has_grown(left, right))
        return BUNDLE_LEFT;
    enum version_order order = version_compare(&left->version, &right->version);
    if ((order & VERSION_LEFT_AHEAD) != 0 || left->deleted_stamp > right->deleted_stamp)
        pair.join &= BUNDLE_LEFT;
    if ((order & VERSION_RIGHT_AHEAD) != 0 || right->deleted_stamp > left->deleted_stamp)
        pair.join &= BUNDLE_RIGHT;
    if (left->bundle->kind != right->bundle->kind)
        return BUNDLE_NEITHER;
    pair.same_actors = have_same_actors(&left->version, &right->version);
    if (pair.join != BUNDLE_NEITHER)
        join_ttls(&pair);
    if (pair.join != BUNDLE_NEITHER)
        join_elements(&pair);
    return (enum bundle_join)pair.join;
}
