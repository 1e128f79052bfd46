/* The stored form of HyperLogLogs. See hll.h. */
#include "replication/values/hll.h"

#include <string.h>

#define MAGIC "HYLL"
#define ENCODING_AT 4
#define COUNT_AT 8
#define HEAD_BYTES 16
#define STALE 0x80 /* in the last byte of the header */

#define DENSE_BYTES (HEAD_BYTES + HLL_REGISTERS / 4 * 3)
#define SPARSE_MOST_BYTES 3000 /* Redis's default; the header counts */
#define SPARSE_MOST_VALUE 32
#define VALUE_RUN 4 /* the longest run of registers that are not zero */

enum { ENCODING_DENSE, ENCODING_SPARSE };

bool hll_is(const struct blob *value) {
    if (value->len < HEAD_BYTES || memcmp(value->bytes, MAGIC, strlen(MAGIC)) != 0) {
        return false;
    }
    return hll_is_dense(value) ? value->len == DENSE_BYTES
                               : value->bytes[ENCODING_AT] == ENCODING_SPARSE;
}

bool hll_is_dense(const struct blob *value) {
    return value->bytes[ENCODING_AT] == ENCODING_DENSE;
}

bool hll_cached_count(const struct blob *value, uint64_t *out) {
    *out = 0;
    for (size_t i = HEAD_BYTES; i > COUNT_AT; i--) {
        *out = *out << 8 | value->bytes[i - 1];
    }
    return (value->bytes[HEAD_BYTES - 1] & STALE) == 0;
}

/* ---- reading ------------------------------ */

static void raise_to(uint8_t *reg, unsigned value) {
    *reg = value > *reg ? (uint8_t)value : *reg;
}

/* Three bytes of the dense form hold four registers. */
static uint32_t get_four(const uint8_t *bytes) {
    return bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16;
}

static void merge_dense(uint8_t *registers, const uint8_t *bytes) {
    for (size_t i = 0; i < HLL_REGISTERS; i += 4, bytes += 3) {
        uint32_t bits = get_four(bytes);
        for (size_t k = 0; k < 4; k++) {
            raise_to(&registers[i + k], bits >> (6 * k) & 63);
        }
    }
}

/* True if the runs cover all registers exactly. `registers` NULL: only that is checked; otherwise
 * it is known. */
static bool merge_sparse(uint8_t *registers, const uint8_t *at, const uint8_t *end) {
    size_t index = 0;
    while (at < end && index < HLL_REGISTERS) {
        unsigned code = *at++;
        if (code >= 0x80) {
            size_t behind = index + (code & 3) + 1;
            for (; registers != NULL && index < behind; index++) {
                raise_to(&registers[index], (code >> 2 & 31) + 1);
            }
            index = behind;
        } else if (code < 0x40) {
            index += code + 1;
        } else if (at < end) {
            index += ((code & 0x3f) << 8 | *at++) + 1;
        }
    }
    return at == end && index == HLL_REGISTERS;
}

bool hll_merge(struct hll *into, const struct blob *value) {
    const uint8_t *body = value->bytes + HEAD_BYTES, *end = value->bytes + value->len;
    if (!hll_is_dense(value)) {
        return merge_sparse(NULL, body, end) && merge_sparse(into->registers, body, end);
    }
    merge_dense(into->registers, body);
    into->dense = true;
    return true;
}

/* ---- writing ------------------------------ */

static void put_four(uint8_t *bytes, uint32_t bits) {
    for (size_t k = 0; k < 3; k++) {
        bytes[k] = (uint8_t)(bits >> (8 * k));
    }
}

static void write_dense(const uint8_t *registers, uint8_t *bytes) {
    for (size_t i = 0; i < HLL_REGISTERS; i += 4) {
        uint32_t bits = 0;
        for (size_t k = 0; k < 4; k++) {
            bits |= (uint32_t)registers[i + k] << (6 * k);
        }
        put_four(bytes + i / 4 * 3, bits);
    }
}

size_t hll_run(const struct hll *hll, size_t index) {
    const uint8_t *from = &hll->registers[index];
    size_t run = 1, most = HLL_REGISTERS - index;
    most = *from != 0 && most > VALUE_RUN ? VALUE_RUN : most;
    while (run < most && from[run] == *from) {
        run++;
    }
    return run;
}

/* Writes the runs behind the header of `string`, and returns its whole length; 0: the registers
 * have no sparse form within the limit. */
static size_t write_sparse(const struct hll *hll, uint8_t string[DENSE_BYTES]) {
    size_t len = HEAD_BYTES;
    for (size_t index = 0, run; index < HLL_REGISTERS; index += run) {
        unsigned value = hll->registers[index];
        run = hll_run(hll, index);
        if (value > 0) {
            string[len++] = (uint8_t)(0x80 | (value - 1) << 2 | (run - 1));
        } else if (run <= HLL_SHORT_ZEROS) {
            string[len++] = (uint8_t)(run - 1);
        } else {
            string[len++] = (uint8_t)(0x40 | (run - 1) >> 8);
            string[len++] = (uint8_t)(run - 1);
        }
        if (value > SPARSE_MOST_VALUE || len > SPARSE_MOST_BYTES) {
            return 0;
        }
    }
    return len;
}

enum rd_err hll_encode(const struct hll *hll, struct blob **out) {
    uint8_t string[DENSE_BYTES] = MAGIC;
    size_t len = hll->dense ? 0 : write_sparse(hll, string);
    string[ENCODING_AT] = len == 0 ? ENCODING_DENSE : ENCODING_SPARSE;
    string[HEAD_BYTES - 1] = STALE;
    if (len == 0) {
        write_dense(hll->registers, string + HEAD_BYTES);
    }
    return blob_new(string, len == 0 ? DENSE_BYTES : len, out);
}

/* ---- single registers ------------------------------ */

uint8_t hll_dense_get(const struct blob *value, size_t index) {
    return get_four(value->bytes + HEAD_BYTES + index / 4 * 3) >> (6 * (index % 4)) & 63;
}

void hll_dense_set(struct blob *value, size_t index, uint8_t rank) {
    uint8_t *bytes = value->bytes + HEAD_BYTES + index / 4 * 3;
    size_t shift = 6 * (index % 4);
    put_four(bytes, (get_four(bytes) & ~(63u << shift)) | (uint32_t)rank << shift);
    value->bytes[HEAD_BYTES - 1] |= STALE;
}

/* ---- siblings ------------------------------ */

static bool holds_one(const struct sibling *sibling, uint64_t wall_ms) {
    return sibling->kind == KIND_STRING && !sibling_expired(sibling, wall_ms) &&
           hll_is(sibling->value);
}

bool hll_expires_in_part(const struct object *object, uint64_t wall_ms) {
    if (object->count < 2 || !object_is_plain(object) ||
        !holds_one(&object->siblings[0], wall_ms)) {
        return false;
    }
    const uint64_t key_ms = object->siblings[0].expires_ms;
    for (uint32_t i = 1; i < object->count; i++) {
        const uint64_t own_ms = object->siblings[i].expires_ms;
        if (own_ms != 0 && (key_ms == 0 || own_ms < key_ms) &&
            holds_one(&object->siblings[i], wall_ms)) {
            return true;
        }
    }
    return false;
}

enum rd_err hll_join_several(struct object *object, uint64_t wall_ms) {
    if (!holds_one(&object->siblings[0], wall_ms)) {
        return RD_OK;
    }
    struct hll all = {0};
    struct blob *joined = NULL;
    bool others = false;
    for (uint32_t i = 1; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        others |= holds_one(sibling, wall_ms) && hll_merge(&all, sibling->value);
    }
    if (!others || !hll_merge(&all, object->siblings[0].value)) {
        return RD_OK;
    }
    enum rd_err err = hll_encode(&all, &joined);
    if (err == RD_OK) {
        blob_unref(object->siblings[0].value);
        object->siblings[0].value = joined;
    }
    return err;
}
