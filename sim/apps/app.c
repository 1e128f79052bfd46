/* sim/app: see app.h. */
#include "sim/apps/app.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/ring/database.h"
#include "sim/checks/judge.h"
#include "sim/world/moving.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

struct app_call *step_call(struct step *step, int verb) {
    assert(step->count < APP_MOST_PIPELINED);
    struct app_call *call = mem_zero(sizeof *call);
    *call = (struct app_call){.app = step->app, .verb = verb, .id = ++*step->ids};
    step->calls[step->count++] = call;
    return call;
}

struct blob *app_format(const struct app *app, const char *format, va_list args) {
    struct blob *untagged = mem_format(format, args);
    struct buf text = {0};
    for (size_t i = 0; i < untagged->len; i++) {
        if (untagged->bytes[i] == '@') {
            mem_append(&text, app->tag, strlen(app->tag));
        } else {
            mem_append(&text, &untagged->bytes[i], 1);
        }
    }
    struct blob *tagged = mem_blob(buf_data(&text), buf_len(&text));
    buf_free(&text);
    blob_unref(untagged);
    return tagged;
}

void step_say(struct step *step, const char *format, ...) {
    va_list args;
    va_start(args, format);
    step->calls[step->count - 1]->command = app_format(step->app, format, args);
    va_end(args);
}

const char *step_value_prefix(struct step *step) {
    return prng_chance(step->prng, 1, 8) ? "" : "v";
}

uint64_t app_value_id(struct resp_slice value) {
    if (value.len > 0 && value.data[0] == 'v') {
        value = (struct resp_slice){value.data + 1, value.len - 1};
    }
    return (uint64_t)reply_number(value);
}

struct blob *app_key(const struct app *app, const char *key) {
    struct buf name = {0};
    if (app->database != 0) {
        uint8_t head[DATABASE_HEAD_BYTES];
        database_head(app->database, head);
        mem_append(&name, head, sizeof head);
    }
    mem_printf(&name, "%s%s", app->tag, key);
    struct blob *stored = mem_blob(buf_data(&name), buf_len(&name));
    buf_free(&name);
    return stored;
}

bool call_may_have_written(const struct app_call *call) {
    const struct op *op = call->op;
    return op != NULL && judge_maybe_happened(op) && !op->only_reads &&
           (call->is_plain_write || op->computation_count > 0);
}

static void give_outcome(const struct app_call *call, const struct blob *reply,
                         struct resp_words *words, outcome_fn *take, void *arg) {
    words->count = 0;
    if (reply != NULL) {
        reply_words(reply, words);
    }
    if (reply == NULL || reply->len == 0 || reply->bytes[0] != '-') {
        take(arg, call, words);
    }
}

void app_outcomes(const struct app *app, outcome_fn *take, void *arg) {
    struct resp_words words = {0};
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *call = app->calls[i];
        if (call->is_plain_write && call_may_have_written(call)) {
            give_outcome(call, NULL, &words, take, arg);
        } else if (call_has_reply(call)) {
            give_outcome(call, call->op->result, &words, take, arg);
        } else if (call_may_have_written(call)) {
            for (size_t k = 0; k < call->op->computation_count; k++) {
                give_outcome(call, call->op->computations[k].reply, &words, take, arg);
            }
        }
    }
    resp_words_free(&words);
}

void app_free(struct app *app) {
    for (size_t i = 0; i < app->count; i++) {
        moving_free(app->calls[i]->moving);
        blob_unref(app->calls[i]->command);
        free(app->calls[i]);
    }
    counter_joins_free(&app->joins);
    free(app->calls);
    free(app);
}
