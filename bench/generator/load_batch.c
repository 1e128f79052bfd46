/* bench/load_batch: see the header. Everything but digits and values is prepared. */
#include "bench/generator/load_batch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"

enum { FILL_PIPELINE = 32 };

static char *text_of(const char *format, const char *name, size_t key_bytes, const char *prefix,
                     size_t *len) {
    char *text = NULL;
    int n = asprintf(&text, format, name, key_bytes, prefix);
    if (n < 0) {
        abort();
    }
    *len = (size_t)n;
    return text;
}

/* Leaves room for a value in the tail, and notes where. */
static void put_blank(struct batch_maker *maker, FILE *tail) {
    size_t *values_at = realloc(maker->values_at, (maker->value_count + 1) * sizeof *values_at);
    if (values_at == NULL) {
        abort();
    }
    fprintf(tail, "$%zu\r\n", maker->conf->value_bytes);
    maker->values_at = values_at;
    maker->values_at[maker->value_count++] = (size_t)ftell(tail);
    fprintf(tail, "%*s\r\n", (int)maker->conf->value_bytes, "");
}

/* Writes the words before `end` as bulk strings, unless `file` is NULL. Returns their number.
 * `maker` is NULL but for the tail. */
static size_t put_words(struct batch_maker *maker, FILE *file, const char *at, const char *end) {
    size_t words = 0;
    for (; (at += strspn(at, " ")) < end; words++) {
        size_t len = strcspn(at, " ");
        if (maker != NULL && len == strlen(LOAD_VALUE) && memcmp(at, LOAD_VALUE, len) == 0) {
            put_blank(maker, file);
        } else if (file != NULL) {
            fprintf(file, "$%zu\r\n%.*s\r\n", len, (int)len, at);
        }
        at += len;
    }
    return words;
}

/* What stands around the key of a write. */
static void make_command(struct batch_maker *maker, const char *command, size_t key_bytes) {
    const char *end = command + strlen(command);
    const char *mark = strstr(command, " " LOAD_KEY);
    const char *key = mark != NULL ? mark : command + strcspn(command, " ");
    const char *rest = mark != NULL ? mark + strlen(" " LOAD_KEY) : key;
    FILE *head = open_memstream(&maker->write_head, &maker->write_head_len);
    FILE *tail = open_memstream(&maker->write_tail, &maker->write_tail_len);
    if (head == NULL || tail == NULL) {
        abort();
    }
    fputs("\r\n", tail);
    fprintf(head, "*%zu\r\n",
            put_words(NULL, NULL, command, key) + 1 + put_words(maker, tail, rest, end));
    (void)put_words(NULL, head, command, key);
    fprintf(head, "$%zu\r\n%s", key_bytes, maker->conf->prefix);
    if (fclose(head) != 0 || fclose(tail) != 0) {
        abort();
    }
}

void batch_maker_init(struct batch_maker *maker, const struct load_conf *conf,
                      const uint64_t *homes) {
    *maker = (struct batch_maker){.conf = conf, .homes = homes};
    static const char *const writes[] = {("SET " LOAD_VALUE), "DEL", ("DYNSET " LOAD_VALUE)};
    size_t key_bytes = strlen(conf->prefix) + LOAD_KEY_DIGITS;
    keys_init(&maker->keys, conf->keys, conf->theta > 0, conf->theta > 0 ? conf->theta : 0.5);
    prng_seed(&maker->prng, conf->seed);
    maker->read_head = text_of("*2\r\n$3\r\n%s\r\n$%zu\r\n%s", "GET", key_bytes, conf->prefix,
                               &maker->read_head_len);
    make_command(maker, conf->command != NULL ? conf->command : writes[conf->write], key_bytes);
    values_init(&maker->values, conf->values, conf->value_bytes, conf->seed);
    char number[16];
    int digits = snprintf(number, sizeof number, "%u", conf->wait);
    maker->wait = text_of("*3\r\n$4\r\nWAIT\r\n$%s%zu\r\n%s\r\n$4\r\n5000\r\n", "", (size_t)digits,
                          number, &maker->wait_len);
    maker->reads_below = (uint64_t)(conf->reads * 0x1p53);
    maker->fill_left = conf->keys * (conf->rounds + conf->warm);
    maker->filling = maker->fill_left > 0;
}

void batch_maker_free(struct batch_maker *maker) {
    free(maker->read_head);
    free(maker->write_head);
    free(maker->write_tail);
    free(maker->wait);
    free(maker->values_at);
    values_free(&maker->values);
}

/* Filling takes no notice of small pipelines. */
static unsigned pipeline_of(const struct batch_maker *maker) {
    unsigned pipeline = maker->conf->pipeline;
    return maker->filling && pipeline < FILL_PIPELINE ? FILL_PIPELINE : pipeline;
}

size_t batch_max_replies(const struct batch_maker *maker) {
    unsigned pipeline = maker->conf->pipeline;
    return 2 * (size_t)(pipeline < FILL_PIPELINE ? FILL_PIPELINE : pipeline);
}

size_t batch_max_bytes(const struct batch_maker *maker) {
    size_t read = maker->read_head_len + LOAD_KEY_DIGITS + 2;
    size_t write =
        maker->write_head_len + LOAD_KEY_DIGITS + maker->write_tail_len + maker->wait_len;
    return batch_max_replies(maker) / 2 * (read > write ? read : write);
}

static void put_digits(uint8_t *out, uint64_t number) {
    for (int i = LOAD_KEY_DIGITS - 1; i >= 0; i--) {
        out[i] = (uint8_t)('0' + number % 10);
        number /= 10;
    }
}

static uint8_t *put(uint8_t *at, const char *text, size_t len) {
    memcpy(at, text, len);
    return at + len;
}

/* Writes what stands behind the key of a write. */
static uint8_t *put_tail(struct batch_maker *maker, uint8_t *at) {
    const char *tail = maker->write_tail;
    uint8_t *end = put(at, tail, maker->write_tail_len);
    for (const char *mark = tail;
         maker->conf->command != NULL && (mark = strstr(mark, LOAD_ELEMENT)) != NULL;
         mark += LOAD_KEY_DIGITS) {
        put_digits(at + (mark - tail), prng_below(&maker->prng, maker->conf->elements));
    }
    for (size_t i = 0; i < maker->value_count; i++) {
        values_put(&maker->values, at + maker->values_at[i]);
    }
    return end;
}

/* Writes head and key at `at`; draws again while `node` is not named for the key's slot. */
static uint8_t *put_key(struct batch_maker *maker, size_t node, uint8_t *at, const char *head,
                        size_t head_len) {
    size_t prefix = strlen(maker->conf->prefix);
    at = put(at, head, head_len);
    for (int tries = 0;; tries++) {
        put_digits(at, keys_draw(&maker->keys, &maker->prng));
        if (maker->homes == NULL || tries == 10000) {
            break;
        }
        uint16_t slot = hash_crc16(at - prefix, prefix + LOAD_KEY_DIGITS) % 16384;
        if ((maker->homes[slot] >> node & 1) != 0) {
            break;
        }
    }
    return at + LOAD_KEY_DIGITS;
}

static unsigned make_fill(struct batch_maker *maker, uint8_t *out, size_t *len, uint8_t *expected) {
    unsigned n = 0;
    uint8_t *at = out;
    for (; n < pipeline_of(maker) && maker->fill_left > 0; n++) {
        maker->fill_left--;
        bool read = maker->conf->warm && maker->fill_left < maker->conf->keys;
        at = put(at, read ? maker->read_head : maker->write_head,
                 read ? maker->read_head_len : maker->write_head_len);
        put_digits(at, maker->fill_left % maker->conf->keys);
        at += LOAD_KEY_DIGITS;
        at = read ? put(at, "\r\n", 2) : put_tail(maker, at);
        expected[n] = read ? EXPECT_VALUE : EXPECT_WRITE;
    }
    *len = (size_t)(at - out);
    return n;
}

unsigned batch_make(struct batch_maker *maker, size_t node, uint8_t *out, size_t *len,
                    uint8_t *expected) {
    if (maker->filling) {
        return make_fill(maker, out, len, expected);
    }
    const struct load_conf *conf = maker->conf;
    bool held = false;
    unsigned n = 0;
    uint8_t *at = out;
    for (unsigned i = 0; i < conf->pipeline; i++) {
        if (maker->reads_below > 0 && prng_u64(&maker->prng) >> 11 < maker->reads_below) {
            at = put_key(maker, node, at, maker->read_head, maker->read_head_len);
            at = put(at, "\r\n", 2);
            expected[n++] = EXPECT_VALUE;
            continue;
        }
        at = put_key(maker, node, at, maker->write_head, maker->write_head_len);
        at = put_tail(maker, at);
        held = conf->wait > 0;
        expected[n++] = held ? EXPECT_HELD : EXPECT_WRITE;
        if (held && !conf->wait_once) {
            at = put(at, maker->wait, maker->wait_len);
            expected[n++] = EXPECT_WAITED;
        }
    }
    if (held && conf->wait_once) {
        at = put(at, maker->wait, maker->wait_len);
        expected[n++] = EXPECT_WAITED;
    }
    *len = (size_t)(at - out);
    return n;
}
