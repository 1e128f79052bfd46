/* See registers.h. */
#include "sim/servers/registers.h"

#include <stdio.h>
#include <stdlib.h>

#include "sim/checks/check_fresh.h"
#include "sim/servers/caller.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

/* Pair N is the keys a:N and s:N, of which the second may be spread. Writer W has the pairs whose
 * number leaves the remainder W. */
enum { WRITERS = 8, PAIRS = 3 * WRITERS };
enum { WHOLE = 1, SPREAD = 2, BOTH = WHOLE | SPREAD }; /* which keys of a pair */

/* The last writers are at `port`. One of them has its keys in the sharded database. */
enum { FIRST_AT_PORT = WRITERS - 2, SHARDED_WRITER = WRITERS - 1 };

struct pair {
    uint32_t last_value; /* that was sent */
    /* It is sharded, and its last write has failed. If that turns up, it is newer than what a
     * script has written since (new_object.c), though not than a SET. */
    bool needs_set;
    struct fresh_knowledge known[2];
};

struct writer {
    struct caller caller;
    unsigned number;
    struct pair *pairs; /* borrowed: those of all writers */
};

static int selected_database(const struct writer *writer) {
    return writer->number == FIRST_AT_PORT ? SITE_STANDALONE_DATABASE : 0;
}

/* Queues a command, and returns its op. */
[[gnu::format(printf, 2, 3)]] static struct op *add_command(struct writer *writer,
                                                            const char *format, ...) {
    struct site *site = writer->caller.site;
    va_list args;
    va_start(args, format);
    const struct op request = {.command = mem_format(format, args),
                               .node = (uint32_t)writer->caller.node - 1};
    va_end(args);
    caller_add(&writer->caller, "%.*s", (int)request.command->len,
               (const char *)request.command->bytes);
    struct op *op = history_add(&site->history, &request, site->kernel.now_us);
    blob_unref(request.command);
    return op;
}

/* False: the op has no reply that tells of its key. */
static bool await_reply(struct writer *writer, struct op *op) {
    struct site *site = writer->caller.site;
    op->result = caller_receive(&writer->caller);
    if (caller_outcome(&writer->caller, op->result) != CALLER_REPLIED) {
        return false;
    }
    if (reply_has_error(op->result)) {
        site_fail(site, "refused: '%.*s' gets '%.*s'", (int)op->command->len,
                  (const char *)op->command->bytes, (int)op->result->len - 2,
                  (const char *)op->result->bytes);
    }
    op->answered = true;
    op->answered_us = site->kernel.now_us;
    return true;
}

/* ---- writing --------------------------------------------------------------------------------- */

static bool write_pair(struct writer *writer, unsigned number, unsigned which) {
    struct kernel *kernel = &writer->caller.site->kernel;
    struct pair *pair = &writer->pairs[number];
    if (!caller_connect(&writer->caller, selected_database(writer))) {
        return false;
    }
    const uint32_t value = ++pair->last_value;
    const char prefix = which == SPREAD ? 's' : 'a';
    struct op *ops[2] = {0};
    if (which == BOTH && kernel_chance(kernel, 3)) {
        ops[0] = add_command(writer, "SET a:%u v%u", number, value);
        ops[1] = add_command(writer, "SET s:%u v%u", number, value);
    } else if (which == BOTH) {
        ops[0] = ops[1] =
            add_command(writer, "MSET a:%u v%u s:%u v%u", number, value, number, value);
    } else if (kernel_chance(kernel, 4) && !pair->needs_set) {
        ops[which == SPREAD] =
            add_command(writer, "EVAL \"return redis.call('set', KEYS[1], ARGV[1])\" 1 %c:%u v%u",
                        prefix, number, value);
    } else {
        ops[which == SPREAD] = add_command(writer, "SET %c:%u v%u", prefix, number, value);
    }
    const bool is_sent = caller_send(&writer->caller, 0);
    bool is_done = is_sent;
    /* Also behind an error: a write may still run if its client hangs up without any patience. */
    for (size_t i = 0; i < 2 && is_sent; i++) {
        if (ops[i] != NULL && ops[i]->result == NULL) {
            is_done &= await_reply(writer, ops[i]);
        }
        if (ops[i] != NULL && ops[i]->answered) {
            pair->known[i].written = (struct fresh_state){value, ops[i]};
        }
    }
    pair->needs_set = !is_done && writer->number == SHARDED_WRITER;
    return is_done;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* `word`: of the op's reply. */
static void judge(struct writer *writer, struct fresh_sighting sighting, size_t word,
                  struct fresh_knowledge *known) {
    struct site *site = writer->caller.site;
    struct resp_words words = {0};
    struct buf violation = {0};
    reply_words(sighting.read->result, &words);
    const struct resp_slice text = words.items[word];
    if (text.data != NULL) {
        sighting.value = (uint32_t)reply_number((struct resp_slice){text.data + 1, text.len - 1});
    }
    if (writer->number == SHARDED_WRITER) {
        sighting.of_going_back = EXCUSE_IN_FLIGHT;
        sighting.of_staleness = site_has_been_sloppy(site) ? EXCUSE_FALLBACKS : EXCUSE_NONE;
    }
    (void)check_fresh(&sighting, known, &site->facts, &violation);
    site_fail_if_violated(site, &violation);
    site_count(site, SITE_EVENT_FRESH);
    resp_words_free(&words);
}

static bool read_pair(struct writer *writer, unsigned number) {
    struct pair *pair = &writer->pairs[number];
    if (!caller_connect(&writer->caller, selected_database(writer))) {
        return false;
    }
    const struct pair prior = *pair;
    struct op *ops[2];
    if (kernel_chance(&writer->caller.site->kernel, 2)) {
        ops[0] = ops[1] = add_command(writer, "MGET a:%u s:%u", number, number);
    } else {
        ops[0] = add_command(writer, "GET a:%u", number);
        ops[1] = add_command(writer, "GET s:%u", number);
    }
    bool is_done = caller_send(&writer->caller, 0);
    for (size_t i = 0; i < 2 && is_done; i++) {
        is_done = ops[i]->answered || await_reply(writer, ops[i]);
        if (is_done) {
            const struct fresh_sighting sighting = {
                .read = ops[i], .key_number = number, .prior = prior.known[i]};
            judge(writer, sighting, ops[0] == ops[1] ? i : 0, &pair->known[i]);
        }
    }
    return is_done;
}

static void insist_on_reading(struct writer *writer, unsigned number) {
    while (!read_pair(writer, number)) {
        caller_go_elsewhere(&writer->caller);
    }
}

/* ---- the clients ----------------------------------------------------------------------------- */

static unsigned draw_pair(struct kernel *kernel, unsigned writer) {
    return writer + WRITERS * (unsigned)kernel_draw(kernel, 0, PAIRS / WRITERS - 1);
}

/* A pair that was written twice is left alone, until the old write has had time to come and a read
 * has looked for it. The first write at a node is read back too. */
static void *run_writer(void *arg) {
    struct writer *writer = arg;
    struct site *site = writer->caller.site;
    struct kernel *kernel = &site->kernel;
    uint64_t watched_until_us[PAIRS] = {0};
    for (; !site->clients_end; fiber_rest(kernel, 0, 100 * MS)) {
        const unsigned number = draw_pair(kernel, writer->number);
        caller_wander(&writer->caller);
        const bool is_new_here = writer->caller.socket == NULL;
        if (watched_until_us[number] != 0) {
            const bool is_last = kernel->now_us > watched_until_us[number];
            insist_on_reading(writer, number);
            watched_until_us[number] = is_last ? 0 : watched_until_us[number];
        } else if (!is_new_here && kernel_chance(kernel, 3)) {
            const unsigned other = (unsigned)kernel_draw(kernel, 0, SHARDED_WRITER - 1);
            insist_on_reading(writer,
                              writer->number == SHARDED_WRITER ? number : draw_pair(kernel, other));
        } else {
            const unsigned which = is_new_here ? BOTH : (unsigned)kernel_draw(kernel, WHOLE, BOTH);
            watched_until_us[number] = is_new_here ? kernel->now_us : 0;
            while (!write_pair(writer, number, which)) {
                caller_go_elsewhere(&writer->caller);
                watched_until_us[number] = kernel->now_us + 2 * SECOND;
            }
        }
    }
    for (unsigned number = writer->number; number < PAIRS; number += WRITERS) {
        insist_on_reading(writer, number);
    }
    caller_hang_up(&writer->caller);
    return NULL;
}

void *registers_run(void *arg) {
    struct site *site = arg;
    struct pair pairs[PAIRS] = {0};
    struct writer writers[WRITERS];
    struct fiber *fibers[WRITERS];
    for (unsigned i = 0; i < WRITERS; i++) {
        const int node = site_draw_node(site, 0);
        const uint64_t patience_us = kernel_draw(&site->kernel, SITE_LEAST_PATIENCE_US, 1500 * MS);
        writers[i] = (struct writer){caller_at(site, node, patience_us), i, pairs};
        writers[i].caller.port = i >= FIRST_AT_PORT ? SITE_PORT : SITE_STANDALONE_PORT;
        writers[i].caller.may_despair = true;
        writers[i].caller.follows_sentinel = i == 0;
        fibers[i] = fiber_start(&site->kernel, SITE_NEAR_HOST, run_writer, &writers[i]);
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        (void)fiber_join(&site->kernel, fibers[i]);
    }
    return NULL;
}
