/* The count of keys with a TTL. See due_count.h.
 *
 * Invariant: `so_far` has the rows up to the walk's position, as they are now. A row beyond it is
 * left to the walk. */
#include "replication/core/due/due_count.h"

#include <stdlib.h>
#include <utlist.h>

#include "replication/values/lifetime.h"
#include "replication/values/object_elements.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/key_order.h"

#define PAUSE_US 1000000 /* between two walks, and */
#define REST 20          /* so many times what the last one took */
#define PATIENCE_US 60000000
#define PAGE_BYTES 262144     /* of values, which tell whether a key is flushed, or has a TTL */
#define FIELDS_BACK_MS 120000 /* a hash stays due for an expired field until husks are made */
#define SAMPLED_PAGES                                                                              \
    16 /* the first walk reads the values of so many, and then of one in so many */

/* The arguments of a due_count_change. */
struct due_change {
    struct due_change *next;
    struct row_key at; /* owns a reference to the key */
    uint64_t due_ms;
    int change;
};

static struct resp_slice text_of(const struct blob *key) {
    return (struct resp_slice){key->bytes, key->len};
}

static void clear_sums(struct due_sums *sums) {
    free(sums->items);
    *sums = (struct due_sums){0};
}

static void add_sum(struct due_sum *to, struct due_sum more) {
    to->keys += more.keys;
    to->ttl_ms += more.ttl_ms;
}

/* Counts one key, unless it has expired or is one that clients cannot see. Error: RD_ENOMEM. */
static enum rd_err add_key(struct due_sums *sums, struct resp_slice key, uint64_t due_ms,
                           int change) {
    const uint32_t database = database_of(key);
    const uint32_t at = database_selected(key);
    if (database == DATABASE_SCRIPTS || due_ms <= sums->since_ms)
        return RD_OK;
    if (at >= sums->count) {
        struct due_sum *grown = realloc(sums->items, (at + 1) * sizeof(*grown));
        if (grown == NULL)
            return RD_ENOMEM;
        sums->items = grown;
        while (sums->count <= at)
            grown[sums->count++] = (struct due_sum){0};
    }
    const struct due_sum one = {change, change * (double)(due_ms - sums->since_ms)};
    add_sum(&sums->all, one);
    add_sum(&sums->items[at], one);
    return RD_OK;
}

/* ---- rows that are stored ------------------------------ */

static bool has_passed(const struct due_walk *walk, const struct row_key *at, uint64_t due_ms) {
    if (walk->after == NULL || due_ms != walk->after_ms)
        return due_ms < walk->after_ms;
    return key_order(at->slot, text_of(at->key), walk->after_slot, text_of(walk->after)) <= 0;
}

void due_count_change(struct due_count *count, const struct row_key *at, uint64_t due_ms,
                      int change) {
    (void)add_key(&count->last, text_of(at->key), due_ms, change);
    if (count->walk.walking && has_passed(&count->walk, at, due_ms)) {
        (void)add_key(&count->so_far, text_of(at->key), due_ms, change);
        return;
    }
    struct due_change *late = count->walk.scanning ? malloc(sizeof(*late)) : NULL;
    if (late != NULL) {
        *late = (struct due_change){.at = *at, .due_ms = due_ms, .change = change};
        blob_ref(at->key);
        LL_PREPEND(count->changes, late);
    }
}

/* Applies the changes that the last page has missed, and frees all. `end`: no page follows. */
static void take_changes(struct due_count *count, bool end) {
    while (count->changes != NULL) {
        struct due_change *late = count->changes;
        count->changes = late->next;
        if (count->walk.walking && (end || has_passed(&count->walk, &late->at, late->due_ms)))
            (void)add_key(&count->so_far, text_of(late->at.key), late->due_ms, late->change);
        blob_unref(late->at.key);
        free(late);
    }
}

/* ---- the walk ------------------------------ */

static void stop_walk(struct due_count *count) {
    count->walk.scanning = count->walk.walking = false;
    take_changes(count, false);
    due_walk_rewind(&count->walk, 0);
    clear_sums(&count->so_far);
}

void due_count_free(struct due_count *count) {
    stop_walk(count);
    clear_sums(&count->last);
}

void due_count_flush(struct due_count *count, uint32_t database) {
    struct due_sums *sums = &count->last;
    stop_walk(count);
    if (database < sums->count) {
        sums->all.keys -= sums->items[database].keys;
        sums->all.ttl_ms -= sums->items[database].ttl_ms;
        sums->items[database] = (struct due_sum){0};
    }
}

static bool expects_fields(const struct due_count *count, const struct core *core) {
    return core->has_timed_fields || count->met_fields || count->meets_fields;
}

static bool needs_values(const struct due_count *count, const struct core *core) {
    const bool is_sampled = count->pages < SAMPLED_PAGES || count->pages % SAMPLED_PAGES == 0;
    return core->unswept.count > 0 || expects_fields(count, core) ||
           (!count->has_walked && is_sampled);
}

void due_count_tick(struct due_count *count, struct core *core) {
    uint64_t now_us = core->now.mono_us;
    if (count->walk.scanning && now_us - count->asked_us >= PATIENCE_US)
        stop_walk(count); /* there was no memory for the answer */
    if (count->walk.scanning || core->view.live_count == NULL || core->store_err != RD_OK ||
        (!count->walk.walking && (count->next_us > now_us || !count->wanted)))
        return;
    count->wanted = false;
    if (!count->walk.walking) {
        count->walk.walking = true;
        count->began_us = now_us;
        count->so_far.since_ms = core->now.wall_us / 1000;
        count->pages = 0;
        count->meets_fields = false;
        const uint64_t back_ms = expects_fields(count, core) ? FIELDS_BACK_MS : 0;
        due_walk_rewind(&count->walk, most(count->so_far.since_ms, back_ms) - back_ms);
    }
    count->asked_us = now_us;
    due_walk_ask(&count->walk, core, INT64_MAX, SCAN_MAX_ROWS,
                 needs_values(count, core) ? PAGE_BYTES : 0);
    count->pages++;
}

static void end_walk(struct due_count *count, uint64_t now_us) {
    clear_sums(&count->last);
    count->last = count->so_far;
    count->so_far = (struct due_sums){0};
    count->has_walked = true;
    count->met_fields = count->meets_fields;
    count->next_us = now_us + PAUSE_US + REST * (now_us - count->began_us);
    stop_walk(count);
}

static bool is_flushed(const struct core *core, const struct scanned_row *row) {
    return row->value != NULL &&
           truncations_cover_row(&core->truncations, row->key, text_of(row->value));
}

/* When the key expires; 0: it has no TTL. The row of a hash may be due for its fields instead. */
static uint64_t find_end_ms(struct due_count *count, const struct scanned_row *row) {
    struct object object;
    if (row->value == NULL || !object_row_has_collection(text_of(row->value)) ||
        object_decode_stored(row->value, &object) != RD_OK)
        return row->due_ms;
    uint64_t end_ms = row->due_ms;
    if (object_first_field_expiry_ms(&object) != 0) {
        end_ms = collection_expires_ms(object.collection) != 0 ? lifetime_last_ms(&object) : 0;
        count->meets_fields = true;
    }
    object_free(&object);
    return end_ms;
}

bool due_count_scanned(struct due_count *count, struct core *core, uint64_t token, enum rd_err err,
                       const struct scanned_row *rows, size_t row_count, bool end) {
    if (!due_walk_is_answered(&count->walk, token))
        return false;
    for (size_t i = 0; i < row_count && err == RD_OK; i++)
        if (rows[i].err == RD_OK && rows[i].is_live && !is_flushed(core, &rows[i]))
            err = add_key(&count->so_far, rows[i].key, find_end_ms(count, &rows[i]), 1);
    if (err != RD_OK || (row_count > 0 && !due_walk_pass(&count->walk, &rows[row_count - 1]))) {
        stop_walk(count); /* it begins anew */
        return true;
    }
    take_changes(count, end || row_count == 0);
    if (end || row_count == 0)
        end_walk(count, core->now.mono_us);
    return true;
}

uint64_t due_count_keys(const struct due_count *count, uint32_t first, uint32_t last,
                        uint64_t now_ms, uint64_t *mean_ttl_ms) {
    const struct due_sums *sums = &count->last;
    const bool is_all = first == 0 && last >= sums->count; /* as in each node_status */
    struct due_sum all = is_all ? sums->all : (struct due_sum){0};
    for (uint32_t i = first; !is_all && i < sums->count && i <= last; i++)
        add_sum(&all, sums->items[i]);
    const double left_ms =
        all.keys > 0 ? all.ttl_ms / (double)all.keys + (double)sums->since_ms - (double)now_ms : 0;
    *mean_ttl_ms = left_ms <= 0 ? 0 : left_ms < (double)INT64_MAX ? (uint64_t)left_ms : INT64_MAX;
    return all.keys > 0 ? (uint64_t)all.keys : 0;
}
