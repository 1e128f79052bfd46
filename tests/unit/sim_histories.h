/* Made-up histories for the tests of sim/judge and its checkers.
 *
 * Times are small numbers. Every request is asked at `from` and answered at `to`; all are about
 * one key unless a test says otherwise. */
#ifndef RD_TESTS_UNIT_SIM_HISTORIES_H
#define RD_TESTS_UNIT_SIM_HISTORIES_H

#include "sim/checks/judge.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/workload/workload.h"
#include "sim/world/outages.h"
#include "sim/world/parts/mem.h"
#include "tests/lib/run.h"

static struct history history;
static struct plan plan;
static struct losses losses;
static struct drops drops;
static struct facts facts; /* of the last verdict */

static inline void setup(void) {
    plan = (struct plan){.keys = 2, .skew_us = 1};
    plan.world.node.n = 3;
    plan.world.node.r = 2;
    plan.world.node.w = 2;
    plan.world.node.max_siblings = 100;
}

static inline void teardown(void) {
    history_free(&history);
    losses_free(&losses);
    drops_free(&drops);
}

/* ---- words ----------------------------------------------------------------------------------- */

/* Adds a request, answered with `err` unless `to` is 0. */
static inline struct op *add(struct op request, uint64_t from, uint64_t to, enum rd_err err) {
    struct client_reply reply = {.err = err};
    bool own_key = request.key == NULL;
    if (own_key) {
        request.key = workload_key(0);
    }
    struct op *op = history_add(&history, &request, from);
    if (own_key) {
        blob_unref(request.key);
    }
    if (to > 0) {
        history_answer(&history, op, &reply, to);
    }
    return op;
}

static inline struct op *add_value(struct op request, uint64_t from, uint64_t to, enum rd_err err) {
    char text[32];
    request.kind = CLIENT_WRITE;
    request.value_id = history.count + 1;
    int len = snprintf(text, sizeof text, "w%llu.x", (unsigned long long)request.value_id);
    request.value = mem_blob(text, (size_t)len);
    struct op *op = add(request, from, to, err);
    blob_unref(request.value);
    return op;
}

static inline struct op *set(uint64_t from, uint64_t to) {
    return add_value((struct op){0}, from, to, RD_OK);
}

static inline struct op *del(uint64_t from, uint64_t to) {
    return add((struct op){.kind = CLIENT_WRITE}, from, to, RD_OK);
}

/* A write with the context of `seen`; NULL: with none, so beside what is there. */
static inline struct op *put(uint64_t from, uint64_t to, const struct op *seen) {
    return add_value((struct op){.with_context = true, .seen = seen}, from, to, RD_OK);
}

static inline struct op *remove_seen(uint64_t from, uint64_t to, const struct op *seen) {
    return add((struct op){.kind = CLIENT_WRITE, .with_context = true, .seen = seen}, from, to,
               RD_OK);
}

static inline void show(struct op *read, const struct op *write) {
    struct context nothing = {0};
    struct dot dot = {{write->tag, 1}, 1};
    mem_must(object_write(&read->object, &nothing, &dot, write->tag, write->value, 0));
}

/* A read that shows up to two writes (NULL: none). */
static inline struct op *get(uint64_t from, uint64_t to, const struct op *a, const struct op *b) {
    struct op *read = add((struct op){.kind = CLIENT_READ}, from, to, RD_OK);
    if (a != NULL) {
        show(read, a);
    }
    if (b != NULL) {
        show(read, b);
    }
    return read;
}

enum checker { ACKNOWLEDGED, QUORUM, SIBLINGS, ACCEPTED };

/* What the checker says of the history; `last`: the read of all replicas at the end.
 * Static storage. */
static inline const char *verdict(enum checker checker, struct op *last) {
    static char text[400];
    struct judge judge;
    judge_init(&judge, &(struct judge_input){&plan, 3, &history, &losses, &drops, 0});
    if (checker == ACKNOWLEDGED) {
        check_acknowledged(&judge, &judge.keys[0], last);
    } else if (checker == QUORUM) {
        check_quorum(&judge, &judge.keys[0]);
    } else if (checker == ACCEPTED) {
        check_accepted(&judge, &history);
    } else {
        check_siblings(&judge, &judge.keys[0], last);
    }
    snprintf(text, sizeof text, "%.*s", (int)buf_len(&judge.violation),
             buf_len(&judge.violation) > 0 ? (const char *)buf_data(&judge.violation) : "");
    facts = judge.facts;
    judge_free(&judge);
    return text;
}

/* The last read shows `a` and `b`; the history is then forgotten. */
static inline const char *in_the_end(enum checker checker, const struct op *a, const struct op *b) {
    struct op *last = get(1000000, 1000001, a, b);
    last->r = 3;
    const char *text = verdict(checker, last);
    teardown();
    return text;
}

static inline const char *by_then(enum checker checker) {
    const char *text = verdict(checker, NULL);
    teardown();
    return text;
}

#define FINE(text) ck_assert_str_eq(text, "")
#define SAYS(text, word) ck_assert_msg(strncmp(text, word ": ", strlen(word) + 2) == 0, "%s", text)

static inline TCase *group(Suite *suite, const char *name) {
    TCase *tcase = tcase_create(name);
    tcase_add_checked_fixture(tcase, setup, teardown);
    suite_add_tcase(suite, tcase);
    return tcase;
}

#endif
