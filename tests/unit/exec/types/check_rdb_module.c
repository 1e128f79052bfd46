/* exec/types/rdb/rdb_module: the documents of RedisJSON 8.8 and the filters of RedisBloom are read.
 * Payloads of the real modules are in redis-tests/types/check_documents. */
#include "exec/types/rdb/rdb_module.h"

#include <math.h>
#include <stdio.h>

#include "base/text.h"
#include "exec/types/bloom/bloom_filter.h"
#include "exec/types/json/json_cbor.h"
#include "exec/types/json/json_text.h"
#include "exec/types/murmur.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_types.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define MAX_BYTES (1U << 20)
#define ID_OF_CBOR UINT64_C(0x45e25238df912c04)
#define ID_OF_REDISBLOOM UINT64_C(0x3016e5a289bef804)

static struct buf payload;
static struct elements elements;

static void end(void) {
    buf_free(&payload);
    elements_free(&elements);
}

static void begin_payload(uint64_t id) {
    buf_truncate(&payload, 0);
    MUST(buf_append(&payload, &(uint8_t){RDB_MODULE}, 1) == RD_OK);
    MUST(rdb_put_count(&payload, id) == RD_OK);
}

static void add_bytes(const void *bytes, size_t len) {
    MUST(rdb_put_count(&payload, 5) == RD_OK && rdb_put_string(&payload, bytes, len) == RD_OK);
}

static void end_payload(void) {
    MUST(rdb_put_count(&payload, 0) == RD_OK && rdb_close(&payload, 0) == RD_OK);
}

static enum rd_err restore(void) {
    elements_free(&elements);
    elements_init(&elements, KIND_STRING, 1);
    return rdb_restore_elements(resp_slice_of(&payload), MAX_BYTES, &elements);
}

static void expect_restored_despite_lack_of_memory(void) {
    for (unsigned n = 1;; n++) {
        oom_fail_at(n);
        const enum rd_err err = restore();
        const bool has_failed = oom_stop();
        MUST(err == (has_failed ? RD_ENOMEM : RD_OK));
        if (!has_failed)
            return;
    }
}

/* ---- documents ------------------------------------------------------------------------------- */

static struct resp_slice unhex(const char *hex, uint8_t room[64]) {
    MUST(text_unhex(hex, strlen(hex), room, strlen(hex) / 2) == RD_OK);
    return (struct resp_slice){room, strlen(hex) / 2};
}

static void make_document(struct resp_slice cbor) {
    begin_payload(ID_OF_CBOR);
    add_bytes(cbor.data, cbor.len);
    end_payload();
}

START_TEST(cbor_has_the_text_that_redisjson_shows) {
    static const char *const values[][2] = {
        {"83f4f5f6", "[false,true,null]"},
        {"84171818201903e8", "[23,24,-1,1000]"},
        {"821bffffffffffffffff3b7fffffffffffffff", "[18446744073709551615,-9223372036854775808]"},
        {"84f93c00f98000fa3dcccccdfb7e37e43c8800759c", "[1.0,-0.0,0.10000000149011612,1e300]"},
        {"f90003", "1.7881393432617188e-7"},
        {"a2610a64c3a9225c60a0", "{\"\\n\":\"é\\\"\\\\\",\"\":{}}"},
        {"d84042ff00", "[255,0]"},
        {"d84842ff80", "[-1,-128]"},
        {"d84542ffff", "[65535]"},
        {"d84d440080ff7f", "[-32768,32767]"},
        {"d84644ffffffff", "[4294967295]"},
        {"d84e44feffffff", "[-2]"},
        {"d84748ffffffffffffffff", "[18446744073709551615]"},
        {"d84f480000000000000080", "[-9223372036854775808]"},
        {"d8544acd344842ff7b010000b1", "[0.3,3.14,65504.0,6e-8,-0.1563]"},
        {"da00010000469a3e4940803f", "[0.3,3.14,1.0]"},
        {"d85550cdcccc3dffff7f7f01000000db0f4940", "[0.1,3.4028235e38,1e-45,3.1415927]"},
        {"d856489a9999999999b93f", "[0.1]"},
        {"d85540", "[]"}};
    uint8_t room[64];
    for (size_t i = 0; i < COUNT(values); i++) {
        struct buf text = {0};
        const struct resp_slice cbor = unhex(values[i][0], room);
        MUST(json_cbor_to_text(cbor, &text) == RD_OK && buf_append(&text, "", 1) == RD_OK);
        ck_assert_str_eq((const char *)buf_data(&text), values[i][1]);
        for (size_t len = 0; len < cbor.len; len++)
            MUST(json_cbor_to_text((struct resp_slice){room, len}, &text) == RD_EPROTO);
        buf_free(&text);
        make_document(cbor);
        expect_restored_despite_lack_of_memory();
    }
}
END_TEST

START_TEST(cbor_that_is_no_document_is_refused) {
    static const char *const refused[] = {"0000",     "3b8000000000000000",
                                          "4100",     "61ff",
                                          "a10101",   "9f01ff",
                                          "f7",       "f820",
                                          "f97c00",   "d8544200fe",
                                          "d8454100", "d8414100",
                                          "d8406100", "9bffffffffffffffff",
                                          "1c"};
    uint8_t room[JSON_MOST_DEPTH + 2];
    for (size_t i = 0; i < COUNT(refused); i++) {
        make_document(unhex(refused[i], room));
        ck_assert_msg(restore() == RD_EPROTO, "%s is not refused", refused[i]);
    }
    memset(room, 0x81, sizeof room); /* arrays of one item */
    room[sizeof room - 1] = 0;
    make_document((struct resp_slice){room, sizeof room});
    ck_assert_int_eq(restore(), RD_EPROTO);
    make_document((struct resp_slice){room + 1, sizeof room - 1});
    ck_assert_int_eq(restore(), RD_OK);
}
END_TEST

/* ---- filters --------------------------------------------------------------------------------- */

#define CAPACITY 500
#define ERROR_RATE 0.02
#define MOST_LAYERS 4

/* A classic filter that scales, with the sizes and hashes of RedisBloom. */
struct model {
    uint64_t options, layer_count;
    struct model_layer {
        uint64_t capacity, probes, bits, items;
        double rate;
        uint8_t bytes[8192];
    } layers[MOST_LAYERS];
};

enum { SCALES = 5, DOES_NOT_SCALE = 13, HAS_SHORT_HASHES = 1 };

static struct resp_slice item_of(unsigned number, char room[32]) {
    return (struct resp_slice){(const uint8_t *)room, (size_t)snprintf(room, 32, "url-%u", number)};
}

static uint64_t bit_of(const struct model_layer *layer, unsigned number, uint64_t probe) {
    char room[32];
    const struct resp_slice item = item_of(number, room);
    const uint64_t first = murmur_64a(item, UINT64_C(0xc6a4a7935bd1e995));
    return (first + probe * murmur_64a(item, first)) % layer->bits;
}

static bool model_has(const struct model *model, unsigned number) {
    bool has = false;
    for (uint64_t i = 0; i < model->layer_count && !has; i++) {
        const struct model_layer *layer = &model->layers[i];
        has = true;
        for (uint64_t probe = 0; probe < layer->probes && has; probe++) {
            const uint64_t bit = bit_of(layer, number, probe);
            has = (layer->bytes[bit / 8] >> bit % 8 & 1) != 0;
        }
    }
    return has;
}

static struct model_layer *add_model_layer(struct model *model) {
    const uint64_t number = model->layer_count++;
    struct model_layer *layer = &model->layers[number];
    layer->capacity = (uint64_t)CAPACITY << number;
    layer->rate = model->options == SCALES ? ldexp(ERROR_RATE, -1 - (int)number) : ERROR_RATE;
    layer->probes = (uint64_t)ceil(-log2(layer->rate));
    layer->bits = 64 * (uint64_t)ceil((double)layer->capacity * -log2(layer->rate) / M_LN2 / 64);
    return layer;
}

/* Returns how many it has been given, until `count` were new. */
static unsigned fill_model(struct model *model, uint64_t count) {
    struct model_layer *layer = add_model_layer(model);
    unsigned number = 0;
    for (; count > 0; number++) {
        if (model_has(model, number))
            continue;
        layer = layer->items == layer->capacity ? add_model_layer(model) : layer;
        for (uint64_t probe = 0; probe < layer->probes; probe++) {
            const uint64_t bit = bit_of(layer, number, probe);
            layer->bytes[bit / 8] |= (uint8_t)(1U << bit % 8);
        }
        layer->items++;
        count--;
    }
    return number;
}

static void add_unsigned(uint64_t number) {
    MUST(rdb_put_count(&payload, 2) == RD_OK && rdb_put_count(&payload, number) == RD_OK);
}

static void add_double(double number) {
    uint8_t bytes[9] = {4};
    uint64_t bits = 0;
    memcpy(&bits, &number, sizeof bits);
    rdb_put_le(bytes + 1, bits, sizeof bits);
    MUST(buf_append(&payload, bytes, sizeof bytes) == RD_OK);
}

/* `exponent`: as older filters have it, whose bits are a power of 2. */
static void make_filter(const struct model *model, uint64_t exponent) {
    begin_payload(ID_OF_REDISBLOOM);
    add_unsigned(0);
    add_unsigned(model->layer_count);
    add_unsigned(model->options);
    add_unsigned(2);
    for (uint64_t i = 0; i < model->layer_count; i++) {
        const struct model_layer *layer = &model->layers[i];
        add_unsigned(layer->capacity);
        add_double(layer->rate);
        add_unsigned(layer->probes);
        add_double(-log2(layer->rate) / M_LN2);
        add_unsigned(layer->bits);
        add_unsigned(exponent);
        add_bytes(layer->bytes, layer->bits / 8);
        add_unsigned(layer->items);
    }
    end_payload();
}

static unsigned count_found(const struct bloom_filter *filter, unsigned first, unsigned count) {
    char room[32];
    unsigned found = 0;
    for (unsigned i = first; i < first + count; i++)
        found += bloom_filter_has(filter, item_of(i, room));
    return found;
}

/* Adds items from `*next` on until `count` were new, or the filter refuses. Returns how many. */
static unsigned add_new(struct bloom_filter *filter, unsigned *next, unsigned count) {
    char room[32];
    unsigned added = 0;
    for (; added < count; ++*next) {
        const enum bloom_outcome outcome = bloom_filter_add(filter, item_of(*next, room));
        if (outcome > BLOOM_ADDED)
            break;
        added += outcome == BLOOM_ADDED;
    }
    return added;
}

static void expect_facts(const struct bloom_filter *filter, uint64_t layers, uint64_t items) {
    const struct bloom_facts facts = bloom_filter_facts(filter);
    ck_assert_uint_eq(facts.layers, layers);
    ck_assert_uint_eq(facts.capacity, CAPACITY * ((UINT64_C(1) << layers) - 1));
    ck_assert_uint_eq(facts.items, items);
}

START_TEST(an_imported_filter_answers_as_before_and_grows) {
    struct model model = {.options = SCALES};
    struct bloom_filter filter;
    char room[32];
    unsigned next = fill_model(&model, 2500);
    make_filter(&model, 0);
    expect_restored_despite_lack_of_memory();
    bloom_filter_open(&elements, &filter);
    for (unsigned i = 0; i < 20000; i++)
        MUST(bloom_filter_has(&filter, item_of(i, room)) == model_has(&model, i));
    expect_facts(&filter, 3, 2500);
    ck_assert_uint_eq(add_new(&filter, &next, 1000), 1000);
    expect_facts(&filter, 3, 3500);
    ck_assert_uint_eq(add_new(&filter, &next, 4000), 4000);
    expect_facts(&filter, 4, 7500);
    ck_assert_uint_eq(count_found(&filter, 0, next), next);
    ck_assert_uint_le(count_found(&filter, next, 20000), (unsigned)(20000 * ERROR_RATE));
    bloom_filter_close(&filter);

    buf_truncate(&payload, 0);
    ck_assert_int_eq(rdb_dump_elements(&elements, &payload), RD_OK);
    ck_assert_int_eq(restore(), RD_OK);
    bloom_filter_open(&elements, &filter);
    ck_assert_uint_eq(count_found(&filter, 0, next), next);
    bloom_filter_close(&filter);

    payload.base[9]--; /* the version that 0.5.0 reads */
    buf_truncate(&payload, buf_len(&payload) - 10);
    ck_assert_int_eq(rdb_close(&payload, 0), RD_OK);
    ck_assert_int_eq(restore(), RD_EPROTO);
}
END_TEST

START_TEST(one_that_does_not_scale_takes_what_it_has_room_for) {
    static const unsigned fills[] = {0, 300, CAPACITY};
    struct model model = {.options = DOES_NOT_SCALE};
    struct bloom_filter filter;
    unsigned next = fill_model(&model, fills[_i]);
    make_filter(&model, 0);
    ck_assert_int_eq(restore(), RD_OK);
    bloom_filter_open(&elements, &filter);
    ck_assert_uint_eq(add_new(&filter, &next, 2 * CAPACITY), CAPACITY - fills[_i]);
    expect_facts(&filter, 1, CAPACITY);
    ck_assert_uint_eq(bloom_filter_facts(&filter).expansion, 0);
    bloom_filter_close(&filter);
}
END_TEST

START_TEST(a_filter_with_wrong_figures_is_refused) {
    struct model model = {.options = SCALES};
    (void)fill_model(&model, 1);
    const struct model right = model;
    make_filter(&model, 12);
    ck_assert_int_eq(restore(), RD_OK);
    make_filter(&model, 13); /* more bits than it has */
    ck_assert_int_eq(restore(), RD_EPROTO);
    for (int wrong = 0; wrong < 7; wrong++) {
        model = right;
        model.options = wrong == 0 ? HAS_SHORT_HASHES : model.options;
        model.layer_count *= wrong != 1;
        model.layers[0].bits *= wrong != 2;
        model.layers[0].capacity *= wrong != 3;
        model.layers[0].probes *= wrong == 4 ? 0 : wrong == 5 ? 1000 : 1;
        model.layers[0].rate = wrong == 6 ? NAN : model.layers[0].rate;
        make_filter(&model, 0);
        ck_assert_msg(restore() == RD_EPROTO, "fault %d", wrong);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("rdb_module");
    TCase *tcase = tcase_create("modules");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, NULL, end);
    tcase_add_test(tcase, cbor_has_the_text_that_redisjson_shows);
    tcase_add_test(tcase, cbor_that_is_no_document_is_refused);
    tcase_add_test(tcase, an_imported_filter_answers_as_before_and_grows);
    tcase_add_loop_test(tcase, one_that_does_not_scale_takes_what_it_has_room_for, 0, 3);
    tcase_add_test(tcase, a_filter_with_wrong_figures_is_refused);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
