/* Joining what other replicas send. See collection.h.
 *
 * A husk has given up its elements, and so counts as their removal. But another replica may have
 * prolonged them, by an EXPIRE that the husk has not seen: then the husk *yields*, and counts as a
 * copy that knows nothing. */
#include "replication/collection/collection_private.h"

/* A join under way. */
struct joining {
    struct collection *copy; /* a reference: the result so far */
    const struct tree_access *access;
    enum gap_policy policy;
    enum collection_lack lack;
    struct arena arena;
};

/* ---- one list of slices ---------------------------------------------------------------------- */

static enum rd_err remember_slices(struct version_draft *draft, const struct ormap_slices *slices) {
    struct buf encoded = {0};
    enum rd_err err = ormap_slices_encode(slices, &encoded);
    if (err == RD_OK)
        err = blob_new(buf_data(&encoded), buf_len(&encoded), &draft->version.slices);
    buf_free(&encoded);
    return err;
}

static enum rd_err remember_write(struct version_draft *draft, const struct ormap_update *update) {
    const struct collection *base = draft->version.base;
    struct ormap_slices delta;
    const enum rd_err err = ormap_delta(draft->arena, &base->clock, update, &delta);
    if (err == RD_OK && draft->access->check_write != NULL) {
        struct collection_reader reader;
        collection_read(base, draft->access, &reader);
        const struct ormap map = {base->clock, reader.trees[TREE_ELEMENTS]};
        draft->access->check_write(draft->arena, &map, update, &delta);
    }
    return err == RD_OK ? remember_slices(draft, &delta) : err;
}

enum rd_err collection_update(struct arena *arena, struct collection *copy,
                              const struct ormap_update *update, const struct ormap_slices *slices,
                              const struct tree_access *access, struct collection **out) {
    struct version_draft draft;
    if (!update->has_new_clock && update->edit_count == 0 && !scores_are_missing(copy)) {
        *out = collection_ref(copy);
        return RD_OK;
    }
    version_draft_begin(&draft, copy, access, arena);
    draft.version.clock = update->clock;
    enum rd_err err = version_draft_edit(&draft, TREE_ELEMENTS, update->edits, update->edit_count);
    if (err == RD_OK)
        err = scores_update(&draft, update->edits, update->edit_count);
    if (err == RD_OK && version_draft_keeps_base(&draft))
        err = slices != NULL ? remember_slices(&draft, slices) : remember_write(&draft, update);
    return version_draft_finish(&draft, err, out);
}

static enum rd_err join_into_copy(struct collection *into, const struct ormap_slices *slices,
                                  const struct tree_access *access, struct collection **out) {
    struct arena arena = {0};
    struct collection_reader reader;
    struct ormap_update update;
    collection_read(into, access, &reader);
    const struct ormap map = {into->clock, reader.trees[TREE_ELEMENTS]};
    enum rd_err err = ormap_join(&arena, &map, slices, &update);
    if (err == RD_OK)
        err = collection_update(&arena, into, &update, slices, access, out);
    arena_free(&arena);
    return err;
}

static bool husk_yields(const struct collection *husk, const struct ormap_slices *other) {
    struct ormap_overlay at = {.left_list = &husk->clock, .right_list = other};
    struct ormap_expiry expiry;
    while (ormap_overlay_next(&at))
        for (struct resp_slice rest = at.right.context.expiries; ormap_expiry_next(&rest, &expiry);)
            if (!vector_has(at.left.context.vector, &expiry.dot))
                return true;
    return false;
}

/* The copy that a husk counts as beside `other`. */
static enum rd_err open_husk(const struct collection *husk, const struct ormap_slices *other,
                             struct collection **out) {
    return husk_yields(husk, other) ? collection_new_blank((struct resp_slice){0}, out)
                                    : collection_drop_elements(husk, out);
}

enum rd_err collection_join_slices(struct collection *into, const struct ormap_slices *slices,
                                   const struct tree_access *access, struct collection **out) {
    struct collection *copy = NULL;
    if (into->form != COLLECTION_HUSK)
        return join_into_copy(into, slices, access, out);
    enum rd_err err = collection_drop_elements(into, &copy);
    if (err == RD_OK)
        err = join_into_copy(copy, slices, access, out);
    collection_unref(copy);
    return err;
}

/* Makes `next` the result so far, unless there is an error. */
static enum rd_err go_on(struct joining *joining, enum rd_err err, struct collection *next) {
    if (err == RD_OK) {
        collection_unref(joining->copy);
        joining->copy = next;
    }
    return err;
}

/* ---- the backlog ----------------------------------------------------------------------------- */

/* Makes `*value` the last delta of the backlog together with `slices`, if that is short. So a
 * name that is written again and again takes its room once. */
static bool merge_with_last(struct joining *joining, struct resp_slice last,
                            const struct ormap_slices *slices, struct buf *value) {
    struct ormap_slices before, both;
    return last.len < joining->access->shape.node_bytes / 4 &&
           ormap_slices_decode(&joining->arena, last, &before) == RD_OK &&
           ormap_slices_merge(&joining->arena, &before, slices, &both) == RD_OK &&
           ormap_slices_encode(&both, value) == RD_OK;
}

/* The key of an entry is its rank, as a word. */
static enum rd_err keep_for_later(struct joining *joining, const struct ormap_slices *slices) {
    struct collection_reader reader;
    struct btree_cursor cursor = {0};
    struct btree_entry last = {0};
    struct collection *next = NULL;
    struct version_draft draft;
    struct buf value = {0};
    uint8_t key[sizeof(uint64_t) + 1] = {0};
    collection_read(joining->copy, joining->access, &reader);
    const uint64_t count = btree_top(&reader.trees[TREE_BACKLOG]).count;
    enum rd_err err =
        count > 0 ? btree_at(&reader.trees[TREE_BACKLOG], &cursor, count - 1, &last) : RD_OK;
    uint64_t number = 0;
    if (take_word(&last.key, &number) && !merge_with_last(joining, last.value, slices, &value))
        number++;
    if (err == RD_OK && buf_len(&value) == 0)
        err = ormap_slices_encode(slices, &value);
    bytes_put_u64(key, number);
    const struct btree_entry entry = {{key, sizeof number}, resp_slice_of(&value)};
    const struct btree_edit edit = {{entry.key, {key, sizeof key}}, &entry, 1, {0}};
    version_draft_begin(&draft, joining->copy, joining->access, &joining->arena);
    if (err == RD_OK)
        err = version_draft_edit(&draft, TREE_BACKLOG, &edit, 1);
    err = version_draft_finish(&draft, err, &next);
    buf_free(&value);
    return go_on(joining, err, next);
}

/* ---- deltas, copies and husks ---------------------------------------------------------------- */

static enum rd_err join_part(struct joining *joining, const struct ormap_slices *slices) {
    struct collection *next = NULL;
    enum rd_err err = RD_OK;
    if (joining->copy->form == COLLECTION_HUSK) {
        if (ormap_slices_cover(&joining->copy->clock, slices))
            return RD_OK;
        err = open_husk(joining->copy, slices, &next);
        if (go_on(joining, err, next) != RD_OK)
            return err;
    }
    if (!ormap_fits(&joining->copy->clock, slices)) {
        joining->lack = LACKS_WRITES;
        if (joining->policy == GAP_STOPS)
            return RD_OK;
        if (joining->policy == GAP_IS_KEPT)
            return keep_for_later(joining, slices);
    }
    err = join_into_copy(joining->copy, slices, joining->access, &next);
    return go_on(joining, err, next);
}

static bool has_stopped(const struct joining *joining) {
    return joining->policy == GAP_STOPS && joining->lack != LACKS_NOTHING;
}

/* collection_decode has checked it. */
static enum rd_err join_encoded(struct joining *joining, struct resp_slice encoded) {
    struct ormap_slices slices;
    const enum rd_err err = ormap_slices_read(&joining->arena, encoded, true, NULL, &slices);
    return err == RD_OK ? join_part(joining, &slices) : err;
}

static enum rd_err join_delta(struct joining *joining, const struct collection *delta) {
    struct resp_slice rest = collection_parts(delta), part;
    enum rd_err err = RD_OK;
    while (err == RD_OK && !has_stopped(joining) && rest.len > 0 && take_string(&rest, &part))
        err = join_encoded(joining, part);
    return err;
}

static bool has_same_clock(const struct collection *a, const struct collection *b) {
    return resp_slice_equal(a->encoded_clock, b->encoded_clock);
}

/* A husk takes no notice of slices that it covers, so one with the same clock is opened first. */
static enum rd_err join_whole(struct joining *joining, const struct collection *from) {
    const struct tree_access no_store = TREE_ACCESS_ONE_LEAF;
    struct collection_reader reader;
    struct collection *next = NULL;
    struct btree_cursor cursor = {0};
    struct btree_entry entry;
    struct ormap_slices slices;
    enum rd_err err = RD_OK;
    if (joining->copy->form == COLLECTION_HUSK && has_same_clock(joining->copy, from)) {
        err = collection_drop_elements(joining->copy, &next);
        err = go_on(joining, err, next);
    }
    if (err == RD_OK)
        err = collection_as_slices(&joining->arena, from, &slices);
    if (err == RD_OK)
        err = join_part(joining, &slices);
    collection_read(from, &no_store, &reader);
    const struct btree *backlog = &reader.trees[TREE_BACKLOG];
    for (uint64_t i = 0; err == RD_OK && !has_stopped(joining) && i < btree_top(backlog).count; i++)
        if ((err = btree_at(backlog, &cursor, i, &entry)) == RD_OK)
            err = join_encoded(joining, entry.value);
    return err;
}

static bool is_ahead(const struct collection *a, const struct collection *b) {
    return ormap_slices_cover(&a->clock, &b->clock) && !ormap_slices_cover(&b->clock, &a->clock);
}

/* No husk yields to another: neither has elements to prolong. */
static enum rd_err join_husk(struct joining *joining, const struct collection *husk) {
    const struct collection *copy = joining->copy;
    struct collection *next = NULL;
    enum rd_err err = RD_OK;
    if (copy->form == COLLECTION_HUSK ? is_ahead(copy, husk) : husk_yields(husk, &copy->clock))
        return RD_OK;
    if (is_ahead(husk, copy) && copy->roots[TREE_BACKLOG].len == 0) {
        err = collection_reduce(husk, COLLECTION_HUSK, &next);
        return go_on(joining, err, next);
    }
    if (copy->form == COLLECTION_HUSK) {
        err = collection_drop_elements(copy, &next);
        err = go_on(joining, err, next);
    }
    if (err != RD_OK || (err = collection_drop_elements(husk, &next)) != RD_OK)
        return err;
    err = join_whole(joining, next);
    collection_unref(next);
    return err;
}

/* A husk yields before it asks, so that it is sent the elements that it has given up. A clock that
 * is covered is joined, since its EXPIREs may differ. */
static enum rd_err join_head(struct joining *joining, const struct collection *head) {
    struct collection *next = NULL;
    enum rd_err err = RD_OK;
    if (joining->copy->form == COLLECTION_HUSK && husk_yields(joining->copy, &head->clock)) {
        err = open_husk(joining->copy, &head->clock, &next);
        err = go_on(joining, err, next);
    }
    const bool covers = ormap_slices_cover(&joining->copy->clock, &head->clock);
    if (err == RD_OK && covers)
        err = join_part(joining, &head->clock);
    if (!covers || head->roots[TREE_BACKLOG].len > 0)
        joining->lack = LACKS_WRITES;
    else if (has_same_clock(joining->copy, head) &&
             joining->copy->summary.digest != head->summary.digest)
        joining->lack = LACKS_EQUAL;
    return err;
}

static enum rd_err join_any(struct joining *joining, const struct collection *from) {
    if (from->form == COLLECTION_DELTA)
        return join_delta(joining, from);
    if (collection_digest(from) == collection_digest(joining->copy))
        return RD_OK;
    if (from->form == COLLECTION_HUSK)
        return join_husk(joining, from);
    return collection_is_whole(from) ? join_whole(joining, from) : join_head(joining, from);
}

enum rd_err collection_join(struct collection *into, const struct collection *from,
                            const struct tree_access *access, enum gap_policy policy,
                            struct collection **out, enum collection_lack *lack) {
    struct joining joining = {.copy = collection_ref(into), .access = access, .policy = policy};
    enum rd_err err = join_any(&joining, from);
    if (err == RD_OK && scores_are_missing(joining.copy))
        err = join_part(&joining, &(const struct ormap_slices){0});
    arena_free(&joining.arena);
    if (err != RD_OK) {
        collection_unref(joining.copy);
        return err;
    }
    *out = joining.copy;
    *lack = joining.lack;
    return RD_OK;
}
