/* The values that bench/load writes; see values.h. */
#include "bench/generator/values.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"

/* A value begins at one of so many bytes. It is a prime, so that all of them are used. */
#define STARTS 1048573
#define RECORD_MOST 256

static size_t put_record(struct prng *prng, char to[RECORD_MOST]) {
    static const char *const states[] = {"open", "paid", "shipped", "returned"};
    static const char *const cities[] = {"Lisbon", "Nairobi", "Osaka", "Quito", "Tallinn"};
    const uint64_t token = prng_u64(prng), ids = prng_u64(prng), rest = prng_u64(prng);
    return (size_t)snprintf(to, RECORD_MOST,
                            "{\"order_id\":%" PRIu64 ",\"email\":\"user%" PRIu64 "@example.org\","
                            "\"status\":\"%s\",\"city\":\"%s\",\"total_cents\":%" PRIu64 ","
                            "\"created_at\":%" PRIu64 ",\"session\":\"%016" PRIx64 "\"}",
                            ids % 100000000, ids >> 44, states[rest % 4], cities[rest % 5],
                            rest >> 48, 1700000000 + (rest >> 8) % 100000000, token);
}

void values_init(struct values *values, enum values_kind kind, size_t value_bytes, uint64_t seed) {
    struct prng prng;
    prng_seed(&prng, seed);
    *values = (struct values){.text = malloc(STARTS + value_bytes + RECORD_MOST),
                              .value_bytes = value_bytes};
    if (values->text == NULL) {
        abort();
    }
    for (size_t at = 0; at < STARTS + value_bytes;) {
        if (kind == VALUES_JSON) {
            at += put_record(&prng, values->text + at);
        } else {
            values->text[at++] = (char)('0' + prng_u64(&prng) % 64);
        }
    }
}

void values_free(struct values *values) {
    free(values->text);
}

void values_put(struct values *values, uint8_t *to) {
    memcpy(to, values->text + values->next, values->value_bytes);
    values->next = (values->next + values->value_bytes) % STARTS;
}
