/* Counts, lists and a sample, one after the other. See database_count.h. */
#include "server/commands/common/database_count.h"

#include <stdlib.h>

#include "replication/core/scan_scope.h"
#include "server/clients/calls/call.h"
#include "server/commands/common/master_view.h"
#include "server/driver.h"
#include "server/server.h"

#define PAGE_KEYS 4096

/* The owner is asked again after so many pages: it may catch up long before the list ends. */
#define PAGES_PER_QUESTION 16

/* While flushed rows are in its way, a sample ends after so many pages. */
#define UNSWEPT_SAMPLE_PAGES 4

enum part { PART_WHOLE, PART_LIST, PART_SCATTERED, PART_SHARED, PART_SAMPLE };

struct count {
    uint32_t database;
    uint64_t whole;     /* keys */
    uint64_t cursor;    /* where the list of these goes on, */
    struct blob *after; /* and behind which key; a reference, or NULL */
    uint32_t pages;     /* of that list, so far */
    uint64_t shared;    /* keys that are spread or of database 0 */
    uint32_t sampled;   /* pages */
    uint64_t seen, own; /* of these, in the sample; and those of `database` among them */
    reply_fn *counted;
    void *outer; /* the state that the call had before */
    void (*free_outer)(void *state);
};

static void free_count(void *state) {
    struct count *count = state;
    if (count->outer != NULL && count->free_outer != NULL) {
        count->free_outer(count->outer);
    }
    blob_unref(count->after);
    free(count);
}

static bool has_spread_keys(const struct call *call, uint32_t database) {
    return spread_summarize(call->clients->spread.record,
                            database == 0 ? SPREAD_ANY_DATABASE : database)
        .has_spread_keys;
}

static enum call_progress hand_back(struct call *call, struct client_reply *reply) {
    struct count *count = call->state;
    reply_fn *counted = count->counted;
    call->state = count->outer;
    call->free_state = count->free_outer;
    blob_unref(count->after);
    free(count);
    return counted(call, 0, reply);
}

static enum call_progress ask(struct call *call, enum part part, struct client_request *request) {
    const enum rd_err err = call_submit(call, part, request);
    return err != RD_OK ? hand_back(call, &(struct client_reply){.err = err}) : CALL_WAITS;
}

/* `last`: the page before; NULL: there is none. */
static enum call_progress ask_sample(struct call *call, const struct client_reply *last) {
    const struct count *count = call->state;
    struct client_request request = {.op = CLIENT_SCAN,
                                     .spread_of = SCAN_SCOPE_SPREAD_OR_NOT,
                                     .cursor = last != NULL ? last->cursor : 0,
                                     .last_slot = SLOT_COUNT - 1,
                                     .count = (uint32_t)(DATABASE_COUNT_SAMPLE_KEYS - count->seen),
                                     .exact = true};
    if (last != NULL && last->after_key != NULL) {
        request.key = last->after_key->bytes;
        request.key_len = last->after_key->len;
    }
    return ask(call, PART_SAMPLE, &request);
}

static enum call_progress take_sample(struct call *call, struct client_reply *reply) {
    struct count *count = call->state;
    struct resp_slice key;
    for (size_t at = 0; client_reply_next_key(&reply->keys, &at, &key); count->seen++) {
        count->own += database_spread_of(key) == count->database;
    }
    const struct unswept *unswept = node_live(driver_node(call_server(call)->driver))->unswept;
    if (reply->cursor != 0 && count->seen < DATABASE_COUNT_SAMPLE_KEYS &&
        (++count->sampled < UNSWEPT_SAMPLE_PAGES ||
         !unswept_has(unswept, TRUNCATION_SCATTERED + count->database))) {
        return ask_sample(call, reply);
    }
    const uint64_t share =
        count->seen > 0 ? count->shared * count->own / count->seen : count->shared;
    reply->number = count->whole + (reply->cursor == 0 ? count->own : share);
    return hand_back(call, reply);
}

static enum call_progress ask_whole(struct call *call) {
    const struct count *count = call->state;
    return ask(call, PART_WHOLE,
               &(struct client_request){.op = CLIENT_COUNT, .database = count->database});
}

static enum call_progress ask_list(struct call *call) {
    const struct count *count = call->state;
    struct client_request request = {.op = CLIENT_SCAN,
                                     .database = count->database,
                                     .cursor = count->cursor,
                                     .last_slot = SLOT_COUNT - 1,
                                     .count = PAGE_KEYS,
                                     .exact = true};
    if (count->after != NULL) {
        request.key = count->after->bytes;
        request.key_len = count->after->len;
    }
    return ask(call, PART_LIST, &request);
}

static enum call_progress ask_scattered(struct call *call) {
    const struct count *count = call->state;
    return ask(call, PART_SCATTERED,
               &(struct client_request){.op = CLIENT_COUNT,
                                        .database = CLIENT_COUNT_SCATTERED + count->database});
}

static enum call_progress take_scattered(struct call *call, struct client_reply *reply) {
    const struct count *count = call->state;
    if (reply->is_unconfirmed) {
        return ask(call, PART_SHARED, &(struct client_request){.op = CLIENT_COUNT});
    }
    reply->number += count->whole;
    return hand_back(call, reply);
}

/* `reply` has the number of the keys that are not spread. */
static enum call_progress take_whole(struct call *call, struct client_reply *reply) {
    struct count *count = call->state;
    count->whole = reply->number;
    return has_spread_keys(call, count->database) ? ask_scattered(call) : hand_back(call, reply);
}

static enum call_progress take_list(struct call *call, struct client_reply *reply) {
    struct count *count = call->state;
    struct resp_slice key;
    for (size_t at = 0; client_reply_next_key(&reply->keys, &at, &key);) {
        count->whole++;
    }
    if (reply->cursor == 0) {
        reply->number = count->whole;
        return take_whole(call, reply);
    }
    count->cursor = reply->cursor;
    blob_unref(count->after);
    count->after = blob_ref(reply->after_key);
    return ++count->pages % PAGES_PER_QUESTION == 0 ? ask_whole(call) : ask_list(call);
}

static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    struct count *count = call->state;
    if (reply->err != RD_OK) {
        return hand_back(call, reply);
    }
    if (part == PART_WHOLE) {
        if (reply->is_unconfirmed && call->client == NULL) {
            return hand_back(call, &(struct client_reply){.err = RD_ECLOSED});
        }
        return reply->is_unconfirmed ? ask_list(call) : take_whole(call, reply);
    }
    if (part == PART_LIST) {
        return take_list(call, reply);
    }
    if (part == PART_SCATTERED) {
        return take_scattered(call, reply);
    }
    if (part == PART_SHARED) {
        count->shared = reply->number;
        return ask_sample(call, NULL);
    }
    return take_sample(call, reply);
}

enum call_progress database_count(struct call *call, uint32_t database, reply_fn *counted) {
    const struct topology *masters = database == 0 ? master_view(call) : NULL;
    if (masters != NULL) {
        return counted(
            call, 0,
            &(struct client_reply){.number = master_view_count(call, masters, 0, SLOT_COUNT - 1)});
    }
    struct count *count = malloc(sizeof *count);
    if (count == NULL) {
        return counted(call, 0, &(struct client_reply){.err = RD_ENOMEM});
    }
    *count = (struct count){.database = database,
                            .counted = counted,
                            .outer = call->state,
                            .free_outer = call->free_state};
    call->state = count;
    call->free_state = free_count;
    call->on_reply = on_reply;
    return database == 0 && has_spread_keys(call, 0) ? ask_scattered(call) : ask_whole(call);
}
