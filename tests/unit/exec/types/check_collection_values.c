/* What commands on collections promise beyond their replies to single calls: walks with a cursor
 * meet all that stays, chance is fair and repeatable, limits hold, and without memory nothing
 * changes. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "exec/types/collections.h"
#include "redis-tests/lib/random_collection.h"
#include "tests/lib/reader.h"
#include "tests/lib/run.h"
#include "tests/unit/collection_keys.h"
#include "tests/unit/must.h"

#define MOST_WORDS 64
#define MEMBERS 1000

struct asked {
    struct collection_keys keys;
    struct buf reply;
    struct resp_reader_limits limits;
    struct resp_reader reader;
};

static void begin(struct asked *asked) {
    memset(asked, 0, sizeof *asked);
    resp_reader_limits_default(&asked->limits);
    resp_reader_init(&asked->reader, &asked->limits);
    prng_seed(&asked->keys.prng, 1);
}

static void end(struct asked *asked) {
    collection_keys_free(&asked->keys);
    resp_reader_free(&asked->reader);
    buf_free(&asked->reply);
}

static enum rd_err run(struct asked *asked, const char *line) {
    struct resp_words words = {0};
    MUST(resp_words_split(&words, (const uint8_t *)line, strlen(line), MOST_WORDS) == RD_OK);
    enum rd_err err = collection_keys_run(&asked->keys, words.items, words.count, 2, &asked->reply);
    resp_words_free(&words);
    return err;
}

/* Runs a command and returns its reply, which is good until the next one. */
static const struct resp_value *ask(struct asked *asked, const char *line) {
    const struct resp_value *root;
    size_t consumed;
    MUST(run(asked, line) == RD_OK);
    MUST(resp_reader_read(&asked->reader, buf_data(&asked->reply), buf_len(&asked->reply),
                          &consumed, &root) == RD_OK);
    return root;
}

static int number(const struct resp_value *value) {
    char text[16];
    snprintf(text, sizeof text, "%.*s", (int)value->text.len, (const char *)value->text.data);
    return (int)strtol(text, NULL, 10);
}

/* Members below 500 stay, the others come and go between the pages. */
START_TEST(a_walk_meets_all_that_stays) {
    struct asked asked;
    struct prng prng;
    char line[64], cursor[32] = "0";
    int met[MEMBERS] = {0}, pages = 0;
    begin(&asked);
    prng_seed(&prng, (uint64_t)_i);
    for (int i = 0; i < MEMBERS; i++) {
        snprintf(line, sizeof line, "SADD s %d", i);
        ask(&asked, line);
    }
    do {
        snprintf(line, sizeof line, "SSCAN s %s COUNT 20", cursor);
        const struct resp_value *root = ask(&asked, line), *page = resp_value_child(root, 1);
        snprintf(cursor, sizeof cursor, "%.*s", (int)root[1].text.len,
                 (const char *)root[1].text.data);
        MUST(page->count <= 22);
        for (uint32_t i = 0; i < page->count; i++) {
            met[number(page + 1 + i)]++;
        }
        for (int i = 0; i < 10; i++) {
            snprintf(line, sizeof line, "%s s %d", prng_chance(&prng, 1, 2) ? "SADD" : "SREM",
                     500 + (int)prng_below(&prng, 500));
            ask(&asked, line);
        }
        MUST(++pages < 100);
    } while (strcmp(cursor, "0") != 0);
    for (int i = 0; i < 500; i++) {
        MUST(met[i] == 1);
    }
    ck_assert_int_gt(pages, 30);
    end(&asked);
}
END_TEST

START_TEST(chance_is_fair_and_can_be_repeated) {
    struct prng prng, again;
    uint32_t drawn_often[12] = {0};
    prng_seed(&prng, 1);
    for (int i = 0; i < 12000; i++) {
        bool taken[12] = {false};
        uint32_t count = 1 + (uint32_t)i % 12;
        again = prng;
        uint32_t *drawn = collection_draw(&prng, 12, false, count);
        uint32_t *same = collection_draw(&again, 12, false, count);
        MUST(memcmp(drawn, same, count * sizeof *drawn) == 0);
        for (uint32_t k = 0; k < count; k++) {
            MUST(drawn[k] < 12 && !taken[drawn[k]]);
            taken[drawn[k]] = true;
            drawn_often[drawn[k]]++;
        }
        free(drawn);
        free(same);
    }
    for (int i = 0; i < 12; i++) { /* 6500 of each are to be expected, give or take 50 */
        MUST(drawn_often[i] > 6100 && drawn_often[i] < 6900);
    }
}
END_TEST

START_TEST(replies_have_limits) {
    struct asked asked;
    begin(&asked);
    ask(&asked, "SADD s a");
    ck_assert_uint_eq(ask(&asked, "SRANDMEMBER s -1000")->count, 1000);
    MUST(ask(&asked, "SRANDMEMBER s -2147483648")->type == RESP_ERROR);
    MUST(strncmp((const char *)buf_data(&asked.reply), "-TOOLARGE ", 10) == 0);
    ck_assert_uint_eq(ask(&asked, "SRANDMEMBER s 9223372036854775807")->count, 1);
    end(&asked);
}
END_TEST

/* A key as text, by which two states can be compared. */
static uint64_t digest(const struct collection_keys *keys) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < keys->count; i++) {
        const struct kept_key *key = &keys->keys[i];
        sum += key->string * (i + 1);
        for (uint32_t k = 0; k < key->count; k++) {
            struct buf text = {0};
            const struct kept_element *at = &key->elements[k];
            MUST(buf_printf(&text, "%u %d %llu ", i, (int)key->kind,
                            (unsigned long long)at->expires_ms) == RD_OK);
            MUST(buf_append(&text, buf_data(&at->name), buf_len(&at->name)) == RD_OK);
            MUST(buf_append(&text, "|", 1) == RD_OK);
            MUST(buf_append(&text, buf_data(&at->value), buf_len(&at->value)) == RD_OK);
            sum += hash_xxh64(buf_data(&text), buf_len(&text), 0);
            buf_free(&text);
        }
    }
    return sum;
}

START_TEST(memory_runs_out_cleanly) {
    struct asked asked;
    struct prng prng;
    struct buf line = {0};
    int failures = 0;
    begin(&asked);
    prng_seed(&prng, 7);
    for (int i = 0; i < test_share(1500); i++) {
        random_collection(&prng, &line);
        for (asked.keys.fail_at = 1;; asked.keys.fail_at++) {
            uint64_t before = digest(&asked.keys);
            enum rd_err err = run(&asked, (const char *)buf_data(&line));
            if (err == RD_ENOTFOUND || !asked.keys.failed) {
                MUST(err == RD_OK || err == RD_ENOTFOUND);
                break;
            }
            ck_assert_msg(err == RD_ENOMEM && digest(&asked.keys) == before, "%s",
                          (const char *)buf_data(&line));
            asked.keys.failed = false;
            failures++;
        }
    }
    ck_assert_int_gt(failures, 40);
    buf_free(&line);
    end(&asked);
}
END_TEST

START_TEST(scores_are_read_as_by_strtod) {
    struct prng prng;
    prng_seed(&prng, 1);
    for (int i = 0; i < 100000; i++) {
        char text[20] = "", *end;
        double ours;
        for (uint64_t len = 1 + prng_below(&prng, sizeof text - 1); len > 0; len--) {
            text[len - 1] = "00123456789."[prng_below(&prng, 12)];
        }
        if (i % 3 == 0) {
            text[0] = '-';
        }
        const double theirs = strtod(text, &end);
        MUST(collection_double(resp_slice_text(text), &ours) == (*end == 0));
        MUST(*end != 0 || (ours == theirs && !signbit(ours) == !signbit(theirs)));
    }
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("collection_values");
    TCase *tcase = tcase_create("collection_values");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, a_walk_meets_all_that_stays, 0, test_share(5));
    tcase_add_test(tcase, chance_is_fair_and_can_be_repeated);
    tcase_add_test(tcase, replies_have_limits);
    tcase_add_test(tcase, memory_runs_out_cleanly);
    tcase_add_test(tcase, scores_are_read_as_by_strtod);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
