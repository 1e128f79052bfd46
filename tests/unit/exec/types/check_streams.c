/* Streams: ids as Redis reads them, what two sides of a partition make of a stream and its groups,
 * and what a stream costs. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "exec/table/command_table.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_string.h"
#include "exec/types/stream/stream_commands.h"
#include "exec/types/stream/stream_text.h"
#include "exec/types/value_kind.h"
#include "replication/values/elements_tree.h"
#include "replication/values/object_elements.h"
#include "resp/words.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define MOST_WORDS 16

struct side {
    struct object object;
    uint64_t actor, now_ms;
    uint64_t restarts; /* each makes it another writer */
    struct buf reply;
    struct object delta; /* of its last write */
    uint64_t looks;      /* of its last command */
};

/* One leaf, but versions know their bases, so that they have deltas. */
static const struct tree_access one_leaf = {
    .shape = {UINT32_MAX, UINT32_MAX}, .unused_id = 1, .check_write = ormap_check_delta};

static void free_side(struct side *side) {
    object_free(&side->object);
    object_free(&side->delta);
    buf_free(&side->reply);
}

static void open_elements(const struct object *object, uint64_t unique, struct elements *out) {
    MUST(elements_open(object, &one_leaf, 1, unique, out) == RD_OK);
}

static void write_changes(struct side *side, const struct elements *elements) {
    const struct actor actor = {side->actor, 0};
    struct ormap_write write = {.dot = {actor, version_get(&side->object.version, &actor) + 1},
                                .stamp = side->now_ms,
                                .clears = elements->replaced};
    struct collection *old, *new;
    struct ormap_change *changes;
    struct arena arena = {0};
    MUST(elements_list_changes(elements, &arena, &changes, &write.count) == RD_OK);
    write.changes = changes;
    MUST(object_collection(&side->object, &old) == RD_OK);
    MUST(collection_write(old, KIND_STREAM, &write, &one_leaf, &new) == RD_OK);
    MUST(version_advance(&side->object.version, &write.dot) == RD_OK);
    object_set_collection(&side->object, new);
    object_free(&side->delta);
    MUST(object_export(&side->object, old, &side->delta) == RD_OK);
    collection_settle(new, NULL, NULL, NULL); /* it has no rows */
    collection_unref(old);
    arena_free(&arena);
}

static void compute(struct side *side, const struct resp_words *words, struct elements *elements) {
    const struct command *parent;
    const struct command *row = command_resolve(&stream_rows, words->items, words->count, &parent);
    struct rmw_key place = {.elements = elements}, *places = &place;
    struct value_op op = {.argv = words->items,
                          .argc = words->count,
                          .name = row->name,
                          .now_ms = side->now_ms,
                          .places = &places,
                          .place_count = 1,
                          .elements = elements};
    buf_truncate(&side->reply, 0);
    MUST(value_run(row->value, &op, 2, &side->reply) == RD_OK);
    MUST(buf_append(&side->reply, "", 1) == RD_OK);
}

/* Runs a command on what the side holds, and writes what it makes of that. Returns the reply, which
 * is good until the next one. */
__attribute__((format(printf, 2, 3))) static const char *run(struct side *side, const char *format,
                                                             ...) {
    struct resp_words words = {0};
    struct elements elements;
    char line[2 * GROUP_NAME_MOST_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    MUST(resp_words_split(&words, (const uint8_t *)line, strlen(line), MOST_WORDS) == RD_OK);
    side->now_ms++;
    open_elements(&side->object, side->actor << 32 | side->now_ms, &elements);
    elements.writer = side->actor << 32 | side->restarts;
    compute(side, &words, &elements);
    side->looks = elements.effort.looks;
    if (elements_have_changed(&elements)) {
        write_changes(side, &elements);
    }
    elements_free(&elements);
    resp_words_free(&words);
    return (const char *)buf_data(&side->reply);
}

static void expect(const char *reply, const char *text) {
    ck_assert_str_eq(reply, text);
}

/* Both know afterwards what either has written. */
static void meet(struct side *a, struct side *b) {
    MUST(object_merge(&a->object, &b->object, NULL) == RD_OK);
    MUST(object_merge(&b->object, &a->object, NULL) == RD_OK);
    MUST(object_equal(&a->object, &b->object));
}

static struct stream_state state_of(const struct side *side, uint32_t *states) {
    struct elements elements;
    open_elements(&side->object, 1, &elements);
    struct stream_state state = stream_state(&elements);
    *states = stream_first(&elements);
    elements_free(&elements);
    return state;
}

START_TEST(entries_of_both_sides_stay_in_one_order) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 1000};
    uint32_t states;
    run(&a, "xadd s 1-0 f both");
    meet(&a, &b);
    run(&a, "xadd s 2-0 f a");
    run(&a, "xadd s 4-0 f a");
    run(&b, "xadd s 3-0 f b");
    run(&b, "xadd s 5-0 f b");
    run(&b, "xdel s 5-0");
    meet(&a, &b);
    expect(run(&a, "xrange s 2 +"), "*3\r\n*2\r\n$3\r\n2-0\r\n*2\r\n$1\r\nf\r\n$1\r\na\r\n"
                                    "*2\r\n$3\r\n3-0\r\n*2\r\n$1\r\nf\r\n$1\r\nb\r\n"
                                    "*2\r\n$3\r\n4-0\r\n*2\r\n$1\r\nf\r\n$1\r\na\r\n");
    struct stream_state state = state_of(&b, &states);
    ck_assert_uint_eq(states, 2);
    ck_assert_uint_eq(state.last.ms, 5); /* though that entry is gone */
    ck_assert_uint_eq(state.deleted.ms, 5);
    MUST(run(&a, "xadd s 5-0 f again")[0] == '-');
    expect(run(&a, "xadd s 6-0 f new"), "$3\r\n6-0\r\n");
    (void)state_of(&a, &states);
    ck_assert_uint_eq(states, 1);
    free_side(&a);
    free_side(&b);
}
END_TEST

/* In the same milliseconds, as the clocks of two nodes have them. */
START_TEST(ids_of_both_sides_differ) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 1000};
    for (int i = 0; i < 100; i++) {
        run(&a, "xadd s * f a");
        run(&b, "xadd s * f b");
    }
    meet(&a, &b);
    expect(run(&a, "xlen s"), ":200\r\n");
    free_side(&a);
    free_side(&b);
}
END_TEST

START_TEST(a_stream_outlives_its_entries) {
    struct side side = {.actor = 1, .now_ms = 1000};
    run(&side, "xadd s 7-7 f v");
    expect(run(&side, "xtrim s maxlen 0"), ":1\r\n");
    expect(run(&side, "xlen s"), ":0\r\n");
    expect(run(&side, "xadd s 7-* f v"), "$3\r\n7-8\r\n");
    free_side(&side);
}
END_TEST

#define SIDES 3
#define STEPS 400

/* Counts the entries in a reply by the numbers that they hold, "n<number>". */
static void count_entries(const char *reply, unsigned counts[STEPS]) {
    for (const char *at = reply; (at = strstr(at, "\r\nn")) != NULL; at++) {
        counts[strtoul(at + 3, NULL, 10)]++;
    }
}

/* Three sides add, read and restart, and at times one hears from another. Each side knows which
 * entries it has heard of and which were delivered as far as it knows. A read must deliver only
 * what is in the first set and not in the second; one without COUNT must deliver all of that. */
START_TEST(a_group_delivers_exactly_what_it_has_not) {
    struct side sides[SIDES];
    unsigned known[SIDES][STEPS] = {{0}}, delivered[SIDES][STEPS] = {{0}};
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (unsigned i = 0; i < SIDES; i++) {
        sides[i] = (struct side){.actor = i + 1, .now_ms = 1000 + prng_below(&prng, 50)};
        expect(run(&sides[i], "xgroup create s g $ mkstream"), "+OK\r\n");
    }
    for (unsigned step = 0; step < STEPS; step++) {
        uint64_t i = prng_below(&prng, SIDES), other = (i + 1 + step % 2) % SIDES;
        uint64_t drawn = prng_below(&prng, 20);
        struct side *side = &sides[i];
        unsigned got[STEPS] = {0};
        if (drawn < 9) {
            side->restarts += drawn == 0;
            known[i][step] = run(side, "xadd s * f n%u", step)[0] == '$';
        } else if (drawn < 12) {
            MUST(object_merge(&side->object, &sides[other].object, NULL) == RD_OK);
        } else {
            count_entries(run(side, "xreadgroup group g c count %d streams s >", (int)drawn % 4),
                          got);
        }
        for (unsigned n = 0; n < STEPS; n++) {
            bool hears = drawn >= 9 && drawn < 12, all = drawn >= 12 && drawn % 4 == 0;
            known[i][n] |= hears && known[other][n];
            delivered[i][n] |= hears && delivered[other][n];
            delivered[i][n] += got[n];
            MUST(all ? delivered[i][n] == known[i][n] : delivered[i][n] <= known[i][n]);
        }
    }
    for (unsigned i = 0; i < SIDES; i++) {
        free_side(&sides[i]);
    }
}
END_TEST

/* The entry of the other side stands behind the group's last id. */
START_TEST(an_entry_that_is_due_counts_as_such) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 1000};
    run(&a, "xgroup create s g 0 mkstream");
    meet(&a, &b);
    run(&b, "xadd s 1 f b");
    run(&a, "xadd s 2 f a");
    run(&a, "xreadgroup group g c noack streams s >");
    meet(&a, &b);
    MUST(strstr(run(&a, "xinfo groups s"), "lag\r\n:1\r\n") != NULL);
    expect(run(&a, "xdelex s acked ids 1 1"), "*1\r\n:2\r\n");
    expect(run(&a, "xtrim s maxlen 0 acked"), ":1\r\n");
    MUST(strstr(run(&a, "xreadgroup group g c streams s >"), "1-0") != NULL);
    MUST(strstr(run(&a, "xinfo groups s"), "lag\r\n:0\r\n") != NULL);
    expect(run(&a, "xtrim s maxlen 0 acked"), ":0\r\n");
    expect(run(&a, "xtrim s maxlen 0 delref"), ":1\r\n");
    expect(run(&a, "xack s g 1"), ":0\r\n");
    free_side(&a);
    free_side(&b);
}
END_TEST

#define PENDING 1000

/* Entries 1 to PENDING, which the group g has pending. */
static void make_all_pending(struct side *side) {
    run(side, "xgroup create s g 0 mkstream");
    for (int id = 1; id <= PENDING; id++) {
        run(side, "xadd s %d f v", id);
    }
    run(side, "xreadgroup group g c streams s >");
}

/* The removed entry makes up for the acknowledged one, so the counts alone do not reveal either. */
START_TEST(trimming_finds_an_acknowledged_entry_among_pending_ones) {
    static const char *const limits[] = {"minid 2000", "maxlen 0", "maxlen 899"};
    struct side side = {.actor = 1, .now_ms = 1000};
    make_all_pending(&side);
    run(&side, "xack s g 500");
    expect(run(&side, "xtrim s maxlen %d acked", PENDING - 1), ":1\r\n");
    expect(run(&side, "xrange s 500 500"), "*0\r\n");
    for (int i = 0; i < 3; i++) {
        run(&side, "xack s g %d", 600 + i);
        run(&side, "xdel s %d", 700 + i);
        run(&side, "xadd s %d f v", PENDING + 1 + 2 * i);
        run(&side, "xadd s %d f v", PENDING + 2 + 2 * i);
        run(&side, "xreadgroup group g c streams s >");
        expect(run(&side, "xtrim s %s acked", limits[i]), ":1\r\n");
        expect(run(&side, "xrange s %d %d", 600 + i, 600 + i), "*0\r\n");
        run(&side, "xack s g %d", 700 + i);
    }
    free_side(&side);
}
END_TEST

START_TEST(a_capped_stream_does_not_look_at_each_pending_entry) {
    struct side side = {.actor = 1, .now_ms = 1000};
    make_all_pending(&side);
    run(&side, "xtrim s minid 2000 acked");
    const uint64_t usual = side.looks;
    run(&side, "xadd s 2000 f v");
    run(&side, "xdel s 2000");
    expect(run(&side, "xtrim s maxlen %d acked", PENDING - 1), ":0\r\n");
    ck_assert_uint_lt(side.looks, 2 * usual);
    free_side(&side);
}
END_TEST

/* What Redis 7.0, which the other tests compare with, does not have. */
START_TEST(consumers_are_as_in_redis_7_2) {
    struct side side = {.actor = 1, .now_ms = 1000};
    run(&side, "xgroup create s g 0 mkstream");
    expect(run(&side, "xreadgroup group g c streams s >"), "*-1\r\n");
    MUST(strstr(run(&side, "xinfo consumers s g"), "idle\r\n:1\r\n$8\r\ninactive\r\n:-1") != NULL);
    run(&side, "xadd s 5 f v");
    run(&side, "xreadgroup group g c streams s >");
    side.now_ms += 100;
    run(&side, "xreadgroup group g c streams s >");
    MUST(strstr(run(&side, "xinfo consumers s g"), "idle\r\n:1\r\n$8\r\ninactive\r\n:102") != NULL);
    expect(run(&side, "xclaim s g d 104 5 justid"), "*0\r\n");
    expect(run(&side, "xclaim s g d 104 5 justid"), "*1\r\n$3\r\n5-0\r\n");
    expect(run(&side, "xackdel s g acked ids 2 5 6"), "*2\r\n:1\r\n:-1\r\n");
    MUST(strstr(run(&side, "xsetid s 4"), "current max_deleted_entry_id") != NULL);
    free_side(&side);
}
END_TEST

/* Entries pass through a stream of ten, and through its group; the writer changes all the time. */
START_TEST(a_trimmed_stream_costs_what_it_holds) {
    struct side side = {.actor = 1, .now_ms = 1000};
    uint64_t early_bytes = 0;
    unsigned total = test_long() ? 1000000 : 5000;
    run(&side, "xgroup create s g 0 mkstream");
    for (unsigned i = 1; i <= total; i++) {
        side.restarts += i % 4 == 0;
        run(&side, "xadd s maxlen 10 %u f v", i);
        run(&side, "xreadgroup group g c streams s >");
        MUST(strcmp(run(&side, "xack s g %u", i), ":1\r\n") == 0);
        early_bytes = i == 200 ? side.object.collection->encoded.len : early_bytes;
    }
    uint32_t notes;
    (void)state_of(&side, &notes);
    ck_assert_uint_eq(notes, 3); /* state, cursor, consumer */
    ck_assert_uint_le(side.object.collection->encoded.len, early_bytes + 100); /* longer varints */
    free_side(&side);
}
END_TEST

static void dump(const struct side *side, struct buf *payload) {
    struct elements elements;
    open_elements(&side->object, 1, &elements);
    MUST(rdb_dump_elements(&elements, payload) == RD_OK);
    elements_free(&elements);
}

/* Makes a new side of a payload, if that is taken. */
static bool restore(const struct buf *payload, struct side *out) {
    struct elements elements;
    *out = (struct side){.actor = 9, .now_ms = 2000};
    elements_init(&elements, KIND_STRING, 1);
    bool taken = rdb_restore_elements(resp_slice_of(payload), 1000, &elements) == RD_OK;
    if (taken) {
        write_changes(out, &elements);
    }
    elements_free(&elements);
    return taken;
}

/* Redis's format has one id for a group, and no way to say that an earlier entry is still due. */
START_TEST(a_dump_skips_no_entry) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 1000}, copy;
    struct buf payload = {0};
    run(&a, "xgroup create s g 0 mkstream");
    run(&b, "xadd s 2 f b");
    run(&a, "xadd s 1 f a");
    run(&a, "xadd s 3 f a");
    run(&a, "xreadgroup group g c streams s >");
    meet(&a, &b);
    dump(&a, &payload);
    MUST(restore(&payload, &copy));
    MUST(strstr(run(&copy, "xreadgroup group g c count 1 streams s >"), "2-0") != NULL);
    buf_free(&payload);
    free_side(&a);
    free_side(&b);
    free_side(&copy);
}
END_TEST

/* With the right checksum a payload may say anything. What is taken must be a stream that works,
 * and whose own payload is taken too. _i: 1 for the format of Redis 8.8. */
START_TEST(damaged_dumps_do_no_harm) {
    static const char *const lines[] = {"xadd s 1 f v g 12",
                                        "xadd s 300-7 f w",
                                        "xgroup create s g 0",
                                        "xgroup create s h $",
                                        "xreadgroup group g c count 1 streams s >",
                                        "xreadgroup group g d streams s >",
                                        "xinfo stream s full",
                                        "xautoclaim s g e 0 0"};
    static const char *const newer[] = {"xadd s idmp p a * f v", "xadd s idmpauto q * f v",
                                        "xnack s g fail ids 1 1",
                                        "xreadgroup group g e claim 0 streams s >"};
    struct side side = {.actor = 1, .now_ms = 1000}, copy;
    struct buf good = {0}, payload = {0};
    struct prng prng;
    int taken = 0, rounds = test_long() ? 300000 : test_share(4000);
    prng_seed(&prng, 1);
    for (size_t i = 0; i < 6; i++) {
        run(&side, "%s", lines[i]);
    }
    for (size_t i = 0; i < 3 && _i == 1; i++) {
        run(&side, "%s", newer[i]);
    }
    dump(&side, &good);
    for (int round = 0; round < rounds; round++) {
        uint8_t bytes[600];
        size_t len = buf_len(&good) - 10; /* without version and checksum */
        MUST(len <= sizeof bytes);
        memcpy(bytes, buf_data(&good), len);
        for (uint64_t n = 1 + prng_below(&prng, 3); n > 0; n--) {
            bytes[1 + prng_below(&prng, len - 1)] = (uint8_t)(prng_u64(&prng) % (n == 1 ? 256 : 4));
        }
        buf_truncate(&payload, 0);
        MUST(buf_append(&payload, bytes, round % 10 == 0 ? prng_below(&prng, len) : len) == RD_OK);
        MUST(rdb_close(&payload, 0) == RD_OK);
        if (restore(&payload, &copy)) {
            taken++;
            for (size_t i = 4; i < 8; i++) {
                run(&copy, "%s", lines[i]);
                run(&copy, "%s", _i == 1 ? newer[7 - i] : "xlen s");
            }
            buf_truncate(&payload, 0);
            dump(&copy, &payload);
            free_side(&copy);
            MUST(restore(&payload, &copy));
        }
        free_side(&copy);
    }
    ck_assert(taken > rounds / 20 && taken < rounds / 2);
    buf_free(&good);
    buf_free(&payload);
    free_side(&side);
}
END_TEST

/* Computes a command on elements that are not written to the side's object in between. */
static const char *run_on(struct side *side, struct elements *elements, const char *line) {
    struct resp_words words = {0};
    MUST(resp_words_split(&words, (const uint8_t *)line, strlen(line), MOST_WORDS) == RD_OK);
    side->now_ms++;
    compute(side, &words, elements);
    resp_words_free(&words);
    return (const char *)buf_data(&side->reply);
}

/* As at a fallback replica, which has no earlier writes to continue. */
START_TEST(entries_of_one_write_share_a_run) {
    struct side side = {.actor = 1, .now_ms = 1000};
    struct elements elements;
    open_elements(&side.object, 1, &elements);
    for (int i = 0; i < 100; i++) {
        run_on(&side, &elements, "XADD s * f v");
    }
    ck_assert_uint_eq(stream_state(&elements).run_count, 1);
    elements_free(&elements);
    free_side(&side);
}
END_TEST

#define MANY 2000

/* A group that has delivered MANY entries to c, and then two to d. */
static void fill_group(struct side *side) {
    struct elements elements;
    open_elements(&side->object, 1, &elements);
    elements.writer = side->actor << 32;
    run_on(side, &elements, "XGROUP CREATE s g 0 MKSTREAM");
    for (int i = 0; i < MANY + 2; i++) {
        run_on(side, &elements, "XADD s 1-* f v");
    }
    write_changes(side, &elements);
    elements_free(&elements);
    run(side, "XREADGROUP GROUP g c COUNT %d STREAMS s >", MANY);
    run(side, "XREADGROUP GROUP g d STREAMS s >");
}

START_TEST(commands_look_at_what_they_reply) {
    static const char *const lines[] = {"XPENDING s g",
                                        "XPENDING s g - + 10 d",
                                        "XINFO GROUPS s",
                                        "XINFO CONSUMERS s g",
                                        "XINFO STREAM s FULL COUNT 2",
                                        "XREADGROUP GROUP g d STREAMS s 0",
                                        "XAUTOCLAIM s g e 0 1-900 COUNT 2",
                                        "XADD s 2-0 f v", /* a new run */
                                        "XREADGROUP GROUP g d STREAMS s >",
                                        "XTRIM s MAXLEN 1500",
                                        "XTRIM s MINID 1-1900",
                                        "XGROUP DELCONSUMER s g d",
                                        "XGROUP DESTROY s g"};
    struct side side = {.actor = 1, .now_ms = 1000};
    fill_group(&side);
    side.restarts++;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        MUST(run(&side, "%s", lines[i])[0] != '-');
        ck_assert_msg(side.looks < 50, "%s: %d looks", lines[i], (int)side.looks);
    }
    expect(run(&side, "XLEN s"), ":103\r\n");
    free_side(&side);
}
END_TEST

START_TEST(an_entry_that_both_sides_claim_has_one_consumer) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 9000};
    fill_group(&a);
    meet(&a, &b);
    run(&a, "XCLAIM s g early 0 1-5");
    run(&b, "XCLAIM s g late 0 1-5");
    meet(&a, &b);
    for (int is_mended = 0; is_mended < 2; is_mended++) {
        expect(run(&a, "XPENDING s g - + 9 early"), "*0\r\n");
        MUST(strstr(run(&a, "XPENDING s g - + 9 late"), "1-5") != NULL);
        ck_assert_int_eq(a.looks < 50, is_mended);
        run(&a, "XREADGROUP GROUP g d STREAMS s >");
    }
    expect(run(&a, "XGROUP DELCONSUMER s g late"), ":1\r\n");
    free_side(&a);
    free_side(&b);
}
END_TEST

#define CONSUMERS 300

static unsigned share_of(unsigned consumer) {
    static const unsigned shares[] = {1, 1, 0, 31, 1, 32, 2, 33, 0, 0, 70};
    return consumer < 100 ? shares[consumer % (sizeof shares / sizeof *shares)]
                          : consumer % 97 == 0;
}

/* Names of several lengths, with none, few and many entries. The last one has no note: it was
 * removed while its claim was hidden by another, which was acknowledged meanwhile. */
START_TEST(consumers_are_counted_as_they_are_listed) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 900000};
    struct side c = {.actor = 3, .now_ms = 990000};
    struct elements elements;
    char line[100];
    open_elements(&a.object, 1, &elements);
    run_on(&a, &elements, "XGROUP CREATE s g 0 MKSTREAM");
    for (unsigned i = 0; i < CONSUMERS; i++) {
        for (unsigned k = 0; k < share_of(i); k++) {
            run_on(&a, &elements, "XADD s 1-* f v");
        }
        snprintf(line, sizeof line, "XREADGROUP GROUP g c%u STREAMS s >", i);
        run_on(&a, &elements, line);
    }
    MUST(strstr(run_on(&a, &elements, "XINFO GROUPS s"), "consumers\r\n:300\r\n") != NULL);
    write_changes(&a, &elements);
    elements_free(&elements);
    meet(&a, &b);
    run(&a, "XCLAIM s g c50x 0 1-5");
    run(&b, "XCLAIM s g c0 0 1-5");
    meet(&b, &c);
    meet(&a, &b);
    MUST(strstr(run(&a, "XINFO GROUPS s"), "consumers\r\n:301\r\n") != NULL); /* these are sorted */
    expect(run(&a, "XGROUP DELCONSUMER s g c50x"), ":0\r\n");
    MUST(strstr(run(&a, "XINFO GROUPS s"), "consumers\r\n:300\r\n") != NULL);
    expect(run(&c, "XACK s g 1-5"), ":1\r\n");
    meet(&a, &c);
    MUST(strstr(run(&a, "XINFO GROUPS s"), "consumers\r\n:301\r\n") != NULL);
    const char *listed = run(&a, "XINFO CONSUMERS s g");
    MUST(strncmp(listed, "*301\r\n", strlen("*301\r\n")) == 0);
    MUST(strstr(listed, "c50x\r\n$7\r\npending\r\n:1\r\n") != NULL);
    for (unsigned i = 0; i < CONSUMERS; i++) { /* 1-5 was of c3 */
        snprintf(line, sizeof line, "c%u\r\n$7\r\npending\r\n:%u\r\n", i, share_of(i) - (i == 3));
        MUST(strstr(listed, line) != NULL);
    }
    free_side(&a);
    free_side(&b);
    free_side(&c);
}
END_TEST

START_TEST(a_wrong_id_acknowledges_nothing) {
    struct side side = {.actor = 1, .now_ms = 1000};
    run(&side, "XADD s 1-1 f v");
    expect(run(&side, "XACK s g 1-1 wrong"), ":0\r\n");
    run(&side, "XGROUP CREATE s g 0");
    run(&side, "XREADGROUP GROUP g c STREAMS s >");
    MUST(strstr(run(&side, "XACK s g 1-1 wrong"), "-ERR Invalid stream ID") != NULL);
    expect(run(&side, "XACK s other 1-1"), ":0\r\n");
    expect(run(&side, "XACK s g 1-1 1-1"), ":1\r\n");
    free_side(&side);
}
END_TEST

START_TEST(an_entry_is_released_on_one_side_and_claimed_on_the_other) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 9000};
    fill_group(&a);
    meet(&a, &b);
    run(&a, "XCLAIM s g early 0 1-5");
    run(&a, "XNACK s g FAIL IDS 1 1-6");
    run(&b, "XNACK s g FAIL IDS 1 1-5");
    run(&b, "XCLAIM s g late 0 1-6");
    meet(&a, &b);
    for (int is_mended = 0; is_mended < 2; is_mended++) {
        expect(run(&a, "XPENDING s g - + 9 early"), "*0\r\n");
        expect(run(&a, "XPENDING s g - + 9 \"\""), "*0\r\n");
        MUST(strstr(run(&a, "XINFO STREAM s FULL"), "nacked-count\r\n:1\r\n") != NULL);
        MUST(strstr(run(&a, "XPENDING s g - + 9 late"), "1-6") != NULL);
        ck_assert_int_eq(a.looks < 50, is_mended);
        run(&a, "XREADGROUP GROUP g d STREAMS s >");
    }
    MUST(strstr(run(&b, "XREADGROUP GROUP g d COUNT 1 CLAIM 9000 STREAMS s >"), "1-5") != NULL);
    free_side(&a);
    free_side(&b);
}
END_TEST

START_TEST(a_message_of_both_sides_is_not_added_again) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 2000}, copy;
    struct buf payload = {0};
    run(&a, "XADD s IDMP p both * f v");
    run(&a, "XADD s IDMP p one * f v");
    run(&b, "XADD s IDMP p both * f v");
    meet(&a, &b);
    dump(&a, &payload);
    MUST(restore(&payload, &copy));
    MUST(strstr(run(&copy, "XINFO STREAM s"), "iids-tracked\r\n:2\r\n") != NULL);
    MUST(strstr(run(&a, "XADD s IDMP p both * f v"), "\n2001-") != NULL);
    MUST(strstr(run(&b, "XADD s IDMP p one * f v"), "\n1002-") != NULL);
    expect(run(&a, "XLEN s"), ":3\r\n");
    a.now_ms = 2001 + 100000 - 2; /* each command takes a millisecond */
    MUST(strstr(run(&a, "XADD s IDMP p both * f v"), "\n2001-") != NULL);
    MUST(strstr(run(&a, "XADD s IDMP p both * f v"), "\n102001-") != NULL);
    buf_free(&payload);
    free_side(&a);
    free_side(&b);
    free_side(&copy);
}
END_TEST

/* The writes of one side reach the other out of order, and are taken as far as they fit. */
START_TEST(group_skips_a_gap) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 1000};
    struct object late[STEPS] = {0};
    unsigned added[STEPS] = {0}, delivered[STEPS] = {0}, waiting = 0;
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    run(&a, "xgroup create s g 0 mkstream");
    meet(&a, &b);
    for (unsigned step = 0; step < STEPS / 4; step++) {
        const uint64_t drawn = prng_below(&prng, 10);
        a.now_ms = b.now_ms = 1000 + 2 * step;
        if (drawn < 4) {
            struct side *side = drawn < 3 ? &a : &b;
            side->restarts += prng_below(&prng, 4) == 0;
            added[step] = run(side, "xadd s * f n%u", step)[0] == '$';
            MUST(side == &b || object_copy(&a.delta, &late[waiting++]) == RD_OK);
        } else if (drawn < 7 && waiting > 0) {
            const struct object *delta = &late[prng_below(&prng, waiting)];
            MUST(object_join(&b.object, delta, &TREE_ACCESS_ONE_LEAF, GAP_IS_TAKEN, NULL) == RD_OK);
        } else {
            count_entries(run(&b, "xreadgroup group g c streams s >"), delivered);
        }
    }
    meet(&a, &b);
    count_entries(run(&b, "xreadgroup group g c streams s >"), delivered);
    for (unsigned n = 0; n < STEPS; n++) {
        ck_assert_msg(delivered[n] >= added[n], "entry %u was skipped", n);
        object_free(&late[n]);
    }
    free_side(&a);
    free_side(&b);
}
END_TEST

/* B is a fallback replica, which has only the change of the cursor. */
START_TEST(a_mark_outlives_a_side_that_lacks_its_run) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 2000};
    unsigned delivered[STEPS] = {0};
    run(&a, "xgroup create s g 0 mkstream");
    run(&a, "xadd s * f n0");
    count_entries(run(&a, "xreadgroup group g c streams s >"), delivered);
    MUST(object_join(&b.object, &a.delta, &TREE_ACCESS_ONE_LEAF, GAP_IS_TAKEN, NULL) == RD_OK);
    run(&b, "xadd s * f n1");
    count_entries(run(&b, "xreadgroup group g c streams s >"), delivered);
    meet(&a, &b);
    count_entries(run(&a, "xreadgroup group g c streams s >"), delivered);
    ck_assert_uint_eq(delivered[0], 1);
    ck_assert_uint_eq(delivered[1], 1);
    free_side(&a);
    free_side(&b);
}
END_TEST

static void expect_group(struct side *side, const char *read, const char *lag) {
    char text[64];
    snprintf(text, sizeof text, "entries-read\r\n%s\r\n$3\r\nlag\r\n%s\r\n", read, lag);
    ck_assert_msg(strstr(run(side, "xinfo groups s"), text) != NULL, "%s", buf_data(&side->reply));
}

START_TEST(lag_and_entries_read_are_as_in_redis_8) {
    struct side side = {.actor = 1, .now_ms = 1000};
    for (int i = 1; i <= 10; i++) {
        run(&side, "xadd s %d f v", i);
    }
    run(&side, "xgroup create s g 0");
    run(&side, "xreadgroup group g c count 2 streams s >");
    expect_group(&side, ":2", ":8");
    run(&side, "xtrim s maxlen 3");
    expect_group(&side, ":2", ":3");
    run(&side, "xreadgroup group g c count 1 streams s >");
    expect_group(&side, ":8", ":2");
    run(&side, "xreadgroup group g c streams s >");
    expect_group(&side, ":10", ":0");
    run(&side, "xadd s maxlen 0 11 f v");
    expect_group(&side, ":10", ":0");
    run(&side, "xgroup setid s g $ entriesread 100");
    expect_group(&side, ":11", ":0");
    free_side(&side);
}
END_TEST

/* As COPY with REPLACE does it. */
static void put_back(struct side *side, const struct object *copy) {
    struct elements from, to;
    side->now_ms++;
    open_elements(copy, 1, &from);
    open_elements(&side->object, 2, &to);
    MUST(value_copy_place(&(struct rmw_key){.elements = &from},
                          &(struct rmw_key){.elements = &to}) == RD_OK);
    write_changes(side, &to);
    elements_free(&from);
    elements_free(&to);
}

/* The other side's cursor stays, and has gone beyond the id that is added to the copy. */
START_TEST(an_old_copy_begins_a_new_run) {
    struct side a = {.actor = 1, .now_ms = 1000}, b = {.actor = 2, .now_ms = 2000};
    struct object copy = {0};
    run(&a, "XGROUP CREATE s g 0 MKSTREAM");
    run(&a, "XADD s 1-0 f old");
    MUST(object_copy(&a.object, &copy) == RD_OK);
    run(&a, "XADD s 5-0 f dropped");
    run(&a, "XREADGROUP GROUP g c NOACK STREAMS s >");
    meet(&a, &b);
    put_back(&a, &copy);
    run(&a, "XADD s 3-0 f new");
    run(&b, "XREADGROUP GROUP g d STREAMS s >");
    meet(&a, &b);
    ck_assert_ptr_nonnull(strstr(run(&b, "XREADGROUP GROUP g d STREAMS s >"), "3-0"));
    object_free(&copy);
    free_side(&a);
    free_side(&b);
}
END_TEST

START_TEST(names_of_groups_and_consumers_have_a_limit) {
    static const struct {
        const char *before, *behind;
    } commands[] = {{"XGROUP CREATE s", "0"},
                    {"XGROUP CREATECONSUMER s g", ""},
                    {"XREADGROUP GROUP g", "STREAMS s >"},
                    {"XCLAIM s g", "0 1-1"},
                    {"XAUTOCLAIM s g", "0 0"}};
    struct side side = {.actor = 1, .now_ms = 1000};
    run(&side, "XADD s 1-1 f v");
    run(&side, "XGROUP CREATE s g 0");
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        const char *before = commands[i].before, *behind = commands[i].behind;
        ck_assert_str_eq(run(&side, "%s %0*d %s", before, GROUP_NAME_MOST_BYTES + 1, 0, behind),
                         "-ERR the name of a group or consumer can have at most 1024 bytes\r\n");
        const char *reply = run(&side, "%s %0*d %s", before, GROUP_NAME_MOST_BYTES, 0, behind);
        ck_assert_msg(reply[0] != '-', "%s: %s", before, reply);
    }
    free_side(&side);
}
END_TEST

START_TEST(ids_are_read_as_redis_does) {
    static const struct {
        const char *text;
        bool good;
        uint64_t ms, seq;
    } cases[] = {{"5", true, 5, 9},
                 {"5-3", true, 5, 3},
                 {"18446744073709551615-18446744073709551615", true, UINT64_MAX, UINT64_MAX},
                 {"18446744073709551616", false, 0, 0},
                 {"", false, 0, 0},
                 {"-", false, 0, 0},
                 {"5-", false, 0, 0},
                 {"-5", false, 0, 0},
                 {"5-*", false, 0, 0},
                 {"5--1", false, 0, 0},
                 {"five", false, 0, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct stream_id id;
        ck_assert_msg(stream_id_parse(resp_slice_text(cases[i].text), 9, &id, NULL) ==
                          cases[i].good,
                      "%s", cases[i].text);
        ck_assert(!cases[i].good || (id.ms == cases[i].ms && id.seq == cases[i].seq));
    }
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("streams");
    TCase *tcase = tcase_create("streams");
    tcase_set_timeout(tcase, 300);
    tcase_add_test(tcase, entries_of_both_sides_stay_in_one_order);
    tcase_add_test(tcase, ids_of_both_sides_differ);
    tcase_add_test(tcase, a_stream_outlives_its_entries);
    tcase_add_loop_test(tcase, a_group_delivers_exactly_what_it_has_not, 0, test_share(10));
    tcase_add_test(tcase, an_entry_that_is_due_counts_as_such);
    tcase_add_test(tcase, trimming_finds_an_acknowledged_entry_among_pending_ones);
    tcase_add_test(tcase, a_capped_stream_does_not_look_at_each_pending_entry);
    tcase_add_test(tcase, consumers_are_as_in_redis_7_2);
    tcase_add_test(tcase, a_trimmed_stream_costs_what_it_holds);
    tcase_add_test(tcase, a_dump_skips_no_entry);
    tcase_add_loop_test(tcase, damaged_dumps_do_no_harm, 0, 2);
    tcase_add_test(tcase, entries_of_one_write_share_a_run);
    tcase_add_test(tcase, commands_look_at_what_they_reply);
    tcase_add_test(tcase, an_entry_that_both_sides_claim_has_one_consumer);
    tcase_add_test(tcase, consumers_are_counted_as_they_are_listed);
    tcase_add_test(tcase, a_wrong_id_acknowledges_nothing);
    tcase_add_test(tcase, an_entry_is_released_on_one_side_and_claimed_on_the_other);
    tcase_add_test(tcase, a_message_of_both_sides_is_not_added_again);
    tcase_add_loop_test(tcase, group_skips_a_gap, 0, test_share(40));
    tcase_add_test(tcase, a_mark_outlives_a_side_that_lacks_its_run);
    tcase_add_test(tcase, lag_and_entries_read_are_as_in_redis_8);
    tcase_add_test(tcase, an_old_copy_begins_a_new_run);
    tcase_add_test(tcase, names_of_groups_and_consumers_have_a_limit);
    tcase_add_test(tcase, ids_are_read_as_redis_does);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
