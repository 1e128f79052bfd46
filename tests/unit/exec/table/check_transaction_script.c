/* server/transaction_script: scripts in an order: keys that were not named, limits, and orders that
 * lie. What clients see of it: redis-tests/commands/check_scripts.c. */
#include "exec/table/transactions/pubsub_facts.h"
#include "exec/table/transactions/transaction_script.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "exec/lua/script.h"
#include "exec/table/command_table.h"
#include "exec/table/transactions/key_listing.h"
#include "exec/table/transactions/questions.h"
#include "exec/table/transactions/transaction_run.h"
#include "exec/types/value.h"
#include "replication/core/client_op.h"
#include "replication/values/elements/elements.h"
#include "replication/values/ring/database.h"
#include "replication/version/bytes.h"
#include "resp/words.h"
#include "server/commands/command_rows.h"
#include "server/script_clock.h"
#include "tests/lib/run.h"

#define MAX_BYTES (1u << 20)
#define MOST_PLACES 8

/* Keys, an order on them, and what came of it. */
struct table {
    struct script_engine *engine;
    struct rmw_key places[MOST_PLACES];
    struct elements elements[MOST_PLACES];
    size_t count;
    struct blob *order; /* the last one: elements borrow from it, as they do during a turn */
    struct buf reply;   /* to that */
    struct transaction_answer answer;
    bool is_void;
};

static void open_table(struct table *table) {
    *table = (struct table){0};
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &table->engine), RD_OK);
}

static void add_place(struct table *table, const char *key) {
    struct rmw_key *place = &table->places[table->count];
    place->key = (struct resp_slice){(const uint8_t *)key, strlen(key)};
    place->elements = &table->elements[table->count++];
    elements_init(place->elements, KIND_STRING, 1);
}

static void close_table(struct table *table) {
    for (size_t i = 0; i < table->count; i++) {
        blob_unref(table->places[i].value);
        elements_free(&table->elements[i]);
    }
    blob_unref(table->order);
    buf_free(&table->reply);
    script_engine_free(table->engine);
}

static struct transaction_tools tools_of(const struct table *table) {
    return (struct transaction_tools){.commands = command_rows(),
                                      .databases = 16,
                                      .max_bytes = MAX_BYTES,
                                      .engine = table->engine,
                                      .has_long_scripts = true,
                                      .most_script_us = 50000};
}

/* Packs lines of commands. `first`: the key of an order on one key, or NULL. */
static struct blob *pack(const char *const *lines, size_t count, const char *first) {
    struct transaction transaction = {0};
    struct blob *order;
    const struct resp_slice key = {(const uint8_t *)first, first != NULL ? strlen(first) : 0};
    const struct transaction_head head = {.key = first != NULL ? &key : NULL, .now_ms = 1000};
    for (size_t i = 0; i < count; i++) {
        struct resp_words words = {0};
        ck_assert_int_eq(resp_words_split(&words, (const uint8_t *)lines[i], strlen(lines[i]), 32),
                         RD_OK);
        ck_assert_int_eq(transaction_add(&transaction, words.items, words.count, MAX_BYTES), RD_OK);
        resp_words_free(&words);
    }
    ck_assert_int_eq(transaction_pack_scripted(&transaction, &head, 2, &order), RD_OK);
    transaction_free(&transaction);
    return order;
}

/* Computes lines on all places. */
static void compute(struct table *table, const char *const *lines, size_t count) {
    const struct transaction_tools tools = tools_of(table);
    struct blob *order = pack(lines, count, "{k}a");
    struct rmw_output out = {0};
    const struct rmw_input in = {.payload = order,
                                 .now_ms = 1000,
                                 .keys = table->places,
                                 .key_count = table->count,
                                 .may_want_job = true};
    ck_assert_int_eq(transaction_run(&tools, &in, &out), RD_OK);
    buf_free(&table->reply);
    table->reply = out.reply;
    table->is_void = out.is_void;
    ck_assert_int_eq(transaction_read_answer(resp_slice_of(&table->reply), &table->answer), RD_OK);
    blob_unref(table->order);
    table->order = order;
}

static bool reply_is(const struct table *table, const char *wanted) {
    struct resp_slice reply = table->answer.reply;
    return reply.len == strlen(wanted) && memcmp(reply.data, wanted, reply.len) == 0;
}

START_TEST(keys_that_were_not_named) {
    static const char *const lines[] = {
        "set {k}a 1",
        "eval 'redis.call(\"incr\", KEYS[1]) local n = redis.call(\"incr\", \"{k}b\") "
        "redis.call(\"lpush\", \"{k}c\", n) return redis.call(\"llen\", \"{k}c\")' 1 {k}a"};
    struct table table;
    struct resp_slice key;
    size_t at = 0;
    open_table(&table);
    add_place(&table, "{k}a");
    compute(&table, lines, 2);
    ck_assert_int_eq(table.answer.outcome, TRANSACTION_ASKS);
    ck_assert_uint_eq(table.answer.now_ms, 1000);
    ck_assert(table.is_void);
    struct buf keys = {0};
    ck_assert_int_eq(buf_append(&keys, table.answer.keys.data, table.answer.keys.len), RD_OK);
    ck_assert(client_reply_next_key(&keys, &at, &key) && memcmp(key.data, "{k}b", 4) == 0);
    ck_assert(client_reply_next_key(&keys, &at, &key) && memcmp(key.data, "{k}c", 4) == 0);
    ck_assert(!client_reply_next_key(&keys, &at, &key));
    buf_free(&keys);
    close_table(&table);

    open_table(&table);
    add_place(&table, "{k}a");
    add_place(&table, "{k}b");
    add_place(&table, "{k}c");
    compute(&table, lines, 2);
    ck_assert_int_eq(table.answer.outcome, TRANSACTION_DONE);
    ck_assert(reply_is(&table, "*2\r\n+OK\r\n:1\r\n"));
    ck_assert(table.places[0].changed && table.places[0].value->bytes[0] == '2');
    ck_assert(table.places[1].changed && table.places[1].value->bytes[0] == '1');
    ck_assert(table.places[2].changed && elements_count(&table.elements[2]) == 1);
    close_table(&table);
}
END_TEST

START_TEST(a_stopped_script_changes_nothing) {
    static const char *const lines[] = {
        "set {k}a 1", "eval 'redis.call(\"set\", KEYS[1], 2) while true do end' 1 {k}a",
        "set {k}a 3"};
    struct table table;
    open_table(&table);
    add_place(&table, "{k}a");
    compute(&table, lines, 3);
    ck_assert_int_eq(table.answer.outcome, TRANSACTION_LATE);
    ck_assert(table.answer.reply.data[0] == '-' && table.is_void);
    close_table(&table);
}
END_TEST

START_TEST(long_commands_beside_a_script_need_a_job) {
    enum { LINES = 2000 };
    const char *lines[LINES] = {"eval 'return 1' 0"};
    for (size_t i = 1; i < LINES; i++) {
        lines[i] = i % 2 == 0 ? "lrem {k}a 0 none" : "rpush {k}a a b c d";
    }
    struct table table;
    open_table(&table);
    add_place(&table, "{k}a");
    compute(&table, lines, LINES);
    ck_assert_int_eq(table.answer.outcome, TRANSACTION_LATE);
    ck_assert(table.is_void);
    close_table(&table);
}
END_TEST

/* The owner ends a batch by that. */
START_TEST(a_single_command_says_how_long_it_has_searched) {
    static const char *const fill[] = {"eval 'for i = 1, 200 do redis.call(\"rpush\", KEYS[1], 1, "
                                       "2, 3, 4, 5, 6, 7, 8) end' 1 {k}a"};
    const struct resp_slice search[] = {resp_slice_text("lpos"), resp_slice_text("{k}a"),
                                        resp_slice_text(_i == 0 ? "1" : "none")};
    struct table table;
    struct blob *order;
    struct rmw_output out = {0};
    open_table(&table);
    add_place(&table, "{k}a");
    compute(&table, fill, 1);
    ck_assert_int_eq(value_pack(search, 3, 2, &order), RD_OK);
    const struct rmw_input in = {.payload = order, .keys = table.places, .key_count = 1};
    ck_assert_int_eq(transaction_compute(command_rows(), MAX_BYTES, &in, &out), RD_OK);
    ck_assert_int_eq(out.busy_us > 0, _i);
    buf_free(&out.reply);
    blob_unref(order);
    close_table(&table);
}
END_TEST

/* As in Redis: what was written before the error stays. */
START_TEST(a_wrong_script_keeps_what_it_wrote) {
    static const char *const lines[] = {"eval 'redis.call(\"set\", KEYS[1], 2) error(1)' 1 {k}a",
                                        "append {k}a 3"};
    struct table table;
    open_table(&table);
    add_place(&table, "{k}a");
    compute(&table, lines, 2);
    ck_assert_int_eq(table.answer.outcome, TRANSACTION_DONE);
    ck_assert(table.places[0].changed && table.places[0].value->len == 2);
    close_table(&table);
}
END_TEST

START_TEST(messages_come_with_the_answer) {
    static const char *const lines[] = {
        "eval 'redis.call(\"publish\", \"c\", \"x\") redis.call(\"spublish\", \"d\", \"y\")' 0"};
    struct table table;
    struct message message;
    size_t at = 0;
    open_table(&table);
    compute(&table, lines, 1);
    ck_assert_int_eq(table.answer.outcome, TRANSACTION_DONE);
    ck_assert(transaction_next_message(table.answer.messages, &at, &message));
    ck_assert(!message.sharded && message.channel.data[0] == 'c' && message.text.data[0] == 'x');
    ck_assert(transaction_next_message(table.answer.messages, &at, &message));
    ck_assert(message.sharded && message.channel.data[0] == 'd' && message.text.data[0] == 'y');
    ck_assert(!transaction_next_message(table.answer.messages, &at, &message));
    close_table(&table);
}
END_TEST

/* Orders and answers with wrong bytes, as a faulty peer may send: refused or taken, never more. */
START_TEST(facts_that_lie) {
    const struct resp_slice argv[] = {resp_slice_text("pubsub"),
                                      resp_slice_text(_i == 0 ? "channels" : "numsub"),
                                      resp_slice_text("news")};
    const struct command *parent, *row = command_resolve(command_rows(), argv, 3, &parent);
    struct buf questions = {0}, told = {0}, reply = {0};
    struct prng prng;
    prng_seed(&prng, 10);
    ck_assert_int_eq(pubsub_facts_ask(&told, &questions, row, argv, 3, &reply), RD_OK);
    const size_t asked = buf_len(&questions);
    for (int round = 0; round < 2000; round++) {
        buf_truncate(&told, 0);
        buf_truncate(&reply, 0);
        ck_assert_int_eq(buf_append(&told, buf_data(&questions), asked), RD_OK);
        for (uint64_t left = prng_below(&prng, 40); left > 0; left--) {
            uint8_t byte = prng_below(&prng, 4) > 0 ? 0 : (uint8_t)prng_below(&prng, 24);
            ck_assert_int_eq(buf_append(&told, &byte, 1), RD_OK);
        }
        ck_assert_int_eq(pubsub_facts_ask(&told, &questions, row, argv, 3, &reply), RD_OK);
        ck_assert_uint_eq(buf_data(&reply)[0], '*');
        ck_assert_uint_eq(buf_len(&questions), asked);
    }
    buf_free(&questions);
    buf_free(&told);
    buf_free(&reply);
}
END_TEST

/* Random bytes in the facts of KEYS and SCAN, and in the question for them. */
START_TEST(lists_that_lie) {
    static const char *const lines[] = {"keys {k}*", "scan 0 match * type hash count 5"};
    struct prng prng;
    struct table table;
    struct resp_words words = {0};
    prng_seed(&prng, 11);
    open_table(&table);
    add_place(&table, "{k}a");
    const struct transaction_tools tools = tools_of(&table);
    const char *line = lines[_i];
    ck_assert_int_eq(resp_words_split(&words, (const uint8_t *)line, strlen(line), 32), RD_OK);
    const struct command *row = command_find(tools.commands, words.items[0].data, 4);
    for (int round = 0; round < test_share(2000); round++) {
        struct transaction transaction = {0};
        struct buf question = {0};
        struct resp_slice argv[9] = {{0}};
        uint8_t noise[40], database[8] = {0};
        for (size_t i = 0; i < sizeof noise; i++) {
            noise[i] = (uint8_t)prng_below(&prng, round % 2 == 0 ? 256 : 4);
        }
        const struct resp_slice facts = {noise, prng_below(&prng, sizeof noise)};
        memcpy(argv, words.items, words.count * sizeof *argv);
        argv[words.count] = (struct resp_slice){database, sizeof database};
        ck_assert(value_add_args(&question, argv, words.count + 1) == RD_OK &&
                  questions_tell(&transaction.told, resp_slice_of(&question), facts, MAX_BYTES) ==
                      RD_OK &&
                  transaction_add(&transaction, argv, words.count, MAX_BYTES) == RD_OK);
        struct blob *order;
        struct rmw_output out = {0};
        ck_assert_int_eq(
            transaction_pack_scripted(&transaction, &(struct transaction_head){0}, 2, &order),
            RD_OK);
        const struct rmw_input in = {.payload = order, .keys = table.places, .key_count = 1};
        ck_assert_int_eq(transaction_run(&tools, &in, &out), RD_OK);
        ck_assert_int_eq(transaction_read_answer(resp_slice_of(&out.reply), &table.answer), RD_OK);
        ck_assert_int_eq(table.answer.outcome, TRANSACTION_DONE);
        struct key_listing listing;
        argv[1 + prng_below(&prng, words.count)] = facts;
        if (key_listing_read(row, argv, 1 + prng_below(&prng, words.count + 1), &listing) ==
            RD_OK) {
            ck_assert(listing.database < DATABASE_SCRIPTS && listing.count > 0);
        }
        blob_unref(order);
        buf_free(&out.reply);
        buf_free(&question);
        transaction_free(&transaction);
    }
    resp_words_free(&words);
    close_table(&table);
}
END_TEST

/* A trace comes from a peer: of one that is cut or changed only calls within its bytes are read. */
START_TEST(traces_that_lie) {
    const struct resp_slice argv[] = {resp_slice_text("get"), resp_slice_text("key")};
    struct call_trace trace = {0};
    struct prng prng;
    unsigned outside = 0, whole = 0;
    prng_seed(&prng, 10);
    ck_assert(call_trace_add(&trace, 1, argv, 2) == RD_OK &&
              call_trace_add(&trace, 2, argv, 1) == RD_OK);
    for (int round = 0; round < test_share(4000); round++) {
        const size_t len = 1 + prng_below(&prng, buf_len(&trace.calls));
        uint8_t *bytes = memcpy(malloc(len), buf_data(&trace.calls), len);
        struct traced_call call;
        bytes[prng_below(&prng, len)] = (uint8_t)prng_below(&prng, round % 2 == 0 ? 256 : 4);
        for (size_t at = 0; call_trace_next((struct resp_slice){bytes, len}, &at, &call); whole++) {
            const struct resp_slice last = call.argv[call.argc - 1];
            outside += at > len || last.data + last.len != bytes + at;
            free(call.argv);
        }
        free(bytes);
    }
    ck_assert(outside == 0 && whole > 0);
    buf_free(&trace.calls);
}
END_TEST

START_TEST(orders_that_lie) {
    static const char *const lines[] = {"set {k}a 1",
                                        "eval 'return redis.call(\"incr\", \"{k}b\")' 1 {k}a x y"};
    struct prng prng;
    struct table table;
    prng_seed(&prng, 9);
    open_table(&table);
    const struct transaction_tools tools = tools_of(&table);
    struct blob *order = pack(lines, 2, "{k}a");
    for (int round = 0; round < test_share(4000); round++) {
        struct blob *wrong;
        struct rmw_output out = {0};
        struct transaction_answer answer;
        struct message message;
        size_t len = round % 3 == 0 ? prng_below(&prng, order->len) : order->len, at = 0;
        ck_assert_int_eq(blob_new(order->bytes, len, &wrong), RD_OK);
        for (size_t i = 0; i < 3 && len > 0 && round % 3 != 0; i++) {
            wrong->bytes[prng_below(&prng, len)] = (uint8_t)prng_below(&prng, 256);
        }
        const struct rmw_input in = {.payload = wrong, .now_ms = 1000};
        (void)transaction_run(&tools, &in, &out);
        if (transaction_read_answer((struct resp_slice){wrong->bytes, len}, &answer) == RD_OK) {
            while (transaction_next_message(answer.messages, &at, &message)) {
            }
        }
        buf_free(&out.reply);
        blob_unref(wrong);
    }
    blob_unref(order);
    close_table(&table);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("transaction_script");
    TCase *tcase = tcase_create("transaction_script");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, keys_that_were_not_named);
    tcase_add_test(tcase, a_stopped_script_changes_nothing);
    tcase_add_test(tcase, long_commands_beside_a_script_need_a_job);
    tcase_add_loop_test(tcase, a_single_command_says_how_long_it_has_searched, 0, 2);
    tcase_add_test(tcase, a_wrong_script_keeps_what_it_wrote);
    tcase_add_test(tcase, messages_come_with_the_answer);
    tcase_add_loop_test(tcase, facts_that_lie, 0, 2);
    tcase_add_loop_test(tcase, lists_that_lie, 0, 2);
    tcase_add_test(tcase, traces_that_lie);
    tcase_add_test(tcase, orders_that_lie);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
