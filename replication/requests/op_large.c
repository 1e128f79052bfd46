/* Transactions on large collections. See op_large.h. */
#include "replication/requests/op_large.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/requests/coordinator.h"
#include "replication/requests/page_waves.h"
#include "replication/values/anchors.h"
#include "replication/values/bundle.h"
#include "replication/values/large.h"

/* A page that has this share of max-object-size is full. */
#define PAGES_PER_OBJECT 64

/* One in so many turns, by chance, surveys its pages in any case, so that no wrong summary stays
 * for ever. */
#define SURVEYED_SHARE 16

/* A home that has lost power, and with it a head, is not sent a conditional write so soon. */
#define AGREED_US 1000000

/* An element of a bulk command takes as long to compute as so many bytes of cargo (cargo.h). */
#define BULK_ELEMENT_BYTES 40

#define ADOPTION_US (UINT64_C(600) * 1000 * 1000)

/* A fallback replica puts nothing into pages. Its hints are delivered one by one, and an element
 * that arrived before its anchor could be swept away. */
static uint32_t room_of(const struct coordinator *co, const struct request *head) {
    bool internal =
        database_of(request_key(head)) == DATABASE_SCRIPTS; /* they are read as a whole */
    bool stands_in = head->kind == REQUEST_WRITE && head->write.standing_in;
    bool is_long = head->key->len > LARGE_KEY_MOST_BYTES;
    return stands_in || internal || is_long ? 0 : co->core->conf.inline_elements;
}

/* A head that has so many bytes is full, however few its elements are. */
static uint64_t head_bytes(const struct coordinator *co) {
    return co->core->conf.max_object_bytes / 2;
}

/* True if it is full in that way before the last of the command's changes. */
static bool is_heavy(const struct coordinator *co, const struct request *head) {
    const struct object *basis = &head->rmw->basis;
    const struct elements *elements = &head->rmw->elements;
    uint64_t bytes = basis->bundle != NULL && !elements->replaced ? object_bytes(basis) : 0;
    for (uint32_t i = 0; i + 1 < elements_change_count(elements); i++) {
        const struct element *change = elements_change_at(elements, i);
        bytes += change->fresh ? large_element_bytes(change) : 0;
    }
    return bytes > head_bytes(co);
}

void op_large_adopts(struct coordinator *co, const struct request *head) {
    if (anchors_are_involved(request_key(head), &head->rmw->adopted))
        co->core->sweeps.not_before_us = co->core->now.mono_us + ADOPTION_US;
}

bool op_large_is_there(const struct coordinator *co, const struct request *head) {
    return anchors_are_shown(&head->rmw->basis, co->core->now.wall_us / 1000);
}

bool op_large_is_needed(const struct coordinator *co, const struct request *head) {
    const struct elements *elements = &head->rmw->elements;
    const uint32_t room = room_of(co, head);
    const bool is_full = room > 0 && is_heavy(co, head);
    return large_is_needed(elements, is_full ? 1 : room);
}

/* ---- heads that all homes have had ----------------------------------------------------------- */

static uint64_t hash_of(const struct coordinator *co, const struct request *leg) {
    return hash_xxh64(leg->key->bytes, leg->key->len, co->rmw.secret);
}

void op_large_agreed(struct coordinator *co, const struct request *leg) {
    const struct blob *row = leg->write.encoded;
    if (leg->rmw->large.unique == 0 || row->bytes[0] != BUNDLE_FORMAT)
        return; /* it is a page, or has no anchors */
    const uint64_t hash = hash_of(co, leg);
    co->agreed_heads[hash % LARGE_HEADS_KEPT] =
        (struct agreed_head){hash ^ bundle_row_sum(row), co->core->now.mono_us + AGREED_US};
}

static bool was_agreed(const struct coordinator *co, const struct request *leg) {
    const struct bundle *bundle = leg->rmw->basis.bundle;
    const uint64_t hash = hash_of(co, leg);
    const struct agreed_head *agreed = &co->agreed_heads[hash % LARGE_HEADS_KEPT];
    return bundle != NULL && co->core->now.mono_us < agreed->until_us &&
           agreed->name == (hash ^ bundle_sum(bundle));
}

/* ---- before the computation ------------------------------------------------------------------ */

static bool peek_page(void *replica, struct resp_slice key, struct object *out) {
    return replica_at_hand(replica, key, out);
}

/* True if leg `k` is a page of `key`; then `*id` is filled. */
static bool is_page_of(const struct large_attempt *attempt, size_t k, struct resp_slice key,
                       struct page_id *id) {
    struct resp_slice owner;
    return page_parse(request_key(attempt->legs[k]), &owner, id) && resp_slice_equal(owner, key);
}

static bool is_laden(const struct coordinator *co, const struct large_attempt *attempt) {
    return attempt->page_bytes >= PAGE_WAVES_MOST / 2 * co->core->conf.max_object_bytes;
}

static size_t next_wave(const struct coordinator *co, const struct large_attempt *attempt,
                        const struct large_setup *setup) {
    struct page_sample sample = {0};
    struct page_id id;
    for (size_t k = attempt->named; k < attempt->count; k++)
        if (is_page_of(attempt, k, setup->key, &id))
            page_sample_add(&sample, id, &attempt->legs[k]->rmw->basis);
    return page_wave_size(&co->core->conf, &sample, setup->head, setup->kind);
}

static void add_pages(struct large_attempt *attempt, struct large *large, struct resp_slice key) {
    for (size_t k = attempt->named; k < attempt->count; k++) {
        struct rmw *page = attempt->legs[k]->rmw;
        struct page_id id;
        page->change.keeps_parts = true; /* each has the stamp of its anchor */
        if (!is_page_of(attempt, k, key, &id))
            continue;
        large_add_page(large, id, &page->basis, &page->elements);
        page->change.anchors = large_doubted_anchors(large);
    }
}

/* Makes the large collection of named key `i`, with all its pages that have been read. */
static enum rd_err open_one(struct coordinator *co, struct large_attempt *attempt, size_t i) {
    const struct core *core = co->core;
    struct request *leg = attempt->legs[i];
    struct rmw *rmw = leg->rmw;
    bool unsure =
        attempt->torn || attempt->unasked || sweeps_await_parts(&core->sweeps, core->now.mono_us);
    if (rmw->large.unique == 0) { /* the first attempt */
        rmw->large.unique = rmw->elements.unique;
        rmw->large.surveys = rmw->large.unique <= UINT64_MAX / SURVEYED_SHARE;
    }
    struct large_setup setup = {.key = request_key(leg),
                                .head = &rmw->basis,
                                .elements = &rmw->elements,
                                .kind = rmw->elements.kind,
                                .wall_ms = core->now.wall_us / 1000,
                                .room = room_of(co, leg),
                                .head_bytes = head_bytes(co),
                                .page_bytes = core->conf.max_object_bytes / PAGES_PER_OBJECT,
                                .writer = core->actors.incarnation,
                                .since = attempt->stamp + 1,
                                .missing = unsure ? UINT32_MAX : rmw->missing,
                                .unasked = attempt->unasked,
                                .may_trust = attempt->may_trust && !rmw->large.surveys,
                                .agreed = rmw->change.agreed,
                                .was_agreed = attempt->unasked && was_agreed(co, leg),
                                .alone = rmw->change.alone,
                                .sweeps = attempt->sweeps != 0,
                                .hinted = attempt->hinted,
                                .keeps_dead = certificate_awaits_any(&co->birth->certificate),
                                .laden = is_laden(co, attempt),
                                .peek = peek_page,
                                .peek_arg = co->replica,
                                .counts = &co->core->page_counts,
                                .rankings = &co->core->rankings,
                                .ranking_bytes = core->conf.ranking_bytes};
    if (attempt->sweeps != 0) { /* no single clock decides that something goes for good */
        setup.kind = (enum kind)attempt->sweeps;
        setup.wall_ms = core->husks_ms;
    }
    for (size_t k = attempt->named; k < attempt->count; k++)
        setup.missing |= attempt->legs[k]->rmw->missing;
    assert(i < attempt->named && attempt->named <= attempt->count);
    setup.wave = rmw->large.wave = next_wave(co, attempt, &setup);
    const enum rd_err err = large_new(&setup, &attempt->larges[i]);
    if (err != RD_OK)
        return err;
    add_pages(attempt, attempt->larges[i], setup.key);
    return large_open(attempt->larges[i], rmw->large.all, rmw->large.unique);
}

/* Notes the pages that are wanted. */
static enum rd_err note_wanted(struct large_attempt *attempt) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; attempt->larges != NULL && i < attempt->named; i++) {
        size_t count = 0;
        const struct resp_slice *keys =
            attempt->larges[i] != NULL ? large_wanted(attempt->larges[i], &count) : NULL;
        if (count > 0 && err == RD_OK)
            err = page_wave_choose(keys, count, attempt->legs[i]->rmw->large.wave, &attempt->keys,
                                   &attempt->key_count);
        attempt->descends |= count > 0 && attempt->legs[i]->rmw->elements.kind == KIND_LIST;
    }
    attempt->again |= attempt->key_count > 0;
    return err;
}

static void sweep(const struct coordinator *co, const struct large_attempt *attempt, size_t i) {
    const struct request *leg = attempt->legs[i];
    large_sweep(attempt->larges[i]);
    if (attempt->sweeps == KIND_ZSET && leg->rmw->elements.kind == KIND_ZSET &&
        op_large_is_there(co, leg))
        large_sweep_doubles(attempt->larges[i]);
}

enum rd_err op_large_open(struct coordinator *co, struct large_attempt *attempt) {
    enum rd_err err = RD_OK;
    rankings_trim(&co->core->rankings, co->core->conf.ranking_bytes); /* none is in use now */
    for (size_t k = attempt->named; k < attempt->count; k++)
        attempt->page_bytes += object_bytes(&attempt->legs[k]->rmw->basis);
    for (size_t i = 0; i < attempt->named && err == RD_OK; i++) {
        struct request *leg = attempt->legs[i];
        if (attempt->sweeps == 0 && !leg->rmw->large.overflows && !op_large_is_there(co, leg))
            continue;
        if (attempt->larges == NULL)
            attempt->larges = calloc(attempt->named, sizeof(struct large *));
        err = attempt->larges == NULL ? RD_ENOMEM : open_one(co, attempt, i);
        if (err == RD_OK)
            attempt->places[i].elements = large_view(attempt->larges[i]);
        if (err == RD_OK && attempt->sweeps != 0)
            sweep(co, attempt, i);
    }
    return err != RD_OK ? err : note_wanted(attempt);
}

/* ---- after it -------------------------------------------------------------------------------- */

static struct large *large_at(const struct large_attempt *attempt, size_t i) {
    assert(i < attempt->named);
    return attempt->larges != NULL ? attempt->larges[i] : NULL;
}

/* Looks whether the next attempt is to treat a key in another way. */
static void learn(const struct coordinator *co, struct large_attempt *attempt, size_t i) {
    struct request *leg = attempt->legs[i];
    struct large *large = large_at(attempt, i);
    if (large == NULL && attempt->places[i].changed && op_large_is_needed(co, leg))
        attempt->again = leg->rmw->large.overflows = true;
    if (large != NULL && large_wants_all(large))
        attempt->again = leg->rmw->large.all = true;
    if (large != NULL && large_wants_survey(large))
        attempt->again = leg->rmw->large.surveys = true;
}

/* RD_ELOADING: a ranking lacks more than one request should read. RD_ETOOBIG: those that are needed
 * do not fit. Wrong summaries make a ranking look behind for ever, and no write corrects them
 * meanwhile: a sweep does. */
static enum rd_err judge_rankings(struct coordinator *co, struct large_attempt *attempt) {
    enum rd_err err = RD_OK;
    uint64_t bytes = 0;
    for (size_t i = 0; i < attempt->named; i++) {
        struct large_turn *turn = &attempt->legs[i]->rmw->large;
        const struct large *large = large_at(attempt, i);
        if (large == NULL)
            continue;
        if (large_error(large) != RD_OK)
            return large_error(large);
        if (attempt->sweeps == 0 && large_may_have_doubles(large) &&
            op_large_is_there(co, attempt->legs[i]))
            sweeps_add(&co->core->sweeps, request_key(attempt->legs[i]), KIND_ZSET);
        const struct large_loading loading = large_loading(large);
        turn->loaded += loading.members;
        bytes += loading.bytes;
        if (!loading.goes_on || turn->loaded < (is_laden(co, attempt) ? 1 : LARGE_LOADED_AT_ONCE))
            continue;
        if (op_large_is_there(co, attempt->legs[i])) /* else the sweep would free the ranking */
            sweeps_add(&co->core->sweeps, request_key(attempt->legs[i]), KIND_ZSET);
        err = RD_ELOADING;
    }
    return bytes > co->core->conf.ranking_bytes ? RD_ETOOBIG : err;
}

static uint32_t count_missing(const struct large_attempt *attempt) {
    uint32_t missing = 0;
    for (size_t k = 0; k < attempt->count; k++)
        missing |= attempt->legs[k]->rmw->missing;
    return (uint32_t)__builtin_popcount(missing);
}

/* True if a write may be in the object of its key here, and not in its pages. */
static bool may_lack_pages(const struct coordinator *co, const struct large_attempt *attempt) {
    return count_missing(attempt) >= co->core->conf.w;
}

/* True if the elements of key `i` may be on their way elsewhere, and those that were read may be
 * only a part. Deleting the key, now or next, would take the others too. */
static bool moves_a_part(const struct coordinator *co, const struct large_attempt *attempt,
                         size_t i) {
    const struct elements *view = large_view(attempt->larges[i]);
    if (!(view->copied || view->consumed) || !op_large_is_there(co, attempt->legs[i]))
        return false;
    return may_lack_pages(co, attempt) ||
           (count_missing(attempt) > 0 && large_is_in_doubt(attempt->larges[i]));
}

static enum rd_err apply(struct coordinator *co, struct large_attempt *attempt, size_t i) {
    struct rmw_place *place = &attempt->places[i];
    struct rmw *rmw = attempt->legs[i]->rmw;
    enum kind kind = attempt->sweeps != 0 ? (enum kind)attempt->sweeps : rmw->elements.kind;
    assert(!attempt->again && attempt->larges[i] != NULL);
    if (moves_a_part(co, attempt, i))
        return RD_EAGAIN;
    enum rd_err err = large_apply(attempt->larges[i], place->changed);
    if (large_wants_survey(attempt->larges[i])) {
        assert(attempt->named == 1);
        attempt->again = rmw->large.surveys = true;
        return err;
    }
    if (large_rewrites_a_sum(attempt->larges[i]) && may_lack_pages(co, attempt))
        return RD_EAGAIN;
    place->elements = &rmw->elements;
    if (!place->changed && elements_change_count(&rmw->elements) > 0) { /* it was only tidied */
        blob_unref(place->value);
        *place = (struct rmw_place){.elements = &rmw->elements,
                                    .expires_ms = rmw->change.was_ms,
                                    .busy_us = place->busy_us,
                                    .changed = true};
    }
    attempt->fears_hints |= large_fears_hints(attempt->larges[i]);
    if (large_is_untidy(attempt->larges[i]) && page_kind_is_paged(kind))
        sweeps_add(&co->core->sweeps, request_key(attempt->legs[i]), kind);
    return err;
}

static void note_needs(struct large_attempt *attempt) {
    for (size_t i = 0; attempt->unasked && i < attempt->named; i++)
        attempt->needs_homes |=
            large_at(attempt, i) == NULL || large_needs_all_homes(large_at(attempt, i));
}

enum rd_err op_large_close(struct coordinator *co, struct large_attempt *attempt, enum rd_err err) {
    const enum rd_err own = judge_rankings(co, attempt);
    if (own != RD_OK)
        return own;
    for (size_t i = 0; i < attempt->named; i++)
        learn(co, attempt, i);
    enum rd_err noted = note_wanted(attempt);
    note_needs(attempt);
    if (attempt->again)
        return noted;
    for (size_t i = 0; i < attempt->named && err == RD_OK; i++)
        err = large_at(attempt, i) != NULL ? apply(co, attempt, i) : RD_OK;
    note_needs(attempt);
    for (size_t i = attempt->named; i < attempt->count; i++)
        attempt->places[i].changed = elements_change_count(attempt->places[i].elements) > 0;
    return err != RD_OK ? err : note_wanted(attempt);
}

bool op_large_count_bulk(struct coordinator *co, const struct large_attempt *attempt) {
    uint64_t count = 0;
    for (size_t i = 0; i < attempt->named; i++)
        count += large_at(attempt, i) != NULL ? large_bulk(large_at(attempt, i)) : 0;
    coordinator_carries(co, MEMBER_SELF, count * BULK_ELEMENT_BYTES);
    return count > 0;
}

uint64_t op_large_busy_us(const struct large_attempt *attempt) {
    uint64_t busy_us = attempt->places->busy_us;
    for (size_t i = 0; i < attempt->named; i++)
        if (large_at(attempt, i) != NULL)
            busy_us = most(busy_us, large_busy_us(large_at(attempt, i)));
    return busy_us;
}

bool op_large_is_overladen(const struct coordinator *co, const struct large_attempt *attempt,
                           bool is_shared) {
    const uint64_t waves = is_shared ? 1 : PAGE_WAVES_MOST;
    return attempt->key_count > 0 && attempt->sweeps == 0 &&
           attempt->page_bytes >= waves * co->core->conf.max_object_bytes;
}

const char *op_large_explain(enum rd_err *err) {
    switch (*err) {
    case RD_ETOOLARGE:
        return "that is too much of a large collection for one command: name fewer elements or "
               "keys, or a shorter range, or scan it";
    case RD_ETOOBIG:
        *err = RD_ETOOLARGE;
        return "the order of this sorted set does not fit into max-order-memory: raise that, or "
               "remove members by name";
    case RD_EAGAIN:
        *err = RD_ENOQUORUM;
        return "this large collection cannot be moved or rewritten now: too many of its home "
               "replicas are offline, slow or being rebuilt";
    case RD_EEXIST:
        return "a field or member begins with bytes that the server reserves";
    default:
        return NULL;
    }
}

void op_large_free(struct large_attempt *attempt) {
    for (size_t i = 0; attempt->larges != NULL && i < attempt->named; i++)
        large_free(attempt->larges[i]);
    free(attempt->larges);
    buf_free(&attempt->keys);
    *attempt = (struct large_attempt){0};
}

void op_large_swept(struct coordinator *co, const struct request *request, bool well) {
    co->sweeping = false;
    if (!well)
        sweeps_add(&co->core->sweeps, request_key(request), (enum kind)request->rmw->sweeps);
}
