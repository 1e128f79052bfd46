/* Counts of replicas by region, and their text. See replica_table.h. */
#include "replication/values/ring/replica_table.h"

#include <assert.h>
#include <stdio.h>

#include "base/text.h"
#include "replication/values/ring/region.h"

#define WRONG_FORM "give a number of replicas, or each region and its number, as in: eu 3 us 3"
#define WRONG_SUM "a key has 1 to 16 replicas in all"

static int compare_row(const struct replica_table *table, size_t at, struct resp_slice region) {
    return resp_slice_compare(resp_slice_text(table->rows[at].region), region);
}

void replica_table_add(struct replica_table *table, struct resp_slice region) {
    size_t at = 0;
    assert(replica_table_sum(table) < PREFLIST_MAX_N && region.len < RING_ZONE_BYTES);
    while (at < table->count && compare_row(table, at, region) < 0) {
        at++;
    }
    struct replica_table_row *row = &table->rows[at];
    if (at == table->count || compare_row(table, at, region) != 0) {
        memmove(row + 1, row, (table->count++ - at) * sizeof *row);
        memset(row, 0, sizeof *row);
        memcpy(row->region, region.data, region.len);
    }
    row->replicas++;
}

uint32_t replica_table_get(const struct replica_table *table, struct resp_slice region) {
    for (size_t i = 0; i < table->count; i++) {
        if (compare_row(table, i, region) == 0) {
            return table->rows[i].replicas;
        }
    }
    return 0;
}

uint32_t replica_table_sum(const struct replica_table *table) {
    uint32_t sum = 0;
    for (size_t i = 0; i < table->count; i++) {
        sum += table->rows[i].replicas;
    }
    return sum;
}

static struct resp_slice split_word(struct resp_slice *rest) {
    const uint8_t *space = memchr(rest->data, ' ', rest->len);
    const struct resp_slice word = {rest->data,
                                    space != NULL ? (size_t)(space - rest->data) : rest->len};
    const size_t used = word.len + (space != NULL);
    *rest = (struct resp_slice){rest->data + used, rest->len - used};
    return word;
}

const char *replica_table_parse(struct resp_slice text, struct replica_table *out) {
    const bool has_regions = text.len > 0 && memchr(text.data, ' ', text.len) != NULL;
    struct replica_table table = {0};
    while (text.len > 0) {
        const struct resp_slice region = has_regions ? split_word(&text) : resp_slice_text("");
        const struct resp_slice number = split_word(&text);
        uint64_t replicas = 0;
        if (text_u64((const char *)number.data, number.len, &replicas) != RD_OK) {
            return WRONG_FORM;
        }
        if (has_regions && !region_is_name(region)) {
            return "the name of a region has up to 61 letters, digits, dots, hyphens and "
                   "underscores";
        }
        if (replica_table_get(&table, region) > 0) {
            return "a region is named twice";
        }
        if (replicas > PREFLIST_MAX_N - replica_table_sum(&table)) {
            return WRONG_SUM;
        }
        for (; replicas > 0; replicas--) {
            replica_table_add(&table, region);
        }
    }
    if (table.count == 0) {
        return WRONG_SUM;
    }
    *out = table;
    return NULL;
}

const char *replica_table_show(const struct replica_table *table,
                               char out[REPLICA_TABLE_TEXT_BYTES]) {
    size_t len = 0;
    out[0] = '\0';
    for (size_t i = 0; i < table->count; i++) {
        const struct replica_table_row *row = &table->rows[i];
        len += (size_t)snprintf(out + len, REPLICA_TABLE_TEXT_BYTES - len, "%s%s%s%u",
                                i > 0 ? " " : "", row->region, row->region[0] != '\0' ? " " : "",
                                row->replicas);
    }
    return out;
}

bool replica_table_warn_of_loss(const struct replica_table *before,
                                const struct replica_table *after,
                                char out[REPLICA_TABLE_WARNING_BYTES]) {
    char names[REPLICA_TABLE_TEXT_BYTES] = "";
    size_t len = 0;
    for (size_t i = 0; i < before->count && replica_table_has_regions(before); i++) {
        const char *region = before->rows[i].region;
        if (replica_table_get(after, resp_slice_text(region)) == 0) {
            len += (size_t)snprintf(names + len, sizeof names - len, "%s%s", len > 0 ? ", " : "",
                                    region);
        }
    }
    const bool is_one = strchr(names, ',') == NULL;
    (void)snprintf(
        out, REPLICA_TABLE_WARNING_BYTES, "%s %s %s copies. Each key goes from %u copies to %u",
        is_one ? "Region" : "Regions", names, is_one ? "loses all its" : "lose all their",
        replica_table_sum(before), replica_table_sum(after));
    return len > 0;
}
