/* sim/random_commands: the simulator's clients send every command on keys, with arguments that
 * work. And sim/serial_order: what it lets the reads of an ordinary database show. */
#include <stdlib.h>

#include "exec/commands/exec_rows.h"
#include "sim/apps/random_commands.h"
#include "sim/checks/model.h"
#include "sim/checks/serial_order.h"
#include "sim/world/parts/mem.h"
#include "tests/lib/run.h"

#define KEYS 3
#define INSTANCES (30 * RANDOM_TOPICS)
#define CALLS 40
#define NOW_MS UINT64_C(1800000000000)

/* Runs the lines of `text` on the keys @a, @b and @c, and frees it. Returns the first byte of the
 * reply. */
static uint8_t run_on_model(struct commands *commands, struct buf *text,
                            struct blob *states[KEYS]) {
    struct history history = {0};
    const struct op request = {.command = mem_blob(buf_data(text), buf_len(text))};
    struct op *op = history_add(&history, &request, 0);
    blob_unref(request.command);
    buf_free(text);
    op->tag = ++commands->computations; /* no two writes may have the same seed */
    commands_prepare_transaction(commands, op);
    struct model_key keys[KEYS];
    struct resp_slice name;
    size_t count = 0;
    for (size_t at = 0; history_next_key(op, &at, &name);) {
        keys[count++] = (struct model_key){name, states[name.data[name.len - 1] - 'a']};
    }
    uint64_t digest = 0;
    struct blob *reply =
        model_run(commands, op, keys, count, (struct model_setting){.now_ms = NOW_MS}, 0, &digest);
    for (size_t i = 0; i < count; i++) {
        states[keys[i].name.data[keys[i].name.len - 1] - 'a'] = keys[i].state;
    }
    const uint8_t first = reply->bytes[0];
    blob_unref(reply);
    history_free(&history);
    return first;
}

/* Sets `has_worked`, by ordinal, for each command that gets a reply other than an error. */
static void run_instance(struct commands *commands, const struct random_source *source,
                         bool *has_worked) {
    struct blob *states[KEYS] = {0};
    struct buf text = {0};
    for (int i = 0; i < CALLS; i++) {
        if (i % 10 == 0) {
            random_command_fill(source, "@a", &text);
            (void)run_on_model(commands, &text, states);
        }
        const struct command *row = random_command_draw(source, false, &text);
        has_worked[command_ordinal(&exec_rows, row)] |=
            run_on_model(commands, &text, states) != '-';
    }
    for (size_t i = 0; i < KEYS; i++) {
        blob_unref(states[i]);
    }
}

START_TEST(each_command_on_keys_is_sent_and_works) {
    const size_t total = command_total(&exec_rows);
    bool *has_worked = mem_zero(total * sizeof *has_worked);
    struct commands commands;
    struct prng prng;
    commands_init(&commands, PARTITIONER_DATABASE);
    prng_seed(&prng, 1);
    for (unsigned i = 0; i < INSTANCES; i++) {
        run_instance(&commands, &(struct random_source){&prng, i % RANDOM_TOPICS, NOW_MS},
                     has_worked);
    }
    size_t left_out = 0;
    for (size_t i = 0; i < total; i++) {
        const struct command *row = command_by_ordinal(&exec_rows, i);
        left_out += random_command_is_left_out(row);
        ck_assert_msg(has_worked[i] || !command_has_keys(row) || random_command_is_left_out(row),
                      "%s is never sent, or always refused: see sim/apps/random_commands.c",
                      row->name);
    }
    ck_assert_uint_eq(left_out, 5);
    commands_free(&commands);
    free(has_worked);
}
END_TEST

/* An INCR lasts from 10 to 20 us, and a GET has seen it at 12 us. Then a GET does not. */
static const struct {
    bool is_strict;
    uint64_t missed_us;
    bool has_order;
} misses[] = {{false, 14, true}, {true, 14, false}, {false, 22, false}};

static struct op *add_op(struct history *history, const struct commands *commands,
                         const char *command, const char *reply, uint64_t asked_us) {
    const struct op request = {.command = mem_blob(command, strlen(command))};
    struct op *op = history_add(history, &request, asked_us);
    blob_unref(request.command);
    commands_prepare(commands, op);
    op->answered_us = asked_us + 1;
    op->result = mem_blob(reply, strlen(reply));
    return op;
}

START_TEST(an_ordinary_read_may_miss_only_a_write_in_flight) {
    struct commands commands;
    struct history history = {0};
    struct buf violation = {0};
    commands_init(&commands, PARTITIONER_DATABASE);
    add_op(&history, &commands, "INCR k", ":1\r\n", 10)->answered_us = 20;
    (void)add_op(&history, &commands, "GET k", "$1\r\n1\r\n", 11);
    (void)add_op(&history, &commands, "GET k", "$-1\r\n", misses[_i].missed_us);
    for (size_t i = 0; i < history.count; i++) {
        history.ops[i]->is_strict = misses[_i].is_strict;
    }
    serial_order_find(&commands, (const struct op *const *)history.ops, history.count, &violation);
    ck_assert(misses[_i].has_order == (buf_len(&violation) == 0));
    buf_free(&violation);
    history_free(&history);
    commands_free(&commands);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sim_commands");
    TCase *cases = tcase_create("commands");
    tcase_add_test(cases, each_command_on_keys_is_sent_and_works);
    tcase_add_loop_test(cases, an_ordinary_read_may_miss_only_a_write_in_flight, 0,
                        sizeof misses / sizeof *misses);
    suite_add_tcase(suite, cases);
    return test_run(suite);
}
