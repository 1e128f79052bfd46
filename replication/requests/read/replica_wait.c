/* One WAIT or WAITAOF; see replica_wait.h.
 *
 * Invariants: (1) each listed key before `listed_at` has enough copies, or a question; (2) the walk
 * moves behind a page only when each key that differs in it has had enough copies; (3) `load` is
 * the sum of the weights of all questions. */
#include "replication/requests/read/replica_wait.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "replication/requests/read/digest_tries.h"

#define WINDOW 512               /* the weight of all questions at a time */
#define WEIGHT_BYTES (32U << 10) /* a value weighs 1 more for each so many: replicas may send it */
#define FOUND_WEIGHT 4           /* of a key whose size is not known */
#define FEW_KEYS 16              /* so many are asked about even if they need not be */

enum subject {
    ABOUT_LAST,   /* the key that was written last */
    ABOUT_LISTED, /* another key of the list */
    ABOUT_PAGE,   /* the next page of the walk */
    ABOUT_FOUND   /* a key that differs in that page */
};

enum question_state { QUESTION_FREE, QUESTION_READY, QUESTION_ASKED, QUESTION_PAUSED };

struct key_question {
    enum question_state state;
    enum subject subject;
    struct resp_slice key;
    struct written_state *known; /* of its writes; NULL: nothing was written */
    struct object goal;          /* as in struct client_request; empty: there is none yet */
    uint32_t weight;
    bool by_digest;
    struct digest_tries tries;
};

struct replica_wait {
    struct written written;
    struct replica_wait_conf conf;
    uint32_t wanted; /* conf.copies, if there are so many home replicas */
    struct key_question *questions;
    uint32_t question_count, load, open, ready;
    size_t listed_at;
    bool has_few, is_stopped;

    bool has_last;       /* the last key has been answered, */
    uint32_t last_count; /* with so many copies at best, */
    uint32_t unsynced;   /* and so many near members had not synced */
    bool may_be_lost;    /* as in struct wait_report */

    bool has_page;             /* it is being asked for, or its keys are */
    struct client_reply *page; /* owned; NULL: it has not come */
    size_t found_at;
    uint32_t found_open; /* questions about its keys */
};

/* ---- what is known --------------------------------------------------------------------------- */

static uint32_t count_of(const struct replica_wait *wait, struct copy_counts counts) {
    return wait->conf.on_disk ? counts.synced : (uint32_t)most(counts.near, counts.held);
}

/* The question about the last key has all near members sync all that they have. */
static uint32_t count_known(const struct replica_wait *wait, const struct written_state *state) {
    const struct copy_counts counts = state->counts;
    if (wait->conf.on_disk && counts.synced == 0 && wait->has_last &&
        counts.near > wait->unsynced) {
        return counts.near - wait->unsynced;
    }
    return count_of(wait, counts);
}

static bool is_enough(const struct replica_wait *wait, const struct written_state *state) {
    return count_known(wait, state) >= wait->wanted;
}

static uint32_t count_earlier(const struct replica_wait *wait) {
    const struct written *written = &wait->written;
    const struct written_key *key = NULL;
    uint32_t count = written->has_rest ? count_known(wait, &written->rest) : UINT32_MAX;
    for (size_t at = 0; (key = written_next(written, &at)) != NULL;) {
        count = (uint32_t)least(count, count_known(wait, &key->state));
    }
    return count;
}

uint32_t replica_wait_count(const struct replica_wait *wait) {
    return wait->may_be_lost ? 0 : (uint32_t)least(wait->last_count, count_earlier(wait));
}

bool replica_wait_is_hopeless(const struct replica_wait *wait) {
    return wait->may_be_lost;
}

/* Without a question the count would be that of the acknowledgement, though most keys have more. */
static bool is_worth_asking(const struct replica_wait *wait, const struct written_state *state) {
    return !is_enough(wait, state) || state->counts.held == 0;
}

/* ---- questions ------------------------------------------------------------------------------- */

/* False: the window is full, or there is no memory. */
static bool add_question(struct replica_wait *wait, const struct key_question *question) {
    uint32_t i = 0;
    if (wait->load >= WINDOW) {
        return false;
    }
    while (i < wait->question_count && wait->questions[i].state != QUESTION_FREE) {
        i++;
    }
    if (i == wait->question_count) {
        struct key_question *grown = realloc(wait->questions, (i + 1) * sizeof *grown);
        if (grown == NULL) {
            return false;
        }
        wait->questions = grown;
        wait->question_count++;
    }
    wait->questions[i] = *question;
    wait->questions[i].state = QUESTION_READY;
    wait->questions[i].by_digest = true;
    wait->load += question->weight;
    wait->ready++;
    return true;
}

static void end_question(struct replica_wait *wait, struct key_question *question) {
    wait->load -= question->weight;
    wait->found_open -= question->subject == ABOUT_FOUND;
    object_free(&question->goal);
    *question = (struct key_question){0};
}

/* If no key was written the empty one is asked about: that still tells who is there, and syncs. */
static struct resp_slice last_key(const struct written *written) {
    const size_t len = buf_len(&written->last);
    return len > 0 ? (struct resp_slice){buf_data(&written->last) + 1, len - 1}
                   : resp_slice_text("");
}

static bool add_last(struct replica_wait *wait) {
    struct written *written = &wait->written;
    struct key_question question = {.subject = ABOUT_LAST, .key = last_key(written), .weight = 1};
    struct written_key *key = written_find(written, question.key);
    if (key != NULL) {
        question.known = &key->state;
    } else if (written->has_rest) {
        question.known = &written->rest;
    }
    return add_question(wait, &question);
}

static void add_listed(struct replica_wait *wait) {
    const struct written_key *last = written_find(&wait->written, last_key(&wait->written));
    struct written_key *key = NULL;
    for (size_t at = wait->listed_at; (key = written_next(&wait->written, &at)) != NULL;) {
        const struct key_question question = {.subject = ABOUT_LISTED,
                                              .key = {key->bytes, key->len},
                                              .known = &key->state,
                                              .weight = 1 + key->value_bytes / WEIGHT_BYTES};
        const bool asks =
            wait->has_few ? is_worth_asking(wait, &key->state) : !is_enough(wait, &key->state);
        if (asks && key != last && !add_question(wait, &question)) {
            return;
        }
        wait->listed_at = at;
    }
}

/* ---- the walk over the rest ------------------------------------------------------------------ */

static void add_found(struct replica_wait *wait) {
    struct key_question question = {
        .subject = ABOUT_FOUND, .known = &wait->written.rest, .weight = FOUND_WEIGHT};
    for (size_t at = wait->found_at; client_reply_next_key(&wait->page->keys, &at, &question.key) &&
                                     add_question(wait, &question);) {
        wait->found_at = at;
        wait->found_open++;
    }
}

static void pass_page(struct replica_wait *wait) {
    struct written *written = &wait->written;
    struct written_walk *walk = &written->walk;
    blob_unref(walk->after_key);
    walk->after_key = blob_ref(wait->page->after_key);
    walk->slot = (uint16_t)(wait->page->cursor >> CLIENT_CURSOR_SLOT_SHIFT);
    if (wait->page->wait.is_at_end) {
        copy_counts_raise(&written->rest.counts, walk->counts);
        written_stop_walk(written);
    }
    client_reply_free(wait->page);
    wait->page = NULL;
    wait->has_page = false;
}

static void walk_on(struct replica_wait *wait) {
    struct written *written = &wait->written;
    if (wait->page != NULL && !wait->is_stopped) {
        add_found(wait);
    }
    if (wait->page != NULL && wait->found_at == buf_len(&wait->page->keys) &&
        wait->found_open == 0) {
        pass_page(wait);
    }
    if (wait->has_page || wait->is_stopped || !written->has_rest ||
        is_enough(wait, &written->rest)) {
        return;
    }
    if (!written->walk.is_on || count_of(wait, written->walk.counts) < wait->wanted) {
        written_stop_walk(written);
        written->walk = (struct written_walk){.is_on = true,
                                              .database = written->rest_database,
                                              .counts = {UINT8_MAX, UINT8_MAX, UINT8_MAX}};
    }
    const struct key_question page = {.subject = ABOUT_PAGE, .known = &written->rest, .weight = 1};
    wait->has_page = add_question(wait, &page);
}

/* ---- requests -------------------------------------------------------------------------------- */

static uint64_t age_us(uint64_t since_us, uint64_t now_us) {
    return since_us != 0 && since_us < now_us ? now_us - since_us : 0;
}

static struct client_request describe(const struct replica_wait *wait,
                                      const struct key_question *question, uint64_t now_us) {
    const struct written *written = &wait->written;
    const struct written_state *known = question->known;
    const bool is_last = question->subject == ABOUT_LAST;
    struct client_request request = {
        .op = CLIENT_SYNC,
        .key = question->key.data,
        .key_len = question->key.len,
        .w = written->least_w,
        .by_digest = question->by_digest,
        .goal = &question->goal,
        .copies = wait->conf.copies,
        .waits_us = age_us(is_last ? written->last_us : known->wrote_us, now_us),
        .wait = {.unsynced_us = age_us(written->unsynced_us, now_us),
                 .unsynced_homes = written->unsynced_homes,
                 .known_homes = known != NULL ? known->counts.near : 0,
                 .skips_sync = !wait->conf.on_disk,
                 .is_earlier = !is_last}};
    if (question->subject == ABOUT_PAGE) {
        const struct written_walk *walk = &written->walk;
        request.op = CLIENT_DIFFERENCES;
        request.all_databases = walk->database == WRITTEN_ALL_DATABASES;
        request.database = request.all_databases ? 0 : walk->database;
        request.cursor = (uint64_t)walk->slot << CLIENT_CURSOR_SLOT_SHIFT;
        request.key = walk->after_key != NULL ? walk->after_key->bytes : NULL;
        request.key_len = walk->after_key != NULL ? walk->after_key->len : 0;
    }
    return request;
}

/* The sync that comes with the last key may settle the others. */
static void add_questions(struct replica_wait *wait) {
    const bool knows_enough = !wait->conf.on_disk || wait->has_last;
    if (!wait->is_stopped && (knows_enough || wait->has_few) &&
        wait->listed_at < buf_len(&wait->written.keys)) {
        add_listed(wait);
    }
    if (knows_enough) {
        walk_on(wait);
    }
}

bool replica_wait_next(struct replica_wait *wait, uint64_t now_us, struct client_request *request,
                       uint32_t *part) {
    if (wait->ready == 0) {
        add_questions(wait);
    }
    for (uint32_t i = 0; i < wait->question_count && wait->ready > 0; i++) {
        struct key_question *question = &wait->questions[i];
        if (question->state != QUESTION_READY) {
            continue;
        }
        if (question->tries.failed == 0) {
            question->tries.first_us = now_us;
        }
        question->state = QUESTION_ASKED;
        wait->ready--;
        wait->open++;
        *request = describe(wait, question, now_us);
        *part = i;
        return true;
    }
    return false;
}

/* ---- replies --------------------------------------------------------------------------------- */

static void take_page(struct replica_wait *wait, struct client_reply *reply) {
    wait->page = malloc(sizeof *wait->page);
    wait->found_at = 0;
    wait->has_page = wait->page != NULL; /* otherwise it is asked for again */
    if (wait->page != NULL) {
        *wait->page = *reply;
        client_reply_init(reply);
    }
}

/* Returns whether the question is settled. */
static bool take_counts(struct replica_wait *wait, struct key_question *question,
                        struct client_reply *reply) {
    const uint8_t number = (uint8_t)least(reply->number, UINT8_MAX);
    const struct copy_counts counts = {(uint8_t)least(reply->wait.near, number), number,
                                       wait->conf.on_disk ? number : 0};
    if (question->known != NULL && question->known != &wait->written.rest) {
        copy_counts_raise(&question->known->counts, counts);
    }
    if (question->subject == ABOUT_LAST) {
        wait->last_count = (uint32_t)most(wait->last_count, number);
        wait->unsynced = reply->wait.unsynced;
        wait->may_be_lost |= reply->wait.may_be_lost;
        wait->is_stopped |= wait->may_be_lost;
        wait->has_last = true;
        return number >= wait->conf.copies;
    }
    if (question->subject == ABOUT_LISTED) {
        return count_of(wait, question->known->counts) >= wait->wanted;
    }
    if (number < wait->wanted) {
        return false;
    }
    copy_counts_lower(&wait->written.walk.counts, counts);
    if (question->subject == ABOUT_PAGE) {
        take_page(wait, reply);
    }
    return true;
}

void replica_wait_answer(struct replica_wait *wait, uint32_t part, struct client_reply *reply,
                         uint64_t now_us) {
    assert(part < wait->question_count && wait->questions[part].state == QUESTION_ASKED);
    struct key_question *question = &wait->questions[part];
    wait->open--;
    if (reply->err == RD_ETOOBIG && question->by_digest) {
        question->by_digest = digest_tries_again(&question->tries, now_us);
        question->state = QUESTION_READY;
        wait->ready++;
    } else if (reply->err == RD_OK && take_counts(wait, question, reply)) {
        end_question(wait, question);
    } else {
        question->state = QUESTION_PAUSED;
        if (reply->err == RD_OK && object_is_empty(&question->goal)) {
            object_free(&question->goal);
            question->goal = reply->object;
            reply->object = (struct object){0};
        }
    }
}

void replica_wait_again(struct replica_wait *wait) {
    for (uint32_t i = 0; i < wait->question_count; i++) {
        struct key_question *question = &wait->questions[i];
        if (question->state == QUESTION_PAUSED) {
            question->state = QUESTION_READY;
            question->by_digest = true;
            question->tries = (struct digest_tries){0};
            wait->ready++;
        }
    }
}

void replica_wait_stop(struct replica_wait *wait) {
    wait->is_stopped = true;
}

bool replica_wait_is_open(const struct replica_wait *wait) {
    return wait->open > 0;
}

/* ---- beginning and end ----------------------------------------------------------------------- */

static bool has_few_to_ask(const struct replica_wait *wait) {
    const struct written_key *key = NULL;
    uint32_t count = 0;
    for (size_t at = 0; count <= FEW_KEYS && (key = written_next(&wait->written, &at)) != NULL;) {
        count += is_worth_asking(wait, &key->state);
    }
    return count <= FEW_KEYS;
}

enum rd_err replica_wait_new(struct written *written, const struct replica_wait_conf *conf,
                             struct replica_wait **out) {
    struct replica_wait *wait = calloc(1, sizeof *wait);
    if (wait == NULL) {
        return RD_ENOMEM;
    }
    written_settle(written, conf->homes, conf->homes_hash);
    wait->written = *written;
    wait->conf = *conf;
    wait->wanted = (uint32_t)least(conf->copies, most(conf->homes.most, 1));
    wait->has_few = has_few_to_ask(wait);
    if (!add_last(wait)) {
        free(wait);
        return RD_ENOMEM;
    }
    *written = (struct written){0};
    *out = wait;
    return RD_OK;
}

/* Stores what follows from the sync of all near members. */
static void keep_synced(struct replica_wait *wait) {
    struct written *written = &wait->written;
    struct written_key *key = NULL;
    for (size_t at = 0; (key = written_next(written, &at)) != NULL;) {
        key->state.counts.synced = (uint8_t)count_known(wait, &key->state);
    }
    written->rest.counts.synced = (uint8_t)count_known(wait, &written->rest);
    if (count_earlier(wait) > 0 || wait->may_be_lost) {
        written->unsynced_us = 0;
        written->unsynced_homes = 0;
    }
}

void replica_wait_end(struct replica_wait **handle, struct written *written) {
    struct replica_wait *wait = *handle;
    if (wait == NULL) {
        return;
    }
    if (written != NULL) {
        const uint8_t wanted = (uint8_t)wait->wanted;
        if (wait->conf.on_disk) {
            keep_synced(wait);
        }
        written_trim(&wait->written, wait->conf.on_disk ? (struct copy_counts){.synced = wanted}
                                                        : (struct copy_counts){.held = wanted});
        *written = wait->written;
    } else {
        written_free(&wait->written);
    }
    for (uint32_t i = 0; i < wait->question_count; i++) {
        object_free(&wait->questions[i].goal);
    }
    free(wait->questions);
    client_reply_free(wait->page);
    free(wait);
    *handle = NULL;
}
