/* Elements in several objects of a large collection; see restore_doubles.h. */
#include "tools/restore_doubles.h"

#include <stdlib.h>

#include "base/hash.h"
#include "replication/values/counter.h"

struct kept {
    struct object object;
    struct floors floors;
    bool is_head;
};

/* A living sibling of such a name. */
struct held {
    struct term term;
    const struct floors *floors; /* of its object */
};

/* ---- finding the names ----------------------------------------------------------------------- */

static uint64_t hash_of(struct resp_slice name) {
    return hash_xxh64(name.data, name.len, 0);
}

static int compare_hashes(const void *a, const void *b) {
    const uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

enum rd_err doubles_note(struct doubles *doubles, const struct elements *elements) {
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < elements_count(elements) && err == RD_OK; i++) {
        const uint64_t hash = hash_of(elements_at(elements, i)->name);
        err = buf_append(&doubles->hashes, &hash, sizeof hash);
    }
    return err;
}

void doubles_find(struct doubles *doubles) {
    uint64_t *hashes = (uint64_t *)(void *)doubles->hashes.base;
    const size_t count = buf_len(&doubles->hashes) / sizeof *hashes;
    size_t twice = 0;
    if (count == 0)
        return;
    qsort(hashes, count, sizeof *hashes, compare_hashes);
    for (size_t i = 1; i < count; i++)
        if (hashes[i] == hashes[i - 1])
            hashes[twice++] = hashes[i];
    buf_truncate(&doubles->hashes, twice * sizeof *hashes);
}

bool doubles_are_there(const struct doubles *doubles) {
    return buf_len(&doubles->hashes) > 0;
}

/* ---- their siblings -------------------------------------------------------------------------- */

/* Appends those of one object to `out`, as struct held. */
static enum rd_err gather(const struct doubles *doubles, const struct kept *kept, struct buf *out) {
    const struct lifetimes lifetimes = lifetimes_of(&kept->object);
    struct held held = {.floors = &kept->floors};
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < kept->object.count && err == RD_OK; i++) {
        if (!term_at(&kept->object, &lifetimes, i, doubles->wall_ms, &held.term) ||
            !held.term.alive || held.term.sibling.kind != doubles->kind ||
            !(kept->is_head || anchors_hold(doubles->anchors, &held.term.sibling)))
            continue;
        const uint64_t hash = hash_of(held.term.name);
        if (bsearch(&hash, buf_data(&doubles->hashes), buf_len(&doubles->hashes) / sizeof hash,
                    sizeof hash, compare_hashes) != NULL)
            err = buf_append(out, &held, sizeof held);
    }
    return err;
}

static void free_kept(struct kept *kept) {
    floors_free(&kept->floors);
    object_free(&kept->object);
}

enum rd_err doubles_keep(struct doubles *doubles, const struct object *object, bool is_head) {
    struct kept kept = {.is_head = is_head};
    struct buf found = {0};
    assert(doubles_are_there(doubles));
    enum rd_err err = object_copy(object, &kept.object);
    err = err == RD_OK ? gather(doubles, &kept, &found) : err;
    const bool has_some = buf_len(&found) > 0;
    buf_free(&found);
    if (err == RD_OK && has_some)
        err = floors_of(&kept.object, doubles->wall_ms, &kept.floors);
    if (err == RD_OK && has_some)
        err = buf_append(&doubles->objects, &kept, sizeof kept);
    if (err != RD_OK || !has_some)
        free_kept(&kept);
    return err;
}

/* By name, and of one name the newest first. */
static int compare_held(const void *a, const void *b) {
    const struct term *left = &((const struct held *)a)->term;
    const struct term *right = &((const struct held *)b)->term;
    const int order = resp_slice_compare(left->name, right->name);
    return order != 0 ? order : sibling_compare(&left->sibling, &right->sibling);
}

/* Adds the name of the first of `count` siblings to `out`. Returns how many have that name. */
static size_t resolve_one(const struct held *all, size_t count, struct elements *out) {
    struct counter counter = {.score = out->kind == KIND_ZSET};
    uint8_t room[AMOUNT_TEXT_BYTES];
    size_t i = 0;
    for (; i < count && resp_slice_equal(all[i].term.name, all->term.name); i++) {
        counter.floors = all[i].floors;
        (void)counter_take(&counter, all[i].term.value, all[i].term.sibling.part);
    }
    const struct resp_slice value = counter_value(&counter, room);
    (void)elements_add(out, all->term.name, elements_keep(out, value.data, value.len),
                       all->term.sibling.expires_ms);
    return i;
}

enum rd_err doubles_resolve(const struct doubles *doubles, struct elements *out) {
    const struct kept *kept = (const struct kept *)(const void *)buf_data(&doubles->objects);
    struct buf found = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < buf_len(&doubles->objects) / sizeof *kept && err == RD_OK; i++)
        err = gather(doubles, &kept[i], &found);
    struct held *all = (struct held *)(void *)found.base;
    const size_t count = err == RD_OK ? buf_len(&found) / sizeof *all : 0;
    if (count > 0)
        qsort(all, count, sizeof *all, compare_held);
    for (size_t i = 0; i < count;)
        i += resolve_one(all + i, count - i, out);
    buf_free(&found);
    return err == RD_OK ? elements_error(out) : err;
}

void doubles_free(struct doubles *doubles) {
    struct kept *kept = (struct kept *)(void *)doubles->objects.base;
    for (size_t i = 0; i < buf_len(&doubles->objects) / sizeof *kept; i++)
        free_kept(&kept[i]);
    buf_free(&doubles->objects);
    buf_free(&doubles->hashes);
}
