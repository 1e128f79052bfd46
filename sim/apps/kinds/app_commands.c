/* Clients that send every command of the table (random_commands.h): alone, in pipelines, in
 * transactions and in scripts. check_replies.h judges them. */
#include "sim/apps/check_replies.h"
#include "sim/apps/random_commands.h"
#include "sim/world/parts/clock.h"
#include "sim/world/parts/mem.h"

#define CALLS 50
#define READ_PERIOD_MS 250
#define MOST_QUEUED 4
#define MOST_RESTORED_BYTES 1000

enum verb { DUMP, OTHER };

/* `line` is the call's only command. */
static bool is_plain_write(const struct command *row, const struct buf *line) {
    struct resp_words words = {0};
    mem_must(resp_words_split(&words, buf_data(line), buf_len(line), SIZE_MAX));
    const size_t count = words.count;
    resp_words_free(&words);
    return (row->route == ROUTE_SET && count == 3) || (row->route == ROUTE_DEL && count == 2);
}

static void say(struct step *step, struct buf *text) {
    step_say(step, "%.*s", (int)buf_len(text), (const char *)buf_data(text));
    buf_free(text);
}

static void add_call(struct step *step, const struct random_source *source, bool only_reads) {
    struct app_call *call = step_call(step, OTHER);
    struct buf text = {0};
    const uint64_t drawn = prng_below(step->prng, 100);
    const bool is_first = step->app->count == 0 && step->count == 1;
    call->number = source->topic;
    if (is_first || (drawn < 12 && !only_reads)) {
        random_command_fill(source, is_first || drawn < 7 ? "@a" : "@b", &text);
        mem_printf(&text, "\n");
    } else if (drawn < (only_reads ? 92 : 75)) {
        const struct command *row = random_command_draw(source, only_reads, &text);
        call->is_plain_write = is_plain_write(row, &text);
        call->verb = strcmp(row->name, "dump") == 0 ? DUMP : OTHER;
    } else {
        for (uint64_t left = 1 + prng_below(step->prng, MOST_QUEUED); left > 0; left--) {
            (void)random_command_draw(source, only_reads, &text);
            mem_printf(&text, "\n");
        }
    }
    say(step, &text);
}

/* At times all clients only read. Followers then compute many of the reads, and these meet what has
 * expired since the last write. */
static bool is_time_to_read(uint64_t now_ms) {
    struct prng of_period;
    prng_seed(&of_period, now_ms / READ_PERIOD_MS);
    return prng_chance(&of_period, 2, 5);
}

static void begin(struct step *step) {
    const struct app *app = step->app;
    const struct random_source source = {
        .prng = step->prng,
        .topic = app->count > 0 ? (unsigned)app->calls[0]->number
                                : (unsigned)prng_below(step->prng, RANDOM_TOPICS),
        .now_ms = (CLOCK_EPOCH_US + world_now_us(step->world)) / 1000};
    const bool only_reads = is_time_to_read(source.now_ms) || prng_chance(step->prng, 1, 8);
    const uint64_t most_calls = prng_chance(step->prng, 1, 2) ? 1 : APP_MOST_PIPELINED;
    for (uint64_t left = 1 + prng_below(step->prng, most_calls); left > 0; left--) {
        add_call(step, &source, only_reads);
    }
}

/* Restores what DUMP has replied, since no word list has payloads of every type. */
static void go_on(struct step *step, const struct app_call *last, const struct resp_words *reply) {
    if (last->verb != DUMP || reply->items[0].data == NULL ||
        reply->items[0].len > MOST_RESTORED_BYTES) {
        return;
    }
    struct buf text = {0};
    mem_printf(&text, "RESTORE @b 0 \"");
    for (size_t i = 0; i < reply->items[0].len; i++) {
        mem_printf(&text, "\\x%02x", reply->items[0].data[i]);
    }
    mem_printf(&text, "\" REPLACE");
    (void)step_call(step, OTHER);
    say(step, &text);
}

const struct app_type app_commands = {{"a", "b", "c"}, CALLS, begin, go_on, check_replies};
