/* Batches on collections with pages. See pages.h. */
#include "replication/owner/pages.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/owner/page_waves.h"
#include "replication/values/anchors.h"
#include "replication/values/bundle.h"
#include "replication/values/large.h"

/* A page that has this share of max-object-size is full. */
#define PAGES_PER_OBJECT 64

/* One in so many batches, by chance, surveys its pages in any case, so that no wrong summary stays
 * for ever. */
#define SURVEYED_SHARE 16

/* Several commands read so many pages together at most. */
#define MOST_SHARED_PAGES 1024

/* Four levels of a tree are 4,369 pages, and RENAME has two trees. */
#define MOST_PAGES 9000

/* An element of a bulk command takes as long to compute as so many bytes of cargo (cargo.h). */
#define BULK_ELEMENT_BYTES 40

static struct core *core_of(const struct batch *batch) {
    return batch->owners->core;
}

static enum kind swept_kind(const struct batch *batch) {
    return (enum kind)batch_leader(batch)->sweep_kind;
}

static bool is_sweep(const struct batch *batch) {
    return batch_leader(batch)->task == TASK_SWEEP;
}

/* A fallback replica puts nothing into pages. Its hints are delivered one by one, and an element
 * that arrived before its anchor could be swept away. */
static uint32_t room_of(const struct batch *batch, const struct draft *draft) {
    const struct resp_slice name = working_key_name(draft->key);
    const bool is_internal = database_of(name) == DATABASE_SCRIPTS; /* they are read as a whole */
    if (draft->key->is_hint || is_internal || name.len > LARGE_KEY_MOST_BYTES)
        return 0;
    return core_of(batch)->conf.inline_elements;
}

/* A head that has so many bytes is full, however few its elements are. */
static uint64_t head_bytes(const struct batch *batch) {
    return core_of(batch)->conf.max_object_bytes / 2;
}

/* True if it is full in that way before the last of its changes. */
static bool is_heavy(const struct batch *batch, const struct draft *draft) {
    const struct elements *elements = &draft->elements;
    uint64_t bytes =
        draft->basis.bundle != NULL && !elements->replaced ? object_bytes(&draft->basis) : 0;
    for (uint32_t i = 0; i + 1 < elements_change_count(elements); i++) {
        const struct element *change = elements_change_at(elements, i);
        bytes += change->fresh ? large_element_bytes(change) : 0;
    }
    return bytes > head_bytes(batch);
}

static bool has_anchors(const struct batch *batch, const struct draft *draft) {
    return !object_is_plain(&draft->basis) &&
           anchors_are_shown(&draft->basis, core_of(batch)->now.wall_us / 1000);
}

static bool overflows(const struct batch *batch, const struct draft *draft) {
    if (draft->has_trees)
        return false;
    const uint32_t room = room_of(batch, draft);
    return large_is_needed(&draft->elements, room > 0 && is_heavy(batch, draft) ? 1 : room);
}

bool pages_are_needed(const struct batch *batch, const struct draft *draft) {
    const struct page_plan *plan = draft->key->plan;
    return !draft->is_page && ((plan != NULL && plan->overflows) || has_anchors(batch, draft));
}

static struct page_plan *plan_of(struct working_key *key) {
    if (key->plan == NULL)
        key->plan = calloc(1, sizeof(*key->plan));
    return key->plan;
}

/* ---- before the commands --------------------------------------------------------------------- */

static bool peek_page(void *replica, struct resp_slice key, struct object *out) {
    return replica_at_hand(replica, key, out);
}

/* True if `page` is one of `key`; then `*id` is filled. */
static bool is_page_of(const struct draft *page, struct resp_slice key, struct page_id *id) {
    struct resp_slice owner;
    return page->is_page && page_parse(working_key_name(page->key), &owner, id) &&
           resp_slice_equal(owner, key);
}

static bool is_laden(const struct batch *batch) {
    return batch->page_bytes >= PAGE_WAVES_MOST / 2 * core_of(batch)->conf.max_object_bytes;
}

static size_t next_wave(const struct batch *batch, const struct large_setup *setup) {
    struct page_sample sample = {0};
    struct page_id id;
    for (const struct draft *page = batch->drafts; page != NULL; page = page->next)
        if (is_page_of(page, setup->key, &id))
            page_sample_add(&sample, id, &page->basis);
    return page_wave_size(&core_of(batch)->conf, &sample, setup->head, setup->kind);
}

static void add_pages(const struct batch *batch, const struct draft *head) {
    struct page_id id;
    for (struct draft *page = batch->drafts; page != NULL; page = page->next) {
        if (!is_page_of(page, working_key_name(head->key), &id))
            continue;
        large_add_page(head->large, id, &page->basis, &page->elements);
        page->change.keeps_parts = true; /* each has the stamp of its anchor */
        page->change.anchors = large_doubted_anchors(head->large);
    }
}

/* What all drafts together say. */
struct survey {
    uint32_t missing, heads;
    uint64_t stamp;
};

static struct survey survey_of(const struct batch *batch) {
    struct survey survey = {0};
    for (const struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        survey.missing |= draft->standing.missing;
        survey.heads += !draft->is_page;
        survey.stamp = most(survey.stamp, object_newest_stamp(&draft->basis));
    }
    return survey;
}

static bool may_be_hinted(const struct batch *batch) {
    const enum hints_found found = batch_leader(batch)->running.hints;
    return found == HINTS_UNASKED
               ? hint_search_is_needed(batch->owners->co, batch->partition->number)
               : found != HINTS_NONE;
}

static struct large_setup setup_of(const struct batch *batch, struct draft *draft,
                                   const struct survey *survey) {
    const struct coordinator *co = batch->owners->co;
    struct core *core = co->core;
    const bool is_torn = batch_leader(batch)->running.rereads > READINESS_MOST_REREADS;
    const bool is_unsure = is_torn || sweeps_await_parts(&core->sweeps, core->now.mono_us);
    /* No single clock decides that something goes for good. */
    const uint64_t wall_ms = is_sweep(batch) ? core->husks_ms : core->now.wall_us / 1000;
    return (struct large_setup){.key = working_key_name(draft->key),
                                .head = &draft->basis,
                                .elements = &draft->elements,
                                .kind = is_sweep(batch) ? swept_kind(batch) : draft->elements.kind,
                                .wall_ms = wall_ms,
                                .room = room_of(batch, draft),
                                .head_bytes = head_bytes(batch),
                                .page_bytes = core->conf.max_object_bytes / PAGES_PER_OBJECT,
                                .writer = core->actors.incarnation,
                                .since = survey->stamp + 1,
                                .missing = is_unsure ? UINT32_MAX : survey->missing,
                                .may_trust = survey->heads == 1 && !is_torn && !is_sweep(batch) &&
                                             !draft->key->plan->surveys,
                                .agreed = draft->change.agreed,
                                .alone = draft->change.alone,
                                .sweeps = is_sweep(batch),
                                .hinted = may_be_hinted(batch),
                                .keeps_dead = certificate_awaits_any(&co->birth->certificate),
                                .laden = is_laden(batch),
                                .peek = peek_page,
                                .peek_arg = co->replica,
                                .counts = &core->page_counts,
                                .rankings = &core->rankings,
                                .ranking_bytes = core->conf.ranking_bytes};
}

/* Makes the large collection of a draft, with all its pages that are among the drafts. */
static enum rd_err open_one(struct batch *batch, struct draft *draft, const struct survey *survey) {
    struct page_plan *plan = plan_of(draft->key);
    if (plan == NULL)
        return RD_ENOMEM;
    if (plan->unique == 0) { /* the first attempt */
        plan->unique = draft->elements.unique;
        plan->surveys = plan->unique <= UINT64_MAX / SURVEYED_SHARE;
    }
    struct large_setup setup = setup_of(batch, draft, survey);
    setup.wave = plan->wave = next_wave(batch, &setup);
    enum rd_err err = large_new(&setup, &draft->large);
    if (err != RD_OK)
        return err;
    add_pages(batch, draft);
    err = large_open(draft->large, plan->all, plan->unique);
    if (err != RD_OK)
        return err;
    draft->place.elements = large_view(draft->large);
    if (!is_sweep(batch))
        return RD_OK;
    large_sweep(draft->large);
    if (setup.kind == KIND_ZSET && draft->elements.kind == KIND_ZSET && has_anchors(batch, draft))
        large_sweep_doubles(draft->large);
    return RD_OK;
}

static bool is_too_much(const struct batch *batch, size_t more) {
    const bool is_shared = batch->computed_count > 1;
    const uint64_t waves = is_shared ? 1 : PAGE_WAVES_MOST;
    size_t pages = more;
    for (const struct draft *draft = batch->drafts; draft != NULL; draft = draft->next)
        pages += draft->is_page;
    return pages > (is_shared ? MOST_SHARED_PAGES : MOST_PAGES) ||
           (!is_sweep(batch) && batch->page_bytes >= waves * core_of(batch)->conf.max_object_bytes);
}

/* Adds the pages that are wanted to the keys of the batch. */
static enum rd_err add_wanted(struct batch *batch) {
    struct command *leader = batch_leader(batch);
    struct buf names = {0};
    struct resp_slice name;
    size_t added = 0;
    enum rd_err err = RD_OK;
    for (const struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        size_t count = 0;
        const struct resp_slice *wanted =
            draft->large != NULL ? large_wanted(draft->large, &count) : NULL;
        if (count > 0 && err == RD_OK)
            err = page_wave_choose(wanted, count, draft->key->plan->wave, &names, &added);
    }
    if (err == RD_OK && added > 0 && is_too_much(batch, added))
        err = RD_ETOOLARGE;
    for (size_t at = 0; err == RD_OK && client_reply_next_key(&names, &at, &name);)
        if (!command_add_key(&batch->owners->commands, leader, name, batch->drafts->key->is_hint))
            err = RD_ENOMEM;
    buf_free(&names);
    if (added > 0) {
        batch->must_repeat = true;
        readiness_note_pages(batch->owners, leader);
    }
    return err;
}

enum rd_err pages_open(struct batch *batch) {
    struct core *core = core_of(batch);
    const struct survey survey = survey_of(batch);
    enum rd_err err = RD_OK;
    rankings_trim(&core->rankings, core->conf.ranking_bytes); /* none is in use now */
    for (struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        batch->page_bytes += draft->is_page ? object_bytes(&draft->basis) : 0;
        draft->after_stamp = survey.stamp; /* an element has the stamp of its anchor */
    }
    for (struct draft *draft = batch->drafts; draft != NULL && err == RD_OK; draft = draft->next)
        if (!draft->is_page && (is_sweep(batch) || pages_are_needed(batch, draft)))
            err = open_one(batch, draft, &survey);
    return err != RD_OK ? err : add_wanted(batch);
}

/* ---- after them ------------------------------------------------------------------------------ */

/* Looks whether the next attempt is to treat a key in another way. Error: RD_ENOMEM. */
static enum rd_err learn(struct batch *batch, struct draft *draft) {
    if (draft->large != NULL) {
        if (large_wants_all(draft->large))
            batch->must_repeat = draft->key->plan->all = true;
        if (large_wants_survey(draft->large))
            batch->must_repeat = draft->key->plan->surveys = true;
    } else if (!draft->is_page && draft->place.changed && draft->place.value == NULL &&
               batch->spoiled == batch->count && overflows(batch, draft)) {
        if (plan_of(draft->key) == NULL)
            return RD_ENOMEM;
        batch->must_repeat = draft->key->plan->overflows = true;
    }
    return RD_OK;
}

/* RD_ELOADING: a ranking lacks more than one command should read. RD_ETOOBIG: those that are needed
 * do not fit. Wrong summaries make a ranking look behind for ever, and no write corrects them
 * meanwhile: a sweep does. */
static enum rd_err judge_rankings(const struct batch *batch) {
    struct core *core = core_of(batch);
    enum rd_err err = RD_OK;
    uint64_t bytes = 0;
    for (const struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        if (draft->large == NULL)
            continue;
        if (large_error(draft->large) != RD_OK)
            return large_error(draft->large);
        const struct large_loading loading = large_loading(draft->large);
        struct page_plan *plan = draft->key->plan;
        plan->loaded += loading.members;
        bytes += loading.bytes;
        const bool stops =
            loading.goes_on && plan->loaded >= (is_laden(batch) ? 1 : LARGE_LOADED_AT_ONCE);
        /* Without anchors the sweep would free the ranking. */
        if ((stops || (!is_sweep(batch) && large_may_have_doubles(draft->large))) &&
            has_anchors(batch, draft))
            sweeps_add(&core->sweeps, working_key_name(draft->key), KIND_ZSET);
        err = stops ? RD_ELOADING : err;
    }
    return bytes > core->conf.ranking_bytes ? RD_ETOOBIG : err;
}

/* True if a write may be in the object of its key here, and not in its pages. */
static bool may_lack_pages(const struct batch *batch, uint32_t missing) {
    return (uint32_t)__builtin_popcount(missing) >= core_of(batch)->conf.w;
}

/* True if the elements of a key may be on their way elsewhere, and those that were read may be only
 * a part. Deleting the key, now or next, would take the others too. */
static bool moves_a_part(const struct batch *batch, const struct draft *draft, uint32_t missing) {
    const struct elements *view = large_view(draft->large);
    if (!(view->copied || view->consumed) || !has_anchors(batch, draft))
        return false;
    return may_lack_pages(batch, missing) || (missing != 0 && large_is_in_doubt(draft->large));
}

static enum rd_err apply(struct batch *batch, struct draft *draft, uint32_t missing) {
    struct rmw_place *place = &draft->place;
    const enum kind kind = is_sweep(batch) ? swept_kind(batch) : draft->elements.kind;
    if (moves_a_part(batch, draft, missing))
        return RD_EAGAIN;
    const enum rd_err err = large_apply(draft->large, place->changed);
    if (large_wants_survey(draft->large)) {
        batch->must_repeat = draft->key->plan->surveys = true;
        return err;
    }
    if (large_rewrites_a_sum(draft->large) && may_lack_pages(batch, missing))
        return RD_EAGAIN;
    place->elements = &draft->elements;
    if (!place->changed && elements_change_count(&draft->elements) > 0) { /* it was only tidied */
        blob_unref(place->value);
        *place = (struct rmw_place){
            .elements = &draft->elements, .expires_ms = draft->change.was_ms, .changed = true};
    }
    batch->fears_hints |= large_fears_hints(draft->large);
    if (large_is_untidy(draft->large) && page_kind_is_paged(kind))
        sweeps_add(&core_of(batch)->sweeps, working_key_name(draft->key), kind);
    return err;
}

/* Lets deadlines allow for a command on very many elements. */
static void count_work(struct batch *batch) {
    for (const struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        if (draft->large == NULL)
            continue;
        coordinator_carries(batch->owners->co, MEMBER_SELF,
                            large_bulk(draft->large) * BULK_ELEMENT_BYTES);
        batch->busy_us = most(batch->busy_us, large_busy_us(draft->large));
    }
}

static enum rd_err apply_all(struct batch *batch) {
    const uint32_t missing = survey_of(batch).missing;
    enum rd_err err = RD_OK;
    for (struct draft *draft = batch->drafts; draft != NULL; draft = draft->next)
        if (draft->large != NULL && err == RD_OK && !batch->must_repeat)
            err = apply(batch, draft, missing);
    for (struct draft *draft = batch->drafts; draft != NULL; draft = draft->next)
        if (draft->is_page)
            draft->place.changed = elements_change_count(&draft->elements) > 0;
    return err != RD_OK ? err : add_wanted(batch);
}

enum rd_err pages_close(struct batch *batch) {
    enum rd_err err = batch->has_pages ? judge_rankings(batch) : RD_OK;
    for (struct draft *draft = batch->drafts; draft != NULL && err == RD_OK; draft = draft->next)
        err = learn(batch, draft);
    if (err != RD_OK || !batch->has_pages)
        return err;
    err = add_wanted(batch);
    if (err == RD_OK && !batch->must_repeat && batch->spoiled == batch->count)
        err = apply_all(batch);
    count_work(batch);
    return err;
}

const char *pages_explain(enum rd_err *err) {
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

void pages_free(struct batch *batch) {
    for (struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        large_free(draft->large);
        draft->large = NULL;
    }
}
