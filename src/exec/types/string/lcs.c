/* LCS, 64 cells at a time (Crochemore, Iliopoulos, Pinzon and Reid, 2001).
 *
 * Cell (i, j) of the textbook's table is the length for the first i bytes of `a` and the first j of
 * `b`. It is that of its left neighbour, or one more, so a row needs only one bit for each cell. An
 * addition makes a row of the one above it. Where several subsequences are longest the walk back
 * prefers, as Redis does, to shorten the second string. */
#include "exec/types/string/lcs.h"

#include <endian.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

uint64_t lcs_memory(uint64_t a_len, uint64_t b_len) {
    uint64_t cells;
    if (ckd_mul(&cells, a_len + 1, b_len + 1) || cells > UINT64_MAX / 4) {
        return UINT64_MAX;
    }
    return cells * sizeof(uint32_t);
}

void lcs_free(struct lcs *lcs) {
    free(lcs->bytes);
    free(lcs->runs);
    *lcs = (struct lcs){0};
}

struct table {
    uint8_t *rows;    /* bit j of row i is clear if cell (i + 1, j + 1) exceeds cell (i + 1, j) */
    size_t row_bytes; /* behind the last row is room for a word */
    uint32_t len;     /* the last cell */
};

/* For each byte that occurs in `a`, a bit for each position in `b` that has it: `words` words from
 * first[byte] on. Those before them are the caller's. Returns NULL without memory. */
static uint64_t *find_matches(const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len,
                              size_t words, size_t first[256]) {
    size_t used = words;
    for (size_t i = 0; i < a_len; i++) {
        if (first[a[i]] == 0) {
            first[a[i]] = used;
            used += words;
        }
    }
    uint64_t *matches = calloc(used, sizeof *matches);
    for (size_t j = 0; j < b_len && matches != NULL; j++) {
        if (first[b[j]] != 0) {
            matches[first[b[j]] + j / 64] |= UINT64_C(1) << j % 64;
        }
    }
    return matches;
}

/* Makes `row` the next one, and copies it to `to`. Returns by how much its last cell has grown. */
static bool next_row(uint64_t *row, const uint64_t *matches, size_t words, uint8_t *to) {
    bool carry = false;
    for (size_t w = 0; w < words; w++) {
        uint64_t sum;
        const bool overflows = ckd_add(&sum, row[w], row[w] & matches[w]);
        carry = ckd_add(&sum, sum, (unsigned)carry) || overflows;
        row[w] = sum | (row[w] & ~matches[w]);
        const uint64_t bytes = htole64(row[w]);
        memcpy(to + w * sizeof bytes, &bytes, sizeof bytes);
    }
    return carry;
}

static enum rd_err fill(const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len,
                        struct table *out) {
    const size_t words = (b_len + 63) / 64;
    size_t first[256] = {0};
    struct table table = {.row_bytes = (b_len + 7) / 8};
    uint64_t *matches = find_matches(a, a_len, b, b_len, words, first);
    table.rows = malloc(a_len * table.row_bytes + sizeof *matches);
    if (matches == NULL || table.rows == NULL) {
        free(matches);
        free(table.rows);
        return RD_ENOMEM;
    }
    uint64_t *row = memset(matches, 0xff, words * sizeof *matches);
    for (size_t i = 0; i < a_len; i++) {
        table.len += next_row(row, matches + first[a[i]], words, table.rows + i * table.row_bytes);
    }
    free(matches);
    *out = table;
    return RD_OK;
}

/* True if cell (i, j) exceeds cell (i, j - 1). */
static bool exceeds_left(const struct table *table, size_t i, size_t j) {
    return (table->rows[(i - 1) * table->row_bytes + (j - 1) / 8] >> (j - 1) % 8 & 1) == 0;
}

/* Walks from the ends back and notes bytes and runs. */
static void walk(const struct table *table, const uint8_t *a, size_t a_len, const uint8_t *b,
                 size_t b_len, struct lcs *out) {
    size_t i = a_len, j = b_len, left = out->len;
    struct lcs_run *run = NULL; /* that may be made longer */
    while (left > 0) {
        if (a[i - 1] == b[j - 1]) {
            i--;
            j--;
            out->bytes[--left] = a[i];
            if (run == NULL) {
                run = &out->runs[out->run_count++];
                run->a_end = (uint32_t)i;
                run->b_end = (uint32_t)j;
            }
            run->a_start = (uint32_t)i;
            run->b_start = (uint32_t)j;
        } else {
            run = NULL;
            if (exceeds_left(table, i, j)) {
                i--;
            } else {
                j--;
            }
        }
    }
}

enum rd_err lcs_compute(const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len,
                        struct lcs *out) {
    struct table table = {0};
    if (a_len > 0 && b_len > 0 && fill(a, a_len, b, b_len, &table) != RD_OK) {
        return RD_ENOMEM;
    }
    struct lcs lcs = {.len = table.len};
    lcs.bytes = malloc(lcs.len + 1u);
    lcs.runs = calloc(lcs.len + 1u, sizeof *lcs.runs);
    if (lcs.bytes == NULL || lcs.runs == NULL) {
        lcs_free(&lcs);
        free(table.rows);
        return RD_ENOMEM;
    }
    walk(&table, a, a_len, b, b_len, &lcs);
    free(table.rows);
    *out = lcs;
    return RD_OK;
}
