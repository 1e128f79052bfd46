/* sim/check_strict on hand-made histories: it finds a serial order where there is one, and each
 * kind of violation. */
#include "sim/checks/check_strict.h"

#include <string.h>

#include "sim/checks/model.h"
#include "sim/world/commands.h"
#include "sim/world/parts/mem.h"
#include "tests/lib/run.h"

#define MOST_STEPS 6
#define LOST_WRITES 24 /* too many to try each subset */
#define OK "+OK\r\n"
#define NIL "$-1\r\n"
#define VALUE(letter) "$1\r\n" #letter "\r\n"
#define NUMBER(digit) ":" #digit "\r\n"
#define UNKNOWN "?"
#define REFUSED "!"

struct step {
    uint64_t asked_us, answered_us;
    const char *command; /* NULL: the history ends */
    const char *reply;   /* in RESP, UNKNOWN or REFUSED */
    uint64_t connection;
    bool reads_replicas;
};

struct example {
    const char *name;
    uint64_t blamed; /* the request that the violation names, from 1; 0: there is an order */
    struct step steps[MOST_STEPS];
};

#define STEP(from, to, words, answer)                                                              \
    {.asked_us = (from), .answered_us = (to), .command = (words), .reply = (answer)}
#define PIPED(from, to, words, answer)                                                             \
    {.asked_us = (from),                                                                           \
     .answered_us = (to),                                                                          \
     .command = (words),                                                                           \
     .reply = (answer),                                                                            \
     .connection = 1}
#define LONE_READ(from, to, words, answer)                                                         \
    {.asked_us = (from),                                                                           \
     .answered_us = (to),                                                                          \
     .command = (words),                                                                           \
     .reply = (answer),                                                                            \
     .reads_replicas = true}

static const struct example examples[] = {
    {"overlapping commands in any order",
     0,
     {STEP(1, 9, "INCR n", NUMBER(3)), STEP(2, 9, "INCR n", NUMBER(1)),
      STEP(3, 4, "INCR n", NUMBER(2))}},
    {"an id twice", 2, {STEP(1, 8, "INCR n", NUMBER(1)), STEP(2, 9, "INCR n", NUMBER(1))}},
    {"ids against real time",
     1,
     {STEP(1, 2, "INCR n", NUMBER(2)), STEP(3, 4, "INCR n", NUMBER(1))}},
    {"a stale read",
     3,
     {STEP(1, 2, "SET k a", OK), STEP(3, 4, "SET k b", OK), STEP(5, 6, "GET k", VALUE(a))}},
    {"a read that goes back during a write",
     3,
     {STEP(1, 9, "SET k a", OK), STEP(2, 3, "GET k", VALUE(a)), LONE_READ(4, 5, "GET k", NIL)}},
    {"a lost write",
     3,
     {STEP(1, 2, "SADD s a", NUMBER(1)), STEP(3, 4, "SADD s b", NUMBER(1)),
      STEP(5, 6, "SCARD s", NUMBER(1))}},
    {"a job twice",
     3,
     {STEP(1, 2, "RPUSH q a b", NUMBER(2)), STEP(3, 5, "LPOP q", VALUE(a)),
      STEP(4, 6, "LPOP q", VALUE(a))}},
    {"an unknown write that comes late",
     0,
     {STEP(1, 2, "SET k a", UNKNOWN), STEP(3, 4, "GET k", NIL), STEP(5, 6, "GET k", VALUE(a))}},
    {"an unknown write before its request",
     1,
     {STEP(1, 2, "GET k", VALUE(a)), STEP(3, 4, "SET k a", UNKNOWN)}},
    {"an unknown write twice", 2, {STEP(1, 2, "INCR n", UNKNOWN), STEP(3, 4, "GET n", VALUE(2))}},
    {"a refused write", 2, {STEP(1, 2, "SET k a", REFUSED), STEP(3, 4, "GET k", VALUE(a))}},
    {"a whole transaction",
     0,
     {STEP(1, 2, "INCR x\nINCR y", UNKNOWN), STEP(3, 4, "GET x", VALUE(1)),
      STEP(5, 6, "GET y", VALUE(1))}},
    {"half a transaction",
     3,
     {STEP(1, 2, "INCR x\nINCR y", UNKNOWN), STEP(3, 4, "GET x", VALUE(1)),
      STEP(5, 6, "GET y", NIL)}},
    {"half a script",
     2,
     {STEP(1, 2, "EVAL \"redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2])\" 2 x y", UNKNOWN),
      STEP(3, 4, "GET x\nGET y", "*2\r\n" VALUE(1) NIL)}},
    {"two connections in any order",
     0,
     {STEP(1, 9, "SET x a", OK), STEP(1, 9, "SET y b", OK), STEP(2, 3, "GET y", VALUE(b)),
      STEP(4, 5, "GET x", NIL)}},
    {"a pipeline out of order",
     4,
     {PIPED(1, 9, "SET x a", OK), PIPED(1, 9, "SET y b", OK), STEP(2, 3, "GET y", VALUE(b)),
      STEP(4, 5, "GET x", NIL)}},
    {"an unknown write before its successor",
     0,
     {PIPED(1, 2, "SET x a", UNKNOWN), PIPED(1, 3, "GET y", NIL), STEP(4, 5, "GET x", VALUE(a))}},
    {"an unknown write behind its successor",
     4,
     {PIPED(1, 2, "SET x a", UNKNOWN), PIPED(1, 3, "SET y b", OK), STEP(4, 5, "GET x", NIL),
      STEP(6, 7, "GET x", VALUE(a))}},
    {"a lock that expires",
     0,
     {STEP(1, 2, "SET k a NX PX 9000", OK), STEP(3, 4, "SET k b NX", NIL),
      STEP(5, 6, "SET k c NX", OK)}},
    {"two holders of a lock without a TTL",
     2,
     {STEP(1, 3, "SET k a NX", OK), STEP(2, 4, "SET k b NX", OK)}},
    {"an expired lock that returns",
     3,
     {STEP(1, 2, "SET k a PX 9000", OK), STEP(3, 4, "GET k", NIL), STEP(5, 6, "GET k", VALUE(a))}},
    {"a lock that has expired by one reader's clock",
     0,
     {STEP(1, 2, "SET k a PX 9000", OK), LONE_READ(3, 4, "GET k", NIL),
      STEP(5, 6, "GET k", VALUE(a))}},
    {"a TTL that never ends",
     2,
     {STEP(1, 2, "SET k a PXAT 9000000000000000", OK), STEP(3, 4, "GET k", NIL)}},
    {"an expired field that returns",
     4,
     {STEP(1, 2, "HSET h x a y b", NUMBER(2)),
      STEP(3, 4, "HPEXPIRE h 9000 FIELDS 1 x", "*1\r\n" NUMBER(1)), STEP(5, 6, "HLEN h", NUMBER(1)),
      STEP(7, 8, "HGET h x", VALUE(a))}},
    {"ids of a stream that rise",
     0,
     {STEP(1, 2, "XADD s * n 1", "$3\r\n5-1\r\n"), STEP(3, 4, "XADD s * n 2", "$3\r\n7-0\r\n")}},
    {"ids of a stream that fall",
     2,
     {STEP(1, 2, "XADD s * n 1", "$3\r\n5-1\r\n"), STEP(3, 4, "XADD s * n 2", "$3\r\n4-0\r\n")}},
};

static struct op *add_step(struct history *history, const struct commands *commands,
                           const struct step *step) {
    const struct op request = {.command = mem_blob(step->command, strlen(step->command)),
                               .database = 1,
                               .is_strict = true,
                               .connection = step->connection,
                               .reads_replicas = step->reads_replicas};
    struct op *op = history_add(history, &request, step->asked_us);
    blob_unref(request.command);
    commands_prepare(commands, op);
    const enum rd_err err = step->reply[0] == UNKNOWN[0]   ? RD_EUNKNOWN
                            : step->reply[0] == REFUSED[0] ? RD_ENOQUORUM
                                                           : RD_OK;
    history_break(history, op, err, step->answered_us);
    op->result = err == RD_OK ? mem_blob(step->reply, strlen(step->reply)) : NULL;
    return op;
}

/* Frees the history. Returns the facts that were counted. */
static uint64_t expect_verdict(struct history *history, const char *name, uint64_t blamed) {
    struct facts facts = {0};
    struct buf violation = {0}, expected = {0};
    check_strict(history, &facts, &violation);
    if (blamed > 0) {
        mem_printf(&expected, "not strict: request %d at", (int)blamed);
    }
    mem_append(&violation, "", 1);
    mem_append(&expected, "", 1);
    const size_t compared = blamed > 0 ? buf_len(&expected) - 1 : 1;
    ck_assert_msg(strncmp((const char *)buf_data(&violation), (const char *)buf_data(&expected),
                          compared) == 0,
                  "%s: '%s'", name, (const char *)buf_data(&violation));
    buf_free(&violation);
    buf_free(&expected);
    history_free(history);
    return facts.counts[FACT_STRICT][EXCUSE_NONE];
}

START_TEST(judges_an_example) {
    const struct example *example = &examples[_i];
    struct history history = {0};
    struct commands commands;
    uint64_t replies = 0;
    commands_init(&commands, PARTITIONER_CRC16);
    for (const struct step *step = example->steps; step->command != NULL; step++) {
        replies += add_step(&history, &commands, step)->result != NULL;
    }
    ck_assert_uint_eq(expect_verdict(&history, example->name, example->blamed), replies);
    commands_free(&commands);
}
END_TEST

/* The nodes' notes have the wrong order, and inputs that never were. */
START_TEST(rests_on_replies_and_not_on_notes) {
    const struct step steps[] = {STEP(1, 9, "INCR n", NUMBER(2)), STEP(2, 9, "INCR n", NUMBER(1))};
    struct history history = {0};
    struct commands commands;
    commands_init(&commands, PARTITIONER_CRC16);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct op *op = add_step(&history, &commands, &steps[i]);
        op->computations = mem_zero(sizeof *op->computations);
        op->computations[op->computation_count++] =
            (struct computation){.number = i + 1, .reply = blob_ref(op->result)};
    }
    ck_assert_uint_eq(expect_verdict(&history, "wrong notes", 0), 2);
    commands_free(&commands);
}
END_TEST

/* Notes that a node has computed the op on an absent key. */
static void note_on_absent_key(struct commands *commands, struct op *op, bool is_in_job) {
    struct history scratch = {0};
    const struct op request = {.command = op->command, .database = op->database};
    struct op *prepared = history_add(&scratch, &request, 0);
    struct model_key key = {0};
    struct computation note = {.number = op->tag, .is_in_job = is_in_job};
    size_t at = 0;
    ck_assert(history_next_key(op, &at, &key.name));
    commands_prepare_transaction(commands, prepared);
    note.reply = model_run(commands, prepared, &key, 1, MODEL_ANY_TIME, 0, &note.input_digest);
    op->computations = mem_zero(sizeof *op->computations);
    op->computations[op->computation_count++] = note;
    blob_unref(key.state);
    history_free(&scratch);
}

/* The read is computed after the write, and does not see it. A search without the notes would put
 * the write first, and then try all subsets of the lost ones. */
START_TEST(finds_a_read_that_passes_a_write) {
    const struct step lost = STEP(1, 2, "SADD s lost", UNKNOWN);
    const struct step write = STEP(3, 6, "SADD s a", NUMBER(1));
    const struct step read = STEP(4, 5, "SCARD s", NUMBER(0));
    const bool is_in_job = _i == 1;
    struct history history = {0};
    struct commands commands;
    commands_init(&commands, PARTITIONER_CRC16);
    for (size_t i = 0; i < LOST_WRITES; i++) {
        (void)add_step(&history, &commands, &lost);
    }
    note_on_absent_key(&commands, add_step(&history, &commands, &write), is_in_job);
    note_on_absent_key(&commands, add_step(&history, &commands, &read), false);
    ck_assert_uint_eq(expect_verdict(&history, "a read that passes a write", 0), 2);
    commands_free(&commands);
}
END_TEST

/* Notes a computation of an XADD that draws an id from `number`. The input is that of the first. */
static void note_again(struct op *op, uint64_t number) {
    struct buf reply = {0};
    size_t cap = op->computation_count;
    mem_printf(&reply, "$5\r\n%03d-0\r\n", (int)number);
    op->computations =
        mem_grow(op->computations, &cap, op->computation_count + 1, sizeof *op->computations);
    op->computations[op->computation_count++] =
        (struct computation){.number = number,
                             .input_digest = op->computations[0].input_digest,
                             .reply = mem_blob(buf_data(&reply), buf_len(&reply))};
    buf_free(&reply);
}

/* The notes do not tell which entries a stream had. A search that began with the computations that
 * were given up would try all subsets of them. */
START_TEST(finds_writes_that_were_computed_again) {
    const struct step write = STEP(1, 2, "XADD s * n 1", UNKNOWN);
    const struct step read =
        STEP(3, 4, "XRANGE s - + COUNT 1", "*1\r\n*2\r\n$5\r\n200-0\r\n*2\r\n" VALUE(n) VALUE(1));
    struct history history = {0};
    struct commands commands;
    commands_init(&commands, PARTITIONER_CRC16);
    for (size_t i = 0; i < LOST_WRITES; i++) {
        struct op *op = add_step(&history, &commands, &write);
        note_on_absent_key(&commands, op, false);
        note_again(op, 100 + i);
        note_again(op, 200 + i);
    }
    (void)add_step(&history, &commands, &read);
    ck_assert_uint_eq(expect_verdict(&history, "writes that were computed again", 0), 1);
    commands_free(&commands);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sim_strict");
    TCase *tcase = tcase_create("sim_strict");
    tcase_add_loop_test(tcase, judges_an_example, 0, sizeof examples / sizeof *examples);
    tcase_add_test(tcase, rests_on_replies_and_not_on_notes);
    tcase_add_loop_test(tcase, finds_a_read_that_passes_a_write, 0, 2);
    tcase_add_test(tcase, finds_writes_that_were_computed_again);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
