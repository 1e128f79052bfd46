/* Reading pages and markers. See page.h. */
#include "compat/page.h"

#include "base/bounds.h"
#include "compat/hidden.h"
#include "replication/collection/ormap/ormap_bytes.h"

static bool has_entries(const struct collection *collection) {
    return collection != NULL && collection->form == COLLECTION_COPY &&
           collection->summary.kinds != 0;
}

enum rd_err page_entries_add(struct arena *arena, struct page_entries *entries,
                             struct btree_entry entry) {
    struct btree_entry *items =
        array_with_room(arena, entries->items, entries->count, sizeof entry);
    if (items == NULL || entry.key.data == NULL)
        return RD_ENOMEM;
    items[entries->count++] = entry;
    entries->items = items;
    return RD_OK;
}

/* Lists the entries from the key `from` on. */
static enum rd_err list_entries(struct arena *arena, const struct collection *collection,
                                const struct tree_access *access, struct resp_slice from,
                                struct page_entries *out) {
    struct collection_reader reader;
    struct btree_cursor cursor = {0};
    struct btree_entry entry;
    uint64_t first = 0;
    if (!has_entries(collection))
        return RD_OK;
    collection_read(collection, access, &reader);
    const struct btree *tree = &reader.trees[TREE_ELEMENTS];
    const uint64_t end = btree_top(tree).count;
    enum rd_err err = btree_rank(tree, from, &first);
    if (err == RD_OK)
        err = collection_load_ranks(tree, first, end - first);
    for (uint64_t rank = first; err == RD_OK && rank < end; rank++) {
        err = btree_at(tree, &cursor, rank, &entry);
        err = err == RD_OK ? page_entries_add(arena, out, entry) : err;
    }
    return err;
}

static enum rd_err list_hidden(struct arena *arena, const struct collection *collection,
                               const struct tree_access *access, struct page_entries *out) {
    return collection_has_markers(collection)
               ? list_entries(arena, collection, access, element_kind_range(KIND_HIDDEN).low, out)
               : RD_OK;
}

/* ---- markers --------------------------------------------------------------------------------- */

enum rd_err page_marked_kind(const struct collection *head, const struct tree_access *access,
                             enum kind *out) {
    struct arena arena = {0};
    struct page_entries hidden = {0};
    const enum rd_err err = list_hidden(&arena, head, access, &hidden);
    if (err == RD_OK)
        *out = hidden.count > 0 ? element_key_kind(hidden.items[0].key) : KIND_STRING;
    arena_free(&arena);
    return err;
}

/* Of two times, of which 0 is never. */
static uint64_t later_of(uint64_t a, uint64_t b) {
    return a == 0 || b == 0 ? 0 : most(a, b);
}

static uint64_t last_expiry(const struct collection *holder, struct btree_entry entry) {
    const struct ormap_context context = ormap_slices_at(&holder->clock, entry.key).context;
    struct ormap_sibling sibling;
    uint64_t last_ms = 1;
    while (ormap_sibling_next(&entry.value, &sibling))
        last_ms = later_of(last_ms, ormap_sibling_expires_ms(&sibling, NULL, &context));
    return last_ms;
}

/* False: the entry is no marker. */
static bool read_marker(const struct collection *holder, struct btree_entry entry,
                        struct page_marker *out) {
    struct resp_slice rest;
    const bool is_retired = hidden_key_has_tag(entry.key, HIDDEN_RETIRED, &rest);
    if ((!is_retired && !hidden_key_has_tag(entry.key, HIDDEN_MARKER, &rest)) ||
        !take_word(&rest, &out->writer) || !take_word(&rest, &out->since) ||
        !take_word(&rest, &out->expires_ms))
        return false;
    if (!is_retired)
        out->expires_ms = last_expiry(holder, entry);
    return true;
}

enum rd_err page_markers_add(struct arena *arena, const struct collection *holder,
                             const struct tree_access *access, struct page_markers *markers) {
    struct page_entries hidden = {0};
    struct page_marker marker;
    const enum rd_err err = list_hidden(arena, holder, access, &hidden);
    for (size_t i = 0; err == RD_OK && i < hidden.count; i++) {
        if (element_key_kind(hidden.items[i].key) != markers->kind ||
            !read_marker(holder, hidden.items[i], &marker) ||
            expiry_passed(marker.expires_ms, markers->now_ms))
            continue;
        struct page_marker *items =
            array_with_room(arena, markers->items, markers->count, sizeof marker);
        if (items == NULL)
            return RD_ENOMEM;
        items[markers->count++] = marker;
        markers->items = items;
    }
    return err;
}

/* True if the sibling is alive; then it is given the expiry of its markers. */
static bool inherit_from_markers(const struct page_markers *markers,
                                 struct ormap_sibling *sibling) {
    uint64_t last_ms = 1;
    bool is_alive = false;
    for (size_t i = 0; i < markers->count && last_ms != 0; i++) {
        const struct page_marker *marker = &markers->items[i];
        if (marker->writer == sibling->dot.actor.incarnation && marker->since <= sibling->stamp) {
            last_ms = later_of(last_ms, marker->expires_ms);
            is_alive = true;
        }
    }
    if (is_alive)
        sibling->key_expires_ms = last_ms;
    return is_alive;
}

/* ---- elements -------------------------------------------------------------------------------- */

struct page_reading {
    struct arena *arena;
    const struct page_markers *markers;
    struct btree tree;
    struct page page;
};

static struct resp_slice floor_key(struct arena *arena, struct resp_slice key,
                                   const struct actor *actor) {
    uint8_t *first = arena_alloc(arena, 2 * sizeof(uint64_t) + key.len);
    if (first == NULL)
        return (struct resp_slice){0};
    const uint8_t *end =
        put_bytes(put_word(put_word(first, actor->incarnation), actor->epoch), key);
    return hidden_key_new(arena, key.data[0], HIDDEN_FLOOR, bytes_between(first, end));
}

static enum rd_err encode_amount(struct arena *arena, const struct amount *amount,
                                 struct resp_slice *out) {
    uint8_t *bytes = arena_alloc(arena, AMOUNT_MAX_BYTES);
    if (bytes == NULL)
        return RD_ENOMEM;
    *out = (struct resp_slice){bytes, amount_write(amount, bytes)};
    return RD_OK;
}

/* An increment in a page is the sum of all that its actor has added. One that arrives after an
 * earlier one was moved includes that. */
static enum rd_err apply_floor(struct page_reading *reading, struct resp_slice key,
                               struct ormap_sibling *increment) {
    struct btree_entry floor = {.key = floor_key(reading->arena, key, &increment->dot.actor)};
    struct amount step = ormap_sibling_step(increment), moved;
    struct ormap_sibling last;
    struct resp_slice siblings = {0};
    size_t len = 0;
    enum rd_err err = encode_amount(reading->arena, &step, &floor.value);
    if (err == RD_OK)
        err = page_entries_add(reading->arena, &reading->page.floors, floor);
    if (err == RD_OK)
        err = btree_find(&reading->tree, floor.key, &siblings);
    if (err != RD_OK || !ormap_sibling_next(&siblings, &last) ||
        amount_read(last.value, &len, &moved) != RD_OK)
        return err == RD_ENOTFOUND ? RD_OK : err;
    amount_subtract(&step, &moved);
    return encode_amount(reading->arena, &step, &increment->value);
}

static enum rd_err add_siblings(struct arena *arena, struct resp_slice key,
                                const struct ormap_sibling *siblings, size_t count,
                                struct page_entries *to) {
    struct btree_entry entry = {.key = key};
    if (count == 0)
        return RD_OK;
    const enum rd_err err = ormap_siblings_encode(arena, siblings, count, &entry.value);
    return err == RD_OK ? page_entries_add(arena, to, entry) : err;
}

static enum rd_err read_element(struct page_reading *reading, struct btree_entry entry) {
    struct ormap_sibling sibling;
    size_t count = 0, living_count = 0, dead_count = 0;
    for (struct resp_slice rest = entry.value; ormap_sibling_next(&rest, &sibling);)
        count++;
    struct ormap_sibling *living = arena_calloc(reading->arena, 2 * count, sizeof sibling);
    if (living == NULL)
        return RD_ENOMEM;
    struct ormap_sibling *dead = living + count;
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_sibling_next(&entry.value, &sibling)) {
        const bool is_alive = inherit_from_markers(reading->markers, &sibling);
        if (is_alive && sibling.increments > 0)
            err = apply_floor(reading, entry.key, &sibling);
        *(is_alive ? &living[living_count++] : &dead[dead_count++]) = sibling;
    }
    if (err == RD_OK)
        err = add_siblings(reading->arena, entry.key, living, living_count, &reading->page.living);
    if (err == RD_OK)
        err = add_siblings(reading->arena, entry.key, dead, dead_count, &reading->page.rest);
    return err;
}

static enum rd_err read_entry(struct page_reading *reading, struct btree_entry entry) {
    struct resp_slice rest;
    if (entry.key.data[0] == reading->markers->kind)
        return read_element(reading, entry);
    if (hidden_key_has_tag(entry.key, HIDDEN_LINK, &rest)) {
        reading->page.links |= (uint16_t)(1U << (rest.len > 0 ? rest.data[0] % PAGE_FAN : 0));
        return RD_OK;
    }
    reading->page.had_links |= hidden_key_has_tag(entry.key, HIDDEN_PARENT, &rest);
    return page_entries_add(reading->arena, &reading->page.rest, entry);
}

enum rd_err page_read(struct arena *arena, const struct collection *page,
                      const struct tree_access *access, const struct page_markers *markers,
                      struct page *out) {
    struct page_reading reading = {.arena = arena, .markers = markers};
    struct page_entries all = {0};
    struct collection_reader reader;
    enum rd_err err = list_entries(arena, page, access, (struct resp_slice){0}, &all);
    if (all.count > 0) {
        collection_read(page, access, &reader);
        reading.tree = reader.trees[TREE_ELEMENTS];
    }
    for (size_t i = 0; err == RD_OK && i < all.count; i++)
        err = read_entry(&reading, all.items[i]);
    if (err == RD_OK)
        *out = reading.page;
    return err;
}
