/* Rankings. See ranking.h. */
#define HASH_NONFATAL_OOM 1

#include "replication/values/ranking.h"

#include <math.h>
#include <stdlib.h>

#include <uthash.h>

#include "base/hash.h"
#include "replication/values/bundle.h"
#include "replication/collection/score.h"

#define NAME_OVERHEAD_BYTES 16 /* what the allocator adds, about */

struct kept_ranking {
    struct ranking ranking; /* first */
    UT_hash_handle hh;
    uint64_t key_hash; /* two keys with one hash would cost only time */
    size_t counted_bytes;
};

static uint64_t hash_of(struct resp_slice bytes, uint64_t seed) {
    return hash_xxh64(bytes.len == 0 ? "" : (const char *)bytes.data, bytes.len, seed);
}

uint64_t ranking_digest(const struct zset_member *member) {
    uint8_t score[SCORE_BYTES];
    score_put(score, member->score);
    return hash_of((struct resp_slice){score, sizeof score}, hash_of(member->name, 0));
}

/* ---- members of a page ----------------------------------------------------------------------- */

/* How many members of the page have a name before `name`. `*found`: the next one has it. */
static uint32_t index_of(const struct ranking_page *page, struct resp_slice name, bool *found) {
    uint32_t from = 0, to = page->count;
    if (to > 0 && resp_slice_compare(page->members[to - 1].name, name) < 0)
        from = to; /* as when a page is filled */
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        if (resp_slice_compare(page->members[middle].name, name) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    *found = from < page->count && resp_slice_compare(page->members[from].name, name) == 0;
    return from;
}

/* `sign`: 1 if the member has been added, -1 if it goes. */
static void count_member(struct ranking *ranking, struct ranking_page *page,
                         const struct zset_member *member, int sign) {
    const uint64_t digest = ranking_digest(member) * (uint64_t)sign;
    ranking->page_bytes += (member->name.len + NAME_OVERHEAD_BYTES) * (size_t)sign;
    page->own_digest += digest;
    for (; page != NULL; page = page->parent) {
        page->total += (uint64_t)sign;
        page->digest += digest;
    }
}

/* Without memory the name is not noted: then it is found when a range has it. */
static void note_if_doubled(struct ranking *ranking, struct resp_slice name) {
    struct elements *doubled = &ranking->doubled;
    struct zset_member found[PAGE_MOST_DEPTH + 2];
    if (ranking_find(ranking, name, found) > 1 && elements_find(doubled, name) == NULL)
        (void)elements_put(doubled, elements_keep(doubled, name.data, name.len),
                           (struct resp_slice){0}, 0);
    ranking->lost_doubles |= elements_error(doubled) != RD_OK;
}

/* Makes room in the array of a page for `count` members. */
static enum rd_err reserve(struct ranking *ranking, struct ranking_page *page, uint32_t count) {
    if (count <= page->cap)
        return RD_OK;
    const uint32_t cap = count + count / 8 + 4;
    struct zset_member *all = realloc(page->members, cap * sizeof *all);
    if (all == NULL)
        return RD_ENOMEM;
    ranking->page_bytes += (cap - page->cap) * sizeof *all;
    page->members = all;
    page->cap = cap;
    return RD_OK;
}

/* Into a page that has room. */
static enum rd_err insert(struct ranking *ranking, struct ranking_page *page, uint32_t at,
                          const struct zset_member *member) {
    uint8_t *name = malloc(member->name.len + 1);
    const struct zset_member copy = {{name, member->name.len}, member->score};
    if (name != NULL && member->name.len > 0)
        memcpy(name, member->name.data, member->name.len);
    if (name == NULL || rank_list_add(&ranking->list, &copy) != RD_OK) {
        free(name);
        return RD_ENOMEM;
    }
    memmove(page->members + at + 1, page->members + at, (page->count++ - at) * sizeof copy);
    page->members[at] = copy;
    count_member(ranking, page, &copy, 1);
    note_if_doubled(ranking, copy.name);
    return RD_OK;
}

/* Takes a member out of all but the array of its page. */
static void release(struct ranking *ranking, struct ranking_page *page,
                    const struct zset_member *member) {
    rank_list_remove(&ranking->list, member);
    count_member(ranking, page, member, -1);
    free((void *)member->name.data);
}

static bool is_same(const struct zset_member *a, const struct zset_member *b) {
    return zset_member_compare(a, b) == 0 && signbit(a->score) == signbit(b->score);
}

void ranking_remove(struct ranking *ranking, struct ranking_page *page, struct resp_slice name) {
    bool found;
    uint32_t at = index_of(page, name, &found);
    if (!found)
        return;
    struct zset_member *member = &page->members[at];
    release(ranking, page, member);
    memmove(member, member + 1, (--page->count - at) * sizeof *member);
}

enum rd_err ranking_put(struct ranking *ranking, struct ranking_page *page,
                        const struct zset_member *member) {
    bool found;
    uint32_t at = index_of(page, member->name, &found);
    if (found && is_same(&page->members[at], member))
        return RD_OK;
    if (found)
        ranking_remove(ranking, page, member->name);
    enum rd_err err = reserve(ranking, page, page->count + 1);
    return err == RD_OK ? insert(ranking, page, at, member) : err;
}

/* Removes the members of a page that are not among these. */
static void keep_only(struct ranking *ranking, struct ranking_page *page,
                      const struct zset_member *members, uint32_t count) {
    uint32_t kept = 0;
    for (uint32_t i = 0, at = 0; i < page->count; i++) {
        const struct zset_member *old = &page->members[i];
        while (at < count && resp_slice_compare(members[at].name, old->name) < 0)
            at++;
        if (at < count && is_same(&members[at], old))
            page->members[kept++] = *old;
        else
            release(ranking, page, old);
    }
    page->count = kept;
}

/* Those that stay wait at the end of the array, so that each is moved only twice. */
enum rd_err ranking_fill(struct ranking *ranking, struct ranking_page *page,
                         const struct zset_member *members, uint32_t count, uint32_t most) {
    keep_only(ranking, page, members, count);
    enum rd_err err = reserve(ranking, page, count);
    if (err != RD_OK || page->count == count)
        return err;
    uint32_t kept = count - page->count;
    memmove(page->members + kept, page->members, page->count * sizeof *members);
    page->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (kept < count && is_same(&page->members[kept], &members[i])) {
            page->members[page->count++] = page->members[kept++];
        } else if (err == RD_OK && most > 0) {
            err = insert(ranking, page, page->count, &members[i]);
            most--;
        }
    }
    return err;
}

/* ---- pages ----------------------------------------------------------------------------------- */

struct ranking_page *ranking_page(struct ranking *ranking, struct page_id id) {
    struct ranking_page *page = &ranking->root;
    for (unsigned depth = 0; depth < id.depth; depth++) {
        struct ranking_page **child = &page->children[page_branch(id.first, depth)];
        if (*child == NULL) {
            if ((*child = calloc(1, sizeof **child)) == NULL)
                return NULL;
            (*child)->parent = page;
            ranking->page_bytes += sizeof **child;
        }
        page = *child;
    }
    return page;
}

void ranking_clear(struct ranking *ranking, struct ranking_page *page) {
    if (page == NULL)
        return;
    for (unsigned i = 0; i < PAGE_FAN; i++) {
        ranking_clear(ranking, page->children[i]);
        ranking->page_bytes -= page->children[i] != NULL ? sizeof *page : 0;
        free(page->children[i]);
        page->children[i] = NULL;
    }
    while (page->count > 0)
        release(ranking, page, &page->members[--page->count]);
    ranking->page_bytes -= page->cap * sizeof *page->members;
    free(page->members);
    page->members = NULL;
    page->cap = 0;
}

uint32_t ranking_find(const struct ranking *ranking, struct resp_slice name,
                      struct zset_member out[PAGE_MOST_DEPTH + 2]) {
    const uint64_t hash = page_hash(name);
    const struct ranking_page *page = &ranking->head, *next = &ranking->root;
    uint32_t count = 0;
    for (unsigned depth = 0; page != NULL; depth++) {
        bool found;
        uint32_t at = index_of(page, name, &found);
        if (found)
            out[count++] = page->members[at];
        page = next;
        next = page != NULL && depth < PAGE_MOST_DEPTH ? page->children[page_branch(hash, depth)]
                                                       : NULL;
    }
    return count;
}

uint32_t ranking_doubled(struct ranking *ranking, struct resp_slice *out, uint32_t most) {
    struct elements *doubled = &ranking->doubled;
    struct zset_member found[PAGE_MOST_DEPTH + 2];
    uint32_t count = 0;
    while (count < most && count < elements_count(doubled) && elements_error(doubled) == RD_OK) {
        out[count] = elements_at(doubled, count)->name;
        if (ranking_find(ranking, out[count], found) > 1)
            count++;
        else
            (void)elements_remove(doubled, out[count]);
    }
    ranking->lost_doubles |= elements_error(doubled) != RD_OK;
    if (count == 0)
        elements_free(doubled);
    return count;
}

size_t ranking_bytes(const struct ranking *ranking) {
    size_t bundle = ranking->head_bundle != NULL ? ranking->head_bundle->row->len : 0;
    return sizeof(struct kept_ranking) + ranking->page_bytes + rank_list_bytes(&ranking->list) +
           bundle;
}

/* ---- all of them ----------------------------------------------------------------------------- */

/* Much quicker than ranking_clear, since nothing is kept in order. */
static void free_page(struct ranking_page *page) {
    for (unsigned i = 0; i < PAGE_FAN; i++) {
        if (page->children[i] != NULL)
            free_page(page->children[i]);
        free(page->children[i]);
    }
    for (uint32_t i = 0; i < page->count; i++)
        free((void *)page->members[i].name.data);
    free(page->members);
}

/* Of one that is not in the table. */
static void free_kept(struct rankings *rankings, struct kept_ranking *kept) {
    rankings->bytes -= kept->counted_bytes;
    rank_list_free(&kept->ranking.list);
    free_page(&kept->ranking.head);
    free_page(&kept->ranking.root);
    elements_free(&kept->ranking.doubled);
    bundle_unref(kept->ranking.head_bundle);
    free(kept);
}

/* Takes the ranking of a key out of the table. NULL: there is none. */
static struct kept_ranking *take_out(struct rankings *rankings, uint64_t key_hash) {
    struct kept_ranking *kept = NULL;
    HASH_FIND(hh, rankings->table, &key_hash, sizeof key_hash, kept);
    if (kept != NULL)
        HASH_DEL(rankings->table, kept);
    return kept;
}

struct ranking *rankings_find(struct rankings *rankings, struct resp_slice key, bool makes) {
    const uint64_t key_hash = hash_of(key, 0);
    struct kept_ranking *kept = take_out(rankings, key_hash);
    if (kept == NULL && (!makes || (kept = calloc(1, sizeof *kept)) == NULL))
        return NULL;
    kept->key_hash = key_hash;
    HASH_ADD(hh, rankings->table, key_hash, sizeof key_hash, kept);
    if (kept->hh.tbl == NULL) {
        free_kept(rankings, kept);
        return NULL;
    }
    rankings_count(rankings, &kept->ranking);
    return &kept->ranking;
}

void rankings_count(struct rankings *rankings, struct ranking *ranking) {
    struct kept_ranking *kept = (struct kept_ranking *)ranking;
    rankings->bytes -= kept->counted_bytes;
    kept->counted_bytes = ranking_bytes(ranking);
    rankings->bytes += kept->counted_bytes;
}

void rankings_drop(struct rankings *rankings, struct resp_slice key) {
    struct kept_ranking *kept = take_out(rankings, hash_of(key, 0));
    if (kept != NULL)
        free_kept(rankings, kept);
}

void rankings_trim(struct rankings *rankings, size_t most_bytes) {
    while (rankings->table != NULL && rankings->bytes > most_bytes)
        free_kept(rankings, take_out(rankings, rankings->table->key_hash));
}
